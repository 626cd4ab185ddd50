//! Looks at records one by one, each in the light of the tenant's others, within a bound on the work.

use std::cell::{Cell, OnceCell};

use only1mcp_cluster::View;
use only1mcp_domain::decide::CompiledPolicy;
use only1mcp_domain::ids::TenantId;
use only1mcp_domain::lookup::of_tenant;
use only1mcp_domain::model::{AnyRecord, DenyRule, Glob, RecordName, ToolRestriction};
use only1mcp_domain::state::State;

use super::known::KnownTargets;
use super::schemas::SchemaGaps;
use crate::node::NodePort;
use crate::tenant_records::conditions_of;

/// Comparisons for one tenant, of which each takes less than a microsecond.
const STEPS_MAX: usize = 10_000_000;

#[derive(Clone, Copy)]
pub enum Code {
    Contradiction,
    Unreachable,
    Unmatched,
    UnsafePrefix,
    OrdinaryText,
    UnsearchedSecret,
    NotChecked,
    RewritesArguments,
}

impl Code {
    pub fn name(self) -> &'static str {
        match self {
            Self::Contradiction => "contradiction",
            Self::Unreachable => "unreachable",
            Self::Unmatched => "unmatched",
            Self::UnsafePrefix => "unsafe_prefix",
            Self::OrdinaryText => "ordinary_text",
            Self::UnsearchedSecret => "unsearched_secret",
            Self::NotChecked => "not_checked",
            Self::RewritesArguments => "rewrites_arguments",
        }
    }
}

/// A problem with a record, and the other records that cause it.
pub(super) type LintFinding = (Code, String, Vec<RecordName>);

pub struct Warning {
    pub code: Code,
    pub record: RecordName,
    pub text: String,
    pub(super) because: Vec<RecordName>,
}

impl Warning {
    /// Returns the text without the suggestion or the list of tools, which other records can change.
    pub(super) fn problem(&self) -> &str {
        [" (did you mean ", " nobody can call "]
            .into_iter()
            .find_map(|end| self.text.split_once(end))
            .map_or(&self.text, |(start, _)| start)
    }
}

/// Says whether somebody may read the records of a kind.
type MayRead<'l> = &'l dyn Fn(&str) -> bool;

pub struct Lint<'l> {
    pub(super) node: &'l dyn NodePort,
    /// A view from which `state` differs by the change alone.
    pub(super) base: &'l View,
    pub(super) state: &'l State,
    pub(super) tenant: &'l TenantId,
    /// The rules that do more than observe.
    pub(super) denies: Vec<&'l DenyRule>,
    pub(super) restrictions: Vec<&'l ToolRestriction>,
    pub(super) schema_gaps: OnceCell<SchemaGaps>,
    known: OnceCell<KnownTargets>,
    policy: OnceCell<CompiledPolicy>,
    steps_left: Cell<usize>,
    writer: Option<MayRead<'l>>,
}

impl<'l> Lint<'l> {
    pub fn new(node: &'l dyn NodePort, base: &'l View, state: &'l State, tenant: &'l TenantId) -> Self {
        Self {
            node,
            base,
            state,
            tenant,
            denies: of_tenant(&state.denies, tenant).filter(|rule| !rule.observe).collect(),
            restrictions: of_tenant(&state.restrictions, tenant).filter(|rule| !rule.observe).collect(),
            schema_gaps: OnceCell::new(),
            known: OnceCell::new(),
            policy: OnceCell::new(),
            steps_left: Cell::new(STEPS_MAX),
            writer: None,
        }
    }

    /// Lints for the author of a change, who is also warned of likely oversights.
    pub fn for_writer(self, may_read: MayRead<'l>) -> Self {
        Self { writer: Some(may_read), ..self }
    }

    pub(super) fn is_for_writer(&self) -> bool {
        self.writer.is_some()
    }

    pub(super) fn may_read(&self, kind: &str) -> bool {
        self.writer.is_none_or(|may_read| may_read(kind))
    }

    pub fn of_kinds<'k>(&'k self, kinds: &'k [&str]) -> impl Iterator<Item = Warning> + 'k {
        let records = kinds.iter().filter_map(|kind| self.state.records_of_kind(kind, self.tenant));
        records
            .flat_map(|records| records.into_values())
            .flat_map(|record| self.of_record(&record.value, true))
    }

    /// Without `in_full`, the costly checks of patterns, secrets and schemas are left out.
    pub(super) fn of_record(&self, record: &AnyRecord, in_full: bool) -> Vec<Warning> {
        let mut found = match record {
            AnyRecord::Tenant(tenant) => self.of_tenant(tenant).into_iter().collect(),
            AnyRecord::Role(role) => self.of_role(role),
            AnyRecord::Grant(grant) => self.of_grant(grant).into_iter().collect(),
            AnyRecord::Deny(rule) => self.of_deny(rule).into_iter().collect(),
            AnyRecord::Restriction(rule) => self.of_restriction(rule).into_iter().collect(),
            AnyRecord::InspectionRule(rule) => self.of_approvers(&rule.approvers).into_iter().collect(),
            AnyRecord::AccessOffer(offer) => self.of_approvers(&offer.approvers).into_iter().collect(),
            AnyRecord::Upstream(upstream) => self.of_upstream(upstream).into_iter().collect(),
            _ => Vec::new(),
        };
        if in_full && let AnyRecord::InspectionRule(rule) = record {
            found.extend(self.of_inspection_rule(rule));
            found.extend(self.unsearched_by(rule));
        }
        found.extend(self.unmatched(record).into_iter().map(|text| (Code::Unmatched, text, Vec::new())));
        if in_full {
            found.extend(self.unchecked_schemas(record));
        }
        if self.is_for_writer() {
            found.extend(self.of_oversight(record));
        }
        let prefixes = super::arguments::unsafe_prefixes(conditions_of(record));
        found.extend(prefixes.map(|text| (Code::UnsafePrefix, text, Vec::new())));
        found
            .into_iter()
            .map(|(code, text, because)| Warning { code, record: record.name(), text, because })
            .collect()
    }

    pub fn known(&self) -> &KnownTargets {
        self.known.get_or_init(|| KnownTargets::new(self.node, self.state, self.tenant))
    }

    pub(super) fn policy(&self) -> &CompiledPolicy {
        self.policy
            .get_or_init(|| self.base.policy.rebuild(self.state, Some(std::slice::from_ref(self.tenant))))
    }

    /// Takes steps from the bound. False if they are used up: then nothing more is proven.
    pub(super) fn spend(&self, steps: usize) -> bool {
        self.steps_left.set(self.steps_left.get().saturating_sub(steps));
        !self.is_exhausted()
    }

    pub fn is_exhausted(&self) -> bool {
        self.steps_left.get() == 0
    }

    pub(super) fn name(&self, kind: &str, id: &impl std::fmt::Display) -> RecordName {
        RecordName { kind: kind.to_owned(), tenant: self.tenant.clone(), name: id.to_string() }
    }
}

/// Whether `wide` matches every name that `narrow` does. Read as a name, a star of `narrow` is matched only by a star.
pub(super) fn covers(wide: &Glob, narrow: &Glob) -> bool {
    wide.matches(narrow.as_str())
}

/// Returns what a pattern begins with, up to its first star.
pub(super) fn beginning(pattern: &Glob) -> &str {
    pattern.as_str().split('*').next().unwrap_or_default()
}
