//! Fetches the lists of one upstream page by page, and renames their items for clients.

use std::collections::BTreeSet;
use std::sync::atomic::AtomicBool;
use std::sync::{Arc, OnceLock};

use only1mcp_domain::decide::{Hints, ambiguity};
use only1mcp_domain::ids::{RecordId, UpstreamId};
use only1mcp_domain::model::{ObservedTool, PinKind};
use only1mcp_inspection::{Schema, SchemaGap};
use serde_json::value::RawValue;

use super::headers::Mirrored;
use crate::config::Config;
use crate::json::{RawObject, string};
use crate::protocol::apps::AppRole;
use crate::protocol::{expose_link, expose_name, older, schema, web_address};
use crate::upstream::{Connection, UpstreamError};

/// The most pages that are fetched for one list.
pub(crate) const PAGES_MAX: usize = 1_000;
/// The most left-out items of one list that are named. Of further ones only the number is reported.
const NAMED_MAX: usize = 32;
/// The same for an HTTP API, whose document an operator has chosen.
const OPERATIONS_NAMED_MAX: usize = 2_000;
/// The longest name of a left-out item that is shown in full.
const NAME_CHARS_MAX: usize = 64;

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub(crate) enum ListKind {
    Tools,
    Prompts,
    Resources,
    Templates,
    Skills,
}

impl ListKind {
    pub(crate) const ALL: [Self; 5] =
        [Self::Tools, Self::Prompts, Self::Resources, Self::Templates, Self::Skills];
    /// The kinds whose changes are announced. Templates and skills change with resources.
    pub(crate) const ANNOUNCED: [Self; 3] = [Self::Tools, Self::Prompts, Self::Resources];

    pub(crate) fn method(self) -> &'static str {
        match self {
            Self::Tools => "tools/list",
            Self::Prompts => "prompts/list",
            Self::Resources => "resources/list",
            Self::Templates => "resources/templates/list",
            Self::Skills => "skills/list",
        }
    }

    pub(crate) fn of_method(method: &str) -> Option<Self> {
        Self::ALL.into_iter().find(|kind| kind.method() == method)
    }

    /// Returns the name of the result's member that holds the items.
    pub(crate) fn member(self) -> &'static str {
        match self {
            Self::Tools => "tools",
            Self::Prompts => "prompts",
            Self::Resources => "resources",
            Self::Templates => "resourceTemplates",
            Self::Skills => "skills",
        }
    }

    /// Returns the notification that announces a changed list of this kind.
    pub(crate) fn changed_method(self) -> String {
        let announced = if matches!(self, Self::Templates | Self::Skills) { Self::Resources } else { self };
        format!("notifications/{}/list_changed", announced.member())
    }

    /// Returns the kinds of lists that have changed according to `notification`.
    pub(crate) fn changed_by(notification: &str) -> &'static [Self] {
        match notification {
            "notifications/tools/list_changed" => &[Self::Tools],
            "notifications/prompts/list_changed" => &[Self::Prompts],
            "notifications/resources/list_changed" => &[Self::Resources, Self::Templates, Self::Skills],
            _ => &[],
        }
    }

    /// Returns the kind of the pins of such items; `None` if they are never pinned.
    pub(crate) fn pin_kind(self) -> Option<PinKind> {
        match self {
            Self::Tools => Some(PinKind::Tool),
            Self::Prompts => Some(PinKind::Prompt),
            Self::Resources | Self::Templates | Self::Skills => None,
        }
    }

    /// Returns the word for one item.
    fn noun(self) -> &'static str {
        match self {
            Self::Tools => "tool",
            Self::Prompts => "prompt",
            Self::Resources => "resource",
            Self::Templates => "resource template",
            Self::Skills => "skill",
        }
    }

    /// Returns the name of the member by which policy identifies an item. For resources it is their URI.
    pub(crate) fn name_member(self) -> &'static str {
        match self {
            Self::Tools | Self::Prompts => "name",
            Self::Resources | Self::Skills => "uri",
            Self::Templates => "uriTemplate",
        }
    }
}

/// A tool, prompt, resource or template in the form that clients get, or a skill with the upstream's own URIs.
#[derive(Clone, Debug)]
pub(crate) struct Item {
    /// Its name or URI at the upstream.
    pub(crate) own_name: String,
    /// The name that policy uses: `upstream__name`.
    pub(crate) item: String,
    pub(crate) raw: Box<RawValue>,
    /// Its `_meta` at the upstream, if that names resources.
    pub(crate) own_meta: Option<Box<RawValue>>,
    /// If clients get it as a web address: that address, up to the first expression of a template.
    pub(crate) web_start: Option<String>,
    /// The gateway added it. The upstream has no such tool.
    pub(crate) is_decoy: bool,
    /// What is compared with its pin.
    pub(crate) seen: OnceLock<ObservedTool>,
    /// The id of its pin, which takes a hash to compute.
    pub(crate) pin_id: OnceLock<RecordId>,
    /// What clients get instead of `raw` if it is suspicious and has no pin.
    pub(crate) marked: OnceLock<Option<Box<RawValue>>>,
    needs_adapting: OnceLock<bool>,
    needs_task: OnceLock<bool>,
    mirrored: OnceLock<Vec<Mirrored>>,
    hints: OnceLock<Hints>,
    app_role: OnceLock<AppRole>,
    input_schema: OnceLock<Option<Arc<Schema>>>,
}

