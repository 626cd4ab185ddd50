//! Compares wanted records with the stored ones, and makes all changes that are needed as one.

mod groups;
mod prices;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use futures_util::future::join;
use only1mcp_analysis::lint::checkers_of_change;
use only1mcp_analysis::warnings::WARNINGS_MAX;
use only1mcp_apply::{Required, dry_run, required_for_change, would_sweep};
use only1mcp_domain::command::{Changes, Command, Entry, RecordChange, RecordWrite};
use only1mcp_domain::ids::{SourceId, TenantId};
use only1mcp_domain::limits;
use only1mcp_domain::model::{AnyRecord, Framework, Permission, RecordName};
use only1mcp_domain::outcome::{Outcome, Rejection};
use only1mcp_domain::secret_reference::HasSecrets as _;
use only1mcp_domain::state::State;
use only1mcp_domain::time::TimestampMs;
use only1mcp_proto::admin as pb;
use pb::record_difference::Action;
use tokio::task::spawn_blocking;
use tokio::time::timeout_at;

use self::groups::WantedGroup;
use super::access::needed_to_read;
use super::defaults::RecordContext;
use super::from_wire::{Built, name_in_message};
use super::order::{CreationOrder, as_role};
use super::people::People;
use super::replacement::check_tenants;
use super::retention;
use super::to_wire::{RecordPresenter, Secrets, without_stamps};
use crate::authority::RequiredAuthority;
use crate::background::in_background;
use crate::budgets::definitions::{follow_tenant_zone, tenant_zones};
use crate::call::AdminCall;
use crate::core::Core;
use crate::error::{self, AdminError};
use crate::policy::checkers::checker_warnings;
use crate::policy::warnings;
use crate::ports::{Consistency, DryRun, View, WriteFailure};
use crate::write::Draft;
use crate::{patterns, wire};

/// One change that is needed.
struct PlannedChange {
    name: RecordName,
    /// The position of the record in the request; `None` for pruned ones.
    position: Option<u32>,
    write: RecordWrite,
    before: Option<pb::Record>,
    new_secret: Option<String>,
    forbidden: bool,
}

/// The changes that a request needs, compared with the stored records.
#[derive(Default)]
struct Plan {
    needed: Vec<PlannedChange>,
    unchanged: u32,
    warnings: Vec<String>,
    /// One sentence for each class of audit events that would be kept for less time.
    shortenings: Vec<String>,
    /// What records keep although the request omits it, as a sentence by their position.
    kept: BTreeMap<u32, String>,
}

pub(crate) async fn apply(
    core: &Arc<Core>,
    call: &AdminCall,
    message: pb::ApplyRequest,
) -> Result<pb::ApplyResponse, AdminError> {
    let (core, call) = (core.clone(), call.clone());
    let view = core.ports.cluster.consistent(Consistency::Linearizable, call.deadline).await?;
    core.authorize(&call, &view, &call.identity.tenant)?;
    check_size(&message)?;
    let draft = core.draft(&call, &message, &view)?;
    if let Some(log_index) = core.earlier_outcome(&call, &message, &draft, &view, &call.identity.tenant)? {
        let result = core.finish(&call, &draft, log_index).await?;
        return Ok(pb::ApplyResponse { result, ..Default::default() });
    }
    // After an earlier attempt, the conditions would fail and hide that it was made.
    if !message.if_revisions.is_empty()
        && view.state.commands_seen.get(&draft.command_id).is_some_and(|seen| seen.outcome.is_ok())
    {
        return Err(Rejection::CommandIdConflict {}.into());
    }
    let source = source_of(&call, &message)?;
    let request = Arc::new(Applier { core, call, view, draft, message, source });
    // Thousands of records take a while, in which other requests must go on.
    let planning = request.clone();
    let plan = spawn_blocking(move || planning.plan()).await;
    let mut plan = plan.map_err(|_| AdminError::Stopped)??;
    let total = plan.needed.len();
    if total == 0 {
        let Plan { unchanged, warnings, .. } = plan;
        return Ok(pb::ApplyResponse { unchanged, warnings, ..Default::default() });
    }
    let dry_run = request.dry_run(&mut plan).await?;
    request.check_rules(&plan, &dry_run.state).await?;
    let differences = request.differences(&plan, &dry_run.state);
    if !plan.needed.iter().any(|needed| needed.forbidden) {
        let checkers = checkers_of_change(
            plan.needed.iter().map(|needed| &needed.name),
            &request.view.state,
            &dry_run.state,
        );
        for (record, text) in checker_warnings(&request.core, &request.call, checkers).await {
            plan.warnings.push(format!("checker {}: {text}", record.name));
        }
    }
    let left = u32::try_from(total - plan.needed.len()).unwrap_or(u32::MAX);
    let (unchanged, shortens_retention) = (plan.unchanged, !plan.shortenings.is_empty());
    let mut answer =
        pb::ApplyResponse { differences, unchanged, left, shortens_retention, ..Default::default() };
    request.review_prices(&mut plan, &mut answer)?;
    let review =
        warnings::of_change(request.core.clone(), request.call.clone(), dry_run.before, dry_run.state);
    let found = if request.message.dry_run {
        review.await
    } else {
        if shortens_retention && !request.message.allow_shorter_retention {
            return Err(AdminError::RetentionShortened { detail: plan.shortenings.join("; ") });
        }
        // No revocation waits for its warnings.
        let (result, found) = join(Box::pin(request.commit(&plan)), review).await;
        answer.result = result?;
        let has_reference = |needed: &PlannedChange| matches!(&needed.write, RecordWrite::Put { record, .. } if record.ensure_resolved().is_err());
        if plan.needed.iter().any(has_reference) {
            request.core.ports.secrets.settle().await;
        }
        found
    };
    answer.outages = found.outages;
    // Half of the room is kept for the effects of the change.
    plan.warnings.truncate(WARNINGS_MAX - found.texts.len().min(WARNINGS_MAX / 2));
    answer.warnings = plan.warnings.into_iter().chain(found.texts).take(WARNINGS_MAX).collect();
    if let Some(result) = &mut answer.result {
        result.warnings.clone_from(&answer.warnings);
    }
    Ok(answer)
}

