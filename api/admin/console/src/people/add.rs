//! Adds a service account.

use maud::html;
use only1mcp_design::{Card, Field};
use only1mcp_domain::ids::{PrincipalId, ProjectId};
use only1mcp_domain::limits::NAME_BYTES_MAX;
use only1mcp_proto::admin as pb;
use only1mcp_proto::model as m;
use tonic::Code;

use super::new_key::comma_list;
use super::person;
use crate::context::Context;
use crate::page::Page;
use crate::rejection::Rejection;
use crate::reply::{Outcome, Reply};
use crate::widgets::ctl_command;

const PATH: &str = "people/-/new";

fn page(ctx: &Context, rejection: &Rejection) -> Outcome {
    let filled = |field: Field, name| field.value(ctx.form.get(name)).error(rejection.error(name));
    let id = Field::text("id", "ID")
        .code()
        .hint("Such as ci-pipeline. It appears in the audit trail and cannot be changed.");
    let projects = Field::text("projects", "Projects")
        .code()
        .hint("Optional. The projects in which it may act, separated by commas.");
    let fields = html! {
        (rejection.callout)
        (filled(id, "id").required())
        (filled(Field::text("name", "Name").hint("Optional."), "name"))
        (filled(projects, "projects"))
        div.actions { button.button.primary { "Add service account" } (ctx.link_button("people", "", "Cancel")) }
        (ctl_command(&["principal", "create", "ID", "--kind", "service", "--tenant", &ctx.tenant]))
    };
    let mut page = Page::new("Add a service account").status(rejection.status);
    if let Some(url) = ctx.link("people", &[]) {
        page = page.parent("People", url);
    }
    page.description("An account for a script or an agent. It can do nothing until it has a role and a key.")
        .action(ctx.link_button("invite", "", "Invite a person instead"))
        .add(html! { div.narrow { (Card::new("").body(ctx.post_form(PATH, fields))) } })
        .reply()
}

pub(super) async fn show(ctx: &Context) -> Outcome {
    page(ctx, &Rejection::default())
}

/// Reads the fields that people and service accounts share.
pub(super) fn read_account(ctx: &Context, kind: m::PrincipalKind) -> Result<m::Principal, Rejection> {
    let projects = comma_list(&ctx.form, "projects");
    if let Some(error) = projects.iter().find_map(|project| ProjectId::new(project).err()) {
        return Err(Rejection::at("projects", format!("This is not a valid project: {error}.")));
    }
    Ok(m::Principal {
        tenant: ctx.tenant.clone(),
        kind: kind.into(),
        display_name: ctx.form.get("name").to_owned(),
        projects,
        enabled: true,
        ..Default::default()
    })
}

fn read_form(ctx: &Context) -> Result<m::Principal, Rejection> {
    let rule = format!(
        "This is not a valid ID. Use up to {NAME_BYTES_MAX} letters, digits and - _ . @ : + /, and begin with a letter or digit."
    );
    let id = PrincipalId::new(ctx.form.get("id")).map_err(|_| Rejection::at("id", rule))?;
    Ok(m::Principal { id: id.to_string(), ..read_account(ctx, m::PrincipalKind::Service)? })
}

pub(super) async fn submit(ctx: &Context) -> Outcome {
    let request = match read_form(ctx) {
        Ok(principal) => {
            pb::CreatePrincipalRequest { options: Some(ctx.write_options()), principal: Some(principal) }
        }
        Err(rejection) => return page(ctx, &rejection),
    };
    let rejection = match ctx.admin.call(request).await {
        Ok(created) => {
            let (url, notice) = match ctx.link(&person::path(&created.principal), &[]) {
                Some(url) => (url, "The service account was added. Next, grant it a role and create a key."),
                None => (ctx.url(PATH), "The service account was added."),
            };
            return Reply::redirect(url, notice);
        }
        Err(status) if status.code() == Code::AlreadyExists => Rejection::at("id", "This ID already exists."),
        Err(status) => Rejection::of(status, &[("display_name", "name"), ("projects", "projects")])?,
    };
    page(ctx, &rejection)
}
