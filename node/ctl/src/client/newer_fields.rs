//! Refuses a write with a field that the node does not know. An older node would drop it, and report success.

use anyhow::ensure;
use only1mcp_proto::{admin as pb, model as m};
use pb::record::Kind;

use super::session::Session;

impl Session {
    /// The node's schema decides, because only operators may read the feature level. It is requested only if needed.
    pub(crate) async fn require_known_fields(&self, record: &Kind) -> anyhow::Result<()> {
        let Some(field) = newer_field(record) else { return Ok(()) };
        let send = || async { self.records().get_schema(pb::GetSchemaRequest {}).await };
        check(&Box::pin(self.repeat(send)).await?.json_schema, field)
    }
}

/// Returns a field of version 0.30 or later that the record sets.
pub(crate) fn newer_field(record: &Kind) -> Option<&'static str> {
    match record {
        Kind::Tenant(tenant) if !tenant.reporting_zone().is_empty() => Some("reporting_zone"),
        Kind::Tenant(tenant) if tenant.fiscal_year_start() != 0 => Some("fiscal_year_start"),
        Kind::Tenant(tenant) if tenant.count_tokens.is_some() => Some("count_tokens"),
        Kind::Upstream(upstream) if upstream.tls.is_some() => Some("tls"),
        Kind::Upstream(upstream) if !upstream.replicas.is_empty() => Some("replicas"),
        Kind::Budget(budget) if budget.count_earlier => Some("count_earlier"),
        Kind::Metering(metering) if !metering.other_models.is_empty() => Some("other_models"),
        Kind::Plain(m::PlainRecord { kind: Some(m::plain_record::Kind::Schedule(schedule)) }) => {
            (schedule.fiscal_year_start != 0).then_some("fiscal_year_start")
        }
        _ => None,
    }
}

fn check(schema: &str, field: &str) -> anyhow::Result<()> {
    ensure!(
        schema.contains(&format!("\"{field}\":")),
        "this node's version would ignore {field}, so nothing was changed: upgrade the cluster first"
    );
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn newer_fields_need_a_node_whose_schema_has_them() {
        let plain =
            |schedule| Kind::Plain(m::PlainRecord { kind: Some(m::plain_record::Kind::Schedule(schedule)) });
        let (schema, other_models) = (only1mcp_files::schema(), vec![pb::ModelName::default()]);
        for record in [
            Kind::Tenant(m::Tenant { reporting_zone: Some("Asia/Tokyo".to_owned()), ..Default::default() }),
            Kind::Tenant(m::Tenant { fiscal_year_start: Some(4), ..Default::default() }),
            Kind::Tenant(m::Tenant { count_tokens: Some(true), ..Default::default() }),
            Kind::Upstream(m::Upstream { tls: Some(Box::default()), ..Default::default() }),
            Kind::Upstream(m::Upstream { replicas: vec![String::new()], ..Default::default() }),
            Kind::Budget(pb::Budget { count_earlier: true, ..Default::default() }),
            Kind::Metering(pb::Metering { other_models, ..Default::default() }),
            plain(m::Schedule { fiscal_year_start: 4, ..Default::default() }),
        ] {
            let field = newer_field(&record).unwrap();
            check(&schema, field).unwrap();
            let error = check(&schema.replace(field, "other"), field).unwrap_err().to_string();
            assert!(error.contains(field), "{error}");
        }
        for record in [
            Kind::Tenant(m::Tenant::default()),
            Kind::Budget(pb::Budget::default()),
            Kind::Metering(pb::Metering::default()),
            plain(m::Schedule::default()),
        ] {
            assert_eq!(newer_field(&record), None);
        }
    }
}
