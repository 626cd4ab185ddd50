//! What a protocol supplies. No method has a default, so a protocol cannot overlook a check.

use std::sync::Arc;

use bytestring::ByteString;
use only1mcp_domain::activity::{CallOutcome, ItemKind};
use only1mcp_domain::decide::{Hints, Reason};
use only1mcp_domain::ids::{Digest, UpstreamId};
use only1mcp_domain::model::{Mask, Tags, Upstream};
use only1mcp_inspection::{Cause, Schema};

use crate::ports::{CallerInfo, ModelDemand};
use crate::{ArgumentChanges, CallInspection, FindProtected, Withheld};

/// A call as it was received. What it borrows for `'body` may be freed once it is sent.
pub struct Call<'a, 'body> {
    pub caller: &'a Arc<CallerInfo>,
    pub kind: ItemKind,
    /// The name that policy uses.
    pub item: &'a str,
    /// `None` if the call names no upstream.
    pub upstream: Option<&'a UpstreamId>,
    /// Shape: JSON, or empty.
    pub arguments: &'body ByteString,
    /// SHA3-256 of `arguments`.
    pub argument_digest: Digest,
    pub tags: &'a Tags,
    /// Empty if none is stated.
    pub purpose: &'a str,
    /// Set for a request to a model, and for no other call.
    pub model: Option<&'body ModelDemand>,
}

impl Call<'_, '_> {
    /// Returns the arguments that are decided on and sent, and their digest.
    pub fn arguments_after(&self, inspection: Option<&CallInspection>) -> (ByteString, Digest) {
        let changed = inspection.and_then(CallInspection::changed_arguments);
        changed.unwrap_or_else(|| (self.arguments.clone(), self.argument_digest))
    }
}

/// What only the protocol knows about a call before its admission.
pub trait Protocol: Sync {
    /// Whether the node accepts no more calls.
    fn is_draining(&self) -> bool;

    /// Whether the item's definition is pinned, and a change to it awaits approval.
    fn awaits_pin_approval(&self, upstream: &Arc<Upstream>) -> impl Future<Output = bool> + Send;

    /// Returns the called tool's annotations; `None` if they are unknown.
    fn hints(&self, upstream: &Arc<Upstream>) -> impl Future<Output = Option<Hints>> + Send;

    /// Returns the called tool's input schema; `None` if it declares none. `may_fetch`: the upstream may be asked.
    /// Errors: why the schema is not known.
    fn input_schema(
        &self,
        upstream: &Arc<Upstream>,
        may_fetch: bool,
    ) -> impl Future<Output = Result<Option<Arc<Schema>>, &'static str>> + Send;

    /// For a call whose only input is a URI, returns the JSON that is inspected instead of its arguments.
    fn inspected_uri(&self) -> Option<Box<str>>;

    /// Returns what finds the values that rules must not change, in the arguments and in the answer.
    fn protected_values(&self) -> Option<FindProtected>;

    /// For a call that runs with the arguments of its approval, returns [`crate::NeedsApproval::argument_changes`].
    fn earlier_changes(&self) -> Option<&ArgumentChanges>;

    /// Returns the protocol's count of policy changes, for [`crate::Accepted::policy_version`].
    fn policy_version(&self) -> u64;

    /// Resolves when the call is no longer wanted, with the reason to record.
    fn abandoned(&self) -> impl Future<Output = Reason> + Send;
}

/// What an upstream did for a request. It decides what usage counts where the answer reports none.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Work {
    /// It ran the item, or may have. Unreported usage is unknown.
    Ran,
    /// The request is about the item and does not run it, such as a subscription. Unreported usage is zero.
    Auxiliary,
    /// It rejected the request. Unless usage is reported, not even the call counts.
    Rejected,
    /// The tool could not read its arguments. The call counts, but unreported usage is zero and no tokens are estimated.
    UnreadableArguments,
}

/// An upstream's parsed answer.
pub trait Answer: Sized + Send + Sync {
    /// `UpstreamError` if the body is an error instead of a result.
    fn outcome(&self) -> CallOutcome;

    /// Whether it only refers to a result that is fetched later.
    fn is_deferred(&self) -> bool;

    fn work(&self) -> Work;

    /// Returns the JSON in which an error can report usage.
    fn error_data(&self) -> Option<String>;

    /// Returns the JSON that is hashed, metered, inspected and recorded.
    fn body(&self) -> &str;

    /// Returns the estimated tokens of the part that a model reads. See [`crate::estimate_tokens`].
    fn tokens(&self) -> u64;

    /// Returns the answer with another body; `None` if that is not valid in the protocol.
    fn with_body(&self, json: String) -> Option<Self>;

    /// Returns, as JSON, what the upstream sent beside the body and the client would get. It is checked like the body.
    fn extensions(&self) -> Option<String>;

    /// Returns the answer with other extensions; `None` if they are not valid in the protocol.
    fn with_extensions(&self, json: String) -> Option<Self>;
}

/// The result of applying masks to an answer.
pub struct Masked<A, E> {
    /// The answer for the client; `None` if it is unchanged. On an error it is withheld.
    pub answer: Result<Option<A>, E>,
    /// What was removed, with counts.
    pub taken_out: Vec<(String, u64)>,
    /// Why the masks could not do all of their checks.
    pub not_checked: Option<Cause>,
}

/// Reads and masks a call's answer.
pub trait AnswerFormat: Sync {
    type Message: Send;
    type Answer: Answer;
    /// What the client gets instead of an answer.
    type Error: From<Withheld> + Send;

    /// Errors: the message is not a valid answer.
    fn read(&self, message: Self::Message) -> Result<Self::Answer, Self::Error>;

    /// Applies one or more masks. A deferred answer must be withheld, because its result would bypass them.
    fn mask(
        &self,
        masks: &[Arc<Mask>],
        answer: &Self::Answer,
    ) -> impl Future<Output = Masked<Self::Answer, Self::Error>> + Send;
}

/// Checks the messages that precede a call's answer. A result of `None` drops the message.
pub trait InterimFormat: Send {
    type Message: Send;

    /// Removes what the caller may not see. Runs for every message, also without masks.
    fn filter(
        &mut self,
        masks: &[Arc<Mask>],
        message: Self::Message,
    ) -> impl Future<Output = Option<Self::Message>> + Send;

    /// Returns the JSON values in which the message can name data subjects.
    fn contents(&self, message: &Self::Message) -> Vec<String>;

    /// Drops a message whose data subjects cannot be recorded.
    fn withhold(&mut self, message: Self::Message) -> impl Future<Output = ()> + Send;

    /// Runs the message's content through [`CallInspection::pass`].
    fn inspect(
        &mut self,
        inspection: &CallInspection,
        message: Self::Message,
    ) -> impl Future<Output = Option<Self::Message>> + Send;
}
