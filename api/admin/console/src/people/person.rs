//! One person or service account.

use std::collections::BTreeSet;

use maud::{Markup, html};
use only1mcp_design::{Card, SELECTED_FIELD, Tone, badge, callout, copyable, facts, format, icon, icons};
use only1mcp_domain::model::Permission;
use only1mcp_proto::admin as pb;
use only1mcp_proto::model as m;
use only1mcp_text::visible;
use tonic::Code;

use super::grants::{Grants, Side};
use super::{account, groups, keys, lease};
use crate::context::Context;
use crate::error::ConsoleError;
use crate::page::Page;
use crate::params::segment;
use crate::reply::Outcome;
use crate::security;

pub(crate) fn name(principal: &m::Principal) -> String {
    visible(
        [&principal.display_name, &principal.email]
            .into_iter()
            .find(|text| !text.is_empty())
            .unwrap_or(&principal.id),
    )
}

pub(super) fn path(id: &str) -> String {
    format!("people/{}", segment(id))
}

pub(super) fn is_service(principal: &m::Principal) -> bool {
    principal.kind() == m::PrincipalKind::Service
}

pub(super) fn kind(principal: &m::Principal) -> &'static str {
    if is_service(principal) { "Service account" } else { "Person" }
}

pub(super) fn status(principal: &m::Principal) -> Markup {
    if principal.enabled { badge(Tone::Success, "Active") } else { badge(Tone::Danger, "Disabled") }
}

/// Returns a page below the person's, with breadcrumbs as far as the viewer may follow them.
pub(super) fn child_page(ctx: &Context, (id, name): (&str, &str), title: &str) -> Page {
    match ctx.link(&path(id), &[]) {
        Some(url) => Page::new(title).parent("People", ctx.url("people")).parent(name, url),
        None => Page::new(title),
    }
}

/// Returns a record of a kind without a service of its own, if it exists.
pub(super) async fn plain_record(
    ctx: &Context,
    kind: &str,
    name: &str,
) -> Result<Option<m::plain_record::Kind>, ConsoleError> {
    let name = pb::RecordName { kind: kind.to_owned(), tenant: ctx.tenant.clone(), name: name.to_owned() };
    let response =
        match ctx.admin.call_once(pb::GetRecordRequest { name: Some(name), ..Default::default() }).await {
            // Below its feature level, the kind is unknown.
            Err(status) if matches!(status.code(), Code::NotFound | Code::InvalidArgument) => {
                return Ok(None);
            }
            response => response?,
        };
    Ok(match response.record.and_then(|known| known.record?.kind) {
        Some(pb::record::Kind::Plain(plain)) => plain.kind,
        _ => None,
    })
}

/// Returns the cost center and the team: those of the person's attribution, or else of their groups' attributions, or else
/// those of the attributes that the tenant's attribution names.
async fn attribution(
    ctx: &Context,
    principal: &m::Principal,
    groups: &pb::ListGroupsResponse,
) -> Result<[String; 2], ConsoleError> {
    if !ctx.has(&Permission::CostView) {
        return Ok(Default::default());
    }
    let groups: BTreeSet<String> = groups
        .groups
        .iter()
        .flat_map(|group| group.former_names.iter().chain([&group.id]))
        .map(|text| format!("group/{text}"))
        .collect();
    let ids = [format!("principal/{}", principal.id)].into_iter().chain(groups).chain(["tenant".to_owned()]);
    let mut found: [String; 2] = Default::default();
    for id in ids {
        let record = Box::pin(plain_record(ctx, "attribution", &id)).await?;
        let Some(m::plain_record::Kind::Attribution(one)) = record else { continue };
        let sources = [(one.cost_center, one.cost_center_attribute), (one.team, one.team_attribute)];
        for (value, (own, attribute)) in found.iter_mut().zip(sources).filter(|(value, _)| value.is_empty()) {
            *value = principal.attributes.get(&attribute).cloned().unwrap_or(own);
        }
    }
    Ok(found)
}

