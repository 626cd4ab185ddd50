//! The demo model of `dev`: a scripted model with a made-up price, and a role for the tenants' admins and developers.

use anyhow::Context as _;
use only1mcp_domain::model::{ModelApi, ModelPreset};
use only1mcp_proto::admin::record::Kind;
use only1mcp_proto::admin::records_client::RecordsClient;
use only1mcp_proto::admin::upstreams_client::UpstreamsClient;
use only1mcp_proto::{admin as pb, model as m};

use crate::dev::{Cluster, seed};
use crate::{demo, print};

pub(super) const PROVIDER: &str = "demo-model";
pub(super) const MODEL: &str = "echo";
const ROLE: &str = "model-user";
/// Units: USD per million tokens.
pub(super) const INPUT_PRICE: u64 = 3;
pub(super) const OUTPUT_PRICE: u64 = 15;

/// Returns whether the cluster has the demo model. An existing cluster gets it only on request: its feature level may
/// be too low, and what its user has deleted must stay deleted.
pub(super) async fn set_up(cluster: &Cluster, is_new: bool, is_requested: bool) -> anyhow::Result<bool> {
    if is_requested {
        create(cluster)
            .await
            .context("cannot add the demo model: omit --demo-model, or use another --dir")?;
    } else if is_new && let Err(error) = create(cluster).await {
        print::progress(format!("warning: cannot add the demo model: {error}"));
    }
    let request = pb::GetUpstreamRequest { upstream: PROVIDER.to_owned(), ..Default::default() };
    let found = UpstreamsClient::new(seed::api(cluster, 0).await?).get_upstream(request).await;
    Ok(found.is_ok_and(|found| !found.get_ref().models.is_empty()))
}

/// Creates the records that are missing, so that a user's changes survive.
async fn create(cluster: &Cluster) -> anyhow::Result<()> {
    let mut records = vec![Kind::Upstream(provider(cluster.demo_port())), Kind::Price(price())];
    for tenant in seed::TENANTS {
        records.push(Kind::Role(m::Role {
            tenant: tenant.to_owned(),
            id: ROLE.to_owned(),
            name: "Demo model user".to_owned(),
            permissions: vec![format!("ModelUse({PROVIDER}__*)")],
            ..Default::default()
        }));
        records.extend(["admin", "developer"].map(|principal| {
            Kind::Grant(m::Grant {
                tenant: tenant.to_owned(),
                principal: principal.to_owned(),
                role: ROLE.to_owned(),
                ..Default::default()
            })
        }));
    }
    let wanted = |kind| pb::WantedRecord {
        record: Some(pb::Record { kind: Some(kind) }),
        only_if_missing: true,
        ..Default::default()
    };
    let request =
        pb::ApplyRequest { records: records.into_iter().map(wanted).collect(), ..Default::default() };
    let applied = RecordsClient::new(seed::api(cluster, 0).await?).apply(request).await;
    applied.map(drop).map_err(|status| anyhow::anyhow!("{}", status.message()))
}

fn provider(port: u16) -> m::Upstream {
    let model = m::DeclaredModel {
        name: MODEL.to_owned(),
        id: demo::MODEL_ID.to_owned(),
        price_model: MODEL.to_owned(),
        context_tokens_max: demo::MODEL_CONTEXT_TOKENS,
        output_tokens_max: demo::MODEL_OUTPUT_TOKENS,
        ..Default::default()
    };
    let http = m::HttpTransport { url: format!("http://127.0.0.1:{port}/v1") };
    m::Upstream {
        tenant: "system".to_owned(),
        id: PROVIDER.to_owned(),
        description: "a demo that repeats its input, not a language model; its price is made up".to_owned(),
        transport: Some(m::Transport { kind: Some(m::transport::Kind::Http(http)) }),
        enabled: true,
        models: Some(Box::new(m::ModelProvider {
            preset: ModelPreset::Compatible.to_string(),
            apis: ModelApi::ALL.map(|api| api.to_string()).into(),
            models: vec![model],
            ..Default::default()
        })),
        ..Default::default()
    }
}

fn price() -> pb::Price {
    let line = |meter: &str, price: u64| pb::PriceLine {
        meter: meter.to_owned(),
        unit: 1_000_000,
        price: price.to_string(),
        ..Default::default()
    };
    let model = pb::ModelName { provider: PROVIDER.to_owned(), model: MODEL.to_owned() };
    pb::Price {
        tenant: "system".to_owned(),
        id: PROVIDER.to_owned(),
        subject: Some(pb::price::Subject::Model(model)),
        lines: vec![line("uncached_input", INPUT_PRICE), line("output", OUTPUT_PRICE)],
        ..Default::default()
    }
}

pub(super) fn print_summary(cluster: &Cluster) {
    let Some((tenant, node)) = cluster.saved_keys.tenants.first().zip(cluster.nodes.first()) else { return };
    println!("\n{PROVIDER}__{MODEL} is a demo that repeats its input, not a language model.");
    println!(
        "Its made-up price is {INPUT_PRICE} USD per million input tokens, and {OUTPUT_PRICE} USD for output:\n"
    );
    println!(
        "  curl -s {}/v1/chat/completions -H 'Authorization: Bearer {}' \\",
        node.file.http_url, tenant.keys.developer
    );
    let body = serde_json::json!({"model": format!("{PROVIDER}__{MODEL}"), "messages": [{"role": "user", "content": "Hello"}]});
    println!("    -H 'Content-Type: application/json' -d '{body}'");
}
