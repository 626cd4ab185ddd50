//! Refuses a write with a field that the node does not know. An older node would drop it, and report success.

use std::collections::BTreeSet;

use anyhow::ensure;
use only1mcp_proto::{admin as pb, model as m};
use pb::record::Kind;

use super::session::Session;

impl Session {
    pub(crate) async fn require_known_fields(&self, record: &Kind) -> anyhow::Result<()> {
        self.require_fields(newer_field(record).into_iter().collect()).await
    }

    pub(crate) async fn require_all_known_fields(&self, request: &pb::ApplyRequest) -> anyhow::Result<()> {
        self.require_fields(newer_fields(request)).await
    }

    /// The node's schema decides, because only operators may read the feature level. It is requested only if needed.
    async fn require_fields(&self, fields: BTreeSet<&'static str>) -> anyhow::Result<()> {
        if fields.is_empty() {
            return Ok(());
        }
        let send = || async { self.records().get_schema(pb::GetSchemaRequest {}).await };
        let schema = Box::pin(self.repeat(send)).await?.json_schema;
        fields.into_iter().try_for_each(|field| check(&schema, field))
    }
}

fn newer_fields(request: &pb::ApplyRequest) -> BTreeSet<&'static str> {
    let records = request.records.iter().chain(&request.optional_records);
    records.filter_map(|wanted| newer_field(wanted.record.as_ref()?.kind.as_ref()?)).collect()
}

/// Returns the newest field that the record sets. A node that knows it also knows the older ones.
fn newer_field(record: &Kind) -> Option<&'static str> {
    [field_of_0_36, field_of_0_32, field_of_0_31, field_of_0_30]
        .into_iter()
        .find_map(|field_of| field_of(record))
}

fn field_of_0_36(record: &Kind) -> Option<&'static str> {
    let Kind::Upstream(upstream) = record else { return None };
    let sandbox = upstream.sandbox.as_deref()?;
    (sandbox.home != 0).then_some("home").or(sandbox.pass_roots.then_some("pass_roots"))
}

fn field_of_0_32(record: &Kind) -> Option<&'static str> {
    match record {
        Kind::Price(price) if !price.variants.is_empty() => Some("variants"),
        Kind::Price(price) if price.context_tokens > 0 => Some("context_tokens"),
        Kind::Price(price) if price.output_tokens_max > 0 => Some("output_tokens_max"),
        Kind::Upstream(upstream) if upstream.models.is_some() => Some("models"),
        Kind::Plain(m::PlainRecord { kind: Some(m::plain_record::Kind::ModelAlias(_)) }) => {
            Some("model_aliases")
        }
        _ => None,
    }
}

fn field_of_0_31(record: &Kind) -> Option<&'static str> {
    match record {
        Kind::Tenant(tenant) => agent_field(tenant.constraints.as_ref()?.calls.as_deref()?),
        Kind::Role(role) => agent_field(role.constraints.as_ref()?.calls.as_deref()?),
        Kind::Grant(grant) => agent_field(grant.conditions.as_ref()?.calls.as_deref()?),
        Kind::Restriction(rule) => agent_field(rule.when.as_deref()?),
        Kind::Deny(rule) => agent_field(rule.when.as_deref()?),
        Kind::Upstream(upstream) if upstream.tls.is_some() => Some("tls"),
        Kind::Upstream(upstream) if !upstream.replicas.is_empty() => Some("replicas"),
        // An older node refuses the flow `personal_key`, so its fields need no check.
        Kind::Upstream(upstream) => match upstream.oauth.as_deref()? {
            oauth if !oauth.client_auth.is_empty() => Some("client_auth"),
            oauth if !oauth.authorize_parameters.is_empty() => Some("authorize_parameters"),
            oauth => oauth.omit_resource.then_some("omit_resource"),
        },
        Kind::Plain(m::PlainRecord { kind: Some(m::plain_record::Kind::Provider(provider)) }) => {
            (!provider.scope_tools.is_empty()).then_some("scope_tools")
        }
        _ => None,
    }
}

fn agent_field(calls: &m::CallConditions) -> Option<&'static str> {
    if !calls.agents.is_empty() {
        return Some("agents");
    }
    (!calls.except_agents.is_empty()).then_some("except_agents")
}

fn field_of_0_30(record: &Kind) -> Option<&'static str> {
    match record {
        Kind::Tenant(tenant) if !tenant.reporting_zone().is_empty() => Some("reporting_zone"),
        Kind::Tenant(tenant) if tenant.fiscal_year_start() != 0 => Some("fiscal_year_start"),
        Kind::Tenant(tenant) if tenant.count_tokens.is_some() => Some("count_tokens"),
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
    fn newest_field_of_every_record_is_checked() {
        let schema = only1mcp_files::schema();
        for (group, fields, expected) in [
            ("tenants", "count_tokens: true, constraints: {calls: {agents: [a]}}", "agents"),
            ("roles", "constraints: {calls: {agents: [a]}}", "agents"),
            ("grants", "conditions: {calls: {except_agents: [a]}}", "except_agents"),
            ("restrictions", "when: {agents: [a]}", "agents"),
            ("denies", "when: {except_agents: [a]}", "except_agents"),
            ("providers", "scope_tools: {read: a}", "scope_tools"),
            ("upstreams", "oauth: {client_auth: client_secret_post}", "client_auth"),
            ("upstreams", "oauth: {authorize_parameters: {a: b}}", "authorize_parameters"),
            ("upstreams", "oauth: {omit_resource: true}", "omit_resource"),
            ("upstreams", "replicas: [a], models: {preset: openai}", "models"),
            ("upstreams", "sandbox: {home: shared}", "home"),
            ("model_aliases", "targets: [a__b]", "model_aliases"),
        ] {
            let text = format!("budgets: [{{id: b, count_earlier: true}}]\n{group}: [{{id: a, {fields}}}]");
            let document = only1mcp_files::read("f.yaml", &text, "acme", &only1mcp_files::NoSources).unwrap();
            assert_eq!(newer_fields(&document.request()), BTreeSet::from(["count_earlier", expected]));
            check(&schema, expected).unwrap();
        }
    }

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
