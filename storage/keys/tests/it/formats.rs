//! Golden files of stored keys. Data with random parts cannot be written twice the same. So the stored file is opened
//! by the current code, and newly written data must have the same shape, down to the length of each text.

use std::os::unix::fs::PermissionsExt as _;
use std::path::Path;

use only1mcp_domain::ids::{Digest, PrincipalId, SubjectKeyId, TenantId};
use only1mcp_domain::model::{EncryptedSlot, SlotPart, WrappedKey};
use only1mcp_keys::{
    Inner, KeyFile, KeyRing, RecoveryKey, RecoveryPublic, generation_check, open_slot, seal_slot,
    table_context, unwrap_subject, wrap_subject,
};
use only1mcp_storage::{DataDirectory, Key32};
use only1mcp_test_support::golden::{golden, read_golden};

use crate::owner;

fn key(byte: u8) -> Key32 {
    Key32::take(&mut [byte; 32])
}

/// Replaces long quoted texts, which are random, by their lengths.
fn shape(text: &[u8]) -> String {
    let parts = std::str::from_utf8(text).unwrap().split('"').enumerate();
    let part = |(number, part): (usize, &str)| match number % 2 == 1 && part.len() >= 16 {
        true => format!("<{}>", part.len()),
        false => part.to_owned(),
    };
    parts.map(part).collect::<Vec<_>>().join("\"")
}

fn put(path: &Path, content: &[u8]) {
    std::fs::write(path, content).unwrap();
    std::fs::set_permissions(path, std::fs::Permissions::from_mode(0o600)).unwrap();
}

/// A key file and the ring wrapped by it: data keys, the key for names, and a generation's key under a dedicated key.
/// All but the last are also wrapped for a recovery key.
#[tokio::test]
async fn key_file_and_ring() {
    let (directory, beside) = (tempfile::tempdir().unwrap(), tempfile::tempdir().unwrap());
    let data = DataDirectory::open(directory.path()).unwrap();
    let path = beside.path().join("keys.json");
    let file = KeyFile::create(&path).unwrap();
    let (private, public) = RecoveryKey::generate().unwrap();
    let public = RecoveryPublic::parse(&public).unwrap();
    let recovery = Some(&public);
    let (mut ring, _) = KeyRing::create(&data, &file, &owner(), recovery, 5).await.unwrap();
    ring.rotate(&data, &file, recovery, 6).await.unwrap();
    ring.keep_generation(&data, &file, (1, &key(0x61)), 7).await.unwrap();
    let written = [std::fs::read(&path).unwrap(), ring.encode().unwrap(), private.as_bytes().to_vec()];
    let names = ["key-file.v1.json", "key-ring.v1.json", "recovery-key.v1.pem"];
    let stored = [0, 1, 2].map(|at| read_golden(names[at], &written[at]));
    // In the second form, the id of a dedicated key names its ring.
    let [newer_file, newer_ring] = [(0, "key-file.v2.json"), (1, "key-ring.v2.json")].map(|(at, name)| {
        let newer = read_golden(name, &written[at]);
        assert_eq!(shape(&written[at]), shape(&newer), "{name}");
        newer
    });
    put(&path, &newer_file);
    let file = KeyFile::open(&path).unwrap();
    assert_eq!(KeyRing::decode(&newer_ring).unwrap().list_dedicated_keys(&file).await.unwrap().len(), 1);
    // Older copies of a file depend on how renewed keys are derived.
    only1mcp_keys::KeyProvider::renew(&file).await.unwrap();
    golden("key-file-renewed.v2.json", &std::fs::read(&path).unwrap());

    put(&path, &stored[0]);
    let ring = KeyRing::decode(&stored[1]).unwrap();
    assert_eq!(ring.encode().unwrap(), stored[1]);
    let opened = ring.open(&KeyFile::open(&path).unwrap()).await.unwrap();
    assert_eq!((opened.current, opened.data.len()), (3, 2));
    assert_eq!(opened.generations[&1], key(0x61));
    let recovery = RecoveryKey::parse(std::str::from_utf8(&stored[2]).unwrap()).unwrap();
    let recovered = ring.recover(&recovery).unwrap();
    assert_eq!((recovered.data, recovered.names), (opened.data, opened.names));
}

/// A person's key, wrapped by a generation's key, and data encrypted under it.
#[test]
fn person() {
    let (tenant, ann) = (TenantId::new("acme").unwrap(), PrincipalId::new("ann@example.com").unwrap());
    let (id, whose) = (SubjectKeyId([9; 16]), (&tenant, &ann));
    // The second key belongs to a tenant whose data stays in a region.
    for (name, of_tenant) in [("person-key.v1.hex", None), ("person-key-regional.v1.hex", Some(key(0x63)))] {
        let inner = Inner::new(of_tenant.as_ref(), whose, (id, &key(0x62))).unwrap();
        let written = wrap_subject((3, &key(0x61)), whose, (id, &inner)).unwrap().bytes;
        let bytes = read_golden(name, &written);
        assert_eq!((bytes.len(), bytes[0]), (written.len(), written[0]), "{name}");
        let wrapped = WrappedKey { id, generation: 3, bytes };
        let inner = unwrap_subject(&key(0x61), whose, &wrapped).unwrap();
        assert_eq!(inner.open(of_tenant.as_ref(), whose, id).unwrap(), key(0x62), "{name}");
    }

    let fields = [("ip_address", "10.1.2.3"), ("user_agent", "agent/1")];
    let slot = seal_slot((id, &key(0x62)), SlotPart::Context, &fields).unwrap();
    let written = [slot.commitment.0.as_slice(), &slot.ciphertext].concat();
    let stored = read_golden("person-slot.v1.hex", &written);
    assert_eq!(stored.len(), written.len());
    let (commitment, ciphertext) = stored.split_first_chunk::<32>().unwrap();
    let slot = EncryptedSlot { key: id, commitment: Digest(*commitment), ciphertext: ciphertext.to_vec() };
    let opened = open_slot(&key(0x62), SlotPart::Context, &slot).unwrap();
    assert_eq!(opened, fields.map(|(name, value)| (name.to_owned(), value.to_owned())));
}

/// The contexts that keys are bound to, and the check value of a generation's key.
#[test]
fn contexts() {
    golden("context.v1.hex", &crate::context().bytes());
    golden("context-key-table.v1.hex", &table_context(3).bytes());
    golden("generation-check.v1.hex", &generation_check(&key(0x61)).0);
}
