//! The authorization endpoint: the person consents, chooses a provider, and is redirected to it.

use std::sync::Arc;

use axum::extract::{Path, State};
use http::StatusCode;
use only1mcp_design::Tone;
use only1mcp_domain::agent::AgentId;
use only1mcp_domain::model::{Protocol, Provider};
use only1mcp_identity::{ADMINISTRATION, LoginRequest, ProviderError};
use only1mcp_text::visible;
use url::Url;

use crate::answer::{Answer, see_other};
use crate::auth_request::{AuthRequest, short};
use crate::browser::BrowserFlow;
use crate::cipher::Purpose;
use crate::form::Form;
use crate::http_request::HttpRequest;
use crate::own::password;
use crate::page::Page;
use crate::register::{Client, is_on_loopback, is_private_scheme};
use crate::site::{Site, split_virtual_server};

pub(crate) async fn ask(
    State(flow): State<Arc<BrowserFlow>>,
    Path(tenant): Path<String>,
    http_request: HttpRequest,
) -> Result<Answer, Answer> {
    let site = flow.store.active_site(&tenant, &http_request)?;
    let bad = |what: &str| site.problem(StatusCode::BAD_REQUEST, what);
    // No redirect before the client and its redirect URI are validated.
    let client_id = http_request.get("client_id");
    let document = Url::parse(client_id).ok();
    let client = flow.client(&site, client_id).await.map_err(|what| bad(&what))?;
    let redirect = client.redirect(http_request.get("redirect_uri"));
    let redirect =
        redirect.ok_or_else(|| bad("Your application uses a redirect URI that it did not register."))?;
    let asked = AuthRequest {
        client: client.name,
        client_id: short(client_id),
        document_agent: document.is_some().then(|| AgentId::self_registered(client_id).to_string()),
        redirect: Some(redirect),
        state: http_request.get("state").to_owned(),
        challenge: http_request.get("code_challenge").to_owned(),
        resource: site.requested_resource(&http_request).unwrap_or_default(),
        ..AuthRequest::new(&site)?
    };
    // Registration is open, so a redirect always requires a click (RFC 9700, 4.11.2).
    let refused = |error, why| match &asked.redirect {
        Some(own) if is_on_loopback(own) => {
            asked.back(&site, &[("error", error), ("error_description", why)])
        }
        _ => bad(&format!("Your application's request was rejected ({error}): {why}.")),
    };
    if http_request.get("response_type") != "code" {
        return Ok(refused("unsupported_response_type", "only the response type code is supported"));
    }
    if http_request.get("code_challenge_method") != "S256" || asked.challenge.is_empty() {
        return Ok(refused("invalid_request", "a code_challenge with the method S256 is required"));
    }
    if asked.resource.is_empty() {
        return Ok(refused("invalid_target", "the resource does not belong to this gateway"));
    }
    Ok(asked.keep(&site, consent(&site, &asked, document.as_ref().and_then(Url::host_str))))
}

/// Asks whether a client may act for the person. `publisher` is the host that describes the client, if one does.
fn consent(site: &Site, asked: &AuthRequest, publisher: Option<&str>) -> Answer {
    let client = if asked.client.is_empty() { "An application".to_owned() } else { visible(&asked.client) };
    let (wants, access) = access(asked.resource.ends_with(ADMINISTRATION));
    let access = match split_virtual_server(&asked.resource).1 {
        Some(server) => format!("The tools of the server {server} that your roles let you use"),
        None => access.to_owned(),
    };
    let target = match &asked.redirect {
        Some(url) if is_private_scheme(url) => {
            format!("the application on your device that opens {}: links", url.scheme())
        }
        url => url.as_ref().and_then(Url::host_str).unwrap_or_default().to_owned(),
    };
    let named = publisher.map_or_else(
        || "The application chose its own name, which is not verified.".to_owned(),
        |host| format!("The application's name comes from {host}."),
    );
    let page = site
        .page(&format!("{client} wants to {wants} {}", site.name()))
        .text("It will act on your behalf until this login expires or you end it.")
        .facts(&[("Access", access), ("Redirects to", target)])
        .callout(Tone::Warning, &format!("{named} Continue only if you just connected it yourself."));
    with_providers(page, site, asked).form(asked.form(site, "login").plain_button("Cancel")).done()
}

