//! The files of Claude, Cursor, VS Code and similar clients, which are one format with small differences.

use std::collections::BTreeMap;

use serde_json::Value;

use super::bridge;
use super::fields::{Fields, is_blank};
use super::found::{ImportedConfig, NO_EQUAL, NO_SERVER, Server};
use super::text::{Dialect, Piece, Text};

/// Fields of a server that restrict nothing. `env` is unused only with a URL, `headers` only with a command.
const HARMLESS: [&str; 16] = [
    "alwaysAllow",
    "alwaysLoad",
    "autoApprove",
    "dev",
    "env",
    "forward_headers",
    "gallery",
    "headers",
    "icon",
    "name",
    "note",
    "source",
    "timeout",
    "title",
    "trust",
    "version",
];
const REMOTE_TYPES: [&str; 4] = ["http", "remote", "sse", "streamablehttp"];
/// Windsurf and Gemini CLI have names of their own.
const URL_FIELDS: [&str; 3] = ["httpUrl", "url", "serverUrl"];
const PROGRAM_TYPES: [&str; 3] = ["stdio", "std", "local"];

struct Reader<'f> {
    dialect: Dialect,
    found: &'f mut ImportedConfig,
    /// The place of each server by its name and content: projects often repeat one.
    seen: BTreeMap<String, String>,
}

const GROUPS: [&str; 4] = ["mcpServers", "servers", "mcp.servers", "context_servers"];

pub(super) fn read(mut top: Fields, dialect: Dialect, found: &mut ImportedConfig) -> Result<(), String> {
    let mut reader = Reader { dialect, found, seen: BTreeMap::new() };
    // The `.mcp.json` of a plugin lists its servers at the top.
    let mut sections = GROUPS.iter().chain(&["mcp", "settings", "projects"]);
    if sections.all(|section| top.peek(section).is_none_or(is_server)) {
        for (name, place, value) in top.take_matching(is_server) {
            reader.entry(&name, &place, value, false);
        }
    }
    reader.section(top)
}

pub(super) fn is_server(value: &Value) -> bool {
    let has = |field: &str| value.get(field).is_some_and(Value::is_string);
    let has_command = has("command") || value.get("command").is_some_and(Value::is_array);
    // Claude Code's settings have a `statusLine` with a command, of the type `command`.
    (URL_FIELDS.into_iter().any(has) || has_command) && value.get("type").is_none_or(|kind| kind != "command")
}

