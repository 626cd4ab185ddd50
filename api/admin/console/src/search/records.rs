//! Records of any kind, by their id or title.

use futures_util::future::try_join_all;
use only1mcp_design::icons;
use only1mcp_proto::admin as pb;
use tonic::{Code, Status};

use super::pages::has_words;
use super::results::{Hit, Hits};
use super::sources::{CANDIDATES, HITS};
use crate::context::Context;
use crate::params::segment;
use crate::records::{kind_title, path_and_title};

/// The kinds that `sources.rs` searches by words. Here they are found only by their whole id.
const WITH_OWN_SOURCE: [&str; 2] = ["principal", "role"];
/// The kinds that are found completely elsewhere.
const SKIPPED: [&str; 3] = ["api_key", "approval", "upstream"];

pub(super) async fn find(ctx: &Context, query: &str) -> Result<Hits, Status> {
    let kinds = ctx.kinds.iter().filter(|kind| kind.count > 0 && !SKIPPED.contains(&kind.name.as_str()));
    let searches: Vec<_> = kinds.map(|kind| Box::pin(of_kind(ctx, &kind.name, query))).collect();
    let records = try_join_all(searches).await?.into_iter().flatten();
    Ok(Hits { list: approval(ctx, query).await?.into_iter().chain(records).collect(), more: None })
}

async fn of_kind(ctx: &Context, kind: &str, query: &str) -> Result<Vec<Hit>, Status> {
    let name = pb::RecordName { kind: kind.to_owned(), tenant: ctx.tenant.clone(), name: query.to_owned() };
    // `WhoAmI` has just confirmed that this node's state is current.
    let consistency =
        Some(pb::Consistency { level: pb::consistency::Level::Local.into(), ..Default::default() });
    let mut page = None;
    if !WITH_OWN_SOURCE.contains(&kind) {
        let request = pb::ListRecordsRequest {
            consistency,
            kind: kind.to_owned(),
            tenant: ctx.tenant.clone(),
            search: query.to_owned(),
            page_size: CANDIDATES,
            ..Default::default()
        };
        page = Some(ctx.admin.call_once(request).await?);
    }
    let is_complete = page.as_ref().is_some_and(|page| page.next_page_token.is_empty());
    let mut candidates = page.unwrap_or_default().records;
    if !is_complete {
        let exact = ctx.admin.call_once(pb::GetRecordRequest { consistency, name: Some(name) }).await;
        candidates.extend(if_exists(exact)?.and_then(|found| found.record));
    }
    candidates.sort_by_key(|known| known.name.as_ref().is_none_or(|name| name.name != query));
    let mut hits = Vec::new();
    for (name, path, title) in path_and_title(ctx, kind, &candidates).await {
        if has_words(&format!("{name} {title}"), query) && hits.len() < HITS as usize {
            hits.extend(
                ctx.link(&path, &[]).map(|url| Hit::new(url, icons::LuFileText, &title, &kind_title(kind))),
            );
        }
    }
    Ok(hits)
}

/// Requesters and approvers see a request without any permission.
async fn approval(ctx: &Context, id: &str) -> Result<Option<Hit>, Status> {
    let Some(url) = ctx.link(&format!("approvals/{}", segment(id)), &[]) else { return Ok(None) };
    let request =
        pb::GetApprovalRequest { tenant: ctx.tenant.clone(), id: id.to_owned(), ..Default::default() };
    let found = if_exists(ctx.admin.call_once(request).await)?.and_then(|found| found.approval);
    Ok(found
        .map(|approval| Hit::new(url, icons::LuInbox, &format!("Approval request {id}"), &approval.status)))
}

fn if_exists<T>(response: Result<T, Status>) -> Result<Option<T>, Status> {
    match response {
        Err(status) if matches!(status.code(), Code::NotFound | Code::InvalidArgument) => Ok(None),
        response => response.map(Some),
    }
}
