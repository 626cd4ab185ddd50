//! Generates records of a node's activity, one of each kind.

use only1mcp_domain::activity::{
    Admission, AuditRead, AuditReadKind, Batch, CallOutcome, Caller, Completion, Hold, ItemKind, NoticeKind,
    Record, Refusal, Return, SessionEvent, Unauthenticated,
};
use only1mcp_domain::decide::Reason;
use only1mcp_domain::ids::{CallId, DecisionId, Incarnation, McpSessionId, Revision};
use only1mcp_domain::ledger::{Ask, AskPart, Charge};
use only1mcp_domain::model::Tags;

use crate::random::Gen;

impl Gen {
    fn caller(&mut self) -> Caller {
        Caller {
            tenant: self.tenant_id(),
            principal: self.principal_id(),
            key: self.option(Gen::key_id),
            session: self.option(|g| McpSessionId(g.raw())),
            project: self.option(Gen::project_id),
            ip: self.option(Gen::ip),
            user_agent: self.text(),
            personal: None,
            request_id: self.text(),
            agent: None,
            agent_session: String::new(),
        }
    }

    pub fn item_kind(&mut self) -> ItemKind {
        // Not the last kind, because new kinds would then change golden files.
        self.pick(&[ItemKind::Administration, ItemKind::Tool, ItemKind::Prompt, ItemKind::Resource])
    }

    fn session_event(&mut self) -> Box<SessionEvent> {
        Box::new(SessionEvent {
            caller: self.caller(),
            tenant: self.tenant_id(),
            client_name: self.text(),
            client_version: self.text(),
            protocol_version: self.text(),
            observed_at: self.time(),
        })
    }

    pub fn admission(&mut self) -> Admission {
        Admission {
            call: CallId(self.raw()),
            caller: self.caller(),
            tenant: self.tenant_id(),
            kind: self.item_kind(),
            item: self.text(),
            upstream: self.upstream_id(),
            argument_digest: self.digest(),
            decision: DecisionId(self.raw()),
            grant: self.grant_id(),
            role_path: self.list(Gen::role_id),
            revision: Revision(self.number()),
            mode: self.seal_mode(),
            observed_at: self.time(),
            holds: Vec::new(),
            quote: None,
            counts: Vec::new(),
            tags: Tags::new(),
            owner: None,
            rules: Default::default(),
        }
    }

    pub fn completion(&mut self) -> Completion {
        Completion {
            call: CallId(self.raw()),
            tenant: self.tenant_id(),
            outcome: self.pick(&[
                CallOutcome::Success,
                CallOutcome::ToolError,
                CallOutcome::UpstreamError,
                CallOutcome::UpstreamFailed,
                CallOutcome::TimedOut,
                CallOutcome::Cancelled,
                CallOutcome::Withheld,
                CallOutcome::Unknown,
            ]),
            result_digest: self.digest(),
            result_bytes: self.number(),
            duration_ms: self.number(),
            observed_at: self.time(),
            charges: Vec::new(),
            cost: None,
            taken_out: Vec::new(),
            tokens: None,
            findings: Vec::new(),
            data: None,
            model: None,
        }
    }

    pub fn refusal(&mut self) -> Refusal {
        Refusal {
            decision: DecisionId(self.raw()),
            caller: self.caller(),
            tenant: self.tenant_id(),
            kind: self.item_kind(),
            item: self.text(),
            // Not the last reason, because new reasons would then change golden files.
            reason: if self.flag() { Reason::SessionClosed } else { self.pick(Reason::ALL) },
            limit: None,
            revision: Revision(self.number()),
            count: self.number32(),
            first_at: self.time(),
            last_at: self.time(),
            findings: Vec::new(),
        }
    }

