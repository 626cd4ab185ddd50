//! The statement that the proposer of an administrative event signs. It contains what the proposer knows of the event.
//!
//! Shape: a first line, then fields in the form of the canonical bytes: `04` actor, `06` action, `07` resource, `0d`
//! the signing node, `0e` observed_at, `19` a digest of what was proposed (32 bytes). The first line, and the name of
//! the event's detail that contains the digest, say what it covers:
//!
//! | first line | detail | digest of |
//! |---|---|---|
//! | `only1mcp event 1` | `content` | the command as it stood in the log, which a reader of the event cannot check |
//! | `only1mcp event 2` | `details` | the event's other details, which a reader of the event computes again |
//!
//! Some critical events are not proposed but caused by an entry, such as a budget that is exceeded. They contain a
//! signature that the proposer adds to every entry: `only1mcp event 3`, then only `0d` and `19`, the digest of the
//! entry as it stood in the log. The detail `entry` contains that digest.

use super::canonical::{Writer, actor_texts, detail_parts};
use super::chain::event_digest;
use super::event::{AuditEvent, EventActor, EventOutcome, EventResource};
use crate::ids::{Digest, NodeId};
use crate::time::TimestampMs;

const CONTENT_DETAIL: &str = "content";
const DETAILS_DETAIL: &str = "details";
const ENTRY_DETAIL: &str = "entry";

/// The part of a proposal that its proposer signs.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Proposed {
    /// The digest of the command.
    Command(Digest),
    /// The digest of the details that the event has once the command is applied, see [`Proposed::details`].
    Details(Digest),
}

impl Proposed {
    /// Returns the digest for an event with these details. The detail that contains the digest itself is not among
    /// them.
    pub fn details(details: &[(String, String)]) -> Self {
        Self::Details(event_digest(&detail_parts(details)))
    }

    pub fn digest(self) -> Digest {
        match self {
            Self::Command(digest) | Self::Details(digest) => digest,
        }
    }

    fn head(self) -> &'static [u8] {
        match self {
            Self::Command(_) => b"only1mcp event 1\n",
            Self::Details(_) => b"only1mcp event 2\n",
        }
    }

    /// Returns the event's detail that contains the digest.
    pub fn detail(self) -> (String, String) {
        let name = match self {
            Self::Command(_) => CONTENT_DETAIL,
            Self::Details(_) => DETAILS_DETAIL,
        };
        (name.to_owned(), self.digest().to_string())
    }

    /// Reads what was signed from an event. For an applied command the digest is computed again from the event's
    /// details. The event of a refused command gives the reason and not the proposal, so its digest is taken as it is.
    fn of(event: &AuditEvent) -> Option<Self> {
        let detail_named = |wanted: &str| event.details.iter().find(|(name, _)| name == wanted);
        if let Some((_, command)) = detail_named(CONTENT_DETAIL) {
            return Digest::parse_hex(command).map(Self::Command);
        }
        let signed = Digest::parse_hex(&detail_named(DETAILS_DETAIL)?.1)?;
        if event.outcome != EventOutcome::Success {
            return Some(Self::Details(signed));
        }
        let others = event.details.iter().filter(|(name, _)| name != DETAILS_DETAIL).cloned();
        Some(Self::details(&others.collect::<Vec<_>>()))
    }
}

/// The actions of events that nodes report and no command proposes. Of these only [`FOLLOWING`] are signed. An entry
/// that ends with a dot represents all actions that begin with it, except those in [`SIGNED`].
const REPORTED: [&str; 25] = [
    "admin.",
    "audit.export",
    "audit.query",
    "audit.verify",
    "audit.watch",
    "authenticate",
    "budget.",
    "call.complete",
    "cost.expire",
    "cost.export",
    "cost.report",
    "ledger.broken",
    "models/call",
    "node.alarm",
    "node.keys",
    "node.lost",
    "node.start",
    "node.stop",
    "prompts/get",
    "resources/read",
    "session.end",
    "session.open",
    "statement.issue",
    "statement.template",
    "tools/call",
];
const SIGNED: [&str; 3] = ["budget.delete", "budget.force_close", "budget.put"];

