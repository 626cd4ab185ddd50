//! Installs the few tools that tests need on the system itself. Everything else goes into `.peers/`.

use std::io::IsTerminal as _;

use anyhow::{Context, Result, ensure};

use crate::peers;
use crate::run::{self, Cmd, say};

/// An executable, and the Debian package that contains it.
type Tool = (&'static str, &'static str);

const TEST_TOOLS: [Tool; 6] = [
    ("curl", "curl"),
    ("git", "git"),
    ("jq", "jq"),
    ("kill", "procps"),
    ("npm", "npm"),
    ("ssh-keygen", "openssh-client"),
];
/// These break networks and disks.
const FAULT_TOOLS: [Tool; 5] = [
    ("ip", "iproute2"),
    ("nft", "nftables"),
    ("mkfs.ext4", "e2fsprogs"),
    ("mount", "mount"),
    ("losetup", "mount"),
];

/// Installs what all tests need, and what installs the peers.
pub fn ensure_for_tests() -> Result<()> {
    let mut packages = missing(&TEST_TOOLS, is_on_path);
    packages.extend((!peers::has_python()).then_some("python3-venv"));
    install(&packages)
}

/// Installs what only the fault tests need.
pub fn ensure_for_faults() -> Result<()> {
    install(&missing(&FAULT_TOOLS, is_on_path))
}

fn is_on_path(program: &str) -> bool {
    run::which(program).is_some()
}

fn missing(tools: &[Tool], is_found: impl Fn(&str) -> bool) -> Vec<&'static str> {
    let mut packages: Vec<&str> =
        tools.iter().filter(|(program, _)| !is_found(program)).map(|(_, package)| *package).collect();
    packages.dedup();
    packages
}

fn install(packages: &[&str]) -> Result<()> {
    if packages.is_empty() {
        return Ok(());
    }
    let names = packages.join(" ");
    ensure!(is_on_path("apt-get"), "the tests need these packages (Debian's names); install them: {names}");
    say(&format!("will install on this system, with apt-get: {names}"));
    let script = format!("apt-get update -q && apt-get install -y -q --no-install-recommends {names}");
    let advice = format!("the tests need system packages; as root, run: {script}");
    let command = if Cmd::new("id").args(["-u"]).read()? == "0" {
        Cmd::new("env")
    } else {
        ensure!(is_on_path("sudo") && confirm_sudo()?, advice);
        Cmd::new("sudo").args(["env"])
    };
    command.args(["DEBIAN_FRONTEND=noninteractive", "sh", "-c", &script]).quiet().context(advice)
}

fn confirm_sudo() -> Result<bool> {
    let mut answer = String::new();
    if std::io::stdin().is_terminal() {
        eprint!("Install them with sudo? [y/N] ");
        std::io::stdin().read_line(&mut answer)?;
    }
    Ok(matches!(answer.trim(), "y" | "Y" | "yes"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_missing_packages_are_installed() {
        assert_eq!(missing(&TEST_TOOLS, |_| true), [""; 0]);
        assert_eq!(missing(&TEST_TOOLS, |program| program != "ssh-keygen"), ["openssh-client"]);
        assert_eq!(missing(&FAULT_TOOLS, |_| false), ["iproute2", "nftables", "e2fsprogs", "mount"]);
    }
}
