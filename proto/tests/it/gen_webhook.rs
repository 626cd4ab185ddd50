//! Generates the commands, rows and rejections of webhooks and singleton jobs.

use only1mcp_domain::command::{Command, JobProgress, RecordCommand};
use only1mcp_domain::ids::{AuditIndex, WebhookId};
use only1mcp_domain::model::{Disabled, JobId, OldKey, SingletonJob, Webhook, WebhookEvent};
use only1mcp_domain::outcome::Rejection;
use only1mcp_domain::row::RowValue;
use only1mcp_domain::state::Versioned;

use crate::random::Gen;

/// The number of this file's separate generator.
const SEPARATE: u64 = 130;
const LATER: u64 = 250;

impl Gen {
    fn webhook_id(&mut self) -> WebhookId {
        WebhookId::new(self.slug()).unwrap()
    }

    pub fn webhook(&mut self) -> Webhook {
        Webhook {
            tenant: self.tenant_id(),
            id: self.webhook_id(),
            url: self.text(),
            key: self.secret(),
            events: self.list(|g| g.pick(&WebhookEvent::ALL)),
            enabled: self.flag(),
            description: self.text(),
            created_at: self.time(),
            created_by: self.text(),
            key_reference: String::new(),
            old_keys: Vec::new(),
            disabled: None,
        }
    }

    fn duty_id(&mut self) -> JobId {
        JobId::Webhook { tenant: self.tenant_id(), webhook: self.webhook_id() }
    }

    fn job(&mut self) -> SingletonJob {
        SingletonJob {
            node: self.option(Gen::node_id),
            assigned_at: self.number(),
            cursor: AuditIndex(self.number()),
            attempts: self.number32(),
            last_error: self.text(),
            reported_at: self.time(),
            backups: None,
        }
    }

    pub fn webhook_commands(&self) -> Vec<Command> {
        let mut g = self.separate(SEPARATE);
        vec![
            Command::Record(RecordCommand::PutWebhook {
                webhook: Box::new(g.webhook()),
                keep_key: g.flag(),
                if_revision: g.option(Gen::number),
                overlap_ms: None,
            }),
            Command::Record(RecordCommand::DeleteWebhook { tenant: g.tenant_id(), webhook: g.webhook_id() }),
            Command::AssignJob { job: g.duty_id(), node: g.node_id(), after: g.number() },
            Command::AdvanceJob(JobProgress {
                job: g.duty_id(),
                fence: g.number(),
                cursor: AuditIndex(g.number()),
                attempts: g.number32(),
                last_error: g.text(),
            }),
        ]
    }

    /// Returns the commands that need feature level 8.
    pub fn later_webhook_commands(&self) -> Vec<Command> {
        let mut g = self.separate(LATER);
        vec![
            Command::Record(RecordCommand::PutWebhook {
                webhook: Box::new(g.webhook()),
                keep_key: g.flag(),
                if_revision: g.option(Gen::number),
                overlap_ms: g.option(Gen::number),
            }),
            Command::DisableWebhook {
                tenant: g.tenant_id(),
                webhook: g.webhook_id(),
                fence: g.number(),
                revision: g.number(),
                why: g.text(),
            },
        ]
    }

    /// Returns the rows that need feature level 8.
    pub fn later_webhook_rows(&self) -> Vec<RowValue> {
        let mut g = self.separate(LATER + 1);
        let webhook = Webhook {
            old_keys: g.list(|g| OldKey { key: g.secret(), until: g.time() }),
            disabled: g.option(|g| Disabled { since: g.time(), why: g.text() }),
            ..g.webhook()
        };
        vec![RowValue::from(Versioned { revision: g.number(), value: webhook })]
    }

    pub fn webhook_rows(&self) -> Vec<RowValue> {
        let mut g = self.separate(SEPARATE + 1);
        vec![
            RowValue::from(Versioned { revision: g.number(), value: g.webhook() }),
            RowValue::SingletonJob { id: g.duty_id(), job: g.job() },
        ]
    }

    pub fn webhook_rejections(&self) -> Vec<Rejection> {
        vec![Rejection::JobFenced { assigned_at: self.separate(SEPARATE + 2).number() }]
    }
}
