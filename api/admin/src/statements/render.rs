//! Renders the documents of a statement on a blocking thread.

use std::sync::Arc;

use only1mcp_chargeback::{ChargebackError, Statement};
use only1mcp_domain::model::StatementPolicy;
use only1mcp_domain::time::Zones;
use only1mcp_statements::{Document, PROOF_EXTENSION, StatementFormat, Template};

use crate::error::AdminError;
use crate::ports::View;

pub(super) struct File {
    pub(super) name: String,
    pub(super) media_type: &'static str,
    pub(super) content: Vec<u8>,
}

pub(super) struct Rendered {
    pub(super) statement: Statement,
    /// One for each format.
    pub(super) files: Vec<File>,
    pub(super) proof_name: String,
}

pub(super) fn parse_template(source: &str) -> Result<Arc<Template>, AdminError> {
    Template::parse(source).map(Arc::new).map_err(|error| AdminError::invalid("template", error))
}

/// Checks what `apply` leaves to the proposer.
pub(crate) fn check_policy(
    policy: &StatementPolicy,
    zones: &dyn Zones,
    view: &View,
) -> Result<(), AdminError> {
    if !policy.zone.is_empty() && zones.local(&policy.zone, view.now).is_none() {
        return Err(AdminError::invalid("zone", format!("{:?} is not a known time zone", policy.zone)));
    }
    parse_template(&policy.template).map(drop)
}

/// `text`: the stored form. Without an audit index the documents are drafts.
pub(super) async fn render(
    text: &str,
    audit_index: Option<u64>,
    template: &Arc<Template>,
    formats: &[StatementFormat],
) -> Result<Rendered, AdminError> {
    let (statement, template, formats) = (Statement::parse(text)?, template.clone(), formats.to_vec());
    let work = move || {
        let document = Document { statement: &statement, audit_index, template: &template };
        let mut files = Vec::new();
        for format in formats {
            let content = document
                .render(format)
                .map_err(|error| ChargebackError::Malformed { detail: error.to_string() })?;
            let (name, media_type) = document.file(format);
            files.push(File { name, media_type, content });
        }
        let proof_name = format!("{}.{PROOF_EXTENSION}", document.file_stem());
        Ok(Rendered { statement, files, proof_name })
    };
    tokio::task::spawn_blocking(work).await.map_err(|_| AdminError::Stopped)?
}
