//! Builds a campaign's report from the audit trail: its outcomes, and the calls since its first revocation.

use std::sync::Arc;

use only1mcp_domain::activity::AuditReadKind;
use only1mcp_domain::audit::{AuditEvent, EventKind, Expired, RetentionClass};
use only1mcp_domain::ids::{PrincipalId, RecordId, RoleId, TenantId};
use only1mcp_domain::model::{Grant, REVIEW_OUTCOME_ACTION, ReviewCampaign};
use only1mcp_domain::state::State;
use only1mcp_index::{Probe, Selector, Span};
use only1mcp_proto::admin as pb;
use only1mcp_reviews::{Report, Tally, csv, document};
use pb::report_campaign_response::Part;
use tokio::time::{Duration, Instant};

use super::access::add_names;
use super::campaigns::to_wire;
use super::items::all_pending;
use crate::audit::archive::scan_waiting;
use crate::audit::read_record::record_read;
use crate::audit_event::decode_event;
use crate::call::AdminCall;
use crate::core::Core;
use crate::error::AdminError;
use crate::long_read::{ResponseSender, ResponseStream};
use crate::ports::View;
use crate::wire;

const BUFFERED: usize = 8;
const CHUNK_BYTES: usize = 256 << 10;
const PROGRESS_INTERVAL: Duration = Duration::from_secs(2);
/// With more holders than this, testing the trail's indexes for each costs more than it saves.
const INDEXED_HOLDERS_MAX: usize = 256;

pub(crate) async fn report(
    core: Arc<Core>,
    call: AdminCall,
    message: pb::ReportCampaignRequest,
) -> Result<ResponseStream<pb::ReportCampaignResponse>, AdminError> {
    let tenant = call.tenant(&message.tenant)?;
    let view = core.read(&call, None, &tenant).await?;
    let id: RecordId = wire::id("campaign", &message.campaign)?;
    let campaign = view.state.review_campaign(&tenant, &id).cloned();
    let campaign = campaign.ok_or_else(|| AdminError::not_found_in("review campaign", (&tenant, &id)))?;
    if !["", "pdf", "html", "csv"].contains(&message.format.as_str()) {
        return Err(AdminError::invalid("format", "is not one of pdf, html, csv"));
    }
    let read = core.long_reads.begin()?;
    record_read(
        &core,
        &call,
        AuditReadKind::Query,
        (tenant, false),
        format!("access review report {id}"),
        0,
    )?;
    let format = message.format;
    Ok(read.stream(BUFFERED, move |sender| Reader { core, call, view, campaign, sender }.run(format)))
}

struct Reader {
    core: Arc<Core>,
    call: AdminCall,
    view: View,
    campaign: ReviewCampaign,
    sender: ResponseSender<pb::ReportCampaignResponse>,
}

impl Reader {
    async fn run(self, format: String) -> Result<(), AdminError> {
        let (campaign, head) = (&self.campaign, self.view.state.chain.index.0);
        let mut tally = Tally::new(to_wire(campaign));
        let outcomes = Selector::tenants([&campaign.tenant]).field("action", REVIEW_OUTCOME_ACTION);
        let to = if campaign.is_closed() { campaign.last_index } else { head };
        self.scan(&Probe::from(outcomes), Span { from: campaign.first_index, to }, |index, event| {
            if let Some(event) = event {
                tally.add_outcome(index, &self.core.ports.personal.reveal_event(&self.view.state, event));
            }
        })
        .await?;
        if let Some((from, probe)) = calls_probe(&campaign.tenant, &tally) {
            self.scan(&probe, Span { from, to: head }, |index, event| tally.add_call(index, event)).await?;
        }

        let (core, view, campaign) = (self.core.clone(), self.view.clone(), campaign.clone());
        let author = format!("{}/{}", self.call.identity.tenant, self.call.identity.principal);
        let rendered = tokio::task::spawn_blocking(move || {
            if !format.is_empty() {
                tally.add_pending(all_pending(&view.state, &campaign));
            }
            let tenant = campaign.tenant;
            add_names(&core, &view.state, &tenant, tally.items_mut());
            for item in tally.items_mut() {
                let grants = grants_of_role(&view.state, &tenant, item);
                item.holds_role_now = grants.iter().any(|grant| grant.is_in_force(view.state.log_time));
                item.used_again = grants.iter().any(|grant| is_used_again(&view.state, grant, item));
            }
            let report = tally.finish(author, view.now.0, head);
            render(&report, &format).map(|file| (file, report.summary))
        });
        let (file, summary) = rendered.await.map_err(|_| AdminError::Stopped)??;
        for chunk in file.chunks(CHUNK_BYTES) {
            self.send(Part::Chunk(chunk.to_vec().into())).await?;
        }
        self.send(Part::Report(summary)).await
    }

