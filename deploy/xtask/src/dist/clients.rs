//! Builds `only1` for the systems that developers use.

use std::fmt::Write as _;
use std::fs;
use std::os::unix::fs::PermissionsExt as _;
use std::path::{Path, PathBuf};
use std::process::ExitCode;

use anyhow::{Context, Result, ensure};
use clap::Args;

use super::compile;
use super::crates::Crates;
use super::tree::{self, Tree};
use crate::peers::CrossCompiler;
use crate::run::{Cmd, say};
use crate::workspace;

pub const CLIENT: &str = "only1";
/// Each file, with its target. The Linux builds are static, so they need no particular C library.
pub const FILES: [(&str, &str); 5] = [
    ("only1-windows-x86_64.exe", "x86_64-pc-windows-gnu"),
    ("only1-linux-aarch64", "aarch64-unknown-linux-musl"),
    ("only1-linux-x86_64", "x86_64-unknown-linux-musl"),
    ("only1-macos-aarch64", "aarch64-apple-darwin"),
    ("only1-macos-x86_64", "x86_64-apple-darwin"),
];
const PROFILE: &str = "client";
const MACOS_VERSION_MIN: &str = "11.0";
/// The libraries that Zig links into the clients, each with its license in Zig's directory.
const RUNTIMES: [(&str, &str); 4] = [
    ("Zig's runtime", "LICENSE"),
    ("LLVM libunwind", "lib/libunwind/LICENSE.TXT"),
    ("musl", "lib/libc/musl/COPYRIGHT"),
    ("mingw-w64", "lib/libc/mingw/COPYING"),
];

#[derive(Args)]
pub struct ClientsArgs {
    /// The directory for the files; `target/clients` by default.
    #[arg(long, value_name = "DIR")]
    out: Option<PathBuf>,
    /// Builds only these, such as `only1-linux-aarch64`.
    #[arg(value_parser = FILES.map(|(file, _)| file), hide_possible_values = true)]
    files: Vec<String>,
}

/// `cargo xtask clients`.
pub fn clients(args: &ClientsArgs) -> Result<ExitCode> {
    let crates = Crates::of_product()?;
    let out = Tree::new(std::path::absolute(args.out.clone().unwrap_or(crates.target.join("clients")))?)?;
    let is_wanted = |file: &str, target: &str| match args.files.is_empty() {
        true => !cfg!(target_os = "macos") || is_apple(target),
        false => args.files.iter().any(|named| named == file),
    };
    for (file, target) in FILES.into_iter().filter(|(file, target)| is_wanted(file, target)) {
        let path = out.place(file)?;
        println!("{:>11}  {}", install(&build(&crates, target)?, &path)?, path.display());
    }
    Ok(ExitCode::SUCCESS)
}

/// Checks `--clients` before the long builds. A misnamed file would silently be replaced by a cross build.
pub fn check_given(given: &Path) -> Result<()> {
    let found = tree::files(&std::path::absolute(given)?).context("--clients")?;
    let names = FILES.map(|(file, _)| file);
    ensure!(
        !found.is_empty() && found.iter().all(|file| names.contains(&file.as_str())),
        "--clients: {} must hold some of {}, and nothing else",
        given.display(),
        names.join(", ")
    );
    Ok(())
}

/// Puts all clients into `out`. Those in the directory `given` are not built.
pub fn gather(crates: &Crates, given: Option<&Path>, out: &Tree) -> Result<()> {
    for (file, target) in FILES {
        let found = given.map(|given| given.join(file)).filter(|found| found.is_file());
        install(&found.map_or_else(|| build(crates, target), Ok)?, &out.place(file)?)?;
    }
    Ok(())
}

/// Returns the notices of what the clients contain besides crates.
pub fn runtime_notices() -> Result<String> {
    let (zig, mut page) = (CrossCompiler::ensure()?.zig()?, String::new());
    for (name, file) in RUNTIMES {
        write!(
            page,
            "\n======== Applies to:\n{name}, in {CLIENT}\n========\n\n{}",
            tree::read(&zig.join(file))?
        )?;
    }
    Ok(page)
}

/// Returns the path of the binary.
fn build(crates: &Crates, target: &str) -> Result<PathBuf> {
    say(&format!("building {CLIENT} for {target}"));
    let directory = crates.target.join("clients-build");
    let (command, sysroot) = if cfg!(target_os = "macos") && is_apple(target) {
        (Cmd::new(workspace::cargo()).args(["build"]), workspace::sysroot()?)
    } else {
        // The keychain needs Apple's frameworks, which only a Mac has.
        let (compiler, features) =
            (CrossCompiler::ensure()?, is_apple(target).then_some("--no-default-features"));
        (compiler.build()?.args(features), compiler.sysroot)
    };
    compile::reproducibly(command, crates, &directory, &sysroot, None)?
        .args(["--locked", "--profile", PROFILE, "--package", CLIENT, "--bin", CLIENT, "--target", target])
        // Zig supplies musl's start files, which a standard library that is built from source lacks.
        .args(target.ends_with("musl").then_some(["--", "-Clink-self-contained=no"]).into_iter().flatten())
        .env("MACOSX_DEPLOYMENT_TARGET", MACOS_VERSION_MIN)
        .must()?;
    let extension = if target.contains("windows") { "exe" } else { "" };
    Ok(directory.join(target).join(PROFILE).join(CLIENT).with_extension(extension))
}

/// Returns the size in bytes.
fn install(from: &Path, to: &Path) -> Result<u64> {
    // A file that is being executed cannot be overwritten.
    tree::remove(to)?;
    let size = fs::copy(from, to).with_context(|| format!("cannot copy {}", from.display()))?;
    fs::set_permissions(to, fs::Permissions::from_mode(0o755))?;
    Ok(size)
}

fn is_apple(target: &str) -> bool {
    target.ends_with("darwin")
}