/// Returns the state of `view` with all changes of the request, however many entries they would need. The caller needs
/// the same authority as for a dry run. No other change comes between, so the two states differ by these alone.
pub(crate) async fn applied_to_copy(
    core: &Arc<Core>,
    call: &AdminCall,
    view: &View,
    message: pb::ApplyRequest,
) -> Result<Arc<State>, AdminError> {
    check_size(&message)?;
    let message = pb::ApplyRequest { dry_run: true, ..message };
    let (draft, source) = (core.draft(call, &message, view)?, source_of(call, &message)?);
    let (core, call, view) = (core.clone(), call.clone(), view.clone());
    let request = Arc::new(Applier { core, call, view, draft, message, source });
    let planning = request.clone();
    let plan = spawn_blocking(move || planning.plan()).await.map_err(|_| AdminError::Stopped)??;
    let authorize = !plan.needed.iter().any(|needed| needed.forbidden);
    let (mut state, mut left) = (request.view.state.clone(), plan.needed.into_iter().peekable());
    while left.peek().is_some() {
        let part = Plan { needed: left.by_ref().take(limits::CHANGES_MAX).collect(), ..Plan::default() };
        let mut entry = request.entry(&part);
        let sealing = timeout_at(request.call.deadline, request.core.ports.personal.seal_entry(&mut entry));
        let sealed = match sealing.await {
            Ok(sealed) => sealed.map_err(WriteFailure::from),
            Err(_) => Err(WriteFailure::key_provider_timeout()),
        };
        sealed.map_err(|failure| error::proposal(failure, request.draft.command_id))?;
        let dry_run = spawn_blocking(move || dry_run(&state, &entry, authorize)).await;
        let (after, outcome) = dry_run.map_err(|_| AdminError::Stopped)?;
        outcome.map_err(|refused| request.refused(&part, refused))?;
        state = Arc::new(after);
        request.check_rules(&part, &state).await?;
    }
    Ok(state)
}

fn check_size(message: &pb::ApplyRequest) -> Result<(), AdminError> {
    let max = limits::APPLIED_RECORDS_MAX;
    let count = message.records.len() + message.optional_records.len() + message.delete.len();
    if count > max {
        return Err(AdminError::invalid("records", format!("has more than {max} entries in one request")));
    }
    if ![0, message.records.len() + message.delete.len()].contains(&message.if_revisions.len())
        || !(message.if_revisions.is_empty() || message.optional_records.is_empty())
    {
        let problem = "needs one revision for each record and deletion, and no optional records";
        return Err(AdminError::invalid("if_revisions", problem));
    }
    let is_conditional = message.options.as_ref().is_some_and(|options| options.if_revision.is_some());
    if is_conditional && !message.if_revisions.is_empty() {
        return Err(AdminError::invalid("if_revisions", "cannot be combined with options.if_revision"));
    }
    if is_conditional && (count != 1 || message.prune) {
        return Err(AdminError::invalid("options.if_revision", "needs exactly one record or deletion"));
    }
    Ok(())
}

