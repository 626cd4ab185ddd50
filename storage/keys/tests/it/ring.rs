//! Tests of the key ring: creating, opening, rotating and wrapping again, and what it refuses.

use std::collections::BTreeSet;
use std::sync::Arc;

use only1mcp_keys::{
    KeyError, KeyFile, KeyProvider as _, KeyRing, RecoveryKey, RecoveryPublic, RingError, Source, open,
};
use only1mcp_storage::{DataDirectory, EncryptionKeys, Key32};

use crate::owner;

fn same(left: &EncryptionKeys, right: &EncryptionKeys) -> bool {
    (left.ring, left.current, &left.names, &left.data)
        == (right.ring, right.current, &right.names, &right.data)
}

#[tokio::test]
async fn ring_can_be_reopened_rotated_and_rewrapped() {
    let (directory, keys) = (tempfile::tempdir().unwrap(), tempfile::tempdir().unwrap());
    let directory = DataDirectory::open(directory.path()).unwrap();
    let path = keys.path().join("keys.json");
    let file = KeyFile::create(&path).unwrap();
    assert!(KeyRing::read(&directory).unwrap().is_none());
    let (_, first) = KeyRing::create(&directory, &file, &owner(), None, 5).await.unwrap();
    let mut ring = KeyRing::read(&directory).unwrap().unwrap();
    assert!(same(&ring.open(&file).await.unwrap(), &first));
    assert_eq!((ring.current(), ring.current_created_ms()), (1, 5));
    let (id, key) = ring.rotate(&directory, &file, None, 9).await.unwrap();
    assert_eq!((ring.current(), ring.current_created_ms()), (id, 9));
    let mut ring = KeyRing::read(&directory).unwrap().unwrap();
    let second = ring.open(&file).await.unwrap();
    assert_eq!((second.current, second.data.len()), (id, 2));
    assert_eq!(second.data[&id], key);
    assert_eq!(second.data[&1], first.data[&1], "what was sealed before still opens");
    assert_eq!(second.names, first.names, "names stay the same");
    let kept = keys.path().join("kept.json");
    std::fs::copy(&path, &kept).unwrap();
    let newer = KeyFile::add_key(&path).unwrap();
    ring.rewrap(&directory, &second, &newer, None, 7).await.unwrap();
    let ring = KeyRing::read(&directory).unwrap().unwrap();
    assert!(same(&ring.open(&newer).await.unwrap(), &second));
    assert!(ring.data_keys().iter().all(|(_, key, _)| *key == newer.current()));
    let lacks = ring.open(&KeyFile::open(&kept).unwrap()).await.unwrap_err();
    assert!(
        matches!(lacks, RingError::Lacks { .. }) && lacks.is_temporary(),
        "the old file lacks the new key"
    );
    let (message, wraps) = (lacks.to_string(), "which wraps data key 1, the key for names, data key 3");
    assert!(message.contains(&newer.current()) && message.contains(wraps), "{message}");
}

/// Stored keys are wrapped and bound to their entry. Swapped keys, and keys of another ring, cannot be opened.
#[tokio::test]
async fn entries_open_only_in_their_place() {
    let (directory, keys) = (tempfile::tempdir().unwrap(), tempfile::tempdir().unwrap());
    let directory = DataDirectory::open(directory.path()).unwrap();
    let file = KeyFile::create(&keys.path().join("keys.json")).unwrap();
    let (mut ring, plain) = KeyRing::create(&directory, &file, &owner(), None, 5).await.unwrap();
    ring.rotate(&directory, &file, None, 6).await.unwrap();
    let text = String::from_utf8(directory.key_ring().unwrap().unwrap()).unwrap();
    for key in plain.data.values().chain([&plain.names]) {
        use base64::Engine as _;
        let shown = base64::engine::general_purpose::STANDARD.encode(key.bytes());
        assert!(!text.contains(&shown[..40]), "a key lies in the clear");
        let bytes = text.as_bytes();
        assert!(!bytes.windows(32).any(|window| window == key.bytes()));
    }
    let mut json: serde_json::Value = serde_json::from_str(&text).unwrap();
    let good = json.clone();
    let put = |json: &serde_json::Value| directory.write_key_ring(json.to_string().as_bytes()).unwrap();
    for (field, value) in [
        ("node", "node-2".into()),
        ("cluster", "d".into()),
        ("ring", "ab".repeat(16).into()),
        ("current", 2.into()),
    ] {
        let value: serde_json::Value = value;
        json[field] = value;
        put(&json);
        let opened = KeyRing::read(&directory).unwrap().unwrap().open(&file).await;
        assert!(opened.is_err(), "{field}");
        json = good.clone();
    }
    for field in ["wrapped", "check"] {
        let first = json["keys"][0][field].clone();
        json["keys"][0][field] = json["keys"][2][field].clone();
        json["keys"][2][field] = first;
        put(&json);
        let opened = KeyRing::read(&directory).unwrap().unwrap().open(&file).await;
        assert!(matches!(opened, Err(RingError::Key(_))), "{field}: {opened:?}");
        json = good.clone();
    }
    put(&serde_json::json!({}));
    assert!(matches!(KeyRing::read(&directory), Err(RingError::Damaged { .. })));
    put(&good);
    KeyRing::read(&directory).unwrap().unwrap().open(&file).await.unwrap();
}

