//! `ctl inspection findings`.

use clap::Args;
use only1mcp_client::audit::{AuditError, find};
use only1mcp_client::inspection::{FindingFilter, RecordedFinding};
use only1mcp_domain::inspection::Finding;
use only1mcp_proto::admin as pb;
use serde_json::{Value, json};

use super::command::{ACTIONS, PLACES};
use crate::client::session::Session;
use crate::conventions::time::TimeArgs;
use crate::parse::time_text;

#[derive(Args, Debug)]
#[command(mut_arg("from", |from| from.default_value("24h")))]
pub(crate) struct FindingsArgs {
    /// Only those of this rule.
    #[arg(long, value_name = "ID", default_value = "")]
    rule: String,
    /// Only those of rules with this action.
    #[arg(long, value_parser = ACTIONS)]
    action: Option<String>,
    /// Only those in this part of calls.
    #[arg(long, value_parser = PLACES)]
    place: Option<String>,
    /// Only those of this kind, such as payment_card, vendor_key or schema.required.
    #[arg(long, default_value = "")]
    kind: String,
    /// Only those in calls by this principal, by id or email address.
    #[arg(long, default_value = "")]
    principal: String,
    /// Only those in calls of this tool, such as crm__find or crm__*.
    #[arg(long, default_value = "")]
    tool: String,
    #[command(flatten)]
    time: TimeArgs,
    /// The maximum number of audit events whose findings are listed; 0: all.
    #[arg(long, default_value_t = 50)]
    limit: usize,
    #[arg(long, default_value = "")]
    tenant: String,
}

/// The fields of a finding in JSON output.
pub(super) fn to_json(finding: &Finding) -> Value {
    json!({
        "rule": finding.rule.as_str(),
        "action": finding.action.name(),
        "place": finding.place.name(),
        "kind": finding.kind,
        "pointer": finding.json_pointer(),
        "cause": finding.cause(),
        "count": finding.count,
    })
}

fn row(found: &RecordedFinding<'_>) -> Value {
    let content = &found.event.content;
    let mut row = json!({
        "index": found.event.index,
        "time": time_text(content.log_time.0),
        "actor": format!("{}/{}", found.principal_tenant, found.principal),
        "tool": found.item,
        "call": content.call.map(|call| call.to_string()),
        "reason": content.reason,
    });
    if let (Some(row), Value::Object(finding)) = (row.as_object_mut(), to_json(&found.finding)) {
        row.extend(finding);
    }
    row
}

pub(super) async fn run(session: &Session, args: FindingsArgs) -> anyhow::Result<()> {
    let time = args.time.resolve(session, &args.tenant).await?;
    let wanted = FindingFilter {
        rule: &args.rule,
        action: args.action.as_deref().unwrap_or_default(),
        place: args.place.as_deref().unwrap_or_default(),
        kind: &args.kind,
    };
    let filter = wanted.narrow(pb::AuditFilter {
        tenant: args.tenant.clone(),
        principal: args.principal.clone(),
        item: args.tool.clone(),
        from_ms: time.start_ms().unwrap_or_default(),
        to_ms: time.end_ms().unwrap_or_default(),
        ..Default::default()
    });
    let limit = if args.limit == 0 { usize::MAX } else { args.limit };
    let events = Box::pin(find(session, filter, false, limit)).await.map_err(|error| match error {
        AuditError::Api(status) => anyhow::Error::from(status),
        other => other.into(),
    })?;
    let rows: Vec<Value> = wanted.select(&events).iter().map(row).collect();
    session.require_match(&rows, &args.tenant, &args.principal).await?;
    let columns = [
        ("INDEX", "index"),
        ("TIME", "time"),
        ("ACTOR", "actor"),
        ("TOOL", "tool"),
        ("RULE", "rule"),
        ("ACTION", "action"),
        ("PLACE", "place"),
        ("KIND", "kind"),
        ("POINTER", "pointer"),
        ("COUNT", "count"),
        ("CAUSE", "cause"),
    ];
    session.list_with_names(&args.tenant, &columns, rows).await
}
