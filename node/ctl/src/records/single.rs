//! `ctl get` and `ctl delete`.

use clap::Args;
use only1mcp_files::{SecretPlaceholder, kind_named, to_value, to_yaml};
use only1mcp_proto::admin as pb;
use serde_json::{Value, json};
use tonic::Status;

use crate::client::session::Session;
use crate::client::write::ConditionalArgs;
use crate::output::line;

/// The longest summary of a record in a list.
const SUMMARY_CHARS: usize = 100;

/// Returns the name of the kind that was typed, in the singular or the plural.
pub(super) fn kind(typed: &str) -> Result<String, String> {
    kind_named(typed).map(|kind| kind.name.clone())
}

#[derive(Args, Debug)]
pub(crate) struct RecordArgs {
    /// The kind of record, such as role, budget or alert-instance.
    #[arg(value_parser = kind)]
    pub(super) kind: String,
    /// The id of the record.
    pub(super) id: String,
    #[arg(long, default_value = "")]
    pub(super) tenant: String,
}

impl RecordArgs {
    pub(super) fn name(&self) -> pb::RecordName {
        pb::RecordName { kind: self.kind.clone(), tenant: self.tenant.clone(), name: self.id.clone() }
    }
}

#[derive(Args, Debug)]
pub(crate) struct GetArgs {
    /// The kind of record, such as role, budget or alert-instance.
    #[arg(value_parser = kind)]
    pub(super) kind: String,
    /// One record; all of the kind by default.
    pub(super) id: Option<String>,
    #[arg(long, default_value = "")]
    pub(super) tenant: String,
}

#[derive(Args, Debug)]
pub(crate) struct DeleteArgs {
    #[command(flatten)]
    pub(super) record: RecordArgs,
    #[command(flatten)]
    pub(super) write: ConditionalArgs,
}

pub(super) async fn get(session: &Session, args: GetArgs) -> anyhow::Result<()> {
    if let Some(id) = args.id {
        let found = find(session, RecordArgs { kind: args.kind, id, tenant: args.tenant }).await?;
        if session.printer.is_table() {
            return line(to_yaml(found.record.as_slice(), SecretPlaceholder::Variables)?.trim_end());
        }
        return session.printer.record(&to_json(&found));
    }
    let all = list(session, &args.kind, &args.tenant).await?;
    let columns = [("ID", "id"), ("SOURCE", "source"), ("REVISION", "revision"), ("FIELDS", "summary")];
    let mut records: Vec<Value> = all.iter().map(to_json).collect();
    if session.printer.is_table() {
        records.iter_mut().for_each(summarize);
    }
    session.printer.list(&columns, records)
}

/// Shows the fields of a record in one line.
fn summarize(record: &mut Value) {
    let Some(fields) = record.get("record").and_then(Value::as_object) else { return };
    let shown = fields.iter().filter(|(name, _)| !["id", "tenant"].contains(&name.as_str()));
    let text = shown.map(|(name, value)| format!("{name}: {}", value.to_string().replace('"', "")));
    let text = text.collect::<Vec<_>>().join(", ");
    let cut: String = text.chars().take(SUMMARY_CHARS).collect();
    let text = if cut.len() < text.len() { format!("{cut}…") } else { cut };
    if let Some(record) = record.as_object_mut() {
        record.insert("summary".to_owned(), json!(text));
    }
}

fn to_json(known: &pb::KnownRecord) -> Value {
    let name = known.name.clone().unwrap_or_default();
    let value = known.record.as_ref().and_then(|record| to_value(record, SecretPlaceholder::Nothing));
    json!({
        "kind": name.kind,
        "tenant": name.tenant,
        "id": name.name,
        "source": known.source,
        "revision": known.revision,
        "record": value.map(|(_, value)| value),
    })
}

pub(super) async fn find(session: &Session, args: RecordArgs) -> anyhow::Result<pb::KnownRecord> {
    let request = pb::GetRecordRequest { consistency: session.consistency(), name: Some(args.name()) };
    Ok(session.call_once(request).await?.record.unwrap_or_default())
}

/// Stores a record of a kind without a service of its own. Returns `None` if it is unchanged.
pub(crate) async fn put(
    session: &Session,
    record: only1mcp_proto::model::plain_record::Kind,
    options: Option<pb::WriteOptions>,
) -> anyhow::Result<Option<pb::WriteResult>> {
    let plain = only1mcp_proto::model::PlainRecord { kind: Some(record) };
    let record = Some(pb::Record { kind: Some(pb::record::Kind::Plain(plain)) });
    let records = vec![pb::WantedRecord { record, ..Default::default() }];
    Ok(session.send(pb::ApplyRequest { options, records, ..Default::default() }).await?.result)
}

/// Returns the records of a kind in a tenant.
pub(crate) async fn list(
    session: &Session,
    kind: &str,
    tenant: &str,
) -> Result<Vec<pb::KnownRecord>, Status> {
    let request =
        pb::ListRecordsRequest { kind: kind.to_owned(), tenant: tenant.to_owned(), ..Default::default() };
    session.list_all(request).await
}

pub(super) async fn delete(session: &Session, args: DeleteArgs) -> anyhow::Result<()> {
    let name = args.record.name();
    let request = pb::DeleteRecordRequest { options: args.write.options(), name: Some(name.clone()) };
    let result = session.send(request).await?.result;
    let sentence = format!("{} {} is deleted", name.kind, name.name);
    session.report_write(&sentence, result, json!({"kind": name.kind, "id": name.name}))
}
