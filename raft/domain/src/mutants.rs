//! Deliberate bugs that prove that the simulator detects them. One is chosen by name at process start, and only in
//! builds with the feature `mutants`. No production build has it.

use std::sync::atomic::{AtomicU8, Ordering};

/// A deliberately injected bug.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[repr(u8)]
pub enum Mutant {
    /// A restarted voter votes at once.
    NoVoteGate = 1,
    /// What is lent to a node that was silent for a while returns to the account.
    TtlReclaim,
    /// What a restarted node spent and had not reported is given back to it.
    RefundAtRestart,
    /// A call whose end is unknown costs nothing.
    ReleaseUnknown,
    /// A batch that was applied is applied again.
    BatchTwice,
    /// A lowered limit does not bind what is lent.
    GrantPastDecrease,
    /// Reads are answered from the whole of the lease, which leaves no margin for clock drift.
    WholeLease,
    /// The time a host was suspended is not counted.
    SleepNotCounted,
    /// A node that gets no read index uses the last one it got.
    ReadIndexReused,
    /// Any later batch is applied, whatever came before it, and nodes send several at once.
    GapAccepted,
    /// A snapshot does not contain the membership.
    SnapshotWithoutMembership,
    /// A node counts as fresh from the time of the response, not of the request.
    FreshnessAtReceipt,
    /// The effect of an entry depends on when it is applied.
    ApplyReadsClock,
    /// Log time is the latest of the voters' clocks.
    LogTimeMaximum,
    /// A running node reports its wall clock, however far that has jumped.
    ClockJumpReported,
    /// The horizon of irreversible actions follows a jump of log time.
    HorizonFollowsJump,
    /// Authority that is withdrawn during a call is not checked.
    NoRevokedInFlight,
    /// What is lent to nodes counts as used up where a call is refused.
    LentIsUsedUp,
    /// A node keeps what it was lent, even if another node's call waits for it.
    NothingGivenBack,
    /// `apply` trusts the exposure on which a node decided, although that node may be behind.
    ExposureNotRechecked,
    /// A labeled call keeps its tenant's seal mode, so its response can leave before its exposure is committed.
    ExposureNotSealed,
    /// A single node publishes an entry that it has applied, although the entry is not on disk yet.
    PublishedBeforeSync,
    /// A single node sends a call before its log has the admission on disk.
    SentBeforeSync,
    /// A voter whose log is damaged votes once its lease promise has expired.
    CutLogVotes,
    /// A second restart erases the knowledge that the log was truncated.
    LossForgotten,
    /// Evidence of a rollback from peers, rows and the journal is ignored.
    RollbackUnnoticed,
    /// A node whose committed entries were overwritten does not stop.
    OverwriteUnnoticed,
    /// Log time stands still while the clocks are behind it.
    LogTimeStops,
    /// A leader that its followers cannot reach keeps leading.
    UnreachableLeaderStays,
    /// A voter is removed although the others have no majority without it.
    RemovalUnchecked,
    /// A call counts against its own run only, and not against the run's ancestors.
    RunEscapesBudget,
    /// A run goes on when its parent ends.
    RunOutlivesParent,
}

impl Mutant {
    pub const ALL: [(Self, &'static str); 32] = [
        (Self::NoVoteGate, "no-vote-gate"),
        (Self::TtlReclaim, "ttl-reclaim"),
        (Self::RefundAtRestart, "refund-at-restart"),
        (Self::ReleaseUnknown, "release-unknown"),
        (Self::BatchTwice, "batch-twice"),
        (Self::GrantPastDecrease, "grant-past-decrease"),
        (Self::WholeLease, "whole-lease"),
        (Self::SleepNotCounted, "sleep-not-counted"),
        (Self::ReadIndexReused, "read-index-reused"),
        (Self::GapAccepted, "gap-accepted"),
        (Self::SnapshotWithoutMembership, "snapshot-without-membership"),
        (Self::FreshnessAtReceipt, "freshness-at-receipt"),
        (Self::ApplyReadsClock, "apply-reads-clock"),
        (Self::LogTimeMaximum, "log-time-maximum"),
        (Self::ClockJumpReported, "clock-jump-reported"),
        (Self::HorizonFollowsJump, "horizon-follows-jump"),
        (Self::NoRevokedInFlight, "no-revoked-in-flight"),
        (Self::LentIsUsedUp, "lent-is-used-up"),
        (Self::NothingGivenBack, "nothing-given-back"),
        (Self::ExposureNotRechecked, "exposure-not-rechecked"),
        (Self::ExposureNotSealed, "exposure-not-sealed"),
        (Self::PublishedBeforeSync, "published-before-sync"),
        (Self::SentBeforeSync, "sent-before-sync"),
        (Self::CutLogVotes, "cut-log-votes"),
        (Self::LossForgotten, "loss-forgotten"),
        (Self::RollbackUnnoticed, "rollback-unnoticed"),
        (Self::OverwriteUnnoticed, "overwrite-unnoticed"),
        (Self::LogTimeStops, "log-time-stops"),
        (Self::UnreachableLeaderStays, "unreachable-leader-stays"),
        (Self::RemovalUnchecked, "removal-unchecked"),
        (Self::RunEscapesBudget, "run-escapes-budget"),
        (Self::RunOutlivesParent, "run-outlives-parent"),
    ];

    pub fn parse(text: &str) -> Option<Self> {
        Self::ALL.into_iter().find(|(_, name)| *name == text).map(|(mutant, _)| mutant)
    }
}

static CHOSEN: AtomicU8 = AtomicU8::new(0);

/// Enables the bug for this process.
pub fn choose(mutant: Mutant) {
    CHOSEN.store(mutant as u8, Ordering::Relaxed);
}

pub fn is(mutant: Mutant) -> bool {
    CHOSEN.load(Ordering::Relaxed) == mutant as u8
}

/// Returns this machine's clock, which nothing that is applied may read.
pub fn clock_ms() -> u64 {
    let since = std::time::SystemTime::UNIX_EPOCH.elapsed().unwrap_or_default();
    u64::try_from(since.as_millis()).unwrap_or(u64::MAX)
}
