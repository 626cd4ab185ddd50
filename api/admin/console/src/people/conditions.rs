//! The conditions of a role or grant in plain words.

use only1mcp_domain::model::{CallConditions, Constraints};
use only1mcp_files::values::{usd_text, window_text};
use only1mcp_proto::model as m;
use only1mcp_text::{grouped, visible};

/// Returns a phrase for each condition.
pub(super) fn describe(constraints: Option<&m::Constraints>) -> Vec<String> {
    let Some(message) = constraints else { return Vec::new() };
    let Ok(parsed) = Constraints::try_from(message.clone()) else {
        return vec!["Conditions that this version cannot show".to_owned()];
    };
    let only = |list: &Option<m::TextList>, lead: &str| list.as_ref().map(|list| either(lead, &list.items));
    let phrases = [
        message.mfa_required.then(|| "Only with a second factor".to_owned()),
        message.time_window.as_ref().map(|window| format!("Only at these times: {}", window_text(window))),
        only(&message.ip_allowlist, "from the networks"),
        only(&message.allowed_projects, "in the projects"),
        only(&message.allowed_servers, "through the virtual servers"),
        message
            .max_requests_per_hour
            .map(|max| format!("At most {} calls an hour", grouped(&max.to_string()))),
        parsed.cost_limit_daily_pico_usd.map(|max| format!("At most ${} a day", grouped(&usd_text(max)))),
    ];
    let calls = parsed.calls.as_deref().into_iter().flat_map(of_calls);
    phrases.into_iter().flatten().chain(calls).map(|phrase| visible(&phrase)).collect()
}

/// An empty list allows nothing.
pub(super) fn either(lead: &str, items: &[impl ToString]) -> String {
    let items: Vec<String> = items.iter().map(ToString::to_string).collect();
    format!("Only {lead}: {}", if items.is_empty() { "none".to_owned() } else { items.join(", ") })
}

fn of_calls(calls: &CallConditions) -> Vec<String> {
    let environments: Vec<&str> = calls.environments.iter().map(|environment| environment.name()).collect();
    let lists = [
        (!calls.upstreams.is_empty()).then(|| either("at the upstreams", &calls.upstreams)),
        (!calls.servers.is_empty()).then(|| either("through the virtual servers", &calls.servers)),
        (!calls.agents.is_empty()).then(|| either("through the agents", &calls.agents)),
        (!calls.except_agents.is_empty()).then(|| either("without the agents", &calls.except_agents)),
        (!environments.is_empty()).then(|| either("in the environments", &environments)),
    ];
    let hints = [
        (calls.read_only, "read-only"),
        (calls.destructive, "destructive"),
        (calls.open_world, "open-world"),
    ];
    let hints = hints.map(|(wanted, name)| {
        Some(format!("Only tools that are {}marked {name}", if wanted? { "" } else { "not " }))
    });
    let arguments = calls.arguments.iter().map(|condition| match &condition.tools {
        Some(tools) => format!("Calls of {tools} only if {condition}"),
        None => format!("Only if {condition}"),
    });
    lists.into_iter().chain(hints).flatten().chain(arguments).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn conditions_read_as_phrases() {
        let argument =
            m::ArgumentCondition { pointer: "/amount".into(), max: Some("100".into()), ..Default::default() };
        let calls =
            m::CallConditions { destructive: Some(false), arguments: vec![argument], ..Default::default() };
        let constraints = m::Constraints {
            ip_allowlist: Some(m::TextList::default()),
            max_requests_per_hour: Some(1_000),
            calls: Some(Box::new(calls)),
            ..Default::default()
        };
        let expected = [
            "Only from the networks: none",
            "At most 1,000 calls an hour",
            "Only tools that are not marked destructive",
            "Only if /amount is at most 100",
        ];
        assert_eq!(describe(Some(&constraints)), expected);
        assert!(describe(Some(&m::Constraints::default())).is_empty());
    }
}
