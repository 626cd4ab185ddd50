//! Applies one entry: moves log time, answers repeated commands, checks authority, runs the command, and records its
//! audit event and outcome.

use only1mcp_domain::command::{Command, Entry};
use only1mcp_domain::ids::TenantId;
use only1mcp_domain::outcome::{Applied, Outcome, Rejection};
use only1mcp_domain::query::holdings::has_administrator;
use only1mcp_domain::state::State;

use crate::audit::{self, Report};
use crate::change::Change;
use crate::escalation::{credentials, later_rights, temporary_keys, withheld};
use crate::kinds::{
    agreement, alert_instance, api_key, check_result, closed_month, exposure, schedule_state, tenant,
    tool_pin, upstream, upstream_login, webhook,
};
use crate::people::leak;
use crate::people::{administrators, ending, expiry, login, proof, provision};
use crate::unlinked::{Unlinked, UnlinkedEvent};
use crate::{
    activity, approvals, authority, clock_adjustment, cluster, cost, cost_retention, epoch, force_close,
    grant_usage, ledger, member, memory, past, purge, records, retention, reviews, session, singleton_job,
    storage, subject,
};

/// Makes [`State`] a state machine.
pub trait Apply {
    /// Applies the entry at `log_index`. Every input gives a value: nothing here reads a clock, draws a random number
    /// or iterates an unordered map. A rejection changes nothing but the chain, log time and what is remembered of the
    /// command.
    fn apply(&mut self, log_index: u64, entry: &Entry) -> Applied;

    /// Does the part that needs order. The caller hashes the events on any threads, and links them before the state is
    /// used again.
    fn apply_unlinked(&mut self, log_index: u64, entry: &Entry) -> (Unlinked, Vec<UnlinkedEvent>);
}

impl Apply for State {
    fn apply(&mut self, log_index: u64, entry: &Entry) -> Applied {
        let (unlinked, events) = self.apply_unlinked(log_index, entry);
        unlinked.link(self, events.into_iter().map(UnlinkedEvent::hash))
    }

    fn apply_unlinked(&mut self, log_index: u64, entry: &Entry) -> (Unlinked, Vec<UnlinkedEvent>) {
        let before = past::Before::of(self);
        let (time_before, horizon_before) = (self.log_time, self.horizon());
        let approved_on = approvals::Dependencies::of(self);
        let mut reviewed = reviews::Before::of(self);
        let needed = grant_usage::needed_by(self, entry);
        let (grants_before, principals_before) = (self.grants.clone(), self.principals.clone());
        let (roles_before, keys_before) = (self.roles.clone(), self.api_keys.clone());
        let (logins_before, level_before) = (self.plain.login_policies.clone(), self.feature_level());
        let mut change = Change::new(self, entry, log_index);
        change.update_log_time();
        let outcome = answer_or_run(&mut change);
        later_rights::follow_owners(&mut change, &grants_before, &roles_before);
        if outcome.is_ok() {
            records::sweep_due(&mut change);
            purge::advance(&mut change, time_before);
            grant_usage::record_command(&mut change, &needed);
            reviews::advance(&mut change, &mut reviewed);
        }
        approvals::expire_due(&mut change, approved_on.as_ref());
        expiry::expire_due(&mut change);
        exposure::expire_due(&mut change);
        agreement::remind_due(&mut change, time_before);
        cost_retention::expire_due(&mut change, horizon_before, outcome.is_ok());
        ledger::serve_waiters(&mut change);
        memory::forget_expired(&mut change);
        ledger::forget_accounts(&mut change);
        reviews::follow_grants(&mut change, &mut reviewed);
        temporary_keys::follow_issuers(&mut change, &grants_before, &principals_before, &roles_before);
        withheld::follow_grants(&mut change, &grants_before);
        if !logins_before.ptr_eq(&change.state.plain.login_policies)
            || level_before != change.state.feature_level()
        {
            crate::people::run::end_disabled(&mut change);
        }
        crate::people::run::delete_due(&mut change);
        crate::people::run::follow_parents(&mut change, &keys_before);
        past::keep(&mut change, before, outcome.is_ok());
        change.finish(outcome)
    }
}

