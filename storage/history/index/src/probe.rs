//! What a reader looks for, as far as an index can test it. A probe must cover every event that the reader's own filter
//! accepts; it may cover more.

use std::collections::BTreeMap;

use only1mcp_domain::audit::FieldFilter;
use only1mcp_domain::decide::split_item;
use only1mcp_domain::erasable;
use only1mcp_domain::ids::CallId;
use only1mcp_domain::model::DataClass;

use crate::format::CATEGORY_FIELDS;

/// The events in a period that any of its selectors covers. Events that cannot be decoded are always covered.
#[derive(Clone, Debug)]
pub struct Probe {
    pub(crate) selectors: Vec<Selector>,
    pub(crate) from_ms: u64,
    /// Exclusive.
    pub(crate) to_ms: u64,
    pub(crate) with_dropped_admissions: bool,
}

impl Probe {
    pub fn any_of(selectors: impl IntoIterator<Item = Selector>) -> Self {
        let selectors = selectors.into_iter().collect();
        Self { selectors, from_ms: 0, to_ms: u64::MAX, with_dropped_admissions: false }
    }

    /// Covers every event that has its payload.
    pub fn all() -> Self {
        Selector::all_tenants().into()
    }

    /// Restricts it to the log times `from_ms..to_ms`.
    pub fn during(self, from_ms: u64, to_ms: u64) -> Self {
        Self { from_ms, to_ms, ..self }
    }

    /// Also covers dropped payloads that may have been admissions. They have no time, so the end of the period does not
    /// apply to them.
    pub fn with_dropped_admissions(self) -> Self {
        Self { with_dropped_admissions: true, ..self }
    }

    /// Returns the log time from which on nothing is covered, if there is one.
    pub(crate) fn end_ms(&self) -> Option<u64> {
        (self.to_ms < u64::MAX && !self.with_dropped_admissions).then_some(self.to_ms)
    }
}

impl From<Selector> for Probe {
    fn from(selector: Selector) -> Self {
        Self::any_of([selector])
    }
}

/// A value that has postings.
#[derive(Clone, Debug)]
pub(crate) enum Term {
    Actor(String),
    Item(String),
    Call(CallId),
    UnknownSubject(DataClass),
}

/// Terms of which an event must have at least one.
pub(crate) type AnyTerm = Vec<Term>;

/// Conditions on an event, all of which must hold.
#[derive(Clone, Debug)]
pub struct Selector {
    tenants: Vec<String>,
    /// Conditions on the tenant and on [`CATEGORY_FIELDS`].
    pub(crate) categories: Vec<FieldFilter>,
    pub(crate) terms: Vec<AnyTerm>,
    /// Conditions that the admission of an event's call can meet in place of the event.
    pub(crate) admission_terms: Vec<AnyTerm>,
}

impl Selector {
    /// Covers the events of these tenants; `*` stands for all.
    pub fn tenants(tenants: impl IntoIterator<Item = impl ToString>) -> Self {
        let tenants = tenants.into_iter().map(|tenant| tenant.to_string()).collect();
        Self { tenants, categories: Vec::new(), terms: Vec::new(), admission_terms: Vec::new() }
    }

    pub fn all_tenants() -> Self {
        Self::tenants(["*"])
    }

    /// Adds a condition in the syntax of [`FieldFilter`]. One that an index cannot test is left out.
    pub fn field(mut self, field: &str, patterns: &str) -> Self {
        if field == "tenant" || CATEGORY_FIELDS.contains(&field) {
            let condition = [(field.to_owned(), patterns.to_owned())].into();
            self.categories.extend(FieldFilter::parse(&condition, &[]).ok());
        } else if !patterns.starts_with('!') && !patterns.contains('*') {
            let values = patterns.split('|').map(str::trim);
            self.terms.extend(match field {
                "actor" | "impersonator" => Some(values.map(|id| Term::Actor(id.to_owned())).collect()),
                "item" => Some(values.flat_map(item_terms).collect()),
                "call" => Some(values.filter_map(CallId::parse_hex).map(Term::Call).collect()),
                _ => None,
            });
        }
        self
    }

    /// Works as [`Self::fields`], but also covers the later events of a call whose admission meets the conditions.
    pub fn fields_or_admission(mut self, conditions: &BTreeMap<String, String>) -> Self {
        self.admission_terms.extend(Self::all_tenants().fields(conditions).terms);
        self
    }

    pub fn fields(self, conditions: &BTreeMap<String, String>) -> Self {
        conditions.iter().fold(self, |selector, (field, patterns)| selector.field(field, patterns))
    }

    /// Requires exactly this actor or impersonator, and exactly this item. With `by_admission`, the later events of a
    /// call are also covered if its admission has them.
    pub fn actor_and_item(mut self, actor: Option<&str>, item: Option<&str>, by_admission: bool) -> Self {
        let actor = actor.map(|id| vec![Term::Actor(id.to_owned())]);
        let terms = if by_admission { &mut self.admission_terms } else { &mut self.terms };
        terms.extend(actor.into_iter().chain(item.map(item_terms)));
        self
    }

    /// Requires the completion of a call whose data subjects of this class are not all known.
    pub fn unknown_subjects(mut self, class: DataClass) -> Self {
        self.terms.push(vec![Term::UnknownSubject(class)]);
        self.field("kind", "DataAccess")
    }

    pub(crate) fn has_tenant(&self, tenant: &str) -> bool {
        self.tenants.iter().any(|named| named == "*" || named == tenant)
    }
}

/// Returns the item under which calls with unknown data subjects are indexed.
pub(crate) fn unknown_subject(class: DataClass) -> &'static str {
    match class {
        DataClass::Health => "unknown patient",
        DataClass::Personal => "unknown customer",
    }
}

/// An encrypted item is indexed by what precedes its ciphertext: `UPSTREAM__[`, or `[`.
pub(crate) fn indexed_item(item: &str) -> &str {
    if item.ends_with(']') && erasable::is_in(item) {
        item.split_inclusive('[').next().unwrap_or(item)
    } else {
        item
    }
}

/// Any encrypted item may be the wanted one. The item of a completion is its call, which is indexed only once.
fn item_terms(item: &str) -> AnyTerm {
    let of_upstream = split_item(item).map(|(upstream, _)| format!("{upstream}__["));
    let items = [item.to_owned(), "[".to_owned()].into_iter().chain(of_upstream);
    items.map(Term::Item).chain(CallId::parse_hex(item).map(Term::Call)).collect()
}