struct Applier {
    core: Arc<Core>,
    call: AdminCall,
    view: View,
    draft: Draft,
    message: pb::ApplyRequest,
    source: Option<SourceId>,
}

/// Returns the source as it is stored: after the caller's tenant, because two tenants may choose the same name.
fn source_of(call: &AdminCall, message: &pb::ApplyRequest) -> Result<Option<SourceId>, AdminError> {
    if message.source.is_empty() {
        return Ok(None);
    }
    let source = SourceId::new(format!("{}/{}", call.identity.tenant, message.source));
    source.map(Some).map_err(|error| AdminError::invalid("source", error))
}

impl Applier {
    /// Finds out which changes are needed, in the order in which they can be made.
    fn plan(&self) -> Result<Plan, AdminError> {
        let Self { core, call, view, message, .. } = self;
        let people = People::find(core, call, view, &message.records)?;
        let context = RecordContext { core, call, view };
        let mut plan = Plan::default();
        let mut named: BTreeMap<RecordName, u32> = BTreeMap::new();
        let mut groups = Vec::new();
        let all: Vec<&pb::WantedRecord> = message.records.iter().chain(&message.optional_records).collect();
        check_tenants(call, all.iter().map(|wanted| wanted.record.as_ref())).map_err(
            |(position, error)| {
                let record = all.get(position).and_then(|wanted| wanted.record.clone()).unwrap_or_default();
                in_record(position.try_into().unwrap_or(u32::MAX), &name_in_message(&record), error)
            },
        )?;
        let zones = tenant_zones(&message.records, &view.state);
        for (position, wanted) in (0u32..).zip(all) {
            let mut record = wanted.record.clone().unwrap_or_default();
            follow_tenant_zone(&mut record, &zones, call, &view.state);
            people.redirect(call, &mut record)?;
            let shown_name = name_in_message(&record);
            let at_position = |error| in_record(position, &shown_name, error);
            let mut built = self.build(position, wanted, record, &mut plan).map_err(at_position)?;
            let name = built.0.name();
            if named.insert(name.clone(), position).is_some() {
                let twice = AdminError::invalid(&name.kind, "is described twice");
                return Err(in_record(position, &(name.kind.clone(), name.name.clone()), twice));
            }
            let known_otherwise = people.known_as(&name.tenant, &name.name).is_some();
            let stays = wanted.only_if_missing && (view.state.record(&name).is_some() || known_otherwise);
            // An edit of a known revision is not stale.
            let is_edit = self.expected_revision(position as usize).is_some();
            let stays = stays || !(is_edit || context.follow_directory(&mut built.0, &mut plan.warnings));
            let person =
                if let AnyRecord::Principal(person) = &built.0 { Some(person.clone()) } else { None };
            groups.extend(WantedGroup::of(position, &built.0, wanted).filter(|_| !stays));
            if let Some(stop) = context.stop_lifted_by(wanted, &built.0).filter(|_| !stays) {
                self.add_deletion(&mut plan, stop, None)?;
            }
            let (needed, differs) =
                self.compare(name, position, self.expected_revision(position as usize), built)?;
            self.add(&mut plan, needed, differs && !stays)?;
            if let Some(person) = person.filter(|_| differs && !stays && !message.dry_run) {
                context.check_address(&person).map_err(at_position)?;
            }
        }
        self.plan_deletions(&named, &mut plan)?;
        self.plan_groups(&groups, &named, &mut plan)?;
        context.check_no_new_twin_in(plan.needed.iter().map(|needed| &needed.write))?;
        for needed in &plan.needed {
            if let RecordWrite::Put { record, .. } = &needed.write {
                plan.warnings.extend(retention::sink_shortening(&view.state, record));
                if let AnyRecord::Provider(provider) = &**record
                    && provider.is_unfinished()
                {
                    plan.warnings.push(format!(
                        "provider {}: {}",
                        provider.id,
                        only1mcp_identity::UNFINISHED
                    ));
                }
            }
        }
        if named.keys().any(|name| matches!(name.kind.as_str(), "framework" | retention::KIND)) {
            self.review_retention(&mut plan);
        }
        plan.warnings.extend(plan.kept.values().take(WARNINGS_MAX).cloned());
        let stored_roles: Vec<AnyRecord> = plan
            .needed
            .iter()
            .filter(|needed| matches!(needed.write, RecordWrite::Delete { .. }) && needed.name.kind == "role")
            .filter_map(|needed| view.state.record(&needed.name).map(|record| record.value))
            .collect();
        let written = plan.needed.iter().filter_map(|needed| match &needed.write {
            RecordWrite::Put { record, .. } => as_role(record),
            RecordWrite::Delete { .. } => None,
        });
        let order = CreationOrder::new(written.chain(stored_roles.iter().filter_map(as_role)));
        plan.needed.sort_by_cached_key(|needed| {
            let (rank, depth) = order.of(&needed.name);
            match needed.write {
                RecordWrite::Put { .. } => (Some(false), rank, depth),
                // The record that it concerns may be created next.
                RecordWrite::Delete { .. } if needed.name.kind == "stop" => (None, rank, depth),
                // Deletions come last, with referring records before the records that they refer to.
                RecordWrite::Delete { .. } => (Some(true), usize::MAX - rank, usize::MAX - depth),
            }
        });
        Ok(plan)
    }

