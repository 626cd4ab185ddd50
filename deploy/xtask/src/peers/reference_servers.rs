//! Installs the MCP project's git and SQLite servers, which only an extended test uses.

use anyhow::Result;

use super::kit::Kit;
use super::{Peer, python};

const NAME: &str = "mcp-servers-python";
/// A newer GitPython needs a newer Git than Debian has.
const PACKAGES: &str =
    "mcp==1.30.0 mcp-server-git==2026.10.10 GitPython==3.1.62 mcp-server-sqlite==2025.4.25";

/// Installs `bin/mcp-servers-python`, which can import `mcp_server_git` and `mcp_server_sqlite`.
pub fn ensure(kit: &Kit) -> Result<Peer> {
    let python = python::environment(kit, NAME, PACKAGES)?.join("bin/python");
    kit.starter(NAME, &python, &[])?;
    let origin = "PyPI, mcp-server-git and mcp-server-sqlite".to_owned();
    Ok(Peer { name: NAME, version: python::version(&python, "mcp-server-git")?, origin })
}
