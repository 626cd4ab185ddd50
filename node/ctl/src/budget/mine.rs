//! `ctl budget mine`: what is left of the limits on the caller's own calls.

use only1mcp_proto::admin as pb;
use serde_json::json;

use super::command::amount_text;
use crate::client::session::Session;
use crate::parse::time_text;

pub(super) async fn run(session: &Session) -> anyhow::Result<()> {
    let request = pb::ListOwnLimitsRequest { consistency: session.consistency(), include_shared: true };
    let limits = session.call_once(request).await?.limits;
    let rows = limits.into_iter().map(|limit| {
        let with_unit = |amount: &str| match amount {
            "" => None,
            _ if session.printer.is_table() => Some(amount_text(&limit.measure, amount)),
            _ => Some(amount.to_owned()),
        };
        json!({
            "limit": limit.limit,
            "description": limit.description,
            "subject": limit.subject,
            "measure": limit.measure,
            "left": with_unit(&limit.left),
            "used": with_unit(&limit.used),
            "amount": with_unit(&limit.amount),
            "period": limit.period,
            "resets_at": limit.resets_at_ms.map(time_text),
            "kind": if limit.hard { "hard" } else { "soft" },
            "shared": limit.shared,
        })
    });
    let columns = [
        ("LIMIT", "limit"),
        ("OF", "subject"),
        ("LEFT", "left"),
        ("AMOUNT", "amount"),
        ("PER", "period"),
        ("RESETS", "resets_at"),
        ("KIND", "kind"),
        ("SHARED", "shared"),
    ];
    session.printer.list(&columns, rows.collect())
}