/// Answers a repeated `command_id` with the remembered outcome, and runs every other command. INVARIANT: P8
fn answer_or_run(change: &mut Change<'_>) -> Result<Outcome, Rejection> {
    let id = memory::id_to_remember(change.entry);
    if let Some(remembered) = id.and_then(|id| memory::recall(change, id)) {
        if let Err(conflict @ Rejection::CommandIdConflict {}) = &remembered {
            audit::record(change, Err(conflict));
        }
        return remembered;
    }
    let outcome = match &change.entry.command {
        Command::Change(changes) if change.state.cluster.is_some() => records::apply_all(change, changes),
        _ => {
            let result = run_or_roll_back(change);
            audit::record(change, result.as_ref());
            result.map(|report| report.outcome.unwrap_or(Outcome::Done { log_index: change.log_index }))
        }
    };
    if let Some(id) = id {
        memory::remember(change, id, &outcome);
    }
    outcome
}

fn run_or_roll_back(change: &mut Change<'_>) -> Result<Report, Rejection> {
    let command = &change.entry.command;
    if change.state.cluster.is_none() && !matches!(command, Command::FormCluster(_)) {
        return Err(Rejection::NotFormed {});
    }
    authority::check(change.state, command, change.actor())?;
    credentials::check_key_issuer(change)?;
    if let Command::Activity(batch) = command {
        // It appends events while it runs, so it cannot be rolled back. It checks the whole batch before it changes
        // anything.
        return activity::apply_batch(change, batch);
    }
    if let Command::CloseMonth(close) = command {
        // The same holds here. No quota applies, because a tenant cannot delete closed months.
        return closed_month::close(change, close);
    }
    if let Command::RecordChecks(report) = command {
        // It appends events too, and no quota may hide that a control has failed.
        return check_result::record(change, report);
    }
    if let Command::Review(command) = command {
        // It appends events too, and no quota may prevent a revocation.
        return reviews::take_step(change, command);
    }
    let guarded = may_remove_administrators(command) && has_administrator(change.state);
    let savepoint = change.savepoint();
    let tenant = audit::tenant_of(command);
    let stored = change.state.storage_bytes(&tenant);
    let result = run(change, command).and_then(|report| {
        // Deprovisioning, leases, alert notifications, results of runs and approval decisions bypass quotas.
        if !matches!(command, Command::Provision(request) if request.deactivates())
            && !matches!(
                command,
                Command::ReportAlertEvaluation(_) | Command::RecordRun(_) | Command::UpdateLease(_)
            )
            && !matches!(command, Command::Approval(request) if request.step.name() != "ask")
        {
            storage::within_quota(change, &tenant, stored)?;
        }
        let none_left = guarded && !has_administrator(change.state);
        if none_left {
            return Err(Rejection::LastAdministrator {});
        }
        administrators::keep_one_key(change)?;
        if guarded {
            administrators::check_tenant_lockout(change, &TenantId::system())?;
        }
        Ok(report)
    });
    if result.is_err() {
        change.roll_back(savepoint);
    }
    result
}

