//! What every provider must do, and migration between each pair of them.

use std::path::Path;

use only1mcp_domain::ids::TenantId;
use only1mcp_keys::{
    KeyContext, KeyError, KeyFile, KeyProvider, KeyRing, KeysConfig, ProviderKind, Purpose, TenantKeys,
    source,
};
use only1mcp_keys_test_support::moto::{Moto, REGION};
use only1mcp_keys_test_support::softhsm;
use only1mcp_keys_test_support::vault_server::Vault;
use only1mcp_storage::{DataDirectory, Key32};
use serde_json::{Value, json};

use crate::pkcs11::in_process_with_token;
use crate::{config, context, other_contexts, owner, service};

async fn wraps_and_rotates(provider: &dyn KeyProvider) {
    let (context, made) = (context(), provider.generate(&context()).await.unwrap());
    assert_eq!(made.wrapped.provider, provider.kind());
    assert_ne!(provider.generate(&context).await.unwrap().plain, made.plain);
    assert_ne!(provider.wrap(&made.plain, &context).await.unwrap().bytes, made.wrapped.bytes);
    let mut changed = made.wrapped.clone();
    let byte = changed.bytes.iter_mut().nth_back(8).unwrap();
    *byte = if *byte == b'A' { b'B' } else { b'A' };
    let misplaced = other_contexts().into_iter().map(|other| (&made.wrapped, other));
    for (wrapped, context) in misplaced.chain([(&changed, context.clone())]) {
        let result = provider.unwrap(wrapped, &context).await;
        assert!(matches!(result, Err(KeyError::Wrong { .. })), "{:?}: {result:?}", provider.kind());
    }
    provider.renew().await.unwrap();
    let renewed = provider.wrap(&made.plain, &context).await.unwrap();
    assert_eq!(renewed.key == made.wrapped.key, provider.kind() == ProviderKind::AwsKms);
    for wrapped in [&made.wrapped, &renewed] {
        assert!(matches!(provider.destroy(&wrapped.key).await, Err(KeyError::Refused { .. })));
        assert_eq!(provider.unwrap(wrapped, &context).await.unwrap(), made.plain);
    }
}

/// The two rings have the same cluster name, node name and key id.
async fn erases_only_its_own(provider: &dyn KeyProvider) {
    let (plain, mut made) = (Key32::take(&mut [5; 32]), Vec::new());
    for ring in [[1; 16], [2; 16]] {
        let context = KeyContext { ring, purpose: Purpose::Generation, ..context() };
        let key = provider.make_dedicated_key(&context).await.unwrap().unwrap();
        let wrapped = provider.wrap_under(&key, &plain, &context).await.unwrap();
        let listed = provider.list_dedicated_keys(ring).await.unwrap();
        assert_eq!(Vec::from_iter(listed.iter().map(|one| (&one.key, one.id))), [(&wrapped.key, context.id)]);
        made.push((wrapped, context));
    }
    let ((erased, context), (kept, other)) = (&made[0], &made[1]);
    assert!(!provider.is_gone(&erased.key).await.unwrap());
    let until_ms = provider.destroy(&erased.key).await.unwrap();
    provider.destroy(&erased.key).await.unwrap();
    assert_eq!(until_ms > 0, provider.kind() == ProviderKind::AwsKms);
    // Unlike KMS, moto goes on using a key whose deletion is pending.
    if until_ms == 0 {
        assert!(matches!(provider.unwrap(erased, context).await, Err(KeyError::Refused { .. })));
        assert!(provider.wrap_under(&erased.key, &plain, context).await.is_err());
    }
    assert!(provider.is_gone(&erased.key).await.unwrap());
    assert!(provider.list_dedicated_keys(context.ring).await.unwrap().is_empty());
    assert_eq!(provider.unwrap(kept, other).await.unwrap(), plain);
}

/// A section `keys:`, and the name of a key for tenants.
type Setup = (Value, String);

