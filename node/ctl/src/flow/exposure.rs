//! `ctl flow list`, `show` and `clear`.

use only1mcp_domain::secret::without_secret;
use only1mcp_proto::admin as pb;
use only1mcp_proto::model as m;
use only1mcp_text::visible;
use serde_json::{Value, json};

use super::command::{KeyArgs, plain_record, record_name};
use crate::client::session::Session;
use crate::client::write::WriteArgs;
use crate::output::line;
use crate::parse::time_text;

const KIND: &str = "exposure";

fn exposure(known: pb::KnownRecord) -> Option<m::Exposure> {
    let m::plain_record::Kind::Exposure(exposure) = plain_record(known)? else { return None };
    Some(exposure)
}

/// Converts calls to output records. Callers choose the names of resources, so those are escaped in tables.
pub(crate) fn call_records(session: &Session, calls: &[m::ExposingCall]) -> Vec<Value> {
    let for_people = session.printer.is_table() || session.printer.is_csv();
    let record = |call: &m::ExposingCall| {
        let item = if for_people { visible(&call.item) } else { call.item.clone() };
        json!({
            "called_at": time_text(call.called_at_ms),
            "label": call.label,
            "item": item,
            "count": call.count,
            "call": call.call,
            "expires_at": time_text(call.expires_at_ms),
        })
    };
    calls.iter().map(record).collect()
}

pub(crate) fn print_calls(session: &Session, calls: &[m::ExposingCall]) -> anyhow::Result<()> {
    let columns = [
        ("LAST CALLED", "called_at"),
        ("LABEL", "label"),
        ("ITEM", "item"),
        ("CALLS", "count"),
        ("LAST CALL", "call"),
        ("EXPIRES", "expires_at"),
    ];
    session.printer.list(&columns, call_records(session, calls))
}

fn summary(session: &Session, exposure: &m::Exposure) -> Value {
    let until = |label: &str| {
        let of_label = exposure.calls.iter().filter(|call| call.label == label);
        of_label.map(|call| call.expires_at_ms).max().map(time_text)
    };
    json!({
        "key_id": exposure.id,
        "principal": exposure.principal,
        "untrusted_until": until("untrusted"),
        "private_until": until("private"),
        "calls": call_records(session, &exposure.calls),
    })
}

pub(super) async fn list(session: &Session, tenant: &str, principal: &str) -> anyhow::Result<()> {
    let principal = session.id_of(tenant, principal).await?;
    let all = crate::records::list(session, KIND, tenant).await?.into_iter().filter_map(exposure);
    let chosen = all.filter(|one| principal.is_empty() || one.principal == principal);
    let rows: Vec<Value> = chosen.map(|one| summary(session, &one)).collect();
    session.require_match(&rows, tenant, &principal).await?;
    let columns = [
        ("KEY", "key_id"),
        ("PRINCIPAL", "principal"),
        ("UNTRUSTED UNTIL", "untrusted_until"),
        ("PRIVATE UNTIL", "private_until"),
    ];
    session.list_with_names(tenant, &columns, rows).await
}

pub(super) async fn show(session: &Session, key: &KeyArgs) -> anyhow::Result<()> {
    let id = without_secret(&key.id);
    let request =
        pb::GetRecordRequest { consistency: session.consistency(), name: record_name(KIND, &key.tenant, id) };
    let found = match session.call_once(request).await {
        Ok(found) => found.record.and_then(exposure),
        Err(status) if status.code() == tonic::Code::NotFound => None,
        Err(status) => return Err(status.into()),
    };
    let Some(found) = found else {
        reject_run(session, key).await?;
        anyhow::bail!(
            "no key or login {id} is exposed (NOT_FOUND)\n  hint: `ctl flow list` shows those that are; `--tenant` searches \
             another tenant"
        );
    };
    if session.printer.is_table() {
        line(&format!("key {id} of {} has read:", found.principal))?;
    } else if !session.printer.is_csv() {
        return session.printer.record(&summary(session, &found));
    }
    print_calls(session, &found.calls)
}

pub(super) async fn clear(session: &Session, key: &KeyArgs, write: WriteArgs) -> anyhow::Result<()> {
    reject_run(session, key).await?;
    let id = without_secret(&key.id);
    let request =
        pb::DeleteRecordRequest { options: write.options(), name: record_name(KIND, &key.tenant, id) };
    let result = session.send(request).await?.result;
    session.report_write(&format!("the exposure of key {id} is cleared"), result, json!({"key_id": id}))
}

/// A run has no exposure of its own. A caller who may not list keys gets no hint.
async fn reject_run(session: &Session, key: &KeyArgs) -> anyhow::Result<()> {
    let id = without_secret(&key.id);
    let request =
        pb::ListKeysRequest { tenant: key.tenant.clone(), key_id: id.to_owned(), ..Default::default() };
    let found = session.list_all(request).await.unwrap_or_default();
    let run = found.first().and_then(|record| record.key.as_ref()?.self_service.as_ref()?.run.as_ref());
    match run.and_then(|run| run.ancestors.first()) {
        Some(root) => {
            anyhow::bail!("{id} is a run, which shares the exposure of its login or key: give {root} instead")
        }
        None => Ok(()),
    }
}
