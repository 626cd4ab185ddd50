//! A grant is for one operation, so a filled path must stay below the base URL and be no other operation's.
//! Paths are compared decoded and without case, both as a server that keeps `%2F` and as one that decodes it.

use std::collections::BTreeSet;

use crate::errors::CallError;
use crate::path::{Segment, Template};
use crate::style::decode;

const SEGMENTS_MAX: usize = 512;

/// Checks the filled segments of `own` and the fields of its query against all templates of the document.
pub(crate) fn check(
    own: &Template,
    filled: &[String],
    query: &[String],
    all: &[Template],
) -> Result<(), CallError> {
    let once: Vec<String> = filled.iter().filter(|one| !one.is_empty()).map(|one| decode(one)).collect();
    // A proxy and a server may each decode.
    let twice = once.iter().map(|one| decode(one)).collect();
    for decoded in [once, twice] {
        let whole: Vec<String> = decoded.iter().map(|one| normalize(one)).collect();
        let pieces = decoded.iter().flat_map(|one| one.split('/')).filter(|piece| !piece.is_empty());
        let split: Vec<String> = pieces.map(normalize).collect();
        if split.len() > SEGMENTS_MAX {
            return Err(CallError::TooLong);
        }
        let is_taken = |other| {
            fits_closer(other, own, &whole)
                || (split != whole && captures(other, own, &split))
                || selected_by_query(other, own, query)
        };
        if !split.iter().all(|piece| stays(piece)) || all.iter().any(is_taken) {
            return Err(CallError::OtherPath);
        }
    }
    Ok(())
}

/// Whether decoded text is exactly one path segment, even for a server that strips what follows `;`.
pub(crate) fn stays(text: &str) -> bool {
    let stem = text.split(';').next().unwrap_or_default().trim();
    !matches!(stem, "" | "." | "..") && !text.contains(|c: char| c == '/' || c == '\\' || c.is_control())
}

fn normalize(segment: &str) -> String {
    segment.trim().to_lowercase()
}

/// The segments without the empty one of a trailing slash.
fn steps(template: &Template) -> &[Segment] {
    match template.segments.split_last() {
        Some((last, rest)) if last.start.is_empty() && last.variables.is_empty() => rest,
        _ => &template.segments,
    }
}

/// Whether `other` fits the path segment by segment, and somewhere more closely than `own`.
fn fits_closer(other: &Template, own: &Template, path: &[String]) -> bool {
    steps(other).len() == path.len()
        && steps(other).iter().zip(path).all(|(segment, text)| fits(segment, text))
        && steps(other).iter().zip(steps(own)).any(|(other, own)| fixed_bytes(other) > fixed_bytes(own))
}

/// Whether slashes in the values make the path one of `other`.
fn captures(other: &Template, own: &Template, path: &[String]) -> bool {
    if !matches(other, own, path) || same_shape(other, own) {
        return false;
    }
    // `/b/{+name}` matches every path of `/b/{+name}/rules`, whatever the values are. The closer one is routed to.
    let neutral: Vec<String> = steps(own).iter().map(shape).collect();
    !(matches(other, own, &neutral) && matches(own, own, path))
}

/// Whether the template matches when its multi-segment variables take one or more segments.
fn matches(template: &Template, own: &Template, path: &[String]) -> bool {
    let mut positions = BTreeSet::from([0]);
    for (index, segment) in steps(template).iter().enumerate() {
        // Documents do not always repeat the flag on the paths below a variable.
        let inherits = steps(own).get(index).is_some_and(|own| own.is_multi)
            && steps(template).get(index + 1).is_some_and(|next| next.variables.is_empty());
        let fitting = positions.iter().filter(|at| path.get(**at).is_some_and(|text| fits(segment, text)));
        let mut next: BTreeSet<usize> = fitting.map(|at| at + 1).collect();
        if let Some((_, end)) = segment.variables.last().filter(|_| segment.is_multi || inherits) {
            let (start, end) = (segment.start.to_lowercase(), end.to_lowercase());
            let opens = |at: &&usize| path.get(**at).is_some_and(|text| text.starts_with(&start));
            let later =
                path.iter().enumerate().skip(positions.iter().find(opens).map_or(path.len(), |at| at + 1));
            next.extend(later.filter(|(_, text)| ends_with(text, &end)).map(|(at, _)| at + 1));
        }
        if next.is_empty() {
            return false;
        }
        positions = next;
    }
    positions.contains(&path.len())
}

/// Whether the query has the fixed fields that tell `other` from `own`, as in `/runs?action=delete` and `/runs`.
fn selected_by_query(other: &Template, own: &Template, query: &[String]) -> bool {
    let is_sent = |field: &String| {
        let (field, with_value) = (decode(field), field.contains('='));
        let sent =
            query.iter().map(|sent| if with_value { sent } else { sent.split('=').next().unwrap_or(sent) });
        sent.map(decode).any(|sent| sent.eq_ignore_ascii_case(&field))
    };
    other.query.iter().any(|field| !own.query.contains(field))
        && same_shape(other, own)
        && other.query.iter().all(is_sent)
}

fn same_shape(one: &Template, other: &Template) -> bool {
    steps(one).iter().map(shape).eq(steps(other).iter().map(shape))
}

/// The segment with a character that no fixed text has in place of each variable.
fn shape(segment: &Segment) -> String {
    let rest = segment.variables.iter().map(|(_, after)| format!("\0{after}"));
    format!("{}{}", segment.start, rest.collect::<String>()).to_lowercase()
}

fn fits(segment: &Segment, text: &str) -> bool {
    let rest = text.strip_prefix(&segment.start.to_lowercase());
    let Some(((_, end), between)) = segment.variables.split_last() else {
        return rest.is_some_and(|rest| rest.is_empty() || rest.starts_with(';'));
    };
    rest.and_then(|rest| {
        between.iter().try_fold(rest, |rest, (_, after)| Some(rest.split_once(&after.to_lowercase())?.1))
    })
    .is_some_and(|rest| ends_with(rest, &end.to_lowercase()))
}

fn ends_with(text: &str, end: &str) -> bool {
    text.ends_with(end) || text.split_once(';').is_some_and(|(stem, _)| stem.ends_with(end))
}

fn fixed_bytes(segment: &Segment) -> usize {
    segment.start.len() + segment.variables.iter().map(|(_, after)| after.len()).sum::<usize>()
}
