//! Finds every field of a request that names a principal.

use std::any::Any;
use std::collections::BTreeMap;

use only1mcp_proto::admin as pb;
use only1mcp_proto::model as m;
use pb::record::Kind;

use crate::write::Write;

/// How a request uses a name.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Usage {
    /// It reads, or stores a name that need not exist.
    Lookup,
    /// It writes about a principal that must exist.
    Existing,
}

/// An empty tenant is the caller's.
pub(super) trait Visitor {
    fn name(&mut self, tenant: &str, name: &mut String, usage: Usage);

    /// Visits a principal that the request may create.
    fn definition(&mut self, principal: &mut m::Principal, only_if_missing: bool);
}

use Usage::{Existing, Lookup};

/// Visits the names of a request of any type.
pub(super) fn visit(message: &mut dyn Any, to: &mut dyn Visitor) {
    macro_rules! each {
        ($($($type:ident)|+: |$request:ident| $visit:expr;)*) => {$($(
            if let Some($request) = message.downcast_mut::<pb::$type>() {
                return $visit;
            }
        )+)*};
    }
    each! {
        GetPrincipalRequest | ListKeysRequest | ListGrantsRequest | ListApprovalsRequest | GetSubjectRequest
            | ExportSubjectRequest | ListGroupsRequest:
            |request| to.name(&request.tenant, &mut request.principal, Lookup);
        DeletePrincipalRequest | CreateKeyRequest | ResetCredentialRequest | RunAsRequest | EraseSubjectRequest | HoldSubjectRequest
            | EndSessionsRequest:
            |request| to.name(&request.tenant, &mut request.principal, Existing);
        CreatePrincipalRequest: |request| request.principal.iter_mut().for_each(|one| to.definition(one, false));
        UpdatePrincipalRequest: |request| request.principal.iter_mut().for_each(|one| to.name(&one.tenant, &mut one.id, Existing));
        CreateGrantRequest: |request| request.grant.iter_mut().for_each(|one| grant(one, to, Existing));
        RevokeGrantRequest: |request| grant_id(&request.tenant, &mut request.grant, to);
        PutDenyRequest: |request| request.deny.iter_mut().for_each(|one| deny(one, to, Existing));
        PutRestrictionRequest: |request| request.restriction.iter_mut().for_each(|one| restriction(one, to, Existing));
        PutBudgetRequest: |request| request.budget.iter_mut().for_each(|one| budget(one, to));
        ListAccountsRequest: |request| to.name(&request.tenant, &mut request.subject, Lookup);
        ForceCloseRequest: |request| request.account.iter_mut().for_each(|one| to.name(&one.tenant, &mut one.subject, Lookup));
        CheckRequest | ExplainRequest | WhatCanRequest: |request| request.question.iter_mut().for_each(|one| question(one, to));
        CheckManyRequest: |request| request.questions.iter_mut().for_each(|one| question(one, to));
        InvestigateRequest: |request| request.scope.iter_mut().for_each(|one| to.name(&one.tenant, &mut one.principal, Lookup));
        QueryAuditRequest: |request| request.filter.iter_mut().for_each(|one| audit_filter(&one.tenant.clone(), one, to));
        WatchAuditRequest: |request| request.filter.iter_mut().for_each(|one| audit_filter(&request.tenant, one, to));
        ReportCostsRequest | ExportCostsRequest | ListCostRecordsRequest | RepairCostsRequest | ForecastCostsRequest:
            |request| cost_filter(&request.tenant, &mut request.filter, to);
        GetRecordRequest: |request| request.name.iter_mut().for_each(|one| record_name(one, to, Lookup));
        DeleteRecordRequest: |request| request.name.iter_mut().for_each(|one| record_name(one, to, Existing));
        ReplayAlertRequest:
            |request| request.definition.iter_mut().for_each(|one| field_filter(&request.tenant, &mut one.filter, to));
        ApplyRequest: |request| apply(request, to);
        PlanToolChangeRequest: |request| tool_change(request, to);
        LintPolicyRequest | RehearsePolicyRequest: |request| request.change.iter_mut().for_each(|one| apply(one, to));
        TestPolicyRequest: |request| test_policy(request, to);
    }
}

