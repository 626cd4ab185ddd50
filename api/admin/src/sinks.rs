//! The Sinks service: delivery progress, connection tests and reconciliation.

use std::sync::Arc;

use only1mcp_cluster::Resend;
use only1mcp_domain::activity::AuditReadKind;
use only1mcp_domain::command::{Command, JobProgress};
use only1mcp_domain::ids::{AuditIndex, RecordId};
use only1mcp_domain::model::{AnyRecord, RecordName, SingletonJob, Sink, SinkType};
use only1mcp_proto::{admin as pb, model as m};
use tokio::time::timeout_at;

use crate::audit::read_record::record_read;
use crate::call::AdminCall;
use crate::core::Core;
use crate::error::AdminError;
use crate::{unsaved, wire};

const TIMED_OUT: &str = "exceeded the request's deadline";

/// Returns the sink and its cursor.
async fn find(core: &Core, call: &AdminCall, tenant: &str, id: &str) -> Result<(Sink, u64), AdminError> {
    let tenant = call.tenant(tenant)?;
    let (state, id): (_, RecordId) = (core.read(call, None, &tenant).await?.state, wire::id("sink", id)?);
    core.ports.secrets.settle().await;
    let state = core.ports.secrets.with_values(&state);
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
    Ok((sink.clone(), state.singleton_jobs.get(&sink.job()).map_or(0, |job| job.cursor.0)))
}

pub(crate) async fn list_sinks(
    core: &Core,
    call: &AdminCall,
    message: pb::ListSinksRequest,
) -> Result<pb::ListSinksResponse, AdminError> {
    let tenant = call.tenant(&message.tenant)?;
    let view = core.read(call, message.consistency, &tenant).await?;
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
        let job =
            view.state.singleton_jobs.get(&sink.job()).cloned().unwrap_or_else(SingletonJob::unassigned);
        let lag = core.ports.sinks.lag(sink).await.map_err(|_| AdminError::AuditUnreadable)?;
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
            guarantee: core.ports.sinks.guarantee(sink).to_owned(),
            node: job.node.map_or(0, |node| node.0),
            cursor: job.cursor.0,
            lag: lag.events,
            lag_ms: lag.ms,
            attempts: job.attempts,
            last_error: job.last_error,
        });
    }
    Ok(pb::ListSinksResponse { read: core.read_info(&view), sinks })
}

async fn test_unsaved(
    core: &Arc<Core>,
    call: &AdminCall,
    message: pb::TestSinkRequest,
) -> Result<pb::TestSinkResponse, AdminError> {
    let (tenant, definition) = (call.tenant(&message.tenant)?, message.definition.unwrap_or_default());
    let view = core.read(call, None, &tenant).await?;
    if !message.sink.is_empty() || !["", tenant.as_str()].contains(&definition.tenant.as_str()) {
        return Err(unsaved::mismatch());
    }
    // Their tests create tables and change the settings of buckets.
    if SinkType::parse(&definition.r#type).is_some_and(|kind| kind.takes_trail()) {
        return Err(AdminError::invalid("type", "receives the audit trail: save the sink before testing it"));
    }
    // Only an enabled sink is checked in full.
    let definition = m::Sink { tenant: tenant.to_string(), enabled: true, ..definition };
    let name = RecordName { kind: "sink".to_owned(), tenant, name: definition.id.clone() };
    let kind = pb::record::Kind::Plain(m::PlainRecord {
        kind: Some(m::plain_record::Kind::Sink(Box::new(definition))),
    });
    let (record, _) = Box::pin(unsaved::check(core, call, &view, &name, kind)).await?;
    let AnyRecord::Sink(sink) = &record else { return Err(unsaved::mismatch()) };
    let target = match sink.url.as_str() {
        "" => sink.r#type.clone(),
        url => only1mcp_domain::redact::address(url),
    };
    let _permit = core.sink_checks.try_acquire().map_err(|_| AdminError::Overloaded)?;
    let AnyRecord::Sink(sink) = Box::pin(unsaved::begin(core, call, record, &target)).await? else {
        return Err(unsaved::mismatch());
    };
    let tried = timeout_at(unsaved::deadline(call), core.ports.sinks.test(&sink)).await;
    Ok(pb::TestSinkResponse {
        problem: tried.unwrap_or_else(|_| Err(TIMED_OUT.to_owned())).err().unwrap_or_default(),
        guarantee: core.ports.sinks.guarantee(&sink).to_owned(),
    })
}

pub(crate) async fn test_sink(
    core: &Arc<Core>,
    call: &AdminCall,
    message: pb::TestSinkRequest,
) -> Result<pb::TestSinkResponse, AdminError> {
    if message.definition.is_some() {
        return Box::pin(test_unsaved(core, call, message)).await;
    }
    let ((sink, _), port) = (find(core, call, &message.tenant, &message.sink).await?, &core.ports.sinks);
    let _permit = core.sink_checks.try_acquire().map_err(|_| AdminError::Overloaded)?;
    let tried =
        timeout_at(call.deadline, port.test(&sink)).await.unwrap_or_else(|_| Err(TIMED_OUT.to_owned()));
    let result = JobProgress {
        job: sink.job(),
        fence: SingletonJob::TEST_FENCE,
        cursor: AuditIndex(0),
        attempts: u32::from(tried.is_err()),
        last_error: String::new(),
    };
    if let Err(error) = crate::controls::job::propose(core, Command::AdvanceJob(result)).await {
        tracing::info!(job = %sink.job(), %error, "the result of a sink's test was not recorded");
    }
    Ok(pb::TestSinkResponse {
        problem: tried.err().unwrap_or_default(),
        guarantee: port.guarantee(&sink).to_owned(),
    })
}

pub(crate) async fn reconcile_sink(
    core: &Core,
    call: &AdminCall,
    message: pb::ReconcileSinkRequest,
) -> Result<pb::ReconcileSinkResponse, AdminError> {
    let (sink, cursor) = find(core, call, &message.tenant, &message.sink).await?;
    let resend = match (message.dry_run, message.all) {
        _ if !sink.kind().takes_trail() => {
            return Err(AdminError::invalid("sink", "receives notifications, not the audit trail"));
        }
        _ if sink.takes_reports() => {
            return Err(AdminError::invalid("sink", "receives reports: resend one with `ctl schedule run`"));
        }
        (true, _) => Resend::Nothing,
        (false, false) => Resend::Missing,
        (false, true) => Resend::All,
    };
    let _permit = core.sink_checks.try_acquire().map_err(|_| AdminError::Overloaded)?;
    let to_index = if message.to_index == 0 { cursor } else { message.to_index.min(cursor) };
    record_read(
        core,
        call,
        AuditReadKind::Query,
        (sink.tenant.clone(), !sink.tenants.is_empty()),
        format!("reconcile {}", sink.job()),
        0,
    )?;
    let compared = core.ports.sinks.reconcile(&sink, message.from_index..=to_index, message.from_ms, resend);
    Ok(match timeout_at(call.deadline, compared).await.unwrap_or_else(|_| Err(TIMED_OUT.to_owned())) {
        Ok(done) => pb::ReconcileSinkResponse {
            problem: String::new(),
            compared: done.compared,
            missing: done.missing,
            next_index: if done.to < to_index { done.to + 1 } else { 0 },
            to_index,
        },
        Err(problem) => pb::ReconcileSinkResponse { problem, ..Default::default() },
    })
}
