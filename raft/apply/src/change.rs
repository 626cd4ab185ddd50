//! The changes that one entry makes: every write goes to the state and, as a row, into the result.

use std::collections::BTreeSet;
use std::sync::Arc;

use imbl::OrdMap;
use only1mcp_domain::audit::{AuditEvent, encode_any};
use only1mcp_domain::command::{Actor, Entry, Via};
use only1mcp_domain::cost::{CostPosition, CostRecord, UsageKey};
use only1mcp_domain::ids::{
    ApiKeyId, AuditIndex, CommandId, McpSessionId, MeteringId, NodeId, PrincipalId, Revision, SourceId,
    TenantId,
};
use only1mcp_domain::ledger::{Account, AccountKey};
use only1mcp_domain::limits;
use only1mcp_domain::model::{
    AppliedDrop, Erasure, JobId, JoinToken, NodeRecord, RecordName, Retention, SingletonJob, Subject,
    TenantRetention,
};
use only1mcp_domain::outcome::{Applied, Effect, Outcome, Rejection};
use only1mcp_domain::price::Amounts;
use only1mcp_domain::row::{RowChange, RowKey, RowValue};
use only1mcp_domain::state::{
    BatchSeen, Cluster, CommandSeen, NodeActivity, State, Versioned, activity_row, meta_row,
};
use only1mcp_domain::time::TimestampMs;

use crate::escalation::Steps;
use crate::event_text::EventText;
use crate::records::Kind;
use crate::unlinked::{Unlinked, UnlinkedEvent};
use crate::{audit, ledger, ledger_defect};

pub(super) struct Change<'a> {
    pub(super) state: &'a mut State,
    pub(super) entry: &'a Entry,
    pub(super) log_index: u64,
    rows: Vec<RowChange>,
    effects: Vec<Effect>,
    audit: Vec<UnlinkedEvent>,
    /// The accounts as they were before the entry. The copy shares all unchanged parts.
    accounts_before: OrdMap<AccountKey, Account>,
    /// The estimated tokens that a batch posted without a cost record.
    pub(super) estimated: Vec<(AccountKey, i128)>,
    /// The keys of changed accounts. Their rows are written once, at the end, because an entry may change one account a
    /// thousand times.
    accounts: BTreeSet<AccountKey>,
    waiters: BTreeSet<(u64, u32)>,
    months: BTreeSet<UsageKey>,
    /// The state before the command, by which the actor's authority is checked. The copy shares all unchanged parts.
    before: Option<State>,
    /// False in a dry run for a caller who may read but not write.
    pub(super) is_judged: bool,
    pub(super) steps: Steps,
}

/// A point to which a change can be rolled back.
pub(super) struct Savepoint {
    state: State,
    rows: usize,
    effects: usize,
    accounts: BTreeSet<AccountKey>,
    waiters: BTreeSet<(u64, u32)>,
    months: BTreeSet<UsageKey>,
}

impl<'a> Change<'a> {
    pub(super) fn new(state: &'a mut State, entry: &'a Entry, log_index: u64) -> Self {
        state.last_applied = log_index;
        let accounts_before = state.ledger.accounts.clone();
        Self {
            state,
            entry,
            log_index,
            // An entry with one call changes about this many.
            rows: Vec::with_capacity(12),
            effects: Vec::new(),
            audit: Vec::new(),
            accounts_before,
            estimated: Vec::new(),
            accounts: BTreeSet::new(),
            waiters: BTreeSet::new(),
            months: BTreeSet::new(),
            before: None,
            is_judged: true,
            steps: Steps::default(),
        }
    }

    /// The state against which the actor's authority is checked. Older feature levels checked escalation against the
    /// command's own changes, so anyone who could assign roles could add any permission to their own role.
    pub(super) fn judged_by(&self) -> &State {
        let by_before = self.state.feature_level() >= limits::release_17::RECORDS;
        self.before.as_ref().filter(|_| by_before).unwrap_or(self.state)
    }

