//! How a process finds the run that it is in.
//!
//! Agents hide variables from the helpers and MCP servers that they start, but all of them keep `PATH`. So each run has a
//! private directory at the end of `PATH`, with a copy of its variables.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::{env, fs, io};

use crate::connect::RUN_AUTHORIZATION;
use crate::{Failure, KEY, RUN, files, value_of};

const DIRECTORY_PREFIX: &str = "only1mcp-run-";
const FILE: &str = "variables.json";

/// Returns the credential of the run that this process is in, if any.
/// Errors: the run's credential was withheld. Nothing may then fall back to the person's login.
pub fn enclosing_run() -> Result<Option<String>, Failure> {
    let Some(run) = value_of(RUN).or_else(|| Some(innermost()?.0)) else { return Ok(None) };
    let of_header = || Some(run_variable(RUN_AUTHORIZATION)?.strip_prefix("Bearer ")?.to_owned());
    let missing = format!("this process is in the run {run}, which has ended or did not pass {KEY} on to it");
    value_of(KEY).or_else(of_header).map(Some).ok_or_else(|| Failure::new("RUN_CREDENTIAL_MISSING", missing))
}

/// Returns a variable, or the value that the enclosing run gave it before it was hidden.
pub(crate) fn run_variable(name: &str) -> Option<String> {
    let saved = || {
        let (_, directory) = innermost().filter(|(id, _)| value_of(RUN).is_none_or(|run| run == *id))?;
        let text = fs::read(directory.join(FILE)).ok()?;
        serde_json::from_slice::<BTreeMap<String, String>>(&text).ok()?.remove(name)
    };
    value_of(name).or_else(saved)
}

/// Returns the id and the directory of the last run in `PATH`.
fn innermost() -> Option<(String, PathBuf)> {
    let id_of = |path: &Path| Some(path.file_name()?.to_str()?.strip_prefix(DIRECTORY_PREFIX)?.to_owned());
    env::split_paths(&env::var_os("PATH")?).filter_map(|path| Some((id_of(&path)?, path))).last()
}

/// Creates the directory of a run. A pipeline may have no writable home.
pub(super) fn save(id: &str, variables: &BTreeMap<&str, String>) -> io::Result<PathBuf> {
    let write = |parent: PathBuf| {
        let directory = parent.join(format!("{DIRECTORY_PREFIX}{id}"));
        files::create_private_directory(&directory)?;
        files::replace(&directory.join(FILE), &serde_json::to_vec(variables)?, None).map(|()| directory)
    };
    files::directory().map_err(io::Error::other).and_then(write).or_else(|_| write(env::temp_dir()))
}
