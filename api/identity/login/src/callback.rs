//! The provider's callback, with an authorization code or a SAML response.

use std::sync::Arc;

use axum::extract::{Path, State};
use only1mcp_domain::model::{Protocol, Provider};
use only1mcp_domain::secret;
use only1mcp_identity::{ProviderError, reported, same_issuer};

use crate::answer::Answer;
use crate::auth_request::AuthRequest;
use crate::browser::BrowserFlow;
use crate::form::Form;
use crate::http_request::HttpRequest;
use crate::site::Site;

pub(crate) async fn with_code(
    State(flow): State<Arc<BrowserFlow>>,
    Path((tenant, provider)): Path<(String, String)>,
    request: HttpRequest,
) -> Result<Answer, Answer> {
    let site = flow.store.active_site(&tenant, &request)?;
    let asked = site.asked(&request, request.get("state"))?;
    Box::pin(flow.handle_callback(&site, &asked, (&provider, request.get("code")), &request)).await
}

pub(crate) async fn with_assertion(
    State(flow): State<Arc<BrowserFlow>>,
    Path((tenant, provider)): Path<(String, String)>,
    request: HttpRequest,
) -> Result<Answer, Answer> {
    let site = flow.store.active_site(&tenant, &request)?;
    let (id, response) = (request.get("RelayState"), request.get("SAMLResponse"));
    // Browsers leave cookies out of a form that another site sends, so a page of this one sends it again.
    let without_request = site.provider(&provider).filter(|_| site.kept(&request, id).is_none());
    if without_request.is_some() && request.get("again").is_empty() {
        let form = Form::to(&site.path(&format!("login/{provider}"))).hidden("again", "yes");
        let form = form.hidden("RelayState", id).hidden("SAMLResponse", response).button("Continue");
        return Ok(site.page("One moment").form(form).at_once().done());
    }
    if let Some(provider) = without_request.filter(|provider| provider.idp_initiated) {
        return Box::pin(flow.handle_unsolicited(&site, provider, response, &request)).await;
    }
    Box::pin(flow.handle_callback(&site, &site.asked(&request, id)?, (&provider, response), &request)).await
}

impl BrowserFlow {
    async fn handle_callback(
        &self,
        site: &Site,
        asked: &AuthRequest,
        (provider, answer): (&str, &str),
        request: &HttpRequest,
    ) -> Result<Answer, Answer> {
        let provider = site
            .provider(provider)
            .ok_or_else(|| site.refused("This identity provider is no longer available."))?;
        // Another server's answer must not be taken for this one's (RFC 9207).
        let has_issuer = provider.protocol() == Protocol::OpenId && !provider.is_github();
        if has_issuer && !request.get("iss").is_empty() && !same_issuer(request.get("iss"), &provider.realm())
        {
            let cause = "the response names another issuer";
            self.port.failed(Some(provider), request.source, cause);
            let page =
                site.refused("The response came from a different identity provider than the one you chose.");
            return Err(asked.fail_test(site, cause).unwrap_or_else(|| asked.forget(site, page)));
        }
        if answer.is_empty() {
            return self.handle_provider_error(site, asked, provider, request).await;
        }
        let person = async {
            self.providers.open(provider).await?.person(answer, &asked.ties(&site.secret), site.now).await
        };
        let person = person.await.map_err(|error| {
            let page = self.reject(site, provider, request, &error);
            asked.fail_test(site, error.cause()).unwrap_or_else(|| asked.forget(site, page))
        })?;
        self.begin_login(site, asked, (provider, &person), request).await
    }

    /// Passes the provider's own error on to the audit trail, and to the client or the person.
    async fn handle_provider_error(
        &self,
        site: &Site,
        asked: &AuthRequest,
        provider: &Provider,
        request: &HttpRequest,
    ) -> Result<Answer, Answer> {
        let error = Some(request.get("error")).filter(|error| !error.is_empty()).unwrap_or("no code");
        if error == "invalid_scope"
            && !asked.without_optional_scopes
            && self.providers.open(provider).await.is_ok_and(|voucher| voucher.has_optional_scopes())
        {
            let asked = AuthRequest { without_optional_scopes: true, ..asked.clone() };
            return Ok(asked.keep(site, self.send_to_provider(site, &asked, provider, request).await?));
        }
        let cause = reported(error, request.get("error_description"));
        tracing::warn!(code = "LOGIN_FAILED", provider = %provider.id, error = reported(error, ""), "login failed");
        self.port.failed(Some(provider), request.source, &cause);
        let description = format!("the provider denied the login ({cause})");
        if let Some(report) = asked.fail_test(site, &description) {
            return Ok(report);
        }
        Ok(match asked.redirect {
            Some(_) => asked.back(site, &[("error", "access_denied"), ("error_description", &description)]),
            None => asked.forget(site, site.refused(&format!("You cannot log in: {description}."))),
        })
    }

    /// An IdP-initiated login leads to the account page and never to a client, because nothing ties it to this browser.
    async fn handle_unsolicited(
        &self,
        site: &Site,
        provider: &Provider,
        response: &str,
        request: &HttpRequest,
    ) -> Result<Answer, Answer> {
        let verified = async { self.providers.open(provider).await?.unsolicited(response, site.now).await };
        let (person, assertion) =
            verified.await.map_err(|error| self.reject(site, provider, request, &error))?;
        // The login is named after the request, and a name is given once: no node accepts the assertion again.
        let id =
            secret::mac(&site.secret, &format!("assertion\n{} {} {assertion}", provider.tenant, provider.id));
        let asked = AuthRequest { id: id.to_string(), ..AuthRequest::new(site)? };
        self.begin_login(site, &asked, (provider, &person), request).await
    }

    fn reject(
        &self,
        site: &Site,
        provider: &Provider,
        request: &HttpRequest,
        error: &ProviderError,
    ) -> Answer {
        tracing::warn!(code = "LOGIN_FAILED", provider = %provider.id, %error, "login failed");
        self.port.failed(Some(provider), request.source, error.cause());
        site.refused(&match error {
            ProviderError::Refused(_) | ProviderError::Denied { .. } => format!("You cannot log in: {error}."),
            ProviderError::Unusable(_) => {
                "Your identity provider returned an invalid response. Your administrator can find the cause in the audit trail."
                    .to_owned()
            }
        })
    }
}
