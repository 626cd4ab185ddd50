//! Recovers the journal when the node starts. Batches that earlier incarnations did not get applied are numbered again
//! under a new incarnation, and journaled in one record before anything is sent. Calls found open, in the journal or
//! in the state, are closed as `Unknown`, by their last checkpoint if they have one.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use bytes::Bytes;
use only1mcp_domain::activity::{
    Admission, CallOutcome, Completion, Hold, ItemKind, NoticeKind, Record, keeps_open_calls,
};
use only1mcp_domain::cost::{Cost, CostSource};
use only1mcp_domain::decide::upstream_in;
use only1mcp_domain::ids::{CallId, Digest, Incarnation};
use only1mcp_domain::ledger::{Charge, limit_of_account};
use only1mcp_domain::model::PeriodKind;
use only1mcp_domain::price::{Amounts, Meter, PriceBook, Quote, QuoteRequest};
use only1mcp_domain::time::TimestampMs;
use only1mcp_domain::{State, limits};
use only1mcp_proto::codec::{decode_records, encode_records};
use tokio::sync::oneshot;

use crate::batcher::{approximate_bytes, is_only_member};
use crate::incarnation;
use crate::journal_record::{JournalRecord, NumberedBatch};
use crate::model_calls::price_names;
use crate::ports::{JournalPort, Parts};
use crate::priced::UTC;

/// A prompt with a higher bound is mostly cached, or the bound covers what the provider may add.
const UNCACHED_TOKENS_TYPICAL: u64 = 32_768;

/// The batches that a start passes to the batcher: journaled, numbered from 1, not sent yet.
#[derive(Debug)]
pub(crate) struct Recovered {
    pub(crate) incarnation: Incarnation,
    /// Journal position of the recovery record.
    pub(crate) position: u64,
    pub(crate) batches: Vec<(Bytes, Vec<Record>)>,
}

/// Opens a new incarnation, and recovers the batches that earlier ones left. Waits for the cluster as long as
/// necessary.
/// Errors: the journal is unreadable or unwritable, or the cluster refuses the node; each stops the node.
pub(crate) async fn recover(parts: &Parts) -> Result<Recovered, String> {
    let (journal, background) = (parts.journal.clone(), parts.cluster.background());
    let contents = background.run(move || JournalContents::read(&journal.read_all()?)).await?;
    let incarnation = incarnation::open(parts).await?;
    // The rows on this node's disk may be as old as its journal. Only from here on does the state certainly show
    // everything that was posted.
    let state = parts.cluster.state();
    let complete = contents.is_complete(&state, parts);
    #[cfg(feature = "mutants")]
    let complete = complete || crate::mutants::refunds();
    let (mut last, own) = (contents.notices(&state, parts), parts.clone());
    let mut batches = background.run(move || contents.unposted(&state, &own, complete)).await?;
    // Last, after all records of spending. INVARIANT: P1
    last.push(Record::Restarted { complete });
    batches.push((encode_records(&last).into(), last));
    let record = JournalRecord::Recovery {
        incarnation,
        batches: batches.iter().map(|(bytes, _)| bytes.clone()).collect(),
    };
    let position = append_synced(&*parts.journal, &record).await?;
    Ok(Recovered { incarnation, position, batches })
}

/// Appends a record, and returns its position once it is on disk.
pub(crate) async fn append_synced(journal: &dyn JournalPort, record: &JournalRecord) -> Result<u64, String> {
    let (sender, receiver) = oneshot::channel();
    let flushed = Box::new(move |ok| {
        let _ = sender.send(ok);
    });
    let position = journal.append(record.encode(), flushed).ok_or("the journal takes no records")?;
    match receiver.await {
        Ok(true) => Ok(position),
        _ => Err("the journal could not be written".to_owned()),
    }
}

/// Returns the incarnation and sequence of the journal's last batch; `None` for an empty journal.
pub fn journal_end(journal: &dyn JournalPort) -> Result<Option<(u64, u64)>, String> {
    let contents = JournalContents::read(&journal.read_all()?)?;
    let sequence = contents.batches.keys().next_back().copied().unwrap_or(0);
    Ok(contents.incarnation.map(|incarnation| (incarnation.0, sequence)))
}