    /// Builds a record with what it keeps of the stored one. Its name may be derived, so it is built as given first.
    fn build(
        &self,
        position: u32,
        wanted: &pb::WantedRecord,
        given: pb::Record,
        plan: &mut Plan,
    ) -> Result<Built, AdminError> {
        let context = RecordContext { core: &self.core, call: &self.call, view: &self.view };
        let build = |record| context.build(record, &|record| self.authorize_parsing(position, record));
        let built = build(given.clone())?;
        if wanted.only_if_missing {
            return Ok(built);
        }
        let pb::WriteOptions { mut clear, mut keep, .. } = self.message.options.clone().unwrap_or_default();
        clear.extend_from_slice(&wanted.clear);
        keep.extend_from_slice(&wanted.keep);
        let mut record = given.clone();
        let kept = context.keep_omitted(&mut record, &built.0.name(), &clear, &keep)?;
        plan.kept.extend(kept.map(|sentence| (position, sentence)));
        if record == given { Ok(built) } else { build(record) }
    }

    /// Puts the warnings about retention first, so that they are never truncated.
    fn review_retention(&self, plan: &mut Plan) {
        let state = &self.view.state;
        let (mut days, mut is_hipaa) =
            (state.retention.days, retention::has_hipaa(state, &self.call.identity.tenant));
        for needed in &plan.needed {
            let RecordWrite::Put { record, .. } = &needed.write else { continue };
            match &**record {
                AnyRecord::RetentionPolicy(policy) => days = policy.days(days.costs),
                AnyRecord::Framework(framework) => is_hipaa |= framework.standard() == Framework::HIPAA,
                _ => {}
            }
        }
        plan.shortenings = retention::shortenings(state.retention.days, days);
        let others = std::mem::take(&mut plan.warnings);
        plan.warnings = [plan.shortenings.clone(), retention::shortfalls(days, is_hipaa), others].concat();
    }

    fn add(&self, plan: &mut Plan, needed: PlannedChange, changes: bool) -> Result<(), AdminError> {
        let may_change = self.authorize(&needed.name, needed.position, &needed.write, changes)?;
        if changes {
            plan.needed.push(PlannedChange { forbidden: !may_change, ..needed });
        } else {
            plan.unchanged += 1;
        }
        Ok(())
    }

    /// `index` counts the request's records, and then its deletions.
    fn expected_revision(&self, index: usize) -> Option<u64> {
        self.message.if_revisions.get(index).copied().or(self.draft.if_revision)
    }

