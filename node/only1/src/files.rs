//! The client's own directory, and atomic writes on every system.

use std::fs::{self, DirBuilder};
use std::io::{self, Write as _};
use std::path::{Path, PathBuf};
use std::sync::OnceLock;

use crate::Failure;

/// The directory that the command line names.
pub(crate) static GIVEN_DIRECTORY: OnceLock<PathBuf> = OnceLock::new();

/// Returns the directory of saved logins. On Windows it is in the local profile, which other users cannot read, and which
/// does not roam to other machines.
pub fn directory() -> Result<PathBuf, Failure> {
    let variable = if cfg!(windows) { "LOCALAPPDATA" } else { "XDG_CONFIG_HOME" };
    let base = std::env::var_os(variable).map(PathBuf::from).filter(|path| path.is_absolute());
    let named = GIVEN_DIRECTORY.get().cloned().or(base.map(|base| base.join("only1mcp")));
    let missing = || Failure::new("NO_HOME", format!("there is no home directory: set {variable}"));
    named.or_else(usual_directory).ok_or_else(missing)
}

/// Returns the directory of saved logins if no variable moves it.
pub(crate) fn usual_directory() -> Option<PathBuf> {
    Some(std::env::home_dir()?.join(if cfg!(windows) { "AppData/Local" } else { ".config" }).join("only1mcp"))
}

/// Creates a directory and its parents for this user alone.
pub fn create_private_directory(path: &Path) -> io::Result<()> {
    let mut builder = DirBuilder::new();
    #[cfg(unix)]
    std::os::unix::fs::DirBuilderExt::mode(&mut builder, 0o700);
    builder.recursive(true).create(path)
}

/// Replaces a file as a whole. Without `permissions`, only this user can read it.
pub fn replace(path: &Path, content: &[u8], permissions: Option<fs::Permissions>) -> io::Result<()> {
    let mut file = tempfile::NamedTempFile::new_in(path.parent().unwrap_or(Path::new(".")))?;
    file.write_all(content)?;
    permissions.map(|permissions| file.as_file().set_permissions(permissions)).transpose()?;
    file.as_file().sync_all()?;
    // Unlike `persist`, this replaces a file that another process has open on Windows.
    fs::rename(file.into_temp_path().keep()?, path)
}
