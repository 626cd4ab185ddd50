//! Converts every command to its message in `log.proto` and back. Both matches are exhaustive: a new command does not
//! compile until it has a message.

use only1mcp_domain::command::{Command, RecordCommand};
use only1mcp_domain::ids::NodeId;
use only1mcp_domain::time::TimestampMs;

use super::error::DecodeError;
use super::model::price::boxed;
use super::parts::{Raw as _, Text as _, enumeration, raw, record, required, text};
use super::retention;
use super::subject;
use crate::log::command::Kind;
use crate::{log, model};

impl From<&Command> for log::Command {
    fn from(command: &Command) -> Self {
        Self { kind: Some(write(command)) }
    }
}

fn write(command: &Command) -> Kind {
    match command {
        Command::FormCluster(form) => Kind::FormCluster(form.into()),
        Command::Change(changes) => Kind::Change(changes.into()),
        Command::SetSettings { settings, if_revision } => {
            Kind::SetSettings(log::SetSettings { settings: Some(settings.into()), if_revision: *if_revision })
        }
        Command::CreateJoinToken(token) => Kind::CreateJoinToken(token.into()),
        Command::BeginEpoch(begin) => Kind::BeginEpoch((&**begin).into()),
        Command::NoteBackup(note) => Kind::NoteBackup(note.into()),
        Command::RotateArchiveKey { number, key } => {
            Kind::RotateArchiveKey(super::archive_key::write_rotation(*number, key))
        }
        Command::RecordBackup(report) => Kind::RecordBackup((&**report).into()),
        Command::AdmitListed { node, replaces } => {
            Kind::AdmitListed(log::AdmitListed { node: Some(node.into()), replaces: replaces.map(|id| id.0) })
        }
        Command::RegisterNode(node) => Kind::RegisterNode(node.into()),
        Command::SetNodeRole { node, role } => {
            Kind::SetNodeRole(log::SetNodeRole { node: node.0, role: model::NodeRole::from(*role).into() })
        }
        Command::RemoveNode { node, lose_journal, voters } => {
            Kind::RemoveNode(log::RemoveNode { node: node.0, lose_journal: *lose_journal, voters: *voters })
        }
        Command::UpdateNode { node, peer_address, admin_address, http_address, region, zone, version } => {
            Kind::UpdateNode(log::UpdateNode {
                node: node.0,
                peer_address: peer_address.clone(),
                admin_address: admin_address.clone(),
                http_address: http_address.clone(),
                region: region.clone(),
                zone: zone.clone(),
                version: version.clone(),
            })
        }
        Command::SetSigningKey { node, key } => {
            Kind::SetSigningKey(log::SetSigningKey { node: node.0, key: key.to_wire() })
        }
        Command::Tick { node } => Kind::Tick(log::Tick { node: node.0 }),
        Command::OpenIncarnation { node } => Kind::OpenIncarnation(log::OpenIncarnation { node: node.0 }),
        Command::Activity(batch) => Kind::Activity(batch.into()),
        Command::CloseJournal { node } => Kind::SealJournal(log::SealJournal { node: node.0 }),
        Command::Record(RecordCommand::CreateTenant(tenant)) => Kind::CreateTenant((&**tenant).into()),
        Command::Record(RecordCommand::UpdateTenant { tenant, if_revision }) => {
            Kind::UpdateTenant(log::UpdateTenant {
                tenant: Some((&**tenant).into()),
                if_revision: *if_revision,
            })
        }
        Command::SetTenantStatus { tenant, status, if_revision } => {
            Kind::SetTenantStatus(log::SetTenantStatus {
                tenant: tenant.to_wire(),
                status: model::TenantStatus::from(*status).into(),
                if_revision: *if_revision,
            })
        }
        Command::Record(RecordCommand::CreatePrincipal(principal)) => Kind::CreatePrincipal(principal.into()),
        Command::Record(RecordCommand::UpdatePrincipal { principal, if_revision }) => {
            Kind::UpdatePrincipal(log::UpdatePrincipal {
                principal: Some(principal.into()),
                if_revision: *if_revision,
            })
        }
        Command::Record(RecordCommand::DeletePrincipal { tenant, principal, if_revision }) => {
            Kind::DeletePrincipal(log::DeletePrincipal {
                tenant: tenant.to_wire(),
                principal: principal.to_wire(),
                if_revision: *if_revision,
            })
        }
        Command::Record(RecordCommand::CreateApiKey(key)) => Kind::CreateApiKey(key.into()),
        Command::RotateApiKey { old, new, overlap_until } => Kind::RotateApiKey(log::RotateApiKey {
            old: old.to_wire(),
            new: Some(new.into()),
            overlap_until_ms: overlap_until.0,
        }),
        Command::RevokeApiKey { tenant, key } => {
            Kind::RevokeApiKey(log::RevokeApiKey { tenant: tenant.to_wire(), key: key.to_wire() })
        }
        Command::RevokeWithSuccessors { tenant, key } => {
            Kind::RevokeWithSuccessors(log::RevokeApiKey { tenant: tenant.to_wire(), key: key.to_wire() })
        }
        Command::RevokeLeakedKey { tenant, key, since } => Kind::RevokeLeakedKey(log::RevokeLeakedKey {
            tenant: tenant.to_wire(),
            key: key.to_wire(),
            since_ms: since.0,
        }),
        Command::RecoverAdmin { key } => Kind::RecoverAdmin(key.into()),
        Command::LogIn(login) => Kind::LogIn((&**login).into()),
        Command::RenewLogin(renewal) => Kind::RenewLogin((&**renewal).into()),
        Command::ReportAlertEvaluation(found) => Kind::ReportFindings((&**found).into()),
        Command::RequestRun(request) => Kind::RequestRun(request.into()),
        Command::RecordChecks(report) => Kind::RecordChecks((&**report).into()),
        Command::RecordRun(result) => Kind::RecordRun((&**result).into()),
        Command::Review(review) => Kind::Review(review.into()),
        Command::RecordTools(seen) => Kind::SeeTools(seen.into()),
        Command::Approval(change) => Kind::Approval((&**change).into()),
        Command::KeepTokens(change) => Kind::KeepTokens((&**change).into()),
        Command::UpdateLease(update) => Kind::UpdateLease((&**update).into()),
        Command::Prove(proof) => Kind::Prove((&**proof).into()),
        Command::EndSessions { tenant, principal } => {
            Kind::EndSessions(log::EndSessions { tenant: tenant.to_wire(), principal: principal.to_wire() })
        }
        Command::ResetCredential(reset) => Kind::ResetCredential(reset.into()),
        Command::Provision(change) => Kind::Provision((&**change).into()),
        Command::Record(RecordCommand::PutRole { role, if_revision }) => {
            Kind::PutRole(log::PutRole { role: Some(role.into()), if_revision: *if_revision })
        }
        Command::Record(RecordCommand::DeleteRole { tenant, role, if_revision }) => {
            Kind::DeleteRole(log::DeleteRole {
                tenant: tenant.to_wire(),
                role: role.to_wire(),
                if_revision: *if_revision,
            })
        }
        Command::Record(RecordCommand::CreateGrant(grant)) => Kind::CreateGrant(grant.into()),
        Command::Record(RecordCommand::RevokeGrant { tenant, grant }) => {
            Kind::RevokeGrant(log::RevokeGrant { tenant: tenant.to_wire(), grant: grant.to_wire() })
        }
        Command::Record(RecordCommand::PutRestriction { rule, if_revision }) => {
            Kind::PutRestriction(log::PutRestriction { rule: Some(rule.into()), if_revision: *if_revision })
        }
        Command::Record(RecordCommand::DeleteRestriction { tenant, rule }) => {
            Kind::DeleteRestriction(log::DeleteRule { tenant: tenant.to_wire(), rule: rule.to_wire() })
        }
        Command::Record(RecordCommand::PutDeny { rule, if_revision }) => {
            Kind::PutDeny(log::PutDeny { rule: Some(rule.into()), if_revision: *if_revision })
        }
        Command::Record(RecordCommand::DeleteDeny { tenant, rule }) => {
            Kind::DeleteDeny(log::DeleteRule { tenant: tenant.to_wire(), rule: rule.to_wire() })
        }
        Command::Record(RecordCommand::PutUpstream { upstream, if_revision }) => {
            Kind::PutUpstream(log::PutUpstream {
                upstream: Some(model::Upstream::with_secrets(upstream)),
                if_revision: *if_revision,
            })
        }
        Command::Record(RecordCommand::DeleteUpstream { tenant, upstream }) => {
            Kind::DeleteUpstream(log::DeleteUpstream {
                tenant: tenant.to_wire(),
                upstream: upstream.to_wire(),
            })
        }
        Command::ClaimHome(claim) => Kind::ClaimHome((&**claim).into()),
        Command::DeleteHomes(filter) => Kind::DeleteHomes((&**filter).into()),
        Command::ResetUpstream { tenant, upstream } => {
            Kind::ResetUpstream(log::ResetUpstream { tenant: tenant.to_wire(), upstream: upstream.to_wire() })
        }
        Command::SetUpstreamEnabled { tenant, upstream, enabled } => {
            Kind::SetUpstreamEnabled(log::SetUpstreamEnabled {
                tenant: tenant.to_wire(),
                upstream: upstream.to_wire(),
                enabled: *enabled,
            })
        }
        Command::SetToolEnabled { tenant, upstream, tool, enabled } => {
            Kind::SetToolEnabled(log::SetToolEnabled {
                tenant: tenant.to_wire(),
                upstream: upstream.to_wire(),
                tool: tool.clone(),
                enabled: *enabled,
            })
        }
        Command::CloseMcpSession { tenant, session, expires_at } => {
            Kind::CloseMcpSession(log::CloseMcpSession {
                tenant: tenant.to_wire(),
                session: session.to_wire(),
                expires_at_ms: expires_at.0,
            })
        }
        Command::Record(RecordCommand::PutWebhook { webhook, keep_key, if_revision, overlap_ms }) => {
            Kind::PutWebhook(log::PutWebhook {
                webhook: Some((&**webhook).into()),
                keep_key: *keep_key,
                if_revision: *if_revision,
                overlap_ms: *overlap_ms,
            })
        }
        Command::DisableWebhook { tenant, webhook, fence, revision, why } => {
            Kind::DisableWebhook(log::DisableWebhook {
                tenant: tenant.to_wire(),
                webhook: webhook.to_wire(),
                fence: *fence,
                revision: *revision,
                why: why.clone(),
            })
        }
        Command::Record(RecordCommand::DeleteWebhook { tenant, webhook }) => {
            Kind::DeleteWebhook(log::DeleteWebhook { tenant: tenant.to_wire(), webhook: webhook.to_wire() })
        }
        Command::AssignJob { job, node, after } => {
            Kind::AssignDuty(log::AssignDuty { duty: Some(job.into()), node: node.0, after: *after })
        }
        Command::AdvanceJob(progress) => Kind::AdvanceDuty(progress.into()),
        Command::AddSubjectKeys(keys) => Kind::AddSubjectKeys(subject::write_keys(keys)),
        Command::OfferGeneration(offer) => Kind::OfferGeneration(offer.into()),
        Command::BeginGeneration { generation } => {
            Kind::BeginGeneration(log::BeginGeneration { generation: *generation })
        }
        Command::ReportGenerations { node, held } => Kind::TellGenerations(subject::write_held(*node, held)),
        Command::RewrapSubjects(keys) => Kind::RewrapSubjects(subject::write_keys(keys)),
        Command::EraseSubject { tenant, principal } => {
            Kind::EraseSubject(log::SubjectName { tenant: tenant.to_wire(), principal: principal.to_wire() })
        }
        Command::HoldSubject { tenant, principal, hold } => Kind::HoldSubject(log::HoldSubject {
            tenant: tenant.to_wire(),
            principal: principal.to_wire(),
            hold: hold.clone(),
        }),
        Command::WantGeneration => Kind::WantGeneration(log::Nothing {}),
        Command::AdoptKeys(adopt) => Kind::AdoptKeys((&**adopt).into()),
        Command::SetRetention { days, if_revision } => {
            Kind::SetRetention(log::SetRetention { days: Some(days.into()), if_revision: *if_revision })
        }
        Command::PurgeTenant { tenant } => Kind::PurgeTenant(log::PurgeTenant { tenant: tenant.to_wire() }),
        Command::AdjustClock(adjustment) => Kind::AdjustClock(super::clock::write_adjustment(*adjustment)),
        Command::RunRetention => Kind::RunRetention(log::Nothing {}),
        Command::DropPayloads { fence, drop } => {
            Kind::DropPayloads(log::DropPayloads { fence: *fence, drop: Some((&**drop).into()) })
        }
        Command::Record(RecordCommand::PutBudget { budget, if_revision }) => {
            Kind::PutBudget(log::PutBudget { budget: Some((&**budget).into()), if_revision: *if_revision })
        }
        Command::Record(RecordCommand::DeleteBudget { tenant, budget }) => {
            Kind::DeleteBudget(log::DeleteBudget { tenant: tenant.to_wire(), budget: budget.to_wire() })
        }
        Command::Record(
            put @ (RecordCommand::PutPrice { price, if_revision }
            | RecordCommand::ImportPrice { price, if_revision }),
        ) => {
            let imported = matches!(put, RecordCommand::ImportPrice { .. });
            Kind::PutPrice(log::PutPrice {
                price: Some((&**price).into()),
                if_revision: *if_revision,
                imported,
            })
        }
        Command::Record(RecordCommand::DeletePrice { tenant, price }) => {
            Kind::DeletePrice(log::DeletePriceRecord { tenant: tenant.to_wire(), id: price.to_wire() })
        }
        Command::Record(RecordCommand::PutMetering { metering, if_revision }) => {
            Kind::PutMetering(log::PutMetering {
                metering: Some((&**metering).into()),
                if_revision: *if_revision,
            })
        }
        Command::Record(RecordCommand::DeleteMetering { tenant, metering }) => {
            Kind::DeleteMetering(log::DeletePriceRecord { tenant: tenant.to_wire(), id: metering.to_wire() })
        }
        Command::Record(RecordCommand::PutDiscount { discount, if_revision }) => {
            Kind::PutDiscount(log::PutDiscount {
                discount: Some((&**discount).into()),
                if_revision: *if_revision,
            })
        }
        Command::Record(RecordCommand::DeleteDiscount { tenant, discount }) => {
            Kind::DeleteDiscount(log::DeletePriceRecord { tenant: tenant.to_wire(), id: discount.to_wire() })
        }
        Command::Record(RecordCommand::PutExchangeRate(rate)) => Kind::PutExchangeRate(rate.into()),
        Command::Record(RecordCommand::DeleteExchangeRate { currency, valid_from }) => {
            Kind::DeleteExchangeRate(log::DeleteExchangeRate {
                currency: currency.to_string(),
                valid_from_ms: valid_from.0,
            })
        }
        Command::CorrectCost(correction) => Kind::CorrectCost((&**correction).into()),
        Command::CorrectCosts(batch) => Kind::CorrectCosts((&**batch).into()),
        Command::PostOpeningBalances(balances) => Kind::PostOpeningBalances((&**balances).into()),
        Command::CloseMonth(close) => Kind::CloseMonth((&**close).into()),
        Command::ForceClose { node, account } => {
            Kind::ForceClose(log::ForceClose { node: node.0, account: account.as_ref().map(Into::into) })
        }
    }
}

