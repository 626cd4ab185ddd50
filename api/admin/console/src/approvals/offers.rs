//! What the viewer may request, and whom to ask for a tool that no offer covers.

use maud::{Markup, Render, html};
use only1mcp_design::{Card, Empty, Field, Table, Tone, callout, code_block, format, icons};
use only1mcp_domain::model::Permission;
use only1mcp_proto::admin as pb;
use only1mcp_text::visible;

use super::ask::{self, Wanted};
use super::inbox::{self, View};
use super::words;
use crate::context::Context;
use crate::error::ConsoleError;
use crate::list::WINDOW_ROWS;
use crate::page::Page;
use crate::reasons;
use crate::rejection::Rejection;
use crate::reply::Outcome;
use crate::widgets::panel;

/// The rows of a table of offers. The search finds the others.
const ROWS_MAX: usize = 100;
/// Above this number of rows, the page has a search field.
const ROWS_WITHOUT_SEARCH: usize = 10;
const ADMINISTRATORS_NAMED: u32 = 5;

/// One role or tool pattern of an offer.
struct Item<'o> {
    wanted: Wanted<'o>,
    role: Option<&'o pb::RoleSummary>,
    offer: &'o pb::OfferInfo,
}

impl<'o> Item<'o> {
    fn all(offers: &'o [pb::OfferInfo]) -> Vec<Self> {
        let mut items = Vec::new();
        for offer in offers {
            for role in &offer.role_summaries {
                let wanted =
                    if offer.break_glass { Wanted::BreakGlass(&role.id) } else { Wanted::Role(&role.id) };
                items.push(Self { wanted, role: Some(role), offer });
            }
            items.extend(offer.tools.iter().map(|tools| Self {
                wanted: Wanted::Tool(tools),
                role: None,
                offer,
            }));
        }
        items
    }

    fn has_text(&self, lowercase: &str) -> bool {
        let role = self.role.into_iter().flat_map(|role| [role.name.as_str(), role.description.as_str()]);
        role.chain([self.wanted.name(), self.offer.description.as_str()])
            .any(|text| text.to_lowercase().contains(lowercase))
    }

    fn role_allows(&self, tool: &str) -> bool {
        let permissions = self.role.into_iter().flat_map(|role| &role.permissions);
        permissions.filter_map(|text| Permission::parse(text)).any(|permission| match permission {
            Permission::ToolExecute(pattern) => pattern.matches(tool),
            other => matches!(other, Permission::ToolAll | Permission::GlobalAdmin),
        })
    }
}

pub(super) async fn load(ctx: &Context) -> Result<Vec<pb::OfferInfo>, ConsoleError> {
    let request = pb::ListOffersRequest { tenant: ctx.tenant.clone(), ..Default::default() };
    Ok(ctx.admin.call_once(request).await?.offers)
}

pub(super) fn frame(ctx: &Context, title: &str) -> Page {
    Page::new(title).menu("approvals").parent("Approvals", ctx.url("approvals"))
}

pub(super) async fn show(ctx: &Context) -> Outcome {
    let offers = load(ctx).await?;
    let wanted = Wanted::of(&ctx.query);
    let advice = match wanted {
        Some(Wanted::Tool(tool)) if !tool.contains('*') => Box::pin(advice(ctx, tool)).await,
        _ => Markup::default(),
    };
    match wanted {
        Some(wanted) if !wanted.offers(&offers).is_empty() => {
            ask::page(ctx, wanted, &offers, &Rejection::default(), advice)
        }
        Some(Wanted::Tool(tool)) => Box::pin(tool_not_offered(ctx, tool, &offers, advice)).await,
        Some(wanted) => {
            let text = format!("The role {} is not offered to you.", visible(wanted.name()));
            Box::pin(list(ctx, &offers, callout(Tone::Warning, text))).await
        }
        None => Box::pin(list(ctx, &offers, advice)).await,
    }
}

async fn list(ctx: &Context, offers: &[pb::OfferInfo], note: Markup) -> Outcome {
    let own = View::Mine.list(ctx, WINDOW_ROWS, "").await?.approvals;
    let (mut items, search) = (Item::all(offers), ctx.query.get("q"));
    let mut page =
        frame(ctx, "Request access").description("Get a role or a tool for a limited time.").add(note);
    if items.len() > ROWS_WITHOUT_SEARCH {
        page = page.add(
            ctx.filters(Field::input("search", "q", "Search").value(search).placeholder("Role or tool")),
        );
    }
    items.retain(|item| item.has_text(&search.to_lowercase()));
    let (emergency, ordinary): (Vec<_>, Vec<_>) = items.into_iter().partition(|item| item.offer.break_glass);
    let empty = match search.is_empty() {
        true => Empty::new(
            icons::LuHand,
            "Nothing is offered to you",
            "Ask an administrator. They can grant you a role, or create an access offer that lets you request one here.",
        ),
        false => Empty::new(icons::LuSearchX, "No offer matches", "Try another word."),
    };
    let create = ctx.advanced("access_offer", "");
    page = page.add(with_table(Card::new("Roles and tools"), ctx, &ordinary, empty.action(create)));
    if !emergency.is_empty() {
        let card = Card::new("Break-glass")
            .note("For emergencies: you get the role at once, and a critical security event is recorded.");
        page = page.add(with_table(card, ctx, &emergency, Markup::default()));
    }
    if !own.is_empty() {
        let list = inbox::table(ctx, &own, Markup::default());
        page = page.add(Card::new("My requests").flush(html! { div.requests { (list) } }));
    }
    page.reply()
}

