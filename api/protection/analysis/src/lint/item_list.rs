//! Counts and names tools and models within a sentence.

use std::collections::BTreeSet;

use only1mcp_domain::decide::{split_item, upstream_in};
use only1mcp_domain::ids::{TenantId, UpstreamId};
use only1mcp_domain::state::State;

const NAMED_MAX: usize = 8;

/// Returns a text such as `2 tools (a__x, a__y) and 1 model (b__z)`. A pattern stands for tools that are not known yet.
pub(crate) fn item_list(state: &State, tenant: &TenantId, items: &BTreeSet<String>) -> String {
    let is_model = |item: &&str| {
        let id = split_item(item).and_then(|(id, _)| UpstreamId::new(id).ok());
        id.and_then(|id| upstream_in(state, tenant, &id)).is_some_and(|upstream| upstream.is_model_provider())
    };
    let (patterns, names): (Vec<&str>, Vec<&str>) =
        items.iter().map(String::as_str).partition(|item| item.contains('*'));
    let (models, tools): (Vec<&str>, Vec<&str>) = names.into_iter().partition(is_model);
    let upstreams: BTreeSet<&str> = patterns.into_iter().filter_map(split_item).map(|(id, _)| id).collect();
    let unknown = counted("upstream", &Vec::from_iter(upstreams)).map(|text| format!("tools of {text}"));
    [counted("tool", &tools), counted("model", &models), unknown]
        .into_iter()
        .flatten()
        .collect::<Vec<_>>()
        .join(" and ")
}

fn counted(noun: &str, names: &[&str]) -> Option<String> {
    let shown = names.get(..NAMED_MAX).unwrap_or(names).join(", ");
    match names.len() {
        0 => None,
        1 => Some(format!("1 {noun} ({shown})")),
        count if count <= NAMED_MAX => Some(format!("{count} {noun}s ({shown})")),
        count => Some(format!("{count} {noun}s ({shown} and {} more)", count - NAMED_MAX)),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_beyond_the_bound_are_counted() {
        assert_eq!(counted("tool", &["a"; NAMED_MAX]).unwrap(), "8 tools (a, a, a, a, a, a, a, a)");
        assert_eq!(
            counted("tool", &["a"; NAMED_MAX + 1]).unwrap(),
            "9 tools (a, a, a, a, a, a, a, a and 1 more)"
        );
    }
}
