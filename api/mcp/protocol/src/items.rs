//! The items of one upstream's lists, renamed for clients.

use std::sync::atomic::AtomicBool;
use std::sync::{Arc, OnceLock};

use only1mcp_domain::decide::{Hints, ambiguity};
use only1mcp_domain::ids::{RecordId, UpstreamId};
use only1mcp_domain::model::{ObservedTool, PinKind};
use only1mcp_inspection::{Schema, SchemaGap};
use serde_json::value::RawValue;

use crate::apps::{AppRole, remove_hashed_domain};
use crate::headers;
use crate::headers::Mirrored;
use crate::json::{RawObject, string, well_formed};
use crate::links::expose_meta;
use crate::list_kind::ListKind;
use crate::names::{expose_link, expose_name, web_address};
use crate::older;
use crate::schema;

/// The most left-out items of one list that are named. Of further ones only the number is reported.
pub const NAMED_MAX: usize = 32;
/// The longest name of a left-out item that is shown in full.
const NAME_CHARS_MAX: usize = 64;

/// A tool, prompt, resource or template in the form that clients get, or a skill with the upstream's own URIs.
#[derive(Clone, Debug)]
pub struct Item {
    /// Its name or URI at the upstream.
    pub own_name: String,
    /// The name that policy uses: `upstream__name`.
    pub item: String,
    pub raw: Box<RawValue>,
    /// Its `_meta` at the upstream, if that names resources.
    pub own_meta: Option<Box<RawValue>>,
    /// If clients get it as a web address: that address, up to the first expression of a template.
    pub web_start: Option<String>,
    /// The gateway added it. The upstream has no such tool.
    pub is_decoy: bool,
    /// What is compared with its pin.
    pub seen: OnceLock<ObservedTool>,
    /// The id of its pin, which takes a hash to compute.
    pub pin_id: OnceLock<RecordId>,
    /// What clients get instead of `raw` if it is suspicious and has no pin.
    pub marked: OnceLock<Option<Box<RawValue>>>,
    needs_adapting: OnceLock<bool>,
    needs_task: OnceLock<bool>,
    mirrored: OnceLock<Vec<Mirrored>>,
    hints: OnceLock<Hints>,
    app_role: OnceLock<AppRole>,
    input_schema: OnceLock<Option<Arc<Schema>>>,
}

/// One upstream's list of one kind.
#[derive(Default, Debug)]
pub struct Listed {
    pub items: Vec<Item>,
    /// Items that cannot be made valid, each with the reason. Clients do not get them.
    pub left_out: Vec<String>,
    /// What differs from the pins was reported.
    pub is_reviewed: AtomicBool,
    /// Keeps equal lists of tools and of prompts apart, because each is compared with its own pins.
    pub pin_kind: Option<PinKind>,
    pub schema_gaps: OnceLock<Vec<SchemaGap>>,
}

impl Item {
    /// The annotations of a tool.
    pub fn hints(&self) -> Hints {
        *self.hints.get_or_init(|| Hints::of_definition(self.raw.get()))
    }

    /// `None` if the tool declares none.
    pub fn input_schema(&self) -> Option<Arc<Schema>> {
        let read = || Some(Arc::new(Schema::new(RawObject::of(&self.raw)?.source("inputSchema")?)));
        self.input_schema.get_or_init(read).clone()
    }

    /// Whether clients before 2026-07-28 need the tool in another form.
    pub fn needs_adapting(&self) -> bool {
        *self.needs_adapting.get_or_init(|| older::adapt_tool(&self.raw).is_some())
    }

    /// Whether the tool runs only as a task of 2025-11-25.
    pub fn needs_task(&self) -> bool {
        let support = || RawObject::of(&self.raw)?.object("execution")?.text("taskSupport");
        *self.needs_task.get_or_init(|| support().is_some_and(|support| support == "required"))
    }

    /// The tool's arguments that clients of 2026-07-28 repeat in headers.
    pub fn mirrored(&self) -> &[Mirrored] {
        self.mirrored.get_or_init(|| headers::of_tool(&self.raw).unwrap_or_default())
    }

    pub fn app_role(&self) -> AppRole {
        *self.app_role.get_or_init(|| AppRole::of(&self.raw))
    }

    /// The result is the same for all clients, because pins are made from it.
    /// Errors: why no client can get the item.
    pub fn expose(kind: ListKind, upstream: &UpstreamId, element: &RawValue) -> Result<Self, String> {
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
            remove_hashed_domain(&mut object);
        }
        let own_meta =
            object.get("_meta").map(ToOwned::to_owned).filter(|_| expose_meta(upstream, &mut object));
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
    pub fn schema_gaps(&self) -> &[SchemaGap] {
        let tools = self.items.iter().map(|tool| (tool.item.as_str(), tool.raw.get()));
        self.schema_gaps.get_or_init(|| SchemaGap::find(tools))
    }

    pub fn take(&mut self, kind: ListKind, upstream: &UpstreamId, element: &RawValue, ordinal: usize) {
        match Item::expose(kind, upstream, &well_formed(element)) {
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

    pub fn shorten_left_out(&mut self, named_max: usize) {
        let more = self.left_out.len().saturating_sub(named_max);
        if more > 0 {
            self.left_out.truncate(named_max);
            self.left_out.push(format!("and {more} more"));
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::json::raw;

    #[test]
    fn names_of_left_out_items_are_bounded() {
        let named = |count: usize, chars: usize| {
            let (mut list, id) = (Listed::default(), UpstreamId::new("up").unwrap());
            let element = raw(&serde_json::json!({"name": "n".repeat(chars)}));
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
