//! Where a record is shown, and what it is called there.

use only1mcp_files::to_complete_value;
use only1mcp_proto::admin as pb;

use super::kind::RecordKind;
use super::show::WITH_OWN_PAGE;
use super::values::Values;
use crate::context::Context;
use crate::params::segment;

/// Returns the name, the path of the best page and the title of each record.
pub(crate) async fn path_and_title(
    ctx: &Context,
    kind: &str,
    records: &[pb::KnownRecord],
) -> Vec<(String, String, String)> {
    let Some(kind) = RecordKind::named(kind) else { return Vec::new() };
    let named = records.iter().filter_map(|known| {
        Some((known.name.as_ref()?.name.clone(), to_complete_value(known.record.as_ref()?)?))
    });
    let (names, contents): (Vec<_>, Vec<_>) = named.unzip();
    let values = Values::load(ctx, kind, &contents).await;
    let path = |name: &str| {
        let page = match kind.name() {
            "tenant" => Some("tenants"),
            "incident" | "review_campaign" => Some(kind.info.page),
            other => WITH_OWN_PAGE.contains(&other).then_some(kind.info.page),
        };
        let own = page.map(|page| format!("{page}/{}", segment(name)));
        own.filter(|path| ctx.link(path, &[]).is_some()).unwrap_or_else(|| kind.record_path(name))
    };
    names
        .iter()
        .zip(&contents)
        .map(|(name, content)| (name.clone(), path(name), values.title(name, content)))
        .collect()
}
