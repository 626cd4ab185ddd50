//! The steps of a release, in the order in which they fail fastest, and the facts that all its packages share.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::ExitCode;

use anyhow::{Context, Result, anyhow, ensure};
use clap::Args;

use super::compile::Pgo;
use super::crates::Crates;
use super::signature::SigningKey;
use super::tree::{self, Tree};
use super::{advisories, clients, compile, deb, image, notices, payload, pgo, runtime, sbom};
use crate::run::{self, Cmd, say};
use crate::workspace;

/// The executables that are needed, each with the Debian package that has it.
const TOOLS: [(&str, &str); 6] = [
    ("git", "git"),
    ("tar", "tar"),
    ("gzip", "gzip"),
    ("dpkg-deb", "dpkg"),
    ("strip", "binutils"),
    ("readelf", "binutils"),
];
pub const SUMS: &str = "SHA256SUMS";
pub const SIGNATURE: &str = "SHA256SUMS.sig";
/// The git tag of this version.
pub const TAG: &str = concat!("v", env!("CARGO_PKG_VERSION"));

#[derive(Args)]
pub struct DistArgs {
    /// The directory for the packages; `target/dist` by default.
    #[arg(long, value_name = "DIR")]
    out: Option<PathBuf>,
    /// The RustSec database: a directory, or the address of a git repository.
    #[arg(long, value_name = "DIR|URL", default_value = advisories::RUSTSEC)]
    advisories: String,
    /// Does not check against known advisories. Not for packages that others get.
    #[arg(long, conflicts_with = "advisories")]
    skip_advisories: bool,
    /// Takes the image's Debian packages from this directory instead of the newest: `runtime` of an earlier release.
    #[arg(long, value_name = "DIR")]
    runtime: Option<PathBuf>,
    /// Packs this build of the checkout instead of making one.
    #[arg(long, value_name = "FILE")]
    binary: Option<PathBuf>,
    /// Packs the clients in this directory instead of building them, such as those of `cargo xtask clients` on a Mac.
    #[arg(long, value_name = "DIR")]
    clients: Option<PathBuf>,
    /// Fails at once unless this is the git tag of the version in `Cargo.toml`.
    #[arg(long)]
    tag: Option<String>,
    /// Trains an instrumented build on tool and model calls and optimizes the binary by its profile, which becomes a
    /// file of the release. Takes twice as long.
    #[arg(long, conflicts_with_all = ["binary", "pgo_profile"])]
    pgo: bool,
    /// Optimizes the binary by this profile instead of training: the `.profdata` file of the release to reproduce.
    #[arg(long, value_name = "FILE", conflicts_with = "binary")]
    pgo_profile: Option<PathBuf>,
    /// Signs the checksums with this SSH private key, or with the key in ssh-agent that belongs to this public key.
    #[arg(long, value_name = "FILE")]
    sign_key: Option<PathBuf>,
    /// Compresses quickly, and badly.
    #[arg(long)]
    fast: bool,
}

/// What all packages of a release share.
pub struct Release {
    /// The checkout.
    pub root: PathBuf,
    /// Where packages are put together. It is removed at the end.
    pub work: PathBuf,
    /// Where finished packages wait until all are done.
    pub made: PathBuf,
    pub version: String,
    /// As Debian and OCI name it.
    pub architecture: &'static str,
    pub commit: String,
    /// The time of every file. Units: seconds since 1970.
    pub epoch_s: u64,
    pub is_fast: bool,
}

impl Release {
    /// The release's time in UTC, in a format of `date`.
    pub fn date(&self, format: &str) -> Result<String> {
        Cmd::new("date")
            .env("LC_ALL", "C")
            .args(["--utc", &format!("--date=@{}", self.epoch_s), format])
            .read()
    }

    pub fn rfc_3339(&self) -> Result<String> {
        self.date("+%Y-%m-%dT%H:%M:%SZ")
    }

    /// The name of a file of this release, before its ending.
    pub fn stem(&self) -> String {
        format!("only1mcp-{}-linux-{}", self.version, self.architecture)
    }
}

pub fn dist(args: &DistArgs) -> Result<ExitCode> {
    for (tool, package) in TOOLS {
        ensure!(run::which(tool).is_some(), "{tool} is not on PATH (Debian: apt-get install {package})");
    }
    if let Some(binary) = &args.binary {
        ensure!(binary.is_file(), "--binary: {} is not a file", binary.display());
    }
    if let Some(tag) = &args.tag {
        ensure!(tag == TAG, "--tag: the version in Cargo.toml needs the tag {TAG}, not {tag}");
    }
    args.clients.as_deref().map(clients::check_given).transpose()?;
    args.pgo_profile.as_deref().map(pgo::check).transpose()?;
    let key = args.sign_key.as_deref().map(SigningKey::open).transpose()?;
    let crates = Crates::of_product()?;
    let out = std::path::absolute(args.out.clone().unwrap_or_else(|| crates.target.join("dist")))?;
    let work = out.join(".work");
    tree::remove(&work)?;
    let release = Release {
        root: workspace::root()?,
        made: Tree::new(work.join("made"))?.root,
        work,
        version: env!("CARGO_PKG_VERSION").to_owned(),
        architecture: architecture()?,
        commit: commit()?,
        epoch_s: epoch_s()?,
        is_fast: args.fast,
    };
    let done = make(args, &release, &crates).and_then(|()| finish(&release, &out, key.as_ref()));
    tree::remove(&release.work)?;
    done.map(|()| ExitCode::SUCCESS)
}

