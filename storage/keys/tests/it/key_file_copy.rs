//! What an older copy of a key file opens, and what it must not.

use only1mcp_keys::{KeyFile, KeyProvider as _, KeyRing};
use only1mcp_storage::{DataDirectory, Key32};

use crate::owner;

#[tokio::test]
async fn first_copy_opens_data_after_renewals_but_no_generation() {
    let root = tempfile::tempdir().unwrap();
    let [data, path, saved] = ["data", "keys", "saved"].map(|name| root.path().join(name));
    let (directory, file) = (DataDirectory::open(data).unwrap(), KeyFile::create(&path).unwrap());
    std::fs::copy(&path, &saved).unwrap();
    let (mut ring, keys) = KeyRing::create(&directory, &file, &owner(), None, 1).await.unwrap();
    let generation = Key32::take(&mut [1; 32]);
    ring.keep_generation(&directory, &file, (1, &generation), 1).await.unwrap();
    for _ in 0..3 {
        file.renew().await.unwrap();
        ring.rewrap(&directory, &keys, &file, None, 2).await.unwrap();
    }
    let copy = KeyFile::open(&saved).unwrap();
    let opened = ring.open_available(&copy).await.unwrap();
    assert_eq!(opened.data, keys.data);
    assert_eq!(ring.locked_generations(&opened.generations), [1].into());
    assert!(ring.is_key_of(1, &generation));
    assert!(!ring.is_key_of(2, &generation) && !ring.is_key_of(1, &keys.names));
    let renewed = format!("{}.1", copy.current());
    assert!(KeyFile::remove_key(&path, &renewed).is_err(), "the file could still derive it");
    assert_eq!(KeyFile::remove_key(&path, &copy.current()).unwrap().source_of(&copy.current()), None);
    assert_eq!(KeyFile::remove_key(&path, &renewed).unwrap().source_of(&renewed), None);

    ring.rewrap(&directory, &keys, &KeyFile::add_key(&path).unwrap(), None, 3).await.unwrap();
    assert!(ring.open_available(&copy).await.is_err(), "an added key is independent");
}

#[tokio::test]
async fn destroyed_key_that_a_copy_brings_back_is_destroyed_again() {
    let root = tempfile::tempdir().unwrap();
    let [path, saved] = ["keys", "saved"].map(|name| root.path().join(name));
    let (file, key) = (KeyFile::create(&path).unwrap(), Key32::take(&mut [1; 32]));
    let node = async |name: &str| {
        let directory = DataDirectory::open(root.path().join(name)).unwrap();
        let (mut ring, _) = KeyRing::create(&directory, &file, &owner(), None, 1).await.unwrap();
        ring.keep_generation(&directory, &file, (1, &key), 1).await.unwrap();
        (directory, ring)
    };
    let ((directory, mut ring), (_, neighbor)) = (node("one").await, node("two").await);
    let old_ring = ring.clone();
    std::fs::copy(&path, &saved).unwrap();
    ring.keep_generation(&directory, &file, (2, &key), 2).await.unwrap();
    ring.forget_generations(&directory, &file, 2).await.unwrap();

    let copy = KeyFile::open(&saved).unwrap();
    ring.destroy_orphaned_keys(&copy, ring.list_dedicated_keys(&copy).await.unwrap()).await.unwrap();
    assert!(old_ring.open_available(&copy).await.unwrap().generations.is_empty());
    neighbor.open(&copy).await.unwrap();
}
