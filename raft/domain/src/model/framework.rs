//! Compliance frameworks: the controls that a tenant is audited against, and the reports that support them.

use crate::ids::{RecordId, TenantId};
use crate::limits;
use crate::lookup::of_tenant;
use crate::model::{KindGroup, KindInfo, ReplayImpact};
use crate::records::{CountBound, Record, TEXT_OVERHEAD_BYTES, sum, texts};
use crate::state::State;

/// The fields are documented in `frameworks.proto`.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Framework {
    pub tenant: TenantId,
    pub id: RecordId,
    pub standard: String,
    pub controls: Vec<FrameworkControl>,
    pub schedules: Vec<String>,
    pub queries: Vec<String>,
    pub reporting_frequency: String,
    pub auditor: String,
    pub report_sections: Vec<String>,
}

/// The fields are documented in `frameworks.proto`.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct FrameworkControl {
    pub id: String,
    pub standard_ids: Vec<String>,
    pub category: String,
    pub description: String,
    pub implementation: Vec<String>,
    pub evidence: Vec<String>,
}

impl Framework {
    pub const HIPAA: &'static str = "hipaa";

    /// Creates a framework without controls and reports, for the standard that `id` names.
    pub fn new(tenant: TenantId, id: RecordId) -> Self {
        Self {
            tenant,
            id,
            standard: String::new(),
            controls: Vec::new(),
            schedules: Vec::new(),
            queries: Vec::new(),
            reporting_frequency: String::new(),
            auditor: String::new(),
            report_sections: Vec::new(),
        }
    }

    pub fn standard(&self) -> &str {
        if self.standard.is_empty() { self.id.as_str() } else { &self.standard }
    }
}

impl FrameworkControl {
    /// Returns the standard's numbers for the control.
    pub fn ids_in_standard(&self) -> &[String] {
        if self.standard_ids.is_empty() { std::slice::from_ref(&self.id) } else { &self.standard_ids }
    }

    /// Returns the tenant's number, followed by the standard's if they differ: `CC1.1 (CC6.1)`.
    pub fn label(&self) -> String {
        match self.ids_in_standard() {
            [only] if *only == self.id => self.id.clone(),
            ids => format!("{} ({})", self.id, ids.join(", ")),
        }
    }
}

impl State {
    /// Returns the tenant's frameworks of one standard, in the order of their ids.
    pub fn frameworks_of<'s>(
        &'s self,
        tenant: &'s TenantId,
        standard: &'s str,
    ) -> impl Iterator<Item = &'s Framework> {
        of_tenant(&self.plain.frameworks, tenant).filter(move |framework| framework.standard() == standard)
    }

    /// Returns the id and the SQL of each of the framework's reports that exists.
    pub fn reports_of<'s>(&'s self, framework: &'s Framework) -> Vec<(&'s str, &'s str)> {
        let tenant = &framework.tenant;
        let scheduled = framework.schedules.iter().map(|id| (id, self.scheduled_query(tenant, id)));
        let saved = framework.queries.iter().map(|id| (id, self.saved_query(tenant, id)));
        scheduled.chain(saved).filter_map(|(id, query)| Some((id.as_str(), query?))).collect()
    }

    /// Returns the SQL of a schedule, if its report is a query.
    pub fn scheduled_query(&self, tenant: &TenantId, id: &str) -> Option<&str> {
        let stored = self.plain.schedules.get(&(tenant.clone(), RecordId::new(id).ok()?))?;
        Some(stored.value.query.as_str()).filter(|query| !query.is_empty())
    }

    pub fn saved_query(&self, tenant: &TenantId, id: &str) -> Option<&str> {
        self.plain.dashboards.get(&(tenant.clone(), RecordId::new(id).ok()?))?.value.saved_query()
    }
}

fn control_bytes(control: &FrameworkControl) -> usize {
    sum([
        TEXT_OVERHEAD_BYTES,
        texts([&control.id, &control.category, &control.description]),
        texts(control.standard_ids.iter().chain(&control.implementation).chain(&control.evidence)),
    ])
}

impl Record for Framework {
    const INFO: KindInfo = KindInfo::new("framework", "framework")
        .summary("The controls of a compliance standard, and the reports that support them.")
        .listed(KindGroup::Tenant, 40)
        .columns("standard auditor schedules queries")
        .main("id standard auditor reporting_frequency schedules queries")
        .page("compliance/reports")
        .impact(ReplayImpact::None)
        .not_replayed(KindInfo::NOT_ACCESS);
    const BOUND: CountBound = (|_| limits::FRAMEWORKS_PER_TENANT_MAX, "frameworks in one tenant");

    fn size_bytes(&self) -> usize {
        sum([
            texts([self.tenant.as_str(), self.id.as_str()]),
            texts([&self.standard, &self.reporting_frequency, &self.auditor]),
            texts(self.schedules.iter().chain(&self.queries).chain(&self.report_sections)),
            sum(self.controls.iter().map(control_bytes)),
        ])
    }
}
