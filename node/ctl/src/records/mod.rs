//! Records of all kinds alike, as files: `ctl apply`, `diff`, `export` and `edit`, and `get` and `delete` for single ones.
//!
//! Start at `apply.rs`. How a record looks in a file is the work of the package `only1mcp-files`.

mod apply;
mod create;
mod differences;
mod edit;
mod export;
mod export_groups;
mod files;
pub(crate) mod roster;
mod single;
mod verb;

use clap::Subcommand;

pub(crate) use self::apply::with_place;
pub(crate) use self::files::{FilesArgs, load};
pub(crate) use self::single::{list, put};
pub(crate) use self::verb::Verb;
use crate::client::session::Session;

#[derive(Subcommand, Debug)]
pub(super) enum Command {
    /// Apply the records in files to the cluster, atomically.
    Apply(Box<apply::ApplyArgs>),
    /// Show what `apply` would change.
    Diff(Box<apply::DiffArgs>),
    /// List the records of a kind, or show one as YAML.
    #[command(visible_aliases = ["list", "show"])]
    Get(single::GetArgs),
    /// Delete one record.
    Delete(single::DeleteArgs),
    /// Print the tenant's records, with variables in place of secrets.
    Export(export::ExportArgs),
    /// Open a record in an editor, and apply the changes.
    Edit(edit::EditArgs),
    /// Print the JSON Schema of record files. Needs no cluster.
    Schema,
    #[command(skip)]
    Create(create::CreateArgs),
}

pub(super) async fn run(session: &Session, command: Command) -> anyhow::Result<()> {
    match command {
        Command::Apply(args) => apply::apply(session, *args).await,
        Command::Create(args) => create::create(session, args).await,
        Command::Diff(args) => apply::diff(session, *args).await,
        Command::Get(args) => single::get(session, args).await,
        Command::Delete(args) => single::delete(session, args).await,
        Command::Export(args) => export::export(session, args).await,
        Command::Edit(args) => edit::edit(session, args).await,
        Command::Schema => print_schema(),
    }
}

pub(super) fn print_schema() -> anyhow::Result<()> {
    crate::output::line(&only1mcp_files::schema())
}
