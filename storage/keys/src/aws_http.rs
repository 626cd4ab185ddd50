//! Sends the AWS SDK's requests through the outbound layer.

use std::net::{IpAddr, Ipv6Addr};
use std::time::Duration;

use aws_smithy_runtime_api::client::http::{
    HttpConnector, HttpConnectorFuture, SharedHttpClient, SharedHttpConnector, http_client_fn,
};
use aws_smithy_runtime_api::client::orchestrator::{HttpRequest, HttpResponse};
use aws_smithy_runtime_api::client::result::ConnectorError;
use aws_smithy_types::body::SdkBody;
use http::Uri;
use only1mcp_outbound::{Connector, Outbound, Requester};

pub(crate) const CONNECT_TIMEOUT: Duration = Duration::from_millis(3_100);
/// For a client of the SDK that sets no read timeout.
const REQUEST_TIMEOUT: Duration = Duration::from_secs(60);
/// The largest response, a page of 1,000 KMS keys, has a twentieth of this.
pub(crate) const RESPONSE_BYTES_MAX: usize = 4 << 20;
const CREDENTIAL_URL_VARIABLES: [&str; 2] =
    ["AWS_CONTAINER_CREDENTIALS_FULL_URI", "AWS_EC2_METADATA_SERVICE_ENDPOINT"];

/// Returns an HTTP client for the SDK, with connection pools of its own.
pub fn aws_http_client() -> SharedHttpClient {
    let connector = Connector::new(CONNECT_TIMEOUT).on_behalf_of(Requester::Operator);
    let credentials = Outbound::with(connector.clone().without_proxy());
    let services = Outbound::with(connector);
    http_client_fn(move |settings, _| {
        let connecting = settings.connect_timeout().unwrap_or(CONNECT_TIMEOUT);
        SharedHttpConnector::new(Transport {
            services: services.clone(),
            credentials: credentials.clone(),
            timeout: settings.read_timeout().map_or(REQUEST_TIMEOUT, |read| read.saturating_add(connecting)),
        })
    })
}

#[derive(Debug)]
struct Transport {
    services: Outbound<SdkBody>,
    credentials: Outbound<SdkBody>,
    timeout: Duration,
}

impl HttpConnector for Transport {
    fn call(&self, request: HttpRequest) -> HttpConnectorFuture {
        let request = match request.try_into_http1x() {
            Ok(request) => request,
            Err(error) => return HttpConnectorFuture::ready(Err(ConnectorError::user(error.into()))),
        };
        let is_local = serves_credentials(request.uri(), |name| std::env::var(name).ok());
        let client = if is_local { self.credentials.clone() } else { self.services.clone() };
        let timeout = self.timeout;
        HttpConnectorFuture::new(async move {
            match client.fetch(request, timeout, RESPONSE_BYTES_MAX).await {
                Ok(response) => HttpResponse::try_from(response.map(SdkBody::from))
                    .map_err(|error| ConnectorError::other(error.into(), None)),
                Err(error) if error.is_timeout() => Err(ConnectorError::timeout(error.into())),
                Err(error) => Err(ConnectorError::io(error.into())),
            }
        })
    }
}

/// Whether `uri` names the credential service of this instance or container. A proxy would return its own credentials.
fn serves_credentials(uri: &Uri, variable: impl Fn(&str) -> Option<String>) -> bool {
    let is_aws_local = |address: Ipv6Addr| matches!(address.segments(), [0xfd00, 0xec2, ..]);
    let is_local = match uri.host().unwrap_or_default().trim_matches(['[', ']']).parse() {
        Ok(IpAddr::V4(address)) => address.is_link_local(),
        Ok(IpAddr::V6(address)) => is_aws_local(address),
        Err(_) => false,
    };
    let mut named =
        CREDENTIAL_URL_VARIABLES.into_iter().filter_map(|name| variable(name)?.parse::<Uri>().ok());
    is_local || named.any(|url| url.authority() == uri.authority())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_credential_services_bypass_the_proxy() {
        let variable = |name: &str| name.ends_with("FULL_URI").then(|| "http://agent.test:81/v1".to_owned());
        for (url, expected) in [
            ("http://169.254.170.23/v1/credentials", true),
            ("http://[fd00:ec2::23]/v1/credentials", true),
            ("http://agent.test:81/v1", true),
            ("http://agent.test:82/", false),
            ("https://10.0.0.5/", false),
            ("https://[fd00::1]/", false),
            ("https://sts.example/", false),
        ] {
            assert_eq!(serves_credentials(&url.parse().unwrap(), variable), expected, "{url}");
        }
    }
}
