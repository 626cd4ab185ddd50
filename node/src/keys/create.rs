//! `keys init` and `keys add`: new key-encryption keys in a key file, in Vault or on a PKCS#11 token.

use std::path::{Path, PathBuf};

use anyhow::{Context as _, ensure};
use clap::Args;
use only1mcp_backup::Protection;
use only1mcp_keys::{KeyFile, KeyProvider as _, ServiceKeys};

use crate::print;

#[derive(Debug, Args)]
pub(super) struct Destination {
    /// The key file.
    #[arg(long, value_name = "FILE", required_unless_present = "config")]
    file: Option<PathBuf>,
    /// Use the Vault or PKCS#11 token of this configuration, or of another file with a section `keys:`.
    #[arg(long, value_name = "FILE", conflicts_with = "file")]
    config: Option<PathBuf>,
    /// Another key in that service than the configured one, such as a tenant's.
    #[arg(long, value_name = "NAME", conflicts_with = "file")]
    key: Option<String>,
}

impl Destination {
    fn service(&self) -> anyhow::Result<ServiceKeys> {
        let path = self.config.as_deref().context("give --file or --config")?;
        let service = match Protection::load(path)? {
            Protection::Keys(keys) => ServiceKeys::of(&keys),
            Protection::Plaintext | Protection::Unspecified => None,
        };
        let service = service.with_context(|| {
            format!("{} has neither keys.vault nor keys.pkcs11: for a key file, use --file", path.display())
        })?;
        Ok(service.under(self.key.as_deref().unwrap_or(service.key()))?)
    }

    pub(super) async fn init(&self, if_missing: bool) -> anyhow::Result<()> {
        if let Some(file) = &self.file {
            return init_file(file, if_missing);
        }
        let service = self.service()?;
        let (is_new, key) = (service.create_key().await?, service.key());
        ensure!(is_new || if_missing, "key {key} exists: `keys add` rotates it (ALREADY_EXISTS)");
        print::progress(format!("key {key} {}", if is_new { "was created" } else { "exists" }));
        Ok(())
    }

    pub(super) async fn add(&self) -> anyhow::Result<()> {
        if let Some(file) = &self.file {
            let made = KeyFile::add_key(file)?;
            print::progress(format!("{} wraps with key {} from now on", file.display(), made.current()));
            print::progress("back up the file again: earlier copies lack this key");
            return Ok(());
        }
        let service = self.service()?;
        service.renew().await?;
        print::progress(format!("key {} has a new version: run `keys rewrap` for each node", service.key()));
        Ok(())
    }
}

fn init_file(file: &Path, if_missing: bool) -> anyhow::Result<()> {
    if if_missing && file.exists() {
        print::progress(format!("{} exists", file.display()));
        return Ok(());
    }
    let made = KeyFile::create(file)?;
    print::progress(format!("{} holds key {}; in the node's configuration:", file.display(), made.current()));
    let path = std::path::absolute(file).unwrap_or_else(|_| file.to_owned());
    println!("keys: {{ file: {} }}", serde_json::to_string(&path)?);
    Ok(())
}
