//! Says whether a budget counts the usage from before it was set.

use only1mcp_proto::admin as pb;
use tokio::time::{Duration, sleep, timeout};

use crate::client::long_operation::showing_progress;
use crate::client::session::Session;
use crate::parse::time_text;

const POLL_INTERVAL: Duration = Duration::from_millis(100);
const WAIT_MAX: Duration = Duration::from_secs(60);

/// Returns the same words as `Account.earlier_usage`.
pub(super) fn status(budget: &pb::Budget) -> &str {
    match (budget.count_earlier, budget.status.as_str()) {
        (false, _) => "not_counted",
        (true, "") => "counted",
        (true, status) => status,
    }
}

/// Returns `None` if the caller cannot read the budget.
pub(super) async fn find(session: &Session, tenant: &str, id: &str) -> Option<pb::Budget> {
    let request = pb::GetBudgetRequest {
        consistency: session.consistency(),
        tenant: tenant.to_owned(),
        budget: id.to_owned(),
    };
    session.call_once(request).await.ok()?.record?.budget
}

/// Waits until earlier usage is counted, if it is to be, and prints a note.
pub(super) async fn report_after_set(session: &Session, tenant: &str, id: &str) {
    let mut latest = None;
    let wait = async {
        loop {
            latest = find(session, tenant, id).await;
            if latest.as_ref().is_none_or(|budget| budget.status.is_empty()) {
                break;
            }
            sleep(POLL_INTERVAL).await;
        }
    };
    showing_progress(|| "counting earlier usage".to_owned(), timeout(WAIT_MAX, wait))
        .await
        .unwrap_or_default();
    if let Some(budget) = latest {
        note(&budget);
    }
}

pub(super) fn note(budget: &pb::Budget) {
    let (id, since) = (&budget.id, time_text(budget.created_at_ms));
    match status(budget) {
        "not_counted" => eprintln!("note: budget {id} counts calls since it was created, at {since}"),
        "counted" if budget.measure() == only1mcp_proto::model::Measure::Tokens => eprintln!(
            "note: budget {id} includes the period's earlier tokens, except those of free calls without a cost record"
        ),
        "counted" if depends_on_uris(budget) => {
            eprintln!("note: budget {id} includes what the period's earlier tool calls and prompts cost")
        }
        "counted" => {
            eprintln!("note: budget {id} counts the whole period, including what was spent before it was set")
        }
        _ => eprintln!(
            "note: budget {id} is still counting earlier usage, and until then limits only later calls"
        ),
    }
    if budget.count_earlier && depends_on_uris(budget) {
        eprintln!(
            "note: earlier resource reads are recorded by their price's pattern, not by URI: a narrower --tools \
             misses them, and --each tool counts them under that pattern"
        );
    }
}

/// Whether the budget can tell apart resources that share a pattern in their cost records.
fn depends_on_uris(budget: &pb::Budget) -> bool {
    let tools = budget.scope.as_ref().and_then(|scope| scope.tools.as_deref()).unwrap_or("*");
    let name = tools.split_once("__").map_or(tools, |(_, name)| name);
    budget.per == Some(i32::from(only1mcp_proto::model::Dimension::Tool))
        || (name != "*" && name.contains(['*', ':', '/']))
}

#[cfg(test)]
mod tests {
    use only1mcp_proto::model::{BudgetScope, Dimension};

    use super::*;

    #[test]
    fn only_budgets_that_tell_resources_apart_depend_on_uris() {
        for (tools, expected) in
            [("u__doc://h/x/*", true), ("u__d*", true), ("u__*", false), ("*", false), ("u__echo", false)]
        {
            let scope = Some(BudgetScope { tools: Some(tools.to_owned()), ..Default::default() });
            assert_eq!(depends_on_uris(&pb::Budget { scope, ..Default::default() }), expected, "{tools}");
        }
        assert!(!depends_on_uris(&pb::Budget::default()));
        assert!(depends_on_uris(&pb::Budget { per: Some(Dimension::Tool.into()), ..Default::default() }));
    }
}