fn with_table(card: Card, ctx: &Context, items: &[Item<'_>], empty: impl Render) -> Card {
    let mut table =
        Table::new("Offers").column("Access").column("Approvers").column("Duration").actions().empty(empty);
    for Item { wanted, role, offer } in items.iter().take(ROWS_MAX) {
        let url = ctx.url_with("me/access", &[(wanted.param(), wanted.name())]);
        let name =
            role.map(|role| role.name.as_str()).filter(|name| !name.is_empty()).unwrap_or(wanted.name());
        let (kind, name) = (if role.is_some() { "Role" } else { "Tools" }, visible(name));
        let verb = if offer.break_glass { "Use" } else { "Request" };
        table.push([
            html! {
                a href=(url) { (name) }
                span.subtext { (kind) @if !offer.description.is_empty() { " · " (visible(&offer.description)) } }
            },
            html! { @if offer.break_glass { "None needed" } @else { (ask::approvers(offer)) } },
            html! { "Up to " (words::lasting(offer.for_ms_max)) },
            html! { a.button.small href=(url) aria-label={ (verb) " " (name) } { (verb) } },
        ]);
    }
    let more = format!("The first {ROWS_MAX} of {}. Search to find the others.", format::count(items.len()));
    card.flush(html! { div.requests.offers { (table) } })
        .flush(html! { @if items.len() > ROWS_MAX { div.pagination { (more) } } })
}

/// Says so if a grant is not what keeps the viewer from calling the tool.
async fn advice(ctx: &Context, tool: &str) -> Markup {
    let action = Some(pb::question::Action::Execute(tool.to_owned()));
    let question = Some(pb::Question { tenant: ctx.tenant.clone(), action, ..Default::default() });
    let response = ctx.admin.call_once(pb::CheckRequest { question, ..Default::default() }).await;
    let Some(verdict) = response.ok().and_then(|response| response.verdict) else {
        return Markup::default();
    };
    match verdict.reason.as_str() {
        _ if verdict.allowed => callout(Tone::Success, "Your roles already include this tool."),
        "approval_required" => callout(
            Tone::Info,
            "Each call of this tool needs its own approval. Make the call, and its request appears under Approvals.",
        ),
        "no_permission" | "grant_expired" => Markup::default(),
        reason => callout(
            Tone::Warning,
            html! { "A call is refused at present. " (reasons::sentence(reason)) " " (reasons::advice(reason)) },
        ),
    }
}

async fn tool_not_offered(ctx: &Context, tool: &str, offers: &[pb::OfferInfo], advice: Markup) -> Outcome {
    let name = visible(tool);
    let page = frame(ctx, &format!("Request access to {name}"))
        .action(ctx.link_button("me/access", "", "All offers"))
        .add(advice);
    let mut roles = Item::all(offers);
    roles.retain(|item| !item.offer.break_glass && item.role_allows(tool));
    if !roles.is_empty() {
        let card = Card::new("Roles that include this tool")
            .note("The tool is not offered separately, but you can request one of these.");
        return page.add(with_table(card, ctx, &roles, Markup::default())).reply();
    }
    let text = "Ask an administrator: anyone who can assign roles can grant you one that includes it.";
    let message = format!(
        "Please give me ({}, tenant {}) access to the tool {name}.",
        ctx.caller.principal, ctx.tenant
    );
    let administrators = administrators(ctx).await?;
    let card = panel(Empty::new(icons::LuHand, "This tool is not offered to you", text)).body(html! {
        @if !administrators.is_empty() { p { "Administrators: " (administrators.join(", ")) } }
        p.muted { "You can send them this message:" }
        (code_block("Message to an administrator", &message))
    });
    page.add(html! { div.narrow { (card) } }).reply()
}

/// Returns some administrators by name, if the viewer may list people.
async fn administrators(ctx: &Context) -> Result<Vec<String>, ConsoleError> {
    if !ctx.may(&pb::principals_methods::LIST_PRINCIPALS) {
        return Ok(Vec::new());
    }
    let request = pb::ListPrincipalsRequest {
        tenant: ctx.tenant.clone(),
        role: "admin".to_owned(),
        enabled: Some(true),
        page_size: ADMINISTRATORS_NAMED,
        ..Default::default()
    };
    let records = ctx.admin.call_once(request).await?.records;
    Ok(records.iter().filter_map(|record| record.principal.as_ref()).map(crate::people::name).collect())
}
