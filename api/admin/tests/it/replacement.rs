//! A write keeps the stops, conditions and limits that it does not mention, on every interface. INVARIANT: P12

use std::collections::BTreeSet;

use only1mcp_domain::limits::FEATURE_LEVEL_DEFAULTS;
use only1mcp_files::{NoSources, SecretPlaceholder, all_kinds, read, to_value};
use only1mcp_proto::DESCRIPTORS;
use only1mcp_proto::admin::{self as pb, record::Kind};
use prost_reflect::DescriptorPool;
use serde_json::{Value, json};
use tonic::{Code, Status};

use crate::retention::set_level;
use crate::secret_references::apply;
use crate::world::World;

/// For each RPC that replaces a record: the kind's group, the required fields, and a guard with its path.
const REPLACING: [(&str, &str, &str, &str, &str); 7] = [
    ("UpdateTenant", "tenants", "", "quotas: {max_users: 9}", "quotas.max_users"),
    ("PutRole", "roles", "", "constraints: {mfa_required: true}", "constraints.mfa_required"),
    ("PutRestriction", "restrictions", "tools: a__*,", "rate_limit: 1/day", "rate_limit"),
    ("PutDeny", "denies", "tools: a__*, subject: everyone,", "when: {read_only: false}", "when"),
    (
        "PutUpstream",
        "upstreams",
        "transport: {http: 'https://a.test'},",
        "disabled_tools: [b]",
        "disabled_tools",
    ),
    (
        "PutBudget",
        "budgets",
        "measure: calls, period: day, amount: 5,",
        "scope: {tools: a__*}",
        "scope.tools",
    ),
    ("PutWebhook", "webhooks", "url: 'https://a.test',", "disabled: true", "disabled"),
];
/// These store nothing, replace nothing, or write records without guards. A request's `enabled` is never true by omission.
const OTHERS: &str = "CreateTenant CreatePrincipal UpdatePrincipal CreateGrant PutPrice PutMetering PutDiscount PutExchangeRate";

async fn world() -> World {
    let world = World::new().await;
    set_level(&world, FEATURE_LEVEL_DEFAULTS);
    world
}

async fn stored(world: &World, kind: &str, name: &str, path: &str) -> Value {
    let name = Some(pb::RecordName { kind: kind.into(), tenant: "acme".into(), name: name.into() });
    let found =
        world.records(&world.root_key).get_record(pb::GetRecordRequest { name, consistency: None }).await;
    let record = found.unwrap().into_inner().record.unwrap().record.unwrap();
    let (_, value) = to_value(&record, SecretPlaceholder::Nothing).unwrap();
    path.split('.').fold(value, |value, step| value[step].clone())
}

async fn put(world: &World, text: &str, tenant: &str, clear: &[&str]) -> Result<pb::WriteResult, Status> {
    let record = read("f.yaml", text, tenant, &NoSources).unwrap().records.remove(0).record;
    let clear = clear.iter().map(ToString::to_string).collect();
    let (key, options) = (&world.root_key, Some(pb::WriteOptions { clear, ..Default::default() }));
    macro_rules! send {
        ($client:ident.$method:ident($request:expr)) => {
            world.$client(key).$method($request).await?.into_inner().result.unwrap()
        };
    }
    Ok(match record.kind.unwrap() {
        Kind::Tenant(one) => {
            send!(tenants.update_tenant(pb::UpdateTenantRequest { options, tenant: Some(one) }))
        }
        Kind::Role(one) => send!(roles.put_role(pb::PutRoleRequest { options, role: Some(one) })),
        Kind::Restriction(one) => {
            send!(roles.put_restriction(pb::PutRestrictionRequest { options, restriction: Some(one) }))
        }
        Kind::Deny(one) => send!(roles.put_deny(pb::PutDenyRequest { options, deny: Some(one) })),
        Kind::Upstream(one) => {
            send!(upstreams.put_upstream(pb::PutUpstreamRequest { options, upstream: Some(one) }))
        }
        Kind::Budget(one) => send!(budgets.put_budget(pb::PutBudgetRequest { options, budget: Some(one) })),
        Kind::Webhook(one) => {
            send!(webhooks.put_webhook(pb::PutWebhookRequest {
                options,
                webhook: Some(one),
                ..Default::default()
            }))
        }
        other => panic!("{other:?}"),
    })
}

