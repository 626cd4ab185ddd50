//! Reads secrets from AWS Secrets Manager.

use http::StatusCode;
use only1mcp_cluster::SecretState::{Denied, Invalid, Missing, Unavailable};
use only1mcp_keys::{AwsAccess, AwsCall};
use serde_json::{Value, json};
use tokio::sync::OnceCell;

use crate::config::AwsSecretsConfig;
use crate::source::{Failure, Secret};

const OUTAGE: &str = "Secrets Manager cannot be used; the node's log has the cause";

pub(crate) struct SecretsManager {
    config: AwsSecretsConfig,
    access: OnceCell<AwsAccess>,
}

impl SecretsManager {
    pub(crate) fn new(config: &AwsSecretsConfig) -> Self {
        Self { config: config.clone(), access: OnceCell::new() }
    }

    pub(crate) async fn read(&self, name: &str) -> Result<Secret, Failure> {
        let access = self.access.get_or_init(AwsAccess::find).await;
        let region = self.config.region.as_deref().or(access.region());
        let region = region
            .ok_or_else(|| Failure::new(Unavailable, "the node has no AWS region: set secrets.aws.region"))?;
        let url = self.config.endpoint.clone().or_else(|| access.endpoint("Secrets Manager")).unwrap_or_else(
            || {
                let partition = if region.starts_with("cn-") { ".cn" } else { "" };
                format!("https://secretsmanager.{region}.amazonaws.com{partition}/")
            },
        );
        let body = json!({"SecretId": name}).to_string().into_bytes();
        let call = AwsCall {
            url: &url,
            service: "secretsmanager",
            region,
            target: "secretsmanager.GetSecretValue",
            body,
        };
        let response = Box::pin(access.call_json(call)).await;
        let (status, body) =
            response.map_err(|error| Failure::new(Unavailable, OUTAGE).caused_by(error.to_string()))?;
        parse(status, &serde_json::from_slice(&body).unwrap_or_default())
    }
}

fn parse(status: StatusCode, body: &Value) -> Result<Secret, Failure> {
    let text = |name| body.get(name).and_then(Value::as_str);
    if let Some(version) = text("VersionId").filter(|_| status.is_success()) {
        let value = text("SecretString")
            .ok_or_else(|| Failure::new(Invalid, "the secret is binary: store it as text"))?;
        return Secret::new(version.to_owned(), value.to_owned());
    }
    let code = text("__type").and_then(|name| name.rsplit('#').next()).unwrap_or_default();
    let (state, problem) = match code {
        "ResourceNotFoundException" => (Missing, "Secrets Manager has no such secret"),
        "InvalidRequestException" => (Missing, "the secret is scheduled for deletion"),
        "DecryptionFailure" => (Denied, "Secrets Manager cannot decrypt the secret: check its KMS key"),
        "ThrottlingException" | "ExpiredTokenException" | "RequestExpired" => (Unavailable, OUTAGE),
        // Without a code, the response may be that of a proxy.
        _ if code.is_empty() || !matches!(status.as_u16(), 400..=403) => (Unavailable, OUTAGE),
        "AccessDeniedException" => {
            (Denied, "AWS denies the node access: check secretsmanager:GetSecretValue")
        }
        // A wrong clock, or credentials that are being replaced, say nothing about the secret.
        _ => (Unavailable, "AWS does not accept the node's request: check its credentials and its clock"),
    };
    Err(Failure::new(state, problem).caused_by(format!("HTTP {} {code}", status.as_u16())))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn refusals_are_not_outages() {
        for (status, code, state) in [
            (400, "AccessDeniedException", Denied),
            (400, "UnrecognizedClientException", Unavailable),
            (400, "InvalidSignatureException", Unavailable),
            (400, "prefix#ResourceNotFoundException", Missing),
            (400, "ThrottlingException", Unavailable),
            (500, "InternalServiceError", Unavailable),
            (403, "", Unavailable),
            (200, "", Unavailable),
        ] {
            let parsed = parse(StatusCode::from_u16(status).unwrap(), &json!({"__type": code}));
            assert_eq!(parsed.err().unwrap().state, state, "{code}");
        }
    }
}
