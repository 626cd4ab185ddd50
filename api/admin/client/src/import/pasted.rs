//! The servers in a pasted URL or `mcp.json`. Variables are never read from an environment: the person is asked.

use only1mcp_domain::limits::UPSTREAM_ARGS_MAX;
use only1mcp_proto::model as m;

use super::fields::Fields;
use super::found::{ImportedConfig, NO_SERVER, SKIPPED, Server};
use super::redaction::{self, masked};
use super::text::{Dialect, Piece, Text};
use super::{clients, encoding, placeholders, snippet, upstream};

pub struct Pasted {
    pub servers: Vec<PastedServer>,
    /// The place of each server that cannot be used, and why.
    pub skipped: Vec<(String, String)>,
    /// The same for single settings.
    pub ignored: Vec<(String, String)>,
}

pub struct PastedServer {
    server: Server,
    /// The names of the values that the text leaves open.
    pub questions: Vec<String>,
}

impl Pasted {
    /// Errors: a clause that quotes no value.
    pub fn read(text: &str) -> Result<Self, String> {
        let (top, mut found) =
            (Fields::of(String::new(), snippet::document(text)?)?, ImportedConfig::default());
        clients::read(top, Dialect::Editor, &mut found)?;
        let mut servers = Vec::new();
        for server in std::mem::take(&mut found.servers) {
            let place = server.place.clone();
            match PastedServer::new(server, &mut found) {
                Ok(server) => servers.push(server),
                Err(problem) => found.leave_server(&place, &problem),
            }
        }
        let (mut skipped, mut ignored) = (Vec::new(), Vec::new());
        for (place, why) in found.left.into_iter().filter(|(_, why)| why != NO_SERVER) {
            match why.strip_prefix(SKIPPED) {
                Some(problem) => skipped.push((place, problem.to_owned())),
                None => ignored.push((place, why)),
            }
        }
        Ok(Self { servers, skipped, ignored })
    }
}

impl PastedServer {
    fn new(mut server: Server, found: &mut ImportedConfig) -> Result<Self, String> {
        let mut questions: Vec<String> = Vec::new();
        let named =
            server.env.iter_mut().chain(&mut server.headers).map(|(name, text)| (name.as_str(), text));
        for (field, text) in
            server.url.iter_mut().chain(&mut server.words).map(|text| ("", text)).chain(named)
        {
            // An argument with spaces may be a script, with variables and redirections of its own.
            if !field.is_empty() || !text.shape().contains(' ') || text.shape().starts_with('<') {
                placeholders::mark(text);
            }
            for piece in &mut text.0 {
                // The same placeholder may stand for another value in each field.
                if let Piece::Asked { key: None, what } = piece
                    && !field.is_empty()
                {
                    *what = format!("{what} in {field}");
                }
                let new = question(piece).filter(|name| !questions.iter().any(|known| known == name));
                questions.extend(new.map(str::to_owned));
                if questions.len() > UPSTREAM_ARGS_MAX {
                    return Err("it has too many placeholders".to_owned());
                }
            }
        }
        upstream::prepare(&mut server, found)?;
        server.description =
            upstream::description(&server.description, &server.place, found).replace("$${", "${");
        Ok(Self { server, questions })
    }

    pub fn name(&self) -> &str {
        &self.server.name
    }

    pub fn is_process(&self) -> bool {
        self.server.url.is_none()
    }

    pub fn is_disabled(&self) -> bool {
        self.server.is_off
    }

    /// Whether each person logs in to it with OAuth.
    pub fn has_login(&self) -> bool {
        !self.server.oauth.is_empty()
    }

    /// Returns the places of settings without an equivalent that may have restricted it.
    pub fn lost_restrictions(&self) -> &[String] {
        &self.server.held_by
    }

    /// Returns its URL or command line, without secrets and open values.
    pub fn target(&self) -> String {
        let Server { url, words, .. } = &self.server;
        let pairs = std::iter::once(String::new()).chain(words.iter().map(Text::shape)).zip(words);
        let words = pairs.map(|(before, word)| redaction::argument(&before, word));
        url.iter()
            .map(redaction::address)
            .chain(words)
            .map(|text| masked(&text))
            .collect::<Vec<_>>()
            .join(" ")
    }

    /// Returns it without tenant, id and `oauth.address`. `answers` are in the order of the questions.
    pub fn upstream(&self, answers: &[&str]) -> m::Upstream {
        let server = &self.server;
        let fill = |text: &Text| self.fill(text, answers);
        let kind = match &server.url {
            Some(url) => m::transport::Kind::Http(m::HttpTransport { url: fill(url) }),
            None => m::transport::Kind::Stdio(m::StdioTransport {
                command: server.words.first().map(fill).unwrap_or_default(),
                args: server.words.iter().skip(1).map(fill).collect(),
                env: server
                    .env
                    .iter()
                    .map(|(name, text)| m::EnvironmentVariable {
                        name: name.clone(),
                        value: Some(fill(text)),
                    })
                    .collect(),
            }),
        };
        let headers = server
            .headers
            .iter()
            .map(|(name, text)| m::HeaderSecret { name: name.clone(), value: Some(fill(text)) });
        let login = m::UpstreamOauth {
            flow: "login".to_owned(),
            scopes: server.scopes.clone(),
            ..Default::default()
        };
        m::Upstream {
            description: server.description.clone(),
            transport: Some(m::Transport { kind: Some(kind) }),
            headers: headers.collect(),
            oauth: self.has_login().then(|| Box::new(login)),
            disabled_tools: server.disabled_tools.clone(),
            enabled: true,
            ..Default::default()
        }
    }

