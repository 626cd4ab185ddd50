//! Runs other executables. Prints most commands before they start, and names the command in errors.

use std::ffi::OsStr;
use std::io::{BufRead as _, BufReader};
use std::path::{Path, PathBuf};
use std::process::{Command, ExitCode, ExitStatus, Stdio};
use std::{env, fmt};

use anyhow::{Context, Result, bail};

use crate::workspace;

/// Prints one progress line on stderr.
pub fn say(line: &str) {
    eprintln!("xtask: {line}");
}

/// A command that runs in the checkout.
pub struct Cmd {
    inner: Command,
}

impl Cmd {
    pub fn new(program: impl AsRef<OsStr>) -> Self {
        let mut inner = Command::new(program);
        // The outer `cargo run` sets these variables for xtask. If the inner cargo inherited them, it would rebuild
        // packages whose build scripts read them.
        for (name, _) in env::vars_os() {
            let text = name.to_string_lossy();
            if text.starts_with("CARGO_PKG_") || text.starts_with("CARGO_MANIFEST_") {
                inner.env_remove(&name);
            }
        }
        if let Ok(root) = workspace::root() {
            inner.current_dir(root);
        }
        Self { inner }
    }

    pub fn args(mut self, args: impl IntoIterator<Item = impl AsRef<OsStr>>) -> Self {
        self.inner.args(args);
        self
    }

    pub fn env(mut self, name: &str, value: impl AsRef<OsStr>) -> Self {
        self.inner.env(name, value);
        self
    }

    pub fn dir(mut self, dir: &Path) -> Self {
        self.inner.current_dir(dir);
        self
    }

    /// Puts `dir` first on PATH.
    pub fn path_first(mut self, dir: &Path) -> Result<Self> {
        let old = env::var_os("PATH").unwrap_or_default();
        let dirs = std::iter::once(dir.to_path_buf()).chain(env::split_paths(&old));
        let joined = env::join_paths(dirs).context("a directory on PATH cannot be joined")?;
        self.inner.env("PATH", joined);
        Ok(self)
    }

    /// Runs the command with xtask's own output streams, and returns its exit status.
    pub fn status(mut self) -> Result<ExitStatus> {
        say(&format!("$ {self}"));
        self.inner.status().with_context(|| format!("cannot start `{self}`"))
    }

    /// As `status`, and also passes each line of the standard output to `observe`.
    pub fn status_with_lines(mut self, mut observe: impl FnMut(&str)) -> Result<ExitStatus> {
        say(&format!("$ {self}"));
        let spawned = self.inner.stdout(Stdio::piped()).spawn();
        let mut child = spawned.with_context(|| format!("cannot start `{self}`"))?;
        let stdout = child.stdout.take().context("the command has no standard output")?;
        for line in BufReader::new(stdout).split(b'\n') {
            let line = String::from_utf8_lossy(&line?).into_owned();
            println!("{line}");
            observe(&line);
        }
        Ok(child.wait()?)
    }

    /// Runs the command with xtask's own output streams.
    /// Errors: the command failed.
    pub fn must(self) -> Result<()> {
        let command = self.to_string();
        let status = self.status()?;
        if !status.success() {
            bail!("`{command}` ended with {status}");
        }
        Ok(())
    }

    /// Runs the command without showing its output.
    /// Errors: the command failed, with the end of its output.
    pub fn quiet(mut self) -> Result<()> {
        say(&format!("$ {self}"));
        let out =
            self.inner.stdin(Stdio::null()).output().with_context(|| format!("cannot start `{self}`"))?;
        if !out.status.success() {
            let output = [out.stdout, out.stderr].concat();
            bail!("`{self}` ended with {}:\n{}", out.status, tail(&String::from_utf8_lossy(&output)));
        }
        Ok(())
    }

    /// Runs the command and returns its standard output, trimmed.
    /// Errors: the command failed, with the end of its error output.
    pub fn read(mut self) -> Result<String> {
        let out =
            self.inner.stdin(Stdio::null()).output().with_context(|| format!("cannot start `{self}`"))?;
        if !out.status.success() {
            bail!("`{self}` ended with {}:\n{}", out.status, tail(&String::from_utf8_lossy(&out.stderr)));
        }
        Ok(String::from_utf8_lossy(&out.stdout).trim().to_owned())
    }
}

impl fmt::Display for Cmd {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let program = Path::new(self.inner.get_program());
        write!(f, "{}", program.file_name().unwrap_or(program.as_os_str()).to_string_lossy())?;
        for arg in self.inner.get_args() {
            write!(f, " {}", arg.to_string_lossy())?;
        }
        Ok(())
    }
}

/// Finds the first executable of that name on PATH.
pub fn which(name: &str) -> Option<PathBuf> {
    let path = env::var_os("PATH")?;
    env::split_paths(&path).map(|dir| dir.join(name)).find(|file| file.is_file())
}

/// Returns the exit code of an executable, or a failure if a signal ended it.
pub fn code_of(status: ExitStatus) -> ExitCode {
    match status.code().and_then(|code| u8::try_from(code).ok()) {
        Some(code) => ExitCode::from(code),
        None => ExitCode::FAILURE,
    }
}

/// Returns the last lines of a text.
fn tail(text: &str) -> String {
    let lines: Vec<&str> = text.lines().collect();
    let from = lines.len().saturating_sub(30);
    lines.into_iter().skip(from).collect::<Vec<_>>().join("\n")
}