    /// Returns the change that makes the stored record as wanted, and whether it changes anything.
    fn compare(
        &self,
        name: RecordName,
        position: u32,
        expected: Option<u64>,
        (record, new_secret): (AnyRecord, Option<String>),
    ) -> Result<(PlannedChange, bool), AdminError> {
        let stored = self.view.state.record(&name);
        let presenter = self.presenter();
        let before = stored.as_ref().map(|stored| presenter.show(&self.view.state, &stored.value));
        let after = without_stamps(presenter.show(&self.view.state, &record));
        let same = before.clone().is_some_and(|before| without_stamps(before) == after);
        let claims = self.message.take_over && self.view.state.sources.get(&name) != self.source.as_ref();
        let is_needless = stored.is_none()
            && (would_sweep(&self.view.state, &record) || retention::is_in_force(&self.view.state, &record));
        let revision = stored.map_or(0, |stored| stored.revision);
        // A failed condition counts as a change, so that `apply` refuses it.
        let expected = expected.unwrap_or(revision);
        let write = RecordWrite::Put { record: Box::new(record), if_revision: Some(expected) };
        let needed =
            PlannedChange { name, position: Some(position), write, before, new_secret, forbidden: false };
        Ok((needed, ((!same || claims) && !is_needless) || expected != revision))
    }

    fn plan_deletions(&self, named: &BTreeMap<RecordName, u32>, plan: &mut Plan) -> Result<(), AdminError> {
        let state = &self.view.state;
        let mut deleted = BTreeSet::new();
        for (position, name) in (0u32..).zip(&self.message.delete) {
            let name = read_name(&self.call, Some(name.clone()))?;
            // Each deletion holds a copy of the stored record.
            if deleted.insert(name.clone()) {
                self.add_deletion(plan, name, Some(position))?;
            }
        }
        let Some(source) = self.source.as_ref().filter(|_| self.message.prune) else {
            if self.message.prune {
                let problem = "needs a source: only records that the source created are deleted";
                return Err(AdminError::invalid("prune", problem));
            }
            return Ok(());
        };
        let left_out = state.sources.iter().filter(|(name, by)| *by == source && !named.contains_key(name));
        // An export omits the past versions of prices, and repricing needs them.
        let is_past =
            |name| state.record(name).is_some_and(|one| crate::prices::history::is_past(state, &one.value));
        for (name, _) in left_out.filter(|(name, _)| !is_past(name)) {
            if name.kind == "tenant" {
                let tenant = &name.name;
                plan.warnings.push(format!(
                    "tenant {tenant} is not deleted: use `ctl tenant close {tenant}` to close it"
                ));
                continue;
            }
            self.add_deletion(plan, name.clone(), None)?;
        }
        Ok(())
    }

    fn add_deletion(
        &self,
        plan: &mut Plan,
        name: RecordName,
        position: Option<u32>,
    ) -> Result<(), AdminError> {
        let state = &self.view.state;
        let stored = state.record(&name);
        let expected =
            position.and_then(|at| self.expected_revision(self.message.records.len() + at as usize));
        let write = RecordWrite::Delete {
            kind: name.kind.clone(),
            tenant: name.tenant.clone(),
            name: name.name.clone(),
            if_revision: expected.or(stored.as_ref().map(|stored| stored.revision)),
        };
        let before = stored.map(|stored| self.presenter().show(state, &stored.value));
        let is_expected = before.is_some() || expected.is_some_and(|revision| revision != 0);
        let needed = PlannedChange { name, position, write, before, new_secret: None, forbidden: false };
        self.add(plan, needed, is_expected)
    }

    /// Refuses a caller who may neither read nor change the record.
    fn authorize_parsing(&self, position: u32, record: &AnyRecord) -> Result<(), AdminError> {
        let name = record.name();
        let (tenant, need) = self.reading(&name);
        if self.core.may(&self.call, &self.view, &tenant, &need) {
            return Ok(());
        }
        let write = RecordWrite::Put { record: Box::new(record.clone()), if_revision: None };
        self.authorize(&name, Some(position), &write, true).map(drop)
    }

    /// Checks what the plan's inspection rules cost to compile, and then that they do. It must follow the dry run, which
    /// checks their number and size.
    async fn check_rules(&self, plan: &Plan, after: &Arc<State>) -> Result<(), AdminError> {
        let mut tenants = BTreeSet::new();
        for needed in &plan.needed {
            let RecordWrite::Put { record, .. } = &needed.write else { continue };
            let AnyRecord::InspectionRule(rule) = &**record else { continue };
            let stored = self.view.state.plain.inspection_rules.get(&(rule.tenant.clone(), rule.id.clone()));
            if !patterns::adds_patterns(rule, stored.map(|stored| &stored.value)) {
                continue;
            }
            let (is_first_of_tenant, is_forbidden) = (tenants.insert(&rule.tenant), needed.forbidden);
            let (rule, after) = (rule.clone(), after.clone());
            let compiled = in_background(&self.call, move |is_wanted| {
                if !is_wanted() {
                    return Err(AdminError::Overloaded);
                }
                patterns::check_rule_cost(&rule)?;
                if is_first_of_tenant {
                    patterns::check_tenant_cost(&after, &rule.tenant)?;
                }
                if is_forbidden { Ok(()) } else { patterns::check_inspection_rule(&rule, is_wanted) }
            });
            let place = (needed.name.kind.clone(), needed.name.name.clone());
            compiled.await.map_err(|error| in_record(needed.position.unwrap_or(u32::MAX), &place, error))?;
        }
        Ok(())
    }