    fn fill(&self, text: &Text, answers: &[&str]) -> String {
        let literal: String = text.0.iter().map(|piece| self.value(piece, &[])).collect();
        let (mut out, mut after) = (String::new(), literal.as_str());
        for piece in &text.0 {
            let value = self.value(piece, answers);
            if question(piece).is_some() {
                let encoded = encoding::encode(&out, value, after);
                out.push_str(&encoded);
            } else {
                out.push_str(value);
                after = after.strip_prefix(value).unwrap_or_default();
            }
        }
        out
    }

    fn value<'a>(&self, piece: &'a Piece, answers: &[&'a str]) -> &'a str {
        match piece {
            Piece::Plain(text) | Piece::Secret(text) | Piece::Variable { default: Some(text), .. } => text,
            Piece::Variable { name, .. } | Piece::Asked { what: name, .. } => self
                .questions
                .iter()
                .zip(answers)
                .find(|(asked, _)| *asked == name)
                .map_or("", |(_, answer)| *answer),
        }
    }
}

fn question(piece: &Piece) -> Option<&str> {
    match piece {
        Piece::Variable { name, default: None, .. } | Piece::Asked { what: name, .. } => Some(name),
        Piece::Plain(_) | Piece::Secret(_) | Piece::Variable { .. } => None,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn only(text: &str) -> PastedServer {
        let mut pasted = Pasted::read(text).unwrap();
        assert_eq!((pasted.servers.len(), pasted.skipped), (1, Vec::new()), "{text}");
        pasted.servers.remove(0)
    }

    #[test]
    fn files_and_snippets_give_the_same_server() {
        for text in [
            " URL\n",
            "<URL>",
            "mcp.desk.test/mcp",
            r#"{"type": "http", "url": "URL"},"#,
            r#""desk": {"url":"URL"},"#,
            "// mine\n\"mcpServers\": {\"desk\": {\"serverUrl\": \"URL\",},}",
            "\u{feff}```json\r\n{\"servers\": {\"desk\": {\"httpUrl\": \"URL\", \"trust\": true}}}\r\n```",
            "{“desk”:\u{a0}{“url”: “URL”}}",
            r#"{"context_servers": {"desk": {"url": "URL", "tools": ["*"]}}}"#,
            r#"{"mcp": {"desk": {"type": "remote", "url": "URL"}}}"#,
            r#"{"mcp": {"desk": {"type": "local", "command": ["npx", "mcp-remote", "URL"]}}}"#,
        ] {
            let server = only(&text.replace("URL", "https://mcp.desk.test/mcp"));
            assert_eq!(
                (server.name(), server.target().as_str()),
                ("desk", "https://mcp.desk.test/mcp"),
                "{text}"
            );
            assert!(server.lost_restrictions().is_empty(), "{text}");
        }
    }

    #[test]
    fn placeholders_are_asked_for_and_secrets_are_kept() {
        let header = |value: &str| {
            let server =
                only(&format!(r#"{{"url": "https://a.test", "headers": {{"K": "Bearer {value}"}}}}"#));
            server.upstream(&["typed"]).headers[0].value.clone().unwrap()
        };
        for open in [
            "${PATH}",
            "${env:A}",
            "${input:a}",
            "$TOKEN",
            "<your token>",
            "{{token}}",
            "YOUR_KEY",
            "key-here",
        ] {
            assert_eq!(header(open), "Bearer typed", "{open}");
        }
        for secret in ["pa$WORD", "a<b>c", "<ghp_1234>", "yours"] {
            assert_eq!(header(secret), format!("Bearer {secret}"));
        }
        assert!(only(r#"{"command": "sh", "args": ["-c", "exec $HOME/a"]}"#).questions.is_empty());
        assert_eq!(header("${A:-default}"), "Bearer default");
        assert_eq!(
            only(r#"{"command": "a", "env": {"A": "<key>", "B": "<key>"}}"#).questions,
            ["key in A", "key in B"]
        );
    }

    #[test]
    fn answers_are_encoded_for_their_place() {
        for (text, answer, expected) in [
            ("https://a.test/?k=${A}", "a+&# %", "https://a.test/?k=a%2B%26%23%20%25"),
            ("postgresql://u:${A}@a.test/d", "p@s/", "postgresql://u:p%40s%2F@a.test/d"),
            ("https://${A}/@b", "a.test:1", "https://a.test:1/@b"),
            ("${A}", "https://a.test/?a=b&c", "https://a.test/?a=b&c"),
            (r#"{"k":"${A}"}"#, r#"a"b"#, r#"{"k":"a\"b"}"#),
        ] {
            let server = only(&serde_json::json!({"command": "a", "env": {"B": text}}).to_string());
            assert_eq!(server.fill(&server.server.env[0].1, &[answer]), expected);
        }
    }

    #[test]
    fn nothing_for_display_has_a_secret() {
        assert_eq!(only("https://me:hush@a.test/mcp?key=hush").target(), "https://a.test/mcp?key=•••");
        assert_eq!(only(r#"{"command": "a", "args": ["--token", "hush"]}"#).target(), "a --token •••");
        assert!(!redaction::masked_address("https://me:hush@a.test/").contains("hush"));
        for broken in ["hush", "hush.hush.hush", r#"{"a": "hush" "b"}"#, r#"{"mcpServers": "hush"}"#] {
            assert!(!Pasted::read(broken).err().unwrap().contains("hush"));
        }
    }
}
