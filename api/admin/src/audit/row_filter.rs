//! What a search looks for, as far as the trail's columns can test it. It must cover every event that the reader's own
//! filter accepts; it may cover more.
//!
//! In the columns, a completion has the actor, agent and resource of its admission. Its own are a node, none, and the
//! call's id, so whether a condition may accept those is decided from the condition alone.

use std::borrow::Cow;
use std::ops::Range;

use only1mcp_domain::audit::{FieldFilter, QUERY_FIELDS};
use only1mcp_domain::ids::TenantId;
use only1mcp_domain::{State, erasable};
use only1mcp_tables::trail::{Field, TenantColumns, TrailColumns};

use super::Trail;
use crate::ports::PersonalPort;

const NODE_PREFIX: &str = "node-";
/// Every event with findings has this field.
const FIRST_FINDING: &str = "details.finding 1";

/// What a reader needs in addition to the events that match by themselves.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Related {
    Nothing,
    /// The later events of a call whose admission has the principal and the item, and the admissions of completions.
    Admissions,
    /// The completions of admissions.
    Completions,
    /// The same, and every event that is neither of the two.
    CompletionsAndOtherEvents,
}

struct Condition {
    column: Field,
    patterns: FieldFilter,
    /// Whether completions may meet it. `None` if the column has their own values.
    for_completions: Option<bool>,
    /// Whether the admission of an event's call can meet it in the event's place.
    by_admission: bool,
}

pub(crate) struct RowFilter {
    trail: Trail,
    related: Related,
    conditions: Vec<Condition>,
    needs_findings: bool,
    principal: String,
    item: String,
}

/// Whether an event's `item` is the `wanted` one, which may be empty or end with `*`.
pub(super) fn is_item(wanted: &str, item: &str) -> bool {
    match wanted.strip_suffix('*') {
        Some(beginning) => item.starts_with(beginning),
        None => wanted.is_empty() || item == wanted,
    }
}

/// Parses one condition in the syntax of [`FieldFilter`].
pub(super) fn parse_condition(field: &str, patterns: &str) -> Option<FieldFilter> {
    FieldFilter::parse(&[(field.to_owned(), patterns.to_owned())].into(), &QUERY_FIELDS).ok()
}

fn may_match_node(pattern: &str) -> bool {
    let beginning = pattern.split('*').next().unwrap_or_default();
    beginning.starts_with(NODE_PREFIX) || NODE_PREFIX.starts_with(beginning)
}

fn may_match_call_id(pattern: &str) -> bool {
    pattern.bytes().all(|byte| byte == b'*' || byte.is_ascii_hexdigit())
}

fn holds(patterns: &FieldFilter, value: &str) -> bool {
    patterns.holds(|_| Cow::Borrowed(value))
}

impl RowFilter {
    pub(crate) fn new(trail: Trail, related: Related) -> Self {
        let (principal, item) = (String::new(), String::new());
        Self { trail, related, conditions: Vec::new(), needs_findings: false, principal, item }
    }

    /// Adds a condition in the syntax of [`FieldFilter`]. One on a field without a column is left out, and so is one on
    /// the call, which the index finds faster.
    pub(crate) fn field(self, field: &str, text: &str) -> Self {
        self.condition(field, text, false)
    }

    /// Works as [`Self::field`], but also covers the later events of a call whose admission meets the condition.
    pub(super) fn field_or_admission(self, field: &str, text: &str) -> Self {
        self.condition(field, text, true)
    }

    fn condition(mut self, field: &str, text: &str, by_admission: bool) -> Self {
        let Some(patterns) = parse_condition(field, text) else { return self };
        self.needs_findings |= field == FIRST_FINDING && !holds(&patterns, "");
        let any = |test: fn(&str) -> bool| text.starts_with('!') || text.split('|').map(str::trim).any(test);
        let (column, for_completions) = match field {
            "kind" => (Field::Kind, None),
            "action" => (Field::Operation, None),
            "severity" => (Field::Severity, None),
            "outcome" => (Field::Outcome, None),
            "reason" => (Field::Reason, None),
            "via" => (Field::Via, None),
            "impersonator" => (Field::Impersonator, None),
            "session_id" => (Field::Session, None),
            "details.agent_session" => (Field::AgentSession, None),
            "details.run_chain" => (Field::RunChain, None),
            "actor" => (Field::Actor, Some(any(may_match_node))),
            "item" => (Field::Item, Some(any(may_match_call_id))),
            "resource_kind" => (Field::RequestType, Some(holds(&patterns, "call"))),
            "agent" | "details.agent" => (Field::Agent, Some(holds(&patterns, ""))),
            _ => return self,
        };
        self.conditions.push(Condition { column, patterns, for_completions, by_admission });
        self
    }

    /// Requires this actor or impersonator, and an item that [`is_item`] accepts. An empty text accepts any.
    pub(crate) fn principal_and_item(self, principal: &str, item: &str) -> Self {
        Self { principal: principal.to_owned(), item: item.to_owned(), ..self }
    }

    fn has_principal_or_item(&self) -> bool {
        !self.principal.is_empty() || !self.item.is_empty()
    }

    pub(super) fn is_unconditional(&self) -> bool {
        self.conditions.is_empty() && !self.needs_findings && !self.has_principal_or_item()
    }

