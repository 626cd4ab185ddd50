//! The specification's `audit_log` table, partitioned by month. The key depends only on the event, so a retry adds no
//! row, even from another node or after a restore.

use std::collections::BTreeSet;
use std::net::IpAddr;

use futures_util::FutureExt as _;
use only1mcp_cluster::Opened;
use only1mcp_domain::audit::ChainHead;
use only1mcp_domain::hex;
use only1mcp_domain::ids::{Digest, PrincipalId, TenantId};
use only1mcp_domain::model::SlotPart;
use only1mcp_domain::time::DAY_MS;
use only1mcp_outbound::OutboundError;
use serde_json::{Value, json};
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::task::JoinSet;
use tokio::time::Duration;
use tokio_postgres::config::SslMode;
use tokio_postgres::{Client, Config, NoTls};

use super::Connector;
use super::connect::{Stream, broken, not_connected};
use crate::attempt::{AttemptResult, Failure};
use crate::batch::{Batch, Item, page};
use crate::form::{Json as _, dated, or, own, parsed, uuid};

const COLUMNS: &str = "id uuid NOT NULL, timestamp timestamptz NOT NULL, event_type text NOT NULL, severity text NOT NULL,
    actor_id text, actor_email text, action text, resource_type text, resource_id text, outcome text, request_id text,
    session_id text, ip_address inet, before_state jsonb, after_state jsonb, hash text NOT NULL, previous_hash text,
    signature text, audit_index bigint NOT NULL, tenant text NOT NULL, event jsonb NOT NULL,
    PRIMARY KEY (audit_index, id, timestamp)";
/// Source: PostgreSQL, "Message Formats", SSLRequest.
const ASK_FOR_TLS: [u8; 8] = [0, 0, 0, 8, 4, 210, 22, 47];

/// Connections are recycled by age, long before a well-behaved server has sent this much.
const CONNECTION_AGE_MAX: Duration = Duration::from_secs(3_600);
const ANSWERS_BYTES_MAX: u64 = 32 << 20;

/// A connection, closed on drop.
pub(super) struct Database {
    pub(super) client: Client,
    _task: JoinSet<()>,
}

pub(super) fn table(link: &Connector) -> &str {
    or(&link.sink.table, if link.sink.takes_cost_records() { "cost_records" } else { "audit_log" })
}

pub(super) fn failed(error: tokio_postgres::Error) -> Failure {
    let Some(code) = error.code().map(|code| code.code()) else {
        let cause = OutboundError::of(&error);
        return if cause.is_tls() {
            not_connected(cause)
        } else {
            format!("the connection fails ({error})").into()
        };
    };
    Failure::from(format!("answered SQLSTATE {}", super::connect::word(code))).advise(match code {
        "28000" | "28P01" => "check user and secret",
        "3D000" => "create the database",
        "42501" => "let the user create tables",
        "53100" => "its disk is full",
        _ => "see its log",
    })
}