#[test]
fn every_write_that_carries_a_record_is_covered() {
    let pool = DescriptorPool::decode(DESCRIPTORS).unwrap();
    let carries_record = |method: &prost_reflect::MethodDescriptor| {
        let is_record = |field: prost_reflect::FieldDescriptor| {
            field.kind().as_message().is_some_and(|message| all_kinds().any(|kind| kind.has_message(message)))
        };
        method.input().get_field_by_name("options").is_some() && method.input().fields().any(is_record)
    };
    let methods = pool.services().flat_map(|service| service.methods().collect::<Vec<_>>());
    let found: BTreeSet<String> =
        methods.filter(carries_record).map(|method| method.name().to_owned()).collect();
    let known = REPLACING.iter().map(|row| row.0).chain(OTHERS.split(' ')).map(str::to_owned).collect();
    assert_eq!(found, known, "a handler that replaces a record calls `Core::replace_record`");
}

#[tokio::test]
async fn typed_writes_and_files_keep_what_they_omit() {
    let world = world().await;
    for (rpc, group, required, guard, path) in REPLACING {
        let kind = only1mcp_files::kind_named(group).unwrap().name.as_str();
        let file = |more: &str| format!("{group}: [{{id: acme, {required} {more}}}]");
        apply(&world, &world.root_key, &file(guard)).await.unwrap();
        let set = stored(&world, kind, "acme", path).await;
        assert!(!set.is_null(), "{rpc}");

        let applied = apply(&world, &world.root_key, &file("")).await.unwrap();
        let written = put(&world, &file(""), "acme", &[]).await.unwrap();
        assert_eq!((applied.unchanged, stored(&world, kind, "acme", path).await), (1, set), "{rpc}");
        for warnings in [applied.warnings, written.warnings] {
            assert!(warnings.iter().any(|text| text.contains(path)), "{rpc}: {warnings:?}");
        }

        assert_eq!(
            put(&world, &file(""), "acme", &["typo"]).await.unwrap_err().code(),
            Code::InvalidArgument
        );
        // What a budget counts cannot be changed at all.
        if put(&world, &file(""), "acme", &[path]).await.inspect_err(|_| assert_eq!(kind, "budget")).is_ok() {
            assert_eq!(stored(&world, kind, "acme", path).await, Value::Null, "{rpc}");
        }
    }
}

#[tokio::test]
async fn only_an_explicit_value_enables_a_person() {
    let world = world().await;
    for (fields, enabled) in [
        ("", Value::Null),
        ("enabled: false", json!(false)),
        ("", json!(false)),
        ("enabled: true", Value::Null),
    ] {
        apply(&world, world.key("acme/admin"), &format!("principals: [{{id: pat, {fields}}}]"))
            .await
            .unwrap();
        assert_eq!(stored(&world, "principal", "pat", "enabled").await, enabled, "{fields}");
    }
}

#[tokio::test]
async fn quotas_follow_the_tier_unless_they_were_set_by_hand() {
    let world = world().await;
    let change = async |fields: &str| {
        let applied =
            apply(&world, &world.root_key, &format!("tenants: [{{id: shop, {fields}}}]")).await.unwrap();
        (stored(&world, "tenant", "shop", "quotas").await, applied.warnings.concat().contains("keeps"))
    };
    let (starter, _) = change("tier: starter").await;
    assert_eq!(change("").await, (starter.clone(), false));
    change("quotas: {max_users: 7}").await;
    let (larger, warns) = change("tier: professional").await;
    assert!(
        warns && larger["max_users"] == 7 && larger["max_backends"] != starter["max_backends"],
        "{larger}"
    );
    assert_eq!(change("quotas: unlimited").await.0, json!({}));
    assert_eq!(change("").await.0, json!({}));
}

#[tokio::test]
async fn operators_say_with_whom_they_share() {
    let world = world().await;
    let upstream = "upstreams: [{id: crm, transport: {http: 'https://crm.test'}}]";
    let apply = async |key: &str, text: &str| {
        world.records(key).apply(read("f.yaml", text, "", &NoSources).unwrap().request()).await
    };
    for error in [
        put(&world, upstream, "", &[]).await.unwrap_err(),
        apply(&world.root_key, upstream).await.unwrap_err(),
        apply(&world.root_key, "roles: [{id: a, tenant: acme}, {id: b}]").await.unwrap_err(),
    ] {
        assert!(error.message().contains("--tenant"), "{error}");
    }
    put(&world, upstream, "system", &[]).await.unwrap();
    apply(&world.root_key, "roles: [{id: b}]").await.unwrap();
    apply(world.key("acme/admin"), upstream).await.unwrap();
}

