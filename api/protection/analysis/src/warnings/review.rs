//! Collects the warnings about the difference between two states, as far as the caller may know them.

use std::cell::{Cell, OnceCell};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use only1mcp_cluster::View;
use only1mcp_domain::ids::TenantId;
use only1mcp_domain::model::{AnyRecord, BUILT_IN_ROLES, RecordName};
use only1mcp_domain::query::model_names::second_names;
use only1mcp_domain::state::State;
use only1mcp_enforcer::Preview;
use only1mcp_proto::admin as pb;
use tokio::time::Instant;

use super::budgets::EarlierSpend;
use crate::lint::{Lint, RecordEdit};
use crate::node::{NodePort, view_of};

/// The most warnings of one answer.
pub const WARNINGS_MAX: usize = 100;
/// Stands for the warnings that a review did not get to.
pub const NOT_CHECKED: &str = "the effects of this change could not be checked in full, so there may be more: lint the policy, \
                           and check that important tools can still be called";

#[derive(Default)]
pub struct ChangeWarnings {
    pub texts: Vec<String>,
    pub outages: Vec<pb::Outage>,
}

/// Says whether somebody may read a tenant's records of a kind.
type MayRead = Box<dyn Fn(&TenantId, &str) -> bool>;

/// Who makes a change.
pub struct Author {
    pub tenant: TenantId,
    /// As of the state before the change.
    pub may_read: MayRead,
}

/// Compares the states before and after a change.
pub struct Review {
    pub(super) node: Arc<dyn NodePort>,
    author: Author,
    pub(super) before: View,
    pub(super) after: Arc<State>,
    pub(super) earlier: EarlierSpend,
    deadline: Instant,
    changed_view: OnceCell<View>,
    previews: OnceCell<[Preview; 2]>,
    is_incomplete: Cell<bool>,
}

impl Review {
    /// No call is tried after `deadline`.
    pub fn new(
        node: Arc<dyn NodePort>,
        author: Author,
        before: View,
        after: Arc<State>,
        earlier: EarlierSpend,
        deadline: Instant,
    ) -> Self {
        let (changed_view, previews, is_incomplete) = Default::default();
        Self { node, author, before, after, earlier, deadline, changed_view, previews, is_incomplete }
    }

    /// No further tenant is begun after `abandoned_at`.
    pub fn run(&self, abandoned_at: Instant) -> ChangeWarnings {
        let mut edits: BTreeMap<TenantId, Vec<RecordEdit>> = BTreeMap::new();
        for (name, new) in self.after.records_changed_since(&self.before.state) {
            let (old, new) = (self.before.state.record(&name).map(|old| old.value), new.map(|new| new.value));
            edits.entry(name.tenant.clone()).or_default().push(RecordEdit { name, old, new });
        }
        let shared: Vec<&RecordEdit> =
            edits.get(&TenantId::system()).into_iter().flatten().filter(|edit| is_shared(edit)).collect();
        let others = self
            .after
            .tenants
            .keys()
            .take_while(|_| !shared.is_empty())
            .filter(|id| !edits.contains_key(*id));
        let (mut found, mut lints) = (ChangeWarnings::default(), Vec::new());
        for tenant in edits.keys().chain(others) {
            let own = edits.get(tenant).map_or(&[][..], Vec::as_slice);
            let is_full = found.texts.len() + lints.len() > WARNINGS_MAX;
            if is_full || Instant::now() >= abandoned_at || (own.is_empty() && !self.has_time()) {
                self.is_incomplete.set(true);
                break;
            }
            // INVARIANT: P7
            if own.is_empty() && !self.may_read(tenant, "role") {
                continue;
            }
            let all: Vec<&RecordEdit> =
                own.iter().chain(shared.iter().copied().filter(|_| !tenant.is_system())).collect();
            let is_obvious = !own.is_empty() && (edits.len() == 1 || *tenant == self.author.tenant);
            let placed = |text: String| {
                let text = self.with_readable_subject(tenant, &text).unwrap_or(text);
                if is_obvious { text } else { format!("in tenant {tenant}, {text}") }
            };
            let ChangeWarnings { texts, outages } = self.stopped_calls(tenant, &all);
            found.texts.extend(texts.into_iter().map(placed));
            found.outages.extend(outages);
            if self.may_read(tenant, "grant") {
                found.texts.extend(super::lost_roles::lost_roles(&all).into_iter().map(placed));
            }
            found
                .texts
                .extend(super::kept_stops::kept_stops(&self.before.state, own).into_iter().map(placed));
            lints.extend(self.lint(tenant, &all).into_iter().map(placed));
        }
        found.texts.extend(lints);
        if self.is_incomplete.get() || found.texts.len() > WARNINGS_MAX {
            found.texts.insert(0, NOT_CHECKED.to_owned());
        }
        found.texts.truncate(WARNINGS_MAX);
        found.outages.truncate(WARNINGS_MAX);
        found
    }

