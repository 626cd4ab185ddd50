//! Describes the result of an import, for `ctl`, the console and schedules.

use only1mcp_domain::money::Exact;
use only1mcp_proto::admin as pb;
use only1mcp_text::grouped;
use only1mcp_text::time::time_text;

pub fn counts_text(result: &pb::ImportPricesResponse, is_dry_run: bool) -> String {
    let pb::ImportPricesResponse { added, changed, unchanged, kept, .. } = *result;
    let (noun, would) =
        (if added == 1 { "price" } else { "prices" }, if is_dry_run { " would be" } else { "" });
    let counts = format!(
        "{} {noun}{would} new, {changed}{would} changed, {unchanged} unchanged",
        grouped(&added.to_string())
    );
    if kept == 0 { counts } else { format!("{counts}, {kept} overridden by a price that somebody set") }
}

pub fn skipped_text(skipped: &pb::SkippedPrice) -> String {
    let field = skipped.field.as_ref().map(|field| format!(", {field}")).unwrap_or_default();
    format!("{}{field}: {}", skipped.model, skipped.reason)
}

/// Returns the model, the start, what happens, and the rates before and after.
pub fn change_cells(change: &pb::PriceChange) -> [String; 5] {
    let (before, imported) =
        (change.before.clone().unwrap_or_default(), change.imported.clone().unwrap_or_default());
    let effect = if change.is_kept { format!("keeps {}", before.id) } else { "changes".to_owned() };
    let start = time_text(imported.valid_from_ms.unwrap_or_default());
    [imported.id.clone(), start, effect, rates(&before, &imported), rates(&imported, &before)]
}

/// Describes the rates that `other` does not have.
fn rates(price: &pb::Price, other: &pb::Price) -> String {
    let lines = price.lines.iter().filter(|line| !other.lines.contains(line)).map(|line| {
        let per_million = Exact::parse(&format!("{}e6", line.price))
            .ok()
            .filter(|_| line.unit == 1 && !["call", "search"].contains(&line.meter.as_str()));
        match (per_million, line.unit) {
            (Some(price), _) => format!("{}={price}/1M", line.meter),
            (None, 1_000_000) => format!("{}={}/1M", line.meter, line.price),
            (None, unit) => format!("{}={}/{unit}", line.meter, line.price),
        }
    });
    let variants = (price.variants != other.variants).then(|| format!("{} variants", price.variants.len()));
    lines.chain(variants).collect::<Vec<_>>().join(" ")
}