    /// Uses a fork, so that later values in golden files do not change.
    pub fn audit_read(&mut self) -> AuditRead {
        let mut g = self.fork();
        AuditRead {
            kind: g.pick(&[
                AuditReadKind::Query,
                AuditReadKind::Verify,
                AuditReadKind::Export,
                AuditReadKind::Watch,
            ]),
            caller: g.caller(),
            tenant: g.tenant_id(),
            everyone: g.flag(),
            asked: g.text(),
            events: g.number(),
            count: g.number32(),
            first_at: g.time(),
            last_at: g.time(),
        }
    }

    /// Returns one record of each kind, and another one of kinds that got more fields later. The bytes in a golden file
    /// depend on the records before it, so add new ones at the end.
    pub fn records(&mut self) -> Vec<Record> {
        let mut all = self.first_records();
        all.extend(self.ledger_records());
        all.extend(self.priced_records());
        all.extend(self.separate(50).tagged_records());
        all.extend(self.subject_records());
        all.push(self.overrun_record());
        all.push(self.limit_refusal_record());
        all
    }

    /// Returns a charge above its hold. Like all later values, it comes from a separate generator.
    fn overrun_record(&self) -> Record {
        let mut g = self.separate(240);
        let (account, end, amount) = (g.account_key(), g.time(), g.money());
        let charges = vec![Charge { account, end, amount, held: true, beyond: g.money() }];
        Record::Completion(Completion { charges, ..g.completion() })
    }

    fn limit_refusal_record(&self) -> Record {
        let mut g = self.separate(241);
        let limit = Some((g.account_key(), g.time()));
        Record::Refusal(Box::new(Refusal { limit, ..g.refusal() }))
    }

    fn first_records(&mut self) -> Vec<Record> {
        vec![
            Record::Admission(Box::new(self.admission())),
            Record::Completion(self.completion()),
            Record::Refusal(Box::new(self.refusal())),
            Record::SessionOpened(self.session_event()),
            Record::SessionClosed(self.session_event()),
            Record::Unauthenticated(Unauthenticated {
                causes: Vec::new(),
                provider: None,
                count: self.number(),
                sources: self.list(|g| (g.ip(), g.number())),
                first_at: self.time(),
                last_at: self.time(),
            }),
            Record::KeyUsed { key: self.key_id(), at: self.time() },
            Record::NodeNotice {
                kind: self.pick(&[NoticeKind::Startup, NoticeKind::Shutdown, NoticeKind::Alarm]),
                detail: self.text(),
            },
            Record::AuditRead(Box::new(self.audit_read())),
        ]
    }

    fn ledger_records(&mut self) -> Vec<Record> {
        let mut admission = self.admission();
        admission.holds = self.list(|g| Hold { account: g.account_key(), end: g.time(), amount: g.money() });
        let mut completion = self.completion();
        completion.charges = self.list(|g| Charge {
            account: g.account_key(),
            end: g.time(),
            amount: g.money(),
            held: g.flag(),
            beyond: 0,
        });
        vec![
            Record::Admission(Box::new(admission)),
            Record::Completion(completion),
            Record::Ask(Box::new(Ask {
                call: CallId(self.raw()),
                direct: self.flag(),
                low_priority: false,
                replaces: false,
                until: self.time(),
                parts: self.list(|g| AskPart {
                    account: g.account_key(),
                    end: g.time(),
                    need: g.money(),
                    want: g.money(),
                }),
            })),
            Record::Return(self.list(|g| Return { account: g.account_key(), amount: g.money() })),
            Record::Restarted { complete: self.flag() },
            Record::SettledThrough(self.time()),
        ]
    }

    pub fn batch(&mut self) -> Batch {
        self.batch_of(Gen::first_records)
    }

    pub fn ledger_batch(&mut self) -> Batch {
        self.batch_of(Gen::ledger_records)
    }

    fn batch_of(&mut self, records: impl FnOnce(&mut Self) -> Vec<Record>) -> Batch {
        Batch {
            node: self.node_id(),
            incarnation: Incarnation(self.number()),
            sequence: self.number(),
            digest: self.digest(),
            records: records(self),
        }
    }
}
