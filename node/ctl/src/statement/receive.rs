//! Receives the statements of a month, writes their files, and lists them.

use std::path::Path;
use std::sync::atomic::{AtomicU64, Ordering::Relaxed};

use anyhow::{Context as _, ensure};
use only1mcp_chargeback::{Statement, StatementShare, sum_shares};
use only1mcp_proto::shares::Shares;
use only1mcp_proto::{admin as pb, model as m};
use only1mcp_statements::cost_center_text;
use only1mcp_storage::atomic_file::{AtomicFile, Temporary};
use only1mcp_text::period::{ReportingCalendar, TimeRange};
use pb::statements_response::Part;
use serde_json::{Value, json};
use tonic::Streaming;

use crate::client::long_operation::showing_progress;
use crate::client::session::Session;
use crate::conventions::time::{ReportPeriod, calendar_settings};
use crate::cost::basis;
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
    mut stream: Streaming<pb::StatementsResponse>,
    directory: Option<&Path>,
) -> anyhow::Result<Received> {
    let (records, statements) = (AtomicU64::new(0), AtomicU64::new(0));
    let activity = || match statements.load(Relaxed) {
        0 => format!("read {} cost records", count(records.load(Relaxed))),
        received => format!("received {} statements", count(received)),
    };
    let work = async {
        let mut received = Received::default();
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
        ensure!(!received.month.id.is_empty(), "the node's answer is incomplete");
        Ok(received)
    };
    showing_progress(activity, work).await
}

/// Returns the path of the file, which gets its name only when it is complete.
fn write(directory: &Path, file: &pb::StatementFile) -> anyhow::Result<String> {
    let is_plain = file.name.chars().all(|c| c.is_ascii_alphanumeric() || "-.".contains(c))
        && !file.name.starts_with('.');
    ensure!(is_plain, "the node names a file {:?}, which is not a plain name", file.name);
    let path = directory.join(&file.name);
    let partial = Temporary::Fixed(path.with_added_extension("partial"));
    std::fs::create_dir_all(directory)
        .and_then(|()| AtomicFile::with_mode(&path, 0o666).replace(partial, &file.content))
        .with_context(|| format!("cannot write {}", path.display()))?;
    Ok(path.display().to_string())
}

fn to_wire(shares: &[StatementShare]) -> Vec<pb::CostShare> {
    let convert = |StatementShare { basis, calls, cost_usd }| pb::CostShare { basis, calls, cost: cost_usd };
    shares.iter().cloned().map(convert).collect()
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
        let shares = to_wire(&statement.shares);
        let record = json!({
            "number": if *audit_index == 0 { "draft" } else { statement.number.as_str() },
            "cost_center": if is_table { cost_center_text(statement) } else { statement.cost_center.clone() },
            "subtotal": money(&statement.subtotal),
            "markup": money(&statement.markup),
            "total": money(&statement.total),
            "currency": statement.terms.currency,
            "cost_usd": money(&statement.cost_usd),
            "unpriced_calls": statement.unpriced_calls(),
            "groups": statement.groups,
            "audit_index": (*audit_index > 0).then_some(audit_index),
            "files": files,
        });
        basis::added_to(record, statement.terms.shows_basis.then_some(shares.as_slice()))
    }
}

/// Returns the zone in which the tenant's months begin now. Only statements record the zone of a closed month.
async fn current_zone(session: &Session, tenant: &str) -> anyhow::Result<String> {
    for known in crate::records::list(session, "statement_policy", tenant).await? {
        if let Some(pb::record::Kind::Plain(plain)) = known.record.and_then(|record| record.kind)
            && let Some(m::plain_record::Kind::StatementPolicy(policy)) = plain.kind
            && !policy.zone.is_empty()
        {
            return Ok(policy.zone);
        }
    }
    Ok(calendar_settings(session, tenant).await?.0)
}

impl Received {
    /// `status`: `open` or `closed`.
    pub(super) async fn print(&self, session: &Session, status: &str) -> anyhow::Result<()> {
        let (month, printer) = (&self.month, &session.printer);
        let zone = match self.statements.first() {
            Some(entry) => entry.statement.terms.zone.clone(),
            None => current_zone(session, &month.tenant).await?,
        };
        let range = TimeRange { from_ms: month.starts_at_ms, to_ms: month.ends_at_ms };
        let period = ReportPeriod { range, calendar: ReportingCalendar::new(&zone, 0)? };
        let rows: Vec<Value> =
            self.statements.iter().map(|entry| entry.to_json(printer.is_table())).collect();
        // A request can select one statement, whose shares are not those of the month.
        let is_whole = self.statements.len() == month.statements as usize
            && self.statements.iter().all(|entry| entry.statement.terms.shows_basis);
        let shares = to_wire(&sum_shares(self.statements.iter().map(|entry| &entry.statement))?);
        let month_shares = is_whole.then_some(shares.as_slice());
        if !printer.is_table() && !printer.is_csv() {
            let record = json!({
                "month": month.id, "status": status, "total": month.total, "currency": month.currency,
                "usd_per_unit": month.usd_per_unit, "markup_percent": month.markup_percent, "cost_usd": month.cost_usd,
                "statements": rows,
            });
            return printer.record(&basis::added_to(period.added_to(record), month_shares));
        }
        period.print(session)?;
        let mut columns = vec![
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
            columns.extend(basis::names().filter(|name| *name != "unpriced_calls").map(|name| (name, name)));
            return printer.list(&columns, rows);
        }
        if month.statements == 0 {
            return line(&format!("{} is {status}, and has no costs", month.id));
        }
        if !Shares(&shares).is_all_reported() {
            columns.extend([("ESTIMATED USD", "estimated_usd"), ("HOLD USD", "hold_usd")]);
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
        basis::print("basis", month_shares.unwrap_or_default())?;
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