    /// One forbidden change refuses all. Who only asks what would change, or changes nothing, may instead be allowed to
    /// read the record. Returns whether the caller may change it.
    fn authorize(
        &self,
        name: &RecordName,
        position: Option<u32>,
        write: &RecordWrite,
        changes: bool,
    ) -> Result<bool, AdminError> {
        let Self { core, call, view, .. } = self;
        let required = if view.state.tenants.contains_key(&name.tenant) {
            required_for_change(&view.state, write)?
        } else {
            // The same request may create the tenant, which only operators may.
            Required::Permission { tenant: TenantId::system(), permission: Permission::GlobalAdmin }
        };
        if core.has_required(call, view, required.clone()) {
            return Ok(true);
        }
        let allowed = if changes && !self.message.dry_run {
            core.authorize_required(call, view, required)
        } else {
            let (tenant, need) = self.reading(name);
            core.authorize_need(call, view, &tenant, &need)
        };
        let place = (name.kind.clone(), name.name.clone());
        allowed.map(|()| false).map_err(|error| in_record(position.unwrap_or(u32::MAX), &place, error))
    }

    /// Returns the authority to read a record. Nobody but operators can read those of a tenant that does not exist yet.
    fn reading(&self, name: &RecordName) -> (TenantId, RequiredAuthority) {
        if name.kind == retention::KIND && name.tenant.is_system() {
            // As for `GetRetention`. So a tenant's administrator can apply a file whose retention is already in force.
            (self.call.identity.tenant.clone(), RequiredAuthority::InTenant(Permission::AuditView))
        } else if self.view.state.tenants.contains_key(&name.tenant) {
            (name.tenant.clone(), needed_to_read(&name.kind))
        } else {
            (TenantId::system(), RequiredAuthority::InSystem(Permission::GlobalRead))
        }
    }

