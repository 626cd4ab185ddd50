//! Builds release binaries so that neither the directories of this machine nor the time of day are in them.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use anyhow::{Context, Result};

use super::crates::{Crates, PRODUCT};
use crate::run::{Cmd, say};
use crate::workspace;

/// The cargo profile of packages, in the workspace's `Cargo.toml`.
pub const PROFILE: &str = "dist";

/// The `CFLAGS` of `.cargo/config.toml`, which cargo ignores when the variable is set.
pub const WORKSPACE_CFLAGS: &str = "-DMI_ENABLE_LARGE_PAGES=0";

/// Merges functions that compile to the same bytes. Only lld can, which is Rust's default linker on this target.
const LINKER_ARGS: &[&str] = if cfg!(all(target_arch = "x86_64", target_os = "linux", target_env = "gnu")) {
    &["--", "-C", "link-arg=-Wl,--icf=all"]
} else {
    &[]
};

/// The part that a build plays in profile-guided optimization.
#[derive(Clone, Copy)]
pub enum Pgo<'a> {
    Off,
    /// The binary counts its branches, and writes the counts into this directory when it exits.
    Instrument(&'a Path),
    /// The binary is optimized by this profile.
    Use(&'a Path),
}

impl Pgo<'_> {
    /// Returns the flag for rustc.
    pub fn flag(self) -> Option<String> {
        match self {
            Self::Off => None,
            Self::Instrument(counts) => Some(format!("-Cprofile-generate={}", counts.display())),
            Self::Use(profile) => Some(format!("-Cprofile-use={}", profile.display())),
        }
    }
}

/// Returns the path of the binary.
pub fn product(crates: &Crates, pgo: Pgo<'_>) -> Result<PathBuf> {
    // A directory of its own, because `target/dist`, which cargo would choose, holds the packages.
    let (directory, what) = match pgo {
        Pgo::Instrument(_) => ("dist-instrumented", "an instrumented binary"),
        Pgo::Off | Pgo::Use(_) => ("dist-build", "the binary"),
    };
    let target = crates.target.join(directory);
    say(&format!("building {what} with link-time optimization, which takes longer than a release build"));
    let command = Cmd::new(workspace::cargo()).args(["rustc", "--locked", "--profile", PROFILE]);
    reproducibly(command, crates, &target, &workspace::sysroot()?, pgo.flag())?
        .args(["--package", PRODUCT, "--bin", PRODUCT])
        .args(LINKER_ARGS)
        .must()?;
    Ok(target.join(PROFILE).join(PRODUCT))
}

/// Makes a cargo command build into `target`, with the compiler in `sysroot` and one more flag for it.
pub fn reproducibly(
    cargo: Cmd,
    crates: &Crates,
    target: &Path,
    sysroot: &Path,
    flag: Option<String>,
) -> Result<Cmd> {
    let maps = path_maps(crates, target, sysroot)?;
    let flags =
        |name: &str| maps.iter().map(|(from, to)| format!("{name}={}={to}", from.display())).collect();
    let (mut rust, c): (Vec<String>, Vec<String>) =
        (flags("--remap-path-prefix"), flags("-ffile-prefix-map"));
    rust.extend(flag);
    let c: Vec<String> = c.iter().map(|flag| format!("'{}'", flag.replace('\'', r"'\''"))).collect();
    Ok(cargo
        .args([Path::new("--target-dir"), target])
        .env("CARGO_ENCODED_RUSTFLAGS", rust.join("\x1f"))
        .env("CARGO_INCREMENTAL", "0")
        .env("RUSTC_WORKSPACE_WRAPPER", "")
        .env("CFLAGS", format!("{WORKSPACE_CFLAGS} {}", c.join(" ")))
        .env("CC_SHELL_ESCAPED_FLAGS", "1")
        // mimalloc prints when it was compiled. Not the commit's time: cargo would keep the objects of an earlier commit.
        .env("SOURCE_DATE_EPOCH", "0"))
}

/// Returns the directories whose paths compilers write into the binary, each with the name that it gets. The last match wins.
fn path_maps(crates: &Crates, target: &Path, sysroot: &Path) -> Result<Vec<(PathBuf, String)>> {
    let about = Cmd::new(sysroot.join("bin/rustc")).args(["--version", "--verbose"]).read()?;
    let commit = about.lines().find_map(|line| line.strip_prefix("commit-hash: "));
    let registries: BTreeSet<&Path> =
        crates.of_others().filter_map(|(_, known)| known.directory.parent()).collect();
    let mut maps =
        vec![(workspace::root()?, "/only1mcp".to_owned()), (target.to_owned(), "/target".to_owned())];
    maps.extend(registries.into_iter().map(|directory| (directory.to_owned(), "/crates".to_owned())));
    // Where the standard library's sources are installed, rustc names them in place of `/rustc/COMMIT`.
    maps.push((
        sysroot.join("lib/rustlib/src/rust"),
        format!("/rustc/{}", commit.context("rustc does not name its commit")?),
    ));
    Ok(maps)
}
