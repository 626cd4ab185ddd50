//! Self-service access under an offer: a role or a tool after approval, or a role immediately by break-glass. An
//! increase of a budget needs no offer.

use only1mcp_apply::{check_usable, offer_for};
use only1mcp_domain::command::Command;
use only1mcp_domain::decide::{Reason, Request};
use only1mcp_domain::hash::Sha3;
use only1mcp_domain::hex;
use only1mcp_domain::ids::{CommandId, RecordId, RoleId, TenantId};
use only1mcp_domain::ledger::IncreaseRequest;
use only1mcp_domain::model::{AccessOffer, ApprovalChange, ApprovalStep, ApprovalSubject, Glob, Permission};
use only1mcp_proto::admin as pb;

use super::describe;
use super::read::{after_write, command_id, texts};
use super::visibility::Visibility;
use crate::call::AdminCall;
use crate::core::Core;
use crate::error::AdminError;
use crate::ports::Consistency;
use crate::wire;
use crate::write::Write;

/// For how long something is asked if the request does not say.
const FOR_MS_DEFAULT: u64 = 3_600_000;
const ID_BYTES: usize = 12;

/// The offers whose askers the caller is among, by id.
fn open_offers<'s>(
    visibility: &Visibility<'s>,
    tenant: &TenantId,
) -> Result<Vec<&'s AccessOffer>, AdminError> {
    let from = visibility
        .view
        .state
        .plain
        .access_offers
        .range((wire::start::<RecordId>(tenant, None)?, std::ops::Bound::Unbounded));
    let own = from.take_while(|((of, _), _)| of == tenant).map(|(_, record)| &record.value);
    Ok(own.filter(|offer| visibility.may_ask(offer)).collect())
}

pub(crate) async fn offers(
    core: &Core,
    call: &AdminCall,
    message: pb::ListOffersRequest,
) -> Result<pb::ListOffersResponse, AdminError> {
    let tenant = call.tenant(&message.tenant)?;
    let view = core.view(call, message.consistency).await?;
    let visibility = Visibility::of(core, call, &view, &tenant)?;
    // An offer is void if its author can give none of its roles any more. Tools are judged when they are asked for.
    let actor = core.actor_in_context(call, &view);
    let is_valid = |offer: &&AccessOffer| {
        let mut roles = offer.roles.iter().cloned().map(ApprovalSubject::Role);
        !offer.tools.is_empty()
            || roles.any(|role| check_usable(&view.state, &actor, offer, &role, 1).is_ok())
    };
    let offers = open_offers(&visibility, &tenant)?.into_iter().filter(is_valid).map(|offer| pb::OfferInfo {
        id: offer.id.to_string(),
        roles: texts(&offer.roles),
        tools: offer.tools.iter().map(|tools| tools.as_str().to_owned()).collect(),
        for_ms_max: offer.for_ms_max,
        break_glass: offer.break_glass,
        approver_roles: texts(&offer.approvers.roles),
        approver_principals: texts(&offer.approvers.principals),
        description: offer.description.clone(),
        role_summaries: offer
            .roles
            .iter()
            .filter_map(|role| describe::role(&view.state, &tenant, role))
            .collect(),
        names: describe::names(&visibility, offer.approvers.principals.iter()),
    });
    Ok(pb::ListOffersResponse { read: core.read_info(&view), offers: offers.collect() })
}

pub(crate) async fn ask(
    core: &Core,
    call: &AdminCall,
    message: pb::AskForAccessRequest,
) -> Result<pb::AskForAccessResponse, AdminError> {
    use pb::ask_for_access_request::Wanted as Named;
    if call.is_public && !matches!(message.wanted, Some(Named::Increase(_))) {
        return Err(AdminError::AdminPortOnly);
    }
    let wanted = match &message.wanted {
        Some(Named::Role(role)) => ApprovalSubject::Role(wire::id("role", role)?),
        Some(Named::Tool(tool)) => {
            Glob::new(tool).map_err(|error| AdminError::invalid("tool", error))?;
            ApprovalSubject::Tool(tool.clone())
        }
        Some(Named::Increase(pb::WantedIncrease { budget, amount, subject })) => {
            if message.for_ms > 0 {
                return Err(AdminError::invalid(
                    "for_ms",
                    "does not apply to a budget, whose period decides",
                ));
            }
            let view = core.ports.cluster.consistent(Consistency::Linearizable, call.deadline).await?;
            let requester = (&call.identity.tenant, &call.identity.principal);
            Visibility::of(core, call, &view, requester.0)?;
            IncreaseRequest { budget, subject, amount }
                .resolve(&view.state, requester, (&*core.ports.zones, view.now))
                .map_err(|(field, problem)| AdminError::invalid(field, problem))?
        }
        None => return Err(AdminError::invalid("wanted", "names no role, tool or budget")),
    };
    let asked = AccessRequest {
        tenant: call.tenant(&message.tenant)?,
        wanted,
        for_ms: message.for_ms,
        reason: &message.reason,
    };
    asked.propose(core, call, &message).await
}

