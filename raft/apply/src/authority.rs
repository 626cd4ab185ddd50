//! Which authority each command needs. It is checked again when the command is applied, because it may have been
//! reduced while the command was in the log. Context (address, second factor, time window) was checked by the node that
//! admitted the command.

use Required::{Host, LocalSocket, Member, Node};
use only1mcp_domain::command::{Actor, Command, RecordWrite, Via};
use only1mcp_domain::ids::{ApiKeyId, NodeId, TenantId, UpstreamId};
use only1mcp_domain::limits;
use only1mcp_domain::model::{Permission, ReviewStep, TokenChange, TokenStep};
use only1mcp_domain::outcome::Rejection;
use only1mcp_domain::query::holdings::Holdings;
use only1mcp_domain::standing::CallerId;
use only1mcp_domain::state::State;

use crate::change::Change;
use crate::escalation::entitlement::follows_holders;
use crate::escalation::issuer::key_of;
use crate::records::{self, ChangeVisitor, Kind, WriteConditions};

/// The authority that a command needs.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Required {
    /// The permission in `tenant`, or `GlobalAdmin` in `system`.
    Permission { tenant: TenantId, permission: Permission },
    /// Like `Permission`, with one of the two.
    Either { tenant: TenantId, permissions: [Permission; 2] },
    /// Any enabled principal of `tenant`. Such a command concerns nobody but that principal.
    Member { tenant: TenantId },
    /// A member of the cluster that acts for itself: `node`, if that is set.
    Node { node: Option<NodeId> },
    /// A member of the cluster, or a process with access to a member's local socket.
    Host,
    /// A process with access to a member's local socket.
    LocalSocket,
}

impl Required {
    pub(super) fn within(tenant: &TenantId, permission: Permission) -> Self {
        Self::Permission { tenant: tenant.clone(), permission }
    }

    pub(super) fn operator() -> Self {
        Self::within(&TenantId::system(), Permission::GlobalAdmin)
    }
}

/// Whether a stored model provider acts as the nodes. Its tenant may stop or delete it, but only operators may replace
/// or enable it.
pub(crate) fn has_node_identity(state: &State, tenant: &TenantId, upstream: &UpstreamId) -> bool {
    let stored = state.upstreams.get(&(tenant.clone(), upstream.clone()));
    state.feature_level() >= limits::FEATURE_LEVEL_DEFAULTS
        && stored.is_some_and(|stored| stored.value.uses_node_identity())
}

/// Finds the authority that a change of a record needs.
struct AuthorityVisitor<'s>(&'s State);

impl ChangeVisitor for AuthorityVisitor<'_> {
    type Output = Required;

    fn put<T: Kind>(self, record: &T, how: WriteConditions, _options: T::Options) -> Required {
        record.needed_to_put(self.0, how.must)
    }

    fn delete<T: Kind>(self, key: &T::Key, _if_revision: Option<u64>) -> Required {
        T::needed_to_delete_key(self.0, key)
    }
}

/// Returns the authority that one of several changes needs.
/// Errors: there is no such kind of record.
pub fn required_for_change(state: &State, write: &RecordWrite) -> Result<Required, Rejection> {
    records::visit_write(write, AuthorityVisitor(state))
}

