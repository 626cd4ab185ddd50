//! The RPCs that close, preview and return a month. Each streams its progress, the month, and then its statements.

use std::sync::Arc;

use only1mcp_chargeback::{ChargebackError, Month, Purpose, Statement, Terms, zone_of};
use only1mcp_domain::activity::AuditReadKind;
use only1mcp_domain::ids::TenantId;
use only1mcp_domain::model::{ClosedMonth, Permission};
use only1mcp_domain::state::State;
use only1mcp_proto::admin as pb;
use only1mcp_statements::StatementFormat;
use pb::statements_response::Part;

use super::close::{self, check_available, closed, compute, find, policy_template};
use super::render::{File, parse_template, render};
use super::stored;
use crate::audit::read_record::record_cost_read;
use crate::authority::RequiredAuthority::InTenant;
use crate::call::AdminCall;
use crate::core::Core;
use crate::error::AdminError;
use crate::long_read::{LongRead, ResponseSender, ResponseStream};

/// Messages that wait for the caller. One can have several documents.
const BUFFERED: usize = 8;
/// Statements that are read at one time.
const PAGE: u32 = 128;

type Responses = Result<ResponseStream<pb::StatementsResponse>, AdminError>;
type Outlet = ResponseSender<pb::StatementsResponse>;

/// An authorized request.
struct Request {
    core: Arc<Core>,
    call: AdminCall,
    tenant: TenantId,
    month: Month,
    position: u32,
    cost_center: Option<String>,
    formats: Vec<StatementFormat>,
}

pub(crate) async fn close_month(
    core: Arc<Core>,
    call: AdminCall,
    message: pb::CloseMonthRequest,
) -> Responses {
    let pb::CloseMonthRequest { tenant, month } = message;
    let (request, _, read) =
        open(core, call, pb::GetStatementsRequest { tenant, month, ..Default::default() }).await?;
    // The response holds the statements.
    let Request { core, call, tenant, .. } = &request;
    core.authorize_need(call, &core.ports.cluster.view(), tenant, &InTenant(Permission::CostView))?;
    Ok(read.stream(BUFFERED, |outlet| async move {
        let Request { core, call, tenant, month, .. } = &request;
        let progress = |records| outlet.offer(response(Part::RecordsRead(records)));
        let month = Box::pin(close::close(core, Some(&call.actor()), tenant, *month, &progress)).await?;
        request.send_stored(&month, &outlet).await
    }))
}

pub(crate) async fn get(core: Arc<Core>, call: AdminCall, message: pb::GetStatementsRequest) -> Responses {
    let (request, state, read) = open(core, call, message).await?;
    let month = closed(&state, &request.tenant, request.month)?;
    Ok(read.stream(BUFFERED, |outlet| async move { request.send_stored(&month, &outlet).await }))
}

pub(crate) async fn preview(
    core: Arc<Core>,
    call: AdminCall,
    message: pb::GetStatementsRequest,
) -> Responses {
    let (request, state, read) = open(core, call, message).await?;
    if find(&state, &request.tenant, request.month).is_some() {
        closed(&state, &request.tenant, request.month)?;
        return Err(ChargebackError::Closed { month: request.month }.into());
    }
    let terms = Terms::new(&state, &request.tenant, request.month, Purpose::Preview)?;
    Ok(read.stream(BUFFERED, |outlet| async move { request.send_drafts(&state, terms, &outlet).await }))
}

