//! Upstreams: with their secrets for the log and the rows, and without secrets for the API.

use std::collections::BTreeMap;

use only1mcp_domain::model::{
    Environment, Handling, HeaderSecret, HomeMode, Sandbox, SandboxMode, SessionMode, Transport, Upstream,
};
use only1mcp_domain::time::TimestampMs;

use super::upstream_tls;
use crate::codec::error::DecodeError;
use crate::codec::fields::boxed_message;
use crate::codec::messages::messages;
use crate::codec::parts::{Decoded, Text as _, enumeration, record, required, text, wire_enum};
use crate::model;

wire_enum!(SessionMode, model::SessionMode, "SessionMode", [PerSession, SharedStateless]);
wire_enum!(SandboxMode, model::SandboxMode, "SandboxMode", [Required, BestEffort, Disabled]);

fn write_transport(transport: &Transport) -> model::Transport {
    use model::transport::Kind;
    let variable = |(name, value): (&String, &String)| model::EnvironmentVariable {
        name: name.clone(),
        value: Some(value.clone()),
    };
    let kind = match transport {
        Transport::Http { url } => Kind::Http(model::HttpTransport { url: url.clone() }),
        Transport::Stdio { command, args, env } => Kind::Stdio(model::StdioTransport {
            command: command.clone(),
            args: args.clone(),
            env: env.iter().map(variable).collect(),
        }),
    };
    model::Transport { kind: Some(kind) }
}

fn environment(variables: Vec<model::EnvironmentVariable>) -> Decoded<BTreeMap<String, String>> {
    let mut env = BTreeMap::new();
    for variable in variables {
        let value = required("EnvironmentVariable.value", variable.value)?;
        if env.insert(variable.name, value).is_some() {
            return Err(DecodeError::invalid("StdioTransport.env", "a variable is named twice"));
        }
    }
    Ok(env)
}

impl TryFrom<model::Transport> for Transport {
    type Error = DecodeError;

    fn try_from(wire: model::Transport) -> Result<Self, DecodeError> {
        use model::transport::Kind;
        Ok(match required("Transport.kind", wire.kind)? {
            Kind::Http(http) => Self::Http { url: http.url },
            Kind::Stdio(stdio) => {
                Self::Stdio { command: stdio.command, args: stdio.args, env: environment(stdio.env)? }
            }
        })
    }
}

wire_enum!(HomeMode, model::HomeMode, "HomeMode", [Private, Shared, PerNode]);

messages! {
    Sandbox <=> model::Sandbox {
        mode: enumeration, read, write, connect_ports, listen_ports, deny_https, reset_at_ms,
        home: enumeration_or_zero, pass_roots,
    }
}

impl model::Upstream {
    /// Returns the whole record with its secrets, for the log and the rows. It must never go into an answer of the API.
    pub fn with_secrets(upstream: &Upstream) -> Self {
        let header =
            |h: &HeaderSecret| model::HeaderSecret { name: h.name.clone(), value: Some(h.value.clone()) };
        Self {
            tenant: upstream.tenant.to_wire(),
            id: upstream.id.to_wire(),
            description: upstream.description.clone(),
            // As it was stored before there were environments.
            environment: match upstream.environment {
                Environment::Production => String::new(),
                other => other.to_wire(),
            },
            transport: Some(write_transport(&upstream.transport)),
            session_mode: model::SessionMode::from(upstream.session_mode).into(),
            headers: upstream.headers.iter().map(header).collect(),
            enabled: upstream.enabled,
            disabled_tools: upstream.disabled_tools.clone(),
            concurrency_max: upstream.concurrency_max,
            call_timeout_ms: upstream.call_timeout_ms,
            stateful: upstream.handling.stateful,
            warm: upstream.handling.warm,
            silence_timeout_ms: upstream.handling.silence_timeout_ms,
            oauth: boxed_message::write(&upstream.handling.oauth),
            openapi: upstream.handling.openapi.clone(),
            replicas: upstream.handling.replicas.clone(),
            forward_headers: upstream.handling.forward_headers.clone(),
            identity_header: upstream.handling.identity_header.clone(),
            sandbox: boxed_message::write(&upstream.handling.sandbox),
            tls: boxed_message::write(&upstream.handling.tls),
            models: boxed_message::write(&upstream.handling.models),
            created_at_ms: upstream.created_at.0,
            updated_at_ms: upstream.updated_at.0,
            secrets: upstream.secrets.as_ref().map(Into::into),
        }
    }

    /// Replaces the values of headers and environment variables.
    pub fn replace_secrets(&mut self, replacement: impl Fn(&str) -> String) {
        if let Some(tls) = &mut self.tls {
            tls.client_key = tls.client_key.as_deref().map(&replacement);
        }
        if let Some(oauth) = &mut self.oauth {
            oauth.client_secret = oauth.client_secret.as_deref().map(&replacement);
        }
        for header in &mut self.headers {
            header.value = header.value.as_deref().map(&replacement);
        }
        for variable in self.environment_mut() {
            variable.value = variable.value.as_deref().map(&replacement);
        }
    }

    /// Returns the record for the API, with the names of headers and environment variables but without their values.
    pub fn redacted(upstream: &Upstream) -> Self {
        let mut wire = Self::with_secrets(upstream);
        for header in &mut wire.headers {
            header.value = None;
        }
        for variable in wire.environment_mut() {
            variable.value = None;
        }
        if let Some(oauth) = &mut wire.oauth {
            oauth.client_secret = None;
        }
        if let Some(tls) = &mut wire.tls {
            tls.client_key = None;
        }
        wire.secrets = None;
        wire
    }

