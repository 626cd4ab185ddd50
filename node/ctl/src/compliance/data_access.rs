//! `ctl compliance data-access` and `ctl compliance undeclared`.

use std::io::{BufRead as _, IsTerminal as _, Read as _};

use anyhow::Context as _;
use clap::{ArgGroup, Args};
use only1mcp_client::PAGE_SIZE;
use only1mcp_client::audit::AuditError;
use only1mcp_client::undeclared::find_undeclared;
use only1mcp_domain::model::DataClass;
use only1mcp_proto::admin as pb;
use serde_json::{Value, json};

use crate::client::session::Session;
use crate::conventions::time::TimeArgs;
use crate::parse::time_text;

/// The longest line of standard input that is read as an id.
const ID_BYTES_MAX: u64 = 64 << 10;

const ACCESS_HELP: &str = "It lists calls of the tools that `data_declarations` cover, from the time when they were declared. It needs the
permission AuditView. Each report is an audit event, which has a hash of the id and not the id.

Calls whose answer yielded no subject, or only some, follow with `unknown` under FOUND IN. They may concern anybody.

Examples:
  only1mcp ctl compliance data-access --patient P-1001
  only1mcp ctl compliance data-access --customer - --from 2026-01-01 --output csv < id.txt";

const UNDECLARED_HELP: &str =
    "Only inspection rules with the detectors `personal_data` produce such findings. Detectors miss names and
diagnoses, so an empty list does not show that everything is declared.

Example:
  only1mcp ctl compliance undeclared --from 90d";

#[derive(Args, Debug)]
#[command(after_help = ACCESS_HELP, group(ArgGroup::new("subject").required(true).args(["patient", "customer"])))]
pub(crate) struct AccessArgs {
    /// The patient's id, as it appears in calls. `-` reads it from standard input, which keeps it out of the shell's history.
    #[arg(long, value_name = "ID")]
    patient: Option<String>,
    /// The customer's id, or `-`.
    #[arg(long, value_name = "ID")]
    customer: Option<String>,
    /// Leave out the calls whose data subjects are unknown.
    #[arg(long)]
    named_only: bool,
    #[command(flatten)]
    time: TimeArgs,
    #[arg(long, default_value = "")]
    tenant: String,
}

#[derive(Args, Debug)]
#[command(after_help = UNDECLARED_HELP)]
#[command(mut_arg("from", |from| from.default_value("30d")))]
pub(crate) struct UndeclaredArgs {
    /// Only findings in calls of this tool, such as crm__find or crm__*.
    #[arg(long, default_value = "")]
    tool: String,
    #[command(flatten)]
    time: TimeArgs,
    #[arg(long, default_value = "")]
    tenant: String,
}

pub(super) async fn access(session: &Session, args: AccessArgs) -> anyhow::Result<()> {
    let (class, id) = match args.patient {
        Some(id) => (DataClass::Health, id),
        None => (DataClass::Personal, args.customer.unwrap_or_default()),
    };
    let time = args.time.resolve(session, &args.tenant).await?;
    let mut request = pb::ListDataAccessRequest {
        consistency: session.consistency(),
        tenant: args.tenant.clone(),
        data_class: class.name().to_owned(),
        subject_id: if id == "-" { read_id()? } else { id },
        from_ms: time.start_ms().unwrap_or_default(),
        to_ms: time.end_ms().unwrap_or_default(),
        page_size: PAGE_SIZE,
        page_token: String::new(),
        named_only: args.named_only,
    };
    let (mut rows, mut unattributed) = (Vec::new(), Vec::new());
    loop {
        let page = session.call(request.clone()).await?;
        rows.extend(page.accesses.iter().map(|entry| row(entry, Some(&page.subject_hash))));
        unattributed.extend(page.unattributed.iter().map(|entry| row(entry, None)));
        if page.next_page_token.is_empty() {
            break;
        }
        request.page_token = page.next_page_token;
        progress(rows.len());
    }
    let columns = [
        ("INDEX", "index"),
        ("TIME", "time"),
        ("ACTOR", "actor"),
        ("IMPERSONATOR", "impersonator"),
        ("TOOL", "tool"),
        ("PURPOSE", "purpose"),
        ("FOUND IN", "found_in"),
        ("OUTCOME", "outcome"),
    ];
    let unknown = unattributed.len();
    rows.append(&mut unattributed);
    session.list_with_names(&args.tenant, &columns, rows).await?;
    if unknown > 0 && session.printer.is_table() {
        crate::output::line(&format!(
            "Calls whose answer yielded no subject, or only some: {unknown}. Whether they returned this person's data \
             is unknown."
        ))?;
    }
    Ok(())
}

fn read_id() -> anyhow::Result<String> {
    let mut id = String::new();
    let read = std::io::stdin().lock().take(ID_BYTES_MAX).read_line(&mut id);
    read.context("cannot read the id from standard input")?;
    Ok(id)
}

fn row(entry: &pb::DataAccessEntry, subject_hash: Option<&str>) -> Value {
    let filled = |text: &str| (!text.is_empty()).then(|| text.to_owned());
    json!({
        "index": entry.audit_index,
        "time": time_text(entry.at_ms),
        "actor": filled(&entry.principal).map(|id| format!("{}/{id}", entry.principal_tenant)),
        "impersonator": filled(&entry.impersonator),
        "tool": filled(&entry.item),
        "upstream": filled(&entry.upstream),
        "purpose": filled(&entry.purpose),
        "found_in": entry.found_in,
        "outcome": filled(&entry.outcome),
        "call": entry.call,
        "subject_hash": subject_hash,
    })
}

fn progress(found: usize) {
    if std::io::stderr().is_terminal() {
        eprint!("{found} found so far\r");
    }
}

pub(super) async fn undeclared(session: &Session, args: UndeclaredArgs) -> anyhow::Result<()> {
    let time = args.time.resolve(session, &args.tenant).await?;
    let filter = pb::AuditFilter {
        tenant: args.tenant,
        item: args.tool,
        from_ms: time.start_ms().unwrap_or_default(),
        to_ms: time.end_ms().unwrap_or_default(),
        ..Default::default()
    };
    let places = Box::pin(find_undeclared(session, filter, progress)).await.map_err(|error| match error {
        AuditError::Api(status) => anyhow::Error::from(status),
        other => other.into(),
    })?;
    let rows = places.into_iter().map(|(place, seen)| {
        json!({
            "data_class": place.class.name(),
            "tool": place.item,
            "place": place.place,
            "pointer": place.pointer,
            "detector": place.detector,
            "findings": seen.findings,
            "last_seen": time_text(seen.last_at_ms),
            "last_index": seen.last_index,
        })
    });
    let columns = [
        ("CLASS", "data_class"),
        ("TOOL", "tool"),
        ("PLACE", "place"),
        ("POINTER", "pointer"),
        ("DETECTOR", "detector"),
        ("FINDINGS", "findings"),
        ("LAST SEEN", "last_seen"),
    ];
    session.printer.list(&columns, rows.collect())
}