async fn migrates(from: &Setup, to: &Setup) {
    let files = tempfile::tempdir().unwrap();
    let (directory, previous) =
        (DataDirectory::open(files.path().join("data")).unwrap(), files.path().join("old"));
    std::fs::write(&previous, json!({"keys": from.0}).to_string()).unwrap();
    let (before, after) = (config(&from.0), config(&to.0));
    let during = KeysConfig { previous: Some(previous), ..after.clone() };
    let (old, new) = (source(&before).await.unwrap().unwrap(), source(&after).await.unwrap().unwrap());
    let (mut ring, keys) = KeyRing::create(&directory, &*old.provider, &owner(), None, 1).await.unwrap();

    let (opened, fallback) = ring.open_or_previous(&new, &during).await.unwrap();
    let backup = ring.rewrapped(&opened, &new, 2).await.unwrap();
    assert!(fallback.is_some() && backup.has_same_keys(&ring));
    assert_eq!(backup.open(&*new.provider).await.unwrap().data, keys.data);

    let generation = Key32::take(&mut [6; 32]);
    ring.keep_generation(&directory, &*old.provider, (1, &generation), 2).await.unwrap();
    assert!(ring.migrate(&directory, &new, &after, 3).await.is_err());
    for _ in 0..2 {
        assert_eq!(ring.migrate(&directory, &new, &during, 3).await.unwrap(), [""; 0]);
    }
    let opened = KeyRing::read(&directory).unwrap().unwrap().open(&*new.provider).await.unwrap();
    assert_eq!((&opened.data, &opened.generations[&1]), (&keys.data, &generation));
    if matches!(new.provider.kind(), ProviderKind::Vault | ProviderKind::Pkcs11) {
        let lost = ring.uses().into_keys().find(|key| key.contains("-own-")).unwrap();
        new.provider.destroy(&lost).await.unwrap();
        assert!(ring.open_available(&*new.provider).await.unwrap().generations.is_empty());
        ring.keep_generation(&directory, &*new.provider, (1, &generation), 4).await.unwrap();
        assert_eq!(ring.open(&*new.provider).await.unwrap().generations[&1], generation);
    }
    ring.forget_generations(&directory, &*new.provider, 2).await.unwrap();
    for provider in [&old.provider, &new.provider] {
        provider.reload().unwrap();
        assert_eq!(ring.list_dedicated_keys(&**provider).await.unwrap(), []);
    }

    let acme = TenantId::new("acme").unwrap();
    let (plain, wrapped) = TenantKeys::of(&before).await.unwrap().make(&acme, &from.1).await.unwrap();
    let (during, after) = (TenantKeys::of(&during).await.unwrap(), TenantKeys::of(&after).await.unwrap());
    assert!(after.open(&acme, &wrapped).await.is_err());
    assert_eq!(during.open(&acme, &wrapped).await.unwrap(), plain);
    let moved = during.wrap(&acme, (wrapped.id, &plain), &to.1).await.unwrap();
    assert_eq!(after.open(&acme, &moved).await.unwrap(), plain);
    assert!(during.needs_previous(&acme, &wrapped).await && !during.needs_previous(&acme, &moved).await);
    assert!(during.check_renewable(&acme, &wrapped).await.unwrap_err().to_string().contains("another name"));
    during.check_renewable(&acme, &moved).await.unwrap();
    assert_eq!(after.renewed(&acme, &moved).await.unwrap().bytes, moved.bytes);
}

async fn check(setups: &[Setup]) {
    for from in setups {
        let provider = source(&config(&from.0)).await.unwrap().unwrap().provider;
        wraps_and_rotates(&*provider).await;
        erases_only_its_own(&*provider).await;
        for to in setups.iter().filter(|to| *to != from) {
            Box::pin(migrates(from, to)).await;
        }
    }
}

fn key_file(path: &Path) -> Setup {
    (json!({"file": path, "tenants": path}), KeyFile::create(path).unwrap().current())
}

#[tokio::test]
async fn repeated_migration_destroys_only_what_an_interrupted_one_left() {
    let files = tempfile::tempdir().unwrap();
    let [from, to] = ["a", "b"].map(|name| key_file(&files.path().join(name)).0);
    let (directory, previous) =
        (DataDirectory::open(files.path().join("data")).unwrap(), files.path().join("old"));
    let during = KeysConfig { previous: Some(previous.clone()), ..config(&to) };
    let old = source(&config(&from)).await.unwrap().unwrap();
    let new = source(&during).await.unwrap().unwrap();
    let (mut ring, _) = KeyRing::create(&directory, &*old.provider, &owner(), None, 1).await.unwrap();
    let generation = Key32::take(&mut [6; 32]);
    ring.keep_generation(&directory, &*old.provider, (1, &generation), 2).await.unwrap();
    let keys = ring.open(&*old.provider).await.unwrap();
    assert_eq!(ring.rewrap(&directory, &keys, &*new.provider, None, 3).await.unwrap().len(), 1);

    assert!(ring.migrate(&directory, &new, &during, 4).await.is_err());
    for section in [&from, &to] {
        std::fs::write(&previous, json!({"keys": section}).to_string()).unwrap();
        ring.migrate(&directory, &new, &during, 4).await.unwrap();
    }
    old.provider.reload().unwrap();
    new.provider.reload().unwrap();
    assert!(ring.list_dedicated_keys(&*old.provider).await.unwrap().is_empty());
    assert_eq!(ring.open(&*new.provider).await.unwrap().generations[&1], generation);
}