/// Returns the request as a write, if it is one of those that [`visit`] changes.
pub(super) fn as_write(message: &dyn Any) -> Option<&dyn Write> {
    macro_rules! first {
        ($($type:ident)*) => {
            None$(.or_else(|| message.downcast_ref::<pb::$type>().map(|request| request as &dyn Write)))*
        };
    }
    first! {
        DeletePrincipalRequest CreateKeyRequest ResetCredentialRequest RunAsRequest EraseSubjectRequest HoldSubjectRequest
        CreatePrincipalRequest UpdatePrincipalRequest CreateGrantRequest RevokeGrantRequest PutDenyRequest
        PutRestrictionRequest PutBudgetRequest ForceCloseRequest DeleteRecordRequest ApplyRequest EndSessionsRequest
    }
}

/// Nothing of a failed `Apply` reaches the log, so it reports unknown names itself, with their place.
fn apply(request: &mut pb::ApplyRequest, to: &mut dyn Visitor) {
    // Other records may refer to these.
    for wanted in &mut request.records {
        if let Some(Kind::Principal(one)) = wanted.record.as_mut().and_then(|record| record.kind.as_mut()) {
            to.definition(one, wanted.only_if_missing);
        }
    }
    let all = request.records.iter_mut().chain(&mut request.optional_records);
    for kind in all.filter_map(|wanted| wanted.record.as_mut()?.kind.as_mut()) {
        match kind {
            Kind::Grant(one) => grant(one, to, Lookup),
            Kind::Deny(one) => deny(one, to, Lookup),
            Kind::Restriction(one) => restriction(one, to, Lookup),
            Kind::Budget(one) => budget(one, to),
            Kind::Plain(one) => plain(one, to),
            _ => {}
        }
    }
    request.delete.iter_mut().for_each(|one| record_name(one, to, Lookup));
}

fn plain(record: &mut m::PlainRecord, to: &mut dyn Visitor) {
    use m::plain_record::Kind;
    match &mut record.kind {
        Some(Kind::AccessOffer(offer)) => {
            let names = offer.approvers.iter_mut().flat_map(|approvers| &mut approvers.principals);
            names.for_each(|name| to.name(&offer.tenant, name, Lookup));
        }
        Some(Kind::InspectionRule(rule)) => {
            let names = rule.approvers.iter_mut().flat_map(|approvers| &mut approvers.principals);
            names.for_each(|name| to.name(&rule.tenant, name, Lookup));
        }
        Some(Kind::Incident(incident)) => {
            let names = std::iter::once(&mut incident.principal).chain(&mut incident.legal_holds);
            names.for_each(|name| to.name(&incident.tenant, name, Lookup));
        }
        Some(Kind::AccessReview(review)) => {
            let names = review.reviewers.iter_mut().chain(review.team_reviewers.values_mut());
            names.for_each(|name| to.name(&review.tenant, name, Lookup));
        }
        Some(Kind::Attribution(one)) => attribution_id(&one.tenant, &mut one.id, to),
        Some(Kind::Sink(sink)) => field_filter(&sink.tenant, &mut sink.filter, to),
        Some(Kind::Alert(alert)) => field_filter(&alert.tenant, &mut alert.filter, to),
        Some(Kind::Schedule(schedule))
            if !schedule.run_as.is_empty() && schedule.run_as_tenant.is_empty() =>
        {
            to.name(&schedule.tenant, &mut schedule.run_as, Lookup);
        }
        _ => {}
    }
}

fn tool_change(request: &mut pb::PlanToolChangeRequest, to: &mut dyn Visitor) {
    use pb::plan_tool_change_request::Change::{GiveAccess, RemoveAccess};
    if let Some(GiveAccess(grantee) | RemoveAccess(grantee)) = &mut request.change
        && let Some(pb::grantee::Kind::Principal(name)) = &mut grantee.kind
    {
        to.name(&request.tenant, name, Lookup);
    }
}

