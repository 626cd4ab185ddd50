//! P6: a bit is flipped in a file of a stopped node. `doctor` names the file. The node, when it is started all the
//! same, either repairs the file, or ends and logs which file is damaged and what to do. The cluster loses no data.
//! Segments and the key ring of an encrypted directory are tested in `scrub.rs` and `doctor.rs`.

use std::path::{Path, PathBuf};
use std::process::Command;

use crate::cluster::{BINARY, eventually};
use crate::faults::load::{Load, locally};
use crate::faults::oracle::assert_consistent;
use crate::faults::world::{Setup, TENANT, World, run_scenario_with};

const VICTIM: usize = 3;
/// The name of a principal, which is found in the rows and in the log.
const MARKED: &str = "flip-me-in-the-rows";

/// The result of starting with a damaged file.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Start {
    Heals,
    /// The node ends, and logs the file and what to do.
    Refuses,
}

struct Flip {
    /// The name of the file in the messages of `doctor` and the node.
    name: String,
    path: PathBuf,
    at: Vec<usize>,
    start: Start,
}

/// The last file of the directory, by name, whose name ends in `suffix`.
fn newest(directory: &Path, suffix: &str) -> PathBuf {
    let files = std::fs::read_dir(directory).unwrap().map(|entry| entry.unwrap().path());
    files.filter(|path| path.to_str().unwrap().ends_with(suffix)).max().unwrap()
}

fn places(path: &Path, text: &[u8]) -> Vec<usize> {
    let content = std::fs::read(path).unwrap();
    let windows = content.windows(text.len()).enumerate();
    let found: Vec<usize> =
        windows.filter(|(_, window)| *window == text).map(|(at, _)| at + text.len() / 2).collect();
    assert!(!found.is_empty(), "{} does not hold what was looked for", path.display());
    found
}

fn flips(data: &Path) -> Vec<Flip> {
    let flip = |name: &str, path: PathBuf, at, start| Flip { name: name.to_owned(), path, at, start };
    let at_end = |name: &str| std::fs::read(data.join(name)).unwrap().len() - 2;
    let wal = newest(&data.join("log/wal"), ".wal");
    let journal = newest(&data.join("journal"), ".log");
    let rows = newest(&data.join("state"), "");
    let rows = if rows.is_dir() { rows } else { data.join("state/rows-1") };
    let in_wal = places(&wal, MARKED.as_bytes());
    let in_rows = places(&rows.join("db"), MARKED.as_bytes());
    vec![
        flip("format", data.join("format"), vec![3], Start::Refuses),
        flip("identity", data.join("identity"), vec![60], Start::Refuses),
        flip("signing-key", data.join("signing-key"), vec![at_end("signing-key")], Start::Refuses),
        flip("checkpoints", data.join("checkpoints"), vec![at_end("checkpoints")], Start::Refuses),
        flip("generations", data.join("generations"), vec![at_end("generations")], Start::Refuses),
        flip("log/format", data.join("log/format"), vec![3], Start::Refuses),
        // The first record is the vote in the node's first term.
        flip(".wal", wal.clone(), vec![60], Start::Refuses),
        flip(".wal", wal, in_wal, Start::Refuses),
        flip("journal/format", data.join("journal/format"), vec![3], Start::Refuses),
        flip("journal-", journal, vec![1], Start::Refuses),
        flip("current", data.join("state/current"), vec![3], Start::Heals),
        flip("rows", rows.join("db"), in_rows, Start::Heals),
        flip("synced", rows.join("synced"), vec![2], Start::Heals),
    ]
}

fn doctor(data: &Path) -> (Option<i32>, String) {
    let output = Command::new(BINARY).arg("doctor").arg(data).output().unwrap();
    (output.status.code(), String::from_utf8_lossy(&[output.stdout, output.stderr].concat()).into_owned())
}

/// The node's log from the byte `from` on.
fn log_since(world: &World, from: usize) -> String {
    world.log(VICTIM).split_off(from)
}

async fn flip_bits(world: &mut World) {
    let key = world.developer(TENANT, "worker").await;
    world.ctl(1, &["principal", "create", MARKED, "--tenant", TENANT, "--kind", "service", "--wait"]).await;
    let load = Load::start(world, &key, 1).await;
    let data = world.path(&format!("node-{VICTIM}"));
    let mut replies = load.end().await;
    world.end(VICTIM).await;
    let (code, words) = doctor(&data);
    assert_eq!(code, Some(0), "{words}");
    for number in 0..flips(&data).len() {
        // List the files again, because a repair may have renamed some.
        let Flip { name, path, at, start } = flips(&data).swap_remove(number);
        let good = std::fs::read(&path).unwrap();
        let mut bad = good.clone();
        at.iter().for_each(|at| bad[*at] ^= 4);
        std::fs::write(&path, bad).unwrap();
        let (code, words) = doctor(&data);
        assert!(code == Some(1) && words.contains(&name), "doctor on {}: {words}", path.display());
        let from = world.log(VICTIM).len();
        world.spawn(VICTIM);
        eventually(&format!("the start with a damaged {name} ends or succeeds"), async || {
            !world.is_running(VICTIM) || world.is_ready(VICTIM).await
        })
        .await;
        let log = log_since(world, from);
        if world.is_running(VICTIM) {
            eprintln!("{name}: healed");
            assert_eq!(start, Start::Heals, "{name}: it serves on damaged files:\n{log}");
            world.end(VICTIM).await;
            let (code, words) = doctor(&data);
            assert_eq!(code, Some(0), "after {name} was healed: {words}");
            continue;
        }
        let how = world.wait_ended(VICTIM).await;
        let last = log.lines().last().unwrap_or_default().to_owned();
        eprintln!("{name}: refused ({how}): {last}");
        assert_eq!(start, Start::Refuses, "{name}: it ended, though it can be healed:\n{log}");
        assert!(!how.success() && log.contains(&name), "{name}: the file is not named:\n{log}");
        assert!(log.contains("only1mcp doctor"), "{name}: it does not say what to do:\n{log}");
        std::fs::write(&path, good).unwrap();
    }
    world.spawn(VICTIM);
    world.wait_ready(VICTIM).await;
    let load = Load::start(world, &key, 1).await;
    replies.extend(load.end().await);
    assert_consistent(world, &replies).await;
}

#[test]
#[ignore = "needs root, and long: cargo xtask soak --faults"]
fn faults_soak_flipped_bit_is_repaired_or_refused() {
    let setup = Setup { plaintext: true, ..Setup::default() };
    run_scenario_with(14, setup, async |world| locally(flip_bits(world)).await);
}
