//! Removes possible secrets from addresses and commands. Hosted MCP servers take their key in the URL, local ones as an
//! argument. Audit events, and users who may not change a record, see only the redacted form.
//!
//! Events that `apply` writes contain this form, so it may change only with a feature level.

mod credentials;
mod secrets;

use crate::model::Transport;
pub use credentials::{CredentialName, looks_generated, name_words};
pub use secrets::Secrets;

pub const REDACTED: &str = "[redacted]";
/// Common words in server URLs. Any other path segment may be a key, because keys cannot be distinguished from names.
const PATH_WORDS: [&str; 20] = [
    "api", "apis", "events", "hook", "hooks", "http", "mcp", "message", "messages", "public", "rpc",
    "server", "servers", "service", "services", "sse", "stream", "tools", "webhook", "webhooks",
];

/// Redacts an address. Scheme, host, port and usual words of the path stay; user, query and the rest of the path are
/// removed.
pub fn address(url: &str) -> String {
    let Some((scheme, rest)) = url.split_once("://") else { return REDACTED.to_owned() };
    let (rest, query) = match rest.split_once(['?', '#']) {
        Some((rest, _)) => (rest, format!("?{REDACTED}")),
        None => (rest, String::new()),
    };
    let mut parts = rest.split('/');
    let authority = parts.next().unwrap_or_default();
    let authority = match authority.rsplit_once('@') {
        Some((_, host)) => format!("{REDACTED}@{host}"),
        None => authority.to_owned(),
    };
    let path: String =
        parts.map(|part| format!("/{}", if is_plain(part) { part } else { REDACTED })).collect();
    format!("{scheme}://{authority}{path}{query}")
}

/// Whether a part of a path can be shown: an empty part, a usual word, or a version such as `v1`.
fn is_plain(part: &str) -> bool {
    let version = part.strip_prefix('v').is_some_and(|digits| {
        (1..=2).contains(&digits.len()) && digits.bytes().all(|byte| byte.is_ascii_digit())
    });
    part.is_empty() || version || PATH_WORDS.contains(&part)
}

/// Returns the executable without any arguments that were written into the same text.
fn program(command: &str) -> String {
    match command.split_once(char::is_whitespace) {
        Some((program, _)) => format!("{program} {REDACTED}"),
        None => command.to_owned(),
    }
}

impl Transport {
    /// Returns the transport without possible secrets. The names of environment variables stay.
    pub fn redacted(&self) -> Self {
        match self {
            Self::Http { url } => Self::Http { url: address(url) },
            Self::Stdio { command, args, env } => Self::Stdio {
                command: program(command),
                args: if args.is_empty() { Vec::new() } else { vec![REDACTED.to_owned()] },
                env: env.keys().map(|name| (name.clone(), String::new())).collect(),
            },
        }
    }
}

impl std::fmt::Debug for Transport {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        match self.redacted() {
            Self::Http { url } => f.debug_struct("Http").field("url", &url).finish(),
            Self::Stdio { command, args, env } => f
                .debug_struct("Stdio")
                .field("command", &command)
                .field("args", &args)
                .field("env", &env.keys())
                .finish(),
        }
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use super::*;
    use crate::ids::{TenantId, UpstreamId};
    use crate::model::{HeaderSecret, SessionMode, Upstream};
    use crate::time::TimestampMs;

    #[test]
    fn redacted_address_keeps_host_and_usual_words() {
        for (url, shown) in [
            ("https://mcp.example.com/mcp", "https://mcp.example.com/mcp"),
            ("https://example.com:8443/api/v1/sse/", "https://example.com:8443/api/v1/sse/"),
            ("https://example.com", "https://example.com"),
            ("http://h/s/KEY/mcp?key=KEY", "http://h/[redacted]/[redacted]/mcp?[redacted]"),
            ("http://user:KEY@h/mcp", "http://[redacted]@h/mcp"),
            ("http://h?KEY", "http://h?[redacted]"),
            ("http://h/v123#KEY", "http://h/[redacted]?[redacted]"),
            ("http://h/MCP/vkey/mcp;KEY", "http://h/[redacted]/[redacted]/[redacted]"),
            ("KEY", "[redacted]"),
        ] {
            assert_eq!(address(url), shown, "{url}");
        }
    }

    pub(super) fn upstream(transport: Transport) -> Upstream {
        Upstream {
            tenant: TenantId::new("acme").unwrap(),
            id: UpstreamId::new("up").unwrap(),
            description: String::new(),
            transport,
            session_mode: SessionMode::PerSession,
            headers: vec![HeaderSecret { name: "authorization".into(), value: "Bearer HEADKEY".into() }],
            secrets: None,
            enabled: true,
            disabled_tools: Vec::new(),
            concurrency_max: 1,
            call_timeout_ms: 1,
            handling: Default::default(),
            created_at: TimestampMs(0),
            updated_at: TimestampMs(0),
            environment: Default::default(),
        }
    }

    pub(super) fn stdio(command: &str, args: &[&str]) -> Transport {
        let env = BTreeMap::from([("TOKEN".to_owned(), "ENVKEY".to_owned())]);
        Transport::Stdio {
            command: command.into(),
            args: args.iter().map(|arg| (*arg).into()).collect(),
            env,
        }
    }

    #[test]
    fn redacted_command_shows_only_the_program() {
        let shown = |command, args: &[&str]| format!("{:?}", stdio(command, args));
        assert_eq!(
            shown("npx", &["-y", "--token=KEY"]),
            r#"Stdio { command: "npx", args: ["[redacted]"], env: ["TOKEN"] }"#
        );
        assert_eq!(
            shown("npx -y KEY", &[]),
            r#"Stdio { command: "npx [redacted]", args: [], env: ["TOKEN"] }"#
        );
    }
}
