//! Two tools in place of a long list: one finds the others, and one calls them. That is unwrapped before anything else reads
//! the request, so it is decided, limited, priced and recorded as the call that it stands for.

use std::borrow::Cow;
use std::cmp::Reverse;
use std::sync::Arc;

use foldhash::HashMap;
use only1mcp_domain::ids::TenantId;
use only1mcp_mcp_protocol::json::{Message, RawObject, raw, string, tool_text};
use only1mcp_mcp_protocol::{ListKind, WRAPPED};
use parking_lot::Mutex;
use serde_json::json;
use serde_json::value::RawValue;

use crate::catalog::Catalog;
use crate::catalog::lists::{Gathered, Shown};
use crate::ports::CallerInfo;
use crate::request::Sender;

pub(crate) const FIND_TOOLS: &str = "find_tools";
pub(crate) const CALL_TOOL: &str = "call_tool";

const FOUND_DEFAULT: u64 = 8;
const FOUND_MAX: u64 = 50;
const QUERY_WORDS_MAX: usize = 16;
/// How much of a text is searched.
const TEXT_CHARS_MAX: usize = 2_048;
/// How much more a word counts in a name than in a description.
const NAME_WEIGHT: u32 = 3;
const COUNTED_PER_TENANT_MAX: usize = 4_096;

/// The successful calls of each tool on this node.
#[derive(Default)]
pub(crate) struct ToolUsage(Mutex<HashMap<TenantId, HashMap<String, u64>>>);

impl ToolUsage {
    pub(crate) fn count(&self, tenant: &TenantId, item: &str) {
        let mut all = self.0.lock();
        let counts = all.entry(tenant.clone()).or_default();
        if let Some(count) = counts.get_mut(item) {
            *count += 1;
        } else if counts.len() < COUNTED_PER_TENANT_MAX {
            counts.insert(item.to_owned(), 1);
        }
    }

    fn of(&self, tenant: &TenantId, tool: &Shown<'_>) -> u64 {
        tool.item.and_then(|item| self.0.lock().get(tenant)?.get(item).copied()).unwrap_or(0)
    }
}

impl Catalog {
    /// Returns `tools_max` and `most_used`, if there is a search at the caller's address.
    fn search_of(&self, caller: &CallerInfo) -> Option<(u32, u32)> {
        let own = caller.server.as_ref().map(|server| (server.tools_max, server.most_used));
        let common = self.cluster.state().catalog(&caller.tenant).map(|one| (one.tools_max, one.most_used));
        own.into_iter().chain(common).find(|(tools_max, _)| *tools_max > 0)
    }

    pub(crate) fn is_own_tool(
        &self,
        caller: &CallerInfo,
        method: &str,
        params: &RawObject,
        tool: &str,
    ) -> bool {
        params.source("name").is_some_and(|name| name.trim_matches('"') == tool)
            && method == "tools/call"
            && self.search_of(caller).is_some()
    }

    /// Turns a request for `call_tool` into one for the tool that it names. Returns whether it was one.
    pub(crate) fn unwrap_call(&self, caller: &CallerInfo, message: &mut Message) -> bool {
        let unwrapped = || {
            let params = message
                .object
                .inner("params")
                .filter(|params| self.is_own_tool(caller, message.method(), params, CALL_TOOL))?;
            let named = params.object("arguments")?;
            let arguments =
                named.get("arguments").map_or_else(|| RawObject::default().to_raw(), ToOwned::to_owned);
            let params =
                params.clone().with("name", string(&named.text("name")?)).with("arguments", arguments);
            Some(params.with(WRAPPED, raw(&true)))
        };
        unwrapped().map(|params| message.object.read_as("params", params)).is_some()
    }

