//! The steps that all RPCs share: authenticate the caller, read a state of the requested consistency, authorize with
//! the evaluator, and record refusals.

use only1mcp_apply::{Required, required};
use only1mcp_chargeback::PreviewCache;
use only1mcp_domain::command::Command;
use only1mcp_domain::decide::{Action, Context, Decision, Denial, Reason, Request as Question};
use only1mcp_domain::ids::{CommandId, DecisionId, TenantId};
use only1mcp_domain::limits;
use only1mcp_domain::model::Permission;
use only1mcp_domain::time::TimestampMs;
use only1mcp_proto::admin as pb;
use only1mcp_proto::grpc::Method;
use only1mcp_totals::ReportCache;
use tokio::sync::Semaphore;
use tonic::Request;

use crate::authority::{self, RequiredAuthority};
use crate::call::AdminCall;
use crate::credential::{Credentials, bearer};
use crate::error::AdminError;
use crate::gate::LargeRequests;
use crate::long_read::LongReads;
use crate::page::Pins;
use crate::people::MailIndex;
use crate::ports::{AdminRefusal, Consistency, Ports, SourceAddress, View};
use crate::progress::Progress;
use crate::progress::requests::WatchedRequests;
use crate::public::PublicPort;
use crate::write::Write;

/// The caller, and the encoded request if email addresses in it were resolved.
type Opened = (AdminCall, Option<Vec<u8>>);

/// The highest staleness that a LOCAL read may allow.
const LOCAL_STALENESS_MS_MAX: u64 = 600_000;
/// Concurrent watch streams.
const WATCHES_MAX: usize = 256;
/// Concurrent tests and reconciliations of sinks, and tests of unsaved upstreams. They wait for external systems, so
/// they have a limit of their own.
const SINK_CHECKS_MAX: usize = 16;

/// Shared by all services of a node.
pub struct Core {
    pub(crate) ports: Ports,
    pub(crate) pins: Pins,
    pub(crate) large_requests: LargeRequests,
    pub(crate) long_reads: LongReads,
    /// Everybody may export their own data and report their own costs, so that must not take the places of backups and other exports.
    pub(crate) own_exports: LongReads,
    pub(crate) watched: WatchedRequests,
    pub(crate) cost_reports: ReportCache,
    pub(crate) statement_previews: PreviewCache,
    pub(crate) watches: std::sync::Arc<Semaphore>,
    pub(crate) sink_checks: Semaphore,
    pub(crate) mail_index: MailIndex,
    /// The core itself, for work on other threads. Only that of the services has it.
    pub(crate) shared: std::sync::Weak<Self>,
    credentials: Credentials,
}

impl Core {
    pub fn new(ports: Ports) -> Self {
        let mut salt = [0; 32];
        ports.host.random(&mut salt);
        Self {
            ports,
            mail_index: MailIndex::new(salt),
            pins: Pins::new(),
            large_requests: LargeRequests::new(),
            long_reads: LongReads::new(),
            own_exports: LongReads::new(),
            watched: WatchedRequests::default(),
            cost_reports: ReportCache::default(),
            statement_previews: PreviewCache::default(),
            watches: std::sync::Arc::new(Semaphore::new(WATCHES_MAX)),
            sink_checks: Semaphore::new(SINK_CHECKS_MAX),
            shared: std::sync::Weak::new(),
            credentials: Credentials::new(),
        }
    }

    pub(crate) fn for_services(ports: Ports) -> std::sync::Arc<Self> {
        std::sync::Arc::new_cyclic(|shared| Self { shared: shared.clone(), ..Self::new(ports) })
    }

    /// Returns the caller and the message, in which persons are named by their ids.
    pub(crate) async fn open<Q: Send + Sync, R>(
        &self,
        method: &'static Method<Q, R>,
        as_write: fn(&Q) -> Option<&dyn Write>,
        request: Request<Q>,
    ) -> Result<(AdminCall, Q), AdminError> {
        let (metadata, extensions, message) = request.into_parts();
        let head = Request::from_parts(metadata, extensions, ());
        let encoded = Some((method.encode_request)(&message)).filter(|bytes| bytes.contains(&b'@'));
        let (call, resolved) = self.open_encoded(method.name, head, encoded, as_write(&message)).await?;
        let message = resolved.map_or(Ok(message), |bytes| (method.decode_request)(bytes.into()));
        Ok((call, message.map_err(|_| AdminError::Internal { detail: "a resolved request is malformed" })?))
    }

