//! Past decisions. A request is deleted when it is used or expires, so these come from the audit trail.

use std::collections::BTreeMap;

use maud::{Markup, html};
use only1mcp_design::{Empty, Table, Tone, badge, format, icons};
use only1mcp_domain::time::DAY_MS;
use only1mcp_proto::admin as pb;
use only1mcp_proto::model as m;
use only1mcp_text::visible;

use super::inbox;
use super::words;
use crate::context::{Context, FRAGMENT_PARAM};
use crate::error::ConsoleError;
use crate::names::{Names, foreign_actor};
use crate::reply::{Outcome, Reply};
use crate::security::unfinished_search;
use crate::widgets::{PAGE_PARAM, PAGE_ROWS, panel};

const REQUESTER_DAYS: u64 = 90;
const REQUESTER_ROWS: u32 = 8;
/// How long the audit trail is searched: for a page, and for a part that loads after its page.
const PAGE_SEARCH_MS: u32 = 100;
const DEFERRED_SEARCH_MS: u32 = 2_000;

/// An event that decided a request.
struct Decision<'e> {
    index: u64,
    event: &'e m::AuditEvent,
}

impl<'e> Decision<'e> {
    fn all(response: &'e pb::QueryAuditResponse) -> Vec<Self> {
        let of = |record: &'e pb::AuditRecord| {
            Some(Self { index: record.sealed.as_ref()?.index, event: record.event.as_ref()? })
        };
        response.records.iter().filter_map(of).collect()
    }

    fn detail(&self, name: &str) -> &'e str {
        self.event.details.iter().find(|detail| detail.name == name).map_or("", |detail| &detail.value)
    }

    /// Returns the approver's id if they belong to `tenant`.
    fn approver_in(&self, tenant: &str) -> Option<&'e str> {
        self.detail("approver").strip_prefix(tenant)?.strip_prefix('/')
    }

    fn link(&self, ctx: &Context) -> Markup {
        ctx.anchor(
            &format!("audit/events/{}", self.index),
            words::title(self.detail("wanted"), self.detail("name")),
        )
    }

    fn badge(&self) -> Markup {
        match self.event.action.as_str() {
            "approval.approve" => badge(Tone::Success, "Approved"),
            "approval.refuse" => badge(Tone::Danger, "Rejected"),
            _ => badge(Tone::Warning, "Break-glass"),
        }
    }
}

fn filter(ctx: &Context) -> pb::AuditFilter {
    let fields =
        [("action", "approval.approve|approval.refuse|approval.break_glass"), ("outcome", "success")];
    let fields = BTreeMap::from(fields.map(|(name, pattern)| (name.to_owned(), pattern.to_owned())));
    pb::AuditFilter { tenant: ctx.tenant.clone(), fields, ..Default::default() }
}

async fn query(
    ctx: &Context,
    request: pb::QueryAuditRequest,
) -> Result<pb::QueryAuditResponse, ConsoleError> {
    Ok(ctx.admin.call(request).await?)
}

pub(super) async fn show(ctx: &Context) -> Outcome {
    if ctx.is_fragment() {
        return Ok(Reply::Fragment(Box::pin(list(ctx)).await?));
    }
    let (counts, list) = tokio::try_join!(Box::pin(inbox::counts(ctx)), Box::pin(list(ctx)))?;
    inbox::frame(ctx, &counts, None).add(list).reply()
}

async fn list(ctx: &Context) -> Result<Markup, ConsoleError> {
    // A page is named by the index of its newest event, and by the token of a search that it continues.
    let (to_index, page_token) = ctx.query.get(PAGE_PARAM).split_once('.').unwrap_or_default();
    let to_index: u64 = to_index.parse().unwrap_or_default();
    let request = pb::QueryAuditRequest {
        filter: Some(pb::AuditFilter { to_index, ..filter(ctx) }),
        // One more shows whether there is a next page. A token only says that older events were not searched.
        page_size: PAGE_ROWS + 1,
        page_token: page_token.to_owned(),
        search_ms: if ctx.is_fragment() { DEFERRED_SEARCH_MS } else { PAGE_SEARCH_MS },
        ..Default::default()
    };
    let response = query(ctx, request).await?;
    let mut decisions = Decision::all(&response);
    let next = decisions.get(PAGE_ROWS as usize).map(|first| format!("{}.", first.index)).unwrap_or_default();
    decisions.truncate(PAGE_ROWS as usize);
    let is_unfinished = next.is_empty() && !response.next_page_token.is_empty();
    let people =
        decisions.iter().flat_map(|one| [Some(one.detail("principal")), one.approver_in(&ctx.tenant)]);
    let ids = people.flatten().map(str::to_owned).collect();
    let names = Names::load(ctx, ids).await;
    let empty = match is_unfinished {
        false => Empty::new(
            icons::LuHistory,
            "No decisions",
            "Every approval, rejection and use of break-glass is listed here.",
        ),
        true => Empty::new(icons::LuHistory, "No recent decisions", "There may be older ones."),
    };
    let mut table = Table::new("Decisions")
        .column("Request")
        .column("Requester")
        .column("Decision")
        .column("Approver")
        .column("Time")
        .empty(empty);
    for decision in &decisions {
        table.push([
            html! { (decision.link(ctx)) span.subtext.clamp { (visible(decision.detail("why"))) } },
            names.link(ctx, decision.detail("principal")),
            decision.badge(),
            match decision.approver_in(&ctx.tenant) {
                Some(id) => names.link(ctx, id),
                None => html! { (foreign_actor(decision.detail("approver"))) },
            },
            format::time(decision.event.log_time_ms),
        ]);
    }
    let longer =
        (is_unfinished && !ctx.is_fragment()).then(|| ctx.here_with(&[(FRAGMENT_PARAM, "decisions")]));
    let rest = format!("{to_index}.{}", response.next_page_token);
    Ok(html! {
        div.stack data-load=[&longer] {
            @if is_unfinished { (unfinished_search(ctx, response.reached_ms, &rest, longer.is_some(), "")) }
            (panel(table).flush(ctx.pagination("", &next)))
        }
    })
}

/// The recent decisions on one person's requests, for the page of a request.
pub(super) async fn of_requester(ctx: &Context) -> Outcome {
    let mut filter = filter(ctx);
    filter.fields.insert("details.principal".to_owned(), ctx.params.get("principal").to_owned());
    filter.from_ms = ctx.now_ms.saturating_sub(REQUESTER_DAYS * DAY_MS);
    let request = pb::QueryAuditRequest {
        filter: Some(filter),
        page_size: REQUESTER_ROWS,
        search_ms: DEFERRED_SEARCH_MS,
        ..Default::default()
    };
    let response = query(ctx, request).await?;
    let decisions = Decision::all(&response);
    Ok(Reply::Fragment(html! {
        div.card-body {
            h3 { "Recent decisions" }
            @if !decisions.is_empty() {
                ul.entries {
                    @for decision in &decisions {
                        li {
                            div { (decision.link(ctx)) span.subtext { (format::relative(decision.event.log_time_ms, ctx.now_ms)) } }
                            (decision.badge())
                        }
                    }
                }
            } @else if response.next_page_token.is_empty() {
                p.muted { "None in the last " (REQUESTER_DAYS) " days." }
            } @else {
                p.muted { "None among the newest events." }
            }
        }
    }))
}
