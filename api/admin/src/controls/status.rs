//! Runs a tenant's checks for a request, so that a remedy shows at once, before the job has recorded it.

use only1mcp_controls::{
    Check, NOTICE, Nodes, STANDARDS, control_statuses, evaluate, is_monitored, standard, standards_of,
};
use only1mcp_domain::State;
use only1mcp_domain::activity::AuditReadKind;
use only1mcp_domain::ids::TenantId;
use only1mcp_domain::lookup::of_tenant;
use only1mcp_domain::model::{CheckResult, EvidenceDocument};
use only1mcp_proto::{admin as pb, model as m};

use super::nodes;
use crate::audit::read_record::record_read;
use crate::call::AdminCall;
use crate::core::Core;
use crate::error::AdminError;
use crate::ports::View;

pub(crate) async fn get(
    core: &Core,
    call: &AdminCall,
    message: pb::GetControlStatusRequest,
) -> Result<pb::GetControlStatusResponse, AdminError> {
    let tenant = call.tenant(&message.tenant)?;
    let view = core.read(call, message.consistency, &tenant).await?;
    let response = report(core, &view, &tenant, &message.framework).await?;
    let asked = format!("control status {}", message.framework).trim_end().to_owned();
    record_read(core, call, AuditReadKind::Query, (tenant, false), asked, 0)?;
    Ok(response)
}

/// Returns the status for a standard or a framework record, or for all of the tenant's standards if `framework` is empty.
/// The caller authorizes and records the read.
/// Errors: the tenant or the framework does not exist.
pub(crate) async fn report(
    core: &Core,
    view: &View,
    tenant: &TenantId,
    framework: &str,
) -> Result<pb::GetControlStatusResponse, AdminError> {
    if !view.state.tenants.contains_key(tenant) {
        return Err(AdminError::not_found("tenant", tenant));
    }
    let only = (!framework.is_empty()).then(|| standard_named(&view.state, tenant, framework)).transpose()?;
    let (state, tenant, nodes) = (view.state.clone(), tenant.clone(), nodes::read(core).await);
    let built = tokio::task::spawn_blocking(move || build(&state, &tenant, only.as_deref(), &nodes));
    let response =
        built.await.map_err(|_| AdminError::Internal { detail: "the controls were not checked" })?;
    Ok(pb::GetControlStatusResponse { read: core.read_info(view), ..response })
}

pub(crate) fn standard_named(state: &State, tenant: &TenantId, name: &str) -> Result<String, AdminError> {
    let declared = standards_of(state, tenant);
    if standard(name).is_some() || declared.contains(&name) {
        return Ok(name.to_owned());
    }
    let record = of_tenant(&state.plain.frameworks, tenant).find(|framework| framework.id.as_str() == name);
    record.map(|framework| framework.standard().to_owned()).ok_or_else(|| {
        let known: Vec<&str> = STANDARDS.iter().map(|standard| standard.id).collect();
        AdminError::invalid(
            "framework",
            format!("is neither a framework of the tenant nor one of {}", known.join(", ")),
        )
    })
}

fn build(
    state: &State,
    tenant: &TenantId,
    only: Option<&str>,
    nodes: &Nodes,
) -> pb::GetControlStatusResponse {
    let declared = standards_of(state, tenant);
    let shown = only.map_or_else(|| declared.clone(), |id| vec![id]);
    let results = evaluate(state, tenant, &shown, nodes);
    let mut controls = Vec::new();
    for id in &shown {
        controls.extend(control_statuses(state, tenant, id, &results).into_iter().map(|control| {
            pb::ControlStatus {
                framework: (*id).to_owned(),
                id: control.id,
                title: control.title,
                status: control.status.name().to_owned(),
                checks: control.checks,
                also_known_as: control.also_known_as,
                evidence: control.evidence,
            }
        }));
    }
    let is_shown = |check: &str| {
        only.is_none() || controls.iter().any(|control| control.checks.iter().any(|id| id == check))
    };
    let checks = results.into_iter().filter(|result| is_shown(result.id.as_str())).map(check).collect();
    let documents = state.evidence_documents(tenant).filter(|document| is_shown(&document.check_id()));
    let evidence = documents.map(evidence).collect();
    let mapped = STANDARDS.iter().map(|one| (one.id, one.name));
    let own = declared.iter().filter(|id| standard(id).is_none()).map(|id| (*id, *id));
    let named =
        |(id, name): (&str, &str)| pb::ComplianceStandard { id: id.to_owned(), name: name.to_owned() };
    pb::GetControlStatusResponse {
        read: None,
        notice: NOTICE.to_owned(),
        monitored: is_monitored(state, tenant),
        checks,
        controls,
        evidence,
        standards: mapped.map(named).chain(own.map(named)).collect(),
    }
}

fn check(result: CheckResult) -> pb::ControlCheck {
    let CheckResult { id, status, finding, remedy, since_ms, .. } = result;
    let title = match id.as_str().strip_prefix(EvidenceDocument::CHECK_PREFIX) {
        Some(document) => format!("Evidence {document}"),
        None => Check::parse(id.as_str()).map_or(id.as_str(), |check| check.title()).to_owned(),
    };
    pb::ControlCheck { id: id.to_string(), title, status, finding, remedy, since_ms }
}

fn evidence(document: &EvidenceDocument) -> m::EvidenceDocument {
    let EvidenceDocument { tenant, id, title, controls, reference, sha256, issuer, expires_at_ms } =
        document.clone();
    let (tenant, id) = (tenant.to_string(), id.to_string());
    m::EvidenceDocument { tenant, id, title, controls, reference, sha256, issuer, expires_at_ms }
}
