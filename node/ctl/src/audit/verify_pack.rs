//! `only1mcp audit verify --pack`: checks an evidence pack, and recomputes its event tables from an exported file.

use std::collections::BTreeSet;
use std::fs::File;
use std::io::{self, BufRead, BufReader};
use std::path::{Path, PathBuf};

use anyhow::Context as _;
use only1mcp_packs::{Manifest, Pack, PackFiles, Recomputation, Recomputed};
use only1mcp_proofs::Proven;
use only1mcp_proofs::exported::Events;
use only1mcp_text::time::utc_text;
use serde_json::{Value, json};

use super::progress::Progress;
use super::verify::{Failure, READ_BUFFER_BYTES, STEP_EVENTS, by, signers};
use crate::output::printable;

pub(super) struct Directory {
    path: PathBuf,
    names: BTreeSet<String>,
}

impl Directory {
    /// Hidden files, which file managers leave behind, are ignored.
    pub(super) fn read(path: &Path) -> anyhow::Result<Self> {
        let cannot_read = || {
            format!("cannot read the directory {}; a downloaded pack must be unpacked first", path.display())
        };
        let mut names = BTreeSet::new();
        for entry in std::fs::read_dir(path).with_context(cannot_read)? {
            names.insert(entry.with_context(cannot_read)?.file_name().to_string_lossy().into_owned());
        }
        names.retain(|name| !name.starts_with('.'));
        Ok(Self { path: path.to_owned(), names })
    }
}

impl PackFiles for Directory {
    fn names(&self) -> BTreeSet<String> {
        self.names.clone()
    }

    fn open(&self, name: &str) -> io::Result<Box<dyn BufRead + '_>> {
        Ok(Box::new(BufReader::with_capacity(READ_BUFFER_BYTES, File::open(self.path.join(name))?)))
    }
}

/// The pack and the exported file are verified already.
pub(super) fn recompute(pack: &Pack<'_>, export: &Path) -> Result<Recomputed, Failure> {
    let file = File::open(export).with_context(|| format!("cannot read {}", export.display()))?;
    let mut events = Events::open(BufReader::with_capacity(READ_BUFFER_BYTES, file))?;
    let mut recomputation = Recomputation::new(pack, events.header())?;
    let mut progress = Progress::new("recomputing", events.header().start.index, events.header().end_index);
    while let Some(event) = events.next_event()? {
        recomputation.push(&event)?;
        if event.index.is_multiple_of(STEP_EVENTS) {
            progress.show(event.index);
        }
    }
    Ok(recomputation.finish()?)
}

/// Returns the result as JSON, and in words.
pub(super) fn describe(
    manifest: &Manifest,
    proven: &Proven,
    recomputed: Option<Recomputed>,
) -> (Value, String) {
    let Manifest { tenant, framework, period, from_ms, gaps, .. } = manifest;
    let (files, until_ms) = (manifest.files.len(), manifest.until_ms());
    let counts = recomputed.map(|Recomputed { rows, expired_rows, hidden_events }| {
        json!({"rows": rows, "expired_rows": expired_rows, "hidden_events": hidden_events})
    });
    let record = json!({
        "valid": true, "index": proven.index, "size": proven.signed.checkpoint.tree.size, "signers": signers(&proven.signed),
        "witnessed_at": proven.witnessed, "tenant": tenant, "framework": framework, "period": period, "from_ms": from_ms,
        "until_ms": until_ms, "files": files, "has_calls": manifest.has_calls, "gaps": gaps, "recomputed": counts,
    });
    let mut lines = vec![
        format!("valid: the {framework} pack of tenant {tenant}, with {files} files"),
        format!("period: {}", manifest.days_text()),
        format!("covers {} to {}, with {} known gaps", utc_text(*from_ms), utc_text(until_ms), gaps.len()),
        format!("exported as event {} of the audit chain, {}", proven.index, by(&proven.signed)),
    ];
    match recomputed {
        None => lines
            .push("no --file was given: the event tables were not compared with the audit trail".to_owned()),
        Some(Recomputed { rows, expired_rows, hidden_events }) => {
            lines.push(format!(
                "recomputed {rows} rows of the event tables: none was dropped, added or changed"
            ));
            if !manifest.has_calls {
                lines.push("the pack has no table of calls".to_owned());
            }
            if expired_rows > 0 {
                lines.push(format!(
                    "{expired_rows} more rows cannot be compared, because their events have expired"
                ));
            }
            if hidden_events > 0 {
                lines.push(format!(
                    "the export has only the hash of {hidden_events} events of the period; according to the exporting node they \
                     are other tenants' or have expired"
                ));
            }
        }
    }
    (record, printable(&lines.join("\n")))
}
