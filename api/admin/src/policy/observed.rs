//! Sums up, by rule, the admitted calls that rules which only observe would have stopped.

use std::collections::BTreeMap;
use std::sync::Arc;

use only1mcp_analysis::replay::{details, is_admission};
use only1mcp_domain::audit::AuditEvent;
use only1mcp_domain::ids::RuleId;
use only1mcp_domain::lookup::of_tenant;
use only1mcp_domain::model::Permission;
use only1mcp_proto::admin as pb;
use pb::observed_summary::Rule;
use pb::sum_observed_response::Part;

use super::scan::{AuditScan, EventConsumer};
use crate::authority::RequiredAuthority;
use crate::call::AdminCall;
use crate::core::Core;
use crate::error::AdminError;
use crate::long_read::ResponseStream;

/// The principals, and the items, that are counted for one rule.
const NAMES_MAX: usize = 100;
/// Rules come and go, so a long period can name more than a tenant has. Further ones are counted together.
const RULES_MAX: usize = 4_000;
const FURTHER_RULES: &str = "(others)";

pub(crate) async fn sum(
    core: Arc<Core>,
    call: AdminCall,
    message: pb::SumObservedRequest,
) -> Result<ResponseStream<pb::SumObservedResponse>, AdminError> {
    let scan = AuditScan::open(core, call, message.period, RequiredAuthority::Authenticated).await?;
    if let Some(answer) = scan.left_to_followers::<ObservedTotals>() {
        return Ok(answer);
    }
    let (state, tenant) = (&scan.view.state, &scan.tenant);
    let denies = of_tenant(&state.denies, tenant).filter(|rule| rule.observe).map(|rule| &rule.id);
    let restrictions =
        of_tenant(&state.restrictions, tenant).filter(|rule| rule.observe).map(|rule| &rule.id);
    let observing = |id: String| (id.clone(), Rule { rule: id, observes: true, ..Rule::default() });
    let sums = ObservedTotals {
        rules: denies.chain(restrictions).map(ToString::to_string).map(observing).collect(),
        calls: 0,
        reports_idle: scan.core.may(
            &scan.call,
            &scan.view,
            tenant,
            &RequiredAuthority::InTenant(Permission::GlobalRead),
        ),
    };
    let read = scan.core.long_reads.begin()?;
    scan.start(read, "policy observed", sums)
}

struct ObservedTotals {
    rules: BTreeMap<String, Rule>,
    calls: u64,
    /// Whether the caller may know of rules that the trail does not name.
    reports_idle: bool,
}

impl EventConsumer for ObservedTotals {
    type Message = pb::SumObservedResponse;

    fn reader(reader: pb::TrailReader) -> Self::Message {
        pb::SumObservedResponse { part: Some(Part::Reader(reader)) }
    }

    fn progress(progress: pb::TrailProgress) -> Self::Message {
        pb::SumObservedResponse { part: Some(Part::Progress(progress)) }
    }

    fn event(&mut self, _: u64, event: &AuditEvent, _: &mut Vec<Self::Message>) {
        if !is_admission(event) {
            return;
        }
        self.calls += 1;
        for id in details(event, "would_refuse").flat_map(str::split_whitespace) {
            // A detail that is too long may be truncated in the middle of an id.
            let is_listed =
                self.rules.contains_key(id) || (self.rules.len() < RULES_MAX && RuleId::new(id).is_ok());
            let id = if is_listed { id } else { FURTHER_RULES };
            let new = || Rule { rule: id.to_owned(), ..Rule::default() };
            let rule = self.rules.entry(id.to_owned()).or_insert_with(new);
            rule.calls += 1;
            // The events come newest first.
            rule.first_at_ms = event.log_time.0;
            rule.last_at_ms = rule.last_at_ms.max(event.log_time.0);
            count(&mut rule.principals, &event.actor.id);
            count(&mut rule.items, &event.resource.id);
        }
    }

    fn end(self, unreadable_events: u64) -> Self::Message {
        let mut rules: Vec<Rule> =
            self.rules.into_values().filter(|rule| rule.calls > 0 || self.reports_idle).collect();
        rules.sort_by_key(|rule| std::cmp::Reverse(rule.calls));
        let summary = pb::ObservedSummary { rules, calls: self.calls, unreadable_events };
        pb::SumObservedResponse { part: Some(Part::Summary(summary)) }
    }
}

fn count(counts: &mut BTreeMap<String, u64>, name: &str) {
    if let Some(count) = counts.get_mut(name) {
        *count += 1;
    } else if counts.len() < NAMES_MAX {
        counts.insert(name.to_owned(), 1);
    }
}
