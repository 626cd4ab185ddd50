//! A statement with everything that its documents depend on.

use only1mcp_chargeback::Statement;
use only1mcp_cluster::StatementFormat;
use only1mcp_documents::RenderError;

use crate::template::Template;
use crate::view::View;
use crate::{csv, pdf};

pub const FORMATS: [StatementFormat; 3] = [StatementFormat::Csv, StatementFormat::Html, StatementFormat::Pdf];

#[derive(Clone, Copy)]
pub struct Document<'a> {
    pub statement: &'a Statement,
    /// The event that issued the statement. Without one it is marked as a draft.
    pub audit_index: Option<u64>,
    pub template: &'a Template,
}

impl Document<'_> {
    pub fn render(&self, format: StatementFormat) -> Result<Vec<u8>, RenderError> {
        let view = || View::of(self.statement, self.audit_index);
        match format {
            StatementFormat::Html => Ok(self.template.render(&view()).into_bytes()),
            StatementFormat::Pdf => pdf::render(&view()),
            StatementFormat::Csv => Ok(csv::render(self.statement, self.audit_index.is_none()).into_bytes()),
        }
    }

    /// Returns the name of its files without an extension, as `acme-2026-11-0001`. It holds no free text.
    pub fn file_stem(&self) -> String {
        let draft = if self.audit_index.is_none() { "-draft" } else { "" };
        format!("{}-{}{draft}", self.statement.terms.tenant, self.statement.number)
    }

    /// Returns the name and the media type of its file in that format.
    pub fn file(&self, format: StatementFormat) -> (String, &'static str) {
        let (extension, media_type) = match format {
            StatementFormat::Html => ("html", "text/html; charset=utf-8"),
            StatementFormat::Pdf => ("pdf", "application/pdf"),
            StatementFormat::Csv => ("csv", "text/csv; charset=utf-8"),
        };
        (format!("{}.{extension}", self.file_stem()), media_type)
    }
}
