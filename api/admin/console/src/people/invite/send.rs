//! Saves the account, its grant and its provider in one change, then issues the invitation.

use http::StatusCode;
use maud::{Markup, html};
use only1mcp_design::{Card, Tone, callout, code_block};
use only1mcp_proto::admin as pb;
use only1mcp_proto::model as m;
use only1mcp_text::visible;

use super::form::{LoginMethod, NO_ROLE, frame, page};
use crate::context::Context;
use crate::error::ConsoleError;
use crate::people::{add, person};
use crate::rejection::Rejection;
use crate::reply::{Outcome, Reply};
use crate::sso;
use crate::task::{Step, Task};

/// Login pages list providers by id, so this one follows the company's.
const PASSWORD_PROVIDER: &str = "with-password";
const FIELDS: [(&str, &str); 7] = [
    ("principal:id", "email"),
    ("email", "email"),
    ("mail_domains", "email"),
    ("display_name", "name"),
    ("projects", "projects"),
    ("role", "role"),
    ("address", "address"),
];

fn plan<'v>(ctx: &'v Context, method: LoginMethod<'_>) -> Result<Task<'v>, Rejection> {
    let (tenant, email, role) = (&ctx.tenant, ctx.form.get("email"), ctx.form.get("role"));
    let parts = email.split_once('@').filter(|(local, domain)| {
        !local.is_empty()
            && !domain.is_empty()
            && !domain.contains('@')
            && !email.contains(char::is_whitespace)
    });
    let (_, domain) =
        parts.ok_or_else(|| Rejection::at("email", "Enter one email address, such as ann@example.com."))?;
    let domain = domain.to_lowercase();
    let mut task = Task::new(ctx, "Invite this person?");
    // The server replaces the address with a generated id.
    let person = m::Principal {
        id: email.to_owned(),
        email: email.to_owned(),
        ..add::read_account(ctx, m::PrincipalKind::Person)?
    };
    task.create(pb::record::Kind::Principal(person));
    if !["", NO_ROLE].contains(&role) {
        let grant = m::Grant {
            tenant: tenant.clone(),
            principal: email.to_owned(),
            role: role.to_owned(),
            ..Default::default()
        };
        task.create(pb::record::Kind::Grant(grant));
    }
    match method {
        LoginMethod::SingleSignOn(provider, revision) if !provider.mail_domains.contains(&domain) => {
            let trusted =
                format!("{} is trusted only for {}.", sso::title(provider), provider.mail_domains.join(", "));
            if !ctx.may(&pb::records_methods::TRY_PROVIDER) {
                return Err(Rejection::at("email", format!("{trusted} Choose another way to log in.")));
            }
            if !provider.mail_domains.is_empty() {
                task.warn(format!("{trusted} This also trusts it for {domain}. For a guest without an account there, go back and choose a password."));
            }
            let mut provider = provider.clone();
            provider.mail_domains.push(domain);
            task.put(sso::record(provider), revision);
        }
        LoginMethod::Password { needs_provider: true } => {
            task.create(sso::record(m::Provider {
                tenant: tenant.clone(),
                id: PASSWORD_PROVIDER.to_owned(),
                r#type: "password".to_owned(),
                address: sso::read_address(ctx)?,
                enabled: true,
                ..Default::default()
            }));
        }
        LoginMethod::SingleSignOn(..) | LoginMethod::Password { .. } | LoginMethod::Later => {}
    }
    Ok(task)
}

/// Leads to the account that has the address, if the caller may see one.
async fn existing(ctx: &Context) -> Option<Rejection> {
    let email = Some(ctx.form.get("email"))
        .filter(|email| email.contains('@') && ctx.may(&pb::principals_methods::GET_PRINCIPAL))?;
    let id = crate::task::get(ctx, "principal", email).await.ok()??.name?.name;
    let mut rejection = Rejection::at("email", "This person already exists.");
    rejection.status = StatusCode::CONFLICT;
    rejection.callout = callout(
        Tone::Info,
        html! { "Grant roles or invite them again on " (ctx.anchor(&person::path(&id), "their page")) "." },
    );
    Some(rejection)
}

