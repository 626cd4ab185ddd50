//! Applies random entries that released versions have applied, and expects the same chain and the same state. Whatever
//! `apply` computes is hashed into the chain, so any difference would part nodes of two versions.
//!
//! `released/level-N.entries` holds runs of encoded entries, each with its length before it; an empty one ends a run.
//! `level-N.hashes` holds the hash of the chain and the digest of the state after each run, as the release computed them:
//! level 7 and below by commit 85187b8, level 8 by commit 0908907.

use std::path::{Path, PathBuf};

use only1mcp_domain::State;
use only1mcp_proto::codec::{decode_entry, encode_row};

/// Returns the hashes after each run, and the number of entries that were accepted.
fn replay(entries: &Path) -> (Vec<String>, usize) {
    let bytes = std::fs::read(entries).unwrap();
    let (mut state, mut rest, mut runs, mut accepted) = (State::default(), bytes.as_slice(), Vec::new(), 0);
    while let Some((length, more)) = rest.split_first_chunk::<4>() {
        let (entry, more) = more.split_at(u32::from_be_bytes(*length) as usize);
        rest = more;
        if entry.is_empty() {
            runs.push(format!("{} {}", state.chain.hash, state.digest(encode_row)));
            state = State::default();
            continue;
        }
        let index = state.last_applied + 1;
        accepted += usize::from(state.apply(index, &decode_entry(entry).unwrap()).outcome.is_ok());
    }
    (runs, accepted)
}

#[track_caller]
fn assert_as_released(level: u32) {
    // `RELEASED` names another directory with such files, for a longer comparison.
    let here = PathBuf::from(env!("CARGO_MANIFEST_DIR")).join("tests/it/released");
    let directory = std::env::var_os("RELEASED").map_or(here, PathBuf::from);
    let (runs, accepted) = replay(&directory.join(format!("level-{level}.entries")));
    let expected = std::fs::read_to_string(directory.join(format!("level-{level}.hashes"))).unwrap();
    let expected: Vec<&str> = expected.lines().collect();
    assert_eq!(runs.len(), expected.len());
    assert!(accepted > 50 * runs.len(), "most entries do something: {accepted}");
    for (run, (found, expected)) in runs.iter().zip(expected).enumerate() {
        assert_eq!(found, expected, "run {run} of level {level}");
    }
}

#[test]
fn level_7_computes_what_its_release_computed() {
    assert_as_released(7);
}

#[test]
fn level_8_computes_what_its_release_computed() {
    assert_as_released(8);
}
