//! What the intrusion watches report, remember and revoke. The tests move log time, and the runtime's clock stands still.

use std::sync::Arc;
use std::sync::atomic::Ordering;

use only1mcp_cluster::SinksPort as _;
use only1mcp_domain::activity::{Admission, CallOutcome, Caller, Completion, ItemKind, Record, Refusal};
use only1mcp_domain::command::{Command, RecordCommand};
use only1mcp_domain::decide::Reason;
use only1mcp_domain::ids::*;
use only1mcp_domain::model::{
    Alert, AlertSource, ApiKey, Principal, SealMode, SelfService, TimeWindow, Weekdays,
};
use only1mcp_domain::secret;
use serde_json::Value;
use tokio::time::{Duration, sleep};

use crate::memory::{Memory, NOW_MS};
use crate::node::{HOUR_MS, MINUTE_MS};

const DAY_MS: u64 = 24 * HOUR_MS;
const MB: u64 = 1_000_000;
/// `root` is the only administrator.
const PEOPLE: [&str; 4] = ["root", "ann", "bob", "cy"];
const ANNS_KEY: &str = "k0202020202020202";

fn key_of(person: &str) -> ApiKeyId {
    secret::key_id([PEOPLE.iter().position(|known| *known == person).unwrap() as u8 + 1; 8])
}

fn alert(watch: AlertSource) -> Alert {
    Alert::new(TenantId::system(), RecordId::new("a").unwrap(), watch)
}

fn caller(person: &str, ip: &str) -> Caller {
    Caller {
        key: Some(key_of(person)),
        ip: ip.parse().ok(),
        ..Caller::new(TenantId::system(), PrincipalId::new(person).unwrap())
    }
}

struct Office {
    memory: Arc<Memory>,
    alert: Alert,
    seen: usize,
    calls: u8,
}

impl Office {
    fn watched_by(alert: Alert) -> Self {
        let memory = Memory::new();
        let state = memory.state();
        let (root, roots_key) = (state.principals.values().next().unwrap(), &state.api_keys[&key_of("root")]);
        for person in &PEOPLE[1..] {
            let id = PrincipalId::new(person).unwrap();
            let key = ApiKey { id: key_of(person), principal: id.clone(), ..roots_key.value.clone() };
            memory.by_root(Command::Record(RecordCommand::CreatePrincipal(Principal {
                id,
                ..root.value.clone()
            })));
            memory.by_root(Command::Record(RecordCommand::CreateApiKey(key)));
        }
        for node in [1, 2] {
            memory.node(node);
        }
        memory.keep(alert.clone());
        memory.assign_job(alert.job(), 1);
        Self { memory, alert, seen: 0, calls: 0 }
    }

    fn refuse(&self, caller: Caller, kind: ItemKind, item: &str, reason: Reason) {
        let state = self.memory.state();
        self.memory.record(vec![Record::Refusal(Box::new(Refusal {
            decision: DecisionId([1; 16]),
            caller,
            tenant: TenantId::system(),
            kind,
            item: item.to_owned(),
            reason,
            limit: None,
            findings: Vec::new(),
            revision: state.policy_revision,
            count: 1,
            first_at: state.log_time,
            last_at: state.log_time,
        }))]);
    }

    fn refuse_tool(&self, person: &str, tool: &str, reason: Reason) {
        self.refuse(caller(person, ""), ItemKind::Tool, tool, reason);
    }

    fn connect(&self, person: &str, ip: &str) {
        self.refuse(caller(person, ip), ItemKind::Tool, "files__read", Reason::NoPermission);
    }

    fn admit(&mut self, person: &str) -> CallId {
        self.calls += 1;
        let (call, state) = (CallId([self.calls; 16]), self.memory.state());
        self.memory.record(vec![Record::Admission(Box::new(Admission {
            call,
            caller: caller(person, ""),
            tenant: TenantId::system(),
            kind: ItemKind::Tool,
            item: "files__read".to_owned(),
            upstream: UpstreamId::new("files").unwrap(),
            argument_digest: Digest::default(),
            decision: DecisionId([1; 16]),
            grant: GrantId::new("g").unwrap(),
            role_path: vec![RoleId::new("developer").unwrap()],
            revision: state.policy_revision,
            mode: SealMode::Sealed,
            observed_at: state.log_time,
            holds: Vec::new(),
            quote: None,
            counts: Vec::new(),
            tags: Default::default(),
            owner: None,
            rules: Default::default(),
        }))]);
        call
    }

