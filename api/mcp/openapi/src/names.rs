//! Grants name tools, so a name must not pass to another operation when a document is reordered or grows.

use std::collections::{BTreeMap, BTreeSet};

use crate::document::{cut, text};
use crate::errors::Reason;
use crate::operation::Source;

const NAME_BYTES_MAX: usize = 64;
const SYMBOLS: [(&str, &str); 10] = [
    ("[]", "list"),
    ("$", "dollar"),
    ("@", "at"),
    ("~", "like"),
    ("*", "star"),
    ("^", "caret"),
    ("+", "plus"),
    ("=", "eq"),
    ("#", "number"),
    ("%", "percent"),
];

/// A name for each source. Colliding or overlong names get a hash of their method and path.
pub(crate) fn of_tools(sources: &[Source<'_>]) -> Vec<Result<String, Reason>> {
    let mut names: Vec<String> = sources.iter().map(wanted).collect();
    let clashes = repeated(&names);
    for (name, source) in names.iter_mut().zip(sources) {
        if name.len() > NAME_BYTES_MAX || clashes.contains(name) {
            *name = format!("{}_{:08x}", cut(name, NAME_BYTES_MAX - 9), mark(source));
        }
    }
    let clashes = repeated(&names);
    let unique =
        |name| (!clashes.contains(&name)).then_some(name).ok_or("its name is taken: change its operationId");
    names.into_iter().map(unique).collect()
}

/// A name for each `(place, name)`, in the characters that model providers accept, and maybe its basic name.
///
/// Where the basic name drops something meaningful, as the `<` of `Date<`, the argument gets a descriptive name instead.
pub(crate) fn of_arguments(parameters: &[(&str, &str)], has_body: bool) -> Vec<(String, Option<String>)> {
    let mut taken = BTreeSet::from_iter(has_body.then(|| "body".to_owned()));
    let mut basic_names = Vec::new();
    for (place, name) in parameters {
        let basic = basic(name, place, |name| taken.contains(name));
        taken.insert(basic.clone());
        basic_names.push(basic);
    }
    let stems: Vec<String> = parameters.iter().map(|(_, name)| plain(name, "_-.")).collect();
    let choose = |((place, name), basic): (&(&str, &str), String)| {
        let stem = plain(name, "_-.");
        let collides = parameters.iter().zip(&stems).any(|((other_place, other), other_stem)| {
            other_place == place
                && cut(other_stem, NAME_BYTES_MAX) == cut(&stem, NAME_BYTES_MAX)
                && other != name
        });
        let spelled = descriptive(name, collides);
        let is_better = (spelled != stem || collides) && (1..=NAME_BYTES_MAX).contains(&spelled.len());
        if is_better && taken.insert(spelled.clone()) { (spelled, Some(basic)) } else { (basic, None) }
    };
    parameters.iter().zip(basic_names).map(choose).collect()
}

/// Spells out comparisons, and if the name `collides` with another, all that may distinguish the two.
fn descriptive(name: &str, collides: bool) -> String {
    let mut name = cut(name, 256).to_owned();
    let is_time =
        ["date", "time"].iter().any(|word| name.to_lowercase().replace("update", "").contains(word));
    let (less, greater) = if is_time { ("before", "after") } else { ("lt", "gt") };
    let comparisons =
        [("<=", "lte"), (">=", "gte"), ("!=", "not"), ("<", less), (">", greater), ("!", "not")];
    for (symbol, word) in comparisons.iter().chain(SYMBOLS.iter().filter(|_| collides)) {
        name = name.replace(symbol, &format!(" {word} "));
    }
    let name = plain(&name, "_-.");
    if !collides || name.len() <= NAME_BYTES_MAX {
        return name;
    }
    // Long names that collide differ at the end.
    let tail = name.get(name.len() - NAME_BYTES_MAX / 2..).unwrap_or_default();
    format!("{}_{tail}", cut(&name, NAME_BYTES_MAX / 2 - 1))
}

fn basic(name: &str, place: &str, taken: impl Fn(&str) -> bool) -> String {
    let name = plain(name, "_-.");
    let stem = format!("{place}_{}", cut(&name, NAME_BYTES_MAX - 11));
    [cut(&name, NAME_BYTES_MAX).to_owned(), stem.clone()]
        .into_iter()
        .chain((2..).map(|number| format!("{stem}_{number}")))
        .find(|name| !name.is_empty() && !taken(name))
        .unwrap_or_default()
}

/// Letters, digits and `kept`, with one underscore for each run of anything else between them.
pub(crate) fn plain(text: &str, kept: &str) -> String {
    let words = cut(text, 256).split(|c: char| !c.is_ascii_alphanumeric() && !kept.contains(c));
    words.filter(|word| !word.is_empty()).collect::<Vec<_>>().join("_")
}

fn wanted(source: &Source<'_>) -> String {
    let id = plain(text(source.operation, "operationId"), "_-");
    if id.is_empty() {
        plain(&format!("{} {}", source.method.as_str().to_lowercase(), source.path), "_-")
    } else {
        id
    }
}

fn repeated(names: &[String]) -> BTreeSet<String> {
    let mut counts = BTreeMap::new();
    for name in names {
        *counts.entry(name).or_insert(0) += 1;
    }
    counts.into_iter().filter(|(_, count)| *count > 1).map(|(name, _)| name.clone()).collect()
}

/// FNV-1a, because the standard library's hash may change between releases.
fn mark(source: &Source<'_>) -> u32 {
    let bytes = source.method.as_str().bytes().chain(source.path.bytes());
    bytes.fold(0x811c_9dc5, |hash, byte| (hash ^ u32::from(byte)).wrapping_mul(0x0100_0193))
}
