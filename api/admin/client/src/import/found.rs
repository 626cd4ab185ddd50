//! The content of a file in a product-independent form, and the parts that are not imported.

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use only1mcp_domain::model::ModelProvider;

use super::fields::{Fields, is_blank};
use super::models::Alias;
use super::text::{Dialect, Piece, Text};

pub(super) const NO_EQUAL: &str = "has no equivalent here";
pub(super) const SKIPPED: &str = "the whole server is skipped: ";
pub(super) const NO_SERVER: &str = "is not an MCP server";

#[derive(Default)]
pub(super) struct ImportedConfig {
    pub(super) servers: Vec<Server>,
    pub(super) selections: Vec<Selection>,
    pub(super) aliases: Vec<Alias>,
    /// The place of each field that is not taken over, and why.
    pub(super) left: Vec<(String, String)>,
    pub(super) notes: Vec<String>,
}

#[derive(Default)]
pub(super) struct Server {
    pub(super) name: String,
    pub(super) place: String,
    pub(super) description: String,
    /// Without one, the server is a local command.
    pub(super) url: Option<Text>,
    /// The command and its arguments.
    pub(super) words: Vec<Text>,
    pub(super) env: Vec<(String, Text)>,
    pub(super) headers: Vec<(String, Text)>,
    /// It needs a header of which even the name has to be asked for.
    pub(super) has_unknown_header: bool,
    /// Fields of our `oauth`.
    pub(super) oauth: Vec<(&'static str, Text)>,
    pub(super) scopes: Vec<String>,
    /// It was switched off there.
    pub(super) is_off: bool,
    /// Fields that may have restricted it and are not taken over. With any, it is switched off here.
    pub(super) held_by: Vec<String>,
    pub(super) disabled_tools: Vec<String>,
    pub(super) allowed_tools: Vec<String>,
    /// If there are any, only their members may use it.
    pub(super) groups: Vec<String>,
    pub(super) timeout_seconds: Option<u64>,
    pub(super) concurrency_max: Option<u64>,
    /// Set for a model provider.
    pub(super) models: Option<ModelProvider>,
}

/// A virtual server.
pub(super) struct Selection {
    pub(super) name: String,
    pub(super) place: String,
    pub(super) description: String,
    /// The place of a server, and the name of one of its tools.
    pub(super) tools: Vec<(String, String)>,
}

impl ImportedConfig {
    pub(super) fn leave(&mut self, place: impl Into<String>, why: impl Into<String>) {
        self.left.push((place.into(), why.into()));
    }

    pub(super) fn leave_rest(&mut self, fields: &mut Fields, why: &str) {
        fields.rest().into_iter().for_each(|(_, place, _)| self.leave(place, why));
    }

    /// Names a field without which the server might allow more than it did.
    pub(super) fn hold(&mut self, server: &mut Server, place: String, why: &str) {
        server.held_by.push(place.clone());
        self.leave(place, why);
    }

    /// Names the fields of a server that nobody took. Each holds the server, unless it is known to restrict nothing.
    pub(super) fn judge_rest(&mut self, server: &mut Server, fields: &mut Fields, harmless: &[&str]) {
        for (name, place, value) in fields.rest() {
            // An empty list of tools may allow none.
            let lists_tools = name.to_lowercase().ends_with("tools");
            if harmless.contains(&name.as_str()) || (is_blank(&value) && value != false && !lists_tools) {
                self.leave(place, NO_EQUAL);
            } else {
                self.hold(
                    server,
                    place,
                    "has no equivalent here, and may restrict the server or change what it does",
                );
            }
        }
    }

    pub(super) fn add(&mut self, place: &str, server: Result<Server, String>) {
        match server {
            Ok(server) => self.servers.push(server),
            Err(problem) => self.leave_server(place, &problem),
        }
    }

    pub(super) fn leave_server(&mut self, place: &str, problem: &str) {
        self.leave(place, format!("{SKIPPED}{problem}"));
    }
}

impl Server {
    pub(super) fn new(name: &str, place: &str) -> Self {
        Self { name: name.to_owned(), place: place.to_owned(), ..Self::default() }
    }

    /// Takes the executable from the field `command`, with `args` and `env`.
    pub(super) fn take_program(
        &mut self,
        from: &mut Fields,
        command: &str,
        dialect: Dialect,
    ) -> Result<(), String> {
        let program = match from.peek(command).is_some_and(serde_json::Value::is_array) {
            true => from.texts(command)?,
            false => Vec::from_iter(from.text(command)?),
        };
        program.first().ok_or("it has neither a URL nor a command")?;
        let words = program.into_iter().chain(from.texts("args")?);
        let env = if from.peek("env").is_some() { "env" } else { "environment" };
        self.words = words.map(|word| Text::read(&word, dialect)).collect();
        self.env =
            from.pairs(env)?.into_iter().map(|(name, text)| (name, Text::read(&text, dialect))).collect();
        Ok(())
    }

    pub(super) fn take_headers(
        &mut self,
        from: &mut Fields,
        field: &str,
        dialect: Dialect,
    ) -> Result<(), String> {
        for (name, value) in from.pairs(field)? {
            self.headers.push((name.trim().to_owned(), Text::read(value.trim(), dialect)));
        }
        Ok(())
    }

    pub(super) fn authorize(&mut self, value: Text) {
        self.headers.push(("Authorization".to_owned(), value));
    }

    /// Each person logs in at the server, through the gateway.
    pub(super) fn log_in(&mut self) {
        let what =
            "the address at which browsers reach the gateway, such as https://mcp.example.com".to_owned();
        let address = Text(vec![Piece::Asked { key: Some("gateway address".to_owned()), what }]);
        self.oauth.extend([("flow", Text::plain("login")), ("address", address)]);
    }
}

/// The value of `Authorization` for `USER:PASSWORD`.
pub(super) fn basic(pair: &str) -> Text {
    Text::plain(&format!("Basic {}", STANDARD.encode(pair)))
}