#[tokio::test]
async fn only_operators_replace_or_enable_a_provider_with_the_nodes_identity() {
    let world = World::new().await;
    let (admin, operator) = (world.key("acme/admin"), world.root_key.as_str());
    let file = |more: &str| {
        format!(
            "upstreams: [{{id: llm, transport: {{http: 'https://a.test'}}, models: {{preset: azure, {more}}}}}]"
        )
    };
    let set_enabled = async |key: &str, enabled| {
        let request = pb::SetUpstreamEnabledRequest {
            options: None,
            tenant: "acme".into(),
            upstream: "llm".into(),
            enabled,
        };
        world.upstreams(key).set_upstream_enabled(request).await.map(drop).map_err(|status| status.code())
    };
    apply(&world, operator, &file("node_identity: true")).await.unwrap();
    assert_eq!(set_enabled(admin, true).await, Ok(()), "entries of earlier levels apply as they did");
    set_level(&world, FEATURE_LEVEL_DEFAULTS);
    assert_eq!(apply(&world, admin, &file("")).await.unwrap_err().code(), Code::PermissionDenied);
    assert_eq!(set_enabled(admin, false).await, Ok(()));
    assert_eq!(set_enabled(admin, true).await, Err(Code::PermissionDenied));
    assert_eq!(set_enabled(operator, true).await, Ok(()));
}

#[tokio::test]
async fn only_an_explicit_value_enables_a_webhook_that_was_deleted_while_disabled() {
    let world = world().await;
    let file = |more: &str| format!("webhooks: [{{id: ops, url: 'https://a.test', {more}}}]");
    for (more, disabled) in
        [("disabled: true", json!(true)), ("", json!(true)), ("disabled: false", Value::Null)]
    {
        apply(&world, &world.root_key, &file(more)).await.unwrap();
        assert_eq!(stored(&world, "webhook", "ops", "disabled").await, disabled, "{more}");
        let delete = pb::DeleteWebhookRequest { options: None, tenant: "acme".into(), webhook: "ops".into() };
        world.webhooks(&world.root_key).delete_webhook(delete).await.unwrap();
    }
}

#[tokio::test]
async fn deny_keeps_its_end_only_until_it_has_passed() {
    let world = world().await;
    let file = |more: &str| format!("denies: [{{id: stop, tools: a__*, subject: everyone, {more}}}]");
    let now_ms = world.memory.state().log_time.0;
    for (end_ms, is_kept) in [(now_ms + 86_400_000, true), (now_ms - 60_000, false)] {
        let end = format!("expires_at: '{}'", only1mcp_files::values::time_text(end_ms));
        apply(&world, &world.root_key, &file(&end)).await.unwrap();
        apply(&world, &world.root_key, &file("")).await.unwrap();
        assert_eq!(stored(&world, "deny", "stop", "expires_at").await.is_string(), is_kept);
    }
}

#[tokio::test]
async fn repeated_restriction_keeps_the_revision_that_its_approvals_belong_to() {
    let world = world().await;
    let set = async |tools: &str| {
        let text =
            format!("restrictions: [{{id: ask, tools: {tools}, everyone: true, require_approval: true}}]");
        put(&world, &text, "acme", &[]).await.unwrap();
        world.memory.state().restrictions.values().next().unwrap().revision
    };
    let first = set("a__*").await;
    assert_eq!(set("a__*").await, first);
    assert!(set("b__*").await > first);
}

#[tokio::test]
async fn defaults_are_not_reported_as_kept() {
    let world = world().await;
    let file = "projects: [{id: alpha}]\nwebhooks: [{id: ops, url: 'https://a.test'}]";
    apply(&world, &world.root_key, file).await.unwrap();
    let again = apply(&world, &world.root_key, file).await.unwrap();
    assert_eq!((again.unchanged, again.warnings), (2, Vec::new()));
}