impl TryFrom<log::Command> for Command {
    type Error = DecodeError;

    fn try_from(wire: log::Command) -> Result<Self, DecodeError> {
        Ok(match required("Command.kind", wire.kind)? {
            Kind::FormCluster(c) => Self::FormCluster(c.try_into()?),
            Kind::Change(c) => Self::Change(c.try_into()?),
            Kind::LogIn(c) => Self::LogIn(Box::new(c.try_into()?)),
            Kind::RenewLogin(c) => Self::RenewLogin(Box::new(c.try_into()?)),
            Kind::ReportFindings(c) => Self::ReportAlertEvaluation(Box::new(c.try_into()?)),
            Kind::RequestRun(c) => Self::RequestRun(c.try_into()?),
            Kind::RecordChecks(c) => Self::RecordChecks(Box::new(c.try_into()?)),
            Kind::RecordRun(c) => Self::RecordRun(Box::new(c.try_into()?)),
            Kind::Review(c) => Self::Review(c.try_into()?),
            Kind::SeeTools(c) => Self::RecordTools(c.try_into()?),
            Kind::Approval(c) => Self::Approval(Box::new(c.try_into()?)),
            Kind::UpdateLease(c) => Self::UpdateLease(Box::new(c.try_into()?)),
            Kind::KeepTokens(c) => Self::KeepTokens(Box::new(c.try_into()?)),
            Kind::Prove(c) => Self::Prove(Box::new(c.try_into()?)),
            Kind::EndSessions(c) => Self::EndSessions {
                tenant: text("EndSessions.tenant", &c.tenant)?,
                principal: text("EndSessions.principal", &c.principal)?,
            },
            Kind::ResetCredential(c) => Self::ResetCredential(c.try_into()?),
            Kind::Provision(c) => Self::Provision(Box::new(c.try_into()?)),
            Kind::PutWebhook(c) => Self::Record(RecordCommand::PutWebhook {
                webhook: Box::new(record("PutWebhook.webhook", c.webhook)?),
                keep_key: c.keep_key,
                if_revision: c.if_revision,
                overlap_ms: c.overlap_ms,
            }),
            Kind::DisableWebhook(c) => Self::DisableWebhook {
                tenant: text("DisableWebhook.tenant", &c.tenant)?,
                webhook: text("DisableWebhook.webhook", &c.webhook)?,
                fence: c.fence,
                revision: c.revision,
                why: c.why,
            },
            Kind::DeleteWebhook(c) => Self::Record(RecordCommand::DeleteWebhook {
                tenant: text("DeleteWebhook.tenant", &c.tenant)?,
                webhook: text("DeleteWebhook.webhook", &c.webhook)?,
            }),
            Kind::AssignDuty(c) => Self::AssignJob {
                job: record("AssignDuty.duty", c.duty)?,
                node: NodeId(c.node),
                after: c.after,
            },
            Kind::AdvanceDuty(c) => Self::AdvanceJob(c.try_into()?),
            Kind::AddSubjectKeys(c) => Self::AddSubjectKeys(subject::read_keys(c)?),
            Kind::OfferGeneration(c) => Self::OfferGeneration(c.try_into()?),
            Kind::BeginGeneration(c) => Self::BeginGeneration { generation: c.generation },
            Kind::TellGenerations(c) => {
                let (node, held) = subject::read_held(&c)?;
                Self::ReportGenerations { node, held }
            }
            Kind::RewrapSubjects(c) => Self::RewrapSubjects(subject::read_keys(c)?),
            Kind::EraseSubject(c) => Self::EraseSubject {
                tenant: text("EraseSubject.tenant", &c.tenant)?,
                principal: text("EraseSubject.principal", &c.principal)?,
            },
            Kind::HoldSubject(c) => Self::HoldSubject {
                tenant: text("HoldSubject.tenant", &c.tenant)?,
                principal: text("HoldSubject.principal", &c.principal)?,
                hold: c.hold,
            },
            Kind::WantGeneration(_) => Self::WantGeneration,
            Kind::AdoptKeys(c) => Self::AdoptKeys(Box::new(c.try_into()?)),
            Kind::SetRetention(c) => retention::read_set(c)?,
            Kind::PurgeTenant(c) => Self::PurgeTenant { tenant: text("PurgeTenant.tenant", &c.tenant)? },
            Kind::AdjustClock(c) => Self::AdjustClock(super::clock::read_adjustment(c)?),
            Kind::RunRetention(_) => Self::RunRetention,
            Kind::DropPayloads(c) => retention::read_drop(c)?,
            Kind::PutBudget(c) => Self::Record(RecordCommand::PutBudget {
                budget: Box::new(record("PutBudget.budget", c.budget)?),
                if_revision: c.if_revision,
            }),
            Kind::DeleteBudget(c) => Self::Record(RecordCommand::DeleteBudget {
                tenant: text("DeleteBudget.tenant", &c.tenant)?,
                budget: text("DeleteBudget.budget", &c.budget)?,
            }),
            Kind::PutPrice(c) if c.imported => Self::Record(RecordCommand::ImportPrice {
                price: boxed("PutPrice.price", c.price)?,
                if_revision: c.if_revision,
            }),
            Kind::PutPrice(c) => Self::Record(RecordCommand::PutPrice {
                price: boxed("PutPrice.price", c.price)?,
                if_revision: c.if_revision,
            }),
            Kind::DeletePrice(c) => Self::Record(RecordCommand::DeletePrice {
                tenant: text("DeletePriceRecord.tenant", &c.tenant)?,
                price: text("DeletePriceRecord.id", &c.id)?,
            }),
            Kind::PutMetering(c) => Self::Record(RecordCommand::PutMetering {
                metering: boxed("PutMetering.metering", c.metering)?,
                if_revision: c.if_revision,
            }),
            Kind::DeleteMetering(c) => Self::Record(RecordCommand::DeleteMetering {
                tenant: text("DeletePriceRecord.tenant", &c.tenant)?,
                metering: text("DeletePriceRecord.id", &c.id)?,
            }),
            Kind::PutDiscount(c) => Self::Record(RecordCommand::PutDiscount {
                discount: boxed("PutDiscount.discount", c.discount)?,
                if_revision: c.if_revision,
            }),
            Kind::DeleteDiscount(c) => Self::Record(RecordCommand::DeleteDiscount {
                tenant: text("DeletePriceRecord.tenant", &c.tenant)?,
                discount: text("DeletePriceRecord.id", &c.id)?,
            }),
            Kind::PutExchangeRate(c) => Self::Record(RecordCommand::PutExchangeRate(c.try_into()?)),
            Kind::DeleteExchangeRate(c) => Self::Record(RecordCommand::DeleteExchangeRate {
                currency: text("DeleteExchangeRate.currency", &c.currency)?,
                valid_from: TimestampMs(c.valid_from_ms),
            }),
            Kind::CorrectCost(c) => Self::CorrectCost(Box::new(c.try_into()?)),
            Kind::CorrectCosts(c) => Self::CorrectCosts(Box::new(c.try_into()?)),
            Kind::PostOpeningBalances(c) => Self::PostOpeningBalances(Box::new(c.try_into()?)),
            Kind::CloseMonth(c) => Self::CloseMonth(Box::new(c.try_into()?)),
            Kind::ForceClose(c) => Self::ForceClose {
                node: NodeId(c.node),
                account: c.account.map(TryInto::try_into).transpose()?,
            },
            Kind::SetSettings(c) => Self::SetSettings {
                settings: record("SetSettings.settings", c.settings)?,
                if_revision: c.if_revision,
            },
            Kind::CreateJoinToken(c) => Self::CreateJoinToken(c.try_into()?),
            Kind::BeginEpoch(c) => Self::BeginEpoch(Box::new(c.try_into()?)),
            Kind::NoteBackup(c) => Self::NoteBackup(c.try_into()?),
            Kind::RotateArchiveKey(c) => super::archive_key::read_rotation(&c)?,
            Kind::RecordBackup(c) => Self::RecordBackup(Box::new(c.try_into()?)),
            Kind::AdmitListed(c) => Self::AdmitListed {
                node: record("AdmitListed.node", c.node)?,
                replaces: c.replaces.map(NodeId),
            },
            Kind::RegisterNode(c) => Self::RegisterNode(c.try_into()?),
            Kind::SetNodeRole(c) => Self::SetNodeRole {
                node: NodeId(c.node),
                role: enumeration::<model::NodeRole, _>("SetNodeRole.role", c.role)?,
            },
            Kind::RemoveNode(c) => {
                Self::RemoveNode { node: NodeId(c.node), lose_journal: c.lose_journal, voters: c.voters }
            }
            Kind::UpdateNode(c) => Self::UpdateNode {
                node: NodeId(c.node),
                peer_address: c.peer_address,
                admin_address: c.admin_address,
                http_address: c.http_address,
                region: c.region,
                zone: c.zone,
                version: c.version,
            },
            Kind::SetSigningKey(c) => {
                Self::SetSigningKey { node: NodeId(c.node), key: raw("SetSigningKey.key", &c.key)? }
            }
            Kind::Tick(c) => Self::Tick { node: NodeId(c.node) },
            Kind::OpenIncarnation(c) => Self::OpenIncarnation { node: NodeId(c.node) },
            Kind::Activity(c) => Self::Activity(c.try_into()?),
            Kind::SealJournal(c) => Self::CloseJournal { node: NodeId(c.node) },
            Kind::CreateTenant(c) => Self::Record(RecordCommand::CreateTenant(Box::new(c.try_into()?))),
            Kind::UpdateTenant(c) => Self::Record(RecordCommand::UpdateTenant {
                tenant: Box::new(record("UpdateTenant.tenant", c.tenant)?),
                if_revision: c.if_revision,
            }),
            Kind::SetTenantStatus(c) => Self::SetTenantStatus {
                tenant: text("SetTenantStatus.tenant", &c.tenant)?,
                status: enumeration::<model::TenantStatus, _>("SetTenantStatus.status", c.status)?,
                if_revision: c.if_revision,
            },
            Kind::CreatePrincipal(c) => Self::Record(RecordCommand::CreatePrincipal(c.try_into()?)),
            Kind::UpdatePrincipal(c) => Self::Record(RecordCommand::UpdatePrincipal {
                principal: record("UpdatePrincipal.principal", c.principal)?,
                if_revision: c.if_revision,
            }),
            Kind::DeletePrincipal(c) => Self::Record(RecordCommand::DeletePrincipal {
                tenant: text("DeletePrincipal.tenant", &c.tenant)?,
                principal: text("DeletePrincipal.principal", &c.principal)?,
                if_revision: c.if_revision,
            }),
            Kind::CreateApiKey(c) => Self::Record(RecordCommand::CreateApiKey(c.try_into()?)),
            Kind::RotateApiKey(c) => Self::RotateApiKey {
                old: text("RotateApiKey.old", &c.old)?,
                new: record("RotateApiKey.new", c.new)?,
                overlap_until: TimestampMs(c.overlap_until_ms),
            },
            Kind::RevokeApiKey(c) => Self::RevokeApiKey {
                tenant: text("RevokeApiKey.tenant", &c.tenant)?,
                key: text("RevokeApiKey.key", &c.key)?,
            },
            Kind::RevokeWithSuccessors(c) => Self::RevokeWithSuccessors {
                tenant: text("RevokeApiKey.tenant", &c.tenant)?,
                key: text("RevokeApiKey.key", &c.key)?,
            },
            Kind::RevokeLeakedKey(c) => Self::RevokeLeakedKey {
                tenant: text("RevokeLeakedKey.tenant", &c.tenant)?,
                key: text("RevokeLeakedKey.key", &c.key)?,
                since: TimestampMs(c.since_ms),
            },
            Kind::RecoverAdmin(c) => Self::RecoverAdmin { key: c.try_into()? },
            Kind::PutRole(c) => Self::Record(RecordCommand::PutRole {
                role: record("PutRole.role", c.role)?,
                if_revision: c.if_revision,
            }),
            Kind::DeleteRole(c) => Self::Record(RecordCommand::DeleteRole {
                tenant: text("DeleteRole.tenant", &c.tenant)?,
                role: text("DeleteRole.role", &c.role)?,
                if_revision: c.if_revision,
            }),
            Kind::CreateGrant(c) => Self::Record(RecordCommand::CreateGrant(c.try_into()?)),
            Kind::RevokeGrant(c) => Self::Record(RecordCommand::RevokeGrant {
                tenant: text("RevokeGrant.tenant", &c.tenant)?,
                grant: text("RevokeGrant.grant", &c.grant)?,
            }),
            Kind::PutRestriction(c) => Self::Record(RecordCommand::PutRestriction {
                rule: record("PutRestriction.rule", c.rule)?,
                if_revision: c.if_revision,
            }),
            Kind::DeleteRestriction(c) => Self::Record(RecordCommand::DeleteRestriction {
                tenant: text("DeleteRule.tenant", &c.tenant)?,
                rule: text("DeleteRule.rule", &c.rule)?,
            }),
            Kind::PutDeny(c) => Self::Record(RecordCommand::PutDeny {
                rule: record("PutDeny.rule", c.rule)?,
                if_revision: c.if_revision,
            }),
            Kind::DeleteDeny(c) => Self::Record(RecordCommand::DeleteDeny {
                tenant: text("DeleteRule.tenant", &c.tenant)?,
                rule: text("DeleteRule.rule", &c.rule)?,
            }),
            Kind::PutUpstream(c) => Self::Record(RecordCommand::PutUpstream {
                upstream: Box::new(record("PutUpstream.upstream", c.upstream)?),
                if_revision: c.if_revision,
            }),
            Kind::DeleteUpstream(c) => Self::Record(RecordCommand::DeleteUpstream {
                tenant: text("DeleteUpstream.tenant", &c.tenant)?,
                upstream: text("DeleteUpstream.upstream", &c.upstream)?,
            }),
            Kind::ClaimHome(c) => Self::ClaimHome(Box::new(c.try_into()?)),
            Kind::DeleteHomes(c) => Self::DeleteHomes(Box::new(c.try_into()?)),
            Kind::ResetUpstream(c) => Self::ResetUpstream {
                tenant: text("ResetUpstream.tenant", &c.tenant)?,
                upstream: text("ResetUpstream.upstream", &c.upstream)?,
            },
            Kind::SetUpstreamEnabled(c) => Self::SetUpstreamEnabled {
                tenant: text("SetUpstreamEnabled.tenant", &c.tenant)?,
                upstream: text("SetUpstreamEnabled.upstream", &c.upstream)?,
                enabled: c.enabled,
            },
            Kind::SetToolEnabled(c) => Self::SetToolEnabled {
                tenant: text("SetToolEnabled.tenant", &c.tenant)?,
                upstream: text("SetToolEnabled.upstream", &c.upstream)?,
                tool: c.tool,
                enabled: c.enabled,
            },
            Kind::CloseMcpSession(c) => Self::CloseMcpSession {
                tenant: text("CloseMcpSession.tenant", &c.tenant)?,
                session: raw("CloseMcpSession.session", &c.session)?,
                expires_at: TimestampMs(c.expires_at_ms),
            },
        })
    }
}
