//! Enables and disables the selected tools. `SetToolEnabled` needs less authority than a write of the whole upstream.

use std::collections::BTreeMap;

use futures_util::future::join_all;
use maud::html;
use only1mcp_proto::admin as pb;
use only1mcp_text::visible;

use super::survey;
use crate::bulk::{self, BATCH, BulkAction, Item, Progress};
use crate::context::Context;
use crate::error::ConsoleError;
use crate::list::WINDOW_ROWS;
use crate::reply::Outcome;

pub(super) const ENABLE: &str = "enable";
pub(super) const DISABLE: &str = "disable";

pub(super) fn is_allowed(ctx: &Context) -> bool {
    ctx.may(&pb::upstreams_methods::SET_TOOL_ENABLED)
}

async fn load(ctx: &Context, tools: &[&str]) -> Result<BTreeMap<String, pb::ToolSettings>, ConsoleError> {
    let names = tools.iter().map(|tool| (*tool).to_owned()).collect();
    let found =
        survey(ctx, pb::SurveyToolsRequest { names, page_size: WINDOW_ROWS, ..Default::default() }).await?;
    Ok(found.tools.into_iter().filter_map(|row| Some((row.tool.as_ref()?.name.clone(), row))).collect())
}

fn item<'a>(id: &'a str, row: Option<&pb::ToolSettings>, enable: bool) -> Item<'a> {
    let Some(row) = row else { return Item::missing(id) };
    let progress = match row.status.as_str() {
        _ if !row.may_switch => Progress::Unchanged(
            "Its upstream is shared, and is changed by operators. A deny rule blocks a tool for this tenant."
                .to_owned(),
        ),
        "enabled" if enable => Progress::Unchanged("It is already enabled.".to_owned()),
        status if enable && status != "disabled" => {
            Progress::Unchanged(format!("It is not disabled: {}.", row.status_detail))
        }
        _ => Progress::Ready,
    };
    Item { id, name: id.to_owned(), progress }
}

async fn write(ctx: &Context, item: &mut Item<'_>, options: pb::WriteOptions, enabled: bool) {
    let (upstream, tool) = only1mcp_domain::decide::split_item(item.id).unwrap_or_default();
    let (tenant, upstream, tool) = (ctx.tenant.clone(), upstream.to_owned(), tool.to_owned());
    let request = pb::SetToolEnabledRequest { options: Some(options), tenant, upstream, tool, enabled };
    let result = ctx.admin.call(request).await;
    item.progress = Progress::after_write(result.map(|response| response.result));
}

pub(super) async fn submit(ctx: &Context, tools: &[&str], action: &str) -> Outcome {
    if !is_allowed(ctx) {
        return Err(ConsoleError::Forbidden);
    }
    let enable = action == ENABLE;
    let (verb, participle) = if enable { ("Enable", "enabled") } else { ("Disable", "disabled") };
    let effect =
        "They disappear from clients, and every call is refused. Their access, approval and price are kept.";
    let before = load(ctx, tools).await?;
    let nouns = match before.values().filter(|row| row.model.is_some()).count() {
        0 => ("tool", "tools"),
        models => ("model", if models == before.len() { "models" } else { "tools and models" }),
    };
    let words = BulkAction { verb, participle, nouns, effect, is_destructive: !enable };
    let mut items: Vec<_> = tools.iter().map(|id| item(id, before.get(*id), enable)).collect();
    if !enable && !bulk::is_confirmed(ctx) {
        return words.confirmation(
            ctx,
            &items,
            &[],
            &html! { input type="hidden" name="action" value=(action); },
        );
    }
    for batch in items.chunks_mut(BATCH) {
        let mut writes = Vec::new();
        for item in batch {
            // Every item takes its command id, so that each has the same one when the form is sent again.
            let options = pb::WriteOptions { wait: true, ..ctx.write_options() };
            if item.is_ready() {
                writes.push(Box::pin(write(ctx, item, options, enable)));
            }
        }
        join_all(writes).await;
    }
    let after = if enable { load(ctx, tools).await? } else { BTreeMap::new() };
    for item in &mut items {
        if let (Progress::Done(result), Some(row)) = (&mut item.progress, after.get(item.id))
            && row.status != "enabled"
        {
            result.warnings.push(format!("Calls of {} still fail: {}.", visible(item.id), row.status_detail));
        }
    }
    words.report(ctx, &items)
}
