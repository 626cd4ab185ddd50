//! `ctl audit`.

use std::path::PathBuf;
use std::time::Duration;

use anyhow::Context as _;
use clap::{Args, Subcommand};
use only1mcp_domain::audit::ChainedEvent;
use only1mcp_domain::hex;
use only1mcp_domain::ids::AuditIndex;
use only1mcp_proto::admin as pb;
use serde_json::{Value, json};

use super::{check, export, prove, retention, story, verify_chain};
use crate::client::session::Session;
use crate::conventions::time::TimeArgs;
use only1mcp_client::audit::{AuditError, digest};

/// The deadline of streams: far longer than any command runs.
const STREAM: Duration = Duration::from_secs(3_600 * 24 * 30);
/// The deadline of requests that read all records. The server allows two minutes.
pub(crate) const WALK: Duration = Duration::from_secs(110);

#[derive(Subcommand, Debug)]
pub(crate) enum Command {
    /// Lists events that match a filter, the newest first.
    Query(Box<QueryArgs>),
    /// Shows the events related to a call, an approval or another event, or one hour of a person's activity.
    Story(story::StoryArgs),
    /// Checks whether arguments or a result are those of a call.
    Check(check::CheckArgs),
    /// Verifies the hash chain on the connected node.
    Verify(verify_chain::VerifyArgs),
    /// Writes a file that `only1mcp audit verify` can check offline.
    Export {
        /// The file to write.
        #[arg(long)]
        file: PathBuf,
        #[command(flatten)]
        trail: Trail,
        /// First event; 0: from the beginning. With --all-tenants the file may begin earlier, at the start of a segment
        /// from which payloads were dropped.
        #[arg(long, default_value_t = 0)]
        from_index: u64,
        /// Last event; 0: up to the newest.
        #[arg(long, default_value_t = 0)]
        to_index: u64,
        /// Continue an interrupted export to the same file, if there is one.
        #[arg(long)]
        resume: bool,
    },
    /// Prints events as they happen, until stopped.
    Watch {
        #[command(flatten)]
        trail: Trail,
        /// First event; 0: only new events.
        #[arg(long, default_value_t = 0)]
        from_index: u64,
        #[command(flatten)]
        about: AuditTarget,
    },
    /// How long payloads of events are kept.
    #[command(subcommand)]
    Retention(retention::Command),
    /// Prints the head of the chain, as INDEX:HASH.
    Head,
    /// Writes the public keys that sign checkpoints. Every later check relies on this file, so keep it where nobody
    /// with access to the cluster can change it.
    Keys {
        /// The file to write.
        #[arg(long)]
        file: Option<PathBuf>,
    },
    /// Writes the newest checkpoint, signed by a majority of the voters.
    Checkpoint {
        /// The file to write.
        #[arg(long)]
        file: Option<PathBuf>,
        /// An older checkpoint. The file then holds both, and the proof that the new one continues the old one.
        #[arg(long, value_name = "FILE")]
        since: Option<PathBuf>,
        /// Wait for a checkpoint of at least this many events.
        #[arg(long, default_value_t = 0)]
        size_min: u64,
    },
    /// Writes the proof that an event is in the chain. `only1mcp audit verify --proof` checks it offline.
    Prove {
        /// A file with the receipt, or with an answer that contains it.
        receipt: Option<PathBuf>,
        /// Index of the event, in place of a receipt.
        #[arg(long, conflicts_with = "receipt")]
        index: Option<u64>,
        /// The file to write.
        #[arg(long)]
        file: Option<PathBuf>,
    },
}

#[derive(Args, Debug)]
pub(crate) struct Trail {
    #[arg(long, default_value = "")]
    tenant: String,
    /// The events of all tenants. For operators only.
    #[arg(long, conflicts_with = "tenant")]
    all_tenants: bool,
}

impl Trail {
    pub(crate) fn name(self) -> String {
        if self.all_tenants { "*".to_owned() } else { self.tenant }
    }
}

// The filter on the content of events. This is not a doc comment, because clap would show one in place of each
// command's own description.
#[derive(Args, Debug)]
pub(crate) struct AuditTarget {
    /// The principal that acted, by id or email address. With --outcome or --kind, the results of its calls match, too.
    #[arg(long, default_value = "")]
    principal: String,
    /// Kind of event, such as AccessDenied or ConfigurationChange.
    #[arg(long, default_value = "")]
    kind: String,
    /// Outcome: success, failure, denied or unknown.
    #[arg(long, default_value = "")]
    outcome: String,
    /// The item that was acted on, such as demo__echo or demo__*. With --outcome or --kind, the results of such calls
    /// match, too.
    #[arg(long, default_value = "")]
    item: String,
    /// Any field, such as reason=budget_*, severity='warning|critical', actor='!ci-*' or details.upstream=github. May
    /// be repeated for other fields.
    #[arg(long = "where", value_name = "FIELD=PATTERN", value_parser = condition)]
    fields: Vec<(String, String)>,
    /// Words that must all occur in action, item, reason, details or the record's states.
    #[arg(long, default_value = "")]
    text: String,
}

