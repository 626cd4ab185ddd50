//! `ctl flow label`.

use clap::{Args, Subcommand};
use only1mcp_domain::limits;
use only1mcp_files::values::duration;
use only1mcp_proto::model as m;
use serde_json::json;

use super::command::{LABELS, SOURCES, plain_record};
use crate::client::session::Session;
use crate::client::write::ConditionalArgs;
use crate::conventions::verbs::create_only;
use crate::parse::duration_text;
use crate::record::{DeleteArgs, TenantArgs};

const KIND: &str = "tool_label";

#[derive(Subcommand, Debug)]
pub(crate) enum Command {
    /// Creates a record that labels tools. Never overwrites an existing one.
    #[command(mut_arg("if_revision", create_only))]
    Create(SetArgs),
    /// Creates or replaces a record that labels tools. A tool has the labels of all records that cover it.
    Set(SetArgs),
    /// Lists the tenant's tool labels.
    List(TenantArgs),
    /// Deletes a record. Keys that its tools have exposed stay exposed until that expires.
    Delete(DeleteArgs),
}

#[derive(Args, Debug)]
pub(crate) struct SetArgs {
    /// The id of the record.
    id: String,
    /// A pattern of tools, prompts and resources, such as web__*. May be repeated.
    #[arg(long, required = true, value_name = "PATTERN")]
    tools: Vec<String>,
    /// A pattern of those among them that do not get the labels. May be repeated.
    #[arg(long, value_name = "PATTERN")]
    except_tools: Vec<String>,
    /// untrusted: returns content that an outsider may have written. private: returns data that must not leave. outward:
    /// can send data to an outsider, as fetching a URL does.
    #[arg(long, required = true, value_delimiter = ',', value_parser = LABELS)]
    labels: Vec<String>,
    /// How long a call exposes its key or login to untrusted or private content, up to 30d; 1d by default.
    #[arg(long, value_name = "DURATION", value_parser = duration)]
    exposure: Option<u64>,
    /// A free-text description.
    #[arg(long, default_value = "")]
    description: String,
    #[arg(long, default_value = "")]
    tenant: String,
    #[command(flatten)]
    write: ConditionalArgs,
}

pub(super) async fn run(session: &Session, command: Command) -> anyhow::Result<()> {
    match command {
        Command::Create(args) | Command::Set(args) => set(session, args).await,
        Command::List(TenantArgs { tenant }) => list(session, &tenant).await,
        Command::Delete(args) => session.delete_record(KIND, args).await,
    }
}

async fn set(session: &Session, args: SetArgs) -> anyhow::Result<()> {
    let SetArgs { id, tools, except_tools, labels, exposure, description, tenant, write } = args;
    let exposure_ms = exposure.unwrap_or_default();
    let label =
        m::ToolLabel { tenant, id: id.clone(), tools, except_tools, labels, exposure_ms, description };
    session.set_record((KIND, &id), m::plain_record::Kind::ToolLabel(label), write.options()).await
}

async fn list(session: &Session, tenant: &str) -> anyhow::Result<()> {
    let records = crate::records::list(session, KIND, tenant).await?.into_iter().filter_map(plain_record);
    let rows = records.filter_map(|record| {
        let m::plain_record::Kind::ToolLabel(label) = record else { return None };
        let exposes = label.labels.iter().any(|name| SOURCES.contains(&name.as_str()));
        let exposure_ms = Some(label.exposure_ms).filter(|ms| *ms > 0).unwrap_or(limits::EXPOSURE_MS);
        Some(json!({
            "id": label.id,
            "labels": label.labels,
            "tools": label.tools,
            "except_tools": label.except_tools,
            "exposure": exposes.then(|| duration_text(exposure_ms)),
            "description": label.description,
        }))
    });
    let columns = [
        ("ID", "id"),
        ("LABELS", "labels"),
        ("TOOLS", "tools"),
        ("EXCEPT", "except_tools"),
        ("EXPOSURE", "exposure"),
    ];
    session.printer.list(&columns, rows.collect())
}