fn profile(principal: &m::Principal, groups: Markup, [cost_center, team]: [String; 2]) -> Card {
    let text = |text: &str| html! { (visible(text)) };
    let mut card = Card::new("Profile").body(facts([
        ("ID", copyable(&principal.id)),
        ("Groups", groups),
        ("Projects", text(&principal.projects.join(", "))),
        ("Cost center", text(&cost_center)),
        ("Team", text(&team)),
        ("Added", format::date(principal.created_at_ms)),
    ]));
    if !principal.attributes.is_empty() {
        let attributes: Vec<_> =
            principal.attributes.iter().map(|(name, value)| (visible(name), text(value))).collect();
        card = card.body(html! { h3 { "Attributes" } (facts(attributes.iter().map(|(name, value)| (name.as_str(), value.clone())))) });
    }
    card
}

fn related(ctx: &Context, id: &str) -> Markup {
    let by_id = [("principal", id)];
    let links = [
        (ctx.link("access", &by_id), icons::LuShieldCheck, "Access", "Which tools they can call, and why"),
        (
            ctx.link(&format!("audit/people/{}", segment(id)), &[]),
            icons::LuScrollText,
            "Activity",
            "Their calls, logins and changes",
        ),
        (ctx.link("costs", &by_id), icons::LuCoins, "Spend", "What their calls cost"),
        (
            ctx.link("compliance/privacy", &by_id),
            icons::LuFileUser,
            "Personal data",
            "Export what is held about them",
        ),
    ];
    let links: Vec<_> = links
        .into_iter()
        .filter_map(|(url, symbol, title, note)| Some((url?, symbol, title, note)))
        .collect();
    html! {
        @if !links.is_empty() {
            nav.card.link-list aria-label="More details" {
                @for (url, symbol, title, note) in links { a href=(url) { (icon(symbol)) span { (title) span.subtext { (note) } } } }
            }
        }
    }
}

pub(super) async fn show(ctx: &Context) -> Outcome {
    let request = pb::GetPrincipalRequest {
        tenant: ctx.tenant.clone(),
        principal: ctx.params.get("id").to_owned(),
        ..Default::default()
    };
    let record = ctx.admin.call_once(request).await?.record;
    let principal = &record.and_then(|record| record.principal).ok_or(ConsoleError::NotFound)?;
    let (id, name) = (principal.id.as_str(), name(principal));
    let (grants, keys, account, groups) = tokio::try_join!(
        Box::pin(Grants::load(ctx, Side::OfPerson(id))),
        Box::pin(keys::cards(ctx, principal)),
        Box::pin(account::card(ctx, principal)),
        Box::pin(groups::list(ctx, pb::ListGroupsRequest { principal: id.to_owned(), ..Default::default() })),
    )?;
    let attribution = Box::pin(attribution(ctx, principal, &groups)).await?;
    let lease_warnings = Box::pin(lease::warnings(ctx, principal)).await?;
    let content = html! {
        div.with-aside {
            div.stack { (grants.card(ctx, Card::new("Roles"))) (keys) }
            div.stack { (profile(principal, groups::links(ctx, &groups), attribution)) (related(ctx, id)) (account) }
        }
    };
    let disabled = callout(Tone::Warning, format!("{name} is disabled, and cannot log in or use a key."));
    Page::new(&name)
        .parent("People", ctx.url("people"))
        .description(
            html! { (kind(principal)) @if !principal.email.is_empty() { " · " (visible(&principal.email)) } },
        )
        .badge(status(principal))
        .action(ctx.advanced("principal", id))
        .action(security::disable_person_button(ctx, id, &self::name(principal), principal.enabled))
        .action(ctx.post_form(
            "people/-/status",
            html! {
                input type="hidden" name=(SELECTED_FIELD) value=(id);
                (crate::bulk::return_field(ctx))
                button.button.danger name="action" value="offboard" { "Offboard" }
            },
        ))
        .add(html! { @if !principal.enabled { (disabled) } (lease_warnings) })
        .add(content)
        .reply()
}
