//! Finds the tools that the provider would run. A type that is not known to run in the client counts as one.

use super::RequestError;
use super::fields::Fields;
use super::input::{Input, STORED};
use super::tool_calls::CallLimit;
use crate::json::Cursor;
use crate::{Dialect, Endpoint};

pub const WEB_SEARCH: &str = "web_search";
pub const WEB_FETCH: &str = "web_fetch";
/// Later versions may run code over their results.
const PLAIN_WEB_TOOLS: &[&str] = &[WEB_SEARCH, WEB_FETCH, "web_search_20250305", "web_fetch_20250910"];
const PROVIDER_TOOLS_MAX: usize = 16;
const TYPE_BYTES_MAX: usize = 48;

const NESTED: &[&str] = &["tools", "definition", "add", "replace"];
const PLAIN: &[&str] = &[
    "type",
    "name",
    "function",
    "remove",
    "cache_control",
    "max_uses",
    "defer_loading",
    "execution",
    "environment",
    "container",
    "container_id",
];
/// The caller's own tools, and wrappers of other tools.
const CALLER_DEFINED: &[&str] = &["function", "custom", "namespace", "tool_definition", "tool_reference"];
/// Types of `tool_choice` that are not types of tools.
const CHOICE_MODES: &[&str] = &["auto", "any", "none", "required", "tool", "allowed_tools"];
/// Tools that the vendor defines and the client runs.
const OPENAI_BUILT_IN: &[&str] = &["apply_patch", "computer", "computer_use", "local_shell"];
const ANTHROPIC_BUILT_IN: &[&str] =
    &["bash", "browser_toolset", "computer", "computer_toolset", "memory", "text_editor", "wait"];

impl Input {
    /// Consumes a tool or a list of tools.
    pub fn tools(&mut self, cursor: &mut Cursor<'_>) -> Result<(), RequestError> {
        match cursor.peek() {
            Some(b'[') => cursor.array(|cursor| self.tools(cursor)),
            Some(b'{') => self.tool(cursor),
            Some(b'n') => Ok(cursor.skip()?),
            _ => Err(RequestError::expected("tools", "a list of objects")),
        }
    }

    /// Adds the tools that top-level fields turn on.
    pub fn implied_tools(&mut self, request: &Fields<'_>) -> Result<(), RequestError> {
        for (field, tool) in [("mcp_servers", "mcp"), ("web_search_options", WEB_SEARCH)] {
            if request.any_set(&[field]).is_some() {
                self.add_provider_tool(tool)?;
            }
        }
        self.chosen_tools(request)
    }

    /// A provider may run a tool that only `tool_choice` names.
    fn chosen_tools(&mut self, request: &Fields<'_>) -> Result<(), RequestError> {
        let Some(value) = request.get("tool_choice").filter(|value| value.unquoted().is_none()) else {
            return Ok(());
        };
        let Some(choice) = request.object("tool_choice", &["type", "tools", "allowed_tools"])? else {
            return Ok(());
        };
        let is_mode = choice.get("type").is_none_or(|kind| CHOICE_MODES.iter().any(|mode| kind.is(mode)));
        let named = if is_mode { choice.get("tools") } else { Some(value) };
        let allowed = choice.object("allowed_tools", &["tools"])?.and_then(|allowed| allowed.get("tools"));
        named.into_iter().chain(allowed).try_for_each(|tools| self.tools(&mut tools.cursor()))
    }

