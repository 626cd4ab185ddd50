//! The change between the costs of two periods.

use only1mcp_domain::money::PicoUsd;

/// Formats the change from `previous` to `cost` in percent, to one decimal. `None` if `previous` is not positive.
pub fn percent(previous: PicoUsd, cost: PicoUsd) -> Option<String> {
    let change = cost.0.checked_sub(previous.0).filter(|_| previous.0 > 0)?;
    let tenths = change.checked_abs()?.checked_mul(1_000)?.checked_add(previous.0 / 2)? / previous.0;
    let sign = if change < 0 && tenths > 0 { "-" } else { "" };
    Some(format!("{sign}{}.{}", tenths / 10, tenths % 10))
}

/// Formats the change for a table.
pub fn change_text(previous: PicoUsd, cost: PicoUsd) -> String {
    match percent(previous, cost) {
        Some(percent) if percent.starts_with('-') => format!("{percent} %"),
        Some(percent) => format!("+{percent} %"),
        None if previous == PicoUsd::ZERO && cost > previous => "new".to_owned(),
        None => String::new(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn change_is_shown_in_percent_of_the_previous_cost() {
        for (previous, cost, text) in [
            (3, 4, "+33.3 %"),
            (3, 1, "-66.7 %"),
            (5, 0, "-100.0 %"),
            (5, 5, "+0.0 %"),
            (0, 1, "new"),
            (-1, 1, ""),
        ] {
            assert_eq!(change_text(PicoUsd(previous), PicoUsd(cost)), text);
        }
    }
}
