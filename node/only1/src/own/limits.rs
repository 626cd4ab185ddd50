//! What is left of the limits on the caller's calls.

use serde_json::{Value, json};

use super::fields::{field, items, text, time};
use crate::output::Printer;

/// Prints a `ListOwnLimitsResponse`.
pub fn print_limits(printer: &Printer, response: &Value) -> anyhow::Result<()> {
    let rows = items(response, "limits").iter().map(|limit| {
        let with_unit = |name: &str| match text(limit, name) {
            "" => None,
            amount if printer.is_table() => Some(amount_text(text(limit, "measure"), amount)),
            amount => Some(amount.to_owned()),
        };
        json!({
            "limit": text(limit, "limit"),
            "description": text(limit, "description"),
            "subject": text(limit, "subject"),
            "measure": text(limit, "measure"),
            "left": with_unit("left"),
            "used": with_unit("used"),
            "amount": with_unit("amount"),
            "period": text(limit, "period"),
            "resets_at": time(limit, "resetsAtMs"),
            "kind": if field(limit, "hard") == true { "hard" } else { "soft" },
            "shared": field(limit, "shared"),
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
    printer.list(&columns, rows.collect())
}

pub fn amount_text(measure: &str, amount: &str) -> String {
    match measure {
        "cost" => format!("{amount} USD"),
        // The limit was deleted, and with it the unit in which it counted.
        "" => amount.to_owned(),
        counted => format!("{amount} {counted}"),
    }
}