/// Returns charges for everything that was held, and for the amounts that were only counted.
pub(crate) fn charges_of(holds: &[Hold], counts: &[Hold]) -> Vec<Charge> {
    let charge = |(hold, held): (&Hold, bool)| Charge {
        account: hold.account.clone(),
        end: hold.end,
        amount: hold.amount,
        held,
        beyond: 0,
    };
    let held = holds.iter().map(|hold| (hold, true));
    held.chain(counts.iter().map(|hold| (hold, false))).map(charge).collect()
}

/// Splits records into batches within the bounds of a batch, in records and bytes.
pub(crate) fn split_into_batches(records: Vec<Record>) -> Vec<Vec<Record>> {
    let mut batches: Vec<Vec<Record>> = Vec::new();
    let mut bytes = 0;
    for record in records {
        let more = approximate_bytes(&record);
        let room = |batch: &&mut Vec<Record>| {
            batch.len() < limits::BATCH_RECORDS_MAX && bytes + more <= limits::BATCH_BYTES_MAX
        };
        match batches.last_mut().filter(room) {
            Some(batch) => {
                bytes += more;
                batch.push(record);
            }
            None => {
                bytes = more;
                batches.push(vec![record]);
            }
        }
    }
    batches
}

/// Returns the completion of a call during which its node has stopped.
pub(crate) fn unknown_end(
    admission: &Admission,
    charges: Vec<Charge>,
    cost: Option<Box<Cost>>,
    observed_at: TimestampMs,
) -> Completion {
    Completion {
        call: admission.call,
        tenant: admission.tenant.clone(),
        outcome: CallOutcome::Unknown,
        result_digest: Digest::default(),
        result_bytes: 0,
        duration_ms: 0,
        observed_at,
        charges,
        cost,
        taken_out: Vec::new(),
        tokens: None,
        findings: Vec::new(),
        data: admission.rules.data.as_ref().map(|data| Box::new(data.without_subjects())),
        model: None,
    }
}

/// Returns the charges and the cost record of a call without a checkpoint. That is its hold, unless it is a model call
/// and `has_all_checkpoints` shows that it had just begun.
fn settle_unknown(
    state: &State,
    parts: &Parts,
    admission: &Admission,
    has_all_checkpoints: bool,
) -> (Vec<Charge>, Option<Box<Cost>>) {
    let mut charges = charges_of(&admission.holds, &admission.counts);
    let has_just_begun = has_all_checkpoints && admission.kind == ItemKind::Model;
    let used = admission.quote.as_deref().filter(|_| has_just_begun).map(input_alone);
    let mut cost = cost_of_unknown(state, parts, admission, &used.unwrap_or_default());
    if let Some(cost) = cost.as_mut().filter(|_| has_just_begun) {
        cost.estimated = true;
        for charge in &mut charges {
            let most = limit_of_account(state, &charge.account).map(|limit| cost.counted_as(limit.measure));
            charge.amount = most.map_or(charge.amount, |most| most.min(charge.amount));
        }
    }
    (charges, cost)
}

/// Estimates the usage of a request without output. The bound of its input counts bytes.
fn input_alone(quote: &Quote) -> Amounts {
    let units = |meter: Meter, bound: u64| match meter {
        Meter::Call => bound,
        _ if meter.is_input() => (bound / limits::CONTEXT_BYTES_PER_TOKEN).min(UNCACHED_TOKENS_TYPICAL),
        _ => 0,
    };
    quote.bounds().iter().fold(Amounts::default(), |all, (meter, bound)| all.with(meter, units(meter, bound)))
}