pub(crate) async fn break_glass(
    core: &Core,
    call: &AdminCall,
    message: pb::BreakGlassRequest,
) -> Result<pb::BreakGlassResponse, AdminError> {
    let role: RoleId = wire::id("role", &message.role)?;
    let asked = AccessRequest {
        tenant: call.tenant(&message.tenant)?,
        wanted: ApprovalSubject::BreakGlass(role.clone()),
        for_ms: message.for_ms,
        reason: &message.reason,
    };
    let pb::AskForAccessResponse { mut result, id, approval } = asked.propose(core, call, &message).await?;
    let view = core.ports.cluster.view();
    let mut question = core.question(call, &view, &asked.tenant, &Permission::GlobalRead);
    let is_member =
        |question: &Request<'_>| view.policy.may_ask(question, std::slice::from_ref(&role)).is_ok();
    if let Some(result) = result.as_mut().filter(|_| approval.is_some() && !is_member(&question)) {
        question.context.mfa = true;
        let needs = match is_member(&question) {
            true => "a second factor, which this credential does not show: run `ctl login`",
            false => "conditions that this request does not meet: see `ctl decide explain`",
        };
        result.warnings.push(format!("the role {role} is granted, but it needs {needs}"));
    }
    Ok(pb::BreakGlassResponse { result, id, approval })
}

struct AccessRequest<'a> {
    tenant: TenantId,
    wanted: ApprovalSubject,
    for_ms: u64,
    reason: &'a str,
}

impl AccessRequest<'_> {
    async fn propose(
        &self,
        core: &Core,
        call: &AdminCall,
        message: &impl Write,
    ) -> Result<pb::AskForAccessResponse, AdminError> {
        let tenant = &self.tenant;
        let write = core.write(call, message, tenant.clone(), |draft, view| {
            let visibility = Visibility::of(core, call, view, tenant)?;
            if !visibility.is_member {
                return Err(AdminError::invalid(
                    "tenant",
                    "must be your own: you can request access only for yourself, in your own tenant",
                ));
            }
            let (wanted, reason) = (self.wanted.clone(), self.reason.trim().to_owned());
            let for_ms = if wanted.increase().is_some() { 0 } else { self.offered_ms(&visibility)? };
            // Of offers that overlap, `apply` takes one, and with it its approvers. So that one must be open.
            let taken = offer_for(&view.state, &core.actor_in_context(call, view), tenant, &wanted, for_ms);
            let is_closed =
                taken.is_ok_and(|offer| !offer.value.break_glass && !visibility.may_ask(&offer.value));
            if is_closed {
                return Err(self.not_offered(&visibility));
            }
            let step = ApprovalStep::Ask { wanted, for_ms, reason };
            let id = self.id(call, draft.command_id)?;
            Ok(Command::Approval(Box::new(ApprovalChange {
                tenant: tenant.clone(),
                id,
                encrypted_item: None,
                step,
            })))
        });
        let result = write.await?;
        let id = self.id(call, command_id(result.as_ref()))?;
        let approval = after_write(core, call, (tenant, &id), result.as_ref()).await?;
        Ok(pb::AskForAccessResponse { result, id: id.to_string(), approval })
    }

    fn not_offered(&self, visibility: &Visibility<'_>) -> AdminError {
        let how = if matches!(self.wanted, ApprovalSubject::BreakGlass(_)) {
            "take by break-glass"
        } else {
            "ask for"
        };
        let detail =
            format!("no offer lets you {how} {:?} from this address at this time", self.wanted.name());
        let decision = visibility.record_refusal(Reason::NoPermission);
        AdminError::NotEntitled { code: "NOT_OFFERED", detail, decision }
    }

    /// Returns for how long it is asked, if an offer to the caller allows that.
    fn offered_ms(&self, visibility: &Visibility<'_>) -> Result<u64, AdminError> {
        let fitting =
            open_offers(visibility, &self.tenant)?.into_iter().filter(|offer| offer.offers(&self.wanted));
        let longest =
            fitting.map(|offer| offer.for_ms_max).max().ok_or_else(|| self.not_offered(visibility))?;
        match self.for_ms {
            0 => Ok(longest.min(FOR_MS_DEFAULT)),
            ms if ms <= longest => Ok(ms),
            _ => Err(AdminError::invalid(
                "for_ms",
                format!("is more than the {} minutes that are offered", longest / 60_000),
            )),
        }
    }

    /// Callers choose command ids, and the log forgets them. So the id also covers what is asked: nobody can put another
    /// request under an id that an approver has looked at.
    fn id(&self, call: &AdminCall, command: CommandId) -> Result<RecordId, AdminError> {
        let mut hasher = Sha3::default();
        hasher.update(command.0);
        hasher.update(self.for_ms.to_be_bytes());
        let increase =
            self.wanted.increase().map(|one| format!("{} {} {}", one.budget, one.amount, one.subject));
        let name = increase.as_deref().unwrap_or(self.wanted.name());
        for part in [call.identity.principal.as_str(), self.wanted.kind(), name, self.reason] {
            hasher.update((part.len() as u64).to_be_bytes());
            hasher.update(part.as_bytes());
        }
        let digest = hasher.finish().0;
        wire::id("id", &format!("a{}", hex::encode(digest.split_at(ID_BYTES).0)))
    }
}
