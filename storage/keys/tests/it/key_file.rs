//! Tests of the key file: its permissions, and what it unwraps.

use std::fs::Permissions;
use std::os::unix::fs::PermissionsExt as _;

use only1mcp_keys::{KeyError, KeyFile, KeyProvider as _, NewKey, Wrapped};

use crate::{context, other_contexts};

#[tokio::test]
async fn key_opens_only_for_its_context() {
    let directory = tempfile::tempdir().unwrap();
    let keys = KeyFile::create(&directory.path().join("keys.json")).unwrap();
    let NewKey { plain, wrapped } = keys.generate(&context()).await.unwrap();
    assert_eq!(keys.unwrap(&wrapped, &context()).await.unwrap(), plain);
    for other in other_contexts() {
        assert!(matches!(keys.unwrap(&wrapped, &other).await, Err(KeyError::Wrong { .. })), "{other:?}");
    }
    for bit in 0..wrapped.bytes.len() * 8 {
        let mut bytes = wrapped.bytes.clone();
        bytes[bit / 8] ^= 1 << (bit % 8);
        let bad = Wrapped { bytes, ..wrapped.clone() };
        assert!(matches!(keys.unwrap(&bad, &context()).await, Err(KeyError::Wrong { .. })), "bit {bit}");
    }
    for length in 0..wrapped.bytes.len() {
        let bad = Wrapped { bytes: wrapped.bytes[..length].to_vec(), ..wrapped.clone() };
        assert!(keys.unwrap(&bad, &context()).await.is_err(), "cut at {length}");
    }
    let again = keys.generate(&context()).await.unwrap();
    assert_ne!(again.plain, plain, "each key is another");
    assert_ne!(again.wrapped.bytes[1..33], wrapped.bytes[1..33], "each has a salt of its own");
}

#[tokio::test]
async fn new_key_wraps_and_the_old_one_still_unwraps() {
    let directory = tempfile::tempdir().unwrap();
    let path = directory.path().join("keys.json");
    let old = KeyFile::create(&path).unwrap();
    let made = old.generate(&context()).await.unwrap();
    let new = KeyFile::add_key(&path).unwrap();
    assert_ne!(new.current(), old.current());
    assert_eq!(KeyFile::open(&path).unwrap().current(), new.current());
    assert_eq!(new.unwrap(&made.wrapped, &context()).await.unwrap(), made.plain);
    let wrapped = new.wrap(&made.plain, &context()).await.unwrap();
    assert_eq!(wrapped.key, new.current());
    assert_eq!(old.unwrap(&wrapped, &context()).await.unwrap(), made.plain, "it reads the file again");
    let other = KeyFile::create(&directory.path().join("other.json")).unwrap();
    let refused = other.unwrap(&wrapped, &context()).await;
    assert!(matches!(refused, Err(KeyError::Refused { .. })), "it does not know that key");
}

#[test]
fn readable_or_invalid_key_file_is_refused() {
    let directory = tempfile::tempdir().unwrap();
    let path = directory.path().join("keys.json");
    KeyFile::create(&path).unwrap();
    let mode = std::fs::metadata(&path).unwrap().permissions().mode();
    assert_eq!(mode & 0o777, 0o600);
    assert!(KeyFile::create(&path).is_err(), "an existing file is not overwritten");
    for mode in [0o640, 0o604, 0o620, 0o602, 0o610, 0o601, 0o777] {
        std::fs::set_permissions(&path, Permissions::from_mode(mode)).unwrap();
        let refused = KeyFile::open(&path).unwrap_err().to_string();
        assert!(refused.contains("chmod 600"), "{mode:o}: {refused}");
    }
    std::fs::set_permissions(&path, Permissions::from_mode(0o400)).unwrap();
    KeyFile::open(&path).unwrap();
    std::fs::set_permissions(&path, Permissions::from_mode(0o600)).unwrap();
    let good = std::fs::read_to_string(&path).unwrap();
    let key = good.split('"').find(|word| word.len() == 44).unwrap();
    let bad = [
        String::new(),
        "{}".to_owned(),
        good.replace("\"format\": 1", "\"format\": 2"),
        good.replace(key, "c2hvcnQ="),
        good.replace("current", "currant"),
        good.replacen(&good.split('"').nth(5).unwrap().to_owned(), "another", 1),
    ];
    for text in bad {
        std::fs::write(&path, &text).unwrap();
        let error = KeyFile::open(&path).unwrap_err();
        assert!(matches!(error, KeyError::File { .. }), "{text}");
        assert!(!format!("{error:?} {error}").contains(key), "the error contains the key: {error}");
    }
    assert!(KeyFile::open(&directory.path().join("none")).is_err());
    assert!(KeyFile::open(directory.path()).is_err());
}

#[test]
fn key_file_is_read_in_any_utf8_form() {
    let directory = tempfile::tempdir().unwrap();
    let path = directory.path().join("keys.json");
    let current = KeyFile::create(&path).unwrap().current();
    let windows = std::fs::read_to_string(&path).unwrap().replace('\n', "\r\n");
    std::fs::write(&path, format!("\u{feff}{windows}")).unwrap();
    assert_eq!(KeyFile::open(&path).unwrap().current(), current);
    std::fs::write(&path, windows.encode_utf16().flat_map(u16::to_le_bytes).collect::<Vec<u8>>()).unwrap();
    assert!(KeyFile::open(&path).unwrap_err().to_string().contains("save it as UTF-8"));
}

#[test]
fn empty_key_file_is_replaced_by_create() {
    let directory = tempfile::tempdir().unwrap();
    let path = directory.path().join("keys.json");
    std::fs::write(&path, "").unwrap();
    let made = KeyFile::create(&path).unwrap().current();
    assert_eq!(KeyFile::open(&path).unwrap().current(), made);
}

/// Only root can create a file owned by another user. For other users this test checks nothing.
#[test]
fn key_file_of_another_user_is_refused() {
    let directory = tempfile::tempdir().unwrap();
    let path = directory.path().join("keys.json");
    KeyFile::create(&path).unwrap();
    if std::os::unix::fs::chown(&path, Some(12_345), None).is_ok() {
        let refused = KeyFile::open(&path).unwrap_err().to_string();
        assert!(refused.contains("another user"), "{refused}");
    }
}

#[test]
fn debug_output_contains_no_key() {
    let directory = tempfile::tempdir().unwrap();
    let path = directory.path().join("keys.json");
    let keys = KeyFile::create(&path).unwrap();
    let text = std::fs::read_to_string(&path).unwrap();
    let key = text.split('"').find(|word| word.len() == 44).unwrap();
    assert!(!format!("{keys:?}").contains(key));
}

/// Waiting for the directory's lock ends after a while.
#[test]
fn locked_directory_is_an_error_without_changes() {
    let directory = tempfile::tempdir().unwrap();
    let path = directory.path().join("keys.json");
    KeyFile::create(&path).unwrap();
    let before = std::fs::read(&path).unwrap();
    let other = std::fs::File::open(directory.path()).unwrap();
    other.lock().unwrap();
    let refused = KeyFile::add_key(&path).unwrap_err();
    assert!(refused.to_string().contains("another process"), "{refused}");
    assert_eq!(std::fs::read(&path).unwrap(), before);
    drop(other);
    assert_eq!(KeyFile::add_key(&path).unwrap().ids().len(), 2);
}