fn test_policy(request: &mut pb::TestPolicyRequest, to: &mut dyn Visitor) {
    request.change.iter_mut().for_each(|one| apply(one, to));
    for case in &mut request.cases {
        to.name(
            if case.tenant.is_empty() { &request.tenant } else { &case.tenant },
            &mut case.principal,
            Lookup,
        );
    }
}

fn grant(grant: &mut m::Grant, to: &mut dyn Visitor, usage: Usage) {
    to.name(&grant.tenant, &mut grant.principal, usage);
    grant_id(&grant.tenant, &mut grant.id, to);
}

/// The grants of a file are named `PRINCIPAL/ROLE`.
fn grant_id(tenant: &str, id: &mut String, to: &mut dyn Visitor) {
    let end = id.find('@').and_then(|at| Some(at + id.get(at..)?.find('/')?));
    if let Some(end) = end {
        let role = id.split_off(end);
        to.name(tenant, id, Lookup);
        id.push_str(&role);
    }
}

fn attribution_id(tenant: &str, id: &mut String, to: &mut dyn Visitor) {
    if let Some(name) = id.strip_prefix("principal/") {
        let mut name = name.to_owned();
        to.name(tenant, &mut name, Lookup);
        *id = format!("principal/{name}");
    }
}

fn cost_filter(tenant: &str, filter: &mut [pb::CostCondition], to: &mut dyn Visitor) {
    for condition in filter {
        if condition.dimension.as_ref().is_some_and(|of| of.by() == pb::CostDimension::Principal) {
            to.name(tenant, &mut condition.value, Lookup);
        }
    }
}

fn deny(rule: &mut m::DenyRule, to: &mut dyn Visitor, usage: Usage) {
    if let Some(m::deny_subject::Subject::Principal(name)) =
        rule.subject.as_mut().and_then(|of| of.subject.as_mut())
    {
        to.name(&rule.tenant, name, usage);
    }
}

fn restriction(rule: &mut m::ToolRestriction, to: &mut dyn Visitor, usage: Usage) {
    let names = rule.approvers.iter_mut().flat_map(|approvers| &mut approvers.principals);
    names.for_each(|name| to.name(&rule.tenant, name, usage));
}

fn budget(budget: &mut pb::Budget, to: &mut dyn Visitor) {
    let names = budget.scope.iter_mut().flat_map(|scope| &mut scope.principal);
    names.for_each(|name| to.name(&budget.tenant, name, Lookup));
}

fn question(question: &mut pb::Question, to: &mut dyn Visitor) {
    let tenant =
        if question.principal_tenant.is_empty() { &question.tenant } else { &question.principal_tenant };
    to.name(tenant, &mut question.principal, Lookup);
}

fn record_name(name: &mut pb::RecordName, to: &mut dyn Visitor, usage: Usage) {
    match name.kind.as_str() {
        "principal" | "credential" => to.name(&name.tenant, &mut name.name, usage),
        "attribution" => attribution_id(&name.tenant, &mut name.name, to),
        "grant" => grant_id(&name.tenant, &mut name.name, to),
        _ => {}
    }
}

fn audit_filter(tenant: &str, filter: &mut pb::AuditFilter, to: &mut dyn Visitor) {
    to.name(tenant, &mut filter.principal, Lookup);
    to.name(tenant, &mut filter.item, Lookup);
    field_filter(tenant, &mut filter.fields, to);
}

/// Patterns are alternatives parted by `|`, and may begin with `!`.
fn field_filter(tenant: &str, fields: &mut BTreeMap<String, String>, to: &mut dyn Visitor) {
    const FIELDS: [&str; 6] =
        ["actor", "principal", "impersonator", "item", "details.principal", "details.approver"];
    for (_, pattern) in
        fields.iter_mut().filter(|(field, pattern)| FIELDS.contains(&field.as_str()) && pattern.contains('@'))
    {
        let alternative = |text: &str| {
            let (sign, name) = text.split_at(usize::from(text.starts_with('!')));
            let mut name = name.to_owned();
            to.name(tenant, &mut name, Lookup);
            format!("{sign}{name}")
        };
        *pattern = pattern.split('|').map(alternative).collect::<Vec<_>>().join("|");
    }
}
