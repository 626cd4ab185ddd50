//! When alerts give their notices. The tests move log time, and the runtime's clock stands still.

use std::sync::Arc;

use only1mcp_capacity::Usage;
use only1mcp_domain::command::Command;
use only1mcp_domain::ids::{NodeId, RecordId, RoleId, TenantId};
use only1mcp_domain::limits::INSTANCES_PER_ALERT_MAX;
use only1mcp_domain::model::{
    AccessOffer, Alert, AlertSource, ApprovalChange, ApprovalStep, ApprovalSubject, Approvers, Budget,
    TimeWindow, Weekdays,
};
use only1mcp_sinks::ports::Member;
use tokio::time::{Duration, sleep};

use crate::memory::{Memory, budget, other_tenant, tenant};
use crate::node::{HOUR_MS, MINUTE_MS};

struct Watched {
    memory: Arc<Memory>,
    seen: usize,
}

fn alert(watch: AlertSource) -> Alert {
    Alert {
        title: "{subject} {count}".into(),
        ..Alert::new(TenantId::system(), RecordId::new("a").unwrap(), watch)
    }
}

fn of_words() -> Alert {
    Alert {
        filter: [("action".into(), "node.keys|alert.r*".into())].into(),
        group_by: vec!["details.detail".into()],
        ..alert(AlertSource::Events)
    }
}

impl Watched {
    fn by(alert: Alert) -> Self {
        let memory = Memory::with_two_nodes();
        memory.keep(alert.clone());
        memory.assign_job(alert.job(), 1);
        Self { memory, seen: 1 }
    }

    fn step(&self, id: &str, step: ApprovalStep) {
        let change = ApprovalChange {
            tenant: TenantId::system(),
            id: RecordId::new(id).unwrap(),
            encrypted_item: None,
            step,
        };
        self.memory.by_root(Command::Approval(Box::new(change)));
    }

    /// Root asks for the role `viewer`, or takes it, for a minute.
    fn ask(&self, id: &str, break_glass: bool) {
        let role = RoleId::new("viewer").unwrap();
        self.memory.keep(AccessOffer {
            tenant: TenantId::system(),
            id: RecordId::new(format!("offer-{break_glass}")).unwrap(),
            askers: vec![RoleId::new("admin").unwrap()],
            roles: vec![role.clone()],
            tools: Vec::new(),
            approvers: Approvers::default(),
            for_ms_max: HOUR_MS,
            break_glass,
            description: String::new(),
            issued_by: None,
        });
        let wanted =
            if break_glass { ApprovalSubject::BreakGlass(role) } else { ApprovalSubject::Role(role) };
        self.step(id, ApprovalStep::Ask { wanted, for_ms: MINUTE_MS, reason: format!("because {id}") });
    }

    /// Returns the notices that are new after this time.
    async fn after(&mut self, ms: u64) -> String {
        self.memory.advance_clock(ms);
        sleep(Duration::from_secs(7)).await;
        let events = self.memory.events_of("a").split_off(self.seen);
        self.seen += events.len();
        events
            .iter()
            .map(|event| format!("{} {}", &event.action[6..], event.field("details.title")))
            .collect::<Vec<_>>()
            .join(", ")
    }
}

#[tokio::test(start_paused = true)]
async fn window_and_instance_outlive_their_node() {
    let mut watched = Watched::by(Alert { threshold: 3, repeat_ms: 2 * MINUTE_MS, ..of_words() });
    watched.memory.say(["x", "x"]);
    assert_eq!(watched.after(5 * MINUTE_MS).await, "");
    watched.memory.say(["x", "x"].into_iter().chain(["y"; 100]));
    assert_eq!(watched.after(0).await, "raise system y 100");
    watched.memory.assign_job(of_words().job(), 2);
    assert_eq!(watched.after(MINUTE_MS).await, "");
    watched.memory.say(["x", "y"]);
    assert_eq!(watched.after(0).await, "raise system x 3");
    assert_eq!(watched.after(5 * MINUTE_MS - 1).await, "repeat system y 101");
    assert_eq!(watched.after(1).await, "resolve system y 101, resolve system x 3");
    assert!(watched.memory.state().plain.alert_instances.is_empty());
}

#[tokio::test(start_paused = true)]
async fn quiet_hours_delay_notices_and_lose_none() {
    let quiet_hours = vec![TimeWindow {
        zone: "UTC".into(),
        days: Weekdays::ALL,
        start_minute: 22 * 60,
        end_minute: 9 * 60,
    }];
    let mut watched = Watched::by(Alert { quiet_hours, ..of_words() });
    watched.memory.say(["x"]);
    assert_eq!(watched.after(HOUR_MS - 1).await, "");
    watched.memory.assign_job(of_words().job(), 2);
    assert_eq!(watched.after(1).await, "raise system x 1, resolve system x 1");
}

#[tokio::test(start_paused = true)]
async fn matters_per_alert_max_and_one_notice_for_a_flood() {
    let mut watched = Watched::by(Alert { notices_max: 1, ..of_words() });
    watched.memory.say(0..=INSTANCES_PER_ALERT_MAX);
    assert_eq!(
        watched.after(0).await,
        format!("raise system 0 1, raise a: {INSTANCES_PER_ALERT_MAX} more instances")
    );
    assert_eq!(watched.memory.state().plain.alert_instances.len(), INSTANCES_PER_ALERT_MAX + 1);
    assert_eq!(
        watched.after(HOUR_MS).await,
        format!("resolve system 0 1, resolve a: {INSTANCES_PER_ALERT_MAX} more instances")
    );
}