    /// Returns the indexes of a segment's events that it covers, ascending; `None` if the columns are unusable.
    pub(super) fn select(
        &self,
        personal: &dyn PersonalPort,
        state: &State,
        columns: &TrailColumns,
    ) -> Option<Vec<u64>> {
        if columns.has_undecodable() {
            return None;
        }
        let tenants = match &self.trail {
            Trail::Of(tenant) => vec![tenant.clone()],
            Trail::Everyone => {
                columns.tenants().map(|name| TenantId::new(name).ok()).collect::<Option<_>>()?
            }
        };
        let mut indexes = Vec::new();
        for tenant in &tenants {
            let Some(columns) = columns.tenant(tenant.as_str()).ok()? else { continue };
            let mut mask = self.matching(&Rows { columns: &columns, tenant, personal, state })?;
            self.add_related(&columns, &mut mask)?;
            if mask.contains(&true) {
                let rows = columns.indexes().ok()?.into_iter().zip(mask);
                indexes.extend(rows.filter_map(|(index, is_selected)| is_selected.then_some(index)));
            }
        }
        indexes.sort_unstable();
        Some(indexes)
    }

    fn matching(&self, rows: &Rows<'_>) -> Option<Vec<bool>> {
        let columns = rows.columns;
        let mut mask =
            if self.needs_findings { columns.with_findings().ok()? } else { vec![true; columns.count()] };
        for Condition { column, patterns, for_completions, by_admission } in &self.conditions {
            if !mask.contains(&true) {
                break;
            }
            let mut matches = rows.test(*column, &|value| holds(patterns, value))?;
            if let Some(may_match) = for_completions {
                set_completions(columns, &mut matches, *may_match)?;
            }
            if *by_admission {
                let (admissions, completions) = paired(columns, &mut matches)?;
                unite(completions, admissions);
                rows.add_unpaired(&mut matches)?;
            }
            intersect(&mut mask, &matches);
        }
        if self.has_principal_or_item() && mask.contains(&true) {
            intersect(&mut mask, &self.with_principal_and_item(rows)?);
        }
        Some(mask)
    }

    fn with_principal_and_item(&self, rows: &Rows<'_>) -> Option<Vec<bool>> {
        let (columns, principal) = (rows.columns, self.principal.as_str());
        let mut mask = vec![true; columns.count()];
        if !principal.is_empty() {
            mask = rows.test(Field::Actor, &|id| id == principal)?;
            unite(&mut mask, &rows.test(Field::Impersonator, &|id| id == principal)?);
        }
        if !self.item.is_empty() {
            intersect(&mut mask, &rows.test(Field::Item, &|item| is_item(&self.item, item))?);
        }
        let by_themselves = may_match_node(principal) && may_match_call_id(&self.item);
        if by_themselves || self.related != Related::Admissions {
            set_completions(columns, &mut mask, by_themselves)?;
        }
        if self.related == Related::Admissions {
            rows.add_unpaired(&mut mask)?;
        }
        Some(mask)
    }

    fn add_related(&self, columns: &TenantColumns, mask: &mut [bool]) -> Option<()> {
        let (before, completions) = paired(columns, mask)?;
        match self.related {
            Related::Nothing => {}
            Related::Admissions => unite(before, completions),
            Related::Completions | Related::CompletionsAndOtherEvents => {
                unite(completions, before);
                fill(mask, columns.continued(), true)?;
            }
        }
        if self.related == Related::CompletionsAndOtherEvents {
            fill(mask, columns.others(), true)?;
        }
        Some(())
    }
}

/// One tenant's events in a segment, and the keys of their erasable texts.
struct Rows<'r> {
    columns: &'r TenantColumns,
    tenant: &'r TenantId,
    personal: &'r dyn PersonalPort,
    state: &'r State,
}

impl Rows<'_> {
    /// Returns for each row whether `test` may accept the value that a reader sees.
    fn test(&self, column: Field, test: &dyn Fn(&str) -> bool) -> Option<Vec<bool>> {
        // Operators' alerts copy texts that were encrypted for other tenants.
        let test_decrypted = |text: &str| {
            self.tenant.is_system() || test(&self.personal.reveal(self.state, self.tenant, text))
        };
        self.columns
            .matches(column, &mut |text| test(text) || (erasable::is_in(text) && test_decrypted(text)))
            .ok()
    }

    /// Selects the later events of calls for which the columns do not have the admission.
    fn add_unpaired(&self, mask: &mut [bool]) -> Option<()> {
        fill(mask, self.columns.continued(), true)?;
        let with_call = self.test(Field::Call, &|id| !id.is_empty())?;
        unite(mask.get_mut(self.columns.others())?, with_call.get(self.columns.others())?);
        Some(())
    }
}

/// Returns the rows before the completions, and the completions. Those are in the order of their admissions, which are
/// the first rows.
fn paired<'m>(columns: &TenantColumns, mask: &'m mut [bool]) -> Option<(&'m mut [bool], &'m mut [bool])> {
    let (before, rest) = mask.split_at_mut_checked(columns.completions().start)?;
    Some((before, rest.get_mut(..columns.completions().len())?))
}

fn set_completions(columns: &TenantColumns, mask: &mut [bool], may_match: bool) -> Option<()> {
    if may_match {
        // The second completion of a call would be among these.
        fill(mask, columns.others(), true)?;
    }
    fill(mask, columns.completions(), may_match)
}

fn fill(mask: &mut [bool], rows: Range<usize>, value: bool) -> Option<()> {
    mask.get_mut(rows).map(|part| part.fill(value))
}

fn intersect(mask: &mut [bool], other: &[bool]) {
    mask.iter_mut().zip(other).for_each(|(own, other)| *own &= other);
}

fn unite(mask: &mut [bool], other: &[bool]) {
    mask.iter_mut().zip(other).for_each(|(own, other)| *own |= other);
}
