//! A cluster's state under test. Every entry goes through [`World::apply_entry`], which checks the invariants that hold
//! after each entry.

use std::collections::BTreeMap;

use only1mcp_apply::Apply as _;
use only1mcp_domain::audit::{AuditEvent, Verifier, decode};
use only1mcp_domain::command::{Actor, Command, Entry, RecordCommand, RegisterNode};
use only1mcp_domain::cost::CostRecord;
use only1mcp_domain::ids::*;
use only1mcp_domain::model::*;
use only1mcp_domain::row::{RowKey, RowValue, Table};
use only1mcp_domain::time::TimestampMs;
use only1mcp_domain::{Applied, Outcome, Rejection, State};

pub use crate::apply_records::*;

pub const START_MS: u64 = 1_800_000_000_000;

#[derive(Clone)]
pub struct World {
    pub state: State,
    /// The rows that a disk would hold, without audit rows and cost records.
    pub mirror: BTreeMap<RowKey, RowValue>,
    /// The cost records that a disk would hold. The state does not keep them.
    pub costs: BTreeMap<RowKey, CostRecord>,
    pub events: Vec<AuditEvent>,
    pub verifier: Verifier,
    pub now_ms: u64,
    commands: u64,
}

impl World {
    pub fn empty() -> Self {
        Self {
            state: State::default(),
            mirror: BTreeMap::new(),
            costs: BTreeMap::new(),
            events: Vec::new(),
            verifier: Verifier::default(),
            now_ms: START_MS,
            commands: 0,
        }
    }

    /// A formed cluster with node 1 and the operator `root`, and nothing else.
    pub fn formed() -> Self {
        let mut world = Self::empty();
        let formed = world.submit(&local(), form());
        assert_eq!(formed.outcome, Ok(Outcome::Done { log_index: 1 }));
        world
    }

    /// A formed cluster with the tenant `acme`. It has the upstream `files` and the principals `ann` (admin), `dev`
    /// (developer) and `bot` (a service without grants), each with a key `key-NAME`.
    pub fn with_acme() -> Self {
        let mut world = Self::formed();
        world.must(Command::Record(RecordCommand::CreateTenant(Box::new(tenant("acme")))));
        for (id, role) in [("ann", Some("admin")), ("dev", Some("developer")), ("bot", None)] {
            let mut new = principal("acme", id);
            if id == "bot" {
                new.kind = PrincipalKind::Service;
            }
            world.must(Command::Record(RecordCommand::CreatePrincipal(new)));
            world.must(Command::Record(RecordCommand::CreateApiKey(key("acme", id, &format!("key-{id}")))));
            if let Some(role) = role {
                world.must(Command::Record(RecordCommand::CreateGrant(grant(
                    "acme",
                    &format!("g-{id}"),
                    id,
                    role,
                ))));
            }
        }
        world.must(Command::Record(RecordCommand::PutUpstream {
            upstream: Box::new(upstream("acme", "files")),
            if_revision: None,
        }));
        world
    }

    /// Submits the command as the operator. Panics when it is refused.
    pub fn must(&mut self, command: Command) -> Outcome {
        self.submit(&operator(), command.clone()).outcome.unwrap_or_else(|no| panic!("{no}: {command:?}"))
    }

    /// Submits the command as the operator and returns its rejection. Panics when it is accepted.
    pub fn refused(&mut self, command: Command) -> Rejection {
        self.submit(&operator(), command.clone())
            .outcome
            .err()
            .unwrap_or_else(|| panic!("accepted: {command:?}"))
    }

    pub fn submit(&mut self, actor: &Actor, command: Command) -> Applied {
        self.commands += 1;
        let mut id = [0; 16];
        id[8..].copy_from_slice(&self.commands.to_be_bytes());
        self.apply_entry(&Entry {
            actor: actor.clone(),
            command_id: Some(CommandId(id)),
            request_digest: Digest([1; 32]),
            observed_at: TimestampMs(self.now_ms),
            command,
            signature: None,
            origin: None,
        })
    }

