//! The values that a form offers for a field that names something else.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use futures_util::future::{BoxFuture, join_all};
use only1mcp_domain::model::{BUILT_IN_ROLES, Permission};
use only1mcp_files::editor::{Control, Field};
use only1mcp_files::to_complete_value;
use only1mcp_proto::admin as pb;
use tokio::time::timeout;

use super::kind::RecordKind;
use super::references::{PERMISSION, PRINCIPAL, key_kind, referenced_kind};
use crate::context::Context;

/// Of a kind with more records, only the first are suggested. Any other can still be typed.
const SUGGESTIONS_MAX: u32 = 200;
/// How long a form waits for values that come from upstreams or from cost records.
const PATIENCE: Duration = Duration::from_secs(1);
const MONTH_MS: u64 = 31 * 86_400_000;

/// The values for one form, by kind.
#[derive(Default)]
pub(super) struct Suggestions(BTreeMap<&'static str, Vec<String>>);

impl Suggestions {
    pub(super) async fn load(ctx: &Context, kind: RecordKind) -> Self {
        let mut wanted = BTreeSet::new();
        collect_kinds(kind.name(), kind.spec.fields(), &mut wanted);
        let lists = join_all(wanted.iter().map(|kind| suggestions(ctx, kind))).await;
        Self(wanted.into_iter().zip(lists).collect())
    }

    pub(super) fn of(&self, kind: &str) -> Vec<String> {
        self.0.get(kind).cloned().unwrap_or_default()
    }
}

fn collect_kinds(owner: &str, fields: &[Field], kinds: &mut BTreeSet<&'static str>) {
    for field in fields {
        kinds.extend(referenced_kind(owner, &field.name));
        kinds.extend(key_kind(owner, &field.name));
        let control = if let Control::List { item, .. } = &field.control { &**item } else { &field.control };
        if let Control::Group(inner) | Control::OneOf { variants: inner, .. } = control {
            collect_kinds(owner, inner, kinds);
        }
    }
}

/// Returns the sorted values of a kind. What the caller cannot list is left out.
pub(crate) fn suggestions<'a>(ctx: &'a Context, kind: &'a str) -> BoxFuture<'a, Vec<String>> {
    Box::pin(async move {
        let mut all = BTreeSet::new();
        match kind {
            PERMISSION => {
                all.extend(Permission::PLAIN.map(|permission| permission.name().to_owned()));
                all.extend(
                    ["ToolExecute(*)", "ToolView(*)", "ModelUse(*)", "ProviderToolUse(*)"].map(str::to_owned),
                );
                all.extend(suggestions(ctx, "tool").await.iter().map(|tool| format!("ToolExecute({tool})")));
            }
            PRINCIPAL => all.extend(stored(ctx, kind, &["email", "id"]).await),
            "role" => all.extend(
                stored(ctx, kind, &["id"]).await.into_iter().chain(BUILT_IN_ROLES.map(str::to_owned)),
            ),
            "tool" => all.extend(suggestions(ctx, "upstream").await.iter().map(|id| format!("{id}__*"))),
            "cost_center" | "team" => {
                for owner in ["attribution", "tenant"] {
                    all.extend(stored(ctx, owner, &[kind]).await);
                }
            }
            _ => all.extend(stored(ctx, kind, &["id"]).await),
        }
        all.extend(timeout(PATIENCE, Box::pin(listed(ctx, kind))).await.ok().flatten().unwrap_or_default());
        all.remove("");
        Vec::from_iter(all)
    })
}

/// Returns, of each record of a kind, the first of `fields` that is set.
async fn stored(ctx: &Context, kind: &str, fields: &[&str]) -> Vec<String> {
    if !ctx.kinds.iter().any(|known| known.name == kind && known.count > 0) {
        return Vec::new();
    }
    let request = pb::ListRecordsRequest {
        kind: kind.to_owned(),
        tenant: ctx.tenant.clone(),
        page_size: SUGGESTIONS_MAX,
        ..Default::default()
    };
    let records = ctx.admin.call_once(request).await.map(|found| found.records);
    let text = |known: pb::KnownRecord| {
        let value = to_complete_value(&known.record?)?;
        fields.iter().find_map(|field| Some(value.get(*field)?.as_str()?.to_owned()))
    };
    records.into_iter().flatten().filter_map(text).collect()
}

/// Returns the values that no record of the tenant holds.
async fn listed(ctx: &Context, kind: &str) -> Option<Vec<String>> {
    let (admin, tenant, page_size) = (&ctx.admin, ctx.tenant.clone(), SUGGESTIONS_MAX);
    Some(match kind {
        "upstream" if ctx.may(&pb::upstreams_methods::LIST_UPSTREAMS) => {
            let request = pb::ListUpstreamsRequest { tenant, page_size, ..Default::default() };
            let found = admin.call_once(request).await.ok()?;
            found.records.into_iter().filter_map(|record| Some(record.upstream?.id)).collect()
        }
        "tool" if ctx.may(&pb::tools_methods::LIST_TOOLS) => {
            let request = pb::ListToolsRequest { tenant, page_size, ..Default::default() };
            let found = admin.call_once(request).await.ok()?;
            found.tools.into_iter().map(|tool| tool.name).collect()
        }
        "group" if ctx.may(&pb::principals_methods::LIST_GROUPS) => {
            let request = pb::ListGroupsRequest { tenant, page_size, ..Default::default() };
            let found = admin.call_once(request).await.ok()?;
            found.groups.into_iter().map(|group| group.name).collect()
        }
        "cost_center" if ctx.has(&Permission::CostView) => {
            let (from_ms, to_ms, by) =
                (ctx.now_ms.saturating_sub(MONTH_MS), ctx.now_ms, pb::CostDimension::CostCenter.into());
            let request = pb::ReportCostsRequest {
                tenant,
                from_ms,
                to_ms,
                by,
                groups_max: page_size,
                ..Default::default()
            };
            let found = admin.call_once(crate::progress::without_waiting(request)).await.ok()?;
            found.groups.into_iter().map(|group| group.key).collect()
        }
        _ => return None,
    })
}