pub(in crate::people) async fn submit(ctx: &Context) -> Outcome {
    let providers = sso::providers(ctx).await?;
    let method = LoginMethod::offered(ctx, &providers)
        .into_iter()
        .find(|method| method.value() == ctx.form.get("method"));
    let gone = || {
        Rejection::above(StatusCode::BAD_REQUEST, callout(Tone::Danger, "Choose one of the ways to log in."))
    };
    let rejection = match method.ok_or_else(gone).and_then(|method| Ok((method, plan(ctx, method)?))) {
        Err(rejection) => rejection,
        Ok((method, task)) => match task.save(&FIELDS).await? {
            Step::Confirm(page) => return page.reply(),
            Step::Rejected(rejection) => rejection,
            // A second link would replace the one that was passed on.
            Step::Saved(saved) if saved.is_repeat => Rejection::at("email", "This person was already added."),
            Step::Saved(saved) => {
                let mut names =
                    saved.response.differences.iter().filter_map(|difference| difference.name.clone());
                let id =
                    names.find(|name| name.kind == "principal").map(|name| name.name).unwrap_or_default();
                return Box::pin(invite(ctx, &id, method)).await;
            }
        },
    };
    let rejection = Box::pin(existing(ctx)).await.unwrap_or(rejection);
    Box::pin(page(ctx, &rejection)).await
}

async fn invite(ctx: &Context, id: &str, method: LoginMethod<'_>) -> Outcome {
    let mut request = pb::ResetCredentialRequest {
        options: Some(pb::WriteOptions { wait: true, ..ctx.write_options() }),
        tenant: ctx.tenant.clone(),
        principal: id.to_owned(),
        ..Default::default()
    };
    match method {
        LoginMethod::SingleSignOn(provider, _) if ctx.may(&pb::principals_methods::RESET_CREDENTIAL) => {
            request.invite_to_provider.clone_from(&provider.id);
        }
        LoginMethod::Password { .. } => request.invite = true,
        LoginMethod::SingleSignOn(..) | LoginMethod::Later => {
            let url = ctx.link(&person::path(id), &[]).unwrap_or_else(|| ctx.url("invite"));
            return Reply::redirect(url, "The person was added. No invitation was sent.");
        }
    }
    let (title, content) = match ctx.admin.call(request.clone()).await {
        Ok(issued) => ("Invitation created", link(&issued, request.invite)),
        Err(status) => ("Added, but not invited", ConsoleError::from(status).callout()),
    };
    let card = Card::new("").body(html! {
        (content)
        div.actions { (ctx.link_button("invite", "primary", "Invite another person")) (ctx.link_button(&person::path(id), "", "Open their page")) }
    });
    frame(ctx, title).description(visible(ctx.form.get("email"))).add(html! { div.narrow { (card) } }).reply()
}

/// An invitation's link, and whether it was mailed.
pub(in crate::people) fn link(issued: &pb::ResetCredentialResponse, sets_password: bool) -> Markup {
    if issued.invitation.is_empty() {
        return match issued.not_mailed.as_str() {
            "" => callout(
                Tone::Success,
                "The link was sent by email. It is not shown, because the person has more rights than you.",
            ),
            why => callout(
                Tone::Warning,
                format!(
                    "No email was sent: {why}. Try again, or ask an administrator, who can see the link."
                ),
            ),
        };
    }
    html! {
        @match issued.not_mailed.as_str() {
            "" => (callout(Tone::Success, "The invitation was sent by email.")),
            why if why.contains("no sender") => (callout(Tone::Info, "No email was sent, because no mail server is set up. Send the person this link.")),
            why => (callout(Tone::Warning, format!("No email was sent: {why}. Send the person this link."))),
        }
        (code_block("Invitation link", &issued.invitation))
        p.muted {
            @if sets_password {
                "This link is shown only once, and expires in three days. Whoever opens it chooses the password, so give it only to this person."
            } @else {
                "Their first login finds them by their email address, which the identity provider must report as verified."
            }
        }
    }
}
