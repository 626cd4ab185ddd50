//! The Sinks service: how far each has come, its test, and what its receiver lacks.

use std::sync::Arc;

use only1mcp_cluster::Resend;
use only1mcp_domain::activity::AuditReadKind;
use only1mcp_domain::apply::Sink;
use only1mcp_domain::ids::RecordId;
use only1mcp_domain::model::Duty;
use only1mcp_proto::admin as pb;
use only1mcp_proto::admin::sinks_server::Sinks;
use tokio::sync::Semaphore;
use tokio::time::timeout_at;
use tonic::{Request, Response, Status};

use crate::audit::read_record::record_read;
use crate::call::Call;
use crate::core::Core;
use crate::error::AdminError;
use crate::wire;

const LATE: &str = "took longer than this request may";

/// Tests and comparisons at once. They wait for strangers, so they share no bound with backups and exports.
const AT_ONCE_MAX: usize = 16;

pub(crate) struct SinksService(Arc<Core>, Semaphore);

impl SinksService {
    pub(crate) fn new(core: Arc<Core>) -> Self {
        Self(core, Semaphore::new(AT_ONCE_MAX))
    }

    /// Returns the sink and its cursor.
    async fn find(&self, call: &Call, tenant: &str, id: &str) -> Result<(Sink, u64), AdminError> {
        let tenant = call.tenant(tenant)?;
        let (state, id): (_, RecordId) =
            (self.0.read(call, None, &tenant).await?.state, wire::id("sink", id)?);
        let sink = &state
            .plain
            .sinks
            .get(&(tenant.clone(), id.clone()))
            .ok_or_else(|| AdminError::not_found_in("sink", (&tenant, &id)))?
            .value;
        // Only those have been checked in full.
        if !sink.enabled {
            return Err(AdminError::invalid("sink", "is disabled: set `enabled: true`"));
        }
        Ok((sink.clone(), state.duties.get(&sink.duty()).map_or(0, |duty| duty.cursor.0)))
    }
}

impl Sinks for SinksService {
    async fn list_sinks(
        &self,
        request: Request<pb::ListSinksRequest>,
    ) -> Result<Response<pb::ListSinksResponse>, Status> {
        let (call, message) = self.0.open("Sinks/ListSinks", request).await?;
        let tenant = call.tenant(&message.tenant)?;
        let view = self.0.read(&call, message.consistency, &tenant).await?;
        let own: Vec<&Sink> = view
            .state
            .plain
            .sinks
            .values()
            .map(|record| &record.value)
            .filter(|sink| sink.tenant == tenant)
            .collect();
        let mut sinks = Vec::new();
        for sink in own {
            let duty = view.state.duties.get(&sink.duty()).cloned().unwrap_or_else(Duty::unassigned);
            let lag = self.0.ports.sinks.lag(sink).await.map_err(|_| AdminError::AuditUnreadable)?;
            let personal = match (sink.form(), sink.personal.as_str()) {
                ("export", _) => "sealed",
                (_, "") => "omit",
                (_, named) => named,
            };
            sinks.push(pb::SinkStatus {
                id: sink.id.to_string(),
                r#type: sink.r#type.clone(),
                enabled: sink.enabled,
                personal: personal.to_owned(),
                guarantee: self.0.ports.sinks.guarantee(sink).to_owned(),
                node: duty.node.map_or(0, |node| node.0),
                cursor: duty.cursor.0,
                lag: lag.events,
                lag_ms: lag.ms,
                attempts: duty.attempts,
                last_error: duty.last_error,
            });
        }
        Ok(Response::new(pb::ListSinksResponse { read: self.0.read_info(&view), sinks }))
    }

    async fn test_sink(
        &self,
        request: Request<pb::TestSinkRequest>,
    ) -> Result<Response<pb::TestSinkResponse>, Status> {
        let (call, message) = self.0.open("Sinks/TestSink", request).await?;
        let ((sink, _), port) =
            (self.find(&call, &message.tenant, &message.sink).await?, &self.0.ports.sinks);
        let _turn = self.1.try_acquire().map_err(|_| AdminError::Overloaded)?;
        let tried =
            timeout_at(call.deadline, port.test(&sink)).await.unwrap_or_else(|_| Err(LATE.to_owned()));
        Ok(Response::new(pb::TestSinkResponse {
            problem: tried.err().unwrap_or_default(),
            guarantee: port.guarantee(&sink).to_owned(),
        }))
    }

    async fn reconcile_sink(
        &self,
        request: Request<pb::ReconcileSinkRequest>,
    ) -> Result<Response<pb::ReconcileSinkResponse>, Status> {
        let (call, message) = self.0.open("Sinks/ReconcileSink", request).await?;
        let (sink, cursor) = self.find(&call, &message.tenant, &message.sink).await?;
        let resend = match (message.dry_run, message.all) {
            _ if !sink.kind().takes_trail() => {
                return Err(AdminError::invalid("sink", "gets notices, not the trail").into());
            }
            (true, _) => Resend::Nothing,
            (false, false) => Resend::Missing,
            (false, true) => Resend::All,
        };
        let _turn = self.1.try_acquire().map_err(|_| AdminError::Overloaded)?;
        let to_index = if message.to_index == 0 { cursor } else { message.to_index.min(cursor) };
        record_read(
            &self.0,
            &call,
            AuditReadKind::Query,
            (sink.tenant.clone(), !sink.tenants.is_empty()),
            format!("reconcile {}", sink.duty()),
            0,
        )?;
        let compared =
            self.0.ports.sinks.reconcile(&sink, message.from_index..=to_index, message.from_ms, resend);
        Ok(Response::new(
            match timeout_at(call.deadline, compared).await.unwrap_or_else(|_| Err(LATE.to_owned())) {
                Ok(done) => pb::ReconcileSinkResponse {
                    problem: String::new(),
                    compared: done.compared,
                    missing: done.missing,
                    next_index: if done.to < to_index { done.to + 1 } else { 0 },
                    to_index,
                },
                Err(problem) => pb::ReconcileSinkResponse { problem, ..Default::default() },
            },
        ))
    }
}