    /// Rewrites the `KIND ID:` that introduces a warning, with the kind in words and a budget's name.
    fn with_readable_subject(&self, tenant: &TenantId, text: &str) -> Option<String> {
        let (head, rest) = text.split_once(": ")?;
        let subject = head.rsplit(", ").next()?;
        let lead = head.strip_suffix(subject)?;
        let (kind, id) = subject.split_once(' ').filter(|(_, id)| !id.contains(' '))?;
        let name = RecordName { kind: kind.into(), tenant: tenant.clone(), name: id.into() };
        let title = match self.after.record(&name).or_else(|| self.before.state.record(&name))?.value {
            AnyRecord::Budget(budget) if !budget.description.is_empty() && self.knows(&name) => {
                format!("\"{}\" ({id})", only1mcp_text::visible(&budget.description))
            }
            _ => id.to_owned(),
        };
        Some(format!("{lead}{} {title}: {rest}", kind.replace('_', " ")))
    }

    fn stopped_calls(&self, tenant: &TenantId, edits: &[&RecordEdit]) -> ChangeWarnings {
        let outages = self.outages(tenant, edits, None);
        let mut found = ChangeWarnings::default();
        for outage in &outages {
            found.texts.push(self.describe(tenant, outage));
            found.outages.push(self.outage_message(tenant, outage));
        }
        for outage in self.later_outages(tenant, edits, &outages) {
            found.texts.push(format!(
                "once the new price or exchange rate takes effect, {}",
                self.describe(tenant, &outage)
            ));
        }
        found.texts.extend(edits.iter().filter_map(|edit| self.used_up(edit, &outages)));
        found.texts.extend(self.gained_denies(tenant, edits));
        found.texts.extend(self.lifted_rules(tenant, edits));
        found.texts.extend(self.escaped_rules(tenant, edits));
        for edit in edits.iter().filter(|edit| edit.name.tenant == *tenant) {
            if let (Some(AnyRecord::Upstream(old)), Some(AnyRecord::Upstream(new))) = (&edit.old, &edit.new) {
                let advice =
                    "Rules, budgets and limited roles apply to one name only: use a model alias instead";
                found
                    .texts
                    .extend(second_names(&self.after, old, new).iter().map(|one| format!("{one}. {advice}")));
            }
        }
        found.texts.extend(edits.iter().filter_map(|edit| self.duplicate_budget(edit)));
        found.texts.extend(edits.iter().filter_map(|edit| self.idle_tier(edit)));
        found.texts.extend(edits.iter().flat_map(|edit| self.uncounted(edit)));
        found.texts.extend(edits.iter().filter_map(|edit| self.overridden_price(tenant, edit)));
        found.texts.extend(edits.iter().filter_map(|edit| self.missing_second_factor(tenant, edit)));
        found
    }

    fn lint(&self, tenant: &TenantId, edits: &[&RecordEdit]) -> Vec<String> {
        let may_read = |kind: &str| self.may_read(tenant, kind);
        let [old, new] = [&self.before.state, &self.after]
            .map(|state| Lint::new(&*self.node, &self.before, state, tenant).for_writer(&may_read));
        let found = new.of_change(&old, edits, WARNINGS_MAX + 1);
        self.is_incomplete.set(self.is_incomplete.get() || new.is_exhausted());
        let mut seen = BTreeSet::new();
        let texts = found.iter().map(|one| format!("{} {}: {}", one.record.kind, one.record.name, one.text));
        texts.filter(|text| seen.insert(text.clone())).collect()
    }

    /// Permission to change records does not imply permission to read them, or others.
    pub(super) fn may_read(&self, tenant: &TenantId, kind: &str) -> bool {
        // Only operators can read a tenant that the change creates.
        let within =
            if self.before.state.tenants.contains_key(tenant) { tenant.clone() } else { TenantId::system() };
        (self.author.may_read)(&within, kind)
    }

    /// Whether the caller may read the record, or has just written it.
    pub(super) fn knows(&self, name: &RecordName) -> bool {
        let [old, new] =
            [&self.before.state, &self.after].map(|state| state.record(name).map(|one| one.revision));
        old != new || self.may_read(&name.tenant, &name.kind)
    }

    /// Whether another call may be tried. If not, the answer says that the check is incomplete.
    pub(super) fn has_time(&self) -> bool {
        let has_time = Instant::now() < self.deadline;
        self.is_incomplete.set(self.is_incomplete.get() || !has_time);
        has_time
    }

    pub(super) fn changed_view(&self) -> &View {
        self.changed_view.get_or_init(|| view_of(&self.before, self.after.clone()))
    }

    /// Before and after the change.
    pub(super) fn previews(&self) -> &[Preview; 2] {
        self.previews.get_or_init(|| {
            [&self.before, self.changed_view()].map(|view| self.node.preview_of_records(view))
        })
    }
}

/// Whether a record of `system` applies to the calls of other tenants.
fn is_shared(edit: &RecordEdit) -> bool {
    edit.versions().any(|record| match record {
        AnyRecord::Role(role) => BUILT_IN_ROLES.contains(&role.id.as_str()),
        AnyRecord::Upstream(_) | AnyRecord::Price(_) | AnyRecord::Metering(_) | AnyRecord::Discount(_) => {
            true
        }
        AnyRecord::ExchangeRate(_) | AnyRecord::DataDeclaration(_) | AnyRecord::Agreement(_) => true,
        _ => false,
    })
}
