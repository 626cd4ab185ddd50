//! The table of tools and models, on its own page and on that of an upstream.

use futures_util::future::BoxFuture;
use maud::{Markup, html};
use only1mcp_design::{Empty, Field, Selection, Table, Tone, callout, icon, icons};
use only1mcp_proto::admin as pb;
use only1mcp_text::visible;
use pb::grantee::Kind;

use super::action::Action;
use super::{cells, grantee, prices, switch};
use crate::context::Context;
use crate::error::ConsoleError;
use crate::list::ServerOrder;
use crate::names::Names;
use crate::page::Page;
use crate::reply::Outcome;
use crate::upstreams;
use crate::widgets::{PAGE_PARAM, panel};

const ORDER: ServerOrder = ServerOrder {
    columns: &[
        ("Name", "name"),
        ("Status", "status"),
        ("Who can call", "callers"),
        ("Approval", "approval"),
        ("Price", "price"),
    ],
    default: "name",
};
const FILTERS: [&str; 7] = ["kind", "q", "upstream", "status", "role", "approval", "priced"];
const UNAVAILABLE_SHOWN: usize = 5;
/// A longer description of an upstream is not its name.
const NAME_CHARS_MAX: usize = 50;

/// Leaves time for the evaluation after the gateway has waited for an upstream that hangs.
pub(super) fn patient<T>(message: T) -> tonic::Request<T> {
    let mut request = tonic::Request::new(message);
    request.set_timeout(std::time::Duration::from_secs(30));
    request
}

pub(crate) fn survey(
    ctx: &Context,
    request: pb::SurveyToolsRequest,
) -> BoxFuture<'_, Result<pb::SurveyToolsResponse, ConsoleError>> {
    let kind = if request.kind.is_empty() { "all".to_owned() } else { request.kind };
    let request = pb::SurveyToolsRequest { tenant: ctx.tenant.clone(), kind, ..request };
    Box::pin(async move { Ok(ctx.admin.call(patient(request)).await?) })
}

/// Returns the request for the rows that the URL asks for.
pub(crate) fn table_request(ctx: &Context) -> pb::SurveyToolsRequest {
    let [kind, query, upstream, status, role, approval, priced] =
        FILTERS.map(|name| ctx.query.get(name).to_owned());
    pb::SurveyToolsRequest {
        kind,
        query,
        upstream,
        status,
        role,
        needs_approval: approval.parse().ok(),
        has_price: priced.parse().ok(),
        order_by: ORDER.order_by(ctx),
        page_size: ctx.page_rows(),
        page_token: ctx.query.get(PAGE_PARAM).to_owned(),
        ..Default::default()
    }
}

pub(super) async fn show(ctx: &Context) -> Outcome {
    let found = survey(ctx, table_request(ctx)).await?;
    let is_filtered = FILTERS.iter().any(|name| !ctx.query.get(name).is_empty());
    let empty = match (is_filtered, found.upstreams.is_empty()) {
        (true, _) => {
            Empty::new(icons::LuSearchX, "Nothing matches", "Check the spelling, or reset the filters.")
        }
        (false, true) => Empty::new(
            icons::LuWrench,
            "No tools or models yet",
            "Add an upstream or a model provider first.",
        ),
        (false, false) => {
            Empty::new(icons::LuWrench, "No tools", "No upstream lists a tool that your roles let you see.")
        }
    };
    let roles = if found.shows_access { Box::pin(grantee::roles(ctx)).await? } else { Vec::new() };
    let table = Box::pin(table(ctx, &found, empty)).await;
    Page::new("Tools and models")
        .description("Who can call each tool and model, whether calls need approval, and what they cost.")
        .action(ctx.link_button("add-server", "", html! { (icon(icons::LuPlus)) "Add upstream" }))
        .action(ctx.link_button("models/-/new", "", html! { (icon(icons::LuPlus)) "Add model provider" }))
        .add(unavailable(ctx, &found))
        .add(html! { @if is_filtered || found.total > 0 { div.tool-filters { (filters(ctx, &found, roles)) } } })
        .add(panel(table))
        .reply()
}