fn condition(text: &str) -> Result<(String, String), &'static str> {
    text.split_once('=')
        .map(|(field, pattern)| (field.to_owned(), pattern.to_owned()))
        .ok_or("write FIELD=PATTERN")
}

impl AuditTarget {
    fn filter(self) -> anyhow::Result<pb::AuditFilter> {
        let Self { principal, kind, outcome, item, fields, text } = self;
        let filter = pb::AuditFilter {
            principal,
            kind,
            outcome,
            item,
            text,
            fields: fields.iter().cloned().collect(),
            ..Default::default()
        };
        anyhow::ensure!(
            filter.fields.len() == fields.len(),
            "--where names a field twice: separate alternatives with |"
        );
        Ok(filter)
    }
}

#[derive(Args, Debug)]
pub(crate) struct QueryArgs {
    #[command(flatten)]
    trail: Trail,
    #[command(flatten)]
    about: AuditTarget,
    #[command(flatten)]
    time: TimeArgs,
    /// First event; 0: from the beginning.
    #[arg(long, default_value_t = 0)]
    from_index: u64,
    /// Last event; 0: up to the newest.
    #[arg(long, default_value_t = 0)]
    to_index: u64,
    /// List the oldest events first.
    #[arg(long)]
    oldest_first: bool,
    /// The maximum number of events to list; 0: all.
    #[arg(long, default_value_t = 50)]
    limit: usize,
}

pub(crate) async fn run(session: &Session, command: Command) -> anyhow::Result<()> {
    match command {
        Command::Query(args) => query(session, *args).await,
        Command::Story(args) => Box::pin(story::run(session, args)).await,
        Command::Check(args) => check::run(session, args).await,
        Command::Verify(args) => Box::pin(verify_chain::run(session, args)).await,
        Command::Export { file, trail, from_index, to_index, resume } => {
            let request =
                pb::ExportAuditRequest { tenant: trail.name(), from_index, to_index, ..Default::default() };
            Box::pin(export::run(session, request, &file, resume)).await
        }
        Command::Watch { trail, from_index, about } => {
            let mut filter = pb::AuditFilter { tenant: trail.name(), ..about.filter()? };
            strip_tenant(&mut filter);
            if !filter.principal.is_empty()
                && session.is_unknown(&filter.tenant, &filter.principal).await == Some(true)
            {
                eprintln!("warning: there is no principal {:?} yet", filter.principal);
            }
            let tenant = std::mem::take(&mut filter.tenant);
            watch(session, pb::WatchAuditRequest { tenant, from_index, filter: Some(filter) }).await
        }
        Command::Retention(command) => retention::run(session, command).await,
        Command::Keys { file } => prove::keys(session, file).await,
        Command::Checkpoint { file, since, size_min } => {
            prove::checkpoint(session, file, since, size_min).await
        }
        Command::Prove { receipt, index, file } => prove::prove(session, receipt, index, file).await,
        Command::Head => {
            let request = pb::GetAuditHeadRequest { consistency: session.consistency() };
            let answer = session.call_once(request).await?;
            let hash = hex::encode(&answer.hash);
            session
                .printer
                .done(&format!("{}:{hash}", answer.index), &json!({"index": answer.index, "hash": hash}))
        }
    }
}

/// Tables show an actor as `TENANT/ID`, and filters take the id alone.
fn strip_tenant(filter: &mut pb::AuditFilter) {
    let prefixes = [format!("{}/", filter.tenant), "system/".to_owned()];
    for name in filter.fields.get_mut("actor").into_iter().chain([&mut filter.principal]) {
        if let Some(id) = prefixes.iter().find_map(|prefix| name.strip_prefix(prefix)) {
            *name = id.to_owned();
        }
    }
}

/// Sets the deadline of a stream, because `--timeout` is meant for single answers.
pub(crate) fn without_deadline<T>(message: T) -> tonic::Request<T> {
    let mut request = tonic::Request::new(message);
    request.set_timeout(STREAM);
    request
}

/// Reads page after page, until `limit` events are found.
pub(crate) async fn find(
    session: &Session,
    filter: pb::AuditFilter,
    oldest_first: bool,
    limit: usize,
) -> anyhow::Result<Vec<Value>> {
    let events = Box::pin(only1mcp_client::audit::find(session, filter, oldest_first, limit)).await;
    events.map_err(failure)?.iter().map(|event| to_json(&event.record)).collect()
}

