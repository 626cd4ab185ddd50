//! A client sends a person here. The person agrees, chooses a provider, and is sent on to it.

use std::sync::Arc;

use axum::extract::{Path, State};
use http::StatusCode;
use only1mcp_domain::apply::{Protocol, Provider};
use only1mcp_identity::{ADMINISTRATION, LoginRequest, ProviderError};
use url::Url;

use crate::answer::{Answer, see_other};
use crate::asked::{Asked, short};
use crate::browser::BrowserFlow;
use crate::own::password;
use crate::page::{Form, Page};
use crate::register::{Client, is_on_loopback, is_private_scheme};
use crate::seal::Purpose;
use crate::site::Site;
use crate::visit::Visit;

pub(crate) async fn ask(
    State(flow): State<Arc<BrowserFlow>>,
    Path(tenant): Path<String>,
    visit: Visit,
) -> Result<Answer, Answer> {
    let site = flow.store.site(&tenant, &visit)?;
    let bad = |what: &str| site.problem(StatusCode::BAD_REQUEST, what);
    // Before client and address are known, the person must not be sent anywhere.
    let client_id = visit.get("client_id");
    let document = Url::parse(client_id).ok();
    let client: Client = if document.is_some() {
        let found = flow.documents.client(&site, client_id).await;
        found.map_err(|why| bad(&format!("The document that describes your program is of no use: {why}.")))?
    } else {
        let what =
            "Your program is not registered here any more. Remove this server from it and add it again.";
        site.sealer.open(Purpose::Client, client_id).ok_or_else(|| bad(what))?
    };
    let redirect = client.redirect(visit.get("redirect_uri"));
    let redirect =
        redirect.ok_or_else(|| bad("Your program wants you sent to an address that it did not register."))?;
    let asked = Asked {
        client: client.name,
        client_id: short(client_id),
        redirect: Some(redirect),
        state: visit.get("state").to_owned(),
        challenge: visit.get("code_challenge").to_owned(),
        resource: site.resource(visit.get("resource")).unwrap_or_default(),
        ..Asked::new(&site)?
    };
    // Anybody can register any site, so nobody is sent to one without having pressed a button (RFC 9700, 4.11.2).
    let refused = |error, why| match &asked.redirect {
        Some(own) if is_on_loopback(own) => {
            asked.back(&site, &[("error", error), ("error_description", why)])
        }
        _ => bad(&format!("Your program's request is refused ({error}): {why}.")),
    };
    if visit.get("response_type") != "code" {
        return Ok(refused("unsupported_response_type", "only codes are given"));
    }
    if visit.get("code_challenge_method") != "S256" || asked.challenge.is_empty() {
        return Ok(refused("invalid_request", "a code_challenge by S256 is needed"));
    }
    if asked.resource.is_empty() {
        return Ok(refused("invalid_target", "the resource is none of this server"));
    }
    Ok(asked.keep(&site, consent(&site, &asked, document.as_ref().and_then(Url::host_str))))
}

/// Asks whether a client may act for the person. `publisher` is the host that describes the client, if one does.
fn consent(site: &Site, asked: &Asked, publisher: Option<&str>) -> Answer {
    let client = if asked.client.is_empty() { "A program" } else { &asked.client };
    let (wants, may) = if asked.resource.ends_with(ADMINISTRATION) {
        ("administer", "administer what you may administer")
    } else {
        ("use the tools of", "use the tools that you may use")
    };
    let host = match &asked.redirect {
        Some(url) if is_private_scheme(url) => {
            format!("the application on your device that opens {}: links", url.scheme())
        }
        url => url.as_ref().and_then(Url::host_str).unwrap_or_default().to_owned(),
    };
    let named = publisher.map_or_else(
        || "It chose its name itself.".to_owned(),
        |host| format!("Its name comes from {host}."),
    );
    let page = site
        .page(&format!("{client} wants to {wants} {}", site.name()))
        .text(&format!("It will {may}, in your name, until the login ends. You go on to {host}."))
        .text(&format!("{named} Only continue if you just connected it yourself."));
    with_providers(page, site, asked).form(asked.form(site, "login").plain_button("Cancel")).done()
}

/// What people know a provider by.
pub(crate) fn title(provider: &Provider) -> &str {
    match &*provider.title {
        "" if provider.protocol() == Protocol::Password => "a password or passkey",
        "" => provider.id.as_str(),
        title => title,
    }
}

pub(crate) fn with_providers<'s>(page: Page<'s>, site: &Site, asked: &Asked) -> Page<'s> {
    site.providers.iter().filter(|provider| !provider.is_unfinished()).fold(page, |page, provider| {
        let form = asked.form(site, "login").hidden("provider", provider.id.as_str());
        page.form(form.button(&format!("Continue with {}", title(provider))))
    })
}

pub(crate) async fn send_on(
    State(flow): State<Arc<BrowserFlow>>,
    Path(tenant): Path<String>,
    visit: Visit,
) -> Result<Answer, Answer> {
    let site = flow.store.site(&tenant, &visit)?;
    let asked = site.asked(&visit, visit.get("request"))?;
    let Some(provider) = site.provider(visit.get("provider")) else {
        return Ok(asked
            .back(&site, &[("error", "access_denied"), ("error_description", "the person did not agree")]));
    };
    if matches!(provider.protocol(), Protocol::Ldap | Protocol::Password) {
        return Ok(password::page(&site, &asked, provider, ""));
    }
    flow.send_to_provider(&site, &asked, provider, &visit).await
}

impl BrowserFlow {
    pub(crate) async fn send_to_provider(
        &self,
        site: &Site,
        asked: &Asked,
        provider: &Provider,
        visit: &Visit,
    ) -> Result<Answer, Answer> {
        let voucher = self.providers.open(provider).await;
        let request = voucher.and_then(|voucher| voucher.login_request(&asked.ties(&site.secret), site.now));
        Ok(match request.map_err(|error| self.unreachable(site, provider, visit, &error))? {
            LoginRequest::Redirect(url) => see_other(&url),
            LoginRequest::Post { action, fields } => {
                let form =
                    fields.iter().fold(Form::to(&action), |form, (name, value)| form.hidden(name, value));
                site.page("One moment").form(form.button("Continue")).at_once().done()
            }
        })
    }

    pub(crate) fn unreachable(
        &self,
        site: &Site,
        provider: &Provider,
        visit: &Visit,
        error: &ProviderError,
    ) -> Answer {
        tracing::warn!(code = "PROVIDER_UNUSABLE", provider = %provider.id, %error, "nobody can log in there");
        self.port.failed(Some(provider), visit.source, error.cause());
        site.problem(
            StatusCode::BAD_GATEWAY,
            "Your company's login cannot be reached at the moment. Try again in a minute.",
        )
    }
}
