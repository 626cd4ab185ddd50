//! The filter of an audit query, which decides for each event whether it matches.

use std::borrow::Cow;
use std::collections::BTreeMap;
use std::ops::Deref;

use only1mcp_domain::audit::{
    AuditEvent, CALLER_FIELDS, CONTEXT_FIELDS, ChainedEvent, EventKind, EventOutcome, FieldFilter,
    OUTCOME_FIELDS, PERSONAL_FIELDS, QUERY_FIELDS,
};
use only1mcp_domain::ids::{CallId, PrincipalId, TenantId};
use only1mcp_domain::{erasable, limits};
use only1mcp_index::Probe;
use only1mcp_proto::admin as pb;

use super::Trail;
use super::admission_search::{AdmissionSearch, CallOrigin, PausedSearch, SearchResult};
use super::row_filter::{Related, RowFilter, is_item, parse_condition};
use crate::audit_event::decrypted;
use crate::authority::RequiredAuthority;
use crate::call::AdminCall;
use crate::core::Core;
use crate::error::AdminError;
use crate::ports::View;
use crate::subjects::{Context, open_event, open_principal};

/// The fields in which words are searched, beside the details.
const SEARCHED_FIELDS: [&str; 5] = ["action", "item", "reason", "before_state", "after_state"];
/// These name an event's actor too.
const NAME_FIELDS: [&str; 2] = ["email", "display_name"];
/// These and the event's hash match as a whole, or by a part of at least [`ID_PART_BYTES`].
const ID_FIELDS: [&str; 5] = ["request_id", "session_id", "actor", "impersonator", "via"];
/// These match in the same way. They are stored in binary, and formatted only for a word that could occur in them.
const HEX_ID_FIELDS: [&str; 2] = ["call", "decision"];
/// A shorter word would occur in random ids by chance.
const ID_PART_BYTES: usize = 12;

#[derive(PartialEq, Debug)]
pub(super) enum Match {
    /// With the origin of its call, if the filter asks for that.
    Yes(Option<pb::CallOrigin>),
    No,
    /// The admission of the event's call was not found within one page.
    Undecided(PausedSearch),
}

pub(super) struct Filter {
    pub(super) trail: Trail,
    /// These two cover every event that matches.
    pub(super) probe: Probe,
    pub(super) rows: RowFilter,
    principal: String,
    kind: Option<EventKind>,
    outcome: Option<EventOutcome>,
    item: String,
    from_ms: u64,
    to_ms: u64,
    fields: FieldFilter,
    /// Conditions that the admission of an event's call can meet in its place. They are not among `fields`.
    origin_fields: FieldFilter,
    /// Those of `fields` that are not on personal data, each with its field's name.
    plain_fields: Vec<(String, FieldFilter)>,
    /// The same for `origin_fields`.
    plain_origin_fields: Vec<(String, FieldFilter)>,
    /// In lower case.
    words: Vec<String>,
    join_calls: bool,
    /// Whether the later events of a call also match by its admission.
    asks_for_outcomes: bool,
    /// A condition is on the address, its country or the user agent.
    searches_context: bool,
}