fn make(args: &DistArgs, release: &Release, crates: &Crates) -> Result<()> {
    let notices = notices::render(crates)?;
    if args.skip_advisories {
        say("NOT checked against known advisories");
    } else {
        advisories::check(release, crates, &args.advisories)?;
    }
    let runtime = runtime::gather(release, args.runtime.as_deref())?;
    let made = Tree::new(release.made.clone())?;
    clients::gather(crates, args.clients.as_deref(), &made)?;
    let notices = notices + &clients::runtime_notices()?;
    made.write(payload::NOTICES, &notices)?;
    let binary = match &args.binary {
        Some(given) => std::path::absolute(given)?,
        None => build(args, release, crates)?,
    };
    say("stripping the binary; writing man pages, completions and notices");
    let payload = payload::assemble(release, &binary, &notices)?;
    say("packing the tarball, the Debian package and the image");
    std::thread::scope(|scope| {
        let threads = [
            scope.spawn(|| payload::tarball(release, &payload).context("the tarball")),
            scope.spawn(|| deb::pack(release, &payload).context("the Debian package")),
            scope.spawn(|| image::pack(release, &payload, &runtime).context("the image")),
            scope.spawn(|| sbom::write(release, &payload, crates, &runtime).context("the SBOM")),
        ];
        threads.into_iter().try_for_each(|thread| thread.join().map_err(|_| anyhow!("packing panicked"))?)
    })
}

/// Builds the binary, and adds the profile that it was optimized by to the release.
fn build(args: &DistArgs, release: &Release, crates: &Crates) -> Result<PathBuf> {
    let profile = match &args.pgo_profile {
        Some(given) => std::path::absolute(given)?,
        None if args.pgo => pgo::train(crates)?,
        None => return compile::product(crates, Pgo::Off),
    };
    let profile = fs::read(&profile).with_context(|| format!("cannot read {}", profile.display()))?;
    let used = Tree::new(crates.target.clone())?.root.join("dist-used.profdata");
    pgo::install(&profile, &used)?;
    Tree::new(release.made.clone())?.write(&format!("{}.profdata", release.stem()), profile)?;
    compile::product(crates, Pgo::Use(&used))
}

/// Writes and signs the checksums, moves everything to `out`, and prints each file with its size.
fn finish(release: &Release, out: &Path, key: Option<&SigningKey>) -> Result<()> {
    let mut files = tree::files(&release.made)?;
    let sums = Cmd::new("sha256sum").dir(&release.made).args(&files).read()?;
    let made = Tree::new(release.made.clone())?;
    made.write(SUMS, sums + "\n")?;
    match key {
        Some(key) => {
            key.sign(&made.root.join(SUMS))?;
            files.push(SIGNATURE.to_owned());
        }
        None => say("NOT signed: pass --sign-key for packages that others get"),
    }
    files.push(SUMS.to_owned());
    // The list goes first and comes last, so that it never stands beside half a release.
    tree::remove(&out.join(SUMS))?;
    tree::remove(&out.join(SIGNATURE))?;
    let out = Tree::new(out.to_owned())?;
    // Two versions of one package would make the directory useless for `--runtime`.
    let earlier = Tree::new(out.root.join("runtime"))?;
    for file in tree::files(&earlier.root)?.iter().filter(|file| file.ends_with(".deb")) {
        tree::remove(&earlier.root.join(file))?;
    }
    for file in &files {
        let path = out.place(file)?;
        fs::rename(release.made.join(file), &path)
            .with_context(|| format!("cannot write {}", path.display()))?;
        println!("{:>11}  {}", fs::metadata(&path)?.len(), path.display());
    }
    Ok(())
}

fn architecture() -> Result<&'static str> {
    match (std::env::consts::OS, std::env::consts::ARCH) {
        ("linux", "x86_64") => Ok("amd64"),
        ("linux", "aarch64") => Ok("arm64"),
        (os, arch) => {
            Err(anyhow!("packages are made on Linux for x86_64 or aarch64, not on {os} for {arch}"))
        }
    }
}

fn git(args: &[&str]) -> Result<String> {
    Cmd::new("git")
        .args(["--no-optional-locks"])
        .args(args)
        .read()
        .context("a release is made in a git checkout")
}

fn commit() -> Result<String> {
    let commit = git(&["rev-parse", "HEAD"])?;
    if git(&["status", "--porcelain"])?.is_empty() {
        return Ok(commit);
    }
    say("the checkout has changes that are not committed: nobody else can make these bytes");
    Ok(commit + "-dirty")
}

fn epoch_s() -> Result<u64> {
    let text = std::env::var("SOURCE_DATE_EPOCH").or_else(|_| git(&["log", "-1", "--format=%ct"]))?;
    text.parse().with_context(|| format!("SOURCE_DATE_EPOCH must be seconds since 1970, not `{text}`"))
}
