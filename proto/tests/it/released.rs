//! Applies entries that released versions have applied, and expects the same chain and the same state. Whatever `apply`
//! computes is hashed into the chain, so any difference would part nodes of two versions.
//!
//! `released/level-N.entries` holds runs of encoded entries, each with its length before it; an empty one ends a run.
//! `level-N.hashes` holds the hash of the chain and the digest of the state after each run, as the release computed them.
//! From level 17, a third hash covers the outcome and the rows of every entry, and so cost records and intermediate states.
//!
//! | level | release | runs |
//! |---|---|---|
//! | 7 | 85187b8 | random |
//! | 17 | 12bccda9 | scenarios and mutations of them, selected for the branches of `apply` that they reach |
//! | 24 | a6e7d36f | likewise |
//! | 35 | 26115ba4 | likewise |
//! | 36 | 802c13c4 | scenarios, selected for the events, writes and rejections that they cause |
//!
//! A cluster can stay at any level below its release's. So each file from level 17 also has a run that ends at each level
//! since the previous release.
//!
//! No run deletes a record of a kind that its release did not know. Later versions refuse that with another event, so the
//! admin API never proposes it below the kind's level.

use std::collections::BTreeSet;
use std::path::PathBuf;

use only1mcp_apply::{Apply as _, first_level_of};
use only1mcp_domain::command::{Command, Entry};
use only1mcp_domain::hash::Sha3;
use only1mcp_domain::limits::FEATURE_LEVEL_MAX;
use only1mcp_domain::model::AnyRecord;
use only1mcp_domain::row::RowChange;
use only1mcp_domain::{Applied, Outcome, State};
use only1mcp_proto::codec::{decode_entry, decode_row, encode_outcome, encode_row};

fn recorded() -> PathBuf {
    PathBuf::from(env!("CARGO_MANIFEST_DIR")).join("tests/it/released")
}

fn read(file: &str) -> Vec<u8> {
    // `RELEASED` names another directory with such files, for a longer comparison.
    std::fs::read(std::env::var_os("RELEASED").map_or_else(recorded, PathBuf::from).join(file)).unwrap()
}

fn runs(level: u32) -> Vec<Vec<Entry>> {
    let bytes = read(&format!("level-{level}.entries"));
    let (mut rest, mut runs, mut run) = (bytes.as_slice(), Vec::new(), Vec::new());
    while let Some((length, more)) = rest.split_first_chunk::<4>() {
        let (entry, more) = more.split_at(u32::from_be_bytes(*length) as usize);
        rest = more;
        if entry.is_empty() {
            runs.push(std::mem::take(&mut run));
        } else {
            run.push(decode_entry(entry).unwrap());
        }
    }
    runs
}

/// The digest shows that these rows are those that the release stored, so this version must load them.
fn assert_survives_a_restart(state: &State) {
    let reload =
        |row: RowChange| decode_row(row.key.table().unwrap(), &encode_row(&row.value.unwrap())).unwrap();
    let loaded = State::from_rows(state.rows().into_iter().map(reload)).unwrap();
    assert!(loaded == *state, "the state differs after loading its rows");
}

/// Returns the hashes after a run. `accepted` gets each accepted entry, between the states before and after it.
fn replay(run: &[Entry], accepted: &mut impl FnMut(&State, &Entry, &Applied, &State)) -> [String; 3] {
    let (mut state, mut results) = (State::default(), Sha3::default());
    for entry in run {
        let before = state.clone();
        let applied = state.apply(before.last_applied + 1, entry);
        results.update(encode_outcome(&applied.outcome));
        for row in &applied.rows {
            results.update(&row.key.0);
            results.update(row.value.as_ref().map(encode_row).unwrap_or_default());
        }
        if applied.outcome.is_ok() {
            accepted(&before, entry, &applied, &state);
        }
    }
    assert_survives_a_restart(&state);
    [state.chain.hash, state.digest(encode_row), results.finish()].map(|hash| hash.to_string())
}