    /// The part of [`Core::open`] that is compiled once for all types. `request` is absent if it can hold no address.
    /// The caller passes the gate again, because its credential may have expired while the body arrived.
    pub(crate) fn open_encoded<'a>(
        &'a self,
        method: &'static str,
        head: Request<()>,
        request: Option<Vec<u8>>,
        write: Option<&'a dyn Write>,
    ) -> futures_util::future::BoxFuture<'a, Result<Opened, AdminError>> {
        Box::pin(async move {
            let mut call = self.enter(method, &head).await?;
            self.watched.add(&call.identity, &Progress::current())?;
            let Some(request) = request else { return Ok((call, None)) };
            let resolved = self.resolve_people(&mut call, request, write).await?;
            Ok((call, resolved))
        })
    }

    /// Authenticates a request by its head. It is the first step of [`Core::enter`].
    pub(crate) async fn authenticate(
        &self,
        method: &'static str,
        request: &Request<()>,
    ) -> Result<AdminCall, AdminError> {
        let given = request.extensions().get::<SourceAddress>().map(|source| source.0);
        let ip = given.or_else(|| request.remote_addr().map(|address| address.ip()));
        match self.credentials.check(&self.ports, &self.mail_index, request, ip).await {
            Ok(identity) => {
                let is_public = request.extensions().get::<PublicPort>().is_some();
                // Idle agents check their token this way, which must not keep a login from timing out.
                let is_check = is_public && method == pb::principals_methods::WHO_AM_I.name;
                if let Some(key) = identity.key.as_ref().filter(|_| !is_check) {
                    self.ports.host.key_used(key);
                }
                let call =
                    AdminCall::new(method, identity, ip, request.metadata(), self.random_id().to_string());
                Ok(AdminCall { is_public, ..call })
            }
            // The gateway has counted these.
            Err(error @ (AdminError::TokenRefused { .. } | AdminError::Unavailable)) => Err(error),
            Err(error) => {
                self.ports.host.unauthenticated(ip);
                if let Ok(Some(presented)) = bearer(request.metadata()) {
                    self.ports.host.key_refused(presented, ip);
                }
                Err(error)
            }
        }
    }

    /// Reads a state of the requested consistency, and authorizes the call's method in `tenant` by it.
    pub(crate) async fn read(
        &self,
        call: &AdminCall,
        consistency: Option<pb::Consistency>,
        tenant: &TenantId,
    ) -> Result<View, AdminError> {
        let view = self.view(call, consistency).await?;
        self.authorize(call, &view, tenant)?;
        Ok(view)
    }

    /// Reads a state of the requested consistency. The calling function must authorize the request.
    pub(crate) async fn view(
        &self,
        call: &AdminCall,
        consistency: Option<pb::Consistency>,
    ) -> Result<View, AdminError> {
        let consistency = self.consistency(consistency.unwrap_or_default())?;
        Ok(self.ports.cluster.consistent(consistency, call.deadline).await?)
    }

    fn consistency(&self, requested: pb::Consistency) -> Result<Consistency, AdminError> {
        use pb::consistency::Level;
        let level = Level::try_from(requested.level)
            .map_err(|_| AdminError::invalid("consistency.level", "is not one of the levels"))?;
        if level != Level::Local && (requested.staleness_ms_max, requested.revision_min) != (0, 0) {
            return Err(AdminError::invalid(
                "consistency",
                "staleness_ms_max and revision_min are for LOCAL reads",
            ));
        }
        Ok(match level {
            Level::Linearizable => Consistency::Linearizable,
            Level::Lease => Consistency::Lease,
            Level::Local => {
                let staleness_ms_max = match requested.staleness_ms_max {
                    0 => self.staleness_bound_ms(),
                    ms if ms <= LOCAL_STALENESS_MS_MAX => ms,
                    _ => {
                        let problem = format!("at most {LOCAL_STALENESS_MS_MAX}");
                        return Err(AdminError::invalid("consistency.staleness_ms_max", problem));
                    }
                };
                Consistency::Local { staleness_ms_max, revision_min: requested.revision_min }
            }
        })
    }

    fn staleness_bound_ms(&self) -> u64 {
        let view = self.ports.cluster.view();
        view.state
            .cluster
            .as_ref()
            .map_or(limits::STALENESS_MS_DEFAULT, |c| c.settings.value.staleness_ms_max)
    }

    /// Authorizes the call in `tenant` by the authority that its method needs.
    pub(crate) fn authorize(
        &self,
        call: &AdminCall,
        view: &View,
        tenant: &TenantId,
    ) -> Result<(), AdminError> {
        self.authorize_need(call, view, tenant, self.need(call)?)
    }

    pub(crate) fn need(&self, call: &AdminCall) -> Result<&'static RequiredAuthority, AdminError> {
        // On the public port, it lists only what the caller may also wait for.
        if call.is_public && call.method == pb::approvals_methods::LIST_APPROVALS.name {
            return Ok(&RequiredAuthority::Authenticated);
        }
        authority::need(call.method)
            .ok_or(AdminError::Internal { detail: "a method without a line in the authority table" })
    }

    /// Authorizes a write's command by the domain's own table.
    pub(crate) fn authorize_command(
        &self,
        call: &AdminCall,
        view: &View,
        command: &Command,
    ) -> Result<(), AdminError> {
        self.authorize_required(call, view, required(&view.state, command, &call.actor()))
    }

    /// Authorizes the call by the authority that the domain asks for.
    pub(crate) fn authorize_required(
        &self,
        call: &AdminCall,
        view: &View,
        needed: Required,
    ) -> Result<(), AdminError> {
        let (tenant, need) = place_of(call, needed);
        self.authorize_need(call, view, &tenant, &need)
    }

    /// Returns whether the call has the authority that the domain asks for. Nothing is recorded.
    pub(crate) fn has_required(&self, call: &AdminCall, view: &View, needed: Required) -> bool {
        let (tenant, need) = place_of(call, needed);
        self.may(call, view, &tenant, &need)
    }

    /// Returns whether `authorize_need` would allow the call. Nothing is recorded.
    pub(crate) fn may(
        &self,
        call: &AdminCall,
        view: &View,
        tenant: &TenantId,
        need: &RequiredAuthority,
    ) -> bool {
        let need = need_at_port(call, tenant, need);
        match need.resolve(tenant) {
            Some((permission, tenant)) => {
                !matches!(self.decide(call, view, &tenant, permission), Decision::Deny(_))
                    || self.may_change(call, view, &tenant, need)
            }
            None => self.check_conditions(call, view, need).is_ok(),
        }
    }

    fn may_change(&self, call: &AdminCall, view: &View, tenant: &TenantId, need: &RequiredAuthority) -> bool {
        matches!(need, RequiredAuthority::ReadOr(permission) | RequiredAuthority::Either(_, permission)
            if self.decide(call, view, tenant, permission).is_allow())
    }

    /// Authorizes the call in `tenant` by `need`.
    /// Errors: `Denied`, after the refusal was recorded (P3).
    pub(crate) fn authorize_need(
        &self,
        call: &AdminCall,
        view: &View,
        tenant: &TenantId,
        need: &RequiredAuthority,
    ) -> Result<(), AdminError> {
        let need = need_at_port(call, tenant, need);
        let Some((permission, tenant)) = need.resolve(tenant) else {
            return self.authorize_caller(call, view, need);
        };
        let Decision::Deny(denial) = self.decide(call, view, &tenant, permission) else { return Ok(()) };
        if self.may_change(call, view, &tenant, need) {
            return Ok(());
        }
        let decision = self.record_refusal(call, view, &tenant, permission, denial.reason);
        if call.is_public && denial.reason == Reason::NoPermission {
            return Err(AdminError::AdminPortOnly);
        }
        Err(AdminError::Denied {
            reason: denial.reason,
            ask: match denial.reason {
                Reason::CrossTenant if tenant.is_system() => Reason::ASK_AN_OPERATOR.into(),
                _ => denial.ask().into(),
            },
            decision,
            revision: denial.revision,
            method: call.method,
            permission: permission.clone(),
            tenant: tenant.to_string(),
        })
    }

    pub(crate) fn record_refusal(
        &self,
        call: &AdminCall,
        view: &View,
        tenant: &TenantId,
        permission: &Permission,
        reason: Reason,
    ) -> DecisionId {
        let decision = DecisionId(self.random_id().0);
        self.ports.host.record_refusal(AdminRefusal {
            decision,
            caller: call.caller(),
            tenant: tenant.clone(),
            method: call.method,
            permission: permission.clone(),
            reason,
            revision: view.policy.revision(),
            at: TimestampMs(self.ports.host.now_ms()),
        })
    }

    /// Returns the evaluator's decision, without recording a refusal.
    pub(crate) fn decide(
        &self,
        call: &AdminCall,
        view: &View,
        tenant: &TenantId,
        permission: &Permission,
    ) -> Decision {
        match view.policy.decide(&self.question(call, view, tenant, permission)) {
            // Every permission is asked for here, so no handler can administer through the public port.
            Decision::Allow(_) if call.is_public => {
                let (reason, revision) = (Reason::NoPermission, view.policy.revision());
                Decision::Deny(Denial { reason, revision, rule: None, path: None, clause: None })
            }
            decision => decision,
        }
    }

    /// Describes the call to the evaluator.
    pub(crate) fn question<'a>(
        &'a self,
        call: &'a AdminCall,
        view: &View,
        tenant: &'a TenantId,
        permission: &'a Permission,
    ) -> Question<'a> {
        Question {
            tenant,
            caller_tenant: &call.identity.tenant,
            principal: &call.identity.principal,
            key: call.identity.key.as_ref(),
            action: Action::Administer(permission),
            context: Context {
                now: view.now,
                ip: call.ip,
                mfa: call.identity.mfa,
                project: None,
                server: None,
                zones: &*self.ports.zones,
                call: Default::default(),
            },
        }
    }

    pub(crate) fn read_info(&self, view: &View) -> Option<pb::ReadInfo> {
        Some(pb::ReadInfo {
            log_index: view.state.last_applied,
            policy_revision: view.state.policy_revision.0,
            node: self.ports.cluster.node().0,
        })
    }

    pub(crate) fn random_id(&self) -> CommandId {
        CommandId(self.random())
    }

    pub(crate) fn random<const N: usize>(&self) -> [u8; N] {
        let mut bytes = [0; N];
        self.ports.host.random(&mut bytes);
        bytes
    }
}