#[tokio::test]
async fn recovery_key_opens_a_ring_without_its_provider() {
    let (directory, keys) = (tempfile::tempdir().unwrap(), tempfile::tempdir().unwrap());
    let directory = DataDirectory::open(directory.path()).unwrap();
    let file = KeyFile::create(&keys.path().join("keys.json")).unwrap();
    let (private, public) = RecoveryKey::generate().unwrap();
    let public = RecoveryPublic::parse(&public).unwrap();
    let (mut ring, _) = KeyRing::create(&directory, &file, &owner(), Some(&public), 5).await.unwrap();
    ring.rotate(&directory, &file, Some(&public), 6).await.unwrap();
    ring.keep_generation(&directory, &file, (1, &Key32::take(&mut [1; 32])), 6).await.unwrap();
    let before = ring.open(&file).await.unwrap();
    let key = RecoveryKey::parse(&private).unwrap();
    let recovered = ring.recover(&key).unwrap();
    assert!(same(&recovered, &before));
    assert_eq!((before.generations.len(), recovered.generations.len()), (1, 0), "it opens no generation");
    let other = KeyFile::create(&keys.path().join("other.json")).unwrap();
    let left = ring.rewrap(&directory, &recovered, &other, None, 7).await.unwrap();
    let ring = KeyRing::read(&directory).unwrap().unwrap();
    assert!(same(&ring.open(&other).await.unwrap(), &before));
    assert!(ring.recover(&key).is_err(), "it was wrapped anew without one");
    assert!(ring.generations().is_empty() && left.len() == 1, "what nothing opens is gone: {left:?}");
}

/// If the provider is still available, its generations stay.
#[tokio::test]
async fn recovery_keeps_generations_that_the_provider_opens() {
    let (directory, keys) = (tempfile::tempdir().unwrap(), tempfile::tempdir().unwrap());
    let directory = DataDirectory::open(directory.path()).unwrap();
    let file = KeyFile::create(&keys.path().join("keys.json")).unwrap();
    let (private, public) = RecoveryKey::generate().unwrap();
    let public = RecoveryPublic::parse(&public).unwrap();
    let (mut ring, _) = KeyRing::create(&directory, &file, &owner(), Some(&public), 5).await.unwrap();
    ring.keep_generation(&directory, &file, (1, &Key32::take(&mut [1; 32])), 6).await.unwrap();
    let recovered = ring.recover(&RecoveryKey::parse(&private).unwrap()).unwrap();
    ring.rewrap(&directory, &recovered, &file, Some(&public), 7).await.unwrap();
    assert_eq!(ring.open(&file).await.unwrap().generations, [(1, Key32::take(&mut [1; 32]))].into());
}

/// Returns for each stored key its purpose, and whether it is wrapped for the recovery key.
fn recoverable(directory: &DataDirectory) -> Vec<(String, bool)> {
    let json: serde_json::Value = serde_json::from_slice(&directory.key_ring().unwrap().unwrap()).unwrap();
    let keys = json["keys"].as_array().unwrap();
    keys.iter().map(|key| (key["purpose"].as_str().unwrap().into(), key["recovery"].is_string())).collect()
}