#[track_caller]
fn assert_as_released(level: u32, mut accepted: impl FnMut(&State, &Entry, &Applied, &State)) {
    let (runs, hashes) = (runs(level), String::from_utf8(read(&format!("level-{level}.hashes"))).unwrap());
    assert_eq!(runs.len(), hashes.lines().count());
    for (number, (run, line)) in runs.iter().zip(hashes.lines()).enumerate() {
        let expected: Vec<&str> = line.split(' ').collect();
        let found = replay(run, &mut accepted);
        assert_eq!(found[..expected.len().max(2)], expected, "run {number} of level {level}");
    }
}

/// What the accepted entries of one level have done.
#[derive(Default)]
struct Coverage {
    commands: BTreeSet<String>,
    activity_records: BTreeSet<String>,
    /// Each kind with `create`, `change` or `delete`.
    writes: BTreeSet<(String, &'static str)>,
}

fn variant(value: &impl std::fmt::Debug) -> String {
    format!("{value:?}").chars().take_while(char::is_ascii_alphanumeric).collect()
}

impl Coverage {
    fn add(&mut self, before: &State, entry: &Entry, applied: &Applied, after: &State) {
        // A repeated command is accepted without being run.
        if entry.command_id.is_none_or(|id| !before.commands_seen.contains_key(&id)) {
            self.commands.insert(match &entry.command {
                Command::Record(command) => variant(command),
                command => variant(command),
            });
        }
        if let (Command::Activity(batch), Ok(Outcome::BatchApplied { .. })) =
            (&entry.command, &applied.outcome)
        {
            self.activity_records.extend(batch.records.iter().map(variant));
        }
        for (name, record) in after.records_changed_since(before) {
            let write = match (before.record(&name), record) {
                (None, _) => "create",
                (Some(_), Some(_)) => "change",
                (Some(_), None) => "delete",
            };
            self.writes.insert((name.kind, write));
        }
    }

    fn missing_writes(&self, level: u32) -> Vec<(&'static str, &'static str)> {
        let kinds = AnyRecord::kinds().into_iter().filter(|kind| first_level_of(kind) <= Some(level));
        let all = kinds.flat_map(|kind| ["create", "change", "delete"].map(|write| (kind, write)));
        all.filter(|(kind, write)| !self.writes.contains(&((*kind).to_owned(), *write))).collect()
    }
}

/// `commands` is the release's number of variants of `Command` and `RecordCommand`, and `activity_records` that of
/// `activity::Record`.
#[track_caller]
fn assert_everything_as_released(
    level: u32,
    previous_release: u32,
    commands: usize,
    activity_records: usize,
) {
    let (mut coverage, mut levels) = (Coverage::default(), BTreeSet::new());
    assert_as_released(level, |before, entry, applied, after| {
        levels.insert(after.feature_level());
        if after.feature_level() == level {
            coverage.add(before, entry, applied, after);
        }
    });
    assert_eq!(coverage.commands.len(), commands, "{:?}", coverage.commands);
    assert_eq!(coverage.activity_records.len(), activity_records, "{:?}", coverage.activity_records);
    assert_eq!(coverage.missing_writes(level), [("tenant", "delete")], "a tenant is closed, never deleted");
    assert!((previous_release + 1..level).all(|between| levels.contains(&between)), "{levels:?}");
}

#[test]
fn level_7_computes_what_its_release_computed() {
    let mut accepted = 0;
    assert_as_released(7, |_, _, _, _| accepted += 1);
    assert!(accepted > 50 * runs(7).len(), "most entries do something: {accepted}");
}

#[test]
fn extended_level_17_computes_what_its_release_computed_for_every_command_and_record() {
    assert_everything_as_released(17, 7, 77, 14);
}

#[test]
fn extended_level_24_computes_what_its_release_computed_for_every_command_and_record() {
    assert_everything_as_released(24, 17, 82, 14);
}

#[test]
fn extended_level_35_computes_what_its_release_computed_for_every_command_and_record() {
    assert_everything_as_released(35, 24, 91, 15);
}

#[test]
fn level_36_computes_what_its_release_computed_for_every_command_and_record() {
    assert_everything_as_released(36, 35, 94, 15);
}

#[test]
fn at_most_one_level_is_unreleased() {
    let is_released = |level: u32| recorded().join(format!("level-{level}.hashes")).exists();
    assert!(
        is_released(FEATURE_LEVEL_MAX) || is_released(FEATURE_LEVEL_MAX - 1),
        "add to the unreleased level instead of opening another one"
    );
}
