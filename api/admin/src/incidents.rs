//! The Incidents service: reads the audit trail for an investigation, and adds what only the state knows.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use only1mcp_domain::activity::AuditReadKind;
use only1mcp_domain::audit::Expired;
use only1mcp_domain::decide::upstream_in;
use only1mcp_domain::ids::{ApiKeyId, PrincipalId, SYSTEM_TENANT, TenantId, UpstreamId};
use only1mcp_domain::model::{ApiKey, Incident};
use only1mcp_domain::{State, limits, secret};
use only1mcp_incidents::{Investigation, Scope, mark_incomplete, time_if_set};
use only1mcp_index::Span;
use only1mcp_proto::admin as pb;
use tokio::time::Instant;

use crate::audit::archive::scan_waiting;
use crate::audit::read_record::record_read;
use crate::audit_event::read_event;
use crate::call::AdminCall;
use crate::core::Core;
use crate::error::AdminError;
use crate::long_read::{ResponseSender, ResponseStream};
use crate::ports::View;
use crate::wire;

const BUFFERED: usize = 4;
const PROGRESS_EVERY: Duration = Duration::from_secs(1);
/// A report without a checkpoint is better than none.
const CHECKPOINT_WAIT: Duration = Duration::from_secs(10);

pub(crate) async fn investigate(
    core: Arc<Core>,
    call: AdminCall,
    message: pb::InvestigateRequest,
) -> Result<ResponseStream<pb::InvestigateResponse>, AdminError> {
    let given = message.scope.unwrap_or_default();
    let tenant = call.tenant(&given.tenant)?;
    let view = core.read(&call, None, &tenant).await?;
    let api_key = secret::without_secret(&given.api_key).to_owned();
    let asked = pb::IncidentScope { tenant: tenant.to_string(), api_key, ..given };
    if asked.until_ms != 0 && asked.until_ms <= asked.since_ms {
        return Err(AdminError::invalid("until", "is not after since"));
    }
    let known = Known::find(&view.state, &tenant, &asked)?;
    let read = core.long_reads.begin()?;
    // An address could never be erased from the event.
    let principal = if asked.principal.contains('@') { "…" } else { asked.principal.as_str() };
    let scope = Incident::scope_text(&asked.api_key, principal, &asked.upstream);
    let text = format!("incident {scope} from_ms={} to_ms={}", asked.since_ms, asked.until_ms);
    record_read(&core, &call, AuditReadKind::Query, (tenant.clone(), false), text, 0)?;
    let reading = Reading { core, call, view, tenant, known };
    Ok(read.stream(BUFFERED, |outlet| async move { reading.run(asked, &outlet).await }))
}

/// What the state knows of a scope.
struct Known {
    key: Option<ApiKey>,
    /// The kind and id of something that is not on record. The audit trail may still know it.
    missing: Option<(&'static str, String)>,
}

impl Known {
    fn find(state: &State, tenant: &TenantId, asked: &pb::IncidentScope) -> Result<Self, AdminError> {
        let mut known = Self { key: None, missing: None };
        if !asked.api_key.is_empty() {
            let id: ApiKeyId = wire::id("api_key", &asked.api_key)?;
            // INVARIANT: P7
            known.key =
                state.api_keys.get(&id).map(|key| &key.value).filter(|key| key.tenant == *tenant).cloned();
            known.missing = known.key.is_none().then(|| ("key", id.to_string()));
        }
        if !asked.principal.is_empty() {
            let person = (tenant.clone(), wire::id::<PrincipalId>("principal", &asked.principal)?);
            if !state.principals.contains_key(&person) && !state.subjects.contains_key(&person) {
                known.missing = Some(("principal", asked.principal.clone()));
            }
        }
        if !asked.upstream.is_empty() {
            let id: UpstreamId = wire::id("upstream", &asked.upstream)?;
            if upstream_in(state, tenant, &id).is_none() {
                known.missing = Some(("upstream", asked.upstream.clone()));
            }
        }
        Ok(known)
    }
}

struct Reading {
    core: Arc<Core>,
    call: AdminCall,
    view: View,
    tenant: TenantId,
    known: Known,
}

impl Reading {
    async fn run(
        &self,
        asked: pb::IncidentScope,
        outlet: &ResponseSender<pb::InvestigateResponse>,
    ) -> Result<(), AdminError> {
        let (since_ms, end_index) = (asked.since_ms, self.view.state.chain.index.0);
        let scope = Scope::new(asked, self.known.key.as_ref().map(|key| key.principal.as_str()));
        let mut report = Box::pin(self.read(scope, end_index, outlet)).await?;
        let dropped_until_ms = dropped_until_ms(&self.view.state).filter(|until_ms| *until_ms >= since_ms);
        if let Some(until_ms) = dropped_until_ms {
            report.gaps.push(format!("Retention has dropped events up to {}.", time_if_set(until_ms)));
            mark_incomplete(&mut report);
        }
        // A misspelled id must not look like an incident without consequences.
        if let Some((kind, id)) = self.known.missing.as_ref().filter(|_| report.first_index == 0) {
            return Err(AdminError::not_found_in(kind, (&self.tenant, id)));
        }
        self.add_holds(&mut report);
        if report.last_index > 0 {
            let deadline = Instant::now() + CHECKPOINT_WAIT;
            match self.core.ports.proofs.checkpoint(report.last_index, deadline).await {
                Some(signed) => (report.checkpoint, report.checkpoint_size) = signed,
                None => report.gaps.push("No signed checkpoint covers the newest events yet.".to_owned()),
            }
        }
        report.as_of_ms = self.view.now.0;
        report.key_is_valid = self.known.key.as_ref().is_some_and(|key| key.check(self.view.now).is_ok());
        outlet
            .send(pb::InvestigateResponse { reached_index: end_index, end_index, report: Some(report) })
            .await
    }