/// Returns the authority that `command` needs. This is the only table of it.
pub fn required(state: &State, command: &Command, actor: &Actor) -> Required {
    use Permission::{CostBudgetSet, ServerModify, UserDelete};
    let (within, operator) = (Required::within, Required::operator);
    match command {
        Command::Record(command) => records::visit_command(command, AuthorityVisitor(state)),
        // Each change is checked individually, see `required_for_change`. Together they need one principal.
        Command::Change(_) => Member { tenant: actor.tenant.clone() },
        Command::FormCluster(_) | Command::RotateArchiveKey { .. } => Host,
        // No running node offers these. The tools that propose them work on a stopped node's data directory.
        Command::RecoverAdmin { .. } | Command::BeginEpoch(_) | Command::AdoptKeys(_) => LocalSocket,
        Command::Tick { node }
        | Command::OpenIncarnation { node }
        | Command::CloseJournal { node }
        | Command::SetSigningKey { node, .. } => Node { node: Some(*node) },
        Command::Activity(batch) => Node { node: Some(batch.node) },
        Command::UpdateNode { node, .. } => match actor.via {
            Via::Node(_) => Node { node: Some(*node) },
            Via::LocalSocket => Host,
            Via::ApiKey | Via::ClientCertificate => operator(),
        },
        Command::RegisterNode(_) | Command::SetNodeRole { .. } => match actor.via {
            Via::Node(_) | Via::LocalSocket => Host,
            Via::ApiKey | Via::ClientCertificate => operator(),
        },
        // A node may leave by itself. Only an operator may remove one whose journal is lost.
        Command::RemoveNode { node, lose_journal: false, .. } if matches!(actor.via, Via::Node(_)) => {
            Node { node: Some(*node) }
        }
        Command::AdjustClock(only1mcp_domain::model::ClockAdjustment::Return) => Node { node: None },
        Command::ForceClose { .. } | Command::AdjustClock(_) => operator(),
        Command::CorrectCost(correction) => within(&correction.tenant, CostBudgetSet),
        Command::CorrectCosts(batch)
            if matches!(actor.via, Via::Node(_)) && batch.has_only_first_prices() =>
        {
            Node { node: None }
        }
        Command::CorrectCosts(batch) => within(&batch.tenant, CostBudgetSet),
        Command::CloseMonth(close) => match actor.via {
            Via::Node(_) => Node { node: None },
            Via::ApiKey | Via::ClientCertificate | Via::LocalSocket => {
                within(&close.month.tenant, CostBudgetSet)
            }
        },
        Command::KeepTokens(request) if is_own_disconnect(state, request, actor) => {
            Member { tenant: request.tenant.clone() }
        }
        Command::AssignJob { .. }
        | Command::AdvanceJob(_)
        | Command::LogIn(_)
        | Command::RenewLogin(_)
        | Command::UpdateLease(_)
        | Command::AdmitListed { .. }
        | Command::ReportAlertEvaluation(_)
        | Command::RecordRun(_)
        | Command::RecordChecks(_)
        | Command::PostOpeningBalances(_)
        | Command::RecordBackup(_)
        | Command::RecordTools(_)
        | Command::ClaimHome(_)
        | Command::KeepTokens(_)
        | Command::Prove(_)
        | Command::DisableWebhook { .. }
        | Command::AddSubjectKeys(_)
        | Command::OfferGeneration(_)
        | Command::BeginGeneration { .. }
        | Command::RewrapSubjects(_) => Node { node: None },
        Command::RequestRun(request) => within(&request.tenant, Permission::GlobalAdmin),
        Command::EndSessions { tenant, principal } => {
            let is_own =
                (&actor.tenant, &actor.principal) == (tenant, principal) && !has_scoped_key(state, actor);
            if is_own { Member { tenant: tenant.clone() } } else { within(tenant, Permission::UserModify) }
        }
        Command::ResetCredential(reset) => within(&reset.tenant, Permission::UserModify),
        // The provider record names the authorized principal.
        Command::Provision(request) => Member { tenant: request.tenant.clone() },
        Command::DropPayloads { .. } => Node { node: None },
        Command::RunRetention => within(&TenantId::system(), Permission::AuditDelete),
        Command::ReportGenerations { node, .. } => Node { node: Some(*node) },
        Command::EraseSubject { tenant, .. } => within(tenant, UserDelete),
        // The permission to erase a user does not include lifting a legal hold.
        Command::HoldSubject { tenant, .. } => within(tenant, Permission::GlobalAdmin),
        Command::SetSettings { .. }
        | Command::CreateJoinToken(_)
        | Command::RemoveNode { .. }
        | Command::WantGeneration
        | Command::SetRetention { .. }
        | Command::NoteBackup(_) => operator(),
        Command::PurgeTenant { .. } if super::purge::is_by_restore(state, actor) => LocalSocket,
        Command::SetTenantStatus { .. } | Command::PurgeTenant { .. } => operator(),
        Command::RotateApiKey { old, new, .. } => own_key(state, &new.tenant, old, actor),
        Command::RevokeApiKey { tenant, key } | Command::RevokeWithSuccessors { tenant, key }
            if retires(state, actor, key) =>
        {
            Member { tenant: tenant.clone() }
        }
        Command::RevokeApiKey { tenant, key }
        | Command::RevokeWithSuccessors { tenant, key }
        | Command::RevokeLeakedKey { tenant, key, .. } => own_key(state, tenant, key, actor),
        Command::ResetUpstream { .. } | Command::DeleteHomes(_) => operator(),
        Command::SetUpstreamEnabled { tenant, upstream, enabled: true }
        | Command::SetToolEnabled { tenant, upstream, enabled: true, .. }
            if has_node_identity(state, tenant, upstream) =>
        {
            operator()
        }
        Command::SetUpstreamEnabled { tenant, .. } | Command::SetToolEnabled { tenant, .. } => {
            within(tenant, ServerModify)
        }
        Command::Review(review) => match review.step {
            ReviewStep::Start | ReviewStep::End => within(&review.tenant, Permission::RoleAssign),
            // The access review names the reviewers.
            ReviewStep::Keep | ReviewStep::Revoke => Member { tenant: review.tenant.clone() },
        },
        // The approval's rule names the approvers.
        Command::Approval(request) => match actor.via {
            Via::Node(_) => Node { node: None },
            _ => Member { tenant: request.tenant.clone() },
        },
        Command::CloseMcpSession { tenant, .. } => match actor.via {
            Via::Node(_) => Node { node: None },
            _ => Member { tenant: tenant.clone() },
        },
    }
}

