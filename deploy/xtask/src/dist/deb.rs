//! The Debian package: the payload below `/usr`, the service, and the files of `deploy/debian`.

use std::fs;
use std::path::Path;

use anyhow::{Context, Result};

use super::payload::{BINARY, DOCUMENTS};
use super::release::Release;
use super::tree::{self, Tree};
use crate::run::Cmd;

const CONFIGURATION: &str = "etc/only1mcp/node.yaml";

pub fn pack(release: &Release, payload: &Path) -> Result<()> {
    let package = Tree::new(release.work.join("deb"))?;
    let source = |name: &str| tree::read(&release.root.join("deploy").join(name));
    // For Debian a tilde sorts before the release, as a hyphen does in semantic versions.
    let version = release.version.replace('-', "~");
    package.copy(payload, "usr")?;
    let zsh = package.root.join("usr/share/zsh");
    fs::rename(zsh.join("site-functions"), zsh.join("vendor-completions"))?;
    let unit = source("systemd/only1mcp.service")?.replace("/usr/local/bin", "/usr/bin");
    package.write("lib/systemd/system/only1mcp.service", unit)?;
    package.write(CONFIGURATION, source("debian/node.yaml")?)?;
    package.write("usr/share/lintian/overrides/only1mcp", source("debian/lintian-overrides")?)?;

    let control = source("debian/control")?;
    let maintainer = control.lines().find_map(|line| line.strip_prefix("Maintainer: "));
    let documents = Tree::new(package.root.join("usr").join(DOCUMENTS))?;
    tree::remove(&documents.root.join("LICENSE"))?;
    documents.write("copyright", source("debian/copyright")?)?;
    let changelog = format!(
        "only1mcp ({version}) stable; urgency=medium\n\n  * Built from {}.\n\n -- {}  {}\n",
        release.commit,
        maintainer.context("deploy/debian/control names no maintainer")?,
        release.date("--rfc-email")?
    );
    documents.write("changelog", changelog)?;
    Cmd::new("gzip").env("GZIP", "").dir(&documents.root).args(["--no-name", "-9", "changelog"]).read()?;

    let mut files = tree::files(&package.root)?;
    let size_kib = |file: &String| Ok(fs::metadata(package.root.join(file))?.len().div_ceil(1024));
    let size_kib: u64 = files.iter().map(size_kib).sum::<Result<_>>()?;
    files.retain(|file| file != CONFIGURATION);
    package.write("DEBIAN/md5sums", Cmd::new("md5sum").dir(&package.root).args(files).read()? + "\n")?;
    package.write("DEBIAN/conffiles", format!("/{CONFIGURATION}\n"))?;
    let control = control
        .replace("@VERSION@", &version)
        .replace("@ARCHITECTURE@", release.architecture)
        .replace("@SIZE@", &size_kib.to_string())
        .replace("@GLIBC@", &glibc_needed(&payload.join(BINARY))?);
    package.write("DEBIAN/control", control)?;
    for script in ["postinst", "prerm", "postrm"] {
        package.write_executable(&format!("DEBIAN/{script}"), &source(&format!("debian/{script}"))?)?;
    }
    package.settle(release)?;

    let compression = if release.is_fast { ["-Zgzip", "-z1"] } else { ["-Zxz", "-z6"] };
    let file = release.made.join(format!("only1mcp_{version}_{}.deb", release.architecture));
    Cmd::new("dpkg-deb")
        .env("SOURCE_DATE_EPOCH", release.epoch_s.to_string())
        .args(compression)
        .args(["--root-owner-group", "--build"])
        .args([package.root, file])
        .read()
        .map(drop)
}

/// Returns the newest version of the C library of which the binary uses a symbol.
fn glibc_needed(binary: &Path) -> Result<String> {
    let listed = Cmd::new("readelf").args(["--version-info", "--wide"]).args([binary]).read()?;
    let numbers =
        |version: &str| version.split('.').map(|part| part.parse::<u32>().ok()).collect::<Option<Vec<_>>>();
    let versions = listed.split_whitespace().filter_map(|word| word.strip_prefix("GLIBC_"));
    let newest = versions.filter_map(|version| Some((numbers(version)?, version))).max();
    Ok(newest.context("the binary is not linked with the GNU C library")?.1.to_owned())
}