/// One upstream's list of one kind.
#[derive(Default, Debug)]
pub(crate) struct Listed {
    pub(crate) items: Vec<Item>,
    /// Items that cannot be made valid, each with the reason. Clients do not get them.
    pub(crate) left_out: Vec<String>,
    /// What differs from the pins was reported.
    pub(crate) is_reviewed: AtomicBool,
    /// Keeps equal lists of tools and of prompts apart, because each is compared with its own pins.
    pub(crate) pin_kind: Option<PinKind>,
    pub(crate) schema_gaps: OnceLock<Vec<SchemaGap>>,
}

impl Item {
    /// The annotations of a tool.
    pub(crate) fn hints(&self) -> Hints {
        *self.hints.get_or_init(|| Hints::of_definition(self.raw.get()))
    }

    /// `None` if the tool declares none.
    pub(crate) fn input_schema(&self) -> Option<Arc<Schema>> {
        let read = || Some(Arc::new(Schema::new(RawObject::of(&self.raw)?.source("inputSchema")?)));
        self.input_schema.get_or_init(read).clone()
    }

    /// Whether clients before 2026-07-28 need the tool in another form.
    pub(crate) fn needs_adapting(&self) -> bool {
        *self.needs_adapting.get_or_init(|| older::adapt_tool(&self.raw).is_some())
    }

    /// Whether the tool runs only as a task of 2025-11-25.
    pub(crate) fn needs_task(&self) -> bool {
        let support = || RawObject::of(&self.raw)?.object("execution")?.text("taskSupport");
        *self.needs_task.get_or_init(|| support().is_some_and(|support| support == "required"))
    }

    /// The tool's arguments that clients of 2026-07-28 repeat in headers.
    pub(crate) fn mirrored(&self) -> &[Mirrored] {
        self.mirrored.get_or_init(|| super::headers::of_tool(&self.raw).unwrap_or_default())
    }

    pub(crate) fn app_role(&self) -> AppRole {
        *self.app_role.get_or_init(|| AppRole::of(&self.raw))
    }

    /// The result is the same for all clients, because pins are made from it.
    /// Errors: why no client can get the item.
    pub(crate) fn expose(kind: ListKind, upstream: &UpstreamId, element: &RawValue) -> Result<Self, String> {
        let mut object = RawObject::of(element).ok_or("it is not an object with distinct members")?;
        let member = kind.name_member();
        let own_name = object.text(member).ok_or_else(|| format!("{member} is missing or not a string"))?;
        schema::fit_item(kind, &mut object)?;
        let item = expose_name(upstream, &own_name);
        if let Some(why) = ambiguity(&item) {
            return Err(why.to_owned());
        }
        if let Some(name) = object.text("name") {
            object.set("name", string(&expose_name(upstream, &name)));
        }
        if matches!(kind, ListKind::Resources | ListKind::Templates) {
            super::apps::remove_hashed_domain(&mut object);
        }
        let own_meta = object
            .get("_meta")
            .map(ToOwned::to_owned)
            .filter(|_| super::links::expose_meta(upstream, &mut object));
        let mut web_start = None;
        if matches!(kind, ListKind::Resources | ListKind::Templates) {
            object.set(member, string(&expose_link(upstream, &own_name)));
            web_start = web_address(&own_name).and_then(|_| web_address(own_name.split('{').next()?));
        }
        Ok(Self {
            item,
            web_start,
            own_name,
            raw: object.to_raw(),
            own_meta,
            is_decoy: false,
            seen: OnceLock::new(),
            pin_id: OnceLock::new(),
            marked: OnceLock::new(),
            needs_adapting: OnceLock::new(),
            needs_task: OnceLock::new(),
            mirrored: OnceLock::new(),
            hints: OnceLock::new(),
            app_role: OnceLock::new(),
            input_schema: OnceLock::new(),
        })
    }
}

impl Listed {
    /// The schemas of its tools that cannot be fully checked.
    pub(crate) fn schema_gaps(&self) -> &[SchemaGap] {
        let tools = self.items.iter().map(|tool| (tool.item.as_str(), tool.raw.get()));
        self.schema_gaps.get_or_init(|| SchemaGap::find(tools))
    }