async fn connect(link: &Connector) -> AttemptResult<Database> {
    let mut tcp = link.tcp().await?;
    let stream: Box<dyn Stream> = if link.sink.is_local_database() {
        Box::new(tcp)
    } else {
        tcp.write_all(&ASK_FOR_TLS).await.map_err(broken)?;
        if tcp.read_u8().await.map_err(broken)? != b'S' {
            return Err("offers no TLS: switch `ssl` on there".into());
        }
        link.secure(tcp).await?
    };
    let (read, write) = tokio::io::split(stream);
    let stream = tokio::io::join(read.take(ANSWERS_BYTES_MAX), write);
    let mut config = Config::new();
    config
        .user(&link.sink.user)
        .password(&link.sink.secret)
        .dbname(link.sink.url.rsplit('/').next().unwrap_or_default());
    let (client, connection) = config
        .application_name("only1mcp")
        .ssl_mode(SslMode::Disable)
        .connect_raw(stream, NoTls)
        .await
        .map_err(failed)?;
    let mut task = JoinSet::new();
    task.spawn(tokio::time::timeout(CONNECTION_AGE_MAX, connection).map(drop));
    let (table, owner) = (table(link), link.sink.job());
    let definition = match link.sink.takes_cost_records() {
        true => super::postgres_costs::definition(table),
        false => format!("({COLUMNS}) PARTITION BY RANGE (timestamp)"),
    };
    let prepare = format!(
        "SET statement_timeout = '15s'; SET timezone = 'UTC'; SET synchronous_commit = on;
         DO $$ BEGIN IF to_regclass('\"{table}\"') IS NULL THEN
             CREATE TABLE \"{table}\" {definition};
             COMMENT ON TABLE \"{table}\" IS '{owner}';
         END IF; END $$"
    );
    client.batch_execute(&prepare).await.map_err(failed)?;
    link.memory().done.clear();
    Ok(Database { client, _task: task })
}

/// Returns the connection of the last attempt, which is kept only after a success, or else a new one.
pub(super) async fn database(link: &Connector) -> AttemptResult<Database> {
    let kept = link.memory().database.take().filter(|kept| !kept.client.is_closed());
    match kept {
        Some(kept) => Ok(kept),
        None => connect(link).await,
    }
}

/// Returns the statement that adds the rows of a JSON array, except for those that the table has.
pub(super) fn insert(table: &str) -> String {
    format!(
        "INSERT INTO \"{table}\" SELECT * FROM jsonb_populate_recordset(NULL::\"{table}\", $1::text::jsonb) ON CONFLICT DO NOTHING"
    )
}

pub(super) async fn send(link: &Connector, batch: &Batch) -> AttemptResult {
    let mut database = database(link).await?;
    let client = &mut database.client;
    let (table, mut rows, mut before) = (table(link), Vec::new(), ChainHead::default());
    for item in &batch.items {
        let (index, month) = (item.sealed.index.0, dated(item.event.log_time.0, "%Y_%m"));
        if link.memory().done.insert(month.clone()) {
            let start = format!("timestamptz '{}-01'", month.replace('_', "-"));
            let range = format!("FOR VALUES FROM ({start}) TO ({start} + interval '1 month')");
            client
                .batch_execute(&format!(
                    "CREATE TABLE IF NOT EXISTS \"{table}_{month}\" PARTITION OF \"{table}\" {range}"
                ))
                .await
                .map_err(failed)?;
        }
        if index > before.index.0 + 1 {
            before.hash = page(&*link.shared.port, index - 2, index - 1)
                .await?
                .pop()
                .map(|event| event.hash)
                .unwrap_or_default();
        }
        rows.push(row(link, item, before.hash));
        before = ChainHead { index: item.sealed.index, hash: item.sealed.hash };
    }
    let transaction = client.transaction().await.map_err(failed)?;
    transaction.execute(&insert(table), &[&Value::Array(rows).to_string()]).await.map_err(failed)?;
    // A test leaves no row.
    if batch.to == 0 {
        return Ok(());
    }
    transaction.commit().await.map_err(failed)?;
    keep(link, database).await;
    Ok(())
}

/// Deletes what is past its retention, once a day, and keeps the connection.
pub(super) async fn keep(link: &Connector, database: Database) {
    let client = &database.client;
    if link.sink.retention_days > 0 && link.memory().maintained_ms + DAY_MS < link.now_ms() {
        link.memory().maintained_ms = link.now_ms();
        if let Err(error) = drop_old_months(link, client).await {
            link.remark(format!("old months stay: it {}", failed(error).why));
        }
    }
    link.memory().database = Some(database);
}

