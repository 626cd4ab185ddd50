//! An export of ContextForge: its gateways are upstreams here, its servers virtual servers. Secrets are encrypted in it,
//! so they are asked for. Source: ContextForge 1.1.

use serde_json::Value;

use super::fields::Fields;
use super::found::{ImportedConfig, NO_EQUAL, NO_SERVER, Selection, Server};
use super::text::Text;

/// Fields of a gateway that restrict nothing.
const HARMLESS: [&str; 4] = ["capabilities", "health_check", "passthrough_headers", "tags"];

pub(super) fn read(mut top: Fields, found: &mut ImportedConfig) -> Result<(), String> {
    let mut entities = top.object("entities")?;
    for (place, value) in entities.list("gateways")? {
        let place = named(place, &value);
        let server = Fields::of(place.clone(), value).and_then(|fields| gateway(fields, found));
        found.add(&place, server);
    }
    for (place, value) in entities.list("servers")? {
        let place = named(place, &value);
        match Fields::of(place.clone(), value).and_then(|fields| selection(fields, found)) {
            Ok(selection) => found.selections.push(selection),
            Err(problem) => found.leave_server(&place, &problem),
        }
    }
    for (place, value) in entities.list("tools")? {
        let why =
            "is a single request, not an MCP server: `ctl upstream add --openapi` creates tools from an API";
        found.leave(named(place, &value), why);
    }
    for group in ["prompts", "resources", "roots"] {
        for (place, value) in entities.list(group)? {
            found.leave(
                named(place, &value),
                "is hosted by ContextForge itself; here only upstreams provide these",
            );
        }
    }
    found.leave_rest(&mut entities, NO_SERVER);
    found.leave_rest(&mut top, NO_SERVER);
    if !found.servers.is_empty() {
        let note =
            "an export shows neither which tools of a gateway were disabled, nor its team, nor its OAuth";
        found.notes.push(note.to_owned());
    }
    Ok(())
}

fn named(place: String, value: &Value) -> String {
    match value.get("name").and_then(Value::as_str) {
        Some(name) => format!("{place}({name})"),
        None => place,
    }
}

fn gateway(mut fields: Fields, found: &mut ImportedConfig) -> Result<Server, String> {
    let mut server = Server::new(&fields.text("name")?.ok_or("it has no name")?, &fields.place);
    let mut url = Text::plain(fields.text("url")?.ok_or("it has no url")?.trim());
    server.description = fields.text("description")?.unwrap_or_default();
    server.is_off = fields.flag("is_active")? == Some(false);
    // The gateway finds out whether it is Streamable HTTP or HTTP+SSE.
    fields.take("transport");
    let has_secret = fields.text("auth_value")?.is_some();
    match fields.text("auth_type")?.as_deref() {
        None | Some("none") if !has_secret => {}
        Some("bearer") => {
            server.authorize(Text::asked("the token, which is encrypted there").with_scheme("Bearer"))
        }
        Some("basic") => {
            server.authorize(
                Text::asked("USER:PASSWORD in Base64, which is encrypted there").with_scheme("Basic"),
            );
        }
        Some("authheaders" | "headers") => {
            server.has_unknown_header = true;
            found.notes.push(format!(
                "{}: only one header is prompted for; add any others that it had",
                server.place
            ));
        }
        Some("query_param") if fields.peek("auth_query_params").is_some() => {
            for (name, _, _) in fields.object("auth_query_params")?.rest() {
                url.push_plain(&format!("{}{name}=", if url.shape().contains('?') { '&' } else { '?' }));
                url = url.then(Text::asked(format!("the parameter {name}, which is encrypted there")));
            }
        }
        _ => found.hold(
            &mut server,
            fields.at("auth_type"),
            "is an authentication method that the export does not describe",
        ),
    }
    server.url = Some(url);
    found.judge_rest(&mut server, &mut fields, &HARMLESS);
    Ok(server)
}

fn selection(mut fields: Fields, found: &mut ImportedConfig) -> Result<Selection, String> {
    let name = fields.text("name")?.ok_or("it has no name")?;
    if fields.flag("is_active")? == Some(false) {
        return Err("it is disabled, and virtual servers cannot be disabled".to_owned());
    }
    let description = fields.text("description")?.unwrap_or_default();
    let mut tools = Vec::new();
    // A tool is named by its gateway and itself, both in lower case with `-` for everything else.
    for tool in fields.texts("tool_ids")? {
        let own = |server: &Server| {
            let own = tool.strip_prefix(&slug(&server.name))?.strip_prefix('-')?;
            (slug(own) == own).then(|| (server.place.clone(), own.to_owned()))
        };
        let owners: Vec<(String, String)> = found.servers.iter().filter_map(own).collect();
        let [(place, own)] = owners.as_slice() else {
            found.leave(
                fields.at(&format!("tool_ids.{tool}")),
                "does not identify which gateway's tool it is",
            );
            continue;
        };
        tools.push((place.clone(), own.clone()));
        tools.extend(own.contains('-').then(|| (place.clone(), own.replace('-', "_"))));
    }
    if !tools.is_empty() {
        let note = "the export spells tools in lower case with `-`; compare the items with the upstreams' real names";
        found.notes.push(format!("{}: {note}", fields.place));
    }
    found.leave_rest(&mut fields, NO_EQUAL);
    Ok(Selection { name, place: fields.place, description, tools })
}

fn slug(name: &str) -> String {
    let name = name.to_lowercase().replace('\'', "");
    name.split(|c: char| !c.is_alphanumeric()).filter(|word| !word.is_empty()).collect::<Vec<_>>().join("-")
}