/// Returns the cost record of a call that is charged what it held, except for `used`.
fn cost_of_unknown(state: &State, parts: &Parts, admission: &Admission, used: &Amounts) -> Option<Box<Cost>> {
    let quote = admission.quote.as_deref()?;
    let cost_center = state.tenants.get(&admission.tenant).map_or("", |tenant| &tenant.value.cost_center);
    // If this host's clock was ahead, the month of `observed_at` may not have begun by log time. The log would then
    // refuse the batch, and the node would stop at every start.
    let at = admission.observed_at.min(state.log_time);
    let month = parts.zones.period(UTC, PeriodKind::Month, at)?.start;
    // The admission does not contain the metering, so the current one is used.
    let book = PriceBook::of(state);
    let is_model = admission.kind == ItemKind::Model;
    let metering = book.metering(&admission.tenant, &admission.item).filter(|_| !is_model).map(Arc::as_ref);
    let source = CostSource { admission, quote, metering, cost_center, model_answered: "", month };
    let mut cost = Cost::of(source, used).ok().map(Box::new)?;
    if is_model {
        let upstream = upstream_in(state, &admission.tenant, &admission.upstream);
        let (provider, model) = price_names(upstream, &admission.item);
        (cost.provider, cost.model) = (provider.to_owned(), model.to_owned());
        upstream
            .and_then(|found| found.model_geography())
            .unwrap_or_default()
            .clone_into(&mut cost.service.geography);
        return Some(cost);
    }
    // The quote is that of the dearest declared model.
    let request = QuoteRequest {
        tenant: &admission.tenant,
        tool: &admission.item,
        used_before: &state.month_usage.of(&admission.tenant, month),
        raised: &quote.bounds(),
        at,
        hard: false,
        budget: false,
    };
    let held = book.dearest_quote(&request, metering).ok().and_then(|(_, held)| metering?.models().nth(held));
    if let Some((provider, model)) = held {
        (cost.provider, cost.model) = (provider.to_owned(), model.to_owned());
    }
    Some(cost)
}

/// The journal's content since the last recovery record.
#[derive(Debug, Default)]
struct JournalContents {
    incarnation: Option<Incarnation>,
    batches: BTreeMap<u64, Bytes>,
    /// Oldest first.
    checkpoints: Vec<Bytes>,
}

impl JournalContents {
    fn read(records: &[(u64, Bytes)]) -> Result<Self, String> {
        let mut contents = Self::default();
        for (position, bytes) in records {
            match JournalRecord::decode(bytes.clone()) {
                Some(JournalRecord::Recovery { incarnation, batches }) => {
                    let batches = (1..).zip(batches).collect();
                    contents = Self { incarnation: Some(incarnation), batches, checkpoints: Vec::new() };
                }
                Some(JournalRecord::Batch(NumberedBatch { incarnation, sequence, records })) => {
                    if contents.incarnation.is_none_or(|known| known != incarnation) {
                        // This happens only in a journal whose older part was discarded.
                        (contents.incarnation, contents.batches) = (Some(incarnation), BTreeMap::new());
                    }
                    contents.batches.insert(sequence, records);
                }
                Some(JournalRecord::Checkpoints { records, .. }) => contents.checkpoints.push(records),
                None => return Err(format!("journal record {position} is not readable")),
            }
        }
        Ok(contents)
    }

