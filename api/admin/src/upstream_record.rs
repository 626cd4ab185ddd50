//! Builds the API's record of an upstream. Callers who may change the upstream see its whole address and arguments. For
//! others, parts that may be secrets are removed.

use only1mcp_domain::apply::{Required, required};
use only1mcp_domain::command::{Command, RecordCommand};
use only1mcp_domain::model::Upstream;
use only1mcp_domain::redact::Secrets;
use only1mcp_domain::state::Versioned;
use only1mcp_proto::admin as pb;
use only1mcp_proto::model as m;

use crate::call::AdminCall;
use crate::core::Core;
use crate::ports::View;

/// Builds upstream records for one caller, by the policy of `view`.
pub(crate) struct RecordBuilder<'a> {
    pub(crate) core: &'a Core,
    pub(crate) call: &'a AdminCall,
    pub(crate) view: &'a View,
}

/// Returns a command that replaces an upstream by itself. It needs the same authority as any change of the upstream.
pub(crate) fn unchanged_put(upstream: &Upstream) -> Command {
    Command::Record(RecordCommand::PutUpstream { upstream: Box::new(upstream.clone()), if_revision: None })
}

impl RecordBuilder<'_> {
    pub(crate) fn build(&self, record: &Versioned<Upstream>) -> pb::UpstreamRecord {
        let upstream = &record.value;
        let health = self.core.ports.host.upstream_health(&upstream.tenant, &upstream.id);
        let mut health = health.map(|health| pb::UpstreamHealth {
            status: health.status.name().to_owned(),
            detail: health.detail,
            tools: health.tools,
            in_flight: health.in_flight,
            since_ms: health.since.map(|at| at.0),
            left_out: health.left_out,
        });
        let revision = record.revision;
        if self.may_change(upstream) {
            return pb::UpstreamRecord { upstream: Some(m::Upstream::redacted(upstream)), revision, health };
        }
        if let Some(health) = &mut health {
            // The upstream's own error texts may repeat secrets that it was sent.
            let readable = self.core.ports.personal.upstream(&self.view.state, upstream);
            let secrets = Secrets::all(readable.as_ref().unwrap_or(upstream));
            health.detail = secrets.redact(&health.detail);
            health.left_out.iter_mut().for_each(|item| *item = secrets.redact(item));
        }
        let upstream = upstream.with_redacted_addresses();
        pb::UpstreamRecord { upstream: Some(m::Upstream::redacted(&upstream)), revision, health }
    }

    pub(crate) fn may_change(&self, upstream: &Upstream) -> bool {
        match required(&self.view.state, &unchanged_put(upstream), &self.call.actor()) {
            Required::Permission { tenant, permission } => {
                self.core.decide(self.call, self.view, &tenant, &permission).is_allow()
            }
            Required::Member { .. } | Required::Node { .. } | Required::Host | Required::LocalSocket => false,
        }
    }
}
