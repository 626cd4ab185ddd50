//! The format of an exported file: a header line, then one line per event, in order. Bytes are hexadecimal.
//!
//! An event of another tenant is a placeholder: index, digest and hash, without `bytes` and `event`. `event` is a
//! readable copy of `bytes`; the digest covers `bytes`.

use only1mcp_domain::audit::{self, AuditEvent, ChainHead, ChainedEvent, EventActor};
use only1mcp_domain::hex;
use only1mcp_domain::ids::{AuditIndex, Digest};
use serde::{Deserialize, Serialize};
use serde_json::{Map, Value, json};

/// The name and version of the format, as in the header.
pub const FORMAT: &str = "only1mcp-audit-1";

#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Header {
    pub format: String,
    pub cluster_id: String,
    /// The tenant whose events are complete; `*`: all tenants.
    pub tenant: String,
    /// The chain's head before the first event of the file.
    pub start: Head,
    /// Index of the file's last event.
    pub end_index: u64,
    pub log_time_ms: u64,
    /// The cluster's epoch. It is greater than 1 if the cluster was restored from a backup, or recovered without its
    /// majority. An older export may then hold a history that was lost after the same place.
    #[serde(default = "first_epoch")]
    pub epoch: u64,
    /// Roots of the largest complete subtrees of the Merkle tree up to the start.
    #[serde(default)]
    pub frontier: Vec<String>,
}

/// The last line: the exporting node's signature over everything before it.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Trailer {
    pub signed: ExportSigned,
    /// The newest checkpoint, as a signed note.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub checkpoint: Option<String>,
}

#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct ExportSigned {
    pub node: u64,
    pub key: String,
    pub signature: String,
}

/// The epoch of a file that does not name one: it was written before epochs existed.
fn first_epoch() -> u64 {
    1
}

/// A position in the chain: an index and its hash.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Head {
    pub index: u64,
    pub hash: String,
}

#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
pub struct Line {
    pub index: u64,
    pub digest: String,
    pub hash: String,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub bytes: Option<String>,
    /// Set if there are no bytes because the payload was dropped.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub expired: Option<Expired>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub event: Option<Value>,
    /// What the exporting node could read of the event's encrypted parts, or that they are erased. Only that node
    /// vouches for it, because the digest covers the encrypted form.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub personal: Option<Value>,
}

/// The reference to the record of a payload that was dropped after its retention days.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Expired {
    /// Index of the event that records the drop.
    pub record: u64,
    /// The retention class. Only the exporting node vouches for it.
    pub class: String,
}

impl Line {
    /// Builds the line of an event. One without bytes becomes a placeholder.
    pub fn of(event: &ChainedEvent, expired: Option<Expired>, personal: Option<Value>) -> Self {
        let bytes = Some(event.bytes.as_slice()).filter(|bytes| !bytes.is_empty());
        Self {
            index: event.index.0,
            digest: event.digest.to_string(),
            hash: event.hash.to_string(),
            bytes: bytes.map(hex::encode),
            expired,
            event: bytes.and_then(|bytes| audit::decode(bytes).ok()).as_ref().map(readable),
            personal,
        }
    }

    /// Appends the line and its line feed. Unlike a call of `serde_json`, this is compiled here, for speed.
    #[inline(never)]
    pub fn write(&self, out: &mut Vec<u8>) -> serde_json::Result<()> {
        serde_json::to_writer(&mut *out, self)?;
        out.push(b'\n');
        Ok(())
    }
}

impl Head {
    pub fn of(head: ChainHead) -> Self {
        Self { index: head.index.0, hash: head.hash.to_string() }
    }

    /// `None` when the hash is not 64 hexadecimal characters.
    pub fn parse(&self) -> Option<ChainHead> {
        Some(ChainHead { index: AuditIndex(self.index), hash: Digest::parse_hex(&self.hash)? })
    }
}

/// `INDEX:HASH`, as `ctl audit head` prints it.
impl std::str::FromStr for Head {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let (index, hash) = text.split_once(':').ok_or("expected INDEX:HASH")?;
        let index = index.parse().map_err(|_| format!("{index:?} is not an index"))?;
        let head = Self { index, hash: hash.to_ascii_lowercase() };
        head.parse().ok_or("a hash is 64 hexadecimal characters")?;
        Ok(head)
    }
}

impl std::fmt::Display for Head {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "{}:{}", self.index, self.hash)
    }
}

/// Returns every field of an event that is set, as JSON. Two events that differ have different JSON.
pub fn readable(event: &AuditEvent) -> Value {
    let mut out = Map::new();
    let mut put = |name: &str, value: Value| {
        let empty = value.is_null() || value.as_str().is_some_and(str::is_empty);
        if !empty {
            out.insert(name.to_owned(), value);
        }
    };
    put("kind", json!(event.kind.name()));
    put("severity", json!(event.severity.name()));
    put("tenant", json!(event.tenant.as_str()));
    put("actor", actor(&event.actor));
    put("impersonator", event.impersonator.as_ref().map_or(Value::Null, actor));
    put("action", json!(event.action));
    put("resource", json!({"kind": event.resource.kind, "id": event.resource.id}));
    put("outcome", json!(event.outcome.name()));
    put("reason", json!(event.reason));
    put("call", json!(event.call.map(|id| id.to_string())));
    put("decision", json!(event.decision.map(|id| id.to_string())));
    put("revision", json!(event.revision.map(|revision| revision.0)));
    put("node", json!(event.node.0));
    put("observed_at_ms", json!(event.observed_at.0));
    put("log_time_ms", json!(event.log_time.0));
    put("request_id", json!(event.request_id));
    put("session_id", json!(event.session_id));
    put("ip_address", json!(event.ip_address.map(|ip| ip.to_string())));
    put("user_agent", json!(event.user_agent));
    put("geo_location", json!(event.geo_location));
    put("before_state", json!(event.before_state));
    put("after_state", json!(event.after_state));
    put("diff", json!(event.diff));
    let details = event.details.iter().map(|(name, value)| json!([name, value]));
    let details: Vec<Value> = details.collect();
    put("details", if details.is_empty() { Value::Null } else { Value::Array(details) });
    let sealed = event.personal.iter().map(|(part, slot)| {
        json!({
            "of": part.name(), "key": slot.key.to_string(), "commitment": slot.commitment.to_string(),
            "ciphertext": hex::encode(&slot.ciphertext),
        })
    });
    let sealed: Vec<Value> = sealed.collect();
    put("sealed", if sealed.is_empty() { Value::Null } else { Value::Array(sealed) });
    put("signature", event.signature.as_ref().map_or(Value::Null, |bytes| json!(hex::encode(bytes))));
    Value::Object(out)
}

fn actor(actor: &EventActor) -> Value {
    json!({"tenant": actor.tenant, "id": actor.id, "via": actor.via})
}