    fn tool(&mut self, cursor: &mut Cursor<'_>) -> Result<(), RequestError> {
        let tool = Fields::read(cursor, &[PLAIN, NESTED, STORED], |cursor, name| {
            if NESTED.contains(&name) { self.tools(cursor) } else { Ok(cursor.skip()?) }
        })?;
        self.size.has_tools = true;
        if tool.any_set(&["defer_loading"]).is_some() {
            self.size.deferred_tool_bytes += tool.bytes();
        }
        self.cache_options(&tool)?;
        self.check_stored(&tool)?;
        let Some(written) = tool.text("type", TYPE_BYTES_MAX)? else {
            let is_known =
                ["name", "function", "add", "replace", "remove"].iter().any(|name| tool.get(name).is_some());
            return if is_known { Ok(()) } else { self.add_provider_tool("unknown") };
        };
        if CALLER_DEFINED.contains(&written.as_str()) {
            return Ok(());
        }
        if self.runs_in_client(unversioned(&written), &tool)? {
            self.size.built_in_tools += 1;
            return Ok(());
        }
        let name = written.to_ascii_lowercase().replace(|c: char| !c.is_ascii_alphanumeric(), "_");
        match unversioned(&name) {
            // They call a second model, which has other prices and was not authorized.
            kind @ ("advisor" | "image_generation") => {
                Err(RequestError::unmetered(&format!("the tool `{kind}`")))
            }
            kind @ "file_search" => Err(RequestError::stored(kind)),
            kind if kind.starts_with("mcp_") => self.add_provider_tool("mcp"),
            kind @ (WEB_SEARCH | WEB_FETCH) if self.endpoint == Endpoint::Messages => {
                let limit = CallLimit::read(&tool, "max_uses", kind == WEB_SEARCH)?;
                if self.call_limits.iter().any(|other| other.limits_searches == limit.limits_searches) {
                    let kind = kind.replace('_', " ");
                    return Err(RequestError::Ambiguous(format!("There are two {kind} tools. Send one.")));
                }
                self.call_limits.push(limit);
                self.filters_results |= !PLAIN_WEB_TOOLS.contains(&name.as_str());
                self.add_provider_tool(kind)
            }
            kind @ ("code_interpreter" | "shell") => {
                self.container_gb = self.container_gb.max(container_gb(&tool)?);
                self.add_provider_tool(kind)
            }
            kind => self.add_provider_tool(kind),
        }
    }

    /// Refuses a tool that names stored files or skills, and notes an existing container.
    fn check_stored(&mut self, tool: &Fields<'_>) -> Result<(), RequestError> {
        self.items.container(tool, "container_id")?;
        if tool.get("container").is_some_and(|container| !container.is_object()) {
            self.items.container(tool, "container")?;
        }
        let mut stored = tool.any_set(STORED);
        for name in ["container", "environment"] {
            if tool.get(name).is_some_and(|value| value.is_object())
                && let Some(place) = tool.object(name, &["type", "container_id", "file_ids", "skills"])?
                && !place.has("type", "local")
            {
                self.items.container(&place, "container_id")?;
                stored = stored.or(place.any_set(&["file_ids", "skills"]));
            }
        }
        stored.map_or(Ok(()), |name| Err(RequestError::stored(name)))
    }

    fn runs_in_client(&self, kind: &str, tool: &Fields<'_>) -> Result<bool, RequestError> {
        Ok(match (self.endpoint.dialect(), kind) {
            (Dialect::OpenAi, "shell") => {
                tool.object("environment", &["type"])?.is_none_or(|place| place.has("type", "local"))
            }
            (Dialect::OpenAi, "tool_search") => tool.has("execution", "client"),
            (Dialect::OpenAi, _) => OPENAI_BUILT_IN.contains(&kind),
            (Dialect::Anthropic, _) => ANTHROPIC_BUILT_IN.contains(&kind),
        })
    }

    fn add_provider_tool(&mut self, kind: &str) -> Result<(), RequestError> {
        self.provider_tools.insert(kind.to_owned());
        if self.provider_tools.len() > PROVIDER_TOOLS_MAX {
            let form = format!("limited to {PROVIDER_TOOLS_MAX} types that the provider runs");
            return Err(RequestError::expected("tools", &form));
        }
        Ok(())
    }
}

/// Returns the memory of a tool's container, to which its fee is proportional.
fn container_gb(tool: &Fields<'_>) -> Result<u64, RequestError> {
    let mut most = 1;
    for name in ["container", "environment"] {
        if tool.get(name).is_some_and(|value| value.is_object())
            && let Some(place) = tool.object(name, &["memory_limit"])?
            && let Some(limit) = place.text("memory_limit", TYPE_BYTES_MAX)?
        {
            let gb = limit.strip_suffix('g').and_then(|gb| gb.parse::<u16>().ok());
            most = most.max(gb.ok_or_else(|| RequestError::expected("memory_limit", "a size such as 4g"))?);
        }
    }
    Ok(most.into())
}

/// Removes endings such as `_20250305` and `_preview_2025_03_11`.
fn unversioned(mut kind: &str) -> &str {
    while let Some((start, end)) = kind.rsplit_once('_')
        && !start.is_empty()
        && (end == "preview" || end.bytes().all(|byte| byte.is_ascii_digit()))
    {
        kind = start;
    }
    kind
}