#[tokio::test(start_paused = true)]
async fn budget_alert_fires_for_its_tenant_until_it_is_raised() {
    let mut watched = Watched::by(Alert { tenant: tenant(), ..alert(AlertSource::Budget) });
    watched.memory.spend_of(other_tenant(), 99);
    watched.memory.spend(89);
    assert_eq!(watched.after(0).await, "");
    watched.memory.spend(1);
    assert_eq!(watched.after(0).await, "raise acme b 90");
    watched.memory.keep(Budget { amount: 101, ..budget(tenant()) });
    assert_eq!(watched.after(0).await, "resolve acme b 90");
}

#[tokio::test(start_paused = true)]
async fn lost_node_has_not_renewed_its_certificate() {
    let mut both = [AlertSource::Certificate, AlertSource::NodeLost].map(alert).map(Watched::by);
    for (days, ms, reported) in [
        (Some(31), 0, ["", ""]),
        (Some(30), 0, ["raise system node-2 30", ""]),
        (None, 0, ["", ""]),
        (None, 30_000, ["", "raise system node-2 1"]),
        (Some(90), 0, ["resolve system node-2 30", "resolve system node-2 1"]),
    ] {
        for (watched, reported) in both.iter_mut().zip(reported) {
            *watched.memory.members.lock() = vec![Member {
                node: NodeId(2),
                is_reachable: days.is_some(),
                certificate_days_left: days,
                capacity: Vec::new(),
            }];
            assert_eq!(watched.after(ms).await, reported);
        }
    }
}

#[tokio::test(start_paused = true)]
async fn instance_beyond_the_limit_notifies_later_if_still_firing() {
    let mut watched = Watched::by(Alert { notices_max: 1, window_ms: 2 * HOUR_MS, ..of_words() });
    watched.memory.say(["x", "y"]);
    assert_eq!(watched.after(0).await, "raise system x 1, raise a: 1 more instances");
    assert_eq!(watched.after(HOUR_MS).await, "raise system y 1");
}

#[tokio::test(start_paused = true)]
async fn approval_notifies_once_from_any_node_and_not_after_it_closes() {
    let quiet_hours =
        vec![TimeWindow { zone: "UTC".into(), days: Weekdays::ALL, start_minute: 0, end_minute: 9 * 60 }];
    let waiting = Alert { quiet_hours, title: "{reason}".into(), ..alert(AlertSource::Approval) };
    let mut watched = Watched::by(waiting.clone());
    watched.ask("early", false);
    assert_eq!(watched.after(0).await, "");
    watched.step("early", ApprovalStep::End);
    watched.ask("late", false);
    watched.ask("glass", true);
    assert_eq!(watched.after(HOUR_MS).await, "raise because late");
    watched.memory.assign_job(waiting.job(), 2);
    assert_eq!(watched.after(2 * HOUR_MS).await, "");
    assert_eq!(watched.after(21 * HOUR_MS + 1).await, "", "the hours are quiet again");
    assert_eq!(watched.after(HOUR_MS).await, "resolve Expired: because late");
    let last = watched.memory.events_of("a").pop().unwrap();
    assert!(last.field("after_state").contains("Ended: expired."), "{last:?}");
}

#[tokio::test(start_paused = true)]
async fn each_break_glass_notifies_however_soon_it_ends() {
    let mut watched = Watched::by(Alert { title: "{reason}".into(), ..alert(AlertSource::BreakGlass) });
    for number in 0..12 {
        watched.ask(&format!("short{number}"), true);
        watched.step(&format!("short{number}"), ApprovalStep::End);
    }
    let reported = watched.after(0).await;
    assert!((0..12).all(|number| reported.contains(&format!("raise because short{number},"))), "{reported}");
    assert_eq!((reported.matches("raise").count(), reported.matches("resolve").count()), (12, 12));
    watched.ask("long", true);
    watched.ask("asked", false);
    assert_eq!(watched.after(0).await, "raise because long");
    assert_eq!(watched.after(MINUTE_MS - 1).await, "");
    assert_eq!(watched.after(1).await, "resolve Expired: because long");
}

#[tokio::test(start_paused = true)]
async fn capacity_alert_fires_at_80_percent_of_its_own_tenant() {
    let mut watched = Watched::by(Alert { tenant: tenant(), ..alert(AlertSource::Capacity) });
    let memory = watched.memory.clone();
    // A tenant may have 64 alerts.
    let add = |tenant: TenantId, number: usize| {
        let id = RecordId::new(format!("more-{number}")).unwrap();
        memory.keep(Alert { enabled: false, ..Alert::new(tenant, id, AlertSource::Events) });
    };
    (0..60).for_each(|number| add(other_tenant(), number));
    (0..50).for_each(|number| add(tenant(), number));
    let full = vec![Usage::new("sessions", None, 9, 10)];
    *memory.members.lock() =
        vec![Member { node: NodeId(2), is_reachable: true, certificate_days_left: None, capacity: full }];
    assert_eq!(watched.after(0).await, "");
    add(tenant(), 50);
    assert_eq!(watched.after(0).await, "raise acme alert_records 81");
    *memory.is_unmeasured.lock() = true;
    assert_eq!(watched.after(0).await, "", "a node that has just started resolves nothing");
}

#[tokio::test(start_paused = true)]
async fn capacity_alert_of_a_node_outlasts_its_silence() {
    let mut watched = Watched::by(alert(AlertSource::Capacity));
    for (sessions, expected) in [
        (Some(79), ""),
        (Some(80), "raise system sessions node-2 80"),
        (None, ""),
        (Some(10), "resolve system sessions node-2 80"),
    ] {
        let capacity = Vec::from_iter(sessions.map(|used| Usage::new("sessions", None, used, 100)));
        *watched.memory.members.lock() = vec![Member {
            node: NodeId(2),
            is_reachable: sessions.is_some(),
            certificate_days_left: None,
            capacity,
        }];
        assert_eq!(watched.after(0).await, expected);
    }
}
