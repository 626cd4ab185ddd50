//! The fields of records that take secrets. Validation, resolution and status all follow this one list.

use super::template::{Template, is_stored_reference};
use crate::model::{
    AnyRecord, Checker, Flow, LoginPolicy, Provider, Sender, Sink, SinkType, Transport, Upstream, Webhook,
};

/// What a field's value must look like.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum SecretFormat {
    /// Printable ASCII.
    Header,
    /// No control characters.
    Line,
    /// No zero bytes.
    Text,
    PrivateKey,
    JwtSecret,
    HttpsUrl,
    /// `whsec_` and 32 bytes in base64.
    WebhookKey,
}

pub struct SecretField<'r> {
    /// Such as `client_secret` or `headers.authorization`.
    pub name: String,
    pub format: SecretFormat,
    pub text: &'r mut String,
}

impl SecretField<'_> {
    /// Replaces references by a valid value, so that the rules for literals can check the rest of the record.
    pub fn use_stand_in(self) {
        let Some(template) = Template::from_stored(self.text) else { return };
        *self.text = match self.format {
            SecretFormat::HttpsUrl => "https://secret.invalid/".to_owned(),
            SecretFormat::WebhookKey => format!("whsec_{}=", "A".repeat(43)),
            SecretFormat::Header
            | SecretFormat::Line
            | SecretFormat::Text
            | SecretFormat::PrivateKey
            | SecretFormat::JwtSecret => template.fill(|_| Ok::<_, ()>("x")).unwrap_or_default(),
        };
    }
}

pub trait HasSecrets: Clone {
    fn secret_fields(&mut self) -> Vec<SecretField<'_>>;

    /// Checks that every reference has been replaced by its value. Whatever sends a record's secrets calls this first.
    /// Errors: a clause that names the field, but not the reference.
    fn ensure_resolved(&self) -> Result<(), String> {
        let mut record = self.clone();
        let unresolved = record.secret_fields().into_iter().find(|field| is_stored_reference(field.text));
        unresolved.map_or(Ok(()), |field| {
            Err(format!("the value of {} is unavailable; see `ctl secret list`", field.name))
        })
    }
}

fn field<'r>(name: &str, format: SecretFormat, text: &'r mut String) -> SecretField<'r> {
    SecretField { name: name.to_owned(), format, text }
}

impl HasSecrets for Upstream {
    fn secret_fields(&mut self) -> Vec<SecretField<'_>> {
        let mut fields = Vec::new();
        for header in &mut self.headers {
            let name = format!("headers.{}", header.name.to_ascii_lowercase());
            fields.push(field(&name, SecretFormat::Header, &mut header.value));
        }
        if let Transport::Stdio { env, .. } = &mut self.transport {
            fields.extend(
                env.iter_mut().map(|(name, value)| field(&format!("env.{name}"), SecretFormat::Text, value)),
            );
        }
        if let Some(oauth) = &mut self.handling.oauth {
            let format =
                if oauth.flow == Flow::ServiceAccount { SecretFormat::Text } else { SecretFormat::Line };
            fields.push(field("oauth.client_secret", format, &mut oauth.client_secret));
        }
        if let Some(tls) = &mut self.handling.tls {
            fields.push(field("tls.client_key", SecretFormat::PrivateKey, &mut tls.client_key));
        }
        fields
    }
}

impl HasSecrets for Provider {
    fn secret_fields(&mut self) -> Vec<SecretField<'_>> {
        vec![
            field("client_secret", SecretFormat::Line, &mut self.client_secret),
            field("bind_password", SecretFormat::Line, &mut self.bind_password),
            field("service_key", SecretFormat::PrivateKey, &mut self.service_key),
        ]
    }
}

impl HasSecrets for Sink {
    fn secret_fields(&mut self) -> Vec<SecretField<'_>> {
        let format = match self.kind() {
            SinkType::Slack | SinkType::Teams => SecretFormat::HttpsUrl,
            SinkType::Webhook => SecretFormat::WebhookKey,
            _ => SecretFormat::Line,
        };
        vec![
            field("secret", format, &mut self.secret),
            field("query_secret", SecretFormat::Line, &mut self.query_secret),
        ]
    }
}

impl HasSecrets for Sender {
    fn secret_fields(&mut self) -> Vec<SecretField<'_>> {
        vec![field("password", SecretFormat::Line, &mut self.password)]
    }
}

impl HasSecrets for Checker {
    fn secret_fields(&mut self) -> Vec<SecretField<'_>> {
        vec![field("secret", SecretFormat::Header, &mut self.secret)]
    }
}

impl HasSecrets for LoginPolicy {
    fn secret_fields(&mut self) -> Vec<SecretField<'_>> {
        vec![field("jwt_secret", SecretFormat::JwtSecret, &mut self.jwt_secret)]
    }
}

impl HasSecrets for Webhook {
    fn secret_fields(&mut self) -> Vec<SecretField<'_>> {
        vec![field("secret", SecretFormat::WebhookKey, &mut self.key_reference)]
    }
}

impl HasSecrets for AnyRecord {
    fn secret_fields(&mut self) -> Vec<SecretField<'_>> {
        match self {
            Self::Upstream(record) => record.secret_fields(),
            Self::Provider(record) => record.secret_fields(),
            Self::Sink(record) => record.secret_fields(),
            Self::Sender(record) => record.secret_fields(),
            Self::Checker(record) => record.secret_fields(),
            Self::LoginPolicy(record) => record.secret_fields(),
            Self::Webhook(record) => record.secret_fields(),
            _ => Vec::new(),
        }
    }
}
