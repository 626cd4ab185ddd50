//! `create` for the kinds of records that are described in files, such as `ctl sink create -f FILE`.

use std::path::PathBuf;

use anyhow::{bail, ensure};
use clap::Args;
use only1mcp_files::{SecretPlaceholder, kind_named, to_value};

use super::apply::{make, rehearse, report, warn};
use super::files::{load, other_tenants};
use crate::client::session::Session;
use crate::client::write::WriteArgs;

#[derive(Args, Debug)]
pub(crate) struct CreateArgs {
    #[arg(skip)]
    pub(super) kind: String,
    /// A file or directory in the format of `ctl apply`, or - for standard input.
    #[arg(short, long, value_name = "PATH")]
    pub(super) file: PathBuf,
    /// The tenant, which must match the file's; by default the file's, or else your own.
    #[arg(long, default_value = "")]
    pub(super) tenant: String,
    #[command(flatten)]
    pub(super) write: WriteArgs,
}

pub(super) async fn create(session: &Session, args: CreateArgs) -> anyhow::Result<()> {
    let CreateArgs { kind, file, tenant, write } = args;
    let document = load(&file, &tenant)?;
    let mut records =
        document.records.iter().filter_map(|one| to_value(&one.record, SecretPlaceholder::Nothing));
    ensure!(
        records.all(|(group, _)| kind_named(group).is_ok_and(|found| found.name == kind)),
        "the file must contain only new {kind}s: use `ctl apply` for other changes"
    );
    if let Some(others) = other_tenants(&document, &tenant) {
        bail!("the file names tenant {others}, not {tenant}: change the file or --tenant");
    }
    let mut request = document.request();
    // Also protects a record that another client creates after the dry run.
    for wanted in &mut request.records {
        wanted.only_if_missing = true;
    }
    let planned = rehearse(session, &document, &request).await?;
    ensure!(planned.unchanged == 0, "a record in the file already exists: use `ctl apply` to change it");
    ensure!(!planned.differences.is_empty(), "the file contains no {kind}");
    warn(&planned);
    let made = make(session, &document, request, write, async || Ok(())).await?;
    report(session, &document, &planned, made)
}
