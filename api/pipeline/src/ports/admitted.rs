//! The port for a call after its admission.

use std::sync::Arc;

use futures_util::future::BoxFuture;
use only1mcp_domain::activity::CallOutcome;
use only1mcp_domain::data_access::{DataAccess, SubjectFinder};
use only1mcp_domain::ids::{CallId, Digest};
use only1mcp_domain::inspection::Finding;
use only1mcp_domain::model::{CallPart, Mask};
use only1mcp_domain::price::Metering;

use super::{HeldLimits, Receipt, Refused, Remainder, ReportedUsage};
use crate::CallInspection;

/// How a call ended.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct CallCompletion {
    pub outcome: CallOutcome,
    /// SHA3-256 of the result as the upstream sent it. Zero if there was none.
    pub result_digest: Digest,
    pub result_bytes: u64,
    pub used: ReportedUsage,
    /// What masks removed, named by their rules, with counts.
    pub masked: Vec<(String, u64)>,
    /// What masks could not check.
    pub findings: Vec<Finding>,
}

/// An admitted call. Dropping it without `complete` settles its hold and records the call as cancelled.
pub trait AdmittedCall: Send + Sync {
    fn call(&self) -> CallId;

    /// Resolves when the call may be sent upstream: immediately, except in `before_dispatch` mode. The admission is on
    /// this node's disk before `admit` returns.
    fn may_dispatch(&self) -> BoxFuture<'_, Result<(), Refused>>;

    /// Resolves when bytes that the upstream caused may leave the node (P2). It may be awaited any number of times,
    /// also for progress and log messages, and is cheap once resolved. On an error, everything must be withheld.
    fn sealed(&self) -> BoxFuture<'_, Result<Receipt, Refused>>;

    /// The metering in force when the call was admitted, which says where its answer states the usage. `None` if
    /// nothing is to be read from the answer.
    fn metering(&self) -> Option<&Metering>;

    /// The limits with which a request to a model must be sent.
    fn held_limits(&self) -> HeldLimits {
        HeldLimits::default()
    }

    /// For a request to a model: the hard limit of which least is left.
    fn remainder(&self) -> Option<Remainder> {
        None
    }

    /// For a request to a model: hands over what it has used so far, which is charged if the node crashes. It never waits.
    fn checkpoint(&self, _used: &ReportedUsage) {}

    /// Whether its admission uses an approval up. Of equal calls that try, one may be sent.
    fn uses_approval(&self) -> bool {
        false
    }

    /// Whether it was decided on its key's exposure, which another node may have extended a moment ago.
    fn depends_on_exposure(&self) -> bool {
        false
    }

    /// Whether its item has a label that exposes the caller's key.
    fn exposes(&self) -> bool {
        false
    }

    /// The masks that the answer must pass.
    fn masks(&self) -> &[Arc<Mask>];

    /// The inspection of its [`super::CallRequest`]. Its findings in the answer belong in the record of `complete`.
    fn inspection(&self) -> Option<&CallInspection>;

    /// What finds the data subjects in its result, if declarations name any there.
    fn subject_finder(&self) -> Option<&Arc<SubjectFinder>> {
        None
    }

    /// Hands over what [`AdmittedCall::subject_finder`] found. `complete` then waits until its record is committed.
    /// Returns false if the call has ended, or would name too many subjects.
    fn record_subjects(&self, _found: DataAccess, _is_answer: bool) -> bool {
        false
    }

    /// Hands over a part of the call, which is stored if a recording rule asks for that. It never waits or fails.
    /// `is_masked`: masks rewrote the text after its digest was taken.
    fn record_content(&self, _part: CallPart, _text: &str, _is_masked: bool) {}

    /// How much of a part is stored; `None` if it is not recorded.
    fn recorded_bytes_max(&self, _part: CallPart) -> Option<usize> {
        None
    }

    /// Like [`Self::record_content`], for an excerpt of a text of `bytes`.
    fn record_excerpt(&self, _part: CallPart, _excerpt: &str, _bytes: u64, _is_masked: bool) {}

    /// Hands over the tokens of what the client receives. `estimate` runs only if they are counted, and returns `None` for
    /// a deferred result.
    fn count_result(&self, _estimate: &dyn Fn() -> Option<u64>) {}

    /// Records how the call ended. Only the first call counts. In `completion` mode the future resolves when that
    /// record is committed, otherwise immediately.
    fn complete(&self, ending: CallCompletion) -> BoxFuture<'_, Result<(), Refused>>;
}