fn run(change: &mut Change<'_>, command: &Command) -> Result<Report, Rejection> {
    match command {
        Command::FormCluster(form) => cluster::form(change, form),
        // Applied with several events, before this is reached.
        Command::Change(_) => Ok(Report::silent()),
        Command::SetSettings { settings, if_revision } => {
            cluster::set_settings(change, settings, *if_revision)
        }
        Command::CreateJoinToken(token) => cluster::create_join_token(change, token),
        Command::BeginEpoch(begin) => epoch::begin(change, begin),
        Command::NoteBackup(note) => epoch::note_backup(change, note),
        Command::RotateArchiveKey { number, key } => super::archive_key::rotate(change, *number, key),
        Command::RecordBackup(report) => super::backup::record(change, report),
        Command::AdmitListed { node, replaces } => member::admit_listed(change, node, *replaces),
        Command::RegisterNode(node) => member::register(change, node),
        Command::SetNodeRole { node, role } => member::set_role(change, *node, *role),
        Command::RemoveNode { node, lose_journal, voters } => {
            member::check_voters(change.state, *voters)?;
            member::remove(change, *node, *lose_journal)
        }
        Command::UpdateNode { node, .. } => member::update(change, *node, command),
        Command::SetSigningKey { node, key } => member::set_signing_key(change, *node, *key),
        Command::Tick { .. } => Ok(Report::silent()),
        Command::AdjustClock(adjustment) => clock_adjustment::adjust(change, *adjustment),
        Command::OpenIncarnation { node } => activity::open_incarnation(change, *node),
        Command::Activity(batch) => activity::apply_batch(change, batch),
        Command::CloseJournal { node } => activity::seal_journal(change, *node),
        Command::Record(command) => records::apply_one(change, command),
        Command::SetTenantStatus { tenant, status, if_revision } => {
            tenant::set_status(change, tenant, *status, *if_revision)
        }
        Command::RotateApiKey { old, new, overlap_until } => {
            api_key::rotate(change, old, new, *overlap_until)
        }
        Command::RevokeApiKey { tenant, key } => api_key::revoke(change, tenant, key),
        Command::RevokeWithSuccessors { tenant, key } => api_key::revoke_with_successors(change, tenant, key),
        Command::RevokeLeakedKey { tenant, key, since } => leak::revoke(change, tenant, key, *since),
        Command::RecoverAdmin { key } => api_key::recover_admin(change, key),
        Command::LogIn(login) => login::log_in(change, login),
        Command::RenewLogin(renewal) => login::renew(change, renewal),
        Command::UpdateLease(update) => crate::people::lease::update(change, update),
        Command::ReportAlertEvaluation(found) => alert_instance::report(change, found),
        Command::RequestRun(request) => schedule_state::request_run(change, request),
        Command::RecordRun(result) => schedule_state::record_result(change, result),
        Command::RecordChecks(report) => check_result::record(change, report),
        Command::Approval(request) => approvals::take_step(change, request),
        Command::Review(command) => reviews::take_step(change, command),
        Command::RecordTools(sighting) => tool_pin::see(change, sighting),
        Command::KeepTokens(request) => upstream_login::keep(change, request),
        Command::Prove(shown) => proof::prove(change, shown),
        Command::EndSessions { tenant, principal } => ending::log_out(change, (tenant, principal)),
        Command::ResetCredential(reset) => proof::reset(change, reset),
        Command::Provision(request) => provision::provision(change, request),
        Command::ForceClose { node, account } => force_close::force_close(change, *node, account.as_ref()),
        Command::CorrectCost(correction) => cost::correct(change, correction),
        Command::CorrectCosts(batch) => super::corrections::post(change, batch),
        Command::PostOpeningBalances(balances) => super::earlier_usage::post_balances(change, balances),
        Command::CloseMonth(close) => closed_month::close(change, close),
        Command::ClaimHome(claim) => super::homes::claim(change, claim),
        Command::DeleteHomes(filter) => super::homes::delete(change, filter),
        Command::ResetUpstream { tenant, upstream } => upstream::reset(change, tenant, upstream),
        Command::SetUpstreamEnabled { tenant, upstream, enabled } => {
            upstream::set_enabled(change, tenant, upstream, *enabled)
        }
        Command::SetToolEnabled { tenant, upstream, tool, enabled } => {
            upstream::set_tool_enabled(change, tenant, upstream, tool, *enabled)
        }
        Command::DisableWebhook { tenant, webhook, fence, revision, why } => {
            webhook::disable(change, (tenant, webhook), *fence, *revision, why)
        }
        Command::AssignJob { job, node, after } => singleton_job::assign(change, job, *node, *after),
        Command::AdvanceJob(progress) => singleton_job::advance(change, progress),
        Command::AddSubjectKeys(keys) => subject::add_keys(change, keys),
        Command::OfferGeneration(offer) => subject::offer(change, *offer),
        Command::BeginGeneration { generation } => subject::begin(change, *generation),
        Command::ReportGenerations { node, held } => subject::report_generations(change, *node, *held),
        Command::RewrapSubjects(keys) => subject::rewrap(change, keys),
        Command::EraseSubject { tenant, principal } => subject::erase(change, tenant, principal),
        Command::HoldSubject { tenant, principal, hold } => subject::hold(change, tenant, principal, hold),
        Command::WantGeneration => subject::request_generation(change),
        Command::AdoptKeys(adopt) => subject::adopt(change, adopt),
        Command::SetRetention { days, if_revision } => retention::set(change, *days, *if_revision),
        Command::PurgeTenant { tenant } => purge::begin(change, tenant),
        Command::RunRetention => retention::request_run(change),
        Command::DropPayloads { fence, drop } => retention::drop_payloads(change, *fence, drop),
        Command::CloseMcpSession { session, expires_at, .. } => session::close(change, *session, *expires_at),
    }
}

/// Whether the command can take away what the administrators of `system` hold.
fn may_remove_administrators(command: &Command) -> bool {
    match command {
        Command::Record(command) => records::concerns_administrators(command),
        Command::EraseSubject { tenant, .. } => tenant.is_system(),
        _ => false,
    }
}