    fn presenter(&self) -> RecordPresenter<'_> {
        RecordPresenter {
            core: &self.core,
            call: &self.call,
            view: &self.view,
            secrets: Secrets::Fingerprints,
        }
    }

    fn entry(&self, plan: &Plan) -> Entry {
        let list = plan.needed.iter().map(|needed| needed.write.clone());
        let list = list.map(|write| RecordChange { write, signature: None }).collect();
        let changes = Changes { source: self.source.clone(), take_over: self.message.take_over, list };
        Entry {
            actor: self.core.actor_in_context(&self.call, &self.view),
            command_id: Some(self.draft.command_id),
            request_digest: self.draft.request_digest,
            observed_at: TimestampMs(self.core.ports.host.now_ms()),
            command: Command::Change(changes),
            signature: None,
            origin: None,
        }
    }

    /// Runs the changes on a copy of the state. What does not fit into one entry is refused, or left for the next request.
    async fn dry_run(&self, plan: &mut Plan) -> Result<DryRun, AdminError> {
        if plan.needed.len() > limits::CHANGES_MAX && self.message.in_parts {
            plan.needed.truncate(limits::CHANGES_MAX);
        }
        loop {
            let authorize = !plan.needed.iter().any(|needed| needed.forbidden);
            let entry = self.entry(plan);
            let dry_run = self.core.ports.cluster.dry_run(entry, authorize, self.call.deadline).await;
            let dry_run = dry_run.map_err(|failure| error::proposal(failure, self.draft.command_id))?;
            if let Err(refused) = dry_run.outcome {
                return Err(self.refused(plan, refused));
            }
            let (bytes, max, count) = (dry_run.bytes, limits::ENTRY_BYTES_MAX, plan.needed.len());
            if bytes <= max || self.message.dry_run {
                return Ok(dry_run);
            }
            // Changes differ in size, so the part that fits may take several attempts to find.
            let fitting = count.saturating_mul(max) / bytes * 9 / 10;
            if !self.message.in_parts || fitting == 0 {
                return Err(AdminError::ChangesTooLarge { bytes, max });
            }
            plan.needed.truncate(fitting);
        }
    }

    /// Names the record whose change was refused.
    fn refused(&self, plan: &Plan, rejection: Rejection) -> AdminError {
        let Rejection::PartRefused { position, mut by } = rejection else { return rejection.into() };
        let needed = usize::try_from(position).ok().and_then(|position| plan.needed.get(position));
        let Some(needed) = needed else { return (*by).into() };
        // The field at fault may not be in the request at all.
        if let Rejection::Invalid { problem, .. } = &mut *by
            && let Some(kept) = needed.position.and_then(|position| plan.kept.get(&position))
        {
            *problem = format!("{problem}; the {kept}");
        }
        let error = AdminError::refused(*by, &needed.name.tenant);
        let place = (needed.name.kind.clone(), needed.name.name.clone());
        in_record(needed.position.unwrap_or(u32::MAX), &place, error)
    }

    async fn commit(&self, plan: &Plan) -> Result<Option<pb::WriteResult>, AdminError> {
        let committed = self.core.ports.cluster.propose(self.entry(plan), self.call.deadline).await;
        let committed = committed.map_err(|failure| error::proposal(failure, self.draft.command_id))?;
        match committed.outcome {
            Ok(Outcome::Done { log_index }) => self.core.finish(&self.call, &self.draft, log_index).await,
            Ok(_) => self.core.finish(&self.call, &self.draft, committed.log_index).await,
            Err(refused) => Err(self.refused(plan, refused)),
        }
    }

    fn differences(&self, plan: &Plan, after: &State) -> Vec<pb::RecordDifference> {
        let presenter = self.presenter();
        let difference = |needed: &PlannedChange| {
            // Permission to change a record does not imply permission to read it.
            let (tenant, need) = self.reading(&needed.name);
            let is_readable = self.core.may(&self.call, &self.view, &tenant, &need);
            let shown = |record: Option<pb::Record>| record.filter(|_| is_readable);
            let action = match (&needed.write, &needed.before) {
                (RecordWrite::Delete { .. }, _) => Action::Delete,
                (RecordWrite::Put { .. }, None) => Action::Create,
                (RecordWrite::Put { .. }, Some(_)) => Action::Change,
            };
            pb::RecordDifference {
                action: action.into(),
                name: Some(name_message(&needed.name)),
                position: needed.position,
                before: shown(needed.before.clone()),
                after: shown(after.record(&needed.name).map(|record| presenter.show(after, &record.value))),
                new_secret: needed.new_secret.clone().filter(|_| !self.message.dry_run).unwrap_or_default(),
                forbidden: needed.forbidden,
            }
        };
        plan.needed.iter().map(difference).collect()
    }
}

pub(crate) fn name_message(name: &RecordName) -> pb::RecordName {
    pb::RecordName { kind: name.kind.clone(), tenant: name.tenant.to_string(), name: name.name.clone() }
}

pub(super) fn read_name(call: &AdminCall, name: Option<pb::RecordName>) -> Result<RecordName, AdminError> {
    let name = name.ok_or_else(|| AdminError::invalid("name", "is missing"))?;
    let tenant: TenantId = call.tenant(&name.tenant)?;
    check_kind(&name.kind)?;
    // A tenant is its own, wherever it is looked for.
    let tenant = if name.kind == "tenant" { wire::id("name", &name.name)? } else { tenant };
    let id =
        if name.kind == "attribution" { super::from_wire::attribution_id(&name.name) } else { name.name };
    Ok(RecordName { kind: name.kind, tenant, name: id })
}

pub(super) fn check_kind(kind: &str) -> Result<(), AdminError> {
    let kinds = AnyRecord::kinds();
    if kinds.contains(&kind) {
        return Ok(());
    }
    Err(AdminError::invalid("kind", format!("{kind:?} is not one of {}", kinds.join(", "))))
}

fn in_record(position: u32, (kind, name): &(String, String), error: AdminError) -> AdminError {
    if matches!(error, AdminError::InRecord { .. }) {
        return error;
    }
    AdminError::InRecord { position, kind: kind.clone(), name: name.clone(), error: Box::new(error) }
}