impl Reader<'_> {
    fn section(&mut self, mut section: Fields) -> Result<(), String> {
        let off_place = section.at("disabledMcpServers");
        let mut off = section.texts("disabledMcpServers")?;
        let first = self.found.servers.len();
        for group in GROUPS {
            for (name, place, value) in section.object(group)?.rest() {
                let is_off = off.contains(&name);
                off.retain(|other| *other != name);
                self.entry(&name, &place, value, is_off);
            }
        }
        for name in off {
            self.found.leave(
                format!("{off_place}.{name}"),
                "disables, for one project, a server that is defined elsewhere",
            );
        }
        self.inputs(&mut section, first)?;
        // VS Code's settings and workspace files.
        for nested in ["settings", "mcp"] {
            if section.peek(nested).is_some_and(Value::is_object) {
                let mut inner = section.object(nested)?;
                // OpenCode lists its servers right there.
                for (name, place, value) in inner.take_matching(|value| nested == "mcp" && is_server(value)) {
                    self.entry(&name, &place, value, false);
                }
                self.section(inner)?;
            }
        }
        for (_, place, project) in section.object("projects")?.rest() {
            if project.get("mcpServers").is_none_or(is_blank) {
                self.found.leave(place, NO_SERVER);
            } else {
                self.section(Fields::of(place, project)?)?;
            }
        }
        self.found.leave_rest(&mut section, NO_SERVER);
        Ok(())
    }

    fn entry(&mut self, name: &str, place: &str, value: Value, is_off: bool) {
        let content = format!("{name:?} {is_off} {value}");
        if let Some(first) = self.seen.get(&content) {
            self.found.notes.push(format!("{place} is the same as {first}: they are one upstream"));
            return;
        }
        self.seen.insert(content, place.to_owned());
        let server = Fields::of(place.to_owned(), value).and_then(|fields| self.server(name, fields));
        self.found.add(place, server.map(|server| Server { is_off: is_off || server.is_off, ..server }));
    }

    fn server(&mut self, name: &str, mut fields: Fields) -> Result<Server, String> {
        let mut server = Server::new(name, &fields.place);
        let kind =
            if fields.peek("type").is_some() { fields.text("type")? } else { fields.text("transport")? };
        let kind = kind.map(|kind| kind.trim().to_lowercase().replace(['-', '_'], ""));
        let is_remote = match kind.as_deref() {
            None => fields.peek("command").is_none_or(is_blank),
            Some(kind) if REMOTE_TYPES.contains(&kind) => true,
            Some(kind) if PROGRAM_TYPES.contains(&kind) => false,
            Some(_) => return Err("its type is not one of stdio, http and sse".to_owned()),
        };
        server.description = fields.text("description")?.unwrap_or_default();
        server.is_off = (fields.flag("disabled")? == Some(true)) | (fields.flag("enabled")? == Some(false));
        server.disabled_tools = fields.texts("disabledTools")?;
        server.disabled_tools.extend(fields.texts("excludeTools")?);
        if fields.peek("tools").is_some_and(|tools| *tools == serde_json::json!(["*"])) {
            fields.take("tools");
        }
        if is_remote {
            let field = URL_FIELDS.into_iter().find(|name| fields.peek(name).is_some());
            let url = fields.text(field.unwrap_or("url"))?.ok_or("it has neither a URL nor a command")?;
            server.url = Some(Text::read(url.trim(), self.dialect));
            server.take_headers(&mut fields, "headers", self.dialect)?;
            if let Some(token) = fields.text("bearerToken")? {
                server.authorize(Text::read(&token, self.dialect).with_scheme("Bearer"));
            }
            self.login(&mut server, &mut fields)?;
        } else {
            server.take_program(&mut fields, "command", self.dialect)?;
            bridge::unwrap(&mut server, self.found)?;
        }
        if fields.peek("sandboxEnabled").is_some_and(is_blank) {
            fields.take("sandboxEnabled");
        }
        self.found.judge_rest(&mut server, &mut fields, &HARMLESS);
        Ok(server)
    }

    fn login(&mut self, server: &mut Server, fields: &mut Fields) -> Result<(), String> {
        let Some(field) =
            ["oauth", "auth"].into_iter().find(|name| fields.peek(name).is_some_and(Value::is_object))
        else {
            return Ok(());
        };
        let mut oauth = fields.object(field)?;
        if oauth.flag("enabled")? == Some(false) {
            return Ok(());
        }
        server.log_in();
        server.scopes = oauth.words("scopes")?;
        let why = "belongs to the client's own registration; the gateway registers itself, or takes oauth.client_id \
                   with oauth.issuer";
        self.found.leave_rest(&mut oauth, why);
        Ok(())
    }

    /// Puts the description of each input into the question for it, in the servers from `first` on.
    fn inputs(&mut self, section: &mut Fields, first: usize) -> Result<(), String> {
        let mut descriptions = BTreeMap::new();
        for (place, input) in section.list("inputs")? {
            let mut input = Fields::of(place, input)?;
            descriptions.extend(input.text("id")?.zip(input.text("description")?));
            // Every input is asked for as a hidden text.
            input.take("type");
            input.take("password");
            self.found.leave_rest(&mut input, NO_EQUAL);
        }
        for server in self.found.servers.iter_mut().skip(first) {
            let values = server.env.iter_mut().chain(&mut server.headers).map(|(_, text)| text);
            for piece in values.chain(&mut server.words).chain(&mut server.url).flat_map(|text| &mut text.0) {
                if let Piece::Asked { key: Some(key), what } = piece
                    && let Some(description) = descriptions.get(key)
                {
                    *what = format!("{what}: {description}");
                }
            }
        }
        Ok(())
    }
}