/// Returns what a client wants to do with the tenant, and the access that this gives it.
pub(crate) fn access(administers: bool) -> (&'static str, &'static str) {
    if administers {
        ("administer", "Everything that your roles allow, including tools and models")
    } else {
        (
            "use the tools and models of",
            "All tools and models that your roles let you use, charged to your budgets",
        )
    }
}

/// The provider's display name.
pub(crate) fn title(provider: &Provider) -> &str {
    match &*provider.title {
        "" if provider.protocol() == Protocol::Password => "a password or passkey",
        "" => provider.id.as_str(),
        title => title,
    }
}

pub(crate) fn with_providers<'s>(page: Page<'s>, site: &Site, asked: &AuthRequest) -> Page<'s> {
    let providers = site.providers.iter().filter(|provider| !provider.is_unfinished());
    providers.enumerate().fold(page, |page, (position, provider)| {
        let form = asked.form(site, "login").hidden("provider", provider.id.as_str());
        page.form(form.button_of_rank(&format!("Continue with {}", title(provider)), position == 0))
    })
}

pub(crate) async fn submit_consent(
    State(flow): State<Arc<BrowserFlow>>,
    Path(tenant): Path<String>,
    http_request: HttpRequest,
) -> Result<Answer, Answer> {
    let site = flow.store.active_site(&tenant, &http_request)?;
    let asked = site.asked(&http_request, http_request.get("request"))?;
    let Some(provider) = site.provider(http_request.get("provider")) else {
        return Ok(asked.back(
            &site,
            &[("error", "access_denied"), ("error_description", "the user denied the request")],
        ));
    };
    flow.authenticate_at(&site, &asked, provider, &http_request).await
}

impl BrowserFlow {
    /// Returns the client that a registration or a metadata document describes. Errors: a sentence for the person.
    pub(crate) async fn client(&self, site: &Site, id: &str) -> Result<Client, String> {
        if Url::parse(id).is_ok() {
            let found = self.documents.client(site, id).await;
            return found.map_err(|why| format!("Your application's metadata document is invalid: {why}."));
        }
        let what =
            "Your application is no longer registered here. Remove the gateway from it and add it again.";
        site.cipher.open(Purpose::Client, id).ok_or_else(|| what.to_owned())
    }

    /// Asks for the password, or sends the person to the provider.
    pub(crate) async fn authenticate_at(
        &self,
        site: &Site,
        asked: &AuthRequest,
        provider: &Provider,
        http_request: &HttpRequest,
    ) -> Result<Answer, Answer> {
        if matches!(provider.protocol(), Protocol::Ldap | Protocol::Password) {
            return Ok(password::page(site, asked, provider, ""));
        }
        self.send_to_provider(site, asked, provider, http_request).await
    }

    pub(crate) async fn send_to_provider(
        &self,
        site: &Site,
        asked: &AuthRequest,
        provider: &Provider,
        http_request: &HttpRequest,
    ) -> Result<Answer, Answer> {
        let voucher = self.providers.open(provider).await;
        let request = voucher.and_then(|voucher| voucher.login_request(&asked.ties(&site.secret), site.now));
        let request = request.map_err(|error| {
            asked
                .fail_test(site, error.cause())
                .unwrap_or_else(|| self.unreachable(site, provider, http_request, &error))
        });
        Ok(match request? {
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
        http_request: &HttpRequest,
        error: &ProviderError,
    ) -> Answer {
        tracing::warn!(code = "PROVIDER_UNUSABLE", provider = %provider.id, %error, "the identity provider is unusable");
        self.port.failed(Some(provider), http_request.source, error.cause());
        site.problem(
            StatusCode::BAD_GATEWAY,
            "Your identity provider cannot be reached. Try again in a minute.",
        )
    }
}
