//! Authenticates requests to a provider that takes short-lived credentials instead of a key.

use std::sync::Arc;

use http::HeaderValue;
use http::header::AUTHORIZATION;
use only1mcp_domain::model::{ModelProvider, Upstream};
use only1mcp_keys::{AwsAccess, AwsRole};
use only1mcp_services::GatewayServices;
use tokio::sync::OnceCell;

use crate::ports::{ProviderRequest, SendError, SentCredential};

const AWS_SESSION_TOKEN: &str = "x-amz-security-token";

/// The credentials for one version of a provider's record. The node's token cache holds its tokens.
#[derive(Default)]
pub(crate) struct Credentials {
    aws: OnceCell<AwsAccess>,
}

/// Returns the service and the settings for AWS signatures, if the provider takes them.
fn signing(provider: &Upstream) -> Option<(&'static str, &ModelProvider)> {
    let settings = provider.model_provider().filter(|settings| settings.node_identity)?;
    Some((settings.preset.aws_service()?, settings))
}

pub(crate) fn takes_tokens(provider: &Upstream) -> bool {
    provider.handling.oauth.is_some() || (provider.uses_node_identity() && signing(provider).is_none())
}

impl Credentials {
    /// Adds a signature or a token to a finished request, and returns what must not be echoed to the caller.
    /// `rejected`: a token that the provider has refused.
    pub(crate) async fn add_to(
        &self,
        request: &mut ProviderRequest,
        gateway: &dyn GatewayServices,
        provider: &Arc<Upstream>,
        rejected: Option<SentCredential>,
    ) -> Result<Option<SentCredential>, SendError> {
        if let Some((service, settings)) = signing(provider) {
            let aws = self.aws.get_or_init(|| find_aws(settings)).await;
            let signed = Box::pin(aws.sign(request, service, &settings.region)).await;
            signed.map_err(|error| SendError::Credentials(error.to_string()))?;
            let token = request.headers().get(AWS_SESSION_TOKEN).and_then(|token| token.to_str().ok());
            return Ok(token.map(|token| SentCredential(token.to_owned())));
        }
        if !takes_tokens(provider) {
            return Ok(None);
        }
        let token = gateway.provider_token(provider.clone(), rejected.map(|sent| sent.0)).await;
        let token = token.map_err(SendError::Credentials)?;
        let mut value = HeaderValue::try_from(format!("Bearer {token}"))
            .map_err(|_| SendError::Credentials("its token does not fit into a header".to_owned()))?;
        value.set_sensitive(true);
        request.headers_mut().insert(AUTHORIZATION, value);
        Ok(Some(SentCredential(token)))
    }
}

async fn find_aws(settings: &ModelProvider) -> AwsAccess {
    let role = AwsRole {
        arn: settings.role_arn.clone(),
        external_id: settings.external_id.clone(),
        region: settings.region.clone(),
    };
    AwsAccess::find().await.assuming(Some(role).filter(|role| !role.arn.is_empty()))
}
