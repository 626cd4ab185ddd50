//! Converts the state to rows and back, and computes its digest.

use std::collections::BTreeMap;

use sha3::{Digest as _, Sha3_256};

use crate::audit::ChainHead;
use crate::ids::{AuditIndex, Digest, Incarnation, NodeId, Revision};
use crate::ledger::AccountKey;
use crate::model::{Erasure, Retention};
use crate::row::{ActivityRow, HeadRow, MetaRow, RowChange, RowError, RowKey, RowValue, Table};
use crate::state::{BatchSeen, Cluster, NodeActivity, State};

impl State {
    /// Returns every row of the state, in the order of their keys. Audit events and cost records are not among them:
    /// they exist only in the storage engine.
    pub fn rows(&self) -> Vec<RowChange> {
        self.each_row().collect()
    }

    /// Like [`State::rows`], but makes the rows one at a time, because a state may be large.
    pub fn each_row(&self) -> impl Iterator<Item = RowChange> + Send + '_ {
        let meta = self.cluster.as_ref().map(|cluster| RowValue::Meta(meta_row(cluster))).into_iter();
        let batches = self.activity.iter().flat_map(|(node, activity)| {
            activity.window.iter().map(|seen| RowValue::Batch { node: *node, seen: *seen })
        });
        let records = |table| self.record_rows(table);
        meta.chain([RowValue::Head(self.head_row())])
            .chain(records(Table::Tenants))
            .chain(records(Table::Principals))
            .chain(records(Table::ApiKeys))
            .chain(records(Table::Roles))
            .chain(records(Table::Grants))
            .chain(records(Table::Restrictions))
            .chain(records(Table::Denies))
            .chain(records(Table::Upstreams))
            .chain(self.nodes.values().cloned().map(RowValue::Node))
            .chain(self.join_tokens.values().cloned().map(RowValue::JoinToken))
            .chain(
                self.activity
                    .iter()
                    .map(|(node, activity)| RowValue::Activity(activity_row(*node, activity))),
            )
            .chain(batches)
            .chain(
                self.commands_seen.iter().map(|(id, seen)| RowValue::Command { id: *id, seen: seen.clone() }),
            )
            .chain(
                self.closed_sessions
                    .iter()
                    .map(|(id, at)| RowValue::ClosedSession { id: *id, expires_at: *at }),
            )
            .chain(self.clocks.iter().map(|(node, at)| RowValue::Clock { node: *node, at: *at }))
            .chain(records(Table::Budgets))
            .chain(self.account_rows())
            .chain(
                self.ledger
                    .waiters
                    .iter()
                    .map(|(place, waiter)| RowValue::Waiter { place: *place, waiter: waiter.clone() }),
            )
            .chain(
                self.ledger
                    .settled_through
                    .iter()
                    .map(|(node, at)| RowValue::Settled { node: *node, at: *at }),
            )
            .chain(records(Table::Prices))
            .chain(records(Table::Meterings))
            .chain(records(Table::Discounts))
            .chain(records(Table::Rates))
            .chain(self.month_usage.0.iter().map(|((tenant, month, scope), used)| RowValue::MonthUsage {
                tenant: tenant.clone(),
                month: *month,
                scope: scope.clone(),
                used: *used,
            }))
            .chain(self.corrected.iter().map(|((tenant, record, part), posted_at)| RowValue::Corrected {
                posted_at: *posted_at,
                tenant: tenant.clone(),
                record: *record,
                part: *part,
            }))
            .chain(self.raised.iter().map(|((tenant, metering), bounds)| RowValue::Raised {
                tenant: tenant.clone(),
                metering: metering.clone(),
                bounds: *bounds,
            }))
            .chain(records(Table::Webhooks))
            .chain(
                self.singleton_jobs
                    .iter()
                    .map(|(id, job)| RowValue::SingletonJob { id: id.clone(), job: job.clone() }),
            )
            .chain(self.subjects.iter().map(|((tenant, principal), subject)| RowValue::Subject {
                tenant: tenant.clone(),
                principal: principal.clone(),
                subject: subject.clone(),
            }))
            // Defaults are stored as no row, so that clusters that never used these features keep the same rows as
            // before they existed.
            .chain((self.erasure != Erasure::default()).then(|| RowValue::Erasure(self.erasure.clone())))
            .chain((self.retention != Retention::default()).then_some(RowValue::Retention(self.retention)))
            .chain(self.dropped.values().cloned().map(RowValue::Dropped))
            .chain(records(Table::PlainRecords))
            .chain(
                self.sources.iter().map(|(record, source)| RowValue::Source {
                    record: record.clone(),
                    source: source.clone(),
                }),
            )
            .chain(self.open_calls.iter().map(|((node, _), admission)| RowValue::OpenCall {
                node: *node,
                admission: admission.clone(),
            }))
            .chain(self.past.rows().map(RowValue::Past))
            .chain(self.grant_activity.rows().map(RowValue::GrantActivity))
            .chain(self.tenant_retention.iter().map(|(tenant, retention)| RowValue::TenantRetention {
                tenant: tenant.clone(),
                retention: retention.clone(),
            }))
            .chain(
                self.homes.iter().map(|(home, location)| RowValue::Home {
                    home: home.clone(),
                    location: location.clone(),
                }),
            )
            .map(RowChange::from)
    }

    /// The accounts' rows in the order of their row keys, which follow the text of the limit and not the order of the
    /// map.
    fn account_rows(&self) -> impl Iterator<Item = RowValue> + Send + '_ {
        let mut places: Vec<(RowKey, &AccountKey)> =
            self.ledger.accounts.keys().map(|key| (RowKey::account(key), key)).collect();
        places.sort_unstable_by(|(one, _), (other, _)| one.cmp(other));
        places.into_iter().filter_map(|(_, key)| {
            let account = self.ledger.accounts.get(key)?.clone();
            Some(RowValue::Account { key: key.clone(), account })
        })
    }

    /// Rebuilds the state from its rows, in any order. Audit events and cost records are skipped.
    /// Errors: `RowError` for a batch of a node that has no activity.
    pub fn from_rows(rows: impl IntoIterator<Item = RowValue>) -> Result<Self, RowError> {
        let mut state = Self::default();
        let mut batches: BTreeMap<(NodeId, Incarnation, u64), BatchSeen> = BTreeMap::new();
        for row in rows {
            match row {
                RowValue::Meta(meta) => state.cluster = Some(cluster(meta)),
                RowValue::Head(head) => state.set_head(&head),
                RowValue::Record(record) => state.restore(*record),
                RowValue::Source { record, source } => drop(state.sources.insert(record, source)),
                RowValue::Node(record) => {
                    state.nodes.insert(record.value.id, record);
                }
                RowValue::JoinToken(token) => {
                    state.join_tokens.insert(token.id.clone(), token);
                }
                RowValue::Activity(row) => {
                    state.activity.insert(row.node, activity(&row));
                }
                RowValue::Batch { node, seen } => {
                    batches.insert((node, seen.incarnation, seen.sequence), seen);
                }
                RowValue::OpenCall { node, admission } => {
                    state.open_calls.insert((node, admission.call), admission);
                }
                RowValue::Command { id, seen } => state.set_command(id, seen),
                RowValue::ClosedSession { id, expires_at } => state.set_closed_session(id, expires_at),
                RowValue::Clock { node, at } => {
                    state.clocks.insert(node, at);
                }
                RowValue::Audit(_) | RowValue::Cost(_) => {}
                RowValue::Account { key, account } => state.ledger.set_account(key, account),
                RowValue::Waiter { place, waiter } => {
                    state.ledger.waiters.insert(place, waiter);
                }
                RowValue::Settled { node, at } => {
                    state.ledger.settled_through.insert(node, at);
                }
                RowValue::MonthUsage { tenant, month, scope, used } => {
                    state.month_usage.0.insert((tenant, month, scope), used);
                }
                RowValue::Raised { tenant, metering, bounds } => {
                    state.raised.insert((tenant, metering), bounds);
                }
                RowValue::Corrected { tenant, record, part, posted_at } => {
                    state.corrected.insert((tenant, record, part), posted_at);
                }
                RowValue::SingletonJob { id, job } => {
                    state.singleton_jobs.insert(id, job);
                }
                RowValue::Subject { tenant, principal, subject } => {
                    state.set_subject((tenant, principal), subject);
                }
                RowValue::Erasure(erasure) => state.erasure = erasure,
                RowValue::Retention(retention) => state.retention = retention,
                RowValue::TenantRetention { tenant, retention } => {
                    state.tenant_retention.insert(tenant, retention);
                }
                RowValue::Home { home, location } => {
                    state.homes.insert(home, location);
                }
                RowValue::Past(row) => state.past.set(row),
                RowValue::GrantActivity(row) => state.grant_activity.set(row),
                RowValue::Dropped(dropped) => {
                    state.dropped.insert((dropped.drop.first, dropped.drop.number), dropped);
                }
            }
        }
        for ((node, _, sequence), seen) in batches {
            let Some(activity) = state.activity.get_mut(&node) else {
                return Err(RowError {
                    detail: format!("batch {sequence} of node {node}, which has no activity"),
                });
            };
            activity.window.push_back(seen);
        }
        Ok(state)
    }

    /// Returns the SHA3-256 over all rows in key order, each key and value preceded by its length. `encode` returns the
    /// bytes as which a row is stored. The digest is equal on all nodes at equal indexes.
    pub fn digest(&self, encode: impl Fn(&RowValue) -> Vec<u8>) -> Digest {
        let mut hasher = StateHasher::default();
        self.each_row().for_each(|row| hasher.add(&row, &encode));
        hasher.finish()
    }

    pub fn head_row(&self) -> HeadRow {
        HeadRow {
            chain_index: self.chain.index.0,
            chain_hash: self.chain.hash,
            log_time: self.log_time,
            policy_revision: self.policy_revision.0,
            last_applied: self.last_applied,
            clock: self.clock.clone(),
        }
    }

    fn set_head(&mut self, head: &HeadRow) {
        self.chain = ChainHead { index: AuditIndex(head.chain_index), hash: head.chain_hash };
        self.log_time = head.log_time;
        self.clock = head.clock.clone();
        self.policy_revision = Revision(head.policy_revision);
        self.last_applied = head.last_applied;
    }
}

