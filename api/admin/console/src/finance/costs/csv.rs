//! Downloads of a breakdown and of cost records, with exact amounts.

use std::fmt::Write as _;

use futures_util::stream;
use only1mcp_client::period::TimeRange;
use only1mcp_domain::money::PicoUsd;
use only1mcp_proto::admin as pb;
use only1mcp_proto::shares::Shares;
use only1mcp_reports::{ExportFormat, ExportWriter};
use only1mcp_text::csv_field;
use pb::CostDimension as By;
use pb::export_costs_response::Part;
use tonic::{Status, Streaming};

use super::breakdown::{GROUPS_MAX, names};
use super::overview::dimension;
use super::records::is_unpriced_only;
use super::scope::{Scope, report};
use crate::context::Context;
use crate::finance::download::{self, CSV};
use crate::finance::money::{is_unknown, pico};
use crate::reply::{Outcome, Reply};

const CHUNK_BYTES: usize = 64 << 10;
/// The number of columns before `unpriced`. Released columns keep their positions.
const UNPRICED_POSITION: usize = 24;

fn file_name(ctx: &Context, scope: &Scope, content: &str) -> String {
    format!("{}-{content}-{}.csv", ctx.tenant, ctx.calendar.days(scope.period.range).join("_"))
}

/// The rows add up to the total, except by group. The cost of a group without any price is empty.
pub(super) async fn breakdown(ctx: &Context) -> Outcome {
    let scope = Scope::of_request(ctx)?;
    let by = dimension(ctx, &scope);
    let report = report(ctx, scope.request(ctx, &by, GROUPS_MAX)).await?;
    let names = names(ctx, &by, &report).await;
    let groups = report.groups.iter().map(|group| {
        let key = match by.by {
            By::Day => ctx.calendar.format(group.key.parse().unwrap_or_default(), "%F"),
            By::Month => ctx.calendar.format(group.key.parse().unwrap_or_default(), "%Y-%m"),
            _ => group.key.clone(),
        };
        (key, by.value_text(ctx, report.group_names.get(&group.key).unwrap_or(&group.key), &names), group)
    });
    let rest = report.rest.iter().map(|rest| (String::new(), "All others".to_owned(), rest));
    let bases = Shares::COLUMNS.map(|(_, cost, _)| cost).join(",");
    let mut text = format!("{},name,records,unpriced_calls,cost_usd,{bases}\n", csv_field(&by.name()));
    for (key, name, pb::CostGroup { records, unpriced_calls, cost, shares, .. }) in groups.chain(rest) {
        let shares = Shares::COLUMNS.map(|(basis, ..)| Shares(shares).cost(basis)).join(",");
        let cost = if is_unknown(cost, *unpriced_calls) { "" } else { cost.as_str() };
        let _ = writeln!(
            text,
            "{},{},{records},{unpriced_calls},{cost},{shares}",
            csv_field(&key),
            csv_field(&name)
        );
    }
    let file_name = file_name(ctx, &scope, &format!("costs-by-{}", by.name()));
    Ok(Reply::Download {
        file_name,
        content_type: CSV,
        body: only1mcp_text::csv_for_excel(text.as_bytes()).into(),
    })
}

/// The columns are those of `ctl cost export`, with `unpriced` before `basis`.
pub(super) async fn records(ctx: &Context) -> Outcome {
    let scope = Scope::of_request(ctx)?;
    let TimeRange { from_ms, to_ms } = scope.period.range;
    let (tenant, filter) = (ctx.tenant.clone(), scope.conditions());
    let request = pb::ExportCostsRequest { tenant, from_ms, to_ms, filter, own: false };
    let export = Box::new(Export {
        parts: ctx.admin.call(request).await?,
        writer: ExportWriter::new(
            ExportFormat::Csv,
            ctx.calendar.zone(),
            only1mcp_reports::Period { from_ms, to_ms },
        ),
        limit: scope.limit(),
        unpriced_only: is_unpriced_only(ctx),
        has_ended: false,
    });
    let chunks = stream::try_unfold(export, |mut export| async move {
        if export.has_ended {
            return Ok(None);
        }
        export.next_chunk().await.map(|chunk| Some((chunk, export)))
    });
    download::csv(file_name(ctx, &scope, "cost-records"), chunks)
}

struct Export {
    parts: Streaming<pb::ExportCostsResponse>,
    writer: ExportWriter,
    /// An export cannot select by these two, so they are applied here.
    limit: String,
    unpriced_only: bool,
    has_ended: bool,
}

impl Export {
    async fn next_chunk(&mut self) -> Result<Vec<u8>, Status> {
        let mut chunk = Vec::new();
        while chunk.len() < CHUNK_BYTES && !self.has_ended {
            let start = chunk.len();
            match self.parts.message().await?.and_then(|part| part.part) {
                Some(Part::Header(_)) => {
                    self.writer.header(&mut chunk)?;
                    insert_field(&mut chunk, start, "unpriced");
                }
                Some(Part::Record(record)) => {
                    let Some(record) = self.select(record) else { continue };
                    self.writer.record(&mut chunk, &record)?;
                    let unpriced = if record.unpriced { "yes" } else { "no" };
                    insert_field(&mut chunk, start, unpriced);
                }
                Some(Part::Footer(_)) => self.has_ended = true,
                None => return Err(Status::data_loss("the export ended early")),
            }
        }
        Ok(chunk)
    }

    /// Returns the record with the cost that the page shows for it, if the page shows it.
    fn select(&self, mut record: pb::CostRecord) -> Option<pb::CostRecord> {
        if !self.limit.is_empty() {
            let charges =
                record.charges.iter().filter(|one| one.limit == self.limit && one.measure == "cost");
            let posted = charges.map(|charge| pico(&charge.amount).0).reduce(i128::saturating_add)?;
            record.cost = PicoUsd(posted).to_string();
        }
        (record.unpriced || !self.unpriced_only).then_some(record)
    }
}

/// Inserts a field at [`UNPRICED_POSITION`] of the row that begins at `start`.
fn insert_field(rows: &mut Vec<u8>, start: usize, value: &str) {
    let mut is_quoted = false;
    let mut separators = rows.iter().enumerate().skip(start).filter(|(_, byte)| {
        is_quoted ^= **byte == b'"';
        **byte == b',' && !is_quoted
    });
    if let Some((at, _)) = separators.nth(UNPRICED_POSITION - 1) {
        let tail = rows.split_off(at);
        rows.extend(format!(",{value}").bytes().chain(tail));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn field_is_not_inserted_into_a_quoted_one() {
        let before = format!("a,b\n{}\"a,\"\"b,\"", ",".repeat(UNPRICED_POSITION - 1));
        let mut rows = format!("{before},hold,\"c,d\"\n").into_bytes();
        insert_field(&mut rows, 4, "no");
        assert_eq!(String::from_utf8(rows).unwrap(), format!("{before},no,hold,\"c,d\"\n"));
    }
}