    fn complete(&self, call: CallId, result_bytes: u64) {
        self.memory.record(vec![Record::Completion(Completion {
            call,
            tenant: TenantId::system(),
            outcome: CallOutcome::Success,
            result_digest: Digest::default(),
            result_bytes,
            duration_ms: 1,
            observed_at: self.memory.state().log_time,
            charges: Vec::new(),
            cost: None,
            taken_out: Vec::new(),
            tokens: None,
            findings: Vec::new(),
            data: None,
            model: None,
        })]);
    }

    fn receive(&mut self, person: &str, result_bytes: u64) {
        let call = self.admit(person);
        self.complete(call, result_bytes);
    }

    /// Lets the owner commit all that it has, and gives the alert to node 2.
    async fn hand_over(&self) {
        sleep(Duration::from_secs(70)).await;
        self.memory.assign_job(self.alert.job(), 2);
    }

    /// Returns the evidence and the response of each instance that has begun to fire since the last call.
    async fn raised(&mut self) -> Vec<String> {
        sleep(Duration::from_secs(7)).await;
        let events = self.memory.events_of("a").split_off(self.seen);
        self.seen += events.len();
        let text =
            |json: &str| serde_json::from_str::<Value>(json).unwrap()["text"].as_str().unwrap().to_owned();
        let raised = events.iter().filter(|event| event.action == "alert.raise");
        raised
            .map(|event| text(&event.field("after_state")).lines().take(2).collect::<Vec<_>>().join(" "))
            .collect()
    }

    async fn expect(&mut self, start: &str) {
        let raised = self.raised().await;
        assert!(raised.len() == 1 && raised[0].starts_with(start), "{raised:?}");
    }

    async fn expect_nothing(&mut self) {
        assert_eq!(self.raised().await, Vec::<String>::new());
    }

    fn revocations(&self, person: &str) -> usize {
        self.memory
            .events_of(key_of(person).as_str())
            .iter()
            .filter(|event| event.action == "api_key.revoke")
            .count()
    }
}

#[tokio::test(start_paused = true)]
async fn decoy_revokes_the_key_once_and_without_waiting_for_quiet_hours() {
    let quiet_hours = vec![TimeWindow {
        zone: "UTC".into(),
        days: Weekdays::ALL,
        start_minute: 0,
        end_minute: 8 * 60 + 30,
    }];
    let mut office = Office::watched_by(Alert { revoke_key: true, quiet_hours, ..alert(AlertSource::Decoy) });
    office.refuse_tool("bob", "hr__read", Reason::NoPermission);
    (0..3).for_each(|_| office.refuse_tool("ann", "hr__salaries", Reason::DecoyTool));
    office.expect_nothing().await;
    assert_eq!((office.revocations("ann"), office.revocations("bob")), (1, 0));
    let evidence = format!("ann called the decoy tool hr__salaries with key {ANNS_KEY}.");
    let revocation = office.memory.events_of(ANNS_KEY).pop().unwrap();
    assert_eq!(
        (revocation.detail("alert"), revocation.detail("evidence")),
        (Some("system/a"), Some(&*evidence))
    );

    office.hand_over().await;
    office.refuse_tool("ann", "hr__salaries", Reason::DecoyTool);
    office.memory.advance_clock(30 * MINUTE_MS);
    office.expect(&format!("{evidence} The key was revoked.")).await;
    assert_eq!(office.revocations("ann"), 1);
}

#[tokio::test(start_paused = true)]
async fn last_administrator_keeps_the_key() {
    let mut office = Office::watched_by(Alert { revoke_key: true, ..alert(AlertSource::Decoy) });
    office.refuse_tool("root", "hr__salaries", Reason::DecoyTool);
    let raised = office.raised().await;
    assert!(raised[0].contains("NOT revoked, because no administrator"), "{raised:?}");
    assert_eq!(office.revocations("root"), 0);
}