    /// Returns the short list for a caller that would see too many tools.
    pub(crate) fn search_in_place_of<'g>(
        &'g self,
        caller: &'g CallerInfo,
        gathered: &'g Gathered,
        hosts_apps: bool,
    ) -> Option<Vec<Cow<'g, RawValue>>> {
        let (tools_max, most_used) = self.search_of(caller)?;
        let all = self.shown(caller, ListKind::Tools, gathered);
        let all: Vec<_> = all.filter(|tool| hosts_apps || tool.app_role().is_for_model).collect();
        let count = all.iter().filter(|tool| tool.app_role().is_for_model).count();
        if count <= tools_max as usize {
            return None;
        }
        // A host shows an app, and lets it call a tool, only by the definitions in its list.
        let (of_apps, mut tools): (Vec<_>, Vec<_>) = all
            .into_iter()
            .partition(|tool| hosts_apps && (tool.app_role().has_app || !tool.app_role().is_for_model));
        tools.sort_by_cached_key(|tool| Reverse(self.uses.of(&caller.tenant, tool)));
        tools.truncate(most_used as usize);
        tools.extend(of_apps);
        // Models cache their context, so the order does not follow every call.
        tools.sort_by_key(|tool| tool.item);
        self.count_definitions(caller, tools.iter());
        let find = json!({
            "name": FIND_TOOLS,
            "description": format!("Searches {count} tools by keywords, and returns the best with their input schemas."),
            "inputSchema": {"type": "object", "required": ["query"], "properties": {
                "query": {"type": "string", "description": "Words of a tool's name or description"},
                "limit": {"type": "integer", "minimum": 1, "maximum": FOUND_MAX, "default": FOUND_DEFAULT},
            }},
            "annotations": {"readOnlyHint": true, "openWorldHint": false},
        });
        let call = json!({
            "name": CALL_TOOL,
            "description": "Calls a tool that find_tools has found.",
            "inputSchema": {"type": "object", "required": ["name"], "properties": {
                "name": {"type": "string"},
                "arguments": {"type": "object", "additionalProperties": true, "description": "As its input schema says"},
            }},
        });
        Some(
            [find, call]
                .iter()
                .map(|tool| Cow::Owned(raw(tool)))
                .chain(tools.into_iter().map(|tool| tool.raw))
                .collect(),
        )
    }

    pub(crate) async fn find_tools(self: &Arc<Self>, sender: &Sender, params: &RawObject) -> Box<RawValue> {
        let (caller, arguments) = (&*sender.caller, params.object("arguments").unwrap_or_default());
        let Some(query) = arguments.text("query") else {
            return tool_text("give some keywords as query", true);
        };
        let limit = arguments.sorted("limit").as_u64().unwrap_or(FOUND_DEFAULT).clamp(1, FOUND_MAX);
        let gathered = self.gather(caller, sender.session.as_ref(), ListKind::Tools, None).await;
        let may_use = |tool: &Shown<'_>| tool.item.is_none_or(|item| self.policy.may_call(caller, item));
        let usable: Vec<_> = self
            .shown(caller, ListKind::Tools, &gathered)
            .filter(|tool| tool.app_role().is_for_model && may_use(tool))
            .collect();
        let tools = usable.iter().map(|tool| tool.raw.clone().into_owned()).collect();
        let mut found = tokio::task::spawn_blocking(move || ranked(&query, tools)).await.unwrap_or_default();
        let matches = raw(&found.len());
        found.truncate(usize::try_from(limit).unwrap_or(1));
        self.count_definitions(
            caller,
            usable.iter().filter(|tool| found.iter().any(|one| one.get() == tool.raw.get())),
        );
        tool_text(
            RawObject::default().with("matches", matches).with("tools", raw(&found)).to_raw().get(),
            false,
        )
    }
}

/// Returns the tools in which words of the query begin a word, best first. A word counts the more, the fewer tools have it.
fn ranked(query: &str, tools: Vec<Box<RawValue>>) -> Vec<Box<RawValue>> {
    let query = words(query);
    let wanted: Vec<String> = query.split_whitespace().take(QUERY_WORDS_MAX).map(stem).collect();
    let read = |tool: &RawValue| {
        let tool = RawObject::of(tool).unwrap_or_default();
        let [name, title, description] =
            ["name", "title", "description"].map(|member| words(&tool.text(member).unwrap_or_default()));
        (name + &title, description)
    };
    let mut scored: Vec<_> =
        tools.into_iter().map(|tool| (u32::from(wanted.is_empty()), read(&tool), tool)).collect();
    for word in &wanted {
        let hits = |(name, description): &(String, String)| {
            NAME_WEIGHT * u32::from(name.contains(word)) + u32::from(description.contains(word))
        };
        let having = scored.iter().filter(|(_, texts, _)| hits(texts) > 0).count();
        let rarity = (2 * scored.len()).checked_div(having).map_or(0, usize::ilog2);
        scored.iter_mut().for_each(|(score, texts, _)| *score += rarity * hits(texts));
    }
    scored.retain(|(score, ..)| *score > 0);
    scored.sort_by_key(|(score, (name, _), _)| (Reverse(*score), name.len()));
    scored.into_iter().map(|(.., tool)| tool).collect()
}

/// Returns the words in lower case with spaces around them. One in camelCase stands there whole, and in parts.
fn words(text: &str) -> String {
    let (mut whole, mut parts, mut last) = (" ".to_owned(), " ".to_owned(), ' ');
    for c in text.chars().take(TEXT_CHARS_MAX).map(|c| if c.is_alphanumeric() { c } else { ' ' }) {
        parts.extend((c.is_uppercase() && last.is_lowercase()).then_some(' '));
        parts.extend(c.to_lowercase());
        whole.extend(c.to_lowercase());
        last = c;
    }
    if whole == parts { whole + " " } else { whole + &parts + " " }
}

/// Returns what is searched for. Short words must be whole, and scripts without spaces match anywhere.
fn stem(word: &str) -> String {
    let stem = ["ing", "ies", "es", "ed", "s", "e", "y"].iter().find_map(|end| {
        word.strip_suffix(end).filter(|stem| stem.len() > 3 || (*end == "s" && stem.len() > 2))
    });
    match word.len() {
        _ if !word.is_ascii() => word.to_owned(),
        ..3 => format!(" {word} "),
        _ => format!(" {}", stem.unwrap_or(word)),
    }
}
