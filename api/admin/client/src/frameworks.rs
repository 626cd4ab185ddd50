//! Reads compliance frameworks and their reports.

use std::collections::{BTreeMap, BTreeSet};

use only1mcp_dashboards::parameter_names;
use only1mcp_domain::model::{AnyRecord, Framework, Frequency};
use only1mcp_proto::admin as pb;
use tonic::Status;

use crate::AdminClient;

/// A report of a framework: a schedule of a SQL query, or a saved query.
#[derive(Clone, Debug, Default)]
pub struct FrameworkReport {
    pub framework: String,
    pub id: String,
    pub query: String,
    /// The stored values of parameters.
    pub defaults: BTreeMap<String, String>,
    pub frequency: String,
    pub sinks: Vec<String>,
    /// 0 if no run is planned.
    pub next_run_at_ms: u64,
    /// Why its scheduled runs are not delivered; empty if nothing is known.
    pub problem: String,
}

impl FrameworkReport {
    pub fn parameter_names(&self) -> BTreeSet<String> {
        parameter_names(&self.query)
    }

    /// Returns the value of each parameter: the given one, or else the stored one. The server binds them as values.
    /// Errors: a parameter has no value, or the query does not use a given one.
    pub fn parameters(&self, given: &BTreeMap<String, String>) -> Result<BTreeMap<String, String>, String> {
        let names = self.parameter_names();
        if let Some(unused) = given.keys().find(|name| !names.contains(*name)) {
            return Err(format!("the report {} has no parameter ${unused}", self.id));
        }
        let with_value = |name: String| {
            let value = given.get(&name).or_else(|| self.defaults.get(&name)).cloned();
            let value = value.ok_or_else(|| format!("the report {} needs a value for ${name}", self.id))?;
            Ok::<_, String>((name, value))
        };
        names.into_iter().map(with_value).collect()
    }
}

fn decode(known: pb::KnownRecord) -> Result<Framework, Status> {
    if let Some(pb::record::Kind::Plain(plain)) = known.record.and_then(|record| record.kind)
        && let Ok(AnyRecord::Framework(framework)) = AnyRecord::try_from(plain)
    {
        return Ok(framework);
    }
    Err(Status::internal("the node's answer is incomplete"))
}

impl AdminClient {
    pub async fn frameworks(&self, tenant: &str) -> Result<Vec<Framework>, Status> {
        let request = pb::ListRecordsRequest {
            kind: "framework".to_owned(),
            tenant: tenant.to_owned(),
            ..Default::default()
        };
        self.list_all(request).await?.into_iter().map(decode).collect()
    }

    /// Returns the reports of `frameworks`, or only those with the id `only`.
    pub async fn framework_reports(
        &self,
        frameworks: &[Framework],
        only: Option<&str>,
    ) -> Result<Vec<FrameworkReport>, Status> {
        let mut reports = Vec::new();
        for framework in frameworks {
            let tenant = framework.tenant.as_str();
            for id in framework.schedules.iter().chain(&framework.queries) {
                if only.is_some_and(|only| only != id) {
                    continue;
                }
                let report = match framework.schedules.contains(id) {
                    true => Box::pin(self.scheduled_report(tenant, id)).await?,
                    false => Box::pin(self.saved_report(tenant, id)).await?,
                };
                reports.push(FrameworkReport {
                    framework: framework.id.to_string(),
                    id: id.clone(),
                    ..report
                });
            }
        }
        Ok(reports)
    }

    async fn scheduled_report(&self, tenant: &str, id: &str) -> Result<FrameworkReport, Status> {
        let (tenant, schedule) = (tenant.to_owned(), id.to_owned());
        let request = pb::ListSchedulesRequest { consistency: self.consistency(), tenant, schedule };
        let status = self.call_once(request).await?.schedules.pop();
        let pb::ScheduleStatus { schedule, state, next_run_at_ms, problem, .. } = status.unwrap_or_default();
        let schedule = schedule.unwrap_or_default();
        let disabled = if schedule.enabled { "" } else { "the schedule is disabled" };
        let errors = state.unwrap_or_default().deliveries.into_iter().map(|delivery| delivery.last_error);
        let problem = [disabled.to_owned(), problem].into_iter().chain(errors).find(|text| !text.is_empty());
        Ok(FrameworkReport {
            query: schedule.query,
            defaults: schedule.params,
            frequency: schedule.frequency,
            sinks: schedule.sinks,
            next_run_at_ms,
            problem: problem.unwrap_or_default(),
            ..FrameworkReport::default()
        })
    }

    async fn saved_report(&self, tenant: &str, id: &str) -> Result<FrameworkReport, Status> {
        let dashboard = self.dashboard(tenant, id).await?;
        Ok(FrameworkReport {
            query: dashboard.saved_query().unwrap_or_default().to_owned(),
            defaults: dashboard.params,
            frequency: Frequency::OnDemand.name().to_owned(),
            ..FrameworkReport::default()
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn values(pairs: &[(&str, &str)]) -> BTreeMap<String, String> {
        pairs.iter().map(|(name, value)| ((*name).to_owned(), (*value).to_owned())).collect()
    }

    #[test]
    fn every_parameter_needs_a_value_and_every_value_a_parameter() {
        let report = FrameworkReport {
            id: "r".to_owned(),
            query: "SELECT $user_id, $days, '$text'".to_owned(),
            defaults: values(&[("days", "7"), ("user_id", "bob"), ("other", "x")]),
            ..FrameworkReport::default()
        };
        let given = values(&[("user_id", "ann")]);
        assert_eq!(report.parameters(&given), Ok(values(&[("days", "7"), ("user_id", "ann")])));
        assert!(report.parameters(&values(&[("user", "ann")])).unwrap_err().contains("no parameter $user"));
        let without_defaults = FrameworkReport { defaults: BTreeMap::new(), ..report };
        assert!(without_defaults.parameters(&given).unwrap_err().contains("a value for $days"));
    }
}
