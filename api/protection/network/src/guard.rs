//! Keeps a node's network rules in step with the replicated state.

use std::net::IpAddr;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, OnceLock};

use arc_swap::ArcSwap;
use only1mcp_domain::State;
use only1mcp_domain::ids::RecordId;
use parking_lot::Mutex;
use tokio::time::Instant;

use crate::activity::Action;
use crate::countries::{Countries, Country};
use crate::rule::Client;
use crate::rule_set::RuleSet;

type StateSource = Box<dyn Fn() -> Arc<State> + Send + Sync>;

/// The network rules of one node, with all their counters.
pub struct Guard {
    state: OnceLock<StateSource>,
    rules: ArcSwap<RuleSet>,
    updating: Mutex<()>,
    countries: Option<Arc<Countries>>,
    started: Instant,
    invalid_proxy_headers: AtomicU64,
}

/// How often a rule has acted since it last changed.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct RuleCount {
    pub rule: RecordId,
    pub observes: bool,
    pub action: Action,
    pub count: u64,
}

/// The figures for a node's metrics.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Status {
    pub counts: Vec<RuleCount>,
    /// The addresses that have counters, added up over the rules.
    pub addresses: usize,
    pub invalid_proxy_headers: u64,
    /// A rule names countries, and the node has no database.
    pub lacks_countries: bool,
    /// Whether the kernel uses SYN cookies; `None` unless a rule asks for them.
    pub syn_cookies: Option<bool>,
}

impl Guard {
    /// There are no rules before [`Guard::follow`].
    pub fn new(countries: Option<Arc<Countries>>) -> Self {
        Self {
            state: OnceLock::new(),
            rules: ArcSwap::from_pointee(RuleSet::default()),
            updating: Mutex::new(()),
            countries,
            started: Instant::now(),
            invalid_proxy_headers: AtomicU64::new(0),
        }
    }

    /// From now on, enforces the rules of the state that `state` returns.
    pub fn follow(&self, state: impl Fn() -> Arc<State> + Send + Sync + 'static) {
        let _ = self.state.set(Box::new(state));
    }

    /// Returns the ISO 3166 code of an address; `None` without a database, or if it does not list the address.
    pub fn country_code(&self, ip: IpAddr) -> Option<String> {
        match self.countries.as_ref()?.of(ip.to_canonical()) {
            Country::Code(code) => String::from_utf8(code.to_vec()).ok(),
            Country::Unlisted | Country::Unknown => None,
        }
    }

    pub fn status(&self) -> Status {
        let set = self.rules();
        let counts = set.rules.iter().flat_map(|rule| {
            let (id, observes) = (&rule.record.id, rule.record.observe);
            rule.action_counts().map(move |(action, count)| RuleCount {
                rule: id.clone(),
                observes,
                action,
                count,
            })
        });
        Status {
            counts: counts.collect(),
            addresses: set.rules.iter().map(|rule| rule.addresses()).sum(),
            invalid_proxy_headers: self.invalid_proxy_headers.load(Ordering::Relaxed),
            lacks_countries: self.countries.is_none() && set.needs_countries(),
            syn_cookies: set
                .rules
                .iter()
                .any(|rule| rule.record.syn_cookies)
                .then(|| only1mcp_platform::current().has_syn_cookies()),
        }
    }

    /// Returns the rules of the current state. While they are unchanged, that costs a comparison of pointers.
    pub(crate) fn rules(&self) -> Arc<RuleSet> {
        let known = self.rules.load_full();
        let Some(state) = self.state.get() else { return known };
        if known.records.ptr_eq(&state().plain.network_rules) {
            return known;
        }
        // The state is read again under the lock, so that an older one never replaces a newer one.
        let _updating = self.updating.lock();
        let updated = Arc::new(self.rules.load().updated(&state().plain.network_rules));
        self.rules.store(Arc::clone(&updated));
        updated
    }

    pub(crate) fn client(&self, rules: &RuleSet, ip: IpAddr) -> Client {
        let countries = self.countries.as_ref().filter(|_| rules.needs_countries());
        Client::new(ip, countries.map_or_else(|| Country::without_database(ip), |countries| countries.of(ip)))
    }

    /// Returns the monotonic time since the node started.
    pub(crate) fn now_ms(&self) -> u64 {
        u64::try_from(self.started.elapsed().as_millis()).unwrap_or(u64::MAX)
    }

    pub(crate) fn note_invalid_proxy_header(&self) {
        self.invalid_proxy_headers.fetch_add(1, Ordering::Relaxed);
    }
}