/// Computes [`State::digest`] from the rows of [`State::each_row`], a few at a time.
#[derive(Default)]
pub struct StateHasher(Sha3_256);

impl StateHasher {
    pub fn add(&mut self, row: &RowChange, encode: impl Fn(&RowValue) -> Vec<u8>) {
        self.part(&row.key.0);
        if let Some(value) = &row.value {
            self.part(&encode(value));
        }
    }

    fn part(&mut self, bytes: &[u8]) {
        self.0.update((bytes.len() as u64).to_be_bytes());
        self.0.update(bytes);
    }

    pub fn finish(self) -> Digest {
        Digest(self.0.finalize().into())
    }
}

pub fn meta_row(cluster: &Cluster) -> MetaRow {
    MetaRow {
        cluster_id: cluster.id,
        settings: cluster.settings.clone(),
        key_hash_key: cluster.key_hash_key.clone(),
        session_key: cluster.session_key.clone(),
        next_node: cluster.next_node,
        former_nodes: cluster.former_nodes.clone(),
        archive_keys: cluster.archive_keys.iter().cloned().collect(),
        default_tier: cluster.default_tier,
        epoch: cluster.epoch,
    }
}

fn cluster(row: MetaRow) -> Cluster {
    Cluster {
        id: row.cluster_id,
        settings: row.settings,
        key_hash_key: row.key_hash_key,
        session_key: row.session_key,
        next_node: row.next_node,
        former_nodes: row.former_nodes.clone(),
        archive_keys: row.archive_keys.into_iter().collect(),
        default_tier: row.default_tier,
        epoch: row.epoch,
    }
}

