//! Records of all kinds alike, as files: `ctl apply`, `diff`, `export` and `edit`, and `get` and `delete` for single ones.
//!
//! Start at `apply.rs`. How a record looks in a file is the work of the package `only1mcp-files`.

mod apply;
mod differences;
mod edit;
mod export;
mod files;
mod single;

use clap::Subcommand;

pub(crate) use self::apply::with_place;
pub(crate) use self::files::{FilesArgs, load};
pub(crate) use self::single::list;
use crate::client::session::Session;

#[derive(Subcommand, Debug)]
pub(super) enum Command {
    /// Applies the records in files to the cluster, atomically.
    Apply(Box<apply::ApplyArgs>),
    /// Shows what `apply` would change.
    Diff(Box<apply::DiffArgs>),
    /// Shows the records of a kind, or one of them as a file holds it.
    Get(single::GetArgs),
    /// Deletes one record.
    Delete(single::DeleteArgs),
    /// Writes the tenant's records as a file, with variables in place of secrets.
    Export(export::ExportArgs),
    /// Opens a record in an editor, and applies what was changed.
    Edit(edit::EditArgs),
    /// Prints the JSON Schema of files with records, for editors. Needs no server.
    Schema,
}

pub(super) async fn run(session: &Session, command: Command) -> anyhow::Result<()> {
    match command {
        Command::Apply(args) => apply::apply(session, *args).await,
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