/// The recovery key outlives generations. With an old copy of the ring it could otherwise decrypt the data of erased
/// persons.
#[tokio::test]
async fn generations_are_never_wrapped_for_the_recovery_key() {
    let (directory, keys) = (tempfile::tempdir().unwrap(), tempfile::tempdir().unwrap());
    let directory = DataDirectory::open(directory.path()).unwrap();
    let file = KeyFile::create(&keys.path().join("keys.json")).unwrap();
    let (_, public) = RecoveryKey::generate().unwrap();
    let public = RecoveryPublic::parse(&public).unwrap();
    let (mut ring, _) = KeyRing::create(&directory, &file, &owner(), Some(&public), 5).await.unwrap();
    ring.keep_generation(&directory, &file, (1, &Key32::take(&mut [1; 32])), 6).await.unwrap();
    let right: Vec<(String, bool)> =
        [("data", true), ("names", true), ("generation", false)].map(|(name, is)| (name.into(), is)).into();
    assert_eq!(recoverable(&directory), right);
    let opened = ring.open(&file).await.unwrap();
    ring.rewrap(&directory, &opened, &file, Some(&public), 7).await.unwrap();
    assert_eq!(recoverable(&directory), right);
    // This is how an older version left the ring.
    let mut json: serde_json::Value =
        serde_json::from_slice(&directory.key_ring().unwrap().unwrap()).unwrap();
    json["keys"][2]["recovery"] = json["keys"][0]["recovery"].clone();
    let older = json.to_string();
    for at_start in [true, false] {
        directory.write_key_ring(older.as_bytes()).unwrap();
        let mut ring = KeyRing::read(&directory).unwrap().unwrap();
        if at_start {
            assert!(ring.wrap_for_recovery(&directory, &opened, None).unwrap());
        } else {
            ring.drop_data_keys(&directory, &BTreeSet::new()).unwrap();
        }
        assert_eq!(recoverable(&directory), right);
        assert!(!ring.wrap_for_recovery(&directory, &opened, Some(&public)).unwrap());
    }
}

/// `recovery:` is configured for a directory that already has keys.
#[tokio::test]
async fn later_recovery_key_covers_existing_keys_after_restart() {
    let (directory, keys) = (tempfile::tempdir().unwrap(), tempfile::tempdir().unwrap());
    let directory = DataDirectory::open(directory.path()).unwrap();
    let provider = Arc::new(KeyFile::create(&keys.path().join("keys.json")).unwrap());
    let without = Source { provider: provider.clone(), recovery: None };
    let mut ring = open(&directory, &without, &owner(), 5).await.unwrap().ring;
    ring.rotate(&directory, provider.as_ref(), None, 6).await.unwrap();
    let (private, public) = RecoveryKey::generate().unwrap();
    let recovery = Some(Arc::new(RecoveryPublic::parse(&public).unwrap()));
    ring.rotate(&directory, provider.as_ref(), recovery.as_deref(), 7).await.unwrap();
    let key = RecoveryKey::parse(&private).unwrap();
    assert!(ring.recover(&key).is_err());
    open(&directory, &Source { provider: provider.clone(), recovery }, &owner(), 8).await.unwrap();
    let ring = KeyRing::read(&directory).unwrap().unwrap();
    assert!(same(&ring.recover(&key).unwrap(), &ring.open(provider.as_ref()).await.unwrap()));
    // The wrapped keys stay while the configuration names no recovery key.
    open(&directory, &without, &owner(), 9).await.unwrap();
    assert!(KeyRing::read(&directory).unwrap().unwrap().recover(&key).is_ok());
}

/// A generation's key is wrapped only by a dedicated key in the same file, which is destroyed with it.
#[tokio::test]
async fn dedicated_key_is_destroyed_with_its_generation() {
    let (directory, keys) = (tempfile::tempdir().unwrap(), tempfile::tempdir().unwrap());
    let directory = DataDirectory::open(directory.path()).unwrap();
    let path = keys.path().join("keys.json");
    let file = KeyFile::create(&path).unwrap();
    let (mut ring, _) = KeyRing::create(&directory, &file, &owner(), None, 5).await.unwrap();
    let key = |byte: u8| Key32::take(&mut [byte; 32]);
    ring.keep_generation(&directory, &file, (1, &key(1)), 6).await.unwrap();
    ring.keep_generation(&directory, &file, (2, &key(9)), 7).await.unwrap();
    let replaced = file.ids();
    ring.keep_generation(&directory, &file, (2, &key(2)), 8).await.unwrap();
    assert_eq!((replaced.len(), file.ids().len()), (3, 3), "what wrapped the one that was replaced is gone");
    assert_ne!(replaced, file.ids());
    let stolen_ring = directory.key_ring().unwrap().unwrap();
    let uses = ring.uses();
    assert_eq!((uses.len(), uses[&file.current()].len()), (3, 2), "{uses:?}");
    // Only dedicated keys can be destroyed.
    assert!(matches!(file.destroy(&file.current()).await, Err(KeyError::Refused { .. })));
    ring.forget_generations(&directory, &file, 2).await.unwrap();
    assert_eq!((file.ids().len(), ring.destroyed_at_ms()), (2, 0));
    assert_eq!(ring.open(&file).await.unwrap().generations, [(2, key(2))].into());
    // An older copy of the ring cannot be opened with the current key file.
    let stolen = KeyRing::decode(&stolen_ring).unwrap().open(&KeyFile::open(&path).unwrap()).await;
    let message = stolen.unwrap_err().to_string();
    assert!(message.contains("generation 1") && !message.contains("data key"), "{message}");
    // Wrapping again keeps the dedicated key.
    let newer = KeyFile::add_key(&path).unwrap();
    let opened = ring.open(&newer).await.unwrap();
    let left = ring.rewrap(&directory, &opened, &newer, None, 9).await.unwrap();
    assert!(left.is_empty() && ring.uses().len() == 2, "{:?}", ring.uses());
    // If the key file cannot be changed, for example because it is mounted, the generation is stored nevertheless.
    let other = KeyFile::create(&keys.path().join("other.json")).unwrap();
    let left = ring.rewrap(&directory, &opened, &other, None, 9).await.unwrap();
    assert_eq!((left.len(), ring.uses().len()), (1, 2), "{:?}", ring.uses());
    std::fs::remove_file(keys.path().join("other.json")).unwrap();
    ring.keep_generation(&directory, &other, (3, &key(3)), 10).await.unwrap();
    assert_eq!(ring.uses()[&other.current()].len(), 3);
    ring.forget_generations(&directory, &other, 2).await.unwrap();
    assert_eq!(ring.open(&other).await.unwrap().generations.len(), 2);
}

