//! A person follows an administrator's link, and chooses a password or a passkey. Opening the link uses nothing up,
//! because mail scanners open links.

use std::sync::Arc;

use axum::extract::{Path, State};
use only1mcp_domain::hex;
use only1mcp_domain::ids::PrincipalId;
use only1mcp_domain::model::{AuthStep, Method, Protocol};

use super::challenge::Challenge;
use super::{Credentials, StepError};
use crate::answer::Answer;
use crate::auth_request::AuthRequest;
use crate::browser::BrowserFlow;
use crate::form::Input;
use crate::http_request::HttpRequest;
use crate::people;
use crate::site::Site;

fn invited<'h>(
    flow: &'h BrowserFlow,
    site: &'h Site,
    request: &'h HttpRequest,
) -> Result<Credentials<'h>, Answer> {
    let provider = site.providers.iter().find(|provider| provider.protocol() == Protocol::Password);
    let shown = hex::encode(&people::hash(&site.state, request.get("secret")));
    let person = PrincipalId::new(request.get("person")).ok().filter(|person| {
        let credential = site.state.credential(&site.tenant.id, person);
        credential.is_invited(site.now) && credential.invitation == shown
    });
    let Some((provider, person)) = provider.zip(person) else {
        flow.port.failed(provider, request.source, "the invitation is used or has expired");
        return Err(
            site.refused("This invitation was used or has expired, or your email address has changed. Ask your administrator for a new one.")
        );
    };
    if !flow.port.is_invitation_valid(&site.state, &site.tenant.id, &person) {
        flow.port.failed(Some(provider), request.source, "the inviter can no longer invite this person");
        return Err(site.refused(
            "Your access or that of the person who invited you has changed. Ask your administrator for a new invitation.",
        ));
    }
    let holder =
        Credentials::open(flow, (site, provider), &person, request).map_err(|stop| stop.answer(site))?;
    if !holder.person.enabled {
        return Err(site.refused("This account is disabled. Ask your administrator to enable it."));
    }
    // The address can change while an invitation is being proposed.
    if site.state.is_invited_elsewhere(&holder.person) {
        flow.port.failed(
            Some(provider),
            request.source,
            "the email address has changed since the invitation",
        );
        return Err(
            site.refused("Your email address has changed. Ask your administrator for a new invitation.")
        );
    }
    Ok(holder)
}

fn page(holder: &Credentials<'_>, asked: &AuthRequest, alert: &str) -> Answer {
    let Credentials { site, request, person, .. } = holder;
    let form = asked
        .form(site, "invitation")
        .hidden("person", request.get("person"))
        .hidden("secret", request.get("secret"));
    let passkey =
        holder.ask_new_passkey(form.clone(), asked).filter(|_| !holder.credential.has_second_factor());
    let name = if person.email.is_empty() { person.id.as_str() } else { &person.email };
    site.page("Choose how you log in")
        .text(&format!("Your username is {name}."))
        .alert(alert)
        .form(form.field("New password", Input::NewPassword).button("Set the password"))
        .alternative(passkey.is_some())
        .form(passkey.map(|form| form.plain_button("Use a passkey instead")))
        .done()
}

pub(crate) async fn show(
    State(flow): State<Arc<BrowserFlow>>,
    Path(tenant): Path<String>,
    request: HttpRequest,
) -> Result<Answer, Answer> {
    let site = flow.store.active_site(&tenant, &request)?;
    let asked = AuthRequest::new(&site)?;
    Ok(asked.keep(&site, page(&invited(&flow, &site, &request)?, &asked, "")))
}

pub(crate) async fn accept(
    State(flow): State<Arc<BrowserFlow>>,
    Path(tenant): Path<String>,
    request: HttpRequest,
) -> Result<Answer, Answer> {
    let site = flow.store.active_site(&tenant, &request)?;
    let asked = site.asked(&request, request.get("request"))?;
    let mut holder = invited(&flow, &site, &request)?;
    match choose(&mut holder, &asked).await {
        Ok(method) => {
            Box::pin(flow.begin_login(
                &site,
                &asked,
                (holder.provider, &holder.authenticated_by(method)),
                &request,
            ))
            .await
        }
        Err(StepError::Message(what)) => Err(page(&holder, &asked, &what)),
        Err(StepError::Unavailable) => Err(site.unavailable()),
    }
}

async fn choose(holder: &mut Credentials<'_>, asked: &AuthRequest) -> Result<Method, StepError> {
    let method = if let Some(Challenge::NewPasskey(state)) = Challenge::of(holder.site, asked, holder.request)
    {
        holder.add_passkey(&state)?;
        holder.secrets.password = None;
        Method::WebAuthn
    } else {
        holder.secrets.password = Some(holder.flow.passwords.hash(holder.request.get("password")).await?);
        Method::Password
    };
    holder.record_step(AuthStep::Accepted, Some(method), None).await.map(|()| method)
}
