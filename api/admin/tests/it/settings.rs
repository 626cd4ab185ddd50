//! No setting is silently ignored: each tenant field and each permission has an effect, or is listed as not enforced.

use only1mcp_domain::limits::FEATURE_LEVEL_MAX;
use only1mcp_domain::model::Permission;
use only1mcp_proto::admin as pb;
use prost::Message as _;
use prost_types::{DescriptorProto, FileDescriptorSet};

use crate::records::Nothing;
use crate::retention::set_level;
use crate::world::World;

/// Each file, with the fields to which it gives an effect.
const READERS: &[(&str, &str)] = &[
    ("api/admin/src/costs/period.rs", "reporting_zone fiscal_year_start"),
    ("api/admin/src/tenants.rs", "tier"),
    ("api/finance/chargeback/src/terms.rs", "name billing_account.id"),
    ("api/identity/login/src/branding.rs", "branding.display_name"),
    ("api/identity/login/src/console/logins.rs", "custom_domain"),
    ("node/ports/src/gateway/authentication.rs", "network_config.allowed_origins"),
    ("node/ports/src/gateway/upstreams.rs", "quotas.cpu_millicores quotas.memory_mib"),
    ("node/protocols/src/erasure/residents.rs", "data_region encryption_key_id key"),
    ("raft/apply/src/kinds/principal.rs", "quotas.max_users"),
    ("raft/apply/src/kinds/upstream.rs", "quotas.max_backends"),
    ("raft/apply/src/storage.rs", "quotas.storage_mib"),
    ("raft/domain/src/cost/owner.rs", "cost_center"),
    (
        "raft/domain/src/decide/guard.rs",
        "constraints.time_window constraints.ip_allowlist constraints.mfa_required",
    ),
    (
        "raft/domain/src/decide/guard.rs",
        "constraints.allowed_projects constraints.allowed_servers constraints.calls",
    ),
    ("raft/domain/src/decide/tenant.rs", "status network_config.ip_allowlist seal_mode tool_seal_modes"),
    ("raft/domain/src/ledger/limit.rs", "quotas.max_concurrent_requests quotas.max_requests_per_minute"),
    ("raft/domain/src/ledger/limit.rs", "quotas.max_tokens_per_day quotas.max_connections"),
    (
        "raft/domain/src/ledger/limit.rs",
        "constraints.max_requests_per_hour constraints.cost_limit_daily_pico_usd",
    ),
    (
        "raft/domain/src/placement.rs",
        "isolation_mode.hybrid.dedicated_nodes isolation_mode.physical.dedicated_cluster",
    ),
    ("raft/enforcer/src/judge.rs", "quotas.max_context_size"),
    ("raft/enforcer/src/pace.rs", "quotas.bandwidth_mbps"),
    ("raft/enforcer/src/priced.rs", "cost_tags"),
    ("raft/domain/src/decide/items.rs", "shared_upstreams"),
    ("raft/domain/src/tokens.rs", "count_tokens"),
];
/// These describe the record, and are not settings.
const METADATA: [&str; 3] = ["id", "created_at_ms", "updated_at_ms"];
/// Fields whose own fields are settings.
const GROUPS: &str =
    "isolation_mode logical hybrid physical quotas network_config branding billing_account constraints";

const WITHOUT_EFFECT: &str = "tenants:
  - {id: a, name: A, isolation_mode: {logical: {namespace: other, database_schema: s}}, count_tokens: true,
     branding: {logo_url: 'https://example.com/logo.png'}, billing_account: {id: BA-1, contact: Finance}}
  - {id: b, name: B, tier: starter, isolation_mode: {hybrid: {shared_storage: false}}, count_tokens: false}
  - {id: c, name: C, isolation_mode: {physical: {dedicated_cluster: 'https://c.example', dedicated_database: d,
     dedicated_network: net}}, constraints: {mfa_required: true}, count_tokens: true,
     quotas: {max_requests_per_minute: 1}, seal_mode: completion}
  - {id: d, name: D, branding: {logo_url: 'data:image/png;base64,AAAA'}, count_tokens: true}
";

fn source(path: &str) -> String {
    std::fs::read_to_string(format!("{}/../../{path}", env!("CARGO_MANIFEST_DIR"))).unwrap()
}

fn paths(messages: &[DescriptorProto], message: &str) -> Vec<String> {
    let mut out = Vec::new();
    for field in &messages.iter().find(|one| one.name() == message).unwrap().field {
        if GROUPS.split(' ').any(|group| group == field.name()) {
            let inner = paths(messages, last_part(field.type_name()));
            out.extend(inner.iter().map(|path| format!("{}.{path}", field.name())));
        } else {
            out.push(field.name().to_owned());
        }
    }
    out
}

