//! Generates what feature level 17 adds: conditions on calls, masks, projects, offers and approvals.

use std::sync::Arc;

use only1mcp_domain::activity::{Admission, Batch, Completion, Record, RulesMet};
use only1mcp_domain::command::{Command, Entry};
use only1mcp_domain::model::*;
use only1mcp_domain::model::{AccessOffer, AnyRecord, Mask, Project};
use only1mcp_domain::row::RowValue;
use only1mcp_domain::state::Versioned;

use crate::random::Gen;

const GROUP: u64 = 370;

impl Gen {
    pub fn policy_entries(&self) -> Vec<Entry> {
        let mut g = self.separate(GROUP);
        let mut steps = vec![
            ApprovalStep::Park {
                item: g.text(),
                digest: g.digest(),
                rule: g.rule_id(),
                secrets: g.confidential(),
                agent: None,
            },
            ApprovalStep::Decide {
                approves: g.flag(),
                reason: g.text(),
                standing_ms: g.number(),
                on_behalf_of: g.option(Gen::principal_id),
            },
            ApprovalStep::End,
        ];
        for wanted in [
            ApprovalSubject::Role(g.role_id()),
            ApprovalSubject::Tool(g.text()),
            ApprovalSubject::BreakGlass(g.role_id()),
        ] {
            steps.push(ApprovalStep::Ask { wanted, for_ms: g.number(), reason: g.text() });
        }
        let change = |step| {
            Command::Approval(Box::new(ApprovalChange {
                tenant: g.tenant_id(),
                id: g.record_id(),
                encrypted_item: None,
                step,
            }))
        };
        let mut commands: Vec<Command> = steps.into_iter().map(change).collect();
        let rules = RulesMet {
            flow: CallFlow::default(),
            approvals: g.list(Gen::record_id),
            conditional: g.list(Gen::rule_id),
            observed: g.list(Gen::rule_id),
            findings: Vec::new(),
            recording: None,
            data: None,
            encrypted_item: None,
            provider_tools: Vec::new(),
        };
        let records = vec![
            Record::Admission(Box::new(Admission { rules, ..g.admission() })),
            Record::Completion(Completion {
                taken_out: g.list(|g| (g.text(), g.number())),
                tokens: None,
                ..g.completion()
            }),
        ];
        commands.push(Command::Activity(Batch { records, ..g.batch() }));
        commands.into_iter().map(|command| g.entry(command)).collect()
    }

    pub fn policy_rows(&self) -> [RowValue; 8] {
        let mut g = self.separate(GROUP + 1);
        let records: [AnyRecord; 8] = [
            Grant {
                conditions: Constraints { calls: g.call_conditions(), ..Constraints::default() },
                starts_at: g.option(Gen::time),
                approves: g.option(|g| StandingApproval { rule: g.rule_id(), tools: g.glob() }),
                ..g.grant()
            }
            .into(),
            DenyRule {
                when: g.call_conditions(),
                starts_at: g.option(Gen::time),
                expires_at: g.option(Gen::time),
                observe: g.flag(),
                ..g.deny()
            }
            .into(),
            ToolRestriction {
                when: g.call_conditions(),
                everyone: g.flag(),
                approvers: g.approvers(),
                approval_ms: g.number(),
                observe: g.flag(),
                ..g.restriction()
            }
            .into(),
            Upstream { environment: Environment::Staging, ..g.upstream() }.into(),
            Project {
                tenant: g.tenant_id(),
                id: g.record_id(),
                environment: g.pick(&Environment::ALL),
                description: g.text(),
            }
            .into(),
            Mask {
                tenant: g.tenant_id(),
                id: g.record_id(),
                tools: g.glob(),
                roles: g.list(Gen::role_id),
                except_roles: g.list(Gen::role_id),
                remove: g.list(Gen::text),
                mask: g.list(Gen::text),
                rows: g.list(Gen::text),
                rows_max: g.number32(),
                bytes_max: g.number(),
                check_schema: g.flag(),
                description: g.text(),
            }
            .into(),
            AccessOffer {
                tenant: g.tenant_id(),
                id: g.record_id(),
                askers: g.list(Gen::role_id),
                roles: g.list(Gen::role_id),
                tools: g.list(Gen::glob),
                approvers: g.approvers(),
                for_ms_max: g.number(),
                break_glass: g.flag(),
                description: g.text(),
                issued_by: None,
            }
            .into(),
            Approval {
                issued_key: None,
                tenant: g.tenant_id(),
                id: g.record_id(),
                principal: g.principal_id(),
                wanted: ApprovalSubject::Call { item: g.text(), digest: g.digest() },
                rule: g.rule_id(),
                rule_revision: g.number(),
                status: g.pick(&ApprovalStatus::ALL),
                reason: g.text(),
                for_ms: g.number(),
                asked_at: g.time(),
                ends_at: g.time(),
                decided_by: g.text(),
                answer: g.text(),
                grant: g.option(Gen::grant_id),
                secrets: g.confidential(),
                exposed_by: Vec::new(),
                encrypted_item: None,
                agent: None,
            }
            .into(),
        ];
        records.map(|value| RowValue::from(Versioned { revision: g.number(), value }))
    }

    fn approvers(&mut self) -> Approvers {
        Approvers {
            roles: self.list(Gen::role_id),
            principals: self.list(Gen::principal_id),
            relays: self.list(Gen::principal_id),
        }
    }

    fn call_conditions(&mut self) -> Option<Arc<CallConditions>> {
        let argument = |g: &mut Self| ArgumentCondition {
            tools: g.option(Gen::glob),
            pointer: g.text(),
            equals: g.option(Gen::text),
            one_of: g.list(Gen::text),
            prefix: g.option(Gen::text),
            min: g.option(Gen::text),
            max: g.option(Gen::text),
            length_min: g.option(Gen::number),
            length_max: g.option(Gen::number),
            pattern: g.option(Gen::text).map(Pattern::new),
            not: g.flag(),
            ..ArgumentCondition::default()
        };
        CallConditions {
            upstreams: self.list(Gen::upstream_id),
            servers: self.list(Gen::record_id),
            environments: self.list(|g| g.pick(&Environment::ALL)),
            read_only: self.option(Gen::flag),
            destructive: self.option(Gen::flag),
            open_world: self.option(Gen::flag),
            arguments: self.list(argument),
            ..CallConditions::default()
        }
        .shared()
    }
}
