//! The port through which a node's own jobs close months and get chargeback statements.

use std::pin::Pin;

use only1mcp_domain::ids::TenantId;

pub type StatementAnswer<'a, T> = Pin<Box<dyn Future<Output = Result<T, StatementFailure>> + Send + 'a>>;

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum StatementFormat {
    Html,
    Pdf,
    Csv,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct ClosedStatements {
    /// The number of statements. Their positions begin at 1.
    pub statements: u32,
}

/// One statement in one format.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct StatementDocument {
    /// As `2026-11-0001`.
    pub number: String,
    /// Empty for unallocated costs.
    pub cost_center: String,
    /// As `EUR 1,234.50`.
    pub total: String,
    pub file_name: String,
    pub media_type: &'static str,
    pub content: Vec<u8>,
    /// The name under which `only1mcp audit verify` looks for the proof, beside the document.
    pub proof_file_name: String,
    /// JSON text.
    pub proof: String,
}

#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
#[error("{message} ({code})")]
pub struct StatementFailure {
    pub code: String,
    pub message: String,
}

pub trait StatementsPort: Send + Sync + 'static {
    /// Closes a month, such as `2026-11`, after any open months since the last closed one. A closed month stays as it is.
    fn close_month<'a>(
        &'a self,
        tenant: &'a TenantId,
        month: &'a str,
    ) -> StatementAnswer<'a, ClosedStatements>;

    /// Renders the statement at `position` of a closed month.
    fn render<'a>(
        &'a self,
        tenant: &'a TenantId,
        month: &'a str,
        position: u32,
        format: StatementFormat,
    ) -> StatementAnswer<'a, StatementDocument>;
}
