//! Profile-guided optimization: an instrumented build serves tool calls and model streams, and its counts guide the final build.
//!
//! No two training runs count the same, so the profile is part of the release, and reproducing a release starts from it.

use std::fs::File;
use std::io::Read as _;
use std::path::{Path, PathBuf};

use anyhow::{Context, Result, ensure};

use super::compile::{self, Pgo};
use super::crates::Crates;
use super::tree::{self, Tree};
use crate::run::{Cmd, say};
use crate::{peers, workspace};

/// Benchmarks and their flags, which the binary's path follows. Small results get the most time: otherwise the counts of
/// loops over bytes would make the code that runs once for each call look cold.
const WORKLOADS: [(&str, &str); 5] = [
    ("gateway", "--only realistic --rows 2kb --seconds 8 --clients 1,32 --program"),
    ("gateway", "--only realistic --rows 50kb,1mb,1mb-uninspected --seconds 2 --clients 4 --program"),
    ("gateway", "--only list --seconds 1 --program"),
    // Replication, API keys and a sink.
    (
        "gateway",
        "--only echo --seconds 2 --nodes 3 --clients 1,32 --production 32 --idle 1000 --stages 0 --program",
    ),
    ("models", "--rows paced,burst --peers none --seconds 8 --programs"),
];
/// The first bytes of a merged profile. Source: LLVM, "Instrumentation Profile Format".
const MAGIC: [u8; 8] = *b"\xfflprofi\x81";

/// Builds and trains an instrumented binary, unless an earlier run has done so. Returns the path of its profile.
pub fn train(crates: &Crates) -> Result<PathBuf> {
    let profdata = peers::ensure_profdata()?;
    peers::ensure_for_bench("gateway")?;
    let counts = crates.target.join("dist-counts");
    let binary = compile::product(crates, Pgo::Instrument(&counts))?;
    // Outside the release's working directory, so that a failure in a later step does not cost the training.
    let profile = crates.target.join("dist-trained.profdata");
    if is_newer(&profile, &binary) {
        say(&format!("this binary is trained already; delete {} to train it again", profile.display()));
        return Ok(profile);
    }
    // Build scripts and macros are instrumented too.
    tree::remove(&counts)?;
    say("training the instrumented binary, which takes a few minutes");
    // The debug build of `cargo xtask test` is fast enough to generate the load.
    for (benchmark, flags) in WORKLOADS {
        Cmd::new(workspace::cargo())
            .args(["test", "--workspace", "--locked", "--bench", "node", "--", benchmark])
            .args(flags.split(' '))
            .args([&binary])
            .env("ONLY1MCP_PEERS", peers::directory()?)
            .must()?;
    }
    merge(&profdata, &counts, &profile)?;
    say(&format!("`--pgo-profile {}` builds with this profile again", profile.display()));
    Ok(profile)
}

fn is_newer(file: &Path, than: &Path) -> bool {
    let modified = |path: &Path| path.metadata().and_then(|about| about.modified()).ok();
    modified(file).zip(modified(than)).is_some_and(|(file, than)| file > than)
}

/// Copies `profile` to `used` unless that has the same content. Cargo compiles everything again when the file is newer
/// than its objects, and otherwise continues an interrupted build.
pub fn install(profile: &[u8], used: &Path) -> Result<()> {
    if std::fs::read(used).is_ok_and(|known| known == profile) {
        return Ok(());
    }
    std::fs::write(used, profile).with_context(|| format!("cannot write {}", used.display()))
}

fn merge(profdata: &Path, counts: &Path, profile: &Path) -> Result<()> {
    let found = tree::files(&Tree::new(counts.to_owned())?.root)?;
    ensure!(!found.is_empty(), "the instrumented binary wrote no counts to {}", counts.display());
    // Functions that never ran are left out. With counts of zero, SQL and backups would be optimized for size.
    Cmd::new(profdata).args(["merge", "--sparse", "--output"]).args([profile, counts]).quiet()
}