/// On the public port, one's own costs need no permission, like the rest of one's own data.
fn need_at_port<'n>(
    call: &AdminCall,
    tenant: &TenantId,
    need: &'n RequiredAuthority,
) -> &'n RequiredAuthority {
    let is_own =
        *need == RequiredAuthority::InTenant(Permission::CostViewOwn) && *tenant == call.identity.tenant;
    if call.is_public && is_own { &RequiredAuthority::Member } else { need }
}

/// Translates the authority that the domain asks for to that of an RPC, with the tenant in which it must be held.
fn place_of(call: &AdminCall, needed: Required) -> (TenantId, RequiredAuthority) {
    match needed {
        Required::Permission { tenant, permission } => (tenant, RequiredAuthority::InTenant(permission)),
        Required::Either { tenant, permissions: [one, other] } => {
            (tenant, RequiredAuthority::Either(one, other))
        }
        Required::Member { tenant } if tenant == call.identity.tenant => {
            (tenant, RequiredAuthority::Authenticated)
        }
        // No RPC makes the commands of nodes or of a host's administrator.
        Required::Member { .. } | Required::Node { .. } | Required::Host | Required::LocalSocket => {
            (TenantId::system(), RequiredAuthority::InSystem(Permission::GlobalAdmin))
        }
    }
}
