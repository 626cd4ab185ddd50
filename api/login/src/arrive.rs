//! A person comes back from the provider, with a code or a SAML response.

use std::sync::Arc;

use axum::extract::{Path, State};
use only1mcp_domain::apply::Protocol;
use only1mcp_identity::ProviderError;

use crate::Inner;
use crate::answer::Answer;
use crate::asked::Asked;
use crate::page::Form;
use crate::site::Site;
use crate::visit::Visit;

pub(crate) async fn with_code(
    State(inner): State<Arc<Inner>>,
    Path((tenant, provider)): Path<(String, String)>,
    visit: Visit,
) -> Result<Answer, Answer> {
    let site = inner.site(&tenant, &visit)?;
    let asked = site.asked(&visit, visit.get("state"))?;
    Box::pin(inner.arrive(&site, &asked, (&provider, visit.get("code")), &visit)).await
}

pub(crate) async fn with_assertion(
    State(inner): State<Arc<Inner>>,
    Path((tenant, provider)): Path<(String, String)>,
    visit: Visit,
) -> Result<Answer, Answer> {
    let site = inner.site(&tenant, &visit)?;
    let (id, response) = (visit.get("RelayState"), visit.get("SAMLResponse"));
    // Browsers leave cookies out of a form that another site sends, so a page of this one sends it again.
    if site.kept(&visit, id).is_none() && visit.get("again").is_empty() && site.provider(&provider).is_some()
    {
        let form = Form::to(&site.path(&format!("login/{provider}"))).hidden("again", "yes");
        let form = form.hidden("RelayState", id).hidden("SAMLResponse", response).button("Continue");
        return Ok(site.page("One moment").form(form).at_once().done());
    }
    Box::pin(inner.arrive(&site, &site.asked(&visit, id)?, (&provider, response), &visit)).await
}

impl Inner {
    async fn arrive(
        &self,
        site: &Site,
        asked: &Asked,
        (provider, answer): (&str, &str),
        visit: &Visit,
    ) -> Result<Answer, Answer> {
        let provider =
            site.provider(provider).ok_or_else(|| site.refused("There is no such login any more."))?;
        let refused = |what: &str| {
            self.port.failed(Some(provider), visit.source);
            asked.forget(site, site.refused(what))
        };
        // Another server's answer must not be taken for this one's (RFC 9207).
        let has_issuer = provider.protocol() == Protocol::OpenId && !provider.is_github();
        if has_issuer && !["", &provider.realm()].contains(&visit.get("iss")) {
            return Err(refused("Another provider answered than the one that you chose."));
        }
        if answer.is_empty() {
            self.port.failed(Some(provider), visit.source);
            return Ok(asked.back(
                site,
                &[("error", "access_denied"), ("error_description", "the provider let nobody in")],
            ));
        }
        let person = async {
            self.providers.open(provider).await?.person(answer, &asked.ties(&site.secret), site.now).await
        };
        let person = person.await.map_err(|error| {
            tracing::warn!(code = "LOGIN_FAILED", provider = %provider.id, %error, "a person could not log in");
            match error {
                ProviderError::Refused(why) => refused(&format!("You cannot log in: {why}.")),
                ProviderError::Unusable(_) => refused("Your company's login gave an answer that is of no use here. Tell your administrator."),
            }
        })?;
        self.welcome(site, asked, (provider, &person), visit).await
    }
}