pub fn activity_row(node: NodeId, activity: &NodeActivity) -> ActivityRow {
    ActivityRow {
        node,
        incarnation: activity.incarnation.0,
        last_sequence: activity.last_sequence,
        journal_closed: activity.journal_closed,
        unjournaled: activity.unjournaled,
    }
}

fn activity(row: &ActivityRow) -> NodeActivity {
    NodeActivity {
        incarnation: Incarnation(row.incarnation),
        last_sequence: row.last_sequence,
        journal_closed: row.journal_closed,
        unjournaled: row.unjournaled,
        window: imbl::Vector::new(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn empty_state_has_only_a_head_row() {
        let state = State::default();
        let rows = state.rows();
        assert_eq!(rows.len(), 1);
        assert_eq!(State::from_rows(rows.into_iter().filter_map(|row| row.value)).unwrap(), state);
        assert_eq!(State::from_rows([]).unwrap(), state);
    }

    #[test]
    fn batch_of_unknown_node_is_refused() {
        let seen = BatchSeen {
            incarnation: Incarnation(1),
            sequence: 1,
            digest: Digest([0; 32]),
            first_index: AuditIndex(1),
        };
        assert!(State::from_rows([RowValue::Batch { node: NodeId(1), seen }]).is_err());
    }

    #[test]
    fn digest_changes_with_any_row() {
        let encode = |row: &RowValue| format!("{row:?}").into_bytes();
        let mut state = State::default();
        let empty = state.digest(encode);
        state.clocks.insert(NodeId(1), crate::time::TimestampMs(5));
        let with_clock = state.digest(encode);
        assert_ne!(empty, with_clock);
        state.clocks.insert(NodeId(1), crate::time::TimestampMs(6));
        assert_ne!(with_clock, state.digest(encode));
    }
}
