//! A node's derived data: what is built, what is left, and what fails.

use maud::{Markup, html};
use only1mcp_client::doctor::DerivedState;
use only1mcp_design::{Card, Table, Tone, badge, format};
use only1mcp_proto::model::{DerivedData, DerivedKind};

use super::nodes::reported;
use crate::text::capitalized;

const TITLE: &str = "Derived data";

pub(super) fn card(derived: Option<&DerivedData>) -> Card {
    let Some(derived) = derived else {
        return Card::new(TITLE).body(html! { p.muted { "The node did not report it." } });
    };
    let table = Table::new(TITLE).column("Kind").column("Status");
    let mut table = table.number("Built").number("To build").number("Over budget").number("Size");
    for kind in &derived.kinds {
        table.push([
            html! { (capitalized(&kind.name.replace('_', " "))) },
            state(kind),
            reported(kind.done.map(format::count)),
            reported(kind.pending.map(format::count)),
            reported(kind.over_budget.map(format::count)),
            reported(kind.bytes.map(format::bytes)),
        ]);
    }
    let budget = derived.bytes_max.map_or_else(|| "unlimited".to_owned(), format::bytes);
    Card::new(TITLE).note(&format!("It makes queries fast. The disk budget is {budget}.")).flush(table)
}

fn state(kind: &DerivedKind) -> Markup {
    let state = DerivedState::of(kind);
    let tone = match state {
        DerivedState::Current => Tone::Success,
        DerivedState::Building => Tone::Info,
        DerivedState::Unknown => Tone::Neutral,
        DerivedState::OverBudget => Tone::Warning,
        DerivedState::Failing => Tone::Danger,
    };
    html! {
        (badge(tone, &capitalized(state.name())))
        @if !kind.failure.is_empty() { span.subtext { (kind.failure) } }
    }
}