#[tokio::test(start_paused = true)]
async fn replay_changes_nothing_and_enabling_does_not_act_on_the_past() {
    let disabled = Alert { enabled: false, revoke_key: true, ..alert(AlertSource::Decoy) };
    let mut office = Office::watched_by(disabled.clone());
    for (person, pause_ms) in [("ann", MINUTE_MS), ("ann", HOUR_MS), ("ann", 1), ("root", 1)] {
        office.refuse_tool(person, "hr__salaries", Reason::DecoyTool);
        office.memory.advance_clock(pause_ms);
    }
    let (runner, head) = (office.memory.runner(0), office.memory.state().chain.index);
    let replayed = runner.replay(&disabled, NOW_MS, Duration::from_secs(9)).await.unwrap();
    let firings: Vec<_> =
        replayed.firings.iter().map(|one| (&*one.principal, one.count, one.revokes_key)).collect();
    assert_eq!(firings, [("ann", 2, true), ("ann", 1, false), ("root", 1, false)]);
    assert_eq!((replayed.total, replayed.keys_revoked, replayed.is_complete), (3, 1, true));
    assert_eq!(runner.replay(&disabled, NOW_MS + HOUR_MS, Duration::from_secs(9)).await.unwrap().total, 2);
    assert!(!runner.replay(&disabled, NOW_MS, Duration::ZERO).await.unwrap().is_complete);
    assert_eq!(office.memory.state().chain.index, head);

    office.memory.keep(Alert { enabled: true, ..disabled });
    office.expect_nothing().await;
    assert_eq!(office.revocations("ann"), 0);
}

#[tokio::test(start_paused = true)]
async fn wider_filter_revokes_no_key_for_earlier_events() {
    let everyone = Alert { revoke_key: true, ..alert(AlertSource::Decoy) };
    let mut office =
        Office::watched_by(Alert { filter: [("actor".into(), "bob".into())].into(), ..everyone.clone() });
    office.refuse_tool("ann", "hr__salaries", Reason::DecoyTool);
    office.expect_nothing().await;
    office.memory.advance_clock(DAY_MS);
    office.memory.keep(everyone);
    office.expect_nothing().await;
    office.refuse_tool("cy", "hr__salaries", Reason::DecoyTool);
    office.expect("cy called the decoy tool").await;
    assert_eq!((office.revocations("ann"), office.revocations("cy")), (0, 1));
}

#[tokio::test(start_paused = true)]
async fn replay_of_an_alert_on_events_applies_its_threshold() {
    let of_words = Alert {
        enabled: false,
        filter: [("action".into(), "node.keys".into())].into(),
        group_by: vec!["details.detail".into()],
        threshold: 2,
        title: "{details.detail} {count}".into(),
        ..alert(AlertSource::Events)
    };
    let office = Office::watched_by(of_words.clone());
    office.memory.say((0..201).chain(0..201).chain([0, 999]));
    let replayed = office.memory.runner(1).replay(&of_words, NOW_MS, Duration::from_secs(9)).await.unwrap();
    assert_eq!((replayed.total, replayed.firings.len()), (201, 200));
    assert_eq!((&*replayed.firings[0].evidence, replayed.firings[0].count), ("0 2", 3));
}

#[tokio::test(start_paused = true)]
async fn revoked_key_is_reported_with_the_time_since() {
    let mut office = Office::watched_by(alert(AlertSource::RevokedKey));
    office.memory.by_root(Command::RevokeApiKey { tenant: TenantId::system(), key: key_of("ann") });
    // A call that was under way is no attempt to use it.
    office.refuse_tool("ann", "files__read", Reason::KeyRevoked);
    office.expect_nothing().await;
    office.memory.advance_clock(3 * DAY_MS);
    office.refuse(caller("ann", ""), ItemKind::ApiKey, ANNS_KEY, Reason::KeyRevoked);
    office
        .expect(&format!(
            "Key {ANNS_KEY} of ann was presented 3 days after its revocation. The key gives no access."
        ))
        .await;
}

#[tokio::test(start_paused = true)]
async fn key_is_dormant_after_the_threshold() {
    let mut office = Office::watched_by(alert(AlertSource::DormantKey));
    let use_after = |office: &Office, idle_ms| {
        office.memory.advance_clock(idle_ms);
        office
            .memory
            .record(vec![Record::KeyUsed { key: key_of("ann"), at: office.memory.state().log_time }]);
    };
    use_after(&office, 30 * DAY_MS - MINUTE_MS);
    office.expect_nothing().await;
    use_after(&office, 30 * DAY_MS);
    office
        .expect(&format!("Key {ANNS_KEY} of ann was used after 30 days without use. The key is still valid."))
        .await;
}

#[tokio::test(start_paused = true)]
async fn distinct_refused_tools_count_within_the_window_on_any_node() {
    let mut office = Office::watched_by(Alert { threshold: 3, ..alert(AlertSource::RefusedTools) });
    office.refuse_tool("ann", "old__tool", Reason::NoPermission);
    office.memory.advance_clock(10 * MINUTE_MS);
    for tool in ["a__1", "a__2", "a__2"] {
        office.refuse_tool("ann", tool, Reason::NoPermission);
    }
    office.refuse_tool("ann", "a__3", Reason::BudgetExceeded);
    office.refuse_tool("bob", "a__4", Reason::NoPermission);
    // Enough events for the cursor to be committed.
    office.memory.say(0..1_000);
    office.expect_nothing().await;
    office.hand_over().await;
    office.refuse_tool("ann", "b__1", Reason::UpstreamUnknown);
    office
        .expect(&format!(
            "ann was refused 3 distinct tools within 10 minutes with key {ANNS_KEY}: a__1, a__2, b__1."
        ))
        .await;
}

