//! Builds the record of a new provider from what its administrator enters.

use only1mcp_domain::model::{DeclaredModel, ModelPreset};
use only1mcp_proto::model as m;

use super::CloudSetup;

/// What is wrong with the input. It quotes none of it, and the caller names the flag or the field.
#[derive(Clone, Copy, PartialEq, Eq, Debug, thiserror::Error)]
pub enum SetupError {
    #[error("the preset {0} needs a URL")]
    MissingUrl(ModelPreset),
    #[error("{0} needs an API key")]
    MissingKey(ModelPreset),
    #[error("the provider's API key is empty")]
    EmptyKey,
    #[error("the provider's API key has spaces, several lines or non-ASCII characters: give the key alone")]
    MalformedKey,
    #[error("Azure does not list deployments")]
    MissingDeployments,
    #[error("the preset {0} needs a region")]
    MissingRegion(ModelPreset),
    #[error("Vertex AI needs the id of a project")]
    MissingProject,
    #[error("a client secret needs the tenant at Entra ID, or a token URL")]
    MissingDirectory,
    #[error("the service account's key is not the JSON file that Google Cloud issues")]
    MalformedServiceAccount,
}

/// Returns the record of a provider, without its tenant and id. `key` may be a secret reference. The node fills in the
/// call timeout and the concurrency that suit models.
pub fn new_provider(
    preset: ModelPreset,
    url: Option<&str>,
    key: Option<&str>,
    cloud: &CloudSetup,
    models: Vec<m::DeclaredModel>,
) -> Result<m::Upstream, SetupError> {
    // A proxy in front of the vendor may add the key.
    let is_azure = matches!(preset, ModelPreset::Azure | ModelPreset::Foundry);
    let needs_key = !cloud.has_identity() && (is_azure || (preset.needs_key() && url.is_none()));
    // A node would replace an empty URL, as from an unset variable, by the vendor's and send the key there.
    let url = cloud.url(preset, url)?.ok_or(SetupError::MissingUrl(preset))?;
    if preset == ModelPreset::Azure && models.is_empty() {
        return Err(SetupError::MissingDeployments);
    }
    let header = match key.map(str::trim) {
        None if needs_key => return Err(SetupError::MissingKey(preset)),
        Some("") => return Err(SetupError::EmptyKey),
        Some(key) if !key.bytes().all(|byte| byte.is_ascii_graphic()) => {
            return Err(SetupError::MalformedKey);
        }
        key => key.map(|key| preset.key_header(key)),
    };
    let http = m::transport::Kind::Http(m::HttpTransport { url });
    Ok(m::Upstream {
        transport: Some(m::Transport { kind: Some(http) }),
        headers: header
            .iter()
            .map(|one| m::HeaderSecret { name: one.name.clone(), value: Some(one.value.clone()) })
            .collect(),
        enabled: true,
        oauth: cloud.oauth()?,
        models: Some(Box::new(m::ModelProvider { models, ..cloud.settings(preset) })),
        ..Default::default()
    })
}

/// Parses `[NAME=]ID[,price=PROVIDER/MODEL]`.
pub fn parse_model(text: &str) -> Result<m::DeclaredModel, String> {
    let (text, (price_provider, price_model)) = match text.split_once(',') {
        None => (text, ("", "")),
        Some((text, rest)) => {
            let price = rest.strip_prefix("price=").and_then(|price| price.split_once('/'));
            let price = price.filter(|(provider, model)| !provider.is_empty() && !model.is_empty());
            (text, price.ok_or("expected price=PROVIDER/MODEL after the comma; give each model separately")?)
        }
    };
    let (name, id) = match text.split_once('=') {
        Some((name, id)) => (name.to_owned(), id),
        None => (DeclaredModel::name_for(text), text),
    };
    if id.is_empty() || id.contains(['*', ' ']) || !DeclaredModel::is_valid_name(&name) {
        return Err(
            "expected ID or NAME=ID; a name has letters, digits and ._- and does not start with `tool.`"
                .to_owned(),
        );
    }
    Ok(m::DeclaredModel {
        id: if name == text { String::new() } else { id.to_owned() },
        name,
        price_provider: price_provider.to_owned(),
        price_model: price_model.to_owned(),
        ..Default::default()
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn model_has_an_optional_name_and_price() {
        let parts =
            |text| parse_model(text).map(|one| [one.name, one.id, one.price_provider, one.price_model]);
        assert_eq!(parts("big").unwrap(), ["big", "", "", ""]);
        assert_eq!(parts("llama3:8b").unwrap(), ["llama3-8b", "llama3:8b", "", ""]);
        assert_eq!(parts("a=b,price=azure/eu/big").unwrap(), ["a", "b", "azure", "eu/big"]);
        for bad in ["", "a=", "=b", "a,b", "a,price=b", "tool.x=b", "gpt-*", "a b"] {
            assert!(parts(bad).is_err(), "{bad}");
        }
    }

    #[test]
    fn incomplete_input_is_refused() {
        use ModelPreset::{Azure, Compatible, OpenAi};
        let own = Some("http://127.0.0.1:1");
        for (preset, url, key, error) in [
            (OpenAi, own, None, None),
            (OpenAi, None, None, Some(SetupError::MissingKey(OpenAi))),
            (OpenAi, Some(""), Some("k"), Some(SetupError::MissingUrl(OpenAi))),
            (Compatible, None, None, Some(SetupError::MissingUrl(Compatible))),
            (Compatible, own, Some("Bearer k"), Some(SetupError::MalformedKey)),
            (Azure, own, Some("k"), Some(SetupError::MissingDeployments)),
        ] {
            assert_eq!(new_provider(preset, url, key, &CloudSetup::default(), Vec::new()).err(), error);
        }
    }
}
