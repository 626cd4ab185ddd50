//! The arguments that place a model provider in a cloud, and say how the gateway authenticates there.

use std::path::PathBuf;

use anyhow::ensure;
use clap::{ArgGroup, Args};
use only1mcp_client::models::CloudSetup;

use super::add::{from_variable, to_reference};

#[derive(Args, Debug)]
#[command(next_help_heading = "Clouds")]
#[command(group(ArgGroup::new("client_secret").args(["client_secret_env", "client_secret_ref"]).requires("client_id")))]
pub(super) struct CloudArgs {
    /// For bedrock, bedrock-mantle and vertex: the region, such as us-east-1 or global.
    #[arg(long, default_value = "")]
    region: String,
    /// For vertex: the id of the Google Cloud project.
    #[arg(long, default_value = "")]
    project: String,
    /// Use each node's own identity at AWS, Azure or Google Cloud instead of a key. For operators only.
    #[arg(long, group = "api_key")]
    node_identity: bool,
    /// For Bedrock: an IAM role that the nodes assume.
    #[arg(long, value_name = "ARN", requires = "node_identity")]
    role_arn: Option<String>,
    /// The external ID that the role's trust policy requires.
    #[arg(long, value_name = "ID", requires = "role_arn")]
    external_id: Option<String>,
    /// A file with the JSON key of a Google service account.
    #[arg(long, value_name = "FILE", group = "api_key")]
    service_account_file: Option<PathBuf>,
    /// A secret reference to that key.
    #[arg(long, value_name = "REFERENCE", group = "api_key")]
    service_account_ref: Option<String>,
    /// The client ID of an application at Entra ID or another OAuth server.
    #[arg(long, group = "api_key", requires = "client_secret")]
    client_id: Option<String>,
    /// The name of an environment variable that holds the application's secret.
    #[arg(long, value_name = "VARIABLE")]
    client_secret_env: Option<String>,
    /// A secret reference to it.
    #[arg(long, value_name = "REFERENCE")]
    client_secret_ref: Option<String>,
    /// The application's tenant at Entra ID.
    #[arg(long, value_name = "ID", requires = "client_id", conflicts_with = "token_url")]
    entra_tenant: Option<String>,
    /// The token endpoint of another OAuth server, or of a sovereign cloud.
    #[arg(long, value_name = "URL", conflicts_with = "node_identity")]
    token_url: Option<String>,
    /// A scope to request instead of the preset's. May be repeated.
    #[arg(long, conflicts_with = "node_identity")]
    scope: Vec<String>,
}

impl CloudArgs {
    fn secret(&self) -> anyhow::Result<Option<String>> {
        if let Some(file) = &self.service_account_file {
            ensure!(file.exists(), "the file in --service-account-file does not exist");
            return Ok(Some(only1mcp_text::read(file)?.to_string()));
        }
        match (&self.client_secret_env, &self.client_secret_ref, &self.service_account_ref) {
            (Some(variable), ..) => from_variable("--client-secret-env", variable).map(Some),
            (_, Some(text), _) => to_reference("--client-secret-ref", text).map(Some),
            (.., Some(text)) => to_reference("--service-account-ref", text).map(Some),
            (None, None, None) => Ok(None),
        }
    }

    pub(super) fn setup(&self) -> anyhow::Result<CloudSetup> {
        let text = |given: &Option<String>| given.clone().unwrap_or_default();
        Ok(CloudSetup {
            region: self.region.clone(),
            project: self.project.clone(),
            node_identity: self.node_identity,
            role_arn: text(&self.role_arn),
            external_id: text(&self.external_id),
            entra_tenant: text(&self.entra_tenant),
            token_url: text(&self.token_url),
            client_id: text(&self.client_id),
            scopes: self.scope.clone(),
            secret: self.secret()?,
        })
    }
}