#[tokio::test(start_paused = true)]
async fn networks_are_learned_handed_over_without_a_scan_and_forgotten_with_the_key() {
    let mut office = Office::watched_by(alert(AlertSource::NewNetwork));
    office.connect("ann", "10.0.0.5");
    office.memory.advance_clock(DAY_MS - 1);
    office.connect("ann", "10.0.1.5");
    office.memory.advance_clock(HOUR_MS + 1);
    office.connect("ann", "10.0.0.99");
    office.connect("bob", "203.0.113.7");
    office.memory.say(0..1_000);
    office.expect_nothing().await;

    office.hand_over().await;
    office.memory.events_read.store(0, Ordering::SeqCst);
    office.connect("ann", "10.0.1.6");
    office.connect("ann", "203.0.113.7");
    office
        .expect(&format!(
            "Key {ANNS_KEY} of ann was used from a new network, after 25 hours on 2 other networks."
        ))
        .await;
    assert!(office.memory.events_read.load(Ordering::SeqCst) < 20);

    office.memory.by_root(Command::RevokeApiKey { tenant: TenantId::system(), key: key_of("ann") });
    office.memory.advance_clock(HOUR_MS);
    sleep(Duration::from_secs(70)).await;
    let state = office.memory.state();
    let subjects: Vec<_> = state.baselines_of(&office.alert).iter().map(|one| one.subject.clone()).collect();
    assert_eq!(subjects, [format!("system {}", key_of("bob"))]);
}

#[tokio::test(start_paused = true)]
async fn run_counts_as_the_key_that_started_it() {
    let mut office = Office::watched_by(alert(AlertSource::NewNetwork));
    office.memory.set_level(only1mcp_domain::limits::FEATURE_LEVEL_MAX);
    office.connect("root", "10.0.0.5");
    office.memory.advance_clock(DAY_MS + HOUR_MS);
    let (state, id, parent) = (office.memory.state(), secret::key_id([9; 8]), key_of("root"));
    let run = ApiKey {
        id: id.clone(),
        expires_at: Some(state.log_time.plus_ms(3 * DAY_MS)),
        self_service: Some(Box::new(SelfService { run: Some(Box::default()), ..SelfService::default() })),
        ..state.api_keys[&parent].value.clone()
    };
    office.memory.by_root_with(Some(parent.clone()), Command::Record(RecordCommand::CreateApiKey(run)));
    let thief = Caller { key: Some(id), ..caller("root", "203.0.113.7") };
    office.refuse(thief, ItemKind::Tool, "files__read", Reason::NoPermission);
    office
        .expect(&format!(
            "Key {parent} of root was used from a new network, after 25 hours on 1 other network."
        ))
        .await;
}

#[tokio::test(start_paused = true)]
async fn volume_needs_a_learned_week_the_floor_and_the_threshold() {
    let mut office = Office::watched_by(alert(AlertSource::ResultVolume));
    for day in 0..8 {
        office.receive("ann", if day == 3 { 30 * MB } else { 20 * MB });
        office.receive("cy", 1_000);
        if day > 0 {
            office.receive("bob", 1_000);
        }
        office.memory.advance_clock(DAY_MS);
    }
    office.receive("bob", 500 * MB);
    office.receive("cy", 50 * MB - 1);
    office.receive("ann", 150 * MB - 1);
    let open = office.admit("ann");
    office.expect_nothing().await;

    office.hand_over().await;
    office.expect_nothing().await;
    office.complete(open, 1);
    let evidence = format!(
        "ann received 150 MB of results in one day, most recently from files__read with key {ANNS_KEY}; \
         the busiest of the 8 days before had 30 MB."
    );
    office.expect(&evidence).await;
    office.receive("cy", 1);
    office.expect("cy received 50 MB").await;

    let today_ms = NOW_MS + 8 * DAY_MS;
    let replayed =
        office.memory.runner(0).replay(&office.alert, today_ms, Duration::from_secs(9)).await.unwrap();
    assert_eq!((replayed.total, &replayed.firings[0].evidence), (2, &evidence));
}
