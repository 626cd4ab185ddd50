//! Installs the clients and MCP servers of the differential test: in pinned versions, or the newest.

use anyhow::{Context, Result};

use super::kit::Kit;
use super::{Peer, node, python};
use crate::run::Cmd;

/// A package's name and its pinned version.
type Package = (&'static str, &'static str);

const NPM: [Package; 16] = [
    ("@anthropic-ai/claude-code", "2.1.358"),
    ("@openai/codex", "0.177.4"),
    ("@anthropic-ai/sdk", "1.25.0"),
    ("openai", "7.83.0"),
    ("ai", "7.1.24"),
    ("@ai-sdk/anthropic", "4.0.129"),
    ("@ai-sdk/mcp", "2.0.108"),
    ("@ai-sdk/openai", "4.0.145"),
    ("zod", "4.7.0"),
    ("@modelcontextprotocol/client", "2.6.0"),
    ("@modelcontextprotocol/sdk", "1.32.3"),
    ("@modelcontextprotocol/server-everything", "2026.8.31"),
    ("@modelcontextprotocol/server-filesystem", "2026.8.31"),
    ("@modelcontextprotocol/server-memory", "2026.8.31"),
    ("@modelcontextprotocol/server-postgres", "0.6.2"),
    ("@playwright/mcp", "0.0.88"),
];
/// The other agents that `only1 connect` sets up.
const NPM_AGENTS: [Package; 2] = [("opencode-ai", "1.19.6"), ("@google/gemini-cli", "0.72.0")];
const PYPI: [Package; 5] = [
    ("mcp", "2.4.1"),
    ("anthropic", "2.25.0"),
    ("openai", "3.77.0"),
    ("fastmcp", "4.2.12"),
    ("mcp-server-motherduck", "1.1.0"),
];
/// Servers that run with [`FIRST_SDK`].
const PYPI_FIRST_SDK: [Package; 5] = [
    ("mcp-server-fetch", "2026.10.10"),
    ("mcp-server-git", "2026.10.10"),
    ("mcp-server-sqlite", "2025.4.25"),
    ("mcp-server-time", "2026.10.10"),
    ("redis-mcp-server", "0.5.1"),
];
/// Stays pinned, because some servers do not declare that they fail with version 2. A newer GitPython needs a newer
/// Git than Debian has.
const FIRST_SDK: &str = "mcp==1.30.0 GitPython==3.1.62";

#[derive(Clone, Copy)]
pub enum Versions {
    Pinned,
    Newest,
}

impl Versions {
    /// Returns what to ask a package manager for, which writes `separator` before a version.
    fn specs(self, packages: &[Package], separator: &str) -> Vec<String> {
        let spec = |(name, version): &Package| match self {
            Self::Pinned => format!("{name}{separator}{version}"),
            Self::Newest => (*name).to_owned(),
        };
        packages.iter().map(spec).collect()
    }
}

/// Installs `transparency-node`, `agents-node`, `transparency-python` and `transparency-python-1` into `target`, with the
/// Node.js of `kit`.
pub fn ensure(kit: &Kit, target: &Kit, versions: Versions) -> Result<Vec<Peer>> {
    let (node, _) = node::node(kit)?;
    let mut found = Vec::new();
    for (directory, packages) in [("transparency-node", &NPM[..]), ("agents-node", &NPM_AGENTS)] {
        let specs = versions.specs(packages, "@");
        let dir = target.install(directory, &specs.join(" "), |dir| node::npm(dir, &specs, node.parent()))?;
        for (name, _) in packages {
            let manifest = dir.join("node_modules").join(name).join("package.json");
            let version =
                Cmd::new(&node).args(["--print", "require(process.argv[1]).version"]).args([manifest]).read();
            let version = version.with_context(|| format!("cannot read the version of {name}"))?;
            found.push(Peer { name, version, origin: "npm registry".to_owned() });
        }
    }
    for (environment, packages, sdk) in
        [("transparency-python", PYPI, None), ("transparency-python-1", PYPI_FIRST_SDK, Some(FIRST_SDK))]
    {
        let mut specs = versions.specs(&packages, "==");
        specs.extend(sdk.map(str::to_owned));
        let python = python::environment(target, environment, &specs.join(" "))?.join("bin/python");
        for (name, _) in packages {
            found.push(Peer { name, version: python::version(&python, name)?, origin: "PyPI".to_owned() });
        }
    }
    Ok(found)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_pinned_specs_have_versions() {
        let packages = [("@openai/codex", "1.2.3")];
        assert_eq!(Versions::Pinned.specs(&packages, "@"), ["@openai/codex@1.2.3"]);
        assert_eq!(Versions::Newest.specs(&packages, "@"), ["@openai/codex"]);
    }
}
