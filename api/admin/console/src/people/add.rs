//! Adds a person or a service account.

use maud::{Markup, html};
use only1mcp_design::{Card, Field, tabs};
use only1mcp_domain::ids::{PrincipalId, ProjectId};
use only1mcp_domain::limits::NAME_BYTES_MAX;
use only1mcp_proto::admin as pb;
use only1mcp_proto::model as m;
use tonic::Code;

use super::new_key::comma_list;
use super::person;
use crate::page::Page;
use crate::rejection::Rejection;
use crate::reply::{Outcome, Reply};
use crate::visit::Visit;
use crate::widgets::ctl_command;

const PATH: &str = "people/-/new";

fn fields(visit: &Visit, is_service: bool, rejection: &Rejection) -> Markup {
    let filled = |field: Field, name| field.value(visit.form.get(name)).error(rejection.error(name));
    let id = match is_service {
        true => Field::text("id", "ID")
            .code()
            .hint("Such as ci-pipeline. It appears in the audit log and cannot be changed."),
        false => Field::input("email", "id", "Email address")
            .hint("It is stored encrypted. The audit log names the person by a generated ID."),
    };
    let projects = Field::text("projects", "Projects")
        .code()
        .hint("Optional. The projects in which the account may act, separated by commas.");
    let (kind, example) = if is_service { ("service", "ID") } else { ("person", "EMAIL") };
    html! {
        (rejection.callout)
        input type="hidden" name="kind" value=(kind);
        (filled(id, "id").required())
        (filled(Field::text("name", "Name").hint("Optional."), "name"))
        (filled(projects, "projects"))
        div.actions {
            button.button.primary { @if is_service { "Add service account" } @else { "Add person" } }
            (visit.link_button("people", "", "Cancel"))
        }
        (ctl_command(&["principal", "create", example, "--kind", kind, "--tenant", &visit.tenant]))
    }
}

fn page(visit: &Visit, is_service: bool, rejection: &Rejection) -> Outcome {
    let mut page =
        Page::new(if is_service { "Add a service account" } else { "Add a person" }).status(rejection.status);
    if let Some(url) = visit.link("people", &[]) {
        page = page.parent("People", url);
    }
    let kinds = [
        ("Person", visit.url(PATH), !is_service),
        ("Service account", visit.url_with(PATH, &[("kind", "service")]), is_service),
    ];
    let card = Card::new("").body(visit.post_form(PATH, fields(visit, is_service, rejection)));
    page.description(match is_service {
        true => "An account for a script or an agent. It can do nothing until it has a role and a key.",
        false => "People from your identity provider are added at their first login. Add one here to grant roles in advance, or to invite them.",
    })
    .add(html! { div.stack.narrow { (tabs("Type of account", kinds)) (card) } })
    .reply()
}

pub(super) async fn show(visit: &Visit) -> Outcome {
    page(visit, visit.query.get("kind") == "service", &Rejection::default())
}

fn read_form(visit: &Visit, is_service: bool) -> Result<m::Principal, Rejection> {
    let (id, projects) = (visit.form.get("id"), comma_list(&visit.form, "projects"));
    if is_service {
        let rule = format!(
            "This is not a valid ID. Use up to {NAME_BYTES_MAX} letters, digits and - _ . @ : + /, and begin \
             with a letter or digit."
        );
        PrincipalId::new(id).map_err(|_| Rejection::at("id", rule))?;
    } else if !id.split_once('@').is_some_and(|(local, domain)| !local.is_empty() && !domain.is_empty()) {
        return Err(Rejection::at("id", "Enter an email address, such as ann@example.com."));
    }
    if let Some(error) = projects.iter().find_map(|project| ProjectId::new(project).err()) {
        return Err(Rejection::at("projects", format!("This is not a valid project: {error}.")));
    }
    let kind = if is_service { m::PrincipalKind::Service } else { m::PrincipalKind::Person };
    Ok(m::Principal {
        tenant: visit.tenant.clone(),
        id: id.to_owned(),
        kind: kind.into(),
        display_name: visit.form.get("name").to_owned(),
        email: if is_service { String::new() } else { id.to_owned() },
        projects,
        ..Default::default()
    })
}

pub(super) async fn submit(visit: &Visit) -> Outcome {
    let is_service = visit.form.get("kind") == "service";
    let request = match read_form(visit, is_service) {
        Ok(principal) => {
            pb::CreatePrincipalRequest { options: Some(visit.write_options()), principal: Some(principal) }
        }
        Err(rejection) => return page(visit, is_service, &rejection),
    };
    let send = || async { visit.admin.principals().create_principal(request.clone()).await };
    let rejection = match Box::pin(visit.admin.repeat(send)).await {
        Ok(created) => {
            let (url, notice) = match visit.link(&person::path(&created.principal), &[]) {
                Some(url) if is_service => {
                    (url, "The service account was added. Next, grant it a role and create a key.")
                }
                Some(url) => (url, "The person was added. Next, grant them a role."),
                None => (visit.url(PATH), "The account was added."),
            };
            return Reply::redirect(url, notice);
        }
        Err(status) if status.code() == Code::AlreadyExists => {
            Rejection::at("id", "This account already exists.")
        }
        Err(status) => {
            Rejection::of(status, &[("email", "id"), ("display_name", "name"), ("projects", "projects")])?
        }
    };
    page(visit, is_service, &rejection)
}
