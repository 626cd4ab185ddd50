//! Installs the linters and type checkers for JavaScript and Python.

use std::path::{Path, PathBuf};

use anyhow::Result;

use super::kit::Kit;
use super::{directory, node, python};
use crate::run::Cmd;

const NPM: [&str; 5] =
    ["eslint@10.17.0", "@eslint/js@10.0.1", "globals@17.15.1", "typescript@7.1.2", "@types/node@22.20.8"];
const PYPI: &str = "ruff==0.17.8 mypy==2.5.0";

/// ESLint and the TypeScript compiler.
pub struct JavaScriptLinters {
    node: PathBuf,
    /// The directory that contains `node_modules`.
    pub dir: PathBuf,
}

impl JavaScriptLinters {
    pub fn ensure() -> Result<Self> {
        let kit = Kit::open(directory()?)?;
        let (node, _) = node::node(&kit)?;
        let install = |dir: &Path| node::npm(dir, &NPM.map(str::to_owned), node.parent());
        Ok(Self { dir: kit.install("javascript-linters", &NPM.join(" "), install)?, node })
    }

    /// Returns the command that runs `eslint` or `tsc`.
    pub fn command(&self, name: &str) -> Cmd {
        Cmd::new(&self.node).args([self.dir.join("node_modules/.bin").join(name)])
    }
}

/// Ruff and mypy.
pub struct PythonLinters {
    python: PathBuf,
}

impl PythonLinters {
    pub fn ensure() -> Result<Self> {
        let dir = python::environment(&Kit::open(directory()?)?, "python-linters", PYPI)?;
        Ok(Self { python: dir.join("bin/python") })
    }

    /// Returns the command that runs `ruff` or `mypy`.
    pub fn command(&self, name: &str) -> Cmd {
        Cmd::new(&self.python).args(["-m", name])
    }
}