async fn open(
    core: Arc<Core>,
    call: AdminCall,
    message: pb::GetStatementsRequest,
) -> Result<(Request, Arc<State>, LongRead), AdminError> {
    let tenant = call.tenant(&message.tenant)?;
    let state = core.read(&call, None, &tenant).await?.state;
    check_available(&state, &tenant)?;
    let month = Month::named(&message.month, zone_of(&state, &tenant), state.log_time)?;
    let mut formats = Vec::new();
    for number in &message.formats {
        let format = match pb::StatementFormat::try_from(*number) {
            Ok(pb::StatementFormat::Html) => StatementFormat::Html,
            Ok(pb::StatementFormat::Pdf) => StatementFormat::Pdf,
            Ok(pb::StatementFormat::Csv) => StatementFormat::Csv,
            _ => {
                return Err(AdminError::invalid("formats", "contains a format that is not HTML, PDF or CSV"));
            }
        };
        if !formats.contains(&format) {
            formats.push(format);
        }
    }
    let pb::GetStatementsRequest { position, cost_center, .. } = message;
    if position > 0 && cost_center.is_some() {
        return Err(AdminError::invalid("cost_center", "cannot be combined with the number of a statement"));
    }
    let read = core.long_reads.begin()?;
    record_cost_read(
        &core,
        &call,
        AuditReadKind::CostReport,
        &tenant,
        format!("statements month={month}"),
        0,
    )?;
    Ok((Request { core, call, tenant, month, position, cost_center, formats }, state, read))
}

fn response(part: Part) -> pb::StatementsResponse {
    pb::StatementsResponse { part: Some(part) }
}

impl Request {
    async fn send_stored(&self, month: &ClosedMonth, outlet: &Outlet) -> Result<(), AdminError> {
        let core = &*self.core;
        let (mut position, last) = match (&self.cost_center, self.position) {
            (Some(name), _) => {
                stored::position_of(core, month, name).await.map(|position| (position, position))?
            }
            (None, 0) => (1, month.issued()),
            (None, position) => (position, position),
        };
        let source = stored::template(core, month).await?;
        let template = parse_template(&source)?;
        outlet.send(response(Part::Month(month.into()))).await?;
        while position <= last {
            for one in stored::page(core, month, position, (last - position + 1).min(PAGE)).await? {
                let mut files = Vec::new();
                if !self.formats.is_empty() {
                    let rendered =
                        render(&one.text, Some(one.event.index.0), &template, &self.formats).await?;
                    let content = one.prove(core, &source).await?.into_bytes();
                    files = rendered.files;
                    files.push(File { name: rendered.proof_name, media_type: "application/json", content });
                }
                self.send(one.text, one.event.index.0, files, outlet).await?;
                position += 1;
            }
        }
        Ok(())
    }

    async fn send_drafts(&self, state: &State, terms: Terms, outlet: &Outlet) -> Result<(), AdminError> {
        let template = parse_template(&policy_template(state, &self.tenant))?;
        let progress = |records| outlet.offer(response(Part::RecordsRead(records)));
        let closing =
            Box::pin(compute(&self.core, state, &self.tenant, terms, Purpose::Preview, &progress)).await?;
        outlet.send(response(Part::Month((&closing.month).into()))).await?;
        let mut is_found = false;
        for (position, draft) in (1..).zip(closing.statements) {
            let is_wanted = match &self.cost_center {
                Some(name) => Statement::parse(&draft.content)?.cost_center == *name,
                None => self.position == 0 || self.position == position,
            };
            if is_wanted {
                is_found = true;
                let files = render(&draft.content, None, &template, &self.formats).await?.files;
                self.send(draft.content, 0, files, outlet).await?;
            }
        }
        match self.cost_center.as_ref().filter(|_| !is_found) {
            Some(name) => Err(AdminError::not_found_in("statement for cost center", (&self.tenant, name))),
            None => Ok(()),
        }
    }

    async fn send(
        &self,
        content: String,
        audit_index: u64,
        files: Vec<File>,
        outlet: &Outlet,
    ) -> Result<(), AdminError> {
        // The stream stops when the caller loses permission.
        self.core.authorize(&self.call, &self.core.ports.cluster.view(), &self.tenant)?;
        let file = |File { name, media_type, content }| pb::StatementFile {
            name,
            media_type: media_type.to_owned(),
            content: content.into(),
        };
        let files = files.into_iter().map(file).collect();
        outlet.send(response(Part::Statement(pb::RenderedStatement { content, audit_index, files }))).await
    }
}
