//! `docs`: regenerates the pages in `deploy/manual/reference`.
//!
//! The generators are tests of the node (`node/tests/it/pages/reference`), because they need its types and its binary.
//! Without the variable set here, the same tests fail on a stale page.

use std::process::ExitCode;

use anyhow::Result;

use crate::run::{self, Cmd};
use crate::workspace;

pub fn generate() -> Result<ExitCode> {
    // The build covers the whole workspace, as in `test`. A single package would be rebuilt with other features.
    let status = Cmd::new(workspace::cargo())
        .args(["test", "--workspace", "--test", "it", "--", "--quiet", "pages::reference::"])
        .env("ONLY1MCP_WRITE_DOCS", "1")
        .status()?;
    Ok(run::code_of(status))
}
