//! The fields that choose a group, a role or a person.

use std::collections::BTreeSet;

use maud::{Markup, html};
use only1mcp_design::Field;
use only1mcp_domain::model::BUILT_IN_ROLES;
use only1mcp_proto::{admin as pb, model as m};
use only1mcp_text::visible;
use pb::grantee::Kind;

use crate::context::Context;
use crate::error::ConsoleError;
use crate::list::WINDOW_ROWS;
use crate::people::role_name;
use crate::rejection::Rejection;

/// Stands for the group `*`.
const EVERYBODY: &str = "Everybody who logs in";

pub(crate) fn group_name(name: &str) -> String {
    if name == "*" { EVERYBODY.to_owned() } else { visible(name) }
}

/// The known groups, and the identity providers that can report others.
pub(crate) struct GroupChoices {
    pub(crate) groups: Vec<pb::GroupInfo>,
    /// By id and title.
    pub(crate) providers: Vec<(String, String)>,
    pub(crate) may_map: bool,
}

impl GroupChoices {
    pub(crate) async fn load(ctx: &Context) -> Result<Self, ConsoleError> {
        let (tenant, page_size) = (ctx.tenant.clone(), WINDOW_ROWS);
        let request = pb::ListGroupsRequest { tenant: tenant.clone(), page_size, ..Default::default() };
        let groups = ctx.admin.call_once(request).await?.groups;
        let request =
            pb::ListRecordsRequest { kind: "provider".to_owned(), tenant, page_size, ..Default::default() };
        let mut providers = Vec::new();
        for known in ctx.admin.call_once(request).await?.records {
            if let Some(pb::record::Kind::Plain(plain)) = known.record.and_then(|record| record.kind)
                && let Some(m::plain_record::Kind::Provider(one)) = plain.kind
                && (one.r#type != "password" || !one.roles.is_empty())
            {
                providers
                    .push((one.id.clone(), visible(if one.title.is_empty() { &one.id } else { &one.title })));
            }
        }
        Ok(Self { groups, providers, may_map: ctx.may_write("provider") })
    }

    pub(crate) fn fields(&self, ctx: &Context, label: &str, rejection: &Rejection) -> Markup {
        if self.providers.is_empty() && self.groups.is_empty() {
            return html! { p.muted { "Groups come from your identity provider. " (ctx.anchor("sso", "Set up single sign-on")) " to use them." } };
        }
        let names: BTreeSet<_> =
            self.groups.iter().map(|group| group.name.clone()).filter(|name| name != "*").collect();
        let providers = [(String::new(), "The one that knows the group".to_owned())]
            .into_iter()
            .chain(self.providers.iter().cloned());
        html! {
            (Field::text("group", label).value(ctx.form.get("group")).error(rejection.error("group"))
                .suggestions(names.into_iter().chain([EVERYBODY.to_owned()]))
                .hint("Choose one, or enter its name as your identity provider reports it. Nobody needs to have logged in yet."))
            @if self.providers.len() > 1 {
                (Field::select("provider", "Identity provider", providers).value(ctx.form.get("provider")).error(rejection.error("provider")))
            }
        }
    }

    /// Returns the group that was entered in [`GroupChoices::fields`].
    pub(crate) fn entered(ctx: &Context) -> Option<pb::ProviderGroup> {
        let name = Some(ctx.form.get("group")).filter(|name| !name.is_empty())?;
        let name = if name == EVERYBODY { "*" } else { name };
        Some(pb::ProviderGroup {
            provider: ctx.form.get("provider").to_owned(),
            name: name.to_owned(),
            ..Default::default()
        })
    }
}

/// Returns the ids and names of the roles, by name.
pub(crate) async fn roles(ctx: &Context) -> Result<Vec<(String, String)>, ConsoleError> {
    let records = crate::people::list_roles(ctx, "", WINDOW_ROWS, "").await?.records;
    let mut roles: Vec<_> = records
        .iter()
        .filter_map(|record| record.role.as_ref())
        .map(|role| (role.id.clone(), role_name(role)))
        .collect();
    roles.sort_by_cached_key(|(_, name)| (only1mcp_text::sort_key(name), name.clone()));
    for namesakes in roles.chunk_by_mut(|one, other| one.1 == other.1).filter(|namesakes| namesakes.len() > 1)
    {
        namesakes.iter_mut().for_each(|(id, name)| *name = format!("{name} ({id})"));
    }
    Ok(roles)
}

pub(super) async fn fields(ctx: &Context, rejection: &Rejection) -> Result<Markup, ConsoleError> {
    let (groups, mut roles) = tokio::try_join!(Box::pin(GroupChoices::load(ctx)), Box::pin(roles(ctx)))?;
    roles.retain(|(id, _)| !BUILT_IN_ROLES.contains(&id.as_str()));
    roles.insert(0, (String::new(), "None".to_owned()));
    let request = pb::ListPrincipalsRequest {
        tenant: ctx.tenant.clone(),
        page_size: WINDOW_ROWS,
        ..Default::default()
    };
    // Without suggestions the field still works.
    let people = ctx.admin.call_once(request).await.map(|found| found.records).unwrap_or_default();
    let people = people
        .into_iter()
        .filter_map(|record| record.principal)
        .map(|one| if one.email.is_empty() { one.id } else { one.email });
    Ok(html! {
        (groups.fields(ctx, "Group", rejection))
        @if !groups.providers.is_empty() || !groups.groups.is_empty() { p.muted { "Or, instead of a group:" } }
        div.fields {
            (Field::select("role", "Role", roles).value(ctx.form.get("role")).error(rejection.error("role"))
                .hint("Everyone who has it, also through another role."))
            (Field::text("person", "Person").value(ctx.form.get("person")).error(rejection.error("person"))
                .suggestions(people).hint("An email address, or a service account."))
        }
    })
}

pub(super) fn entered(ctx: &Context) -> Result<pb::Grantee, Rejection> {
    let given = |name| Some(ctx.form.get(name).to_owned()).filter(|text| !text.is_empty());
    let all = [
        GroupChoices::entered(ctx).map(Kind::Group),
        given("role").map(Kind::Role),
        given("person").map(Kind::Principal),
    ];
    let first_field = if ctx.form.all("group").next().is_some() { "group" } else { "role" };
    match <[Kind; 1]>::try_from(all.into_iter().flatten().collect::<Vec<_>>()) {
        Ok([kind]) => Ok(pb::Grantee { kind: Some(kind) }),
        Err(_) => Err(Rejection::at(first_field, "Choose exactly one group, role or person.")),
    }
}
