//! The ways in which servers read a URI that the standards call different: they decode slashes, merge them, and ignore
//! the query, a part of the authority, or the case of a file's name. A reading has the form `scheme:/host/a/b`.

use super::canonical::{canonical, host_and_port};
use super::escapes::decode_fully;
use super::parts::{Parts, before, split_port};
use super::unicode::nfkc;
use super::url_parsers::with_parsed_authority;
use crate::model::Glob;

/// What a server does to the text after decoding it.
type Normalize = fn(String) -> String;

pub(super) struct Readings {
    is_file: bool,
    normalize: Normalize,
    /// From the finest to the coarsest.
    with_host: Vec<String>,
    /// For patterns without a host, whose server need not look at one.
    without_host: Vec<String>,
}

impl Readings {
    /// `item` is canonical.
    pub(super) fn of(item: &str, normalize: Normalize) -> Self {
        let item = item.replace('*', "%2A");
        let parts = Parts::of(&item);
        let path = before(parts.rest, &['?', '#']);
        let stems = path.split('/').map(|segment| before(segment, &[';'])).collect::<Vec<_>>().join("/");
        let query = before(parts.rest, &['#']).split_once('?').map_or("", |(_, query)| query);
        let parameters: Vec<&str> = query.split('&').filter(|one| !one.is_empty()).collect();
        let tidied =
            if parameters.is_empty() { path.to_owned() } else { format!("{path}?{}", parameters.join("&")) };
        let mut paths = vec![parts.rest, before(parts.rest, &['#']), &tidied, path, &stems];
        if parts.authority.is_none() {
            paths.push(path.trim_start_matches('/'));
        }
        paths.dedup();
        let without_user = parts.authority.and_then(|authority| authority.rsplit('@').next());
        let mut hosts = vec![parts.authority, without_user];
        if !parts.is_web() {
            hosts.push(without_user.map(|authority| split_port(authority).0));
        }
        hosts.dedup();
        let is_file = parts.is_file();
        let all = |authority| {
            paths.iter().map(move |rest| reading(Parts { authority, rest, ..parts }, is_file, normalize))
        };
        Self {
            is_file,
            normalize,
            with_host: hosts.into_iter().flat_map(all).collect(),
            without_host: all(Some("")).collect(),
        }
    }

    /// `pattern` is canonical.
    pub(super) fn any_matches(&self, pattern: &str) -> bool {
        let parts = Parts::of(pattern);
        let pattern = reading(parts, self.is_file, self.normalize);
        let lacks_host = parts.authority.map_or_else(|| parts.rest.starts_with('/'), str::is_empty);
        let without_host = self.without_host.iter().filter(|_| lacks_host);
        let is_exact = !pattern.contains('*');
        let trimmed = if is_exact { pattern.trim_end_matches('/') } else { &pattern };
        self.with_host.iter().chain(without_host).any(|reading| {
            Glob::text_matches(&pattern, reading)
                || Glob::text_matches(trimmed, reading.trim_end_matches('/'))
        })
    }
}

/// Returns one text for all spellings that a server may read as the same resource.
pub fn coarsest_reading(item: &str) -> String {
    let parsed = with_parsed_authority(item);
    let item = canonical(&parsed);
    let Readings { is_file, mut with_host, mut without_host, .. } = Readings::of(&item, nfkc);
    let last = if is_file { without_host.pop() } else { with_host.pop() };
    last.unwrap_or_default().trim_end_matches('/').to_owned()
}

fn reading(parts: Parts<'_>, is_file: bool, normalize: Normalize) -> String {
    let path = host_and_port(&parts) + parts.rest;
    let mut path = normalize(decode_fully(&path).unwrap_or(path)).replace('\\', "/");
    if is_file {
        // URL parsers read the drive `C|` as `C:`.
        path = path.to_lowercase().replace('|', ":");
    }
    let mut segments = Vec::new();
    for segment in path.split('/') {
        match segment {
            "" | "." => {}
            ".." => drop(segments.pop()),
            // Windows ignores dots and spaces at the end of a name.
            name if is_file => segments.push(name.trim_end_matches(['.', ' '])),
            name => segments.push(name),
        }
    }
    if path.ends_with('/') {
        segments.push("");
    }
    let is_rooted = parts.authority.is_some() || parts.is_file() || parts.is_web() || path.starts_with('/');
    let root = if is_rooted { "/" } else { "" };
    [parts.prefix, &parts.lowercase_scheme(), root, &segments.join("/")].concat()
}
