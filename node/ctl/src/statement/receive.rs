//! Receives the statements of a month, writes their files, and lists them.

use std::path::Path;
use std::sync::atomic::{AtomicU64, Ordering::Relaxed};

use anyhow::{Context as _, ensure};
use only1mcp_chargeback::Statement;
use only1mcp_proto::{admin as pb, model as m};
use only1mcp_statements::cost_center_text;
use only1mcp_storage::atomic_file::{AtomicFile, Temporary};
use pb::statements_response::Part;
use serde_json::{Value, json};
use tonic::{Response, Streaming};

use crate::client::long_operation::showing_progress;
use crate::client::session::Session;
use crate::output::line;
use crate::price::text::{count, grouped};

#[derive(Default)]
pub(super) struct Received {
    month: m::ClosedMonth,
    statements: Vec<Entry>,
}

struct Entry {
    statement: Statement,
    audit_index: u64,
    files: Vec<String>,
}

pub(super) async fn receive(
    response: Response<Streaming<pb::StatementsResponse>>,
    directory: Option<&Path>,
) -> anyhow::Result<Received> {
    let (records, statements) = (AtomicU64::new(0), AtomicU64::new(0));
    let activity = || match statements.load(Relaxed) {
        0 => format!("read {} cost records", count(records.load(Relaxed))),
        received => format!("received {} statements", count(received)),
    };
    let work = async {
        let (mut stream, mut received) = (response.into_inner(), Received::default());
        while let Some(message) = stream.message().await? {
            match message.part {
                Some(Part::RecordsRead(read)) => records.store(read, Relaxed),
                Some(Part::Month(month)) => received.month = month,
                Some(Part::Statement(pb::RenderedStatement { content, audit_index, files })) => {
                    let written = directory
                        .into_iter()
                        .flat_map(|directory| files.iter().map(move |file| write(directory, file)));
                    let files = written.collect::<anyhow::Result<_>>()?;
                    received.statements.push(Entry {
                        statement: Statement::parse(&content)?,
                        audit_index,
                        files,
                    });
                    statements.fetch_add(1, Relaxed);
                }
                None => {}
            }
        }
        ensure!(!received.month.id.is_empty(), "the server's answer is incomplete");
        Ok(received)
    };
    showing_progress(activity, work).await
}

/// Returns the path of the file, which gets its name only when it is complete.
fn write(directory: &Path, file: &pb::StatementFile) -> anyhow::Result<String> {
    let is_plain = file.name.chars().all(|c| c.is_ascii_alphanumeric() || "-.".contains(c))
        && !file.name.starts_with('.');
    ensure!(is_plain, "the server names a file {:?}, which is not a plain name", file.name);
    let path = directory.join(&file.name);
    let partial = Temporary::Fixed(path.with_added_extension("partial"));
    std::fs::create_dir_all(directory)
        .and_then(|()| AtomicFile::with_mode(&path, 0o666).replace(partial, &file.content))
        .with_context(|| format!("cannot write {}", path.display()))?;
    Ok(path.display().to_string())
}

impl Entry {
    fn to_json(&self, is_table: bool) -> Value {
        let Self { statement, audit_index, files } = self;
        let money = |amount: &str| match (statement.is_unpriced(), is_table) {
            (true, true) => json!("unpriced"),
            (true, false) => Value::Null,
            (false, true) => json!(grouped(amount)),
            (false, false) => json!(amount),
        };
        json!({
            "number": if *audit_index == 0 { "draft" } else { statement.number.as_str() },
            "cost_center": if is_table { cost_center_text(statement) } else { statement.cost_center.clone() },
            "subtotal": money(&statement.subtotal),
            "markup": money(&statement.markup),
            "total": money(&statement.total),
            "currency": statement.terms.currency,
            "cost_usd": money(&statement.cost_usd),
            "unpriced_calls": statement.unpriced_calls(),
            "audit_index": (*audit_index > 0).then_some(audit_index),
            "files": files,
        })
    }
}

impl Received {
    /// `status`: `open` or `closed`.
    pub(super) fn print(&self, session: &Session, status: &str) -> anyhow::Result<()> {
        let (month, printer) = (&self.month, &session.printer);
        let rows: Vec<Value> =
            self.statements.iter().map(|entry| entry.to_json(printer.is_table())).collect();
        if !printer.is_table() && !printer.is_csv() {
            return printer.record(&json!({
                "month": month.id, "status": status, "total": month.total, "currency": month.currency,
                "usd_per_unit": month.usd_per_unit, "markup_percent": month.markup_percent, "cost_usd": month.cost_usd,
                "statements": rows,
            }));
        }
        let columns = [
            ("NUMBER", "number"),
            ("COST CENTER", "cost_center"),
            ("SUBTOTAL", "subtotal"),
            ("MARKUP", "markup"),
            ("TOTAL", "total"),
            ("CURRENCY", "currency"),
            ("COST USD", "cost_usd"),
            ("UNPRICED CALLS", "unpriced_calls"),
        ];
        if printer.is_csv() {
            return printer.list(&columns, rows);
        }
        if month.statements == 0 {
            return line(&format!("{} is {status}, and has no costs", month.id));
        }
        printer.list(&columns, rows)?;
        let (total, cost) = (grouped(&month.total), grouped(&month.cost_usd));
        let plural = if month.statements == 1 { "" } else { "s" };
        line(&format!(
            "{} is {status}: {} statement{plural}, {total} {} in total, for {cost} USD in the ledger",
            month.id,
            count(month.statements.into()),
            month.currency
        ))?;
        let files: Vec<&String> = self.statements.iter().flat_map(|entry| &entry.files).collect();
        match files.as_slice() {
            [first, .., last] if files.len() > 4 => {
                line(&format!("wrote {} files, {first} to {last}", files.len()))?
            }
            few => few.iter().try_for_each(|file| line(&format!("wrote {file}")))?,
        }
        let unpriced: u64 = self.statements.iter().map(|entry| entry.statement.unpriced_calls()).sum();
        if unpriced > 0 {
            eprintln!(
                "warning: the totals exclude usage without a price, in {} of the calls",
                count(unpriced)
            );
        }
        Ok(())
    }
}
