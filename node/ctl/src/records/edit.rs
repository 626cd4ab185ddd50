//! `ctl edit`: a record in the user's editor.

use std::path::Path;
use std::process::Command;

use anyhow::{Context as _, bail};
use clap::Args;
use only1mcp_files::omissions::Mentions;
use only1mcp_files::{Document, SecretPlaceholder, to_yaml};
use only1mcp_proto::admin::{KnownRecord, record_difference::Action};

use super::apply::{allow, confirm, make, rehearse, warn};
use super::differences::{summary, text};
use super::files::{Environment, list};
use super::single::{RecordArgs, find};
use crate::client::session::Session;
use crate::client::write::WriteArgs;
use crate::output::line;

#[cfg(windows)]
const EDITOR: &str = "notepad";
#[cfg(not(windows))]
const EDITOR: &str = "vi";

#[derive(Args, Debug)]
pub(crate) struct EditArgs {
    #[command(flatten)]
    pub(super) record: RecordArgs,
    #[command(flatten)]
    pub(super) write: WriteArgs,
}

pub(super) async fn edit(session: &Session, args: EditArgs) -> anyhow::Result<()> {
    let found = find(session, args.record).await?;
    let before = to_yaml(found.record.as_slice(), SecretPlaceholder::Nothing)?;
    let file = tempfile::Builder::new().prefix("only1mcp-").suffix(".yaml").tempfile()?;
    std::fs::write(file.path(), &before)?;
    open_editor(file.path())?;
    let after = only1mcp_text::read(file.path())?;
    if *after == before {
        return line("nothing was changed");
    }
    match apply(session, file.path(), found, args.write).await {
        Ok(()) => Ok(()),
        Err(failure) => {
            // The user's edits are kept.
            let (_, kept) = file.keep()?;
            eprintln!("your text is saved in {}", kept.display());
            Err(failure)
        }
    }
}

async fn apply(session: &Session, file: &Path, found: KnownRecord, write: WriteArgs) -> anyhow::Result<()> {
    let document =
        Document::load(file, "", &Environment).map_err(|faults| anyhow::anyhow!("{}", list(&faults)))?;
    let (mut request, edited) = (document.request(), &found.name.unwrap_or_default());
    // A deleted line removes its limit. One that somebody has set while the editor was open stays.
    for wanted in &mut request.records {
        let (Some(mut after), Some(before)) = (wanted.record.clone(), &found.record) else { continue };
        let mentions = Mentions::new(&edited.kind, &[], &wanted.keep).unwrap_or_default();
        wanted.clear.extend(mentions.keep_omitted(&mut after, before));
    }
    let planned = rehearse(session, &document, &request).await?;
    if planned.differences.is_empty() {
        return line("nothing was changed");
    }
    let overwritten = planned.differences.iter().filter(|one| one.action() != Action::Create);
    if let Some(other) = overwritten.filter_map(|one| one.name.as_ref()).find(|name| *name != edited) {
        bail!(
            "this would overwrite another record, {} {}: keep the id and the tenant, or use `ctl apply`",
            other.kind,
            other.name
        );
    }
    warn(&planned);
    if planned.shortens_retention || planned.has_unusual_price || planned.backdates_price {
        confirm(&planned)?;
        allow(&planned, &mut request);
    }
    let made = make(session, &document, request, write, async || Ok(())).await?;
    let sentence = format!("{}{}", text(&planned.differences), summary(&planned, true));
    made.result.context("another client made the same change concurrently")?;
    line(&sentence)
}

/// Opens the editor that `VISUAL` or `EDITOR` names, with the arguments there.
fn open_editor(file: &Path) -> anyhow::Result<()> {
    let named = ["VISUAL", "EDITOR"].into_iter().filter_map(|name| std::env::var(name).ok());
    let named = named.map(|text| text.trim().to_owned()).find(|text| !text.is_empty());
    let named = named.unwrap_or_else(|| EDITOR.to_owned());
    let mut words = named.split_whitespace();
    let program = words.next().unwrap_or(EDITOR);
    let status = Command::new(program).args(words).arg(file).status();
    let status = status.with_context(|| format!("cannot start {program}; set EDITOR to another editor"))?;
    if !status.success() {
        bail!("{program} exited with {status}, so nothing was changed");
    }
    Ok(())
}
