//! The page of one upstream.

use maud::{Markup, html};
use only1mcp_design::{Card, Tone, badge, callout, facts, format, icon, icons};
use only1mcp_proto::{admin as pb, model};

use super::health::{self, Health};
use super::{changes, settings, tools};
use crate::context::{Context, FRAGMENT_PARAM};
use crate::dispatch::ROOT;
use crate::error::ConsoleError;
use crate::models;
use crate::overview::{audit_link, summarize};
use crate::page::Page;
use crate::params::segment;
use crate::reply::{Outcome, Reply};
use crate::widgets::{ctl_command, deferred};

pub(crate) fn path(id: &str) -> String {
    format!("upstreams/{}", segment(id))
}

/// The upstream that the route's `id` names.
pub(super) struct Subject {
    pub(super) upstream: model::Upstream,
    pub(super) record: pb::UpstreamRecord,
    pub(super) tool_changes: Vec<model::ToolPin>,
    /// It belongs to the visited tenant. A shared one is changed in `system`.
    pub(super) is_own: bool,
}

impl Subject {
    pub(super) async fn load(ctx: &Context, all_nodes: bool) -> Result<Box<Self>, ConsoleError> {
        let (tenant, upstream) = (ctx.tenant.clone(), ctx.params.get("id").to_owned());
        let request = pb::GetUpstreamRequest {
            tenant,
            upstream,
            all_nodes,
            with_tool_changes: true,
            ..Default::default()
        };
        let found = ctx.admin.call(request).await?;
        let record = found.record.ok_or(ConsoleError::NotFound)?;
        let upstream = record.upstream.clone().ok_or(ConsoleError::NotFound)?;
        Ok(Box::new(Self {
            is_own: upstream.tenant == ctx.tenant,
            upstream,
            record,
            tool_changes: found.tool_changes,
        }))
    }

    /// Returns the path of one of its forms.
    pub(super) fn action(&self, name: &str) -> String {
        format!("{}/{name}", path(&self.upstream.id))
    }
}

/// The calls of all upstreams in the last 24 hours.
pub(super) struct RecentCalls(pb::SummarizeCallsResponse);

impl RecentCalls {
    /// Returns `None` if the viewer may not see them, or they are not complete.
    pub(super) async fn load(ctx: &Context) -> Option<Self> {
        if !ctx.may(&pb::traffic_methods::SUMMARIZE_CALLS) {
            return None;
        }
        summarize(ctx, 1).await.ok().filter(|summary| summary.missing_hours == 0).map(Self)
    }

    /// Returns an upstream's calls and errors, each linked to its audit events.
    pub(super) fn cells(&self, ctx: &Context, id: &str) -> [Markup; 2] {
        let counts =
            self.0.upstreams.iter().find(|row| row.name == id).and_then(|row| row.counts).unwrap_or_default();
        let (period, items) = (self.0.period.unwrap_or_default(), format!("{id}__*"));
        [(counts.calls, "allowed"), (counts.errors, "failed")].map(|(count, outcome)| {
            match audit_link(ctx, &period, &[("item", &items), ("outcome", outcome)]).filter(|_| count > 0) {
                Some(url) => html! { a.figure-link href=(url) { (format::count(count)) } },
                None => html! { span.muted[count == 0] { (format::count(count)) } },
            }
        })
    }
}

pub(super) async fn show(ctx: &Context) -> Outcome {
    if ctx.query.get(FRAGMENT_PARAM).is_empty() {
        return page(ctx, None).await?.reply();
    }
    Ok(Reply::Fragment(tools::table(ctx, &*Subject::load(ctx, true).await?).await?))
}

/// `failed_test` stands in place of the upstream's last failure.
pub(super) async fn page(
    ctx: &Context,
    failed_test: Option<&pb::TryUpstreamResponse>,
) -> Result<Page, ConsoleError> {
    let (subject, recent) =
        tokio::join!(Box::pin(Subject::load(ctx, true)), Box::pin(RecentCalls::load(ctx)));
    let subject = subject?;
    let Subject { upstream, record, .. } = &*subject;
    let health = Health::of(record);
    let field = |_: &str, label: &str| {
        let url = format!("{ROOT}/{}/records/upstream/{}", upstream.tenant, segment(&upstream.id));
        html! { (label) @if record.may_change { " under " a href=(url) { "Advanced" } } }
    };
    let problem = failed_test.map(|result| super::trial::report(ctx, &upstream.id, result, &field));
    let failure = || {
        health.failure().map(|failure| {
            let failure = crate::advice::render_with(ctx, &failure, &field);
            callout(health.tone(), html! { strong { "The last connection failed. " } (failure) })
        })
    };
    let items = match &upstream.models {
        Some(_) => {
            let rows = Box::pin(ctx.admin.model_provider(&ctx.tenant, &upstream.id)).await?.rows();
            Card::new("Models")
                .action(ctx.link_button(&models::path(&upstream.id), "small", "Prices and access"))
                .flush(models::models_table(ctx, &upstream.id, &rows))
        }
        None => Card::new("Tools")
            .action(html! { a.button.small href=(ctx.url_with("tools", &[("upstream", &upstream.id)])) { "Search and filter" } })
            .flush(deferred("tools", &ctx.here_with(&[(FRAGMENT_PARAM, "tools")]))),
    };
    let traffic = recent.map(|recent| {
        Card::new("Last 24 hours")
            .body(facts(["Calls", "Errors"].into_iter().zip(recent.cells(ctx, &upstream.id))))
    });
    let content = html! {
        (changes::cards(ctx, &subject))
        (items)
        (health::replicas(record))
        div.columns {
            (settings::card(ctx, &subject))
            div.stack {
                (health::by_node(ctx, record))
                @if let Some(traffic) = traffic { (traffic) }
                (super::sandbox::card(upstream, record))
            }
        }
    };
    Ok(Page::new(&upstream.id)
        .parent("Upstreams", ctx.url("upstreams"))
        .badge(health.badge())
        .badge(html! { @if !subject.is_own { (badge(Tone::Neutral, "Shared")) } })
        .description(html! { @if !upstream.description.is_empty() { bdi { (upstream.description) } } })
        .action(buttons(ctx, &subject))
        .add(problem.or_else(failure).unwrap_or_default())
        .add(content))
}

fn buttons(ctx: &Context, subject: &Subject) -> Markup {
    let (id, may_change) = (&subject.upstream.id, subject.record.may_change);
    let (verb, class, effect) = match subject.upstream.enabled {
        true => ("Disable", "danger", "disappear from clients, and every call to it is refused."),
        false => ("Enable", "", "are offered to everyone whose roles allow them."),
    };
    let confirmation = html! {
        input type="hidden" name="enabled" value=(!subject.upstream.enabled);
        p { @if subject.upstream.models.is_some() { "Its models " } @else { "Its tools " } (effect) }
        (ctl_command(&["upstream", &verb.to_lowercase(), id, "--tenant", &ctx.tenant]))
    };
    html! {
        @if may_change { (ctx.post_form(&path(id), html! { button.button { (icon(icons::LuPlugZap)) "Test connection" } })) }
        @if subject.is_own {
            @if may_change { (super::token_button(ctx, &subject.upstream)) (ctx.advanced("upstream", id)) }
            @if may_change { (super::sandbox::reset_button(ctx, subject)) }
            (ctx.confirm(&subject.action("enabled"), class, verb, &format!("{verb} {id}?"), confirmation))
        } @else if may_change {
            a.button href={ (ROOT) "/" (subject.upstream.tenant) "/" (path(id)) } { "Manage in " (subject.upstream.tenant) }
        }
    }
}
