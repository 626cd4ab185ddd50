//! `ctl principal import` and `ctl cost attribution import`: applies the rows of a CSV file.

use std::io::IsTerminal as _;
use std::path::PathBuf;

use anyhow::Context as _;
use clap::Args;
use only1mcp_client::roster::Roster;
use only1mcp_proto::admin as pb;

use super::apply::{confirm, make, rehearse, report, show, warn};
use super::differences::text;
use crate::client::session::Session;
use crate::client::write::WriteArgs;
use crate::output::line;

pub(crate) const PEOPLE_EXAMPLE: &str = "Example:
  only1mcp ctl principal import staff.csv --dry-run

  Email,Name,Cost center,Team
  ann@example.com,Ann,4711,search

The columns are id, email, name (or first name and last name), projects, enabled, cost center, team and attribute:NAME.
A row needs an id or an email address. An empty cell keeps the stored value, and - clears it. Nobody is deleted or invited.";

pub(crate) const ATTRIBUTIONS_EXAMPLE: &str = "Example:
  only1mcp ctl cost attribution import cost-centers.csv --dry-run

  Email,Group,Cost center,Team
  ann@example.com,,4711,search
  ,Support,4800,

A row names its subject in one of the columns id, email, group, project and key. An empty cell keeps the stored value, and -
clears it. Earlier cost records do not change: `ctl cost reassign` moves those.";

#[derive(Args, Debug)]
pub(crate) struct RosterArgs {
    /// A CSV file, as a spreadsheet saves it.
    file: PathBuf,
    /// Only show what would change.
    #[arg(long)]
    dry_run: bool,
    /// Do not ask for confirmation. The prompt appears only on a terminal.
    #[arg(long, short)]
    yes: bool,
    #[arg(long, default_value = "")]
    tenant: String,
    #[command(flatten)]
    write: WriteArgs,
}

pub(crate) async fn import(session: &Session, roster: Roster, args: RosterArgs) -> anyhow::Result<()> {
    let file = args.file.display().to_string();
    let bytes = std::fs::read(&args.file).with_context(|| format!("cannot read {file}"))?;
    let read = async || {
        let document = session.read_roster(roster, &args.tenant, &file, &bytes).await?;
        anyhow::Ok((pb::ApplyRequest { in_parts: true, ..document.request() }, document))
    };
    let (mut request, mut document) = read().await?;
    let planned = rehearse(session, &document, &request).await?;
    if args.dry_run || planned.differences.is_empty() {
        return show(session, &document, &planned);
    }
    warn(&planned);
    if session.printer.is_table() {
        line(text(&planned.differences).trim_end())?;
        if !args.yes && std::io::stdin().is_terminal() && std::io::stdout().is_terminal() {
            confirm(&planned)?;
            // What others changed while the question stood must not be undone.
            (request, document) = read().await?;
        }
    }
    let made = make(session, &document, request, args.write, async || Ok(())).await?;
    report(session, &document, &planned, made)
}
