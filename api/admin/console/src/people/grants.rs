//! The grants of one person or of one role, with who made them and how long they last.

use std::collections::BTreeSet;

use maud::{Markup, html};
use only1mcp_design::{Card, Empty, Field, Selection, Table, Tone, badge, format, icons};
use only1mcp_domain::model::Approval;
use only1mcp_proto::admin as pb;
use only1mcp_proto::model as m;
use only1mcp_reviews::unused_permissions;
use only1mcp_text::visible;

use super::{conditions, person, roles};
use crate::context::Context;
use crate::error::ConsoleError;
use crate::list::WINDOW_ROWS;
use crate::names::{Names, foreign_actor};
use crate::params::segment;
use crate::reply::Outcome;
use crate::security::period::moment;
use crate::task::{self, Task};
use crate::time::last_use_of;
use crate::widgets::PAGE_PARAM;
use crate::zone::time_input;

pub(super) const PATH: &str = "grants";

/// Whose grants are listed, by id.
#[derive(Clone, Copy)]
pub(super) enum Side<'a> {
    OfPerson(&'a str),
    OfRole(&'a str),
}

pub(super) struct Grants<'a> {
    side: Side<'a>,
    list: pb::ListGrantsResponse,
    names: Names,
    /// The ids and names of the roles that a person can be granted.
    roles: Vec<(String, String)>,
}

impl<'a> Grants<'a> {
    pub(super) async fn load(ctx: &Context, side: Side<'a>) -> Result<Self, ConsoleError> {
        let mut request = pb::ListGrantsRequest {
            tenant: ctx.tenant.clone(),
            page_size: WINDOW_ROWS,
            page_token: ctx.query.get(PAGE_PARAM).to_owned(),
            ..Default::default()
        };
        match side {
            Side::OfPerson(id) => id.clone_into(&mut request.principal),
            Side::OfRole(id) => id.clone_into(&mut request.role),
        }
        let list = ctx.admin.call_once(request).await?;
        let mut ids = BTreeSet::new();
        for grant in list.records.iter().filter_map(|record| record.grant.as_ref()) {
            ids.insert(grant.principal.clone());
            ids.extend(creator_in_tenant(grant).map(str::to_owned));
        }
        let needs_roles = matches!(side, Side::OfPerson(_)) && ctx.may_write("grant");
        let roles = if needs_roles { Box::pin(crate::tools::role_choices(ctx)).await? } else { Vec::new() };
        Ok(Self { side, names: Names::load(ctx, ids).await, list, roles })
    }

    /// Adds the table and the button for a new grant to `card`.
    pub(super) fn card(&self, ctx: &Context, card: Card) -> Card {
        let (heading, field, here, empty) = match self.side {
            Side::OfPerson(id) => (
                "Role",
                ("principal", id),
                person::path(id),
                Empty::new(icons::LuIdCard, "No roles", "Nothing is allowed without a role."),
            ),
            Side::OfRole(id) => (
                "Holder",
                ("role", id),
                roles::path(id),
                Empty::new(
                    icons::LuUsers,
                    "Nobody holds this role",
                    "Grant it to a person, or give it to a group.",
                ),
            ),
        };
        let mut table = Table::new("Grants")
            .column(heading)
            .column("Granted by")
            .column("Last use")
            .column("Expires")
            .empty(empty);
        for record in &self.list.records {
            let Some(grant) = &record.grant else { continue };
            let name = format!("{}: {}", visible(self.names.text(&grant.principal)), grant.role);
            table.push_selectable(Selection { value: &grant.id, label: &name, is_checked: false }, [
                html! { (self.subject(ctx, grant)) @for phrase in limits(grant) { span.subtext { (phrase) } } },
                html! { (self.creator(ctx, grant)) span.subtext { (format::date(grant.created_at_ms)) } },
                usage(ctx, &record.usage.clone().unwrap_or_default()),
                validity(ctx, grant, record.expired),
            ]);
        }
        let revoke = html! { button.button.small.danger { "Revoke selected" } };
        let typed = match self.side {
            Side::OfPerson(_) => Field::select("role", "Role", self.roles.iter().cloned()),
            Side::OfRole(_) => {
                Field::text("principal", "Person").hint("An email address, or the ID of a service account.")
            }
        };
        let content = html! {
            input type="hidden" name=(field.0) value=(field.1);
            input type="hidden" name="return" value=(here);
            (task::suffix_field())
            (typed.required())
            (time_input("expires", "Expires", None).hint("Optional."))
        };
        card.action(ctx.confirm(PATH, "small", "Grant role", "Grant a role", content)).flush(
            ctx.list(table)
                .nouns("grant", "grants")
                .bulk("delete/grant", revoke)
                .next(&self.list.next_page_token),
        )
    }

