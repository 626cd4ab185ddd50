//! Bugs that simulations deliberately inject into recovery, freshness, the local allowances and the batcher (feature
//! `mutants`).

use bytes::Bytes;
use only1mcp_domain::activity::Record;
use only1mcp_domain::ledger::Account;
use only1mcp_domain::mutants::{Mutant, is};
use only1mcp_proto::codec::encode_records;

type RecoveredBatches = Vec<(Bytes, Vec<Record>)>;

/// Returns the completions and batches of a recovery, without the charges that the chosen mutant drops.
pub(crate) fn refunded(
    mut unknown: Vec<Record>,
    mut unposted: RecoveredBatches,
) -> (Vec<Record>, RecoveredBatches) {
    if is(Mutant::RefundAtRestart) || is(Mutant::ReleaseUnknown) {
        forgive(&mut unknown);
    }
    if is(Mutant::RefundAtRestart) {
        for (bytes, records) in &mut unposted {
            forgive(records);
            *bytes = encode_records(records).into();
        }
    }
    (unknown, unposted)
}

/// Whether a node gets back allowances that it cannot account for.
pub(crate) fn refunds() -> bool {
    is(Mutant::RefundAtRestart)
}

/// Whether a node counts as fresh from when the response arrived, instead of when the request was sent.
pub(crate) fn is_fresh_at_receipt() -> bool {
    is(Mutant::FreshnessAtReceipt)
}

/// Returns how many batches may be sent at a time. With only one, no batch could overtake another.
pub(crate) fn in_flight(max: usize) -> usize {
    if is(Mutant::GapAccepted) { 4 } else { max }
}

/// Returns how much of an account counts as used up.
pub(crate) fn used_up(account: &Account) -> i128 {
    if is(Mutant::LentIsUsedUp) { account.taken() } else { account.posted }
}

/// Whether the node keeps allowances that calls on other nodes wait for.
pub(crate) fn keeps_all() -> bool {
    is(Mutant::NothingGivenBack)
}

/// Whether the response of a labeled call may leave before its admission is committed.
pub(crate) fn exposes_unsealed() -> bool {
    is(Mutant::ExposureNotSealed)
}

fn forgive(records: &mut [Record]) {
    for record in records {
        if let Record::Completion(completion) = record {
            completion.charges.clear();
        }
    }
}
