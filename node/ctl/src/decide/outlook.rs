//! Prints what a call meets in the whole admission.

use only1mcp_proto::admin as pb;
use pb::outlook::Status;
use serde_json::{Value, json};

use crate::client::session::Session;
use crate::output::{line, printable};
use crate::parse::time_text;

/// Returns the status with its reason, such as `refused: no_price`.
pub(super) fn result(outlook: &pb::Outlook) -> String {
    let status = outlook.status().as_str_name().to_lowercase();
    if outlook.reason.is_empty() { status } else { format!("{status}: {}", outlook.reason) }
}

/// Returns the field `outlook`: the result in a table, and everything otherwise.
pub(super) fn field(session: &Session, outlook: Option<&pb::Outlook>) -> Value {
    match outlook {
        None => Value::Null,
        Some(outlook) if session.printer.is_table() => json!({"outlook": result(outlook)}),
        Some(_) if session.printer.is_csv() => Value::Null,
        Some(outlook) => json!({"outlook": {
            "status": outlook.status().as_str_name().to_lowercase(), "reason": outlook.reason, "ask": outlook.ask,
            "rule": outlook.rule, "detail": outlook.detail, "conditions": outlook.conditions, "notes": outlook.notes,
            "approval_rules": outlook.approval_rules, "limits": limits(outlook), "recorded": outlook.recorded,
        }}),
    }
}

fn limits(outlook: &pb::Outlook) -> Vec<Value> {
    let row = |one: &pb::outlook::Limit| {
        json!({
            "limit": one.limit, "subject": one.subject, "measure": one.measure, "period": one.period,
            "period_end": one.period_end_ms.map(time_text), "amount": one.amount, "used": one.used, "hard": one.hard,
            "refuses": one.refuses,
        })
    };
    outlook.limits.iter().map(row).collect()
}

/// Prints what the outlook adds to the verdict.
pub(super) fn print(session: &Session, verdict: &pb::Verdict) -> anyhow::Result<()> {
    let Some(outlook) = &verdict.outlook else { return Ok(()) };
    if outlook.status() == Status::Unknown {
        line("limits and prices have no history, and may have refused it: explain a real call with --call")?;
    }
    let is_new = outlook.recorded || outlook.reason != verdict.reason;
    let refusal = [("rule", &outlook.rule), ("detail", &outlook.detail)]
        .into_iter()
        .filter(|(_, text)| is_new && !text.is_empty());
    let conditions = outlook.conditions.iter().map(|text| ("condition", text));
    for (label, text) in refusal.chain(conditions).chain(outlook.notes.iter().map(|text| ("note", text))) {
        line(&format!("{label}: {}", printable(text)))?;
    }
    if outlook.limits.is_empty() {
        return Ok(());
    }
    line("\nlimits:")?;
    let columns = [
        ("LIMIT", "limit"),
        ("SUBJECT", "subject"),
        ("USED", "used"),
        ("AMOUNT", "amount"),
        ("MEASURE", "measure"),
        ("PERIOD", "period"),
        ("UNTIL", "period_end"),
        ("REFUSES", "refuses"),
    ];
    session.printer.list(&columns, limits(outlook))
}
