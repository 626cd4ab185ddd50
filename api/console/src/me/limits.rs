//! The limits on the caller's own calls, and how much of each is used.

use maud::html;
use only1mcp_dashboards::money_text;
use only1mcp_design::{Card, Empty, Table, format, icons, meter};
use only1mcp_proto::admin as pb;
use rust_decimal::Decimal;
use rust_decimal::prelude::ToPrimitive as _;

use crate::error::ConsoleError;
use crate::visit::Visit;

pub(super) async fn card(visit: &Visit) -> Result<Card, ConsoleError> {
    let list =
        || async { visit.admin.self_service().list_own_limits(pb::ListOwnLimitsRequest::default()).await };
    let limits = visit.admin.repeat(list).await?.limits;
    let none =
        Empty::new(icons::LuGauge, "No personal limits", "No budget or rate limit applies to you alone.");
    let table = Table::new("Limits").column("Limit").number("Used").number("Allowed").column("Share used");
    let mut table = table.column("Resets").empty(none);
    for limit in &limits {
        let period =
            if limit.period == "total" { "in total".to_owned() } else { format!("per {}", limit.period) };
        let name = name(limit);
        table.push([
            html! {
                strong { bdi { (name) } }
                span.subtext {
                    @if !limit.subject.is_empty() { (limit.subject) " · " }
                    @if limit.hard { "Refuses calls when used up" } @else { "Only reports when used up" }
                }
            },
            html! { (amount(limit, &limit.used)) },
            html! { (amount(limit, &limit.amount)) " " span.muted { (period) } },
            meter(&name, percent(&limit.used, &limit.amount)),
            limit
                .resets_at_ms
                .map_or_else(|| html! { span.muted { "Never" } }, |at| format::relative(at, visit.now_ms)),
        ]);
    }
    let note = "Limits that you share with your team or organization also apply, and are not listed.";
    Ok(Card::new("Limits").note(note).flush(table))
}

fn name(limit: &pb::OwnLimit) -> String {
    match limit.limit.strip_prefix("budget/") {
        Some(id) if limit.description.is_empty() => format!("Budget {id}"),
        Some(_) => limit.description.clone(),
        None if limit.limit.starts_with("grant-") => format!("Your grant of the role {}", limit.description),
        None => format!("Role {}", limit.description),
    }
}

fn amount(limit: &pb::OwnLimit, amount: &str) -> String {
    match limit.measure.as_str() {
        "cost" => money_text(amount),
        unit => format!("{} {unit}", format::count(amount)),
    }
}

/// Rounds down, so that 100 means used up. A limit of zero is used up.
fn percent(used: &str, amount: &str) -> u64 {
    let (Ok(used), Ok(amount)) = (used.parse::<Decimal>(), amount.parse::<Decimal>()) else { return 0 };
    let share = used.checked_div(amount).and_then(|share| share.checked_mul(Decimal::ONE_HUNDRED));
    share.map_or(100, |share| share.floor().to_u64().unwrap_or(0))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn share_is_rounded_down() {
        let shares =
            [("0.999", "1"), ("15", "10"), ("0", "0"), ("-1", "10")].map(|(used, of)| percent(used, of));
        assert_eq!(shares, [99, 150, 100, 0]);
    }
}