/// Whether an event of that action belongs to an administrative command, which its proposer signs.
pub fn carries_proposer_signature(action: &str) -> bool {
    let reported = |known: &&str| *known == action || known.ends_with('.') && action.starts_with(*known);
    SIGNED.contains(&action) || !REPORTED.iter().any(reported)
}

/// The critical events among the reported ones. They contain the signature of the entry that caused them.
const FOLLOWING: [&str; 5] =
    ["budget.exceeded", "budget.unattributed_restart", "ledger.broken", "node.alarm", "node.lost"];

/// Whether an event of that action contains the signature of the entry that caused it.
pub fn carries_entry_signature(action: &str) -> bool {
    FOLLOWING.contains(&action)
}

/// The statement that the proposer signs for every entry, for critical events that it cannot foresee.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct OriginStatement {
    pub node: NodeId,
    /// The digest of the entry as it was proposed.
    pub entry: Digest,
}

impl OriginStatement {
    /// Returns the bytes that are signed.
    pub fn bytes(&self) -> Vec<u8> {
        let mut out = Writer(b"only1mcp event 3\n".to_vec());
        out.field(0x0d, &self.node.0.to_be_bytes());
        out.field(0x19, &self.entry.0);
        out.0
    }

    /// Returns the event's detail that contains the digest.
    pub fn detail(&self) -> (String, String) {
        (ENTRY_DETAIL.to_owned(), self.entry.to_string())
    }
}

/// An event's signature and the message that was signed.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct EventSignature {
    pub node: NodeId,
    pub message: Vec<u8>,
    pub signature: [u8; 64],
}

impl EventSignature {
    /// Reads the signature of an event; `None` if it has none in a known form.
    pub fn of(event: &AuditEvent) -> Option<Self> {
        let (node, signature) = parts_of(event)?;
        let message = if carries_entry_signature(&event.action) {
            let (_, entry) = event.details.iter().find(|(name, _)| name == ENTRY_DETAIL)?;
            OriginStatement { node, entry: Digest::parse_hex(entry)? }.bytes()
        } else {
            Statement::of(event)?.0.bytes()
        };
        Some(Self { node, message, signature })
    }
}

/// Reads field `18`: the node that signed, and its signature.
fn parts_of(event: &AuditEvent) -> Option<(NodeId, [u8; 64])> {
    let (node, signature) = event.signature.as_deref()?.split_first_chunk::<8>()?;
    Some((NodeId(u64::from_be_bytes(*node)), signature.try_into().ok()?))
}

#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Statement {
    pub node: NodeId,
    pub actor: EventActor,
    pub action: String,
    pub resource: EventResource,
    pub observed_at: TimestampMs,
    pub proposed: Proposed,
}

impl Statement {
    /// Returns the bytes that are signed.
    pub fn bytes(&self) -> Vec<u8> {
        let mut out = Writer(self.proposed.head().to_vec());
        out.texts(0x04, &actor_texts(&self.actor));
        out.field(0x06, self.action.as_bytes());
        out.texts(0x07, &[self.resource.kind.as_str(), self.resource.id.as_str()]);
        out.field(0x0d, &self.node.0.to_be_bytes());
        out.field(0x0e, &self.observed_at.0.to_be_bytes());
        out.field(0x19, &self.proposed.digest().0);
        out.0
    }

    /// Returns the statement of a signed event and its signature; `None` if the event has none in this form.
    pub fn of(event: &AuditEvent) -> Option<(Self, [u8; 64])> {
        let (node, signature) = parts_of(event)?;
        let statement = Self {
            node,
            actor: event.actor.clone(),
            action: event.action.clone(),
            resource: event.resource.clone(),
            observed_at: event.observed_at,
            proposed: Proposed::of(event)?,
        };
        Some((statement, signature))
    }
}