    /// Returns the batches that are not applied yet, and completions for calls left open. They still need new numbers.
    fn unposted(
        &self,
        state: &State,
        parts: &Parts,
        is_complete: bool,
    ) -> Result<Vec<(Bytes, Vec<Record>)>, String> {
        let is_superseded = self.is_superseded(state, parts);
        let posted = self.posted(state, parts);
        let kept = state.open_calls_of(parts.cluster.node());
        let mut open: BTreeMap<CallId, Box<Admission>> =
            kept.map(|a| (a.call, Box::new(a.clone()))).collect();
        let mut closed = BTreeSet::new();
        let mut unposted = Vec::new();
        for (sequence, bytes) in self.batches.iter().filter(|_| !is_superseded) {
            let records = decode_records(bytes).map_err(|e| format!("journal batch {sequence}: {e}"))?;
            // The journal may lack the ends of such calls. The state has those that are open.
            let is_in_state = *sequence <= posted && keeps_open_calls(&records);
            for record in &records {
                match record {
                    Record::Admission(a) if !is_in_state && !a.is_delivery() => {
                        drop(open.insert(a.call, a.clone()))
                    }
                    Record::Completion(c) => drop(closed.insert(c.call)),
                    _ => {}
                }
            }
            if *sequence > posted {
                unposted.push((bytes.clone(), records));
            }
        }
        open.retain(|call, _| !closed.contains(call));
        let mut checkpoints = BTreeMap::new();
        for bytes in &self.checkpoints {
            for record in decode_records(bytes).map_err(|e| format!("journal checkpoints: {e}"))? {
                if let Record::Completion(end) = &record
                    && open.contains_key(&end.call)
                {
                    checkpoints.insert(end.call, record);
                }
            }
        }
        // Until the upgrade is finished, the journal may be that of release 0.36, which wrote none.
        let has_all_checkpoints = is_complete && state.feature_level() > limits::RELEASE_36;
        let now = TimestampMs(parts.clock.now_ms());
        let unknown: Vec<Record> = open
            .into_iter()
            .map(|(call, admission)| {
                if let Some(checkpoint) = checkpoints.remove(&call) {
                    return checkpoint;
                }
                let (charges, cost) = settle_unknown(state, parts, &admission, has_all_checkpoints);
                Record::Completion(unknown_end(&admission, charges, cost, now))
            })
            .collect();
        #[cfg(feature = "mutants")]
        let (unknown, unposted) = crate::mutants::refunded(unknown, unposted);
        #[cfg(feature = "mutants")]
        let mut unposted = unposted;
        for chunk in split_into_batches(unknown) {
            unposted.push((encode_records(&chunk).into(), chunk));
        }
        Ok(unposted)
    }

    /// Whether the journal certainly holds everything that this node did and has not posted: it was not cut, and is not
    /// a copy of an earlier one. `state` must include this start's incarnation.
    fn is_complete(&self, state: &State, parts: &Parts) -> bool {
        let node = parts.cluster.node();
        let Some(activity) = state.activity.get(&node) else { return true };
        let covers_posted =
            activity.window.is_empty() || (self.incarnation.is_some() && !self.is_superseded(state, parts));
        // A log that replaced the journal is equally untrusted once it was truncated.
        let log_is_whole = !(parts.cluster.log_was_cut() && is_only_member(state, node));
        // A batch that neither has may have been in a log that was replaced by an older one.
        let next = self.posted(state, parts).saturating_add(1);
        let is_gapless = self.batches.range(next..).zip(next..).all(|((sequence, _), due)| *sequence == due);
        covers_posted && is_gapless && parts.journal.is_whole() && log_is_whole
    }

    /// Whether the node has posted batches after the journal's end. Then the journal is an old copy that was put back.
    /// Its records must not be sent again, nor its open calls closed, because later batches may have closed them.
    /// What the copy lacks is posted in full by the restart. INVARIANT: P1, P3
    fn is_superseded(&self, state: &State, parts: &Parts) -> bool {
        let Some(activity) = state.activity.get(&parts.cluster.node()) else { return false };
        let newest = activity.window.iter().map(|seen| (seen.incarnation, seen.sequence)).max();
        let highest = self.batches.keys().next_back().copied().unwrap_or(0);
        self.incarnation.zip(newest).is_some_and(|(own, (posted_in, sequence))| {
            (own, highest) < (posted_in, sequence.saturating_sub(activity.unjournaled))
        })
    }

    /// Returns the last sequence of the journal's incarnation that the state has applied. It is in the window, because
    /// nothing is sent between the batches of an incarnation and the recovery record of the next.
    fn posted(&self, state: &State, parts: &Parts) -> u64 {
        let Some(activity) = state.activity.get(&parts.cluster.node()) else { return 0 };
        let in_window = activity
            .window
            .iter()
            .filter(|seen| Some(seen.incarnation) == self.incarnation)
            .map(|seen| seen.sequence)
            .max();
        in_window.unwrap_or(0)
    }