    /// Whether the same URL would lead to the same server: the `Host` header, the CA and the pins are the stored ones.
    pub fn has_receiver_of(&self, stored: &Upstream) -> bool {
        let host = self.headers.iter().find(|header| header.name.eq_ignore_ascii_case("host"));
        host.and_then(|host| host.value.as_deref().or(stored.virtual_host())) == stored.virtual_host()
            && upstream_tls::same_trust(self.tls.as_deref(), stored.handling.tls.as_deref())
    }

    /// Fills in missing secrets from the stored record, as needed for an edited answer of the API. Headers match by
    /// name and by position among headers of that name, environment variables by name. This happens only if the URL, or
    /// command and arguments, are the stored ones. Otherwise someone who may edit an upstream could have its secrets
    /// sent elsewhere. The conversion refuses values that are still missing.
    pub fn fill_secrets_from(&mut self, stored: &Upstream) {
        if !self.replicas.iter().all(|url| stored.handling.replicas.contains(url)) {
            return;
        }
        if !self.same_destination(&stored.transport) || self.openapi != stored.handling.openapi {
            return;
        }
        if !self.has_receiver_of(stored) {
            return;
        }
        if let (Some(new), Some(old)) = (&mut self.tls, &stored.handling.tls)
            && !new.client_certificate.is_empty()
        {
            new.client_key.get_or_insert_with(|| old.client_key.clone());
        }
        if let (Some(new), Some(old)) = (&mut self.oauth, &stored.handling.oauth)
            && (&new.client_id, &new.issuer, &new.token_url) == (&old.client_id, &old.issuer, &old.token_url)
        {
            new.client_secret.get_or_insert_with(|| old.client_secret.clone());
        }
        let mut seen: BTreeMap<String, usize> = BTreeMap::new();
        for header in &mut self.headers {
            let position = seen.entry(header.name.to_ascii_lowercase()).or_default();
            if header.value.is_none() {
                let same_name = |h: &&HeaderSecret| h.name.eq_ignore_ascii_case(&header.name);
                header.value =
                    stored.headers.iter().filter(same_name).nth(*position).map(|h| h.value.clone());
            }
            *position += 1;
        }
        if let Transport::Stdio { env, .. } = &stored.transport {
            for variable in self.environment_mut() {
                if variable.value.is_none() {
                    variable.value = env.get(&variable.name).cloned();
                }
            }
        }
    }

    fn same_destination(&self, stored: &Transport) -> bool {
        use model::transport::Kind;
        match (self.transport.as_ref().and_then(|transport| transport.kind.as_ref()), stored) {
            (Some(Kind::Http(http)), Transport::Http { url }) => http.url == *url,
            (Some(Kind::Stdio(stdio)), Transport::Stdio { command, args, .. }) => {
                stdio.command == *command && stdio.args == *args
            }
            _ => false,
        }
    }

    fn environment_mut(&mut self) -> &mut [model::EnvironmentVariable] {
        match self.transport.as_mut().and_then(|transport| transport.kind.as_mut()) {
            Some(model::transport::Kind::Stdio(stdio)) => &mut stdio.env,
            Some(model::transport::Kind::Http(_)) | None => &mut [],
        }
    }
}

/// Errors: a value is missing (see [`model::Upstream::fill_secrets_from`]).
impl TryFrom<model::Upstream> for Upstream {
    type Error = DecodeError;

    fn try_from(wire: model::Upstream) -> Result<Self, DecodeError> {
        let headers = wire.headers.into_iter().map(|header| {
            let value = required("HeaderSecret.value", header.value)?;
            Ok(HeaderSecret { name: header.name, value })
        });
        Ok(Self {
            tenant: text("Upstream.tenant", &wire.tenant)?,
            id: text("Upstream.id", &wire.id)?,
            environment: text("Upstream.environment", &wire.environment)?,
            description: wire.description,
            transport: record("Upstream.transport", wire.transport)?,
            session_mode: enumeration::<model::SessionMode, _>("Upstream.session_mode", wire.session_mode)?,
            headers: headers.collect::<Result<_, DecodeError>>()?,
            enabled: wire.enabled,
            disabled_tools: wire.disabled_tools,
            concurrency_max: wire.concurrency_max,
            call_timeout_ms: wire.call_timeout_ms,
            handling: Handling {
                stateful: wire.stateful,
                warm: wire.warm,
                silence_timeout_ms: wire.silence_timeout_ms,
                oauth: boxed_message::read("Upstream.oauth", wire.oauth)?,
                tls: boxed_message::read("Upstream.tls", wire.tls)?,
                models: boxed_message::read("Upstream.models", wire.models)?,
                openapi: wire.openapi,
                replicas: wire.replicas,
                forward_headers: wire.forward_headers,
                identity_header: wire.identity_header,
                sandbox: boxed_message::read("Upstream.sandbox", wire.sandbox)?,
                resolved_fields: Vec::new(),
            },
            created_at: TimestampMs(wire.created_at_ms),
            updated_at: TimestampMs(wire.updated_at_ms),
            secrets: wire.secrets.map(TryInto::try_into).transpose()?,
        })
    }
}
