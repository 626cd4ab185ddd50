//! Finds the person that a filter names by id, email address or name, and offers what can be done about them.

use maud::{Markup, Render as _, html};
use only1mcp_design::{Card, Field, Table, Tone, badge};
use only1mcp_domain::ids::PrincipalId;
use only1mcp_proto::admin as pb;
use only1mcp_text::visible;

use super::disable_person_button;
use crate::context::Context;
use crate::params::segment;

const CHOICES_MAX: u32 = 20;

#[derive(Default)]
pub(super) struct Person {
    /// Empty if the filter names nobody.
    pub(super) id: String,
    pub(super) name: String,
    /// False for a deleted account, an operator, or a typing error.
    pub(super) exists: bool,
    /// It was found by a part of its name or id.
    is_guess: bool,
}

impl Person {
    fn known(id: &str, name: &str) -> Self {
        Self {
            id: id.to_owned(),
            name: visible(if name.is_empty() { id } else { name }),
            exists: true,
            is_guess: false,
        }
    }

    /// Looks up an id or an email address.
    pub(super) async fn get(ctx: &Context, text: &str) -> Self {
        let request = pb::GetNamesRequest { tenant: ctx.tenant.clone(), principals: vec![text.to_owned()] };
        let response = ctx.admin.call_once(request).await;
        match response.ok().and_then(|mut response| response.names.pop()) {
            Some(found) => Self::known(&found.id, &found.display_name),
            None => Self { exists: false, ..Self::known(text, "") },
        }
    }

    /// Resolves the parameter `principal`. With `exact`, it is never taken for a name.
    /// Errors: a list to choose from, if several people match.
    pub(super) async fn of_query(ctx: &Context) -> Result<Self, Markup> {
        let text = ctx.query.get("principal");
        if text.is_empty() {
            return Ok(Self::default());
        }
        let exact = Self::get(ctx, text).await;
        if exact.exists
            || !ctx.query.get("exact").is_empty()
            || !ctx.may(&pb::principals_methods::LIST_PRINCIPALS)
        {
            return Ok(exact);
        }
        let request = pb::ListPrincipalsRequest {
            tenant: ctx.tenant.clone(),
            search: text.to_owned(),
            page_size: CHOICES_MAX,
            ..Default::default()
        };
        let Ok(page) = ctx.admin.call_once(request).await else { return Ok(exact) };
        let found: Vec<_> = page.records.into_iter().filter_map(|record| record.principal).collect();
        match found.as_slice() {
            [] => Ok(exact),
            [one] => Ok(Self { is_guess: true, ..Self::known(&one.id, &one.display_name) }),
            several => {
                let mut table = Table::new("Matching people").column("Name").column("Email").column("ID");
                for one in several {
                    let name = Self::known(&one.id, &one.display_name).name;
                    table.push([
                        html! { a href=(ctx.here_with(&[("principal", &one.id)])) { bdi { (name) } } },
                        html! { (visible(&one.email)) },
                        html! { code { (one.id) } },
                    ]);
                }
                let note = match page.next_page_token.is_empty() {
                    true => "Choose one.",
                    false => "Choose one, or type more of the name. Not all are listed.",
                };
                Err(Card::new("Several people match")
                    .note(note)
                    .action(exact_link(ctx))
                    .flush(table)
                    .render())
            }
        }
    }

    /// A line that says who was found, with the other pages about them and the button that disables them.
    pub(super) async fn bar(&self, ctx: &Context) -> Markup {
        if self.id.is_empty() {
            return Markup::default();
        }
        let query = [("principal", self.id.as_str())];
        let story = format!("audit/people/{}", segment(&self.id));
        let profile = format!("people/{}", segment(&self.id));
        let mut pages = vec![("Story", story.as_str(), &[][..]), ("Events", "audit", query.as_slice())];
        if self.exists {
            pages.push(("Access", "access", query.as_slice()));
            pages.push(("Keys", "keys", query.as_slice()));
            pages.push(("Profile", profile.as_str(), &[][..]));
        }
        let is_enabled = self.is_enabled(ctx).await;
        html! {
            div.card.person-bar {
                div.actions {
                    strong { bdi { (self.name) } }
                    @if self.name != self.id { code.muted { (self.id) } }
                    @if !self.exists { (badge(Tone::Neutral, "Nobody has this name now")) }
                    @if is_enabled == Some(false) { (badge(Tone::Danger, "Disabled")) }
                    @if self.is_guess { (exact_link(ctx)) }
                }
                div.actions {
                    @for (text, path, query) in pages {
                        @if let Some(url) = ctx.link(path, query).filter(|_| path != ctx.path) {
                            a.button.small href=(url) { (text) }
                        }
                    }
                    @if let Some(is_enabled) = is_enabled { (disable_person_button(ctx, &self.id, &self.name, is_enabled)) }
                }
            }
        }
    }

    /// `None` if the account does not exist, or the caller may not read it.
    pub(super) async fn is_enabled(&self, ctx: &Context) -> Option<bool> {
        if !self.exists || !ctx.may(&pb::principals_methods::GET_PRINCIPAL) {
            return None;
        }
        let request = pb::GetPrincipalRequest {
            consistency: ctx.admin.consistency(),
            tenant: ctx.tenant.clone(),
            principal: self.id.clone(),
        };
        let response = ctx.admin.call_once(request).await.ok()?;
        Some(response.record?.principal?.enabled)
    }
}

/// The text may be the id of a deleted account.
fn exact_link(ctx: &Context) -> Markup {
    let text = ctx.query.get("principal");
    html! {
        @if PrincipalId::new(text).is_ok() { a href=(ctx.here_with(&[("exact", "true")])) { "Use “" (text) "” as an exact ID" } }
    }
}

pub(super) fn field(ctx: &Context) -> Field {
    Field::text("principal", "Person").placeholder("Name, email or ID").value(ctx.query.get("principal"))
}