    fn take(&mut self, kind: ListKind, upstream: &UpstreamId, element: &RawValue, ordinal: usize) {
        match Item::expose(kind, upstream, &crate::json::well_formed(element)) {
            Ok(item) => self.items.push(item),
            Err(why) => {
                let object = RawObject::of(element);
                let name =
                    object.and_then(|object| object.text("name").or_else(|| object.text(kind.name_member())));
                let name = match name {
                    Some(name) => format!("{:?}", name.chars().take(NAME_CHARS_MAX).collect::<String>()),
                    None => format!("number {ordinal}"),
                };
                self.left_out.push(format!("{} {name}: {why}", kind.noun()));
            }
        }
    }

    fn shorten_left_out(&mut self, named_max: usize) {
        let more = self.left_out.len().saturating_sub(named_max);
        if more > 0 {
            self.left_out.truncate(named_max);
            self.left_out.push(format!("and {more} more"));
        }
    }
}

/// An empty cursor is valid, but some servers send one on their last page, and refuse it.
pub(crate) fn is_end_of_list(cursor: Option<&str>, error: &UpstreamError) -> bool {
    cursor == Some("")
        && matches!(error, UpstreamError::Refused { .. } | UpstreamError::Status { status: 400, .. })
}

/// Returns all items of one kind, from the connection's cache or from the upstream. Items that cannot be made valid are
/// left out and recorded in the upstream's state.
/// A list ends where a cursor or a page repeats, or where the upstream refuses its own empty cursor.
/// Errors: those of the upstream, and a list that never ends or is too long.
pub(crate) async fn fetch(
    connection: &Connection,
    kind: ListKind,
    config: &Config,
) -> Result<Arc<Listed>, UpstreamError> {
    if !connection.offers(kind) {
        return Ok(connection.keep_list(kind, Listed::default()));
    }
    if let Some(list) = connection.cached_list(kind, config) {
        return Ok(list);
    }
    let (mut list, mut cursor, mut seen) = (Listed::default(), None::<String>, BTreeSet::new());
    let mut earlier: BTreeSet<String> = BTreeSet::new();
    let endless = UpstreamError::Protocol { why: "its list does not end" };
    loop {
        let params = RawObject::default();
        let params = match &cursor {
            Some(cursor) => params.with("cursor", string(cursor)),
            None => params,
        };
        let page = match connection.ask(kind.method(), params.to_raw()).await {
            // Some upstreams offer resources but no templates. The list is then empty.
            Err(UpstreamError::Refused { code: -32601, .. }) => break,
            Err(error) if is_end_of_list(cursor.as_deref(), &error) => break,
            page => page?,
        };
        let broken = UpstreamError::Protocol { why: "its answer to a list request has no list" };
        let (items_before, left_out_before) = (list.items.len(), list.left_out.len());
        for element in page.array(kind.member()).ok_or(broken)? {
            let ordinal = list.items.len() + list.left_out.len() + 1;
            list.take(kind, &connection.upstream.id, &element, ordinal);
        }
        // A server that ignores the cursor sends the same items again.
        let repeated = list.items.extract_if(items_before.., |item| earlier.contains(&item.own_name)).count();
        if repeated > 0 && list.items.len() == items_before {
            list.left_out.truncate(left_out_before);
            break;
        }
        if list.items.len() + list.left_out.len() > config.list_items_max {
            return Err(UpstreamError::Protocol { why: "its list is too long" });
        }
        cursor = page.text("nextCursor");
        match &cursor {
            None => break,
            Some(next) if !seen.insert(next.clone()) => break,
            Some(_) if seen.len() >= PAGES_MAX => return Err(endless),
            Some(_) => earlier.extend(list.items.iter().skip(items_before).map(|item| item.own_name.clone())),
        }
    }
    if kind == ListKind::Tools {
        connection.leave_out_tools(&mut list);
    }
    list.shorten_left_out(if connection.upstream.handling.openapi.is_empty() {
        NAMED_MAX
    } else {
        OPERATIONS_NAMED_MAX
    });
    Ok(connection.keep_list(kind, list))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_of_left_out_items_are_bounded() {
        let named = |count: usize, chars: usize| {
            let (mut list, id) = (Listed::default(), UpstreamId::new("up").unwrap());
            let element = crate::json::raw(&serde_json::json!({"name": "n".repeat(chars)}));
            (1..=count).for_each(|ordinal| list.take(ListKind::Tools, &id, &element, ordinal));
            list.shorten_left_out(NAMED_MAX);
            list.left_out
        };
        assert_eq!(named(NAMED_MAX, 1).len(), NAMED_MAX);
        assert_eq!(named(NAMED_MAX + 2, 1).last().unwrap(), "and 2 more");
        assert_eq!(named(1, NAME_CHARS_MAX), named(1, NAME_CHARS_MAX + 1));
        assert_ne!(named(1, NAME_CHARS_MAX), named(1, NAME_CHARS_MAX - 1));
    }
}