/// Unwraps the server's error, which is printed with its code and a hint.
pub(crate) fn failure(error: AuditError) -> anyhow::Error {
    match error {
        AuditError::Api(status) => status.into(),
        other => other.into(),
    }
}

async fn query(session: &Session, args: QueryArgs) -> anyhow::Result<()> {
    let tenant = args.trail.name();
    let time = args.time.resolve(session, &tenant).await?;
    let mut filter = pb::AuditFilter {
        tenant,
        from_ms: time.start_ms().unwrap_or_default(),
        to_ms: time.end_ms().unwrap_or_default(),
        from_index: args.from_index,
        to_index: args.to_index,
        ..args.about.filter()?
    };
    strip_tenant(&mut filter);
    let limit = if args.limit == 0 { usize::MAX } else { args.limit };
    let records = find(session, filter.clone(), args.oldest_first, limit).await?;
    if records.is_empty() {
        require_actor(session, &filter).await?;
    }
    let columns = [
        ("INDEX", "index"),
        ("TIME", "time"),
        ("TENANT", "tenant"),
        ("KIND", "kind"),
        ("ACTOR", "actor"),
        ("ACTION", "action"),
        ("RESOURCE", "resource"),
        ("OUTCOME", "outcome"),
        ("REASON", "reason"),
        ("IMPERSONATOR", "impersonator"),
        ("AGENT", "agent"),
    ];
    let has_one = |field: &str| records.iter().any(|record| record.get(field).is_some_and(Value::is_string));
    let columns: Vec<_> = columns
        .into_iter()
        .filter(|(_, field)| !["impersonator", "agent"].contains(field) || has_one(field))
        .collect();
    session.list_with_names(&filter.tenant, &columns, records).await
}

/// Fails if the filter names a person who does not exist, and of whom the trail has no event.
pub(crate) async fn require_actor(session: &Session, filter: &pb::AuditFilter) -> anyhow::Result<()> {
    let exact = |field: &str| filter.fields.get(field).filter(|pattern| !pattern.contains(['*', '|', '!']));
    for (field, name) in
        [("actor", Some(&filter.principal)), ("actor", exact("actor")), ("email", exact("email"))]
    {
        let Some(name) = name.filter(|name| !name.is_empty()) else { continue };
        if filter.tenant != "*" && session.is_unknown(&filter.tenant, name).await != Some(true) {
            continue;
        }
        // It may have been deleted, or be a node or an operator.
        let fields = [(field.to_owned(), name.clone())].into();
        let any = pb::AuditFilter { tenant: filter.tenant.clone(), fields, ..Default::default() };
        if find(session, any, false, 1).await?.is_empty() {
            return Err(crate::names::unknown(name));
        }
    }
    Ok(())
}

async fn watch(session: &Session, request: pb::WatchAuditRequest) -> anyhow::Result<()> {
    let request = without_deadline(request);
    let mut records = session.call_once(request).await?;
    while let Some(event) = records.message().await? {
        let record = to_json(&event.record.context("the node's answer is incomplete")?)?;
        let field = |name: &str| {
            record.get(name).map(|value| value.as_str().map_or_else(|| value.to_string(), str::to_owned))
        };
        let text = || {
            let names =
                ["index", "time", "tenant", "kind", "actor", "action", "resource", "outcome", "reason"];
            names
                .iter()
                .filter_map(|name| field(name))
                .filter(|text| !text.is_empty())
                .collect::<Vec<_>>()
                .join("  ")
        };
        session.printer.event(text, &record)?;
    }
    Ok(())
}

pub(super) fn sealed(record: &pb::AuditRecord) -> anyhow::Result<ChainedEvent> {
    let sealed = record.sealed.as_ref().context("the node's answer is incomplete")?;
    Ok(ChainedEvent {
        index: AuditIndex(sealed.index),
        bytes: sealed.canonical.to_vec(),
        digest: digest(&sealed.digest)?,
        hash: digest(&sealed.hash)?,
    })
}

/// Decodes an event from its canonical bytes, and adds a few fields for tables.
pub(super) fn to_json(record: &pb::AuditRecord) -> anyhow::Result<Value> {
    let sealed = sealed(record)?;
    let event = only1mcp_client::audit::Event::decode(record.clone())?.content;
    Ok(only1mcp_privacy::json::event(&sealed, &event, personal(record)))
}

/// Returns the personal data that the server decrypted for this event; `None` if the event has none.
pub(super) fn personal(record: &pb::AuditRecord) -> Option<Value> {
    only1mcp_privacy::json::personal(&record.event.as_ref()?.personal)
}
