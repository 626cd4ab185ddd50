//! Computes upper bounds of the bytes that records take when they are stored. They keep rows and tenants within their
//! bounds.

use crate::model::{ArgumentCondition, CallConditions, Constraints, Pattern};

pub fn condition_values(one: &ArgumentCondition) -> impl Iterator<Item = &str> {
    let own = [&one.equals, &one.prefix, &one.min, &one.max, &one.within].into_iter().flatten();
    own.chain(&one.one_of)
        .chain(&one.hosts)
        .map(String::as_str)
        .chain(one.pattern.as_ref().map(Pattern::as_str))
}

pub fn conditions_bytes(conditions: Option<&CallConditions>) -> usize {
    const NUMBERS_BYTES: usize = 2 * TEXT_OVERHEAD_BYTES;
    let Some(conditions) = conditions else { return 0 };
    let argument = |one: &ArgumentCondition| {
        sum([texts(condition_values(one)), texts(&one.tools), texts([&one.pointer]), NUMBERS_BYTES])
    };
    let arguments = sum(conditions.arguments.iter().map(argument));
    let labels = texts(conditions.labels.names().into_iter().chain(conditions.exposed_to.names()));
    let agents = texts(conditions.agents.iter().chain(&conditions.except_agents));
    sum([texts(&conditions.upstreams), texts(&conditions.servers), arguments, labels, agents])
}

/// The most that the encoding adds to a text: tags and lengths, also those of a map's entry.
pub const TEXT_OVERHEAD_BYTES: usize = 16;
/// The bytes of a meter, a number and a decimal text.
pub const LINE_BYTES: usize = 64;
/// The bytes of a network's address and prefix.
const NETWORK_BYTES: usize = 64;

/// The bytes of texts, with what the encoding adds.
pub fn texts<T: AsRef<str>>(texts: impl IntoIterator<Item = T>) -> usize {
    sum(texts.into_iter().map(|text| text.as_ref().len().saturating_add(TEXT_OVERHEAD_BYTES)))
}

pub fn sum(parts: impl IntoIterator<Item = usize>) -> usize {
    parts.into_iter().fold(0, usize::saturating_add)
}

/// The bytes of `count` networks.
pub fn networks_bytes(count: usize) -> usize {
    count.saturating_mul(NETWORK_BYTES)
}

pub fn constraints_bytes(constraints: &Constraints) -> usize {
    sum([
        constraints.time_window.as_ref().map_or(0, |window| texts([&window.zone])),
        networks_bytes(constraints.ip_allowlist.as_ref().map_or(0, Vec::len)),
        constraints.allowed_servers.as_ref().map_or(0, texts),
        constraints.allowed_projects.as_ref().map_or(0, texts),
        conditions_bytes(constraints.calls.as_deref()),
    ])
}
