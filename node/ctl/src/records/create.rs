//! `create` for the kinds of records that are described in files, such as `ctl sink create -f FILE`.

use std::path::PathBuf;

use anyhow::ensure;
use clap::Args;

use super::apply::{make, rehearse, report, warn};
use super::files::load;
use crate::client::session::Session;
use crate::client::write::WriteArgs;

#[derive(Args, Debug)]
pub(crate) struct CreateArgs {
    #[arg(skip)]
    pub(super) kind: String,
    /// A file or directory in the format of `ctl apply`, or - for standard input.
    #[arg(short, long, value_name = "PATH")]
    pub(super) file: PathBuf,
    /// The tenant of the records that do not specify one; your own by default.
    #[arg(long, default_value = "")]
    pub(super) tenant: String,
    #[command(flatten)]
    pub(super) write: WriteArgs,
}

pub(super) async fn create(session: &Session, args: CreateArgs) -> anyhow::Result<()> {
    let CreateArgs { kind, file, tenant, write } = args;
    let document = load(&file, &tenant)?;
    let mut request = document.request();
    // Also protects a record that another client creates after the dry run.
    for wanted in request.records.iter_mut().chain(&mut request.optional_records) {
        wanted.only_if_missing = true;
    }
    let planned = rehearse(session, &document, &request).await?;
    let mut names = planned.differences.iter().filter_map(|difference| difference.name.as_ref());
    ensure!(
        request.delete.is_empty() && names.all(|name| name.kind == kind),
        "the file must contain only new {kind}s: use `ctl apply` for other changes"
    );
    ensure!(planned.unchanged == 0, "a record in the file already exists: use `ctl apply` to change it");
    ensure!(!planned.differences.is_empty(), "the file contains no {kind}");
    warn(&planned);
    let made = make(session, &document, request, write, async || Ok(())).await?;
    report(session, &document, &planned, made)
}