/// A user may delete its own tokens for an upstream.
fn is_own_disconnect(state: &State, request: &TokenChange, actor: &Actor) -> bool {
    state.feature_level() >= limits::release_24::CONSOLE
        && matches!(actor.via, Via::ApiKey | Via::ClientCertificate)
        && request.step == TokenStep::Ended
        && (&request.tenant, &request.principal) == (&actor.tenant, &actor.principal)
        && !has_scoped_key(state, actor)
}

fn has_scoped_key(state: &State, actor: &Actor) -> bool {
    key_of(state, actor).is_some_and(|key| match follows_holders(state) {
        true => !state.is_owner(key),
        false => key.is_scoped() || !key.withheld_grants().is_empty(),
    })
}

/// Whether `id` is the predecessor of the actor's key, a self-service key that was created with that, or a run below it.
fn retires(state: &State, actor: &Actor, id: &ApiKeyId) -> bool {
    let parent = state.api_keys.get(id).and_then(|key| key.value.self_service.as_ref()?.parent.as_ref());
    let used = key_of(state, actor).filter(|_| follows_holders(state));
    let run = state.run(id).filter(|_| state.feature_level() >= limits::FEATURE_LEVEL_DEFAULTS);
    used.is_some_and(|used| {
        used.rotated_from.as_ref() == Some(id)
            || parent == Some(&used.id)
            || run.is_some_and(|run| run.ancestors.contains(&used.id))
    })
}

/// A principal may rotate and revoke its own keys without further permission. A scoped key may do so only to itself,
/// because rotating another one would return a secret with more rights.
fn own_key(state: &State, tenant: &TenantId, key: &ApiKeyId, actor: &Actor) -> Required {
    let own = state.api_keys.get(key).is_some_and(|record| {
        record.value.tenant == *tenant && actor.tenant == *tenant && record.value.principal == actor.principal
    });
    let exceeds_scope = state.feature_level() >= limits::release_24::CONSOLE
        && has_scoped_key(state, actor)
        && actor.key.as_ref() != Some(key);
    let tenant = tenant.clone();
    if own && !exceeds_scope {
        Member { tenant }
    } else {
        Required::Permission { tenant, permission: Permission::UserModify }
    }
}

/// Checks that the actor has the authority that the command needs.
/// Errors: `Forbidden`, which names it. INVARIANT: P5
pub(super) fn check(state: &State, command: &Command, actor: &Actor) -> Result<(), Rejection> {
    if let Command::Provision(request) = command
        && follows_holders(state)
        && state.is_active(&request.tenant) == Some(false)
        && state.check_credential(caller_of(actor), state.log_time).is_ok()
    {
        // Whoever leaves during a suspension must not get their access back when it ends.
        let permission =
            "to provision in a suspended tenant, which accepts only deactivations and removals,".to_owned();
        return if request.only_removes() { Ok(()) } else { Err(Rejection::Forbidden { permission }) };
    }
    check_needed(state, &required(state, command, actor), actor)
}