#[tokio::test]
async fn key_files_meet_the_contract() {
    let directory = tempfile::tempdir().unwrap();
    check(&["a", "b"].map(|name| key_file(&directory.path().join(name)))).await;
}

#[tokio::test]
async fn extended_all_providers_meet_the_contract() {
    let Some(directory) = in_process_with_token("extended_all_providers_meet_the_contract") else { return };
    let (vault, moto, token) = (Vault::start(), Moto::start().await, softhsm::keys_section(&directory));
    for key in ["only1mcp", "acme"] {
        assert!(service(&token).under(key).unwrap().create_key().await.unwrap());
    }
    let endpoint = format!("http://127.0.0.1:{}", moto.port);
    let kms = json!({"aws_kms": {"key_id": Box::pin(moto.key(REGION)).await, "region": REGION, "endpoint": endpoint}});
    let setups = [
        key_file(&directory.join("keys")),
        (kms, Box::pin(moto.key(REGION)).await),
        (vault.keys_section(), "only1mcp-tenant-acme".into()),
        (token, "acme".into()),
    ];
    check(&setups).await;

    for (section, name) in &setups[2..] {
        let (keys, acme) = (TenantKeys::of(&config(section)).await.unwrap(), TenantId::new("acme").unwrap());
        // The node's policy in Vault lets it rotate its own key.
        let (plain, old) = keys.make(&acme, service(section).key()).await.unwrap();
        service(section).renew().await.unwrap();
        let renewed = keys.renewed(&acme, &old).await.unwrap();
        assert_ne!(renewed.by, old.by, "{name}");
        assert_eq!(keys.open(&acme, &renewed).await.unwrap(), plain);
    }
}

#[tokio::test]
async fn extended_recovery_keeps_a_generation_that_only_a_policy_denies() {
    let (vault, root) = (Vault::start(), tempfile::tempdir().unwrap());
    let (provider, directory) = (service(&vault.keys_section()), DataDirectory::open(root.path()).unwrap());
    // Like recovered keys, these include no generation.
    let (mut ring, keys) = KeyRing::create(&directory, &provider, &owner(), None, 1).await.unwrap();
    ring.keep_generation(&directory, &provider, (1, &Key32::take(&mut [6; 32])), 2).await.unwrap();
    let policy = r#"
        path "transit/*" { capabilities = ["list", "read", "update"] }
        path "transit/decrypt/only1mcp-own-*" { capabilities = ["deny"] }
    "#;
    vault.root("PUT", "sys/policies/acl/only1mcp", json!({"policy": policy}));
    let error = ring.rewrap(&directory, &keys, &provider, None, 3).await.unwrap_err().to_string();
    assert!(error.contains("allow this node to use the key"), "{error}");
    assert_eq!(KeyRing::read(&directory).unwrap().unwrap().generations(), [1].into());
}

#[tokio::test]
async fn tenant_key_depends_on_previous_until_the_current_provider_opens_it() {
    let files = tempfile::tempdir().unwrap();
    let [(from, old_id), (to, new_id)] = ["a", "b"].map(|name| key_file(&files.path().join(name)));
    let (previous, acme) = (files.path().join("old"), TenantId::new("acme").unwrap());
    std::fs::write(&previous, json!({"keys": from}).to_string()).unwrap();
    let before = TenantKeys::of(&config(&from)).await.unwrap();
    let during = TenantKeys::of(&KeysConfig { previous: Some(previous), ..config(&to) }).await.unwrap();
    let (plain, old) = before.make(&acme, &old_id).await.unwrap();
    let moved = during.wrap(&acme, (old.id, &plain), &new_id).await.unwrap();
    during.open(&acme, &old).await.unwrap();
    assert!(during.may_need_previous(&old) && !before.may_need_previous(&old));
    during.open(&acme, &moved).await.unwrap();
    assert!(during.may_need_previous(&old) && !during.may_need_previous(&moved));
}
