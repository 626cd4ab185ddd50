//! Downloading a statement, and closing a month.

use only1mcp_design::format;
use only1mcp_proto::admin as pb;
use pb::StatementFormat;
use pb::statements_response::Part;
use tonic::Status;

use super::ledger::{Ledger, month_of_request};
use crate::context::Context;
use crate::error::ConsoleError;
use crate::finance::download::CSV;
use crate::reply::{Outcome, Reply};

/// What can be downloaded: its name in URLs, its label, and the format to request. A proof comes with any document.
pub(super) const DOCUMENTS: [(&str, &str, StatementFormat); 4] = [
    ("pdf", "PDF", StatementFormat::Pdf),
    ("csv", "CSV", StatementFormat::Csv),
    ("html", "HTML", StatementFormat::Html),
    ("proof", "Proof", StatementFormat::Csv),
];

pub(super) async fn download(ctx: &Context) -> Outcome {
    let month = month_of_request(ctx)?;
    let document = DOCUMENTS.iter().find(|(name, ..)| *name == ctx.query.get("format"));
    let &(name, _, format) = document.ok_or(ConsoleError::NotFound)?;
    let cost_center = Some(ctx.query.raw("cost_center").to_owned());
    let request =
        pb::GetStatementsRequest { cost_center, formats: vec![format.into()], ..Default::default() };
    let ledger = Box::pin(Ledger::load(ctx)).await?;
    let mut parts = ledger.statements(ctx, month, request).await?;
    while let Some(response) = parts.message().await? {
        let Some(Part::Statement(statement)) = response.part else { continue };
        let file =
            statement.files.into_iter().nth(usize::from(name == "proof")).ok_or(ConsoleError::NotFound)?;
        let content_type = match name {
            "pdf" => "application/pdf",
            "csv" => CSV,
            "proof" => "application/json",
            // A tenant's template is untrusted markup, which a browser must never render in the console's origin.
            _ => "application/octet-stream",
        };
        return Ok(Reply::Download { file_name: file.name, content_type, body: file.content.into() });
    }
    Err(ConsoleError::NotFound)
}

/// Closing is idempotent, so it needs no command id.
pub(super) async fn close(ctx: &Context) -> Outcome {
    let month = month_of_request(ctx)?;
    let request = pb::CloseMonthRequest { tenant: ctx.tenant.clone(), month: month.to_string() };
    let mut parts = ctx.admin.call(request).await?;
    while let Some(response) = parts.message().await? {
        if let Some(Part::Month(closed)) = response.part {
            let issued = format::quantity(closed.statements.into(), "statement", "statements");
            let notice = format!("{} is closed, with {issued}.", month.name());
            return Reply::redirect(ctx.url(&format!("statements/{month}")), notice);
        }
    }
    Err(Status::unavailable("closing the month was interrupted, and repeating it is safe").into())
}
