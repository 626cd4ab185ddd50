//! `ctl approval list` and `show`.

use anyhow::Context as _;
use clap::Args;
use only1mcp_domain::hex;
use only1mcp_domain::model::Approval;
use only1mcp_proto::admin as pb;
use only1mcp_text::{Layout, visible, visible_json};
use serde_json::{Value, json};
use tonic::Status;

use super::command::ApprovalRef;
use crate::client::session::Session;
use crate::flow::{call_records, print_calls};
use crate::output::line;
use crate::parse::{duration_text, time_text};
use only1mcp_client::PAGE_SIZE;

#[derive(Args, Debug)]
pub(crate) struct ListArgs {
    #[arg(long, default_value = "")]
    tenant: String,
    /// Only pending requests that you may decide.
    #[arg(long)]
    to_decide: bool,
    /// Only those with this status.
    #[arg(long, value_parser = ["waiting", "approved", "refused", "granted"])]
    status: Option<String>,
    /// Only requests by this principal.
    #[arg(long)]
    principal: Option<String>,
}

/// Converts approvals to output records. User-supplied text is escaped in tables and unchanged in structured output.
#[derive(Clone, Copy)]
pub(crate) struct ApprovalFormatter {
    for_people: bool,
}

impl ApprovalFormatter {
    pub(crate) fn of(session: &Session) -> Self {
        Self { for_people: session.printer.is_table() || session.printer.is_csv() }
    }

    pub(crate) fn record(self, approval: &pb::ApprovalInfo) -> Value {
        let text = |text: &str| if self.for_people { visible(text) } else { text.to_owned() };
        json!({
            "tenant": approval.tenant,
            "id": approval.id,
            "status": approval.status,
            "principal": approval.principal,
            "agent": text(&approval.agent),
            "kind": approval.kind,
            "wanted": text(&approval.wanted),
            "for": (approval.for_ms > 0).then(|| duration_text(approval.for_ms)),
            "reason": text(&approval.reason),
            "rule": approval.rule,
            "approver_roles": approval.approver_roles,
            "approver_principals": approval.approver_principals,
            "may_decide": approval.may_decide,
            "asked_at": time_text(approval.asked_at_ms),
            "ends_at": time_text(approval.ends_at_ms),
            "decided_by": approval.decided_by,
            "answer": text(&approval.answer),
            "grant": approval.grant,
            "link": approval.link,
            "arguments_digest": hex::encode(&approval.arguments_digest),
        })
    }

    /// The record of an approval that may be gone by the time its write is answered.
    pub(crate) fn after_write(self, id: &str, approval: Option<&pb::ApprovalInfo>) -> Value {
        approval.map_or_else(|| json!({"id": id, "status": "over"}), |approval| self.record(approval))
    }
}

pub(crate) async fn list(session: &Session, args: ListArgs) -> anyhow::Result<()> {
    let request = pb::ListApprovalsRequest {
        consistency: session.consistency(),
        tenant: args.tenant,
        status: args.status.unwrap_or_default(),
        principal: args.principal.unwrap_or_default(),
        to_decide: args.to_decide,
        page_size: PAGE_SIZE,
        ..Default::default()
    };
    let mut approvals = session.list_all(request.clone()).await?;
    approvals.sort_by_key(|approval| approval.asked_at_ms);
    let columns = [
        ("ID", "id"),
        ("STATUS", "status"),
        ("PRINCIPAL", "principal"),
        ("KIND", "kind"),
        ("WANTED", "wanted"),
        ("FOR", "for"),
        ("ENDS", "ends_at"),
        ("REASON", "reason"),
    ];
    let shown = ApprovalFormatter::of(session);
    session.require_match(&approvals, &request.tenant, &request.principal).await?;
    let records = approvals.iter().map(|approval| shown.record(approval)).collect();
    session.list_with_names(&request.tenant, &columns, records).await
}

/// Reads an approval, and tries again while the cluster has no leader.
pub(crate) async fn get(session: &Session, named: &ApprovalRef) -> Result<pb::GetApprovalResponse, Status> {
    let (tenant, id) = (named.tenant.clone(), named.id.clone());
    let request = pb::GetApprovalRequest { consistency: session.consistency(), tenant, id };
    session.send(request).await
}

pub(crate) async fn show(session: &Session, named: &ApprovalRef, ascii: bool) -> anyhow::Result<()> {
    let answer = get(session, named).await?;
    let approval = answer.approval.context("the node's answer is incomplete")?;
    let mut record = ApprovalFormatter::of(session).record(&approval);
    let indented = session.printer.is_table();
    let is_open = answer.arguments_status == "open";
    let arguments = is_open.then(|| visible_json(&answer.arguments, Layout { indented, ascii }));
    if !indented {
        if let Some(fields) = record.as_object_mut() {
            fields.insert("arguments_status".to_owned(), answer.arguments_status.into());
            fields.insert("arguments".to_owned(), arguments.into());
            fields.insert("exposed_by".to_owned(), call_records(session, &answer.exposed_by).into());
        }
        return session.printer.record(&record);
    }
    if let Some(fields) = record.as_object_mut() {
        fields.retain(|_, value| !(value.is_null() || *value == "" || *value == json!([])));
    }
    session.printer.record(&record)?;
    if !answer.exposed_by.is_empty() {
        line(
            "\nBefore this call, its key read the following. Untrusted content may have told the agent to make it.",
        )?;
        print_calls(session, &answer.exposed_by)?;
    }
    match arguments {
        Some(arguments) if arguments.is_ascii() => line(&format!("\narguments:\n{arguments}")),
        Some(arguments) => line(&format!(
            "\narguments:\n{arguments}\n\nThey have characters outside ASCII, which can look like others: --ascii shows their codes."
        )),
        None if approval.kind == "call" => {
            line(&format!("\narguments: {}", why_closed(&answer.arguments_status)))
        }
        None => Ok(()),
    }?;
    Approval::excerpt_warning(&answer.arguments)
        .map_or(Ok(()), |warning| line(&format!("\nWarning: {warning}")))
}

fn why_closed(status: &str) -> String {
    match (status, status.strip_prefix("sealed:")) {
        (_, Some(region)) => format!("they stay in region {region}: ask a node there"),
        ("withheld", _) => "shown only to the requester and to approvers".to_owned(),
        ("none", _) => "deleted".to_owned(),
        ("erased", _) => "erased with the data of their caller".to_owned(),
        _ => "this node lacks their key: ask another one".to_owned(),
    }
}
