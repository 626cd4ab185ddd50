//! Closes months and renders statements for the node's own jobs.

use only1mcp_chargeback::{Month, next_open_month};
use only1mcp_cluster::{
    ClosedStatements, StatementAnswer, StatementDocument, StatementFailure, StatementFormat, StatementsPort,
};
use only1mcp_domain::ids::TenantId;
use only1mcp_statements::{total_caveat, total_text};

use super::close::{close, closed, newest};
use super::render::{parse_template, render};
use super::stored;
use crate::core::Core;
use crate::error::AdminError;
use crate::ports::Ports;

/// It acts as the node, so whoever sets up a job must be authorized for what the job does.
pub struct NodeStatements(Core);

impl NodeStatements {
    pub fn new(ports: Ports) -> Self {
        Self(Core::new(ports))
    }

    async fn close_through(&self, tenant: &TenantId, month: &str) -> Result<ClosedStatements, AdminError> {
        let month = Month::parse(month)?;
        loop {
            let next =
                next_open_month(&newest(&self.0).await?.state, tenant).map_or(month, |next| next.min(month));
            let closed = close(&self.0, None, tenant, next, &|_| ()).await?;
            if next == month {
                return Ok(ClosedStatements { statements: closed.issued() });
            }
        }
    }

    async fn document(
        &self,
        tenant: &TenantId,
        month: &str,
        position: u32,
        format: StatementFormat,
    ) -> Result<StatementDocument, AdminError> {
        let core = &self.0;
        let month = closed(&newest(core).await?.state, tenant, Month::parse(month)?)?;
        let (one, template) =
            (stored::one(core, &month, position).await?, stored::template(core, &month).await?);
        let mut rendered =
            render(&one.text, Some(one.event.index.0), &parse_template(&template)?, &[format]).await?;
        let file =
            rendered.files.pop().ok_or(AdminError::Internal { detail: "a format was not rendered" })?;
        Ok(StatementDocument {
            total: match total_caveat(&rendered.statement).to_lowercase().as_str() {
                "" => total_text(&rendered.statement),
                caveat => format!("{} ({caveat})", total_text(&rendered.statement)),
            },
            number: rendered.statement.number,
            cost_center: rendered.statement.cost_center,
            file_name: file.name,
            media_type: file.media_type,
            content: file.content,
            proof_file_name: rendered.proof_name,
            proof: one.prove(core, &template).await?,
        })
    }
}

fn failure(error: &AdminError) -> StatementFailure {
    StatementFailure { code: error.code(), message: error.to_string() }
}

impl StatementsPort for NodeStatements {
    fn close_month<'a>(
        &'a self,
        tenant: &'a TenantId,
        month: &'a str,
    ) -> StatementAnswer<'a, ClosedStatements> {
        Box::pin(async move { self.close_through(tenant, month).await.map_err(|error| failure(&error)) })
    }

    fn render<'a>(
        &'a self,
        tenant: &'a TenantId,
        month: &'a str,
        position: u32,
        format: StatementFormat,
    ) -> StatementAnswer<'a, StatementDocument> {
        Box::pin(async move {
            self.document(tenant, month, position, format).await.map_err(|error| failure(&error))
        })
    }
}
