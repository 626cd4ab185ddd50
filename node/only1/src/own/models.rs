//! The models and aliases that the caller may use.

use serde_json::{Value, json};

use super::fields::{field, items, number, text};
use crate::output::Printer;

/// Prints a `ListOwnModelsResponse`.
pub fn print_models(printer: &Printer, response: &Value) -> anyhow::Result<()> {
    let rows = items(response, "models").iter().map(|model| {
        let known = |name: &str| number(model, name).filter(|tokens| *tokens > 0);
        json!({
            "model": text(model, "name"),
            "targets": field(model, "targets"),
            "apis": field(model, "apis"),
            "context_tokens_max": known("contextTokensMax"),
            "output_tokens_max": known("outputTokensMax"),
            "status": text(model, "outlook/status").to_lowercase(),
            "reason": text(model, "outlook/reason"),
            "description": text(model, "description"),
        })
    });
    let columns = [
        ("MODEL", "model"),
        ("ALIAS OF", "targets"),
        ("APIS", "apis"),
        ("CONTEXT", "context_tokens_max"),
        ("OUTPUT", "output_tokens_max"),
        ("STATUS", "status"),
        ("REASON", "reason"),
    ];
    printer.list(&columns, rows.collect())
}
