//! Identifies users through a SAML provider.

use std::sync::Arc;

use http::Request;
use only1mcp_domain::model::Provider;
use only1mcp_domain::secret_reference::HasSecrets as _;
use only1mcp_domain::time::TimestampMs;
use only1mcp_saml::{Assertion, IdentityProvider, LoginRequest, Problems, SamlError, Service, ServiceKey};
use serde_json::{Map, Value};
use tokio::sync::Semaphore;
use tokio::time::{Duration, timeout};

use crate::error::{ProviderError, unusable};
use crate::issuers::{Fetch, get};
use crate::person::{self, Person};
use crate::providers::{LoginBinding, return_address};

/// Responses are unauthenticated and large ones are CPU-intensive to parse, so a process handles one at a time.
static VERIFYING: Semaphore = Semaphore::const_new(1);
const WAIT: Duration = Duration::from_secs(10);

pub struct Saml<'p> {
    pub(crate) provider: &'p Provider,
    pub(crate) known: Arc<IdentityProvider>,
}

impl From<SamlError> for ProviderError {
    fn from(error: SamlError) -> Self {
        match error {
            SamlError::Unusable(why) => Self::Unusable(why),
            SamlError::Refused(why) => Self::Refused(why),
            // The status is unauthenticated, so its text is not shown on a page.
            SamlError::Denied(status) => {
                let cause = format!("{} {}", status.codes.join("/"), status.message);
                Self::Denied { message: status.summary(), cause }
            }
        }
    }
}

pub(crate) async fn discover(
    provider: &Provider,
    fetch: &dyn Fetch,
) -> Result<Arc<IdentityProvider>, ProviderError> {
    if !provider.metadata.is_empty() {
        return Ok(Arc::new(IdentityProvider::parse(&provider.metadata)?));
    }
    let request = Request::get(&provider.metadata_url).body(Vec::new()).map_err(unusable)?;
    let text =
        get(fetch, request).await.map_err(|why| ProviderError::Unusable(format!("its metadata: {why}")))?;
    Ok(Arc::new(IdentityProvider::parse(&String::from_utf8_lossy(&text))?))
}

/// Runs a closure with the gateway's service provider configuration.
fn as_service<T>(
    provider: &Provider,
    work: impl FnOnce(&Service<'_>) -> Result<T, SamlError>,
) -> Result<T, SamlError> {
    let own = provider.own_issuer();
    let entity_id = if provider.entity_id.is_empty() { &own } else { &provider.entity_id };
    let key =
        Some(&*provider.service_key).filter(|pem| !pem.is_empty()).map(ServiceKey::parse).transpose()?;
    work(&Service { entity_id, consumer_url: &return_address(provider), key: key.as_ref() })
}

/// The metadata by which the gateway is registered at the provider.
pub fn service_metadata(provider: &Provider) -> Result<String, ProviderError> {
    provider.ensure_resolved().map_err(ProviderError::Unusable)?;
    Ok(as_service(provider, |service| service.metadata())?)
}

/// Checks the `service_key` of a provider.
pub fn check_service_key(pem: &str) -> Result<(), ProviderError> {
    Ok(ServiceKey::parse(pem).map(drop)?)
}

/// Reduces a provider's metadata to what a login needs, so that a large document fits a record.
pub fn reduce_metadata(xml: &str) -> Result<String, ProviderError> {
    Ok(only1mcp_saml::reduce_metadata(xml)?)
}

fn request_id(ties: &LoginBinding) -> String {
    format!("_{}", ties.nonce)
}

impl Saml<'_> {
    pub(crate) fn problems(&self, now: TimestampMs) -> Result<Problems, ProviderError> {
        Ok(as_service(self.provider, |service| Ok(self.known.problems(service, now.0)))?)
    }

    pub(crate) fn login_request(
        &self,
        ties: &LoginBinding,
        now: TimestampMs,
    ) -> Result<LoginRequest, ProviderError> {
        Ok(as_service(self.provider, |service| {
            self.known.login_request(service, &request_id(ties), &ties.state, now.0)
        })?)
    }

    pub(crate) async fn person(
        &self,
        response: &str,
        ties: &LoginBinding,
        now: TimestampMs,
    ) -> Result<Person, ProviderError> {
        let (response, request) = (response.to_owned(), request_id(ties));
        self.read(self.verify(move |known, service| known.verify(service, &response, &request, now.0)).await?)
    }

    pub(crate) async fn unsolicited(
        &self,
        response: &str,
        now: TimestampMs,
    ) -> Result<(Person, String), ProviderError> {
        let response = response.to_owned();
        let verified =
            self.verify(move |known, service| known.verify_unsolicited(service, &response, now.0)).await?;
        Ok((self.read(verified.assertion)?, verified.id))
    }

    async fn verify<T: Send + 'static>(
        &self,
        check: impl FnOnce(&IdentityProvider, &Service<'_>) -> Result<T, SamlError> + Send + 'static,
    ) -> Result<T, ProviderError> {
        let turn = timeout(WAIT, VERIFYING.acquire()).await;
        let turn =
            turn.map_err(|_| ProviderError::Refused("too many log in at the moment, try again".to_owned()))?;
        let (provider, known) = (self.provider.clone(), self.known.clone());
        let verified = tokio::task::spawn_blocking(move || {
            let _turn = turn;
            as_service(&provider, |service| check(&known, service))
        });
        Ok(verified.await.map_err(unusable)??)
    }

    fn read(&self, assertion: Assertion) -> Result<Person, ProviderError> {
        if assertion.is_transient && !self.provider.attribute_mapping.contains_key("subject") {
            let why = "the provider calls you something else each time: its administrator can choose a persistent NameID";
            return Err(ProviderError::Refused(why.to_owned()));
        }
        let mut claims: Map<String, Value> =
            assertion.attributes.into_iter().map(|(name, values)| (name, values.into())).collect();
        claims.insert("NameID".to_owned(), assertion.name_id.into());
        claims.insert("acr".to_owned(), assertion.context.into());
        person::read(self.provider, &claims)
    }
}
