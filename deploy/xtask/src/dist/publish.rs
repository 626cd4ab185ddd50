//! `publish`: uploads what `dist` has made. The image and the chart go to a registry, and the files to a GitHub release.

use std::path::{Path, PathBuf};
use std::process::ExitCode;

use anyhow::{Context, Result, ensure};
use clap::Args;

use super::release::{SIGNATURE, SUMS, TAG};
use super::signature::SigningKey;
use super::tree::{self, Tree};
use crate::run::{self, Cmd, say};
use crate::workspace;

const VERSION: &str = env!("CARGO_PKG_VERSION");
/// The line of the chart's values that names the image.
const IMAGE_VALUE: &str = "  repository: only1mcp ";

#[derive(Args)]
pub struct PublishArgs {
    /// The GitHub repository. It must have the tag of this version.
    #[arg(long, value_name = "OWNER/NAME")]
    repository: String,
    /// Where the image and the chart go; `ghcr.io/OWNER` by default. Log in to it first, with `docker login`.
    #[arg(long, value_name = "HOST/PATH")]
    registry: Option<String>,
    /// The directory that `dist` wrote.
    #[arg(long, value_name = "DIR", default_value = "target/dist")]
    from: PathBuf,
    /// Signs the checksums, as `dist --sign-key` does. An unsigned release is not published.
    #[arg(long, value_name = "FILE")]
    sign_key: Option<PathBuf>,
}

pub fn publish(args: &PublishArgs) -> Result<ExitCode> {
    let (owner, _) = args.repository.split_once('/').context("--repository must be OWNER/NAME")?;
    let registry = args.registry.clone().unwrap_or_else(|| format!("ghcr.io/{}", owner.to_lowercase()));
    let is_plain = registry.starts_with("127.0.0.1:") || registry.starts_with("localhost:");
    let from = std::path::absolute(&args.from)?;
    let files = verified_files(&from)?;
    let is_image =
        |file: &&String| file.starts_with(&format!("only1mcp-{VERSION}-")) && file.ends_with(".oci.tar");
    let archive =
        files.iter().find(is_image).with_context(|| format!("{SUMS} lists no image of {VERSION}"))?;
    if let Some(key) = &args.sign_key {
        let key = SigningKey::open(key)?;
        tree::remove(&from.join(SIGNATURE))?;
        key.sign(&from.join(SUMS))?;
    }
    ensure!(from.join(SIGNATURE).is_file(), "the release is not signed: pass --sign-key");
    for tool in ["skopeo", "helm", "gh"] {
        ensure!(run::which(tool).is_some(), "{tool} is not on PATH");
    }
    // Before any upload, because a registry lets a published image be replaced.
    let api = |path: &str| Cmd::new("gh").args(["api", &format!("repos/{}/{path}", args.repository)]);
    api(&format!("git/ref/tags/{TAG}")).read().with_context(|| format!("cannot find {TAG} on GitHub"))?;
    let published =
        api("releases").args(["--paginate", "--jq=.[] | select(.draft | not) | .tag_name"]).read()?;
    ensure!(!published.lines().any(|tag| tag == TAG), "{TAG} is already published");

    let image = format!("{registry}/only1mcp");
    let chart = pack_chart(&from.join(".work"), &image)?;
    Cmd::new("skopeo")
        .dir(&from)
        // The source is a file, whose checksum is verified.
        .args(["--insecure-policy", "copy", "--preserve-digests"])
        .args(is_plain.then_some("--dest-tls-verify=false"))
        .args([format!("oci-archive:{archive}"), format!("docker://{image}:{VERSION}")])
        .must()?;
    let push = Cmd::new("helm").args([Path::new("push"), &chart]).args([format!("oci://{registry}/charts")]);
    push.args(is_plain.then_some("--plain-http")).must()?;
    tree::remove(&from.join(".work"))?;
    // The release comes last, because it announces the rest.
    let notes = format!(
        "Image: `{image}:{VERSION}`\n\nChart: `oci://{registry}/charts/only1mcp`\n\n\
         [Changelog](https://github.com/{}/blob/{TAG}/deploy/CHANGELOG.md)",
        args.repository
    );
    Cmd::new("gh")
        .dir(&from)
        .args(["release", "create", TAG, "--repo", &args.repository, "--title", VERSION, "--notes", &notes])
        .args(VERSION.contains('-').then_some("--prerelease"))
        .args(&files)
        .args([SUMS, SIGNATURE])
        .must()?;
    say(&format!("published {TAG}"));
    Ok(ExitCode::SUCCESS)
}

/// Returns the files that the checksums list. The directory may also hold those of earlier versions.
fn verified_files(from: &Path) -> Result<Vec<String>> {
    let sums = tree::read(&from.join(SUMS)).context("run `cargo xtask dist` first")?;
    let check = Cmd::new("sha256sum").dir(from).args(["--check", "--strict", "--quiet", SUMS]).quiet();
    check.context("the release has changed since `dist` made it")?;
    Ok(sums.lines().filter_map(|line| Some(line.split_once("  ")?.1.to_owned())).collect())
}

/// Packs the chart with `image` as its default, and returns the archive.
fn pack_chart(work: &Path, image: &str) -> Result<PathBuf> {
    tree::remove(work)?;
    let work = Tree::new(work.to_owned())?;
    work.copy(&workspace::root()?.join("deploy/helm/only1mcp"), "chart")?;
    let values = tree::read(&work.root.join("chart/values.yaml"))?;
    let line =
        values.lines().find(|line| line.starts_with(IMAGE_VALUE)).context("the chart names no image")?;
    work.write("chart/values.yaml", values.replace(line, &format!("  repository: {image}")))?;
    Cmd::new("helm").dir(&work.root).args(["package", "chart"]).quiet()?;
    Ok(work.root.join(format!("only1mcp-{VERSION}.tgz")))
}