async fn drop_old_months(link: &Connector, client: &Client) -> Result<(), tokio_postgres::Error> {
    // Uses log time, which no single clock can move.
    let kept_from_ms =
        link.shared.port.state().horizon().0.saturating_sub(u64::from(link.sink.retention_days) * DAY_MS);
    let (table, month) = (table(link), dated(kept_from_ms, "%Y_%m"));
    let owner = client
        .query_one(&format!("SELECT obj_description('\"{table}\"'::regclass, 'pg_class')"), &[])
        .await?;
    if owner.try_get::<_, Option<String>>(0)? != Some(link.sink.job().to_string()) {
        link.remark(format!(
            "old months stay: the table's comment is not `{}`, so it may be another's",
            link.sink.job()
        ));
        return Ok(());
    }
    if link.sink.takes_cost_records() {
        let start = month.replace('_', "-");
        return client
            .batch_execute(&format!("DELETE FROM \"{table}\" WHERE timestamp < '{start}-01'"))
            .await;
    }
    let old = format!(
        "SELECT oid::regclass::text FROM pg_inherits JOIN pg_class ON oid = inhrelid WHERE inhparent = '\"{table}\"'::regclass
         AND relname ~ '^{table}_[0-9]{{4}}_[0-9]{{2}}$' AND relname < '{table}_{month}'");
    link.memory().done.clear();
    for found in client.query(&old, &[]).await? {
        client.batch_execute(&format!("DROP TABLE {}", found.try_get::<_, &str>(0)?)).await?;
    }
    Ok(())
}

fn row(link: &Connector, item: &Item, previous: Digest) -> Value {
    let own = own::document(link, item);
    let state = |path| {
        let text = own.text(path);
        // `jsonb` cannot hold this character, so such a state stays text.
        if text.contains("\\u0000") { text.into() } else { parsed(text) }
    };
    let same = [
        ("timestamp", "time"),
        ("event_type", "kind"),
        ("actor_id", "actor"),
        ("resource_type", "resource_kind"),
        ("resource_id", "item"),
        ("hash", "event_hash"),
    ]
    .into_iter()
    .chain(
        ["severity", "action", "outcome", "request_id", "session_id", "audit_index", "tenant"]
            .map(|name| (name, name)),
    );
    same.map(|(column, field)| (column, own.get(field).cloned())).collect::<Value>().with(json!({
        "id": uuid(&item.sealed.hash.0),
        "actor_email": actor_email(link, item),
        "ip_address": own.text("/personal/ip_address").parse::<IpAddr>().ok(),
        "before_state": state("/before_state"),
        "after_state": state("/after_state"),
        "previous_hash": previous.to_string(),
        "signature": item.event.signature.as_deref().map(hex::encode),
        "event": own,
    }))
}

/// Events do not contain it: this is the user's current address. An operator's address is not disclosed to tenants.
fn actor_email(link: &Connector, Item { event, .. }: &Item) -> Option<String> {
    if link.sink.personal != "clear" || !link.selection.has_tenant(&event.actor.tenant) {
        return None;
    }
    let state = link.shared.port.state();
    let person = &state
        .principals
        .get(&(TenantId::new(&event.actor.tenant).ok()?, PrincipalId::new(&event.actor.id).ok()?))?
        .value;
    let Opened::Open { fields, .. } =
        link.shared.node.personal().open(&state, SlotPart::After, &person.personal.as_ref()?.slot)
    else {
        return None;
    };
    fields
        .into_iter()
        .find(|(name, value)| name == "email" && !value.is_empty())
        .map(|(_, value)| value.replace('\0', ""))
}

pub(super) async fn hashes(link: &Connector, batch: &Batch) -> AttemptResult<BTreeSet<String>> {
    let asked = format!(
        "SELECT hash FROM \"{}\" WHERE audit_index > {} AND audit_index <= {}",
        table(link),
        batch.after,
        batch.to
    );
    let rows = connect(link).await?.client.query(&asked, &[]).await.map_err(failed)?;
    rows.iter().map(|row| row.try_get(0).map_err(failed)).collect()
}
