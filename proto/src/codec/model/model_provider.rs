//! The settings of a model provider.

use only1mcp_domain::model::{DeclaredModel, ModelPreset, ModelProvider};

use crate::codec::messages::messages;
use crate::codec::parts::Text;
use crate::model;

impl Text for ModelPreset {
    fn read(text: &str) -> Result<Self, String> {
        if text.is_empty() { Ok(Self::default()) } else { text.parse() }
    }

    fn to_wire(&self) -> String {
        self.name().to_owned()
    }
}

messages! {
    ModelProvider <=> model::ModelProvider {
        preset: text, apis: parsed_list, api_version, models: message_list, default_service_tier,
        default_output_tokens, refused_fields, node_identity, region, role_arn, external_id, beta_flags,
        first_byte_timeout_ms,
    }
    DeclaredModel <=> model::DeclaredModel {
        name, id, price_provider, price_model, context_tokens_max, output_tokens_max, declared_at_ms,
    }
}