/// Checks that the actor has this authority in `state`.
pub(super) fn check_needed(state: &State, need: &Required, actor: &Actor) -> Result<(), Rejection> {
    let granted = match need {
        Required::Permission { tenant, permission } => may_administer(state, actor, tenant, permission),
        Required::Either { tenant, permissions } => {
            permissions.iter().any(|one| may_administer(state, actor, tenant, one))
        }
        Member { tenant } => {
            has_valid_identity(state, actor) && (actor.tenant == *tenant || is_operator(state, actor))
        }
        Node { node } => match actor.via {
            Via::Node(via) => state.is_member(via) && node.is_none_or(|node| node == via),
            _ => false,
        },
        Host => match actor.via {
            // Before the cluster is formed there are no members, so the forming node is trusted.
            Via::Node(via) => state.cluster.is_none() || state.is_member(via),
            Via::LocalSocket => true,
            Via::ApiKey | Via::ClientCertificate => false,
        },
        LocalSocket => actor.via == Via::LocalSocket,
    };
    if granted { Ok(()) } else { Err(Rejection::Forbidden { permission: describe(need) }) }
}

fn describe(need: &Required) -> String {
    match need {
        Required::Permission { tenant, permission } => format!("{} in {tenant}", permission.text()),
        Required::Either { tenant, permissions: [one, other] } => {
            format!("{} or {} in {tenant}", one.text(), other.text())
        }
        Member { tenant } => format!("member of {tenant}"),
        Node { .. } => "cluster member".to_owned(),
        Host => "cluster member or local socket".to_owned(),
        LocalSocket => "local socket".to_owned(),
    }
}

/// Checks that the actor holds every permission that it gives to somebody else. `escalation` compares the terms.
/// Errors: `Escalation`, which names the first permission of `given` that the actor lacks.
pub(super) fn may_give(change: &Change<'_>, tenant: &TenantId, given: &Holdings) -> Result<(), Rejection> {
    let (state, actor) = (change.judged_by(), change.actor());
    let held = if change.checks_escalation() {
        change.entitlement(tenant)?.permissions()
    } else if !change.is_judged || is_operator(state, actor) {
        return Ok(());
    } else if actor.tenant == *tenant {
        Holdings::of(state, tenant, &actor.principal, state.log_time)
    } else {
        Holdings::default()
    };
    match held.lacks(given, state.feature_level()) {
        None => Ok(()),
        Some(permission) => Err(Rejection::Escalation { permission: permission.text() }),
    }
}

fn may_administer(state: &State, actor: &Actor, tenant: &TenantId, permission: &Permission) -> bool {
    if !has_valid_identity(state, actor) || has_tool_scope(state, actor) {
        return false;
    }
    let held = Holdings::of(state, &actor.tenant, &actor.principal, state.log_time);
    (actor.tenant == *tenant && held.has(permission))
        || (actor.tenant.is_system() && held.has(&Permission::GlobalAdmin))
}

fn is_operator(state: &State, actor: &Actor) -> bool {
    actor.tenant.is_system() && may_administer(state, actor, &TenantId::system(), &Permission::GlobalAdmin)
}

/// Whether the actor came by a key that only calls tools. Such a key may administer nothing.
fn has_tool_scope(state: &State, actor: &Actor) -> bool {
    key_of(state, actor).is_some_and(|key| key.is_for_tools_only())
}

/// Whether the actor's identity is valid: its tenant is active, the principal exists and is enabled, and the key it
/// came by is its own and neither expired nor revoked.
fn has_valid_identity(state: &State, actor: &Actor) -> bool {
    let key_needed = match actor.via {
        Via::ApiKey => true,
        Via::ClientCertificate => false,
        // Neither of these proves who the principal is.
        Via::LocalSocket | Via::Node(_) => return false,
    };
    if key_needed && actor.key.is_none() {
        return false;
    }
    state.check_caller(caller_of(actor), state.log_time).is_ok()
}

fn caller_of(actor: &Actor) -> CallerId<'_> {
    CallerId { tenant: &actor.tenant, principal: &actor.principal, key: actor.key.as_ref() }
}