fn filters(ctx: &Context, found: &pb::SurveyToolsResponse, roles: Vec<(String, String)>) -> Markup {
    let choice = |name: &str, label: &str, options: Vec<(&str, &str)>| {
        Field::select(name, label, [("", "Any")].into_iter().chain(options)).value(ctx.query.get(name))
    };
    let label = |id: &String| match found.upstream_descriptions.get(id).and_then(|text| text.lines().next()) {
        Some(name) if name.chars().count() <= NAME_CHARS_MAX => {
            format!("{id} ({})", only1mcp_text::isolated(name))
        }
        _ => id.clone(),
    };
    let servers: Vec<_> = found.upstreams.iter().map(|id| (id.as_str(), label(id))).collect();
    ctx.filters(html! {
        (Field::input("search", "q", "Search").value(ctx.query.get("q")).placeholder("Name or description"))
        (choice("kind", "Type", vec![("tool", "Tools"), ("model", "Models")]))
        (choice("upstream", "Upstream", servers.iter().map(|(id, label)| (*id, label.as_str())).collect()))
        (choice("status", "Status", cells::STATUSES.iter().map(|(code, label, _)| (*code, *label)).collect()))
        @if found.shows_access {
            (choice("role", "Callable by", roles.iter().map(|(id, name)| (id.as_str(), name.as_str())).collect()))
            (choice("approval", "Approval", vec![("true", "Required"), ("false", "Not required")]))
        }
        @if found.shows_prices { (choice("priced", "Price", vec![("true", "Set"), ("false", "Not set")])) }
    })
}

/// Names the upstreams that did not list their tools.
pub(crate) fn unavailable(ctx: &Context, found: &pb::SurveyToolsResponse) -> Markup {
    let more = found.unavailable.len().saturating_sub(UNAVAILABLE_SHOWN);
    let content = html! {
        "Some tools may be missing."
        ul {
            @for one in found.unavailable.iter().take(UNAVAILABLE_SHOWN) {
                li {
                    (ctx.anchor(&upstreams::path(&one.upstream), &one.upstream)) " "
                    @if one.login_required { "lists its tools after you log in to it from the " (ctx.anchor("playground", "playground")) }
                    @else { (visible(&one.error)) } "."
                }
            }
            @if more > 0 { li { "And " (more) " more." } }
        }
    };
    html! { @if !found.unavailable.is_empty() { (callout(Tone::Warning, content)) } }
}

pub(crate) async fn table(ctx: &Context, found: &pb::SurveyToolsResponse, empty: Empty) -> Markup {
    let mut people = std::collections::BTreeSet::new();
    for caller in found.tools.iter().flat_map(|row| &row.callers) {
        if let Some(pb::Grantee { kind: Some(Kind::Principal(id)) }) = &caller.grantee {
            people.insert(id.clone());
        }
    }
    render(ctx, found, &Box::pin(Names::load(ctx, people)).await, empty)
}

fn render(ctx: &Context, found: &pb::SurveyToolsResponse, names: &Names, empty: Empty) -> Markup {
    let mut table = Table::new("Tools and models").column("Name").column("Status").empty(empty);
    if found.shows_access {
        table = table.column("Who can call").column("Approval");
    }
    if found.shows_prices {
        table = table.column("Price");
    }
    table = table.actions();
    for (row, tool) in found.tools.iter().filter_map(|row| Some((row, row.tool.as_ref()?))) {
        let label = visible(&tool.name);
        let mut cells = vec![cells::name(row, tool), cells::status(ctx, row, tool)];
        if found.shows_access {
            cells.extend([cells::callers(ctx, row, names), cells::approval(ctx, row)]);
        }
        cells.extend(found.shows_prices.then(|| prices::cell(ctx, &tool.name, row)));
        cells.push(html! {
            @if let Some(url) = ctx.link("playground", &[("tool", &tool.name)]).filter(|_| tool.callable) {
                a.button.small href=(url) aria-label={ "Try " (label) } { "Try" }
            }
        });
        table.push_selectable(Selection { value: &tool.name, label: &label, is_checked: false }, cells);
    }
    let controls = controls(ctx, found.tools.iter().any(|row| row.may_switch));
    let nouns = if found.model_providers.is_empty() {
        ("tool", "tools")
    } else {
        ("tool or model", "tools and models")
    };
    let list =
        ctx.list(table).nouns(nouns.0, nouns.1).total(Some(found.total.into())).next(&found.next_page_token);
    html! { div.tools { (prices::form(ctx)) (list.sorted_by_server(Some(&ORDER)).bulk("tools", controls)) } }
}

/// The buttons for selected tools and models. Their form posts to `tools`.
pub(crate) fn controls(ctx: &Context, may_switch: bool) -> Markup {
    html! {
        @for action in Action::ALL.into_iter().filter(|action| action.is_allowed(ctx)) {
            button.button.small name="action" value=(action.path()) { (action.label()) }
        }
        @if may_switch {
            button.button.small name="action" value=(switch::ENABLE) { "Enable" }
            button.button.small name="action" value=(switch::DISABLE) { "Disable" }
        }
    }
}
