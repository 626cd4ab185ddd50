//! The commands that create, change or delete one record. Each kind with a table of its own has had such commands since
//! before this mechanism, and their stored forms stay.

use std::sync::Arc;

use only1mcp_domain::command::RecordCommand;
use only1mcp_domain::model::{
    ApiKey, Budget, DenyRule, Grant, Principal, Role, Tenant, ToolRestriction, Upstream, Webhook,
};
use only1mcp_domain::price::{Discount, ExchangeRate, Metering, PriceEntry};

use crate::kinds::webhook::Secret;
use crate::records::{Kind, WriteConditions, WriteMode};

/// A visitor over the record change that a command makes.
pub(crate) trait ChangeVisitor {
    type Output;

    fn put<T: Kind>(self, record: &T, how: WriteConditions, options: T::Options) -> Self::Output;

    fn delete<T: Kind>(self, key: &T::Key, if_revision: Option<u64>) -> Self::Output;
}

/// Calls `visitor` with the command's record change.
pub(crate) fn visit_command<V: ChangeVisitor>(command: &RecordCommand, visitor: V) -> V::Output {
    let either =
        |if_revision: &Option<u64>| WriteConditions { must: WriteMode::Either, if_revision: *if_revision };
    let change =
        |if_revision: &Option<u64>| WriteConditions { must: WriteMode::Change, if_revision: *if_revision };
    const CREATE: WriteConditions = WriteConditions { must: WriteMode::Create, if_revision: None };
    match command {
        RecordCommand::CreateTenant(tenant) => visitor.put::<Tenant>(tenant, CREATE, ()),
        RecordCommand::UpdateTenant { tenant, if_revision } => {
            visitor.put::<Tenant>(tenant, change(if_revision), ())
        }
        RecordCommand::CreatePrincipal(principal) => visitor.put(principal, CREATE, ()),
        RecordCommand::UpdatePrincipal { principal, if_revision } => {
            visitor.put(principal, change(if_revision), ())
        }
        RecordCommand::DeletePrincipal { tenant, principal, if_revision } => {
            visitor.delete::<Principal>(&(tenant.clone(), principal.clone()), *if_revision)
        }
        RecordCommand::CreateApiKey(key) => visitor.put::<ApiKey>(key, CREATE, ()),
        RecordCommand::PutRole { role, if_revision } => visitor.put(role, either(if_revision), ()),
        RecordCommand::DeleteRole { tenant, role, if_revision } => {
            visitor.delete::<Role>(&(tenant.clone(), role.clone()), *if_revision)
        }
        RecordCommand::CreateGrant(grant) => visitor.put(grant, CREATE, ()),
        RecordCommand::RevokeGrant { tenant, grant } => {
            visitor.delete::<Grant>(&(tenant.clone(), grant.clone()), None)
        }
        RecordCommand::PutRestriction { rule, if_revision } => visitor.put(rule, either(if_revision), ()),
        RecordCommand::DeleteRestriction { tenant, rule } => {
            visitor.delete::<ToolRestriction>(&(tenant.clone(), rule.clone()), None)
        }
        RecordCommand::PutDeny { rule, if_revision } => visitor.put(rule, either(if_revision), ()),
        RecordCommand::DeleteDeny { tenant, rule } => {
            visitor.delete::<DenyRule>(&(tenant.clone(), rule.clone()), None)
        }
        RecordCommand::PutBudget { budget, if_revision } => {
            visitor.put::<Budget>(budget, either(if_revision), ())
        }
        RecordCommand::DeleteBudget { tenant, budget } => {
            visitor.delete::<Budget>(&(tenant.clone(), budget.clone()), None)
        }
        RecordCommand::PutPrice { price, if_revision }
        | RecordCommand::ImportPrice { price, if_revision } => {
            visitor.put(&Arc::new((**price).clone()), either(if_revision), ())
        }
        RecordCommand::DeletePrice { tenant, price } => {
            visitor.delete::<Arc<PriceEntry>>(&(tenant.clone(), price.clone()), None)
        }
        RecordCommand::PutMetering { metering, if_revision } => {
            visitor.put(&Arc::new((**metering).clone()), either(if_revision), ())
        }
        RecordCommand::DeleteMetering { tenant, metering } => {
            visitor.delete::<Arc<Metering>>(&(tenant.clone(), metering.clone()), None)
        }
        RecordCommand::PutDiscount { discount, if_revision } => {
            visitor.put(&Arc::new((**discount).clone()), either(if_revision), ())
        }
        RecordCommand::DeleteDiscount { tenant, discount } => {
            visitor.delete::<Arc<Discount>>(&(tenant.clone(), discount.clone()), None)
        }
        RecordCommand::PutExchangeRate(rate) => visitor.put(rate, WriteConditions::default(), ()),
        RecordCommand::DeleteExchangeRate { currency, valid_from } => {
            visitor.delete::<ExchangeRate>(&(*currency, *valid_from), None)
        }
        RecordCommand::PutUpstream { upstream, if_revision } => {
            visitor.put::<Upstream>(upstream, either(if_revision), ())
        }
        RecordCommand::DeleteUpstream { tenant, upstream } => {
            visitor.delete::<Upstream>(&(tenant.clone(), upstream.clone()), None)
        }
        RecordCommand::PutWebhook { webhook, keep_key, if_revision, overlap_ms } => {
            let secret = Secret { keep: *keep_key, overlap_ms: *overlap_ms };
            visitor.put::<Webhook>(webhook, either(if_revision), secret)
        }
        RecordCommand::DeleteWebhook { tenant, webhook } => {
            visitor.delete::<Webhook>(&(tenant.clone(), webhook.clone()), None)
        }
    }
}