impl Filter {
    /// Errors: an unknown kind or outcome, or an invalid tenant id.
    pub(super) fn parse(call: &AdminCall, filter: &pb::AuditFilter) -> Result<Self, AdminError> {
        let kind = match filter.kind.as_str() {
            "" => None,
            name => Some(EventKind::parse(name).ok_or_else(|| unknown_value("kind", name, kinds()))?),
        };
        let outcome = match filter.outcome.as_str() {
            "" => None,
            name => {
                let found = EventOutcome::ALL.into_iter().find(|outcome| outcome.name() == name);
                Some(found.ok_or_else(|| {
                    unknown_value("outcome", name, EventOutcome::ALL.map(EventOutcome::name).join(", "))
                })?)
            }
        };
        if filter.text.len() > limits::LABEL_BYTES_MAX {
            return Err(AdminError::invalid(
                "filter.text",
                format!("has more than {} bytes", limits::LABEL_BYTES_MAX),
            ));
        }
        let mut fields = filter.fields.clone();
        fields.entry("email".to_owned()).and_modify(|pattern| *pattern = pattern.to_lowercase());
        // The limit on patterns is for all conditions together.
        parse_conditions(&fields)?;
        let asks_for_outcomes = kind.is_some()
            || outcome.is_some()
            || OUTCOME_FIELDS.iter().any(|field| fields.contains_key(*field));
        let (origin_fields, fields): (BTreeMap<_, _>, BTreeMap<_, _>) =
            fields.into_iter().partition(|(field, _)| {
                asks_for_outcomes && CALLER_FIELDS.iter().chain(&NAME_FIELDS).any(|known| known == field)
            });
        let trail = Trail::parse(call, &filter.tenant)?;
        let to_ms = if filter.to_ms == 0 { u64::MAX } else { filter.to_ms };
        let by_admission = filter.join_calls || asks_for_outcomes;
        let mut selector =
            trail.selector().fields(&fields).fields_or_admission(&origin_fields).actor_and_item(
                Some(filter.principal.as_str()).filter(|id| !id.is_empty()),
                Some(filter.item.as_str()).filter(|item| !item.is_empty() && !item.ends_with('*')),
                by_admission,
            );
        let related = if by_admission { Related::Admissions } else { Related::Nothing };
        let mut rows =
            RowFilter::new(trail.clone(), related).principal_and_item(&filter.principal, &filter.item);
        for (field, value) in [("kind", &filter.kind), ("outcome", &filter.outcome)] {
            if !value.is_empty() {
                (selector, rows) = (selector.field(field, value), rows.field(field, value));
            }
        }
        for (field, patterns) in &origin_fields {
            rows = rows.field_or_admission(field, patterns);
        }
        let plain = |fields: &BTreeMap<String, String>| {
            let plain = fields.iter().filter(|(field, _)| !PERSONAL_FIELDS.contains(&field.as_str()));
            plain
                .filter_map(|(field, patterns)| Some((field.clone(), parse_condition(field, patterns)?)))
                .collect()
        };
        Ok(Self {
            rows: fields.iter().fold(rows, |rows, (field, patterns)| rows.field(field, patterns)),
            plain_fields: plain(&fields),
            plain_origin_fields: plain(&origin_fields),
            probe: Probe::from(selector).during(filter.from_ms, to_ms),
            fields: parse_conditions(&fields)?,
            origin_fields: parse_conditions(&origin_fields)?,
            searches_context: CONTEXT_FIELDS.iter().any(|name| fields.contains_key(*name)),
            words: filter.text.split_whitespace().map(str::to_lowercase).collect(),
            trail,
            principal: filter.principal.clone(),
            kind,
            outcome,
            item: filter.item.clone(),
            from_ms: filter.from_ms,
            to_ms,
            join_calls: filter.join_calls,
            asks_for_outcomes,
        })
    }

    /// Returns whether the caller gets addresses and user agents.
    /// Errors: `Denied` if not and the filter tests one, because its matches would reveal the value.
    pub(super) fn authorize_context(
        &self,
        core: &Core,
        call: &AdminCall,
        view: &View,
    ) -> Result<Context, AdminError> {
        let tenant = self.trail.authority();
        if self.searches_context {
            core.authorize_need(call, view, &tenant, &RequiredAuthority::InTenant(Context::PERMISSION))?;
        }
        Ok(Context::of(core, call, view, &tenant))
    }

