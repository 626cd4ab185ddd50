//! Shows amounts. Usage without a price has an unknown cost, so it is never shown as zero.

use maud::{Markup, html};
use only1mcp_dashboards::money_text;
use only1mcp_design::format;
use only1mcp_domain::cost::CostBasis;
use only1mcp_domain::money::PicoUsd;
use only1mcp_proto::admin as pb;
use only1mcp_proto::shares::Shares;

const UNPRICED: &str = "Unpriced";

/// Parses an amount of the admin API. A missing one is zero.
pub(super) fn pico(usd: &str) -> PicoUsd {
    PicoUsd::parse(usd).unwrap_or_default()
}

/// Whether an amount says nothing about its calls, because all that is known of them is unpriced usage.
pub(crate) fn is_unknown(usd: &str, unpriced_calls: u64) -> bool {
    unpriced_calls > 0 && pico(usd) == PicoUsd::ZERO
}

/// Returns an amount that stands alone.
pub(crate) fn total_text(usd: &str, unpriced_calls: u64) -> String {
    if is_unknown(usd, unpriced_calls) { UNPRICED.to_owned() } else { money_text(usd) }
}

/// An amount in a table: `shown`, with the exact value in a tooltip.
pub(crate) fn amount(usd: &str, unpriced_calls: u64, shown: &str) -> Markup {
    html! {
        @if is_unknown(usd, unpriced_calls) { (UNPRICED) } @else { data value=(usd) title={ (usd) " USD" } { (shown) } }
    }
}

/// Names the shares of a total that are not reported; `None` if there are none.
pub(crate) fn caveat(shares: &[pb::CostShare]) -> Option<String> {
    let parts: Vec<String> = shares.iter().filter_map(uncertain_part).collect();
    (!parts.is_empty()).then(|| format!("Includes {}", parts.join(", ")))
}

fn uncertain_part(share: &pb::CostShare) -> Option<String> {
    let cost = money_text(&share.cost);
    let unpriced = match share.calls {
        0 => "unpriced usage".to_owned(),
        calls => format::quantity(calls, "call of unknown cost", "calls of unknown cost"),
    };
    Some(match CostBasis::ALL.into_iter().find(|basis| basis.code() == share.basis.as_str()) {
        Some(CostBasis::Reported) => return None,
        Some(CostBasis::Estimated) => format!("an estimated {cost}"),
        Some(CostBasis::Hold) => format!("{cost} charged for unknown usage"),
        Some(CostBasis::Unpriced) if share.cost == "0" => unpriced,
        Some(CostBasis::Unpriced) => format!("{unpriced} ({cost} charged so far)"),
        None => format!("{cost} ({})", share.basis),
    })
}

/// Appends the [`caveat`] to the note of a figure.
pub(crate) fn with_caveat(note: &str, shares: &[pb::CostShare]) -> String {
    caveat(shares).map_or_else(|| note.to_owned(), |caveat| format!("{note} · {caveat}"))
}

/// Puts the [`caveat`] below an amount in a table.
pub(crate) fn above_caveat(amount: &Markup, shares: &[pb::CostShare]) -> Markup {
    let caveat = caveat(shares).filter(|_| !Shares(shares).is_unknown());
    html! { (amount) @if let Some(caveat) = caveat { span.subtext { (caveat) } } }
}

/// Returns `part` of `whole` in units of `1 / scale`, rounded down. `None` unless `whole` is positive.
pub(crate) fn share(part: &str, whole: &str, scale: u32) -> Option<u64> {
    let whole = Some(pico(whole).0).filter(|whole| *whole > 0)?;
    u64::try_from(pico(part).0.checked_mul(scale.into())? / whole).ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn unpriced_usage_is_not_zero() {
        assert_eq!(
            [total_text("0", 0), total_text("0", 1), total_text("2", 1)],
            ["$0.00", "Unpriced", "$2.00"]
        );
    }

    #[test]
    fn the_caveat_names_what_was_not_reported() {
        let part = |basis: &str, calls, cost: &str| pb::CostShare {
            basis: basis.to_owned(),
            calls,
            cost: cost.to_owned(),
        };
        assert_eq!(caveat(&[part("reported", 1, "2")]), None);
        assert_eq!(
            caveat(&[part("reported", 1, "2"), part("estimated", 1, "2"), part("unpriced", 61, "0")])
                .unwrap(),
            "Includes an estimated $2.00, 61 calls of unknown cost"
        );
    }

    #[test]
    fn refunds_and_empty_totals_have_no_share() {
        assert_eq!(
            [share("1", "3", 100), share("-1", "3", 100), share("0", "0", 100)],
            [Some(33), None, None]
        );
    }
}
