//! `ctl sink test`: sends an event with index 0, or an alert instance that fires and resolves, through the normal
//! delivery path.

use only1mcp_domain::audit::{
    AuditEvent, ChainedEvent, EventActor, EventKind, EventOutcome, EventResource, Severity, event_digest,
};
use only1mcp_domain::ids::AuditIndex;
use only1mcp_domain::model::SinkType;
use only1mcp_domain::secret_reference::HasSecrets as _;
use only1mcp_domain::time::TimestampMs;

use super::{Connector, s3};
use crate::attempt::AttemptResult;
use crate::batch::{Batch, Item};

impl Connector {
    pub(crate) async fn test(&self) -> AttemptResult {
        self.sink.ensure_resolved()?;
        let actions: &[&str] = match self.kind {
            SinkType::S3 => return s3::test(self).await,
            SinkType::PagerDuty | SinkType::Jira | SinkType::ServiceNow => &["alert.raise", "alert.resolve"],
            kind if kind.takes_trail() => &["sink.test"],
            _ => &["alert.raise"],
        };
        let subject = self.shared.port.random().to_string();
        for action in actions {
            self.send(&Batch { after: 0, to: 0, items: vec![self.sample(action, &subject)] }).await?;
        }
        Ok(())
    }

    fn sample(&self, action: &str, subject: &str) -> Item {
        let (node, at, hash) =
            (self.shared.port.node(), TimestampMs(self.began_ms + 1), event_digest(subject.as_bytes()));
        let event = AuditEvent {
            kind: EventKind::ComplianceCheck,
            severity: Severity::Info,
            tenant: self.sink.tenant.clone(),
            actor: EventActor { id: format!("node-{node}"), ..EventActor::default() },
            impersonator: None,
            action: action.to_owned(),
            resource: EventResource { kind: "sink".to_owned(), id: self.sink.id.to_string() },
            outcome: EventOutcome::Success,
            reason: String::new(),
            call: None,
            decision: None,
            revision: None,
            node,
            observed_at: at,
            log_time: at,
            request_id: String::new(),
            session_id: String::new(),
            ip_address: None,
            user_agent: String::new(),
            geo_location: None,
            before_state: None,
            after_state: Some(r#"{"text":"This is a test. No action is needed."}"#.to_owned()),
            diff: None,
            details: vec![
                ("subject".to_owned(), subject.to_owned()),
                ("title".to_owned(), format!("Only1MCP test of {}", self.sink.job())),
            ],
            personal: Vec::new(),
            signature: None,
        };
        Item { sealed: ChainedEvent { index: AuditIndex(0), bytes: Vec::new(), digest: hash, hash }, event }
    }
}