    /// Rules out what it can without copying or decrypting the event's texts. [`Self::matches`] decides about the rest.
    pub(super) fn may_match(&self, chained: &ChainedEvent, event: &AuditEvent<&str>) -> bool {
        let may_hold = |(field, condition): &(String, FieldFilter)| {
            let value = event.field(field);
            condition.holds(|_| Cow::Borrowed(&*value)) || erasable::is_in(&value)
        };
        let may_have_words = || {
            let text = searched_text(event);
            erasable::is_in(&text) || self.has_words(&text, chained, event)
        };
        self.matches_other_fields(event)
            && self.plain_fields.iter().all(may_hold)
            && (event.follows_admission() || self.plain_origin_fields.iter().all(may_hold))
            && (self.words.is_empty() || may_have_words())
    }

    /// Decides whether the event matches. If the filter names a kind, an outcome or a reason, the event that records a
    /// call's outcome also matches by the call's principal, item, key and agent.
    pub(super) async fn matches(
        &self,
        core: &Core,
        search: &mut AdmissionSearch,
        (chained, event): (&ChainedEvent, &AuditEvent),
    ) -> Result<Match, AdminError> {
        let index = chained.index.0;
        if !self.matches_other_fields(event) {
            return Ok(Match::No);
        }
        let revealed = decrypted(core, event).map(Box::new);
        let event = revealed.as_deref().unwrap_or(event);
        if !self.matches_content(core, chained, event) {
            return Ok(Match::No);
        }
        let mut actors = std::iter::once(&event.actor).chain(&event.impersonator);
        let has_actor_and_item =
            actors.any(|actor| self.matches_actor_and_item(&actor.id, &event.resource.id));
        let is_match = has_actor_and_item && self.origin_fields.holds(|name| self.field(core, event, name));
        let is_joined = self.join_calls && CallId::parse_hex(&event.resource.id) == event.call;
        let depends_on_call = self.asks_for_outcomes && (!is_match || self.origin_fields.has_negation());
        let call = event.call.filter(|_| (is_joined || depends_on_call) && event.follows_admission());
        let without_origin = if is_match { Match::Yes(None) } else { Match::No };
        let Some(call) = call else { return Ok(without_origin) };
        let mut found = search.find(core, index, call).await?;
        if let SearchResult::Found(origin) = &mut found
            && erasable::is_in(&origin.item)
        {
            origin.item =
                core.ports.personal.reveal(&core.ports.cluster.view().state, &event.tenant, &origin.item);
        }
        let matches_origin = |origin: &CallOrigin| {
            let of_call = |name: &str| match NAME_FIELDS.contains(&name) {
                true => self.field_of_actor(core, (&origin.caller_tenant, &origin.caller), name),
                false => origin.field(name).to_owned(),
            };
            (has_actor_and_item || self.matches_actor_and_item(&origin.caller, &origin.item))
                && self
                    .origin_fields
                    .holds_for_either(|name| [self.field(core, event, name), of_call(name).into()])
        };
        Ok(match found {
            SearchResult::Found(origin) if matches_origin(&origin) => {
                Match::Yes(self.join_calls.then_some(pb::CallOrigin {
                    principal: origin.caller,
                    principal_tenant: origin.caller_tenant,
                    item_kind: origin.item_kind,
                    item: origin.item,
                }))
            }
            SearchResult::Found(_) => Match::No,
            SearchResult::Missing => without_origin,
            SearchResult::Unfinished(read_to) => Match::Undecided(PausedSearch { event: index, read_to }),
        })
    }

    /// Compares all fields of the filter except principal and item.
    fn matches_other_fields<T>(&self, event: &AuditEvent<T>) -> bool {
        self.trail.includes(&event.tenant)
            && self.kind.is_none_or(|kind| kind == event.kind)
            && self.outcome.is_none_or(|outcome| outcome == event.outcome)
            && (self.from_ms..self.to_ms).contains(&event.log_time.0)
    }

    /// Whether no event after this one can match, since log time never goes back.
    pub(super) fn is_past(&self, event: &AuditEvent<&str>, reverse: bool) -> bool {
        if reverse { event.log_time.0 < self.from_ms } else { event.log_time.0 >= self.to_ms }
    }

