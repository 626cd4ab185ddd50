//! Answers requests for access (GDPR, article 15). The person is posted, so that an email address stays out of URLs.

use maud::html;
use only1mcp_design::{Card, Field};
use only1mcp_domain::model::{DataClass, Permission};
use only1mcp_proto::admin as pb;

use super::{REQUESTS, export};
use crate::context::Context;
use crate::error::ConsoleError;
use crate::page::Page;
use crate::reply::Outcome;
use crate::widgets::ctl_command;

pub(super) fn show(ctx: &Context) -> Outcome {
    page(ctx, ctx.query.get("principal")).reply()
}

pub(super) async fn export(ctx: &Context) -> Outcome {
    let (principal, json) = (ctx.form.get("principal"), export::wants_json(ctx));
    let request = pb::ExportSubjectRequest {
        consistency: ctx.admin.consistency(),
        tenant: ctx.tenant.clone(),
        principal: principal.to_owned(),
        json,
        html: !json,
    };
    match ctx.admin.call(request).await {
        Ok(parts) => export::download(parts, json),
        Err(status) => {
            let error = ConsoleError::from(status);
            page(ctx, principal).status(error.status()).add(error.callout()).reply()
        }
    }
}

fn page(ctx: &Context, principal: &str) -> Page {
    let fields = html! {
        (Field::text("principal", "Id or email address").required().value(principal))
        (export::fields(ctx))
    };
    let command =
        ["subject", "export", "ID", "--tenant", ctx.tenant.as_str(), "--html", "personal-data.html"];
    let users = html! {
        div.stack {
            p {
                "The export has the person's details, roles, keys, SCIM profile, calls with their outcomes, costs and "
                "recorded content. It can hold other people's data, so review it before you hand it over."
            }
            @if !ctx.has(&Permission::RecordingView) {
                p.muted { "You lack the permission RecordingView, so recorded content is left out." }
            }
            (ctx.post_form(REQUESTS, fields))
            (ctl_command(&command))
        }
    };
    let customers = html! {
        div.stack {
            p { "The gateway can list who looked up a customer, when and why, in the tools that are declared to carry personal data." }
            @if let Some(url) = ctx.link("compliance/data-access", &[("class", DataClass::Personal.name())]) {
                div.actions { a.button href=(url) { "Open the access report" } }
            }
        }
    };
    super::page(ctx, "Answer a person who asks what you hold about them.")
        .add(
            Card::new("A person who uses the gateway")
                .note("People can also download it themselves, under My data.")
                .body(users),
        )
        .add(Card::new("A customer").body(customers))
}