/// Errors: `file` is no profile. rustc would only warn, and build without it.
pub fn check(file: &Path) -> Result<()> {
    let mut start = Vec::new();
    File::open(file)
        .and_then(|opened| opened.take(MAGIC.len() as u64).read_to_end(&mut start))
        .with_context(|| format!("--pgo-profile: cannot read {}", file.display()))?;
    ensure!(
        start == MAGIC,
        "--pgo-profile: {} is not a profile: pass the .profdata file of a release, or use --pgo to make one",
        file.display()
    );
    Ok(())
}

#[cfg(test)]
mod tests {
    use std::fs;

    use super::*;

    const PROGRAM: &str = r#"
        #[inline(never)] fn trained(n: u64) -> u64 { (1..n).map(|n| if n % 97 == 0 { n / 3 } else { n * n }).sum() }
        #[inline(never)] fn untrained(n: u64) -> u64 { (1..n).product() }
        fn main() {
            let n = std::env::args().count() as u64;
            println!("{}", if n == 1 { trained(n * 100_000) } else { untrained(n) });
        }
    "#;

    #[test]
    fn only_another_profile_makes_earlier_objects_outdated() {
        let directory = tempfile::tempdir().unwrap();
        let [used, object] = ["used", "object"].map(|name| directory.path().join(name));
        let date = |path: &Path, seconds: u64| {
            let at = std::time::UNIX_EPOCH + std::time::Duration::from_secs(seconds);
            File::options().append(true).create(true).open(path).unwrap().set_modified(at).unwrap();
        };
        assert!(!is_newer(&used, &object));
        install(b"first", &used).unwrap();
        date(&used, 1);
        date(&object, 2);
        install(b"first", &used).unwrap();
        assert!(!is_newer(&used, &object));
        install(b"second", &used).unwrap();
        assert!(is_newer(&used, &object) && fs::read(&used).unwrap() == b"second");
    }

    #[test]
    fn file_that_is_no_profile_is_refused_with_advice() {
        let directory = tempfile::tempdir().unwrap();
        let file = directory.path().join("only1mcp.profdata");
        assert!(check(&file).unwrap_err().to_string().contains("cannot read"));
        for content in ["", "SHA256SUMS and more"] {
            fs::write(&file, content).unwrap();
            assert!(check(&file).unwrap_err().to_string().contains("use --pgo to make one"));
        }
    }

    #[test]
    fn extended_profile_changes_the_binary_and_reproduces_it_from_any_directory() {
        let profdata = peers::ensure_profdata().unwrap();
        let (first, second) = (tempfile::tempdir().unwrap(), tempfile::tempdir().unwrap());
        let build = |directory: &Path, pgo: Pgo<'_>| {
            fs::write(directory.join("program.rs"), PROGRAM).unwrap();
            let flags = ["program.rs", "-Copt-level=2", "-Ccodegen-units=1", "-Clto=thin", "-Cstrip=symbols"];
            workspace::rustc().dir(directory).args(flags).args(pgo.flag()).read().unwrap();
            fs::read(directory.join("program")).unwrap()
        };
        let counts = first.path().join("counts");
        let [profile, copy] = [&first, &second].map(|directory| directory.path().join("program.profdata"));
        build(first.path(), Pgo::Instrument(&counts));
        assert!(merge(&profdata, &counts, &profile).unwrap_err().to_string().contains("no counts"));
        Cmd::new(first.path().join("program")).read().unwrap();
        merge(&profdata, &counts, &profile).unwrap();
        check(&profile).unwrap();
        let functions =
            Cmd::new(&profdata).args(["show", "--all-functions"]).args([&profile]).read().unwrap();
        assert!(functions.contains("7trained") && !functions.contains("9untrained"), "{functions}");

        fs::copy(&profile, &copy).unwrap();
        let optimized = build(first.path(), Pgo::Use(&profile));
        assert!(optimized == build(second.path(), Pgo::Use(&copy)));
        assert!(optimized != build(second.path(), Pgo::Off));
    }
}
