//! The port through which the gateway asks for approvals and follows them.

use bytestring::ByteString;
use futures_util::future::BoxFuture;
use only1mcp_domain::decide::Hints;
use only1mcp_domain::ids::{Digest, RecordId, RuleId};
use only1mcp_domain::time::TimestampMs;

use super::CallerInfo;
use crate::CallInspection;

/// A call that was refused for want of an approval.
#[derive(Clone, Copy)]
pub struct ApprovalRequest<'a> {
    pub caller: &'a CallerInfo,
    pub item: &'a str,
    /// As they would be sent.
    pub arguments: &'a ByteString,
    /// What approvers see: the arguments, or an excerpt of a large model request.
    pub shown: &'a str,
    pub argument_digest: Digest,
    pub hints: Option<Hints>,
    pub inspection: Option<&'a CallInspection>,
}

/// In the order in which they keep a call from running.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum Verdict {
    Approved,
    Waiting,
    Refused,
}

/// An approval of a call that is not over.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct PendingApproval {
    pub id: RecordId,
    pub rule: RuleId,
    pub verdict: Verdict,
    /// It stands for a while, and its own call has been made.
    pub is_used: bool,
    /// The approver's reason.
    pub answer: String,
    pub ends_at: TimestampMs,
    /// Its page, if the tenant has an address for pages.
    pub link: Option<String>,
}

/// Why no approval is asked for.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum ApprovalError {
    /// The caller belongs to another tenant or impersonates someone.
    Foreign,
    TooLarge {
        bytes_max: usize,
    },
    /// The caller or its tenant has reached its limit on open approvals. Contains the message.
    TooMany(String),
    /// The cluster did not take the request in time.
    Unavailable,
    /// The cluster rejected the request. Contains the message.
    Rejected(String),
}

/// A caller finds its own approvals only.
pub trait Approvals: Send + Sync {
    /// Returns the approval that the call lacks, and asks for it if nobody has. `None` if it lacks none by now.
    /// Errors: the rule that asks, and why the call is not parked.
    fn park<'a>(
        &'a self,
        parking: ApprovalRequest<'a>,
    ) -> BoxFuture<'a, Result<Option<PendingApproval>, (RuleId, ApprovalError)>>;

    /// Whether the call with this plain digest has an approval, whatever its verdict.
    fn exists(&self, caller: &CallerInfo, item: &str, argument_digest: Digest) -> bool;

    /// Returns the approvals of the call that `id` is for, one for each rule that has asked. Empty if `id` is used or over.
    fn of_call(&self, caller: &CallerInfo, id: &RecordId) -> Vec<PendingApproval>;

    /// Returns the arguments of that call. `None` if they are deleted, or this node cannot open them.
    fn arguments(&self, caller: &CallerInfo, id: &RecordId) -> Option<String>;

    /// Ends an approval that waits or is for one call. Returns false if the cluster did not answer.
    fn withdraw<'a>(&'a self, caller: &'a CallerInfo, id: &'a RecordId) -> BoxFuture<'a, bool>;
}