    fn matches_content(&self, core: &Core, chained: &ChainedEvent, event: &AuditEvent) -> bool {
        self.fields.holds(|name| self.field(core, event, name))
            && (self.words.is_empty() || self.has_words(&searched_text(event), chained, event))
    }

    /// Decrypts a personal field.
    fn field<'e>(&self, core: &Core, event: &'e AuditEvent, name: &str) -> Cow<'e, str> {
        if !PERSONAL_FIELDS.contains(&name) {
            return event.field(name);
        }
        let state = core.ports.cluster.view().state;
        let parts =
            (!event.personal.is_empty()).then(|| open_event(core, &state, event, Context::Shown).personal);
        let mut inside = parts.into_iter().flatten().rev().flat_map(|part| part.inside);
        match inside
            .find(|field| field.name == name)
            .map_or_else(|| event.field(name), |field| field.value.into())
        {
            own if own.is_empty() => {
                self.field_of_actor(core, (&event.actor.tenant, &event.actor.id), name).into()
            }
            own if name == "email" => own.to_lowercase().into(),
            own => own,
        }
    }

    fn has_words(
        &self,
        text: &str,
        chained: &ChainedEvent,
        event: &AuditEvent<impl Deref<Target = str>>,
    ) -> bool {
        let text = text.to_lowercase();
        let is_id = |word: &String| {
            let is_hex = word.bytes().all(|byte| byte.is_ascii_hexdigit());
            let names = ID_FIELDS.iter().chain(HEX_ID_FIELDS.iter().filter(|_| is_hex));
            let mut ids = names.map(|name| event.field(name));
            match word.len() >= ID_PART_BYTES {
                true => {
                    ids.any(|id| id.len() >= word.len() && id.to_ascii_lowercase().contains(word))
                        || (is_hex && chained.hash.to_string().contains(word))
                }
                false => ids.any(|id| id.eq_ignore_ascii_case(word)),
            }
        };
        self.words.iter().all(|word| text.contains(word) || is_id(word))
    }

    /// An event that describes no person has the name and the address that its actor has now.
    fn field_of_actor(&self, core: &Core, (tenant, id): (&str, &str), name: &str) -> String {
        let (key, state) =
            (TenantId::new(tenant).ok().zip(PrincipalId::new(id).ok()), &core.ports.cluster.view().state);
        // A tenant's trail does not show who an operator is.
        let key = key.filter(|(tenant, _)| self.trail.includes(tenant));
        let Some(record) = key.and_then(|key| state.principals.get(&key)) else { return String::new() };
        match name {
            "email" => open_principal(core, state, &record.value).email.to_lowercase(),
            "display_name" => open_principal(core, state, &record.value).display_name,
            _ => String::new(),
        }
    }

    fn matches_actor_and_item(&self, actor: &str, resource: &str) -> bool {
        is_item(&self.item, resource) && (self.principal.is_empty() || actor == self.principal)
    }
}

fn parse_conditions(fields: &BTreeMap<String, String>) -> Result<FieldFilter, AdminError> {
    FieldFilter::parse(fields, &QUERY_FIELDS).map_err(|problem| AdminError::invalid("filter.fields", problem))
}

fn searched_text(event: &AuditEvent<impl Deref<Target = str>>) -> String {
    let named = SEARCHED_FIELDS.map(|name| event.field(name));
    let texts = named.iter().map(|text| &**text).chain(event.details.iter().map(|(_, value)| &**value));
    texts.collect::<Vec<&str>>().join(" ")
}

fn kinds() -> String {
    EventKind::ALL.iter().map(|kind| kind.name()).collect::<Vec<_>>().join(", ")
}

fn unknown_value(field: &str, value: &str, known: String) -> AdminError {
    AdminError::invalid(format!("filter.{field}"), format!("{value:?} is not one of {known}"))
}
