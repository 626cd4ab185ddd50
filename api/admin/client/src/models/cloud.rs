//! Turns what an administrator knows of a cloud account into a provider's URL and credentials.

use only1mcp_domain::model::{DeclaredModel, Flow, ModelPreset, OAuthOptions};
use only1mcp_domain::secret_reference::is_reference;
use only1mcp_proto::model as m;
use serde_json::Value;

use super::SetupError;

/// Empty fields are not set.
#[derive(Clone, Default)]
pub struct CloudSetup {
    pub region: String,
    pub project: String,
    pub node_identity: bool,
    pub role_arn: String,
    pub external_id: String,
    /// Stands for the token URL of that tenant of Entra ID.
    pub entra_tenant: String,
    pub token_url: String,
    pub client_id: String,
    pub scopes: Vec<String>,
    /// The client's secret, or without a client the key of a Google service account. It may be a secret reference.
    pub secret: Option<String>,
}

impl CloudSetup {
    pub(super) fn has_identity(&self) -> bool {
        self.node_identity || self.secret.is_some()
    }

    /// `given` replaces the cloud's public endpoint.
    pub(super) fn url(&self, preset: ModelPreset, given: Option<&str>) -> Result<Option<String>, SetupError> {
        let Self { region, project, .. } = self;
        let is_vertex = preset == ModelPreset::Vertex;
        let needs_region = match given {
            Some("") => return Ok(None),
            Some(url) => {
                if is_vertex {
                    !url.contains("/projects/")
                } else {
                    preset.aws_service().is_some() && self.node_identity
                }
            }
            None => is_vertex || preset.aws_service().is_some(),
        };
        if !needs_region {
            return Ok(given.or(preset.default_url()).map(str::to_owned));
        }
        if !DeclaredModel::is_valid_name(region) {
            return Err(SetupError::MissingRegion(preset));
        }
        let public = match (preset, region.as_str()) {
            (ModelPreset::Bedrock, _) => format!("https://bedrock-runtime.{region}.amazonaws.com"),
            (ModelPreset::BedrockMantle, _) => format!("https://bedrock-mantle.{region}.api.aws"),
            (_, "global") => "https://aiplatform.googleapis.com".to_owned(),
            (_, "us" | "eu") => format!("https://aiplatform.{region}.rep.googleapis.com"),
            _ => format!("https://{region}-aiplatform.googleapis.com"),
        };
        let root = given.unwrap_or(&public);
        if !is_vertex {
            return Ok(Some(root.to_owned()));
        }
        if !project.split(':').all(DeclaredModel::is_valid_name) {
            return Err(SetupError::MissingProject);
        }
        let root = root.trim_end_matches('/').trim_end_matches("/v1");
        Ok(Some(format!("{root}/v1/projects/{project}/locations/{region}")))
    }

    pub(super) fn settings(&self, preset: ModelPreset) -> m::ModelProvider {
        m::ModelProvider {
            preset: preset.name().to_owned(),
            node_identity: self.node_identity,
            // Vertex AI's is part of its URL.
            region: if preset == ModelPreset::Vertex { String::new() } else { self.region.clone() },
            role_arn: self.role_arn.clone(),
            external_id: self.external_id.clone(),
            ..Default::default()
        }
    }

    pub(super) fn oauth(&self) -> Result<Option<Box<m::UpstreamOauth>>, SetupError> {
        let Some(secret) = self.secret.as_deref().map(str::trim) else { return Ok(None) };
        let mut oauth = m::UpstreamOauth {
            flow: Flow::ClientCredentials.name().to_owned(),
            client_id: self.client_id.clone(),
            client_secret: Some(secret.to_owned()),
            scopes: self.scopes.clone(),
            token_url: self.token_url.clone(),
            ..Default::default()
        };
        if self.client_id.is_empty() {
            let is_key =
                |key: Value| ["private_key", "client_email"].iter().all(|name| key.get(name).is_some());
            if !is_reference(secret) && !serde_json::from_str(secret).is_ok_and(is_key) {
                return Err(SetupError::MalformedServiceAccount);
            }
            Flow::ServiceAccount.name().clone_into(&mut oauth.flow);
        } else if secret.is_empty() {
            return Err(SetupError::EmptyKey);
        } else if self.token_url.is_empty() {
            if !DeclaredModel::is_valid_name(&self.entra_tenant) {
                return Err(SetupError::MissingDirectory);
            }
            oauth.token_url =
                format!("https://login.microsoftonline.com/{}/oauth2/v2.0/token", self.entra_tenant);
            OAuthOptions::POST.clone_into(&mut oauth.client_auth);
        }
        Ok(Some(Box::new(oauth)))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use ModelPreset::{Bedrock, BedrockMantle, Vertex};

    #[test]
    fn url_follows_from_region_and_project() {
        for (preset, region, given, expected) in [
            (Bedrock, "eu-west-1", None, Ok("https://bedrock-runtime.eu-west-1.amazonaws.com")),
            (BedrockMantle, "us-east-1", None, Ok("https://bedrock-mantle.us-east-1.api.aws")),
            (Bedrock, "", None, Err(SetupError::MissingRegion(Bedrock))),
            (Bedrock, "a.test/", None, Err(SetupError::MissingRegion(Bedrock))),
            (Vertex, "global", None, Ok("https://aiplatform.googleapis.com/v1/projects/p/locations/global")),
            (Vertex, "eu", None, Ok("https://aiplatform.eu.rep.googleapis.com/v1/projects/p/locations/eu")),
            (
                Vertex,
                "us-east5",
                None,
                Ok("https://us-east5-aiplatform.googleapis.com/v1/projects/p/locations/us-east5"),
            ),
            (Vertex, "us", Some("https://a.test/v1/"), Ok("https://a.test/v1/projects/p/locations/us")),
            (
                Vertex,
                "",
                Some("https://a.test/v1/projects/q/locations/r"),
                Ok("https://a.test/v1/projects/q/locations/r"),
            ),
        ] {
            let setup =
                CloudSetup { region: region.to_owned(), project: "p".to_owned(), ..CloudSetup::default() };
            assert_eq!(setup.url(preset, given), expected.map(|url| Some(url.to_owned())));
        }
    }
}
