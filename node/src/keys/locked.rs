//! Restores or discards the generations that a stopped node's key file does not open.

use std::collections::BTreeSet;
use std::path::PathBuf;
use std::sync::Arc;

use anyhow::ensure;
use clap::Args;
use only1mcp_backup::KeyTable;
use only1mcp_consensus::offline::stored_state;
use only1mcp_keys::{RecoveryKey, generation_check};
use only1mcp_storage::{DataDirectory, EncryptionKeys, Encryptor, Key32, stores};

use super::command::{NodeArgs, configured, directory_of};
use super::table_context;
use crate::doctor::Output;
use crate::host::HostClock;

#[derive(Debug, Args)]
pub(super) struct RestoreArgs {
    #[command(flatten)]
    node: NodeArgs,
    /// The key table, from `ctl backup keys` or the backup schedule.
    #[arg(long, value_name = "FILE")]
    key_table: PathBuf,
    /// The private part of the recovery key for which the table was written.
    #[arg(long, value_name = "FILE")]
    private: PathBuf,
    /// The output format.
    #[arg(short, long, value_enum, default_value_t)]
    output: Output,
}

#[derive(Debug, Args)]
pub(super) struct DiscardArgs {
    #[command(flatten)]
    node: NodeArgs,
    /// Confirms that names, addresses, passwords, second factors and recordings stay unreadable.
    #[arg(long, required = true)]
    lose_personal_data: bool,
    /// The output format.
    #[arg(short, long, value_enum, default_value_t)]
    output: Output,
}

pub(super) async fn restore(args: &RestoreArgs) -> anyhow::Result<()> {
    let (config, directory, mut ring) = directory_of(&args.node)?;
    let provider = configured(&config).await?.provider;
    // Another node's key file must not receive the key.
    let opened = ring.open_available(provider.as_ref()).await?;
    let table = KeyTable::read(&args.key_table)?;
    let (generation, recovery) =
        (table.generation, RecoveryKey::parse(&only1mcp_text::read(&args.private)?)?);
    let key = recovery.unwrap(&table.wrapped_generation()?, &table_context(generation))?;
    // This also keeps a destroyed generation from returning.
    ensure!(
        ring.is_key_of(generation, &key)
            || (ring.generations().iter().all(|stored| *stored < generation)
                && is_current(&directory, opened, (generation, &key))?),
        "this node does not store the table's generation {generation}: use the newest table of this cluster, or restore a backup with `restore --key-table` (KEY_TABLE_MISMATCH)"
    );
    ring.keep_generation(&directory, provider.as_ref(), (generation, &key), HostClock.now_ms()).await?;
    print(args.output, "restored", &BTreeSet::from([generation]));
    Ok(())
}

/// Checks a key against the replicated state, because `keys recover` removes lost generations from the ring.
fn is_current(
    directory: &DataDirectory,
    opened: EncryptionKeys,
    (generation, key): (u32, &Key32),
) -> anyhow::Result<bool> {
    let encryptor = Arc::new(Encryptor::with_system_randomness(opened)?);
    let rows = stores::rows(directory.state(), Some(&encryptor))?;
    let state = stored_state(&*rows)?;
    Ok(state.erasure.generation == generation && state.erasure.check == Some(generation_check(key)))
}

pub(super) async fn discard(args: &DiscardArgs) -> anyhow::Result<()> {
    let (config, directory, mut ring) = directory_of(&args.node)?;
    let opened = ring.open_available(configured(&config).await?.provider.as_ref()).await?;
    let locked = ring.locked_generations(&opened.generations);
    ring.discard_generations(&directory, &locked)?;
    print(args.output, "discarded", &locked);
    Ok(())
}

fn print(output: Output, done: &str, generations: &BTreeSet<u32>) {
    match output {
        Output::Json => println!("{:#}", serde_json::json!({ done: generations })),
        Output::Table if generations.is_empty() => println!("no generation is locked"),
        Output::Table => generations.iter().for_each(|generation| println!("{done} generation {generation}")),
    }
}