    fn notices(&self, state: &State, parts: &Parts) -> Vec<Record> {
        let mut notices = vec![Record::NodeNotice {
            kind: NoticeKind::Startup,
            detail: format!("version {}", env!("CARGO_PKG_VERSION")),
        }];
        let posted_before =
            state.activity.get(&parts.cluster.node()).is_some_and(|activity| !activity.window.is_empty());
        if self.is_superseded(state, parts) {
            notices.push(Record::NodeNotice {
                kind: NoticeKind::Alarm,
                detail:
                    "the journal is a copy of an earlier one: what it does not remember is posted in full"
                        .to_owned(),
            });
        }
        if posted_before && self.incarnation.is_none() {
            notices.push(Record::NodeNotice {
                kind: NoticeKind::Alarm,
                detail: "the journal is empty although this node was active before: it was lost or replaced"
                    .to_owned(),
            });
        }
        notices
    }
}

#[cfg(test)]
mod tests {
    use only1mcp_domain::ids::{PrincipalId, TenantId, UpstreamId};
    use only1mcp_domain::ledger::{AccountKey, LimitId};

    use super::*;

    fn completion(n: u128) -> Record {
        let tenant = TenantId::new("acme").unwrap();
        let account = AccountKey {
            tenant: tenant.clone(),
            limit: LimitId::TenantCost,
            subject: "s".repeat(limits::SUBJECT_BYTES_MAX).into(),
            start: TimestampMs(u64::MAX),
        };
        let charge =
            Charge { account, end: TimestampMs(u64::MAX), amount: i128::MAX, held: true, beyond: i128::MAX };
        let cost = Cost {
            caller_tenant: tenant.clone(),
            principal: PrincipalId::new("p").unwrap(),
            project: None,
            cost_center: "c".repeat(limits::LABEL_BYTES_MAX),
            team: "t".repeat(limits::LABEL_BYTES_MAX),
            kind: only1mcp_domain::activity::ItemKind::Tool,
            item: "t".repeat(crate::truncate::ITEM_BYTES_MAX),
            upstream: UpstreamId::new("up").unwrap(),
            provider: "m".repeat(limits::NAME_BYTES_MAX),
            model: "m".repeat(limits::NAME_BYTES_MAX),
            model_answered: "m".repeat(limits::NAME_BYTES_MAX),
            metering: None,
            lines: Vec::new(),
            discounts: Vec::new(),
            tags: only1mcp_domain::model::Tags::new(),
            held: only1mcp_domain::money::PicoUsd(i128::MAX),
            at_hold: true,
            estimated: false,
            delivered: false,
            composite: false,
            parts: Default::default(),
            budget_models: Vec::new(),
            runs: Vec::new(),
            groups: None,
            service: Default::default(),
            month: TimestampMs(u64::MAX),
            agent: None,
            agent_session: String::new(),
            key: None,
        };
        Record::Completion(Completion {
            call: CallId(n.to_be_bytes()),
            tenant,
            outcome: CallOutcome::Unknown,
            result_digest: Digest([9; 32]),
            result_bytes: u64::MAX,
            duration_ms: u64::MAX,
            observed_at: TimestampMs(u64::MAX),
            charges: vec![charge; 8],
            cost: Some(Box::new(cost)),
            taken_out: Vec::new(),
            tokens: None,
            findings: Vec::new(),
            data: None,
            model: None,
        })
    }

    /// A batch beyond either bound would be refused, which would stop the node.
    #[test]
    fn recovered_records_fit_into_batches() {
        let open = 2_000;
        let batches = split_into_batches((0..open).map(completion).collect());
        let mut seen = 0;
        for batch in &batches {
            assert!(batch.len() <= limits::BATCH_RECORDS_MAX);
            let bytes = encode_records(batch);
            assert!(bytes.len() <= limits::BATCH_BYTES_MAX, "{} bytes", bytes.len());
            assert_eq!(decode_records(&bytes).unwrap().len(), batch.len());
            seen += batch.len();
        }
        assert_eq!(seen, 2_000);
    }
}
