//! Indexes the principals and roles that records name, so that a reference never passes to a later holder of an id.

use std::collections::BTreeMap;
use std::sync::Arc;

use crate::ids::{PrincipalId, TenantId};
use crate::lookup::{Lookup, set_member};
use crate::model::{Approvers, DenySubject, Principal, Role};
use crate::records::Record;
use crate::records::key::Key as _;
use crate::state::State;
use crate::{lookup, model, price};

/// The tenant of a referenced record, and `KIND ID`.
type Reference = (TenantId, String);

/// Precedes the kind in the references of records that only observe. Those count from feature level 27.
pub const OBSERVED: &str = "observed";
/// The fields of filters that contain a principal's id.
const PRINCIPAL_FIELDS: [&str; 3] = ["actor", "impersonator", "principal"];

/// Every [`Record`] must declare its references.
pub trait Refers {
    /// Returns the principals and roles that this record affects or observes, and whose deletion it outlasts.
    fn references(&self) -> Vec<Reference>;
}

pub fn index<T: Record>(lookup: &mut Lookup, old: Option<&T>, new: Option<&T>) {
    for (record, is_stored) in [(old, false), (new, true)] {
        let Some(record) = record else { continue };
        for (tenant, target) in record.references() {
            let by = format!("{} {} of {}", T::NAME, record.key().name(), record.tenant());
            set_member(&mut lookup.references, (tenant, target, by), is_stored);
        }
    }
}

/// Describes a record that names the principal or role.
pub fn referrer(state: &State, tenant: &TenantId, kind: &str, id: &str) -> Option<String> {
    lookup::of(&state.lookup.references, tenant, &format!("{kind} {id}")).next().cloned()
}

fn to<T: Record>(tenant: &TenantId, ids: impl IntoIterator<Item = impl AsRef<str>>) -> Vec<Reference> {
    ids.into_iter().map(|id| (tenant.clone(), format!("{} {}", T::NAME, id.as_ref()))).collect()
}

fn to_approvers(tenant: &TenantId, Approvers { roles, principals, relays }: &Approvers) -> Vec<Reference> {
    [to::<Role>(tenant, roles), to::<Principal>(tenant, principals.iter().chain(relays))].concat()
}

fn observed(references: Vec<Reference>) -> Vec<Reference> {
    references.into_iter().map(|(tenant, target)| (tenant, format!("{OBSERVED} {target}"))).collect()
}

/// Returns the principals that a filter selects or exempts. A wildcard, for an id or a tenant, names nobody.
fn to_filtered(own: &TenantId, tenants: &[String], filter: &BTreeMap<String, String>) -> Vec<Reference> {
    let conditions = PRINCIPAL_FIELDS.iter().filter_map(|field| filter.get(*field));
    let patterns = conditions.flat_map(|text| text.strip_prefix('!').unwrap_or(text).split('|'));
    let ids: Vec<PrincipalId> = patterns.filter_map(|text| PrincipalId::new(text.trim()).ok()).collect();
    let tenants = tenants.iter().filter_map(|id| TenantId::new(id).ok()).chain([own.clone()]);
    observed(tenants.flat_map(|tenant| to::<Principal>(&tenant, &ids)).collect())
}

impl Refers for model::AccessOffer {
    fn references(&self) -> Vec<Reference> {
        let roles = to::<Role>(&self.tenant, self.askers.iter().chain(&self.roles));
        [roles, to_approvers(&self.tenant, &self.approvers)].concat()
    }
}

impl Refers for model::AccessReview {
    fn references(&self) -> Vec<Reference> {
        to::<Principal>(&self.tenant, self.all_reviewers())
    }
}

impl Refers for model::Alert {
    fn references(&self) -> Vec<Reference> {
        to_filtered(&self.tenant, &self.tenants, &self.filter)
    }
}

impl Refers for model::DenyRule {
    fn references(&self) -> Vec<Reference> {
        match &self.subject {
            DenySubject::Principal(id) => to::<Principal>(&self.tenant, [id]),
            DenySubject::Role(_) | DenySubject::Everyone => Vec::new(),
        }
    }
}

impl Refers for model::InspectionRule {
    fn references(&self) -> Vec<Reference> {
        [to::<Role>(&self.tenant, &self.except_roles), to_approvers(&self.tenant, &self.approvers)].concat()
    }
}

impl Refers for model::Mask {
    fn references(&self) -> Vec<Reference> {
        to::<Role>(&self.tenant, &self.except_roles)
    }
}

impl Refers for model::Provider {
    fn references(&self) -> Vec<Reference> {
        let scim = Some(&self.scim_principal).filter(|id| !id.is_empty());
        [to::<Role>(&self.tenant, self.roles.values()), to::<Principal>(&self.tenant, scim)].concat()
    }
}

impl Refers for model::RecordingRule {
    fn references(&self) -> Vec<Reference> {
        observed(to::<Role>(&self.tenant, &self.roles))
    }
}

impl Refers for model::Schedule {
    fn references(&self) -> Vec<Reference> {
        to::<Principal>(&self.run_as_tenant(), [&self.run_as])
    }
}

impl Refers for model::Sink {
    fn references(&self) -> Vec<Reference> {
        to_filtered(&self.tenant, &self.tenants, &self.filter)
    }
}

impl Refers for model::ToolRestriction {
    fn references(&self) -> Vec<Reference> {
        [to::<Role>(&self.tenant, &self.allowed_roles), to_approvers(&self.tenant, &self.approvers)].concat()
    }
}

macro_rules! without_references {
    ($($kind:ty),* $(,)?) => {$(
        impl Refers for $kind {
            fn references(&self) -> Vec<Reference> {
                Vec::new()
            }
        }
    )*};
}

// These end with the principal that they name, or prevent the deletion of the role.
without_references! {
    model::ApiKey, model::Approval, model::Attribution, model::Baseline, model::Credential, model::Exposure,
    model::Grant, model::Link, Role, model::ScimUser, model::UpstreamLogin,
}

// These only limit or observe whoever has an id.
without_references! {
    model::AlertInstance, model::Budget, model::Incident, model::LoginPolicy, model::ReviewCampaign,
}

// These name no principal or role, except as an author.
without_references! {
    model::Agreement, model::Catalog, model::CheckResult, model::Checker, model::ClosedMonth, model::Dashboard,
    model::DataDeclaration, model::Decoy, model::EvidenceDocument, model::Framework, model::NetworkRule, model::Note,
    Principal, model::ProcessingActivity, model::Project, model::RetentionPolicy, model::ScheduleState,
    model::ScimGroup, model::Sender, model::StatementPolicy, model::Tenant, model::ToolLabel, model::ToolPin,
    model::Upstream, model::VirtualServer, model::Webhook, model::InspectionExemption, model::ModelAlias,
    Arc<price::Discount>, price::ExchangeRate, Arc<price::Metering>, Arc<price::PriceEntry>,
}
