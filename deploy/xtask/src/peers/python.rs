//! Installs peers from PyPI into virtual environments: the MCP SDK; moto, which emulates AWS KMS and S3; and the peers
//! of logins.

use std::path::PathBuf;

use anyhow::{Context, Result};

use super::Peer;
use super::kit::Kit;
use crate::run::{self, Cmd};

/// Versions are pinned, so that tests always run against the same peers.
const MCP: &str = "mcp==2.3.0 fastmcp-slim[client,server]==4.2.10";
const MCP_1: &str = "mcp==1.30.0";
const MOTO: &str = "moto[server]==5.2.1";
const IDENTITY: &str = "pysaml2==7.5.5 scim2-cli==0.6.0 aiosmtpd==1.4.6";

/// Installs the MCP SDK and fastmcp. `bin/mcp-python` is the Python interpreter that has them.
pub fn ensure(kit: &Kit) -> Result<Peer> {
    let dir = environment(kit, "mcp-python", MCP)?;
    let python = dir.join("bin").join("python");
    kit.starter("mcp-python", &python, &[])?;
    Ok(Peer { name: "mcp-python", version: version(&python, "mcp")?, origin: "PyPI, mcp".to_owned() })
}

/// Installs the SDK's first major version, for `bin/mcp-python-1`.
pub fn ensure_first(kit: &Kit) -> Result<Peer> {
    let python = environment(kit, "mcp-python-1", MCP_1)?.join("bin").join("python");
    kit.starter("mcp-python-1", &python, &[])?;
    Ok(Peer { name: "mcp-python-1", version: version(&python, "mcp")?, origin: "PyPI, mcp".to_owned() })
}

/// Installs the AWS emulator. Start it as `bin/moto-server -H 127.0.0.1 -p PORT`.
pub fn ensure_moto(kit: &Kit) -> Result<Peer> {
    let dir = environment(kit, "moto-server", MOTO)?;
    let python = dir.join("bin").join("python");
    kit.starter("moto-server", &dir.join("bin").join("moto_server"), &[])?;
    Ok(Peer { name: "moto-server", version: version(&python, "moto")?, origin: "PyPI, moto".to_owned() })
}

/// Installs a SAML provider and a mail server, which `bin/identity-python` can import, and the client `bin/scim2`.
pub fn ensure_identity(kit: &Kit) -> Result<Vec<Peer>> {
    let bin = environment(kit, "identity-python", IDENTITY)?.join("bin");
    let python = bin.join("python");
    kit.starter("identity-python", &python, &[])?;
    kit.starter("scim2", &python, &[&bin.join("scim2")])?;
    let peer = |(name, package)| {
        Ok(Peer { name, version: version(&python, package)?, origin: format!("PyPI, {package}") })
    };
    [("identity-python", "pysaml2"), ("scim2", "scim2-cli")].into_iter().map(peer).collect()
}

/// Returns the version of a package that this interpreter has.
pub fn version(python: &std::path::Path, package: &str) -> Result<String> {
    let ask = format!("from importlib.metadata import version; print(version('{package}'))");
    Cmd::new(python)
        .args(["-c", &ask])
        .read()
        .context("the Python environment in .peers is broken: remove .peers and try again")
}

/// Creates a virtual environment with the packages that `spec` names, with spaces between them. To save time, modules
/// are compiled only when they are imported, and the machine's pip is used if it can install elsewhere.
pub fn environment(kit: &Kit, name: &str, spec: &str) -> Result<PathBuf> {
    kit.install(name, spec, |dir| {
        let (python, own) = (interpreter()?, dir.join("bin").join("python"));
        let has_pip = has_usable_pip(python);
        Cmd::new(python)
            .args(["-m", "venv"])
            .args(has_pip.then_some("--without-pip"))
            .args([dir])
            .quiet()
            .context("cannot make a virtual environment (Debian: apt-get install python3-venv)")?;
        let pip = if has_pip {
            Cmd::new(python).args(["-m", "pip", "--python"]).args([own])
        } else {
            Cmd::new(own).args(["-m", "pip"])
        };
        pip.args(["install", "--quiet", "--disable-pip-version-check", "--no-compile"])
            .args(spec.split(' '))
            .quiet()
            .context("pip could not install the package: is PyPI reachable?")
    })
}

/// Whether a Python is installed that can create environments and install packages into them.
pub fn has_python() -> bool {
    interpreter().is_ok_and(|python| {
        has_usable_pip(python) || Cmd::new(python).args(["-c", "import ensurepip"]).read().is_ok()
    })
}

/// Whether the interpreter's own pip can install into another environment.
fn has_usable_pip(python: &str) -> bool {
    Cmd::new(python).args(["-m", "pip", "--help"]).read().is_ok_and(|help| help.contains("--python "))
}

fn interpreter() -> Result<&'static str> {
    ["python3.13", "python3.12", "python3.11", "python3.10", "python3"]
        .into_iter()
        .find(|name| run::which(name).is_some() && is_usable(name))
        .context("Python 3.10 or newer is not on PATH (Debian: apt-get install python3-venv)")
}

/// Whether the interpreter starts and is new enough. A version manager's shim may exist and still not start.
fn is_usable(python: &str) -> bool {
    Cmd::new(python).args(["-c", "import sys; sys.exit(sys.version_info < (3, 10))"]).read().is_ok()
}