    pub(super) fn actor(&self) -> &'a Actor {
        &self.entry.actor
    }

    /// The node that proposed the entry on its own behalf, or 0 if a user or service did.
    pub(super) fn node(&self) -> NodeId {
        match self.entry.actor.via {
            Via::Node(node) => node,
            Via::ApiKey | Via::ClientCertificate | Via::LocalSocket => NodeId(0),
        }
    }

    /// The log time as of this entry.
    pub(super) fn now(&self) -> TimestampMs {
        self.state.log_time
    }

    pub(super) fn savepoint(&mut self) -> Savepoint {
        self.before = Some(self.state.clone());
        Savepoint {
            state: self.state.clone(),
            rows: self.rows.len(),
            effects: self.effects.len(),
            accounts: self.accounts.clone(),
            waiters: self.waiters.clone(),
            months: self.months.clone(),
        }
    }

    /// Undoes everything since `savepoint`. No event may have been appended in between.
    pub(super) fn roll_back(&mut self, savepoint: Savepoint) {
        *self.state = savepoint.state;
        self.rows.truncate(savepoint.rows);
        self.effects.truncate(savepoint.effects);
        self.accounts = savepoint.accounts;
        self.waiters = savepoint.waiters;
        self.months = savepoint.months;
    }

    /// Writes the rows of changed accounts, waiters and months.
    pub(super) fn finish(mut self, outcome: Result<Outcome, Rejection>) -> (Unlinked, Vec<UnlinkedEvent>) {
        self.write_ledger();
        self.write_months();
        (Unlinked(Applied { outcome, effects: self.effects, rows: self.rows, audit: Vec::new() }), self.audit)
    }

    /// Marks an account as changed, so that its row is written.
    pub(super) fn touch(&mut self, account: &AccountKey) {
        if !self.accounts.contains(account) {
            self.accounts.insert(account.clone());
        }
    }

    /// Marks a waiter as added or removed, so that its row is written.
    pub(super) fn touch_waiter(&mut self, place: (u64, u32)) {
        self.waiters.insert(place);
    }

    fn write_ledger(&mut self) {
        // INVARIANT: P1
        for unrecorded in ledger_defect::unrecorded_costs(
            self.state,
            &self.accounts_before,
            &self.accounts,
            &self.rows,
            &self.estimated,
        ) {
            unrecorded.report(self);
        }
        for key in std::mem::take(&mut self.accounts) {
            let posted = self.accounts_before.get(&key).map_or(0, |before| before.posted);
            ledger::report_new_levels(self, &key, posted);
            ledger::keep_measure(self, &key);
            match self.state.ledger.accounts.get(&key).cloned() {
                Some(account) => {
                    // INVARIANT: P1
                    if ledger_defect::is_newly_broken(self.accounts_before.get(&key), &account) {
                        ledger_defect::report_account(self, &key, &account);
                    }
                    self.write(RowValue::Account { key, account });
                }
                None => self.erase(RowKey::account(&key)),
            }
        }
        for place in std::mem::take(&mut self.waiters) {
            match self.state.ledger.waiters.get(&place).cloned() {
                Some(waiter) => self.write(RowValue::Waiter { place, waiter }),
                // A waiter that was added and removed within this entry has no row.
                None if place.0 < self.log_index => self.erase(RowKey::waiter(place)),
                None => {}
            }
        }
    }

    /// Adds a call's usage to the month of its admission.
    pub(super) fn count_usage(&mut self, key: UsageKey, used: &Amounts) {
        self.months.extend(self.state.month_usage.add(key.clone(), used));
        self.months.insert(key);
    }

    fn write_months(&mut self) {
        for key in std::mem::take(&mut self.months) {
            let used = self.state.month_usage.0.get(&key).copied();
            let (tenant, month, scope) = key;
            match used {
                Some(used) => self.write(RowValue::MonthUsage { tenant, month, scope, used }),
                None => self.erase(RowKey::month_usage(&tenant, month, &scope)),
            }
        }
    }

    pub(super) fn put_cost(&mut self, record: CostRecord) {
        self.write(RowValue::Cost(Box::new(record)));
    }

    pub(super) fn put_corrected(
        &mut self,
        tenant: &TenantId,
        CostPosition { at, index, part }: CostPosition,
    ) {
        let is_dated = self.state.feature_level() >= limits::release_24::GROWTH;
        let posted_at = if is_dated { at } else { TimestampMs(0) };
        self.write(RowValue::Corrected { tenant: tenant.clone(), record: index, part, posted_at });
        self.state.corrected.insert((tenant.clone(), index, part), posted_at);
    }

    pub(super) fn remove_corrected(&mut self, key: &(TenantId, AuditIndex, u32)) {
        self.erase(RowKey::corrected(&key.0, key.1, key.2));
        self.state.corrected.remove(key);
    }

    /// The audit index that the next event gets.
    pub(super) fn next_audit_index(&self) -> AuditIndex {
        AuditIndex(self.state.chain.index.0.saturating_add(1))
    }

    /// Raises the bounds of a metering to the usage that was seen, where that is more.
    pub(super) fn raise(&mut self, tenant: &TenantId, metering: &MeteringId, seen: &Amounts) {
        let key = (tenant.clone(), metering.clone());
        let mut bounds = self.state.raised.get(&key).copied().unwrap_or_default();
        for (meter, units) in seen.iter() {
            bounds.set(meter, units.max(bounds.get(meter).unwrap_or(0)));
        }
        self.write(RowValue::Raised { tenant: tenant.clone(), metering: metering.clone(), bounds });
        self.state.raised.insert(key, bounds);
    }

    /// Forgets the raised bounds of a metering: for a metering of `system` those of every tenant.
    pub(super) fn remove_raised(&mut self, tenant: &TenantId, metering: &MeteringId) {
        let raised = self
            .state
            .raised
            .keys()
            .filter(|(by, id)| id == metering && (tenant.is_system() || by == tenant));
        let metering_keys: Vec<(TenantId, MeteringId)> = raised.cloned().collect();
        for key in metering_keys {
            self.erase(RowKey::raised(&key.0, &key.1));
            self.state.raised.remove(&key);
        }
    }

    pub(super) fn put_settled(&mut self, node: NodeId, at: TimestampMs) {
        self.write(RowValue::Settled { node, at });
        self.state.ledger.settled_through.insert(node, at);
    }

    pub(super) fn remove_settled(&mut self, node: NodeId) {
        if self.state.ledger.settled_through.remove(&node).is_some() {
            self.erase(RowKey::settled(node));
        }
    }

    pub(super) fn put_subject(&mut self, person: (TenantId, PrincipalId), subject: Subject) {
        let (tenant, principal) = person.clone();
        self.write(RowValue::Subject { tenant, principal, subject: subject.clone() });
        self.state.set_subject(person, subject);
    }

    pub(super) fn put_erasure(&mut self, erasure: Erasure) {
        self.write(RowValue::Erasure(erasure.clone()));
        self.state.erasure = erasure;
    }

    pub(super) fn put_retention(&mut self, retention: Retention) {
        // The default is stored as no row, so that clusters that never set retention keep the same rows as before it
        // existed.
        if retention == Retention::default() {
            self.erase(RowKey::retention());
        } else {
            self.write(RowValue::Retention(retention));
        }
        self.state.retention = retention;
    }

    pub(super) fn put_tenant_retention(&mut self, tenant: &TenantId, retention: TenantRetention) {
        self.write(RowValue::TenantRetention { tenant: tenant.clone(), retention: retention.clone() });
        self.state.tenant_retention.insert(tenant.clone(), retention);
    }

    pub(super) fn remove_tenant_retention(&mut self, tenant: &TenantId) {
        self.erase(RowKey::tenant_retention(tenant));
        self.state.tenant_retention.remove(tenant);
    }

    pub(super) fn put_dropped(&mut self, dropped: Arc<AppliedDrop>) {
        self.write(RowValue::Dropped(dropped.clone()));
        self.state.dropped.insert((dropped.drop.first, dropped.drop.number), dropped);
    }

    pub(super) fn put_job(&mut self, id: JobId, job: SingletonJob) {
        self.write(RowValue::SingletonJob { id: id.clone(), job: job.clone() });
        self.state.singleton_jobs.insert(id, job);
    }

    pub(super) fn remove_job(&mut self, id: &JobId) {
        if self.state.singleton_jobs.remove(id).is_some() {
            self.erase(RowKey::job(id));
        }
    }

    /// Appends `event` to the chain, and returns its index. It is hashed after the entry. INVARIANT: P3
    pub(super) fn seal<'e>(&mut self, event: &AuditEvent<impl EventText<'e>>) -> AuditIndex {
        let (signed, index) = (audit::with_origin_signature(self, event), self.next_audit_index());
        self.audit.push(UnlinkedEvent { index, bytes: encode_any(signed.as_ref().unwrap_or(event)) });
        self.state.chain.index = index;
        index
    }

    pub(super) fn effect(&mut self, effect: Effect) {
        self.effects.push(effect);
    }

    /// Marks that decisions in `tenant` (`None`: in all tenants) depend on what this entry changed.
    pub(super) fn policy_changed(&mut self, tenant: Option<&TenantId>) {
        self.state.policy_revision = Revision(self.log_index);
        self.effect(Effect::PolicyChanged { tenant: tenant.cloned() });
    }

    /// Like [`Change::policy_changed`], for the start or end of a run, which changes nobody else's rights.
    pub(super) fn runs_changed(&mut self, tenant: &TenantId) {
        self.state.policy_revision = Revision(self.log_index);
        let effect = Effect::RunsChanged { tenant: tenant.clone() };
        if self.effects.last() != Some(&effect) {
            self.effect(effect);
        }
    }

    /// Like [`Change::policy_changed`], for records of which those of `system` count in all tenants.
    pub(super) fn shared_policy_changed(&mut self, tenant: &TenantId) {
        self.policy_changed((!tenant.is_system()).then_some(tenant));
    }

    /// Stores a record under a new revision.
    pub(super) fn put<T: Kind>(&mut self, record: T) {
        let record = self.versioned(record);
        self.put_unchanged(record);
    }

    /// Stores a record without a new revision, for changes that do not concern the record itself (a key's last use).
    pub(super) fn put_unchanged<T: Kind>(&mut self, record: Versioned<T>) {
        self.write(record.clone().into());
        self.state.set(record);
    }

    pub(super) fn remove<T: Kind>(&mut self, key: &T::Key) {
        let Some(stored) = T::records(self.state).get(key) else { return };
        let name = RecordName::of::<T>(key, stored.value.tenant());
        self.erase(T::row_key(key));
        self.state.unset::<T>(key);
        if self.state.sources.remove(&name).is_some() {
            self.erase(RowKey::source(&name));
        }
    }

    /// Remembers which source made the record.
    pub(super) fn put_source(&mut self, record: RecordName, source: SourceId) {
        self.write(RowValue::Source { record: record.clone(), source: source.clone() });
        self.state.sources.insert(record, source);
    }

    pub(super) fn write(&mut self, value: RowValue) {
        self.rows.push(value.into());
    }

    pub(super) fn erase(&mut self, key: RowKey) {
        self.rows.push(RowChange { key, value: None });
    }

    fn versioned<T>(&self, value: T) -> Versioned<T> {
        Versioned { revision: self.log_index, value }
    }

    pub(super) fn put_cluster(&mut self, cluster: Cluster) {
        self.write(RowValue::Meta(meta_row(&cluster)));
        self.state.cluster = Some(cluster);
    }

    pub(super) fn put_node(&mut self, node: NodeRecord) {
        let record = self.versioned(node);
        self.write(RowValue::Node(record.clone()));
        self.state.nodes.insert(record.value.id, record);
    }

    /// Deletes a node's record, so that its name can be used again.
    pub(super) fn forget_node(&mut self, id: NodeId) {
        if self.state.nodes.remove(&id).is_some() {
            self.erase(RowKey::node(id));
        }
    }

    pub(super) fn put_join_token(&mut self, token: JoinToken) {
        self.write(RowValue::JoinToken(token.clone()));
        self.state.join_tokens.insert(token.id.clone(), token);
    }

    pub(super) fn remove_join_token(&mut self, id: &ApiKeyId) {
        self.erase(RowKey::join_token(id));
        self.state.join_tokens.remove(id);
    }

    /// Stores a node's activity. The batches of its window have rows of their own.
    pub(super) fn put_activity(&mut self, node: NodeId, activity: NodeActivity) {
        self.write(RowValue::Activity(activity_row(node, &activity)));
        self.state.activity.insert(node, activity);
    }

    pub(super) fn put_batch_row(&mut self, node: NodeId, seen: BatchSeen) {
        self.write(RowValue::Batch { node, seen });
    }

    pub(super) fn erase_batch_row(&mut self, node: NodeId, seen: &BatchSeen) {
        self.erase(RowKey::batch(node, seen.incarnation, seen.sequence));
    }

    pub(super) fn remove_activity(&mut self, node: NodeId) {
        super::open_calls::forget_all(self, node);
        if let Some(old) = self.state.activity.remove(&node) {
            self.erase(RowKey::activity(node));
            old.window.iter().for_each(|seen| self.erase_batch_row(node, seen));
        }
    }

    pub(super) fn put_command(&mut self, id: CommandId, seen: CommandSeen) {
        self.write(RowValue::Command { id, seen: seen.clone() });
        self.state.set_command(id, seen);
    }

    pub(super) fn remove_command(&mut self, id: CommandId) {
        self.erase(RowKey::command(id));
        self.state.unset_command(id);
    }

    pub(super) fn put_closed_session(&mut self, id: McpSessionId, expires_at: TimestampMs) {
        self.write(RowValue::ClosedSession { id, expires_at });
        self.state.set_closed_session(id, expires_at);
    }

    pub(super) fn remove_closed_session(&mut self, id: McpSessionId) {
        self.erase(RowKey::closed_session(id));
        self.state.unset_closed_session(id);
    }

    pub(super) fn put_clock(&mut self, node: NodeId, at: TimestampMs) {
        self.write(RowValue::Clock { node, at });
        self.state.clocks.insert(node, at);
    }

    pub(super) fn remove_clock(&mut self, node: NodeId) {
        if self.state.clocks.remove(&node).is_some() {
            self.erase(RowKey::clock(node));
        }
    }
}
