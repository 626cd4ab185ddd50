//! Tests of the data directory: its lock, and its small files that are replaced as a whole.

use only1mcp_storage::{DataDirectory, StorageError, free_bytes};

use crate::support::is_corrupt;

#[test]
fn directory_admits_one_process() {
    let root = tempfile::tempdir().unwrap();
    let path = root.path().join("a/b");
    let directory = DataDirectory::open(&path).unwrap();
    assert!(matches!(DataDirectory::open(&path), Err(StorageError::Locked { .. })));
    for part in [directory.log(), directory.state(), directory.journal()] {
        assert!(part.is_dir());
    }
    drop(directory);
    DataDirectory::open(&path).unwrap();
}

#[test]
fn node_id_and_identity_survive_and_rot_is_noticed() {
    let root = tempfile::tempdir().unwrap();
    let directory = DataDirectory::open(root.path()).unwrap();
    assert_eq!(directory.node_id().unwrap(), None);
    assert_eq!(directory.identity().unwrap(), None);
    directory.write_node_id(u64::MAX).unwrap();
    directory.write_identity(b"\n\0bytes\xff").unwrap();
    directory.write_identity(b"\n\0other\xff").unwrap();
    drop(directory);
    let directory = DataDirectory::open(root.path()).unwrap();
    assert_eq!(directory.node_id().unwrap(), Some(u64::MAX));
    assert_eq!(directory.identity().unwrap(), Some(b"\n\0other\xff".to_vec()));
    for name in ["node-id", "identity"] {
        let path = root.path().join(name);
        let good = std::fs::read(&path).unwrap();
        for bit in 0..good.len() * 8 {
            let mut bad = good.clone();
            bad[bit / 8] ^= 1 << (bit % 8);
            std::fs::write(&path, bad).unwrap();
            let noticed = match name {
                "node-id" => directory.node_id().is_err(),
                _ => directory.identity().is_err(),
            };
            // The checksum is hexadecimal, so upper and lower case are equivalent.
            let case = good[bit / 8].is_ascii_alphabetic() && bit % 8 == 5;
            assert!(noticed || case, "bit {bit} of {name}");
        }
        std::fs::write(&path, &good[..good.len() - 1]).unwrap();
    }
    assert!(is_corrupt(&directory.node_id()) && is_corrupt(&directory.identity()));
}

#[test]
fn other_format_version_is_refused() {
    let root = tempfile::tempdir().unwrap();
    drop(DataDirectory::open(root.path()).unwrap());
    std::fs::write(root.path().join("format"), "only1mcp data 2 00000000\n").unwrap();
    assert!(matches!(
        DataDirectory::open(root.path()),
        Err(StorageError::Version { found: 2, known: 1, .. })
    ));
}

#[test]
fn free_space_is_returned() {
    let root = tempfile::tempdir().unwrap();
    assert!(free_bytes(root.path()).unwrap() > 0);
    assert!(free_bytes(&root.path().join("missing")).is_err());
}