    async fn read(
        &self,
        scope: Scope,
        end_index: u64,
        outlet: &ResponseSender<pb::InvestigateResponse>,
    ) -> Result<pb::IncidentReport, AdminError> {
        let probe = scope.probe();
        let mut investigation = Box::new(Investigation::new(scope));
        let mut left = Span { from: 1, to: end_index };
        let (mut reported_at, mut unreadable) = (Instant::now(), 0_u64);
        while !left.is_empty() {
            self.core.authorize(&self.call, &self.core.ports.cluster.view(), &self.tenant)?;
            let events = scan_waiting(&self.core, &probe, &mut left).await?;
            for sealed in &events {
                left = left.after(sealed.index.0, false);
                match read_event(&self.core, sealed) {
                    Some(event) if investigation.is_complete_at(event.log_time.0) => {
                        left = Span::EMPTY;
                        break;
                    }
                    Some(event) => investigation.push(sealed.index.0, &event),
                    None => unreadable += u64::from(Expired::parse(&sealed.bytes).is_none()),
                }
            }
            if reported_at.elapsed() >= PROGRESS_EVERY && !left.is_empty() {
                reported_at = Instant::now();
                outlet.offer(pb::InvestigateResponse { reached_index: left.from, end_index, report: None });
            }
            tokio::task::yield_now().await;
        }
        let mut report = investigation.finish();
        if unreadable > 0 {
            report.gaps.push(format!("Events that this node cannot read: {unreadable}. Ask another node."));
            mark_incomplete(&mut report);
        }
        Ok(report)
    }

    /// Lists the scope's principal, the owner of its key, the impersonators, and then the callers.
    fn add_holds(&self, report: &mut pb::IncidentReport) {
        let impersonators = report.principals_to_hold.iter().map(String::as_str);
        let principal = report.scope.as_ref().map(|scope| scope.principal.as_str());
        let owner = self.known.key.as_ref().map(|key| key.principal.as_str());
        let callers = report.callers.iter().map(|caller| caller.name.as_str());
        let (mut held, mut operators) = (Vec::<String>::new(), BTreeSet::new());
        for name in principal.into_iter().chain(owner).chain(impersonators).chain(callers) {
            operators.extend(
                name.split_once('/').filter(|(tenant, _)| *tenant == SYSTEM_TENANT).map(|(_, id)| id),
            );
            let can_be_held =
                PrincipalId::new(name).is_ok_and(|id| self.view.state.can_be_held(&self.tenant, &id));
            if can_be_held && held.len() <= limits::INCIDENT_HOLDS_MAX && !held.iter().any(|id| id == name) {
                held.push(name.to_owned());
            }
        }
        // INVARIANT: P7 (a hold on an operator affects every tenant)
        if !operators.is_empty() {
            let operators = Vec::from_iter(operators).join(", ");
            report.gaps.push(format!(
                "A tenant's incident cannot hold operators, so their calls here can expire or be erased: {operators}. \
                 An operator holds each with `ctl subject hold ID --tenant system --reason TEXT`."
            ));
        }
        if held.len() > limits::INCIDENT_HOLDS_MAX {
            held.truncate(limits::INCIDENT_HOLDS_MAX);
            report.gaps.push(format!(
                "An incident lists only the {} most active callers. While it is open, nobody in the tenant can be erased.",
                held.len()
            ));
        }
        report.principals_to_hold = held;
    }
}

/// Returns the log time of the newest event whose payload retention may have dropped.
fn dropped_until_ms(state: &State) -> Option<u64> {
    let drops = state.dropped.values().map(|applied| &applied.drop);
    drops.filter(|drop| drop.dropped > 0).map(|drop| drop.newest.0).max()
}