    async fn send(&self, part: Part) -> Result<(), AdminError> {
        self.sender.send(pb::ReportCampaignResponse { part: Some(part) }).await
    }

    /// Visits the events of `left` that the probe may cover, oldest first. `None` stands for a lost payload that may
    /// have been a call. It stops when the caller loses its authority.
    async fn scan(
        &self,
        probe: &Probe,
        mut left: Span,
        mut visit: impl FnMut(u64, Option<&AuditEvent>) + Send,
    ) -> Result<(), AdminError> {
        let (mut progress, mut reported_at) = (pb::TrailProgress::default(), Instant::now());
        let of_calls = RetentionClass::of(EventKind::AccessGranted);
        while !left.is_empty() {
            self.core.authorize(&self.call, &self.core.ports.cluster.view(), &self.campaign.tenant)?;
            let events = scan_waiting(&self.core, probe, &mut left).await?;
            for chained in &events {
                let event = decode_event(chained);
                if event.is_some() || Expired::parse(&chained.bytes).is_none_or(|mark| mark.class == of_calls)
                {
                    visit(chained.index.0, event.as_ref());
                }
                progress.events += 1;
                progress.reached_ms = event.map_or(progress.reached_ms, |event| event.log_time.0);
                left = left.after(chained.index.0, false);
            }
            if reported_at.elapsed() >= PROGRESS_INTERVAL {
                reported_at = Instant::now();
                self.sender.offer(pb::ReportCampaignResponse { part: Some(Part::Progress(progress)) });
            }
            tokio::task::yield_now().await;
        }
        Ok(())
    }
}

/// Returns the index of the first revocation, and a probe for the calls of those who lost a grant.
fn calls_probe(tenant: &TenantId, tally: &Tally) -> Option<(u64, Probe)> {
    let (first, holders) = tally.revocations()?;
    // The calls of operators are in the trails of the tenants that they call.
    let trail = if tenant.is_system() { Selector::all_tenants() } else { Selector::tenants([tenant]) };
    let mut calls = trail.field("kind", "AccessGranted");
    if holders.len() <= INDEXED_HOLDERS_MAX {
        calls = calls.field("actor", &Vec::from_iter(holders).join("|"));
    }
    Some((first, Probe::from(calls).with_dropped_admissions()))
}

/// Returns the grants that give the item's role to its holder, directly or by inheritance.
fn grants_of_role<'s>(state: &'s State, tenant: &TenantId, item: &pb::ReviewItem) -> Vec<&'s Grant> {
    let (Ok(principal), Ok(role)) = (PrincipalId::new(&item.principal), RoleId::new(&item.role)) else {
        return Vec::new();
    };
    let (ids, roles) = (state.lookup.grants_of(tenant, &principal), [role].into());
    let records = ids.filter_map(|id| state.grants.get(&(tenant.clone(), id.clone())));
    records.map(|record| &record.value).filter(|grant| state.grant_gives_any(grant, &roles)).collect()
}

/// Only the events of calls name their grant, so other use is found in the state.
fn is_used_again(state: &State, grant: &Grant, item: &pb::ReviewItem) -> bool {
    (grant.id.as_str() == item.grant || grant.created_at.0 >= item.decided_at_ms)
        && state.grant_last_used(grant).is_some_and(|at| at.0 >= item.decided_at_ms)
}

fn render(report: &Report, format: &str) -> Result<Vec<u8>, AdminError> {
    match format {
        "pdf" => document(report).pdf().map_err(|error| {
            tracing::error!(%error, "the report of an access review could not be rendered");
            AdminError::Internal { detail: "the PDF could not be rendered" }
        }),
        "html" => Ok(document(report).html().into_bytes()),
        "csv" => Ok(csv(report).into_bytes()),
        _ => Ok(Vec::new()),
    }
}
