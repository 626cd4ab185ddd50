//! The calls that led to a flow rule's request.

use maud::{Markup, html};
use only1mcp_design::{Card, Table, Tone, badge, format};
use only1mcp_proto::model as m;
use only1mcp_text::visible;

use crate::params::segment;
use crate::visit::Visit;

/// Empty for the requests of other rules.
pub(super) fn card(visit: &Visit, calls: &[m::ExposingCall]) -> Markup {
    if calls.is_empty() {
        return Markup::default();
    }
    let mut table =
        Table::new("Earlier calls").column("Tool").column("Content").number("Calls").column("Last call");
    for call in calls {
        table.push([
            visit.anchor(&format!("audit/calls/{}", segment(&call.call)), visible(&call.item)),
            match call.label.as_str() {
                "untrusted" => badge(Tone::Warning, "Untrusted"),
                _ => badge(Tone::Info, "Private"),
            },
            html! { (format::count(call.count)) },
            format::relative(call.called_at_ms, visit.now_ms),
        ]);
    }
    let note = "Untrusted content may have told the agent to make this call. Check where it sends data.";
    html! { (Card::new("What the agent read before").note(note).flush(table)) }
}
