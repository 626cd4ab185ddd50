//! Signs the checksums with an SSH key, in the format that `ssh-keygen -Y verify` checks.

use std::path::{Path, PathBuf};

use anyhow::{Context, Result, ensure};

use crate::run::{self, Cmd};

/// Keeps a signature that the same key made for another purpose from passing as a release's.
const NAMESPACE: &str = "only1mcp-release";

/// A key file that `ssh-keygen` can read.
pub struct SigningKey(PathBuf);

impl SigningKey {
    /// Checks the file before the long build, without asking for its passphrase.
    pub fn open(path: &Path) -> Result<Self> {
        ensure!(
            run::which("ssh-keygen").is_some(),
            "ssh-keygen is not on PATH (Debian: apt-get install openssh-client)"
        );
        let path = std::path::absolute(path)?;
        Cmd::new("ssh-keygen").args(["-l", "-f"]).args([&path]).read().with_context(|| {
            format!("--sign-key: {} is not an SSH key; make one with `ssh-keygen -t ed25519`", path.display())
        })?;
        Ok(Self(path))
    }

    /// Writes the signature beside `file`, with `.sig` appended. It may ask for the key's passphrase.
    pub fn sign(&self, file: &Path) -> Result<()> {
        let command = Cmd::new("ssh-keygen").args(["-Y", "sign", "-n", NAMESPACE, "-f"]);
        command.args([self.0.as_path(), file]).must().context("cannot sign the checksums")
    }
}
