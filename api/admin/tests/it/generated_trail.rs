//! Generates audit events with overlapping calls, and computes the rows of the SQL tables directly from them.

use std::collections::BTreeMap;

use only1mcp_domain::audit::{self, *};
use only1mcp_domain::ids::{AuditIndex, CallId, NodeId, TenantId};
use only1mcp_domain::time::TimestampMs;
use only1mcp_tables::{AuditRow, CallRow, Completion, FindingRow, Row, Value};

use crate::memory::NOW_MS;
use crate::world::World;

pub const SECRET: &str = "[encrypted:4:AAAA]";

pub fn time_of(index: u64) -> u64 {
    NOW_MS + index / 3 * 1_000
}

struct Generator {
    random: u64,
    running: Vec<(TenantId, CallId)>,
}

impl Generator {
    fn below(&mut self, bound: usize) -> usize {
        self.random = self.random.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1);
        (self.random >> 33) as usize % bound
    }

    fn pick(&mut self, texts: &[&str]) -> String {
        texts[self.below(texts.len())].to_owned()
    }

    fn detail(&mut self, event: &mut AuditEvent, name: &str, texts: &[&str]) {
        event.details.extend(Some((name.to_owned(), self.pick(texts))).filter(|(_, text)| !text.is_empty()));
    }

    fn event(&mut self, index: u64) -> AuditEvent {
        let tenant = self.pick(&["acme", "acme", "acme", "other"]);
        let home = if self.below(30) == 0 { "system".to_owned() } else { tenant.clone() };
        let mut event = AuditEvent {
            kind: EventKind::AccessDenied,
            severity: Severity::ALL[self.below(4)],
            tenant: TenantId::new(&tenant).unwrap(),
            actor: EventActor {
                tenant: home,
                id: self.pick(&["ann", "bob", "cem"]),
                via: self.pick(&["key:a", ""]),
            },
            impersonator: (self.below(9) == 0).then(|| EventActor { id: "ann".into(), ..Default::default() }),
            action: "tools/call".into(),
            resource: EventResource {
                kind: self.pick(&["tool", "model"]),
                id: self.pick(&["a__read", "b__é", SECRET, ""]),
            },
            outcome: EventOutcome::ALL[self.below(4)],
            reason: self.pick(&["", "timed_out", "success"]),
            call: None,
            decision: None,
            revision: None,
            node: NodeId(1),
            observed_at: TimestampMs(0),
            log_time: TimestampMs(time_of(index)),
            request_id: index.to_string(),
            session_id: if self.below(60) == 0 {
                "plain".into()
            } else {
                self.pick(&["", &"0a".repeat(16), &"f1".repeat(16)])
            },
            ip_address: None,
            user_agent: String::new(),
            geo_location: None,
            before_state: None,
            after_state: None,
            diff: None,
            details: Vec::new(),
            personal: Vec::new(),
            signature: None,
        };
        self.detail(&mut event, "data_class", &["", "", "", "", "phi_data personal_data", "personal_data"]);
        self.detail(&mut event, "subjects phi_data 1", &["", "patient-hash"]);
        self.detail(
            &mut event,
            "finding 1",
            &["", "", "rule=a action=mask place=results kind=iban count=2 pointer=/a"],
        );
        self.detail(
            &mut event,
            "finding 2",
            &["", "", "rule=b action=observe place=arguments kind=not_checked count=1 pointer=slow"],
        );
        match self.below(10) {
            0..4 if self.running.len() > 8 => self.complete(&mut event),
            0..8 => self.admit(&mut event, index),
            8 => event.call = self.running.first().map(|(_, call)| *call),
            _ => {}
        }
        event
    }

    fn admit(&mut self, event: &mut AuditEvent, index: u64) {
        let call = CallId(u128::from(index * 7_919).to_le_bytes());
        (event.kind, event.call) = (EventKind::AccessGranted, Some(call));
        self.running.push((event.tenant.clone(), call));
        self.detail(event, "role_path", &["admin", "lead > developer"]);
        self.detail(event, "project", &["", "search"]);
        self.detail(event, "upstream", &["a", "b"]);
        self.detail(event, "agent", &["", "bot"]);
        self.detail(event, "agent_session", &["", "", "run-1", SECRET]);
    }

    fn complete(&mut self, event: &mut AuditEvent) {
        let position = self.below(self.running.len());
        let (tenant, call) = self.running.remove(position);
        (event.kind, event.tenant, event.call) = (EventKind::DataAccess, tenant, Some(call));
        (event.action, event.impersonator) = ("call.complete".into(), None);
        event.actor = EventActor { tenant: "system".into(), id: "node-1".into(), via: "node:1".into() };
        event.resource = EventResource { kind: "call".into(), id: call.to_hex() };
        for name in ["duration_ms", "result_bytes", "argument_tokens", "result_tokens"] {
            self.detail(event, name, &["", "0", "7", "70000", "18446744073709551615"]);
        }
    }
}

/// Extends the trail up to the event `last`.
pub fn generate(world: &World, seed: u64, last: u64) {
    let mut generator = Generator { random: seed, running: Vec::new() };
    world.memory.change(|state, events| {
        for index in state.chain.index.0 + 1..=last {
            let bytes = audit::encode(&generator.event(index));
            events.push(ChainedEvent { index: AuditIndex(index), bytes, ..events[0].clone() });
        }
        state.chain.index = AuditIndex(last);
    });
}

pub type Cells = BTreeMap<&'static str, String>;

fn cells<R: Row>(row: &R) -> Cells {
    let texts = R::GETTERS.iter().map(|get| match get(row) {
        Value::Null => "-".to_owned(),
        Value::Number(number) => number.to_string(),
        Value::Text(text) => text.into_owned(),
    });
    R::COLUMNS.iter().map(|column| column.name).zip(texts).collect()
}

/// Returns acme's rows of each table.
pub fn expected_rows(world: &World) -> [(&'static str, Vec<Cells>); 3] {
    let state = world.memory.state();
    let (mut events, mut findings) = (Vec::new(), Vec::new());
    let mut calls: BTreeMap<Option<CallId>, (AuditEvent, CallRow)> = BTreeMap::new();
    for chained in world.memory.events() {
        let (index, event) = (chained.index.0, audit::decode(&chained.bytes).unwrap());
        if event.tenant.as_str() != "acme"
            || chained.index > state.chain.index
            || state.expired(&chained).is_some()
        {
            continue;
        }
        let event = world.ports.personal.reveal_event(&state, &event).into_owned();
        let mut event = state.clock.rewinds.redated(chained.index, event);
        if event.kind == EventKind::AccessGranted {
            calls.insert(event.call, (event.clone(), CallRow::admitted(index, &event)));
        } else if let Some((admission, call)) =
            calls.get_mut(&event.call).filter(|_| Completion::is_one(&event))
        {
            call.completion = Completion::of(&event);
            event.actor = EventActor { via: event.actor.via.clone(), ..admission.actor.clone() };
            event.resource = admission.resource.clone();
            event.details.extend(admission.details.iter().find(|(name, _)| name == "agent").cloned());
        }
        findings.extend(FindingRow::of(index, &event).map(|row| cells(&row)));
        events.push(cells(&AuditRow { index, hash: chained.hash, event }));
    }
    [
        ("calls", calls.values().map(|(_, call)| cells(call)).collect()),
        ("audit_log", events),
        ("findings", findings),
    ]
}