    fn subject(&self, ctx: &Context, grant: &m::Grant) -> Markup {
        match (self.side, &grant.approves, grant.role.strip_prefix(Approval::MADE_ID_PREFIX)) {
            (Side::OfRole(_), ..) => self.names.link(ctx, &grant.principal),
            (_, Some(standing), _) => html! { "Standing approval for " code { (visible(&standing.tools)) } },
            (_, _, Some(tool)) => ctx.anchor(&roles::path(&grant.role), html! { "The tool " (tool) }),
            _ => roles::links(ctx, [&grant.role]),
        }
    }

    fn creator(&self, ctx: &Context, grant: &m::Grant) -> Markup {
        match (creator_in_tenant(grant), grant.created_by.split_once(' ')) {
            (Some(id), _) => self.names.link(ctx, id),
            (_, Some(("approval", id))) => {
                ctx.anchor(&format!("approvals/{}", segment(id)), "An approved request")
            }
            (_, Some(("provider", id))) => html! { "A group at " (id) ", at each login" },
            (_, Some(("scim", id))) => html! { "A SCIM group of " (id) },
            _ => html! { (foreign_actor(&grant.created_by)) },
        }
    }
}

pub(super) async fn create(ctx: &Context) -> Outcome {
    let [principal, role] = ["principal", "role"].map(|name| ctx.form.get(name).to_owned());
    let expires_at_ms = Some(moment(ctx.form.get("expires"), ctx.now_ms)?).filter(|ms| *ms > 0);
    // The id stays in the audit trail, so it does not name the person.
    let id = format!("{}-{}", task::slug(&role, "grant"), task::suffix(ctx));
    let mut task = Task::new(ctx, "Grant the role?");
    let grant =
        m::Grant { tenant: ctx.tenant.clone(), id, principal, role, expires_at_ms, ..Default::default() };
    task.create(pb::record::Kind::Grant(grant));
    task.save(&[]).await?.or_page(ctx, ctx.form.get("return"), "The role was granted.")
}

fn creator_in_tenant(grant: &m::Grant) -> Option<&str> {
    grant.created_by.strip_prefix(&grant.tenant)?.strip_prefix('/')
}

fn limits(grant: &m::Grant) -> Vec<String> {
    let mut phrases = conditions::describe(grant.conditions.as_ref());
    phrases
        .extend((!grant.projects.is_empty()).then(|| conditions::either("in the projects", &grant.projects)));
    phrases.extend(grant.waive_mfa.then(|| "Second factor waived".to_owned()));
    phrases
}

fn usage(ctx: &Context, usage: &pb::GrantUsage) -> Markup {
    let unused = unused_permissions(usage).join(", ");
    html! {
        (last_use_of(usage, ctx.now_ms))
        @if !unused.is_empty() { span.subtext { "Never used: " (visible(&unused)) } }
    }
}

fn validity(ctx: &Context, grant: &m::Grant, is_expired: bool) -> Markup {
    html! {
        @if is_expired { (badge(Tone::Neutral, "Expired")) " " }
        @match grant.expires_at_ms {
            Some(at) => (format::relative(at, ctx.now_ms)),
            None => span.muted { "Never" },
        }
        @if let Some(at) = grant.starts_at_ms.filter(|at| *at > ctx.now_ms) { span.subtext { "Starts " (format::relative(at, ctx.now_ms)) } }
    }
}