/// The current data key is never dropped.
#[tokio::test]
async fn only_unused_data_keys_are_dropped() {
    let (directory, keys) = (tempfile::tempdir().unwrap(), tempfile::tempdir().unwrap());
    let directory = DataDirectory::open(directory.path()).unwrap();
    let file = KeyFile::create(&keys.path().join("keys.json")).unwrap();
    let (mut ring, _) = KeyRing::create(&directory, &file, &owner(), None, 5).await.unwrap();
    let (second, _) = ring.rotate(&directory, &file, None, 6).await.unwrap();
    assert!(ring.drop_data_keys(&directory, &[1, second].into()).is_err());
    assert_eq!(KeyRing::read(&directory).unwrap().unwrap().data_keys().len(), 2);
    ring.drop_data_keys(&directory, &[1, 2].into()).unwrap();
    let ring = KeyRing::read(&directory).unwrap().unwrap();
    assert_eq!(ring.data_keys().iter().map(|(id, _, _)| *id).collect::<Vec<_>>(), [second]);
    ring.open(&file).await.expect("the key for names is no data key");
}

/// A generation's key can be opened only as that generation, in that ring, and complete.
#[tokio::test]
async fn generations_open_only_in_their_place() {
    let (directory, keys) = (tempfile::tempdir().unwrap(), tempfile::tempdir().unwrap());
    let directory = DataDirectory::open(directory.path()).unwrap();
    let file = KeyFile::create(&keys.path().join("keys.json")).unwrap();
    let (mut ring, _) = KeyRing::create(&directory, &file, &owner(), None, 5).await.unwrap();
    for generation in [1, 2] {
        let key = Key32::take(&mut [generation as u8; 32]);
        ring.keep_generation(&directory, &file, (generation, &key), 6).await.unwrap();
    }
    let good: serde_json::Value = serde_json::from_slice(&directory.key_ring().unwrap().unwrap()).unwrap();
    let opens = async |json: &serde_json::Value| {
        KeyRing::decode(json.to_string().as_bytes()).unwrap().open(&file).await.is_ok()
    };
    assert!(opens(&good).await);
    for fields in [&["wrapped"][..], &["wrapped", "key"], &["wrapped", "key", "check"]] {
        let mut json = good.clone();
        for field in fields {
            let (first, second) = (json["keys"][2][field].clone(), json["keys"][3][field].clone());
            (json["keys"][2][field], json["keys"][3][field]) = (second, first);
        }
        assert!(!opens(&json).await, "swapped: {fields:?}");
    }
    // A replaced key is put back in place of the new one.
    let key = Key32::take(&mut [9; 32]);
    ring.keep_generation(&directory, &file, (2, &key), 7).await.unwrap();
    let mut json: serde_json::Value =
        serde_json::from_slice(&directory.key_ring().unwrap().unwrap()).unwrap();
    json["keys"][3]["wrapped"] = good["keys"][3]["wrapped"].clone();
    assert!(!opens(&json).await, "replayed");
    let mut json = good.clone();
    json["keys"][2]["wrapped"] = json["keys"][2]["wrapped"].as_str().unwrap()[..40].into();
    assert!(!opens(&json).await, "cut off");
}
