//! Keeps the prices of a URL current, with one schedule for each URL and selection, and reports the schedules that do not.

use std::collections::BTreeMap;

use only1mcp_domain::command::{Changes, Command, RecordChange, RecordWrite};
use only1mcp_domain::ids::{RecordId, TenantId};
use only1mcp_domain::lookup::of_tenant;
use only1mcp_domain::model::{Frequency, Permission, ReportKind, Schedule};
use only1mcp_domain::state::State;
use only1mcp_domain::time::{DAY_MS, TimestampMs};
use only1mcp_proto::admin as pb;
use only1mcp_text::time::time_text;

use crate::authority::RequiredAuthority;
use crate::call::AdminCall;
use crate::core::Core;
use crate::error::AdminError;
use crate::statements::newest;
use crate::steps::repeating;
use crate::wire;

pub(crate) const NEVER: &str = "never";
const SCHEDULE_ID: &str = "price-import";

/// The schedules that an import needs.
pub(super) struct Refresh {
    /// `None` for the public map.
    url: Option<String>,
    /// `None`: daily, or as the schedule has it.
    frequency: Option<Frequency>,
    /// An earlier run would put the prices in force before their start.
    start_at_ms: u64,
}

impl Refresh {
    /// Returns `None` if the import is not to be repeated.
    pub(super) fn of(
        request: &pb::ImportPricesRequest,
        now: TimestampMs,
    ) -> Result<Option<Self>, AdminError> {
        use pb::import_prices_request::Source;
        let frequency = match request.refresh.as_str() {
            NEVER => return Ok(None),
            "" => None,
            "daily" => Some(Frequency::Daily),
            "weekly" => Some(Frequency::Weekly),
            _ => return Err(AdminError::invalid("refresh", "must be daily, weekly or never")),
        };
        let url = match &request.source {
            Some(Source::Map(_)) if frequency.is_none() => return Ok(None),
            Some(Source::Map(_)) => {
                return Err(AdminError::invalid("refresh", "needs a URL instead of a file"));
            }
            Some(Source::Url(url)) => {
                Some(url.clone()).filter(|url| url != only1mcp_client::price_map::PUBLIC_MAP_URL)
            }
            None => None,
        };
        let start_at_ms = request.valid_from_ms.filter(|ms| *ms > now.0).unwrap_or(0);
        Ok((!request.dry_run).then_some(Self { url, frequency, start_at_ms }))
    }

    /// Returns the id of the schedule that refreshes the models of the pattern `only`, and creates it if there is none.
    pub(super) async fn ensure(
        &self,
        core: &Core,
        call: &AdminCall,
        tenant: &TenantId,
        only: &str,
    ) -> Result<String, AdminError> {
        let view = repeating(|| newest(core)).await?;
        let covers = |one: &&Schedule| {
            one.params.get("url") == self.url.as_ref() && one.params.get("only").is_none_or(|own| own == only)
        };
        let schedule = match (imports(&view.state, tenant).find(covers), self.frequency) {
            // INVARIANT: P12
            (Some(old), _) if !old.enabled => {
                return Err(AdminError::invalid(old.id.as_str(), "the schedule is disabled"));
            }
            (Some(old), Some(frequency)) if frequency != old.frequency() => {
                Schedule { frequency: frequency.name().to_owned(), day: String::new(), ..old.clone() }
            }
            (Some(old), _) => return Ok(old.id.to_string()),
            (None, frequency) => {
                let named = [("url", self.url.as_deref().unwrap_or_default()), ("only", only)].into_iter();
                let params: BTreeMap<String, String> = named
                    .filter(|(_, text)| !text.is_empty())
                    .map(|(name, text)| (name.into(), text.into()))
                    .collect();
                let (id, frequency) = (free_id(&view.state, tenant)?, frequency.unwrap_or(Frequency::Daily));
                let plain = Schedule::new(tenant.clone(), id, ReportKind::PriceImport, frequency);
                let new = Schedule { params, start_at_ms: self.start_at_ms, ..plain };
                crate::schedules::defaults::complete(new, &call.identity, &view)?
            }
        };
        let id = schedule.id.to_string();
        if !core.may(call, &view, tenant, &RequiredAuthority::InTenant(Permission::GlobalAdmin)) {
            return Err(AdminError::invalid(
                id,
                "the schedule needs GlobalAdmin, so let an administrator repeat the import",
            ));
        }
        let stored = view.state.plain.schedules.get(&(tenant.clone(), schedule.id.clone()));
        let if_revision = Some(stored.map_or(0, |stored| stored.revision));
        let write = RecordWrite::Put { record: Box::new(schedule.into()), if_revision };
        let changes =
            Changes { source: None, take_over: false, list: vec![RecordChange { write, signature: None }] };
        core.propose_step(call, &view, Command::Change(changes)).await??;
        Ok(id)
    }
}

fn imports<'s>(state: &'s State, tenant: &'s TenantId) -> impl Iterator<Item = &'s Schedule> {
    of_tenant(&state.plain.schedules, tenant).filter(|one| one.report() == ReportKind::PriceImport)
}

fn free_id(state: &State, tenant: &TenantId) -> Result<RecordId, AdminError> {
    let (mut id, mut number): (RecordId, u32) = (wire::id("id", SCHEDULE_ID)?, 1);
    while state.plain.schedules.contains_key(&(tenant.clone(), id.clone())) {
        number += 1;
        id = wire::id("id", &format!("{SCHEDULE_ID}-{number}"))?;
    }
    Ok(id)
}

/// Describes each schedule of the tenant or of `system` whose last run has failed, or that has missed two runs.
pub(super) fn problems(state: &State, tenant: &TenantId, now: TimestampMs) -> Vec<String> {
    let problem = |schedule: &Schedule| {
        let progress = state.plain.schedule_states.get(&(schedule.tenant.clone(), schedule.id.clone()))?;
        let (id, deliveries) = (&schedule.id, &progress.value.deliveries);
        let current_at_ms = deliveries.iter().map(|one| one.since_ms.max(one.last_success_at_ms)).max()?;
        let days_max = match schedule.frequency() {
            Frequency::Daily => 3,
            Frequency::Weekly => 15,
            Frequency::Monthly | Frequency::Quarterly | Frequency::Yearly | Frequency::OnDemand => u64::MAX,
        };
        let error = deliveries.iter().map(|one| one.last_error.as_str()).find(|error| !error.is_empty());
        let is_stale = now.0.saturating_sub(current_at_ms) / DAY_MS >= days_max;
        let since = time_text(current_at_ms);
        // INVARIANT: P7
        let cause = match error {
            _ if schedule.tenant != *tenant => "the operators' refresh fails".to_owned(),
            Some(error) => format!("the schedule {id} fails: {error}"),
            None => format!("the schedule {id} has not run"),
        };
        (error.is_some() || is_stale)
            .then(|| format!("imported prices may be outdated since {since}, because {cause}"))
    };
    let system = TenantId::system();
    let shared = imports(state, &system).filter(|_| !tenant.is_system());
    imports(state, tenant).chain(shared).filter(|one| one.enabled).filter_map(problem).collect()
}
