//! The lists of open requests: those to decide, the viewer's own, and those that were decided.

use futures_util::future::try_join_all;
use maud::{Render, html};
use only1mcp_design::{Empty, Table, format, icons, tabs};
use only1mcp_domain::model::Permission;
use only1mcp_proto::admin as pb;
use only1mcp_text::visible;

use super::words;
use crate::context::Context;
use crate::error::ConsoleError;
use crate::list::{List, WINDOW_ROWS};
use crate::page::Page;
use crate::reply::Outcome;
use crate::widgets::{PAGE_PARAM, panel};

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum View {
    ToDecide,
    Mine,
    Waiting,
    Decided,
}

impl View {
    fn open_to(ctx: &Context) -> Vec<Self> {
        let views = [
            (Self::ToDecide, true),
            (Self::Mine, ctx.caller.tenant == ctx.tenant),
            (Self::Waiting, ctx.has(&Permission::GlobalRead)),
            (Self::Decided, true),
        ];
        views.into_iter().filter_map(|(view, is_open)| is_open.then_some(view)).collect()
    }

    /// Returns its value in the URL and its label.
    fn names(self) -> (&'static str, &'static str) {
        match self {
            Self::ToDecide => ("inbox", "For me"),
            Self::Mine => ("mine", "My requests"),
            Self::Waiting => ("waiting", "All waiting"),
            Self::Decided => ("decided", "Decided"),
        }
    }

    pub(super) fn url(self, ctx: &Context) -> String {
        ctx.url_with("approvals", &[("view", self.names().0)])
    }

    pub(super) async fn list(
        self,
        ctx: &Context,
        page_size: u32,
        page_token: &str,
    ) -> Result<pb::ListApprovalsResponse, ConsoleError> {
        let request = pb::ListApprovalsRequest {
            tenant: ctx.tenant.clone(),
            to_decide: self == Self::ToDecide,
            principal: if self == Self::Mine { ctx.caller.principal.clone() } else { String::new() },
            status: if self == Self::Waiting { "waiting" } else { "" }.to_owned(),
            decided: self == Self::Decided,
            newest_first: true,
            page_size,
            page_token: page_token.to_owned(),
            ..Default::default()
        };
        Ok(ctx.admin.call_once(request).await?)
    }

    fn empty(self, ctx: &Context) -> Empty {
        match self {
            Self::ToDecide => Empty::new(
                icons::LuInbox,
                "Nothing is waiting for you",
                "Calls and access requests appear here when a rule names you or one of your roles as an approver.",
            ),
            Self::Mine => Empty::new(
                icons::LuSend,
                "You have no open requests",
                "Request temporary access to a role or a tool. Your calls that need an approval appear here, too.",
            )
            .action(ctx.link_button("me/access", "", "See what you can request")),
            Self::Waiting => Empty::new(
                icons::LuInbox,
                "No request is waiting",
                "A restriction can require an approval for calls, and an access offer lets people request roles and tools.",
            ),
            Self::Decided => Empty::new(
                icons::LuClipboardCheck,
                "No decision is in effect",
                "A decided request stays here until it is used, withdrawn or expires.",
            ),
        }
    }
}

/// The views that the viewer has, each with its number of requests.
pub(super) async fn counts(ctx: &Context) -> Result<Vec<(View, u64)>, ConsoleError> {
    let views = View::open_to(ctx);
    let lists = try_join_all(views.iter().map(|view| view.list(ctx, 1, ""))).await?;
    Ok(views.into_iter().zip(lists.iter().map(|list| list.total)).collect())
}

/// Returns the head of all lists. Without a `current` view, the history is shown.
pub(super) fn frame(ctx: &Context, counts: &[(View, u64)], current: Option<View>) -> Page {
    let label = |(view, count): &(View, u64)| match (view.names().1, *count) {
        (label, 0) => label.to_owned(),
        (label, count) => format!("{label} ({})", format::count(count)),
    };
    let labels: Vec<String> = counts.iter().map(label).collect();
    let views = counts
        .iter()
        .zip(&labels)
        .map(|((view, _), label)| (label.as_str(), view.url(ctx), current == Some(*view)));
    let history = ctx.link("approvals/history", &[]).map(|url| ("History", url, current.is_none()));
    Page::new("Approvals")
        .description("Calls and temporary access that need a second person's decision.")
        .action(ctx.link_button("me/access", "", "Request access"))
        .add(tabs("Approvals", views.chain(history)))
}

pub(super) async fn show(ctx: &Context) -> Outcome {
    let counts = counts(ctx).await?;
    let named = counts.iter().find(|(view, _)| view.names().0 == ctx.query.get("view"));
    let busy = counts.iter().find(|(view, count)| *count > 0 && *view != View::Decided);
    let view = named.or(busy).map_or(View::ToDecide, |(view, _)| *view);
    let list = view.list(ctx, WINDOW_ROWS, ctx.query.get(PAGE_PARAM)).await?;
    let rows =
        table(ctx, &list.approvals, view.empty(ctx)).total(Some(list.total)).next(&list.next_page_token);
    let card = panel(html! { div.requests { (rows) } });
    frame(ctx, &counts, Some(view)).add(card).reply()
}

/// A list of requests. In `.requests` on a phone, each row is one large link.
pub(super) fn table<'v>(ctx: &'v Context, approvals: &[pb::ApprovalInfo], empty: impl Render) -> List<'v> {
    let mut table = Table::new("Requests")
        .column("Request")
        .column("Requester")
        .column("Requested")
        .column("Expires")
        .column("Status")
        .empty(empty);
    for approval in approvals {
        table.push([
            html! {
                a href=(ctx.url(&words::path(approval))) {
                    (words::title(&approval.kind, &approval.wanted))
                    @if approval.for_ms > 0 { " for " (words::lasting(approval.for_ms)) }
                }
                @if !approval.reason.is_empty() { span.subtext.clamp { (visible(&approval.reason)) } }
            },
            html! { bdi title=(approval.principal) { (words::name(&approval.names, &approval.principal)) } },
            format::relative(approval.asked_at_ms, ctx.now_ms),
            format::relative(approval.ends_at_ms, ctx.now_ms),
            words::status(approval),
        ]);
    }
    ctx.list(table).nouns("request", "requests")
}