fn last_part(path: &str) -> &str {
    path.rsplit('.').next().unwrap()
}

async fn apply(world: &World, key: &str, text: &str) -> Result<(), tonic::Status> {
    let request = only1mcp_files::read("f.yaml", text, "acme", &Nothing).unwrap().request();
    world.records(key).apply(request).await.map(drop)
}

#[tokio::test]
async fn every_tenant_field_is_read_or_listed_as_not_enforced() {
    let world = World::new().await;
    set_level(&world, FEATURE_LEVEL_MAX);
    apply(&world, &world.root_key, WITHOUT_EFFECT).await.unwrap();
    let mut listed = Vec::new();
    for (tenant, expected) in [
        ("a", "namespace database_schema branding.logo_url billing_account.contact"),
        ("b", "isolation_mode shared_storage max_tokens_per_day"),
        ("c", "constraints quotas seal_mode dedicated_database dedicated_network"),
        ("d", ""),
    ] {
        let request = pb::GetTenantRequest { tenant: tenant.to_owned(), ..Default::default() };
        let record =
            world.tenants(&world.root_key).get_tenant(request).await.unwrap().into_inner().record.unwrap();
        let names: Vec<_> = record.not_enforced.iter().map(|text| text.split_once('=').unwrap().0).collect();
        assert_eq!(names.join(" "), expected);
        listed.extend(expected.split_whitespace().map(last_part));
    }
    let files = FileDescriptorSet::decode(only1mcp_proto::DESCRIPTORS).unwrap().file.into_iter();
    let messages: Vec<_> = files
        .filter(|file| file.package() == "only1mcp.model.v1")
        .flat_map(|file| file.message_type)
        .collect();
    let mut ignored = paths(&messages, "Tenant");
    ignored.retain(|path| {
        match READERS.iter().find(|(_, fields)| fields.split(' ').any(|field| field == path)) {
            Some((file, _)) => !source(file).contains(last_part(path)),
            None => !METADATA.contains(&path.as_str()) && !listed.contains(&last_part(path)),
        }
    });
    assert!(ignored.is_empty(), "name the file that reads {ignored:?}, or list them in not_enforced.rs");
}

#[test]
fn every_permission_is_required_somewhere() {
    let checks = [
        "api/admin/src/rpc/table.rs",
        "api/admin/src/costs/scope.rs",
        "raft/apply/src/kinds/api_key.rs",
        "raft/apply/src/kinds/attribution_authority.rs",
        "raft/apply/src/kinds/upstream.rs",
    ];
    let checks = checks.map(source).concat();
    let code = checks.lines().filter(|line| !line.trim_start().starts_with("//"));
    let words: Vec<&str> = code.flat_map(|line| line.split(|c: char| !c.is_alphanumeric())).collect();
    // `ToolAll` is `ToolExecute(*)`, which every call requires.
    let unused: Vec<_> = Permission::PLAIN
        .into_iter()
        .filter(|one| *one != Permission::ToolAll && !words.contains(&one.name()))
        .collect();
    assert!(unused.is_empty(), "nothing requires {unused:?}");
}

#[tokio::test]
async fn cost_allocate_permits_attribution_and_nothing_more() {
    let world = World::new().await;
    set_level(&world, FEATURE_LEVEL_MAX);
    let ida = "{roles: [{id: allocator, permissions: [CostAllocate]}], principals: [{id: ida}],
        grants: [{principal: ida, role: allocator}]}";
    apply(&world, &world.root_key, ida).await.unwrap();
    let key = world.make_key("acme", "ida").await;
    apply(&world, &key, "attributions: [{id: project/apollo, cost_center: moon}]").await.unwrap();
    let kinds =
        world.records(&key).list_kinds(pb::ListKindsRequest::default()).await.unwrap().into_inner().kinds;
    let allowed: Vec<_> =
        kinds.iter().filter(|kind| kind.may_read || kind.may_create).map(|kind| &kind.name).collect();
    assert_eq!(allowed, ["attribution"]);

    let budget = "budgets: [{id: moon, measure: calls, amount: 5, period: day, scope: {cost_center: moon}}]";
    apply(&world, &world.root_key, budget).await.unwrap();
    let refused =
        apply(&world, &key, "attributions: [{id: project/apollo, cost_center: mars}]").await.unwrap_err();
    assert!(refused.message().contains("CostBudgetSet"), "{refused}");
}
