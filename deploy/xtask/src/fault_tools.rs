//! Finds or installs the executables with which fault tests break networks and disks.

use anyhow::{Context, Result, bail};

use crate::run::{self, Cmd, say};

/// The executables, and the Debian packages that contain them.
const TOOLS: [(&str, &str); 5] = [
    ("ip", "iproute2"),
    ("nft", "nftables"),
    ("mkfs.ext4", "e2fsprogs"),
    ("mount", "mount"),
    ("losetup", "mount"),
];

/// Finds every tool on PATH, or installs its package. Must run as root.
/// Errors: a tool that cannot be installed, with what to do about it.
pub fn ensure() -> Result<()> {
    let missing = missing_packages(|program| run::which(program).is_some());
    if missing.is_empty() {
        return Ok(());
    }
    let packages = missing.join(" ");
    if run::which("apt-get").is_none() {
        bail!("`test --faults` needs some programs on PATH: install {packages} (Debian's names)");
    }
    say(&format!("installing {packages}: fault tests break networks and disks with them"));
    let install = || {
        let fixed = ["install", "-y", "-q", "--no-install-recommends"];
        Cmd::new("apt-get").args(fixed).args(&missing).env("DEBIAN_FRONTEND", "noninteractive").quiet()
    };
    if install().is_ok() {
        return Ok(());
    }
    // The package lists may never have been fetched on this machine.
    Cmd::new("apt-get").args(["update", "-q"]).quiet()?;
    install().with_context(|| format!("apt-get cannot install {packages}; install them by hand"))
}

/// Returns the packages of the executables that are not found.
fn missing_packages(is_found: impl Fn(&str) -> bool) -> Vec<&'static str> {
    let mut packages: Vec<&str> =
        TOOLS.iter().filter(|(program, _)| !is_found(program)).map(|(_, package)| *package).collect();
    packages.dedup();
    packages
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_missing_packages_are_installed() {
        assert_eq!(missing_packages(|_| true), Vec::<&str>::new());
        assert_eq!(missing_packages(|program| program != "nft"), ["nftables"]);
        assert_eq!(missing_packages(|_| false), ["iproute2", "nftables", "e2fsprogs", "mount"]);
    }
}