    /// Applies the entry and checks the invariants that hold after each entry.
    pub fn apply_entry(&mut self, entry: &Entry) -> Applied {
        let before = self.state.clone();
        let log_index = before.last_applied + 1;
        let applied = self.state.apply(log_index, entry);
        for change in applied.rows.clone() {
            assert_eq!(change.value.as_ref().map(RowValue::key).unwrap_or(change.key.clone()), change.key);
            match change.value {
                Some(RowValue::Cost(record)) => drop(self.costs.insert(change.key, *record)),
                Some(value) => {
                    let is_once = change.key.table().unwrap().is_written_once();
                    assert!(self.mirror.insert(change.key, value).is_none() || !is_once);
                }
                None => {
                    assert!(self.mirror.remove(&change.key).is_some(), "nothing at {:?}", change.key.table())
                }
            }
        }
        for event in &applied.audit {
            self.verifier.push(event).unwrap();
            self.events.push(decode(&event.bytes).unwrap());
        }
        assert_eq!(self.verifier.head(), self.state.chain);
        assert_eq!(self.state.last_applied, log_index);
        assert!(self.state.log_time >= before.log_time || self.state.clock.rewinds != before.clock.rewinds);
        if applied.outcome.is_err() {
            assert_unchanged(&before, &self.state);
            assert!(applied.effects.is_empty());
        }
        applied
    }

    /// Asserts that the disk's rows equal those of the state, and that the same state can be rebuilt from them.
    pub fn assert_mirrored(&self) {
        let rows = self.state.rows();
        assert!(rows.windows(2).all(|pair| pair[0].key < pair[1].key), "rows are in key order");
        let own: BTreeMap<RowKey, RowValue> =
            rows.into_iter().map(|row| (row.key, row.value.unwrap())).collect();
        assert_eq!(own, self.mirror);
        assert!(!own.keys().any(|key| key.table() == Some(Table::Audit)));
        assert_eq!(State::from_rows(own.into_values().rev()).unwrap(), self.state);
    }

    pub fn last_event(&self) -> &AuditEvent {
        self.events.last().unwrap()
    }

    /// Applies a tick of node 1, so that log time follows `now_ms`.
    pub fn tick(&mut self) {
        let applied = self.submit(&node(1), Command::Tick { node: NodeId(1) });
        assert!(applied.outcome.is_ok() && applied.audit.is_empty());
    }

    /// Opens a new incarnation of the node's journal.
    pub fn open(&mut self, id: u64) -> Incarnation {
        match self.submit(&node(id), Command::OpenIncarnation { node: NodeId(id) }).outcome {
            Ok(Outcome::IncarnationOpened { incarnation, .. }) => incarnation,
            other => panic!("{other:?}"),
        }
    }

    /// Registers a learner with a new join token.
    pub fn join(&mut self, name: &str) -> NodeId {
        let token = token(&format!("t-{name}"));
        self.must(Command::CreateJoinToken(token.clone()));
        let node = RegisterNode { token: Some(token.id), ..register(name) };
        match self.submit(&local(), Command::RegisterNode(node)).outcome {
            Ok(Outcome::NodeRegistered { node }) => node,
            other => panic!("{other:?}"),
        }
    }
}

/// Asserts that a rejected command changed at most the chain, the clocks, and the memory of commands and sessions.
pub fn assert_unchanged(before: &State, after: &State) {
    let mut after = after.clone();
    after.chain = before.chain;
    after.clocks = before.clocks.clone();
    after.log_time = before.log_time;
    after.clock = before.clock.clone();
    after.last_applied = before.last_applied;
    after.commands_seen = before.commands_seen.clone();
    after.commands_by_index = before.commands_by_index.clone();
    after.closed_sessions = before.closed_sessions.clone();
    after.closed_by_expiry = before.closed_by_expiry.clone();
    assert!(*before == after, "a rejected command changed the state");
}
