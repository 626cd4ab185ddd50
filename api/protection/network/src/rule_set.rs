//! Decides on connections and requests by all network rules. Time is an argument, and nothing here waits.

use std::sync::Arc;

use imbl::OrdMap;
use only1mcp_domain::ids::{RecordId, TenantId};
use only1mcp_domain::model::NetworkRule;
use only1mcp_domain::state::Versioned;

use crate::activity::{Action, Activity};
use crate::open_connections::{OpenConnections, Permit};
use crate::refusal::Refusal;
use crate::rule::{Client, Rule, Verdict};

pub(crate) type Records = OrdMap<(TenantId, RecordId), Versioned<NetworkRule>>;

/// The rules of one state, by priority.
#[derive(Default)]
pub(crate) struct RuleSet {
    pub(crate) records: Records,
    pub(crate) rules: Vec<Arc<Rule>>,
    pub(crate) activity: Arc<Activity>,
    open: OpenConnections,
}

/// What becomes of a request: after the delay it is refused or served.
#[derive(Default)]
pub(crate) struct Decision {
    pub(crate) delay_ms: u64,
    pub(crate) refusal: Option<Refusal>,
}

impl RuleSet {
    /// Returns the set for changed records. Unchanged rules keep their counters.
    pub(crate) fn updated(&self, records: &Records) -> Self {
        let compile = |stored: &Versioned<NetworkRule>| {
            let unchanged = self.rules.iter().find(|rule| rule.record == stored.value);
            unchanged.cloned().unwrap_or_else(|| Arc::new(Rule::new(stored.value.clone())))
        };
        let mut rules: Vec<Arc<Rule>> = records.values().map(compile).collect();
        rules.sort_by_key(|rule| rule.record.priority);
        Self {
            records: records.clone(),
            rules,
            activity: Arc::clone(&self.activity),
            open: self.open.clone(),
        }
    }

    pub(crate) fn needs_countries(&self) -> bool {
        self.rules.iter().any(|rule| !rule.record.countries.is_empty())
    }

    fn applying<'a>(&'a self, client: &'a Client) -> impl Iterator<Item = &'a Rule> {
        self.rules.iter().map(|rule| &**rule).filter(move |rule| rule.applies_to(client))
    }

    /// Records a verdict. Returns whether it is to be carried out.
    fn enforces(&self, rule: &Rule, action: Action, client: &Client) -> bool {
        rule.note(action);
        self.activity.note(&rule.record, action, client.source);
        !rule.record.observe
    }

    fn refusal(&self, rule: &Rule, verdict: Verdict, client: &Client) -> Option<Refusal> {
        let refusal = || Refusal {
            rule: rule.record.id.clone(),
            action: verdict.action,
            retry_in_ms: verdict.ms,
            lacks_country: rule.lacks_country_of(client),
        };
        self.enforces(rule, verdict.action, client).then(refusal)
    }

    /// Counts a new connection. Returns whether the rates of its address allow it.
    pub(crate) fn accepts_connection(&self, client: &Client, now_ms: u64) -> bool {
        !self.applying(client).any(|rule| {
            rule.refuses_connection(client, now_ms) && self.enforces(rule, Action::Closed, client)
        })
    }

    /// Counts an open connection, if a rule limits those of the client. `action` is what happens above the limit.
    pub(crate) fn open(&self, client: &Client, action: Action) -> Result<Option<Permit>, Refusal> {
        let mut limiting = self.applying(client).filter(|rule| rule.record.connections_max > 0).peekable();
        if limiting.peek().is_none() {
            return Ok(None);
        }
        let (permit, count) = self.open.acquire(client.source);
        let mut exceeded = limiting.filter(|rule| count > rule.record.connections_max);
        let refusal = exceeded.find_map(|rule| self.refusal(rule, Verdict { action, ms: 0 }, client));
        refusal.map_or(Ok(Some(permit)), Err)
    }

    pub(crate) fn requests_per_connection_max(&self, client: &Client) -> Option<u32> {
        let enforced = self.applying(client).filter(|rule| !rule.record.observe);
        enforced.map(|rule| rule.record.requests_per_connection_max).filter(|max| *max > 0).min()
    }

    /// Counts a request toward the flood thresholds of every rule, so that no refusal hides a flood from them.
    pub(crate) fn check_thresholds(&self, client: &Client, now_ms: u64) -> Decision {
        let mut decision = Decision::default();
        for rule in self.applying(client) {
            let Some(verdict) = rule.check_thresholds(client, now_ms) else { continue };
            if verdict.action != Action::Delayed {
                let refusals = self.refusal(rule, verdict, client).into_iter().chain(decision.refusal.take());
                decision.refusal = refusals.max_by_key(|refusal| refusal.action == Action::Closed);
            } else if self.enforces(rule, verdict.action, client) {
                decision.delay_ms = decision.delay_ms.max(verdict.ms);
            }
        }
        decision
    }

    /// Applies the blocks and limits of the rules that `is_due` selects, until one refuses.
    pub(crate) fn check_limits(
        &self,
        client: &Client,
        now_ms: u64,
        is_due: impl Fn(&NetworkRule) -> bool,
    ) -> Option<Refusal> {
        let mut due = self.applying(client).filter(|rule| is_due(&rule.record));
        due.find_map(|rule| self.refusal(rule, rule.check_limits(client, now_ms)?, client))
    }
}
