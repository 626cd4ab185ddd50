//! Every exception that a check lists, each caused in a tenant that meets all checks.

use std::collections::BTreeSet;

use only1mcp_controls::{Check, Directory, STANDARDS, control_statuses};
use only1mcp_domain::audit::{DropRule, RetentionClass};
use only1mcp_domain::command::{Command, RecordCommand};
use only1mcp_domain::ids::{AuditIndex, Digest, NodeId, TenantId};
use only1mcp_domain::limits::BACKUP_AGE_MS_MAX;
use only1mcp_domain::model::CheckStatus::{Met, Outside};
use only1mcp_domain::model::*;
use only1mcp_domain::time::TimestampMs;

use crate::access_offers::offer;
use crate::apply_world::*;
use crate::approvals::id;
use crate::control_results::DAY_MS;
use crate::control_world::*;
use crate::logins::{log_in, login, provider};
use crate::oracle_rule_records::acme;

/// The exceptions, each as `CHECK.ID`, and the change that causes them.
type Scenario = (&'static str, fn(&mut Audited) -> &mut Audited);

const HOUR_MS: u64 = DAY_MS / 24;

#[rustfmt::skip]
const ACCESS: &[Scenario] = &[
    ("second_factors.granted_role", |it| it.put(LoginPolicy { mfa_roles: Vec::new(), ..policy(acme()) })),
    ("second_factors.granted_role", |it| with_reader(it).put(grant("acme", "g", "dev", "heir"))),
    ("second_factors.granted_role", |it| with_reader(it).put(Grant { starts_at: Some(TimestampMs(START_MS + DAY_MS)), ..grant("acme", "g", "dev", "reader") })),
    ("second_factors.group_role", |it| with_reader(it).put(Provider { roles: [("staff".into(), "heir".into())].into(), ..provider() })),
    ("second_factors.offered_role", |it| {
        with_reader(it).put(role("acme", "lead", &[], &[])).put(principal("acme", "eve"));
        it.put(AccessOffer { roles: vec![role_id("reader")], ..offer() })
    }),
    ("second_factors.service_key", |it| with_reader(it).put(grant("acme", "g", "bot", "reader"))),
    ("second_factors.service_key", |it| it.put(Grant { waive_mfa: true, ..grant("acme", "g", "bot", "admin") })),
    ("second_factors.operators", |it| it.put(LoginPolicy::new(TenantId::system(), id("default")))),
    ("second_factors.nobody dormant_accounts.nobody access_reviews.no_grants", |it| it.delete("grant", "g-ann").delete("grant", "g-dev").delete("grant", "g-ops")),
    ("idle_timeout.policy", |it| it.delete("login_policy", "default")),
    ("idle_timeout.policy", |it| it.put(LoginPolicy { idle_ms: 16 * 60_000, ..policy(acme()) })),
    ("idle_timeout.provider", |it| it.put(Provider { idle_ms: HOUR_MS, ..passwords() })),
    ("idle_timeout.earlier_login", |it| {
        it.put(Provider { idle_ms: HOUR_MS, ..provider() });
        log_in(&mut it.world, login("l1", "eve", "k1", &[], true)).unwrap();
        it.put(provider())
    }),
    ("idle_timeout.operators", |it| it.put(LoginPolicy { idle_ms: 0, administrator_idle_ms: HOUR_MS, ..policy(TenantId::system()) })),
    ("lockout.external_provider", |it| it.put(provider())),
    ("lockout.no_passwords", |it| it.put(Provider { enabled: false, ..passwords() })),
    ("dormant_accounts.account dormant_accounts.operators", |it| it.wait(91 * DAY_MS)),
    ("dormant_accounts.key", |it| {
        it.wait(91 * DAY_MS).run(Command::Record(RecordCommand::CreateApiKey(key("acme", "dev", "second"))));
        it.with(|it| it.world.state.api_keys[&key_id("second")].value.last_used_at = Some(TimestampMs(it.world.now_ms)))
    }),
    ("access_reviews.uncovered", |it| it.delete("access_review", "all").wait((14 + 366) * DAY_MS + 1)),
    ("access_reviews.uncovered", |it| it.put(AccessReview { roles: vec!["admin".into()], ..review() }).put(viewer())),
    ("access_reviews.uncovered", |it| it.put(AccessReview { principal_kind: "service".into(), ..review() }).put(viewer())),
    ("access_reviews.uncovered", |it| it.put(AccessReview { frequency: "on_demand".into(), ..review() }).put(viewer())),
    ("access_reviews.no_campaign", |it| it.delete("access_review", "all").wait(400 * DAY_MS).put(review())),
    ("access_reviews.skipped", |it| it.start_review().keep(&["g-ann"]).end_review()),
    ("access_reviews.skipped", |it| it.start_review().wait(14 * DAY_MS)),
    ("access_reviews.pending", |it| it.put(viewer()).start_review()),
    ("access_reviews.changed", |it| it.put(viewer())),
    ("access_reviews.changed", |it| it.delete("grant", "g-dev").put(grant("acme", "g-dev", "dev", "developer"))),
    ("access_reviews.changed", |it| {
        with_reader(it).put(grant("acme", "g", "dev", "heir")).start_review().keep(&["g", "g-ann", "g-dev", "g-ops"]);
        assert_eq!(it.result("access_reviews").status(), Met);
        it.put(role("acme", "reader", &["AuditView", "ToolAll"], &[]))
    }),
];

#[rustfmt::skip]
const STORAGE: &[Scenario] = &[
    ("encryption.plaintext key_rotation.no_data_key", |it| it.with(|it| it.nodes.answered[0].data_key_age_ms = None)),
    ("encryption.silent_node key_rotation.silent_node verified_chain.silent_node", |it| it.with(|it| it.nodes.is_complete = false)),
    ("encryption.silent_node", |it| it.with(|it| it.nodes.answered.clear())),
    ("key_rotation.api_key key_rotation.operators", |it| it.wait(366 * DAY_MS + 1)),
    ("key_rotation.data_key", |it| it.with(|it| it.nodes.answered[0].data_key_age_ms = Some(366 * DAY_MS + 1))),
    ("backups.old", |it| it.wait(BACKUP_AGE_MS_MAX + 1)),
    ("backups.old", |it| it.with(|it| it.nodes.answered[0].last_backup_ms += DAY_MS)),
    ("backups.schedule", |it| with_schedule(it, 1)),
    ("backups.schedule", |it| with_schedule(it, 0).wait(3 * HOUR_MS)),
    ("backups.silent_node", |it| it.with(|it| it.nodes = Default::default())),
    ("verified_chain.no_framework", |it| it.delete("framework", "soc2")),
    ("verified_chain.broken", |it| it.report(JobId::Controls, 1, "event 9 does not verify")),
    ("verified_chain.stalled", |it| it.wait(HOUR_MS + 1)),
    ("verified_chain.unsigned", |it| it.with(|it| it.nodes.answered[0].checkpoint_age_ms = 300_001)),
    ("verified_chain.damaged", |it| it.with(|it| it.nodes.answered[0].has_damaged_data = true)),
    ("verified_chain.lacking", |it| it.with(|it| it.nodes.answered[0].lacks_segments = true)),
    ("verified_chain.behind", |it| it.with(|it| it.world.state.singleton_jobs[&JobId::Controls].cursor = AuditIndex(0))),
    ("verified_chain.behind", |it| it.with(|it| it.world.state.chain.index.0 += 10_000_001)),
    ("retention.short", |it| it.keep_for(364)),
    ("hipaa_retention.short", |it| it.keep_for(2_191)),
    ("retention.dropped hipaa_retention.dropped", |it| with_drop(it.wait(364 * DAY_MS))),
];

#[rustfmt::skip]
const MONITORING: &[Scenario] = &[
    ("sinks.none", |it| it.delete("sink", "siem")),
    ("sinks.none", |it| it.put(Sink { enabled: false, ..siem() })),
    ("sinks.none", |it| it.put(Sink { filter: alert().filter, ..siem() })),
    ("sinks.none", |it| it.put(Sink { severity_min: "warning".into(), ..siem() })),
    ("sinks.none", |it| it.delete("sink", "siem").put(Sink { tenant: TenantId::system(), ..siem() })),
    ("sinks.failing", |it| it.report(siem().job(), 8, "refused")),
    ("sinks.stalled", |it| it.wait(27 * HOUR_MS).with(|it| it.world.state.chain.index.0 += 1_001)),
    ("sinks.waiting", |it| it.report(siem().job(), 1, "refused")),
    ("sinks.waiting", |it| it.delete("sink", "siem").put(siem())),
    ("sinks.warning", |it| it.report(siem().job(), 0, "3 records were rejected")),
    ("sinks.unconfirmed transport.sink", |it| it.put(Sink { url: "udp://siem.example.com:514".into(), ..siem() })),
    ("sinks.unconfirmed", |it| it.put(Sink { acknowledge: Some(false), ..siem() })),
    ("security_alerts.none", |it| it.delete("alert", "refusals")),
    ("security_alerts.none", |it| only_watch(it, AlertSource::Budget)),
    ("security_alerts.none", |it| it.put(alert_on("action", "admin.review.open"))),
    ("security_alerts.none", |it| it.put(alert_on("action", "!*"))),
    ("security_alerts.none", |it| it.put(alert_on("actor", "dev"))),
    ("security_alerts.none", |it| it.put(alert_on("tenant", "other"))),
    ("security_alerts.none", |it| it.put(alert_on("item", "!*__*"))),
    ("security_alerts.none", |it| it.put(alert_on("actor", "!admin"))),
    ("security_alerts.none", |it| it.put(alert_on("action", "!tools/*"))),
    ("security_alerts.none", |it| it.put(alert_on("details.rule", "!x|*"))),
    ("security_alerts.none", |it| it.put(alert_on("outcome", "!denied|failure"))),
    ("security_alerts.disabled", |it| it.put(Alert { enabled: false, ..alert() })),
    ("security_alerts.no_decoy", |it| only_watch(it, AlertSource::Decoy)),
    ("security_alerts.learning", |it| only_watch(it, AlertSource::NewNetwork)),
    ("security_alerts.muted", |it| it.put(Alert { quiet_hours: vec![daily(480, 1_200), daily(1_200, 480)], ..alert() })),
    ("security_alerts.muted", |it| it.put(Alert { quiet_hours: vec![daily(0, 1_439)], ..alert() })),
    ("security_alerts.no_recipient", |it| it.put(Alert { sinks: Vec::new(), ..alert() })),
    ("security_alerts.no_recipient", |it| it.put(Sink { enabled: false, ..pager() })),
    ("security_alerts.no_recipient", |it| {
        it.put(Sink { to: vec!["security@acme.example".into()], ..Sink::new(acme(), id("mail"), SinkType::Mail) });
        it.put(Alert { sinks: vec!["mail".into()], ..alert() })
    }),
    ("security_alerts.muted", |it| it.put(Alert { quiet_hours: vec![daily(0, 720), TimeWindow { zone: "Asia/Tokyo".into(), ..daily(1_260, 540) }], ..alert() })),
    ("security_alerts.split", |it| it.put(Alert { threshold: 2, group_by: vec!["decision".into()], ..alert() })),
    ("security_alerts.none", |it| it.delete("alert", "refusals").put(Alert { filter: alert_on("kind", "LoginFailure").filter, ..watching("other", AlertSource::RefusedTools) })),
    ("security_alerts.undelivered", |it| it.test_sink(&pager(), false)),
    ("security_alerts.undelivered", |it| it.report(pager().job(), 0, "a notification was dropped").test_sink(&pager(), true)),
    ("sinks.warning", |it| it.test_sink(&siem(), false)),
    ("security_alerts.failing", |it| it.report(pager().job(), 8, "refused")),
    ("security_alerts.not_evaluated", |it| only_watch(it, AlertSource::RefusedTools)),
    ("security_alerts.undelivered", |it| it.report(pager().job(), 1, "refused")),
    ("security_alerts.undelivered", |it| it.report(pager().job(), 0, "a notification was dropped")),
    ("incidents.overdue breach_notification.overdue", |it| it.put(unnotified()).wait(1)),
    ("incidents.running breach_notification.running", |it| it.put(unnotified())),
    ("incidents.unexplained breach_notification.unexplained", |it| it.put(dismissed(START_MS, " "))),
    ("incidents.unexplained breach_notification.unexplained", |it| it.put(dismissed(START_MS, "\u{200b}"))),
    ("incidents.no_incident breach_notification.no_incident", |it| it.put(dismissed(START_MS, "Test")).delete("incident", "leak")),
    ("breach_notification.late", |it| it.put(Incident { notified_at_ms: START_MS + 1, ..incident() })),
    ("breach_notification.late", |it| it.put(dismissed(START_MS + 1, "No risk"))),
    ("breach_notification.not_notified", |it| it.put(dismissed(START_MS, "No risk"))),
];

#[rustfmt::skip]
const CONFIGURATION: &[Scenario] = &[
    ("drift.unpinned", |it| it.put(Catalog { pin_tools: None, ..pinning(acme()) })),
    ("drift.unpinned", |it| it.put(upstream("acme", "wiki")).put(Catalog { unpinned: vec!["wiki".into()], ..pinning(acme()) })),
    ("drift.shared_unpinned", |it| it.put(shared()).put(Catalog { pin_tools: Some(false), ..pinning(TenantId::system()) })),
    ("drift.changed", |it| it.list_tools(acme(), "files", Look::Later, r#"{"title":"New"}"#)),
    ("drift.changed", |it| {
        it.put(shared()).list_tools(TenantId::system(), "common", Look::First, "{}");
        it.list_tools(TenantId::system(), "common", Look::Later, r#"{"title":"New"}"#)
    }),
    ("drift.directory_differs", |it| it.with(|it| it.nodes.directory = Directory::Differs(["acme".into()].into()))),
    ("drift.directory_failed", |it| it.with(|it| (it.tenant, it.nodes.directory) = (TenantId::system(), Directory::Failed))),
    ("drift.directory_unknown", |it| it.with(|it| (it.tenant, it.nodes.directory) = (TenantId::system(), Directory::Unknown))),
    ("drift.never_listed processing_record.upstream", |it| it.put(shared())),
    ("drift.no_upstream transport.no_upstream", |it| it.put(Upstream { enabled: false, ..upstream("acme", "files") })),
    ("transport.checker", |it| it.put(Checker::new(acme(), id("names"), CheckerType::Webhook, "http://checker.example"))),
    ("transport.upstream", |it| it.put(Upstream { transport: Transport::Http { url: "http://mcp.example.com".into() }, ..shared() })),
    ("processing_record.gateway", |it| it.put(ProcessingActivity { gateway: false, ..activity() })),
    ("processing_record.gateway", |it| it.delete("processing_activity", "work").delete("upstream", "files")),
    ("processing_record.blank_fields", |it| it.put(ProcessingActivity { contact: " ".into(), ..activity() })),
    ("processing_record.blank_fields", |it| it.put(ProcessingActivity { gateway: true, ..ProcessingActivity::new(acme(), id("bare"), "Work") })),
    ("processing_record.blank_fields", |it| it.put(ProcessingActivity { recipients: Vec::new(), ..activity() })),
    ("processing_record.blank_fields", |it| it.put(ProcessingActivity { purpose: "\u{200b}".into(), ..activity() })),
    ("processing_record.blank_fields", |it| it.put(ProcessingActivity { contact: "\u{200b}".into(), ..activity() })),
    ("processing_record.blank_fields", |it| it.put(ProcessingActivity { recipients: vec!["\u{3164}".into()], ..activity() })),
    ("processing_record.outdated", |it| it.delete("upstream", "files")),
];

/// Changes that come close to an exception of the check, and leave it met.
#[rustfmt::skip]
const HARMLESS: &[Scenario] = &[
    ("second_factors", |it| it.put(role("acme", "heir", &[], &["admin"])).put(grant("acme", "g", "dev", "heir"))),
    ("second_factors", |it| it.put(grant("acme", "g", "bot", "admin"))),
    ("dormant_accounts", |it| it.wait(90 * DAY_MS)),
    ("access_reviews", |it| it.start_review()),
    ("access_reviews", |it| it.delete("access_review", "all").wait((14 + 366) * DAY_MS)),
    ("access_reviews", |it| it.start_review().end_review().start_review().keep(&["g-ann", "g-dev", "g-ops"])),
    ("key_rotation", |it| it.wait(366 * DAY_MS)),
    ("backups", |it| with_schedule(it, 0).wait(2 * HOUR_MS)),
    ("verified_chain", |it| it.wait(HOUR_MS)),
    ("retention", |it| with_drop(it.keep_for(365).wait(365 * DAY_MS))),
    ("sinks", |it| it.wait(27 * HOUR_MS)),
    ("transport", |it| it.put(Sink { url: "udp://127.0.0.1:514".into(), ..siem() })),
    ("security_alerts", |it| it.put(Alert { quiet_hours: vec![daily(1_200, 480)], ..alert() })),
    ("security_alerts", |it| it.put(Alert { enabled: false, ..watching("spare", AlertSource::RevokedKey) })),
    ("security_alerts", |it| it.put(alert_on("actor", "*"))),
    ("security_alerts", |it| it.put(alert_on("outcome", "denied"))),
    ("security_alerts", |it| it.put(alert_on("kind", "!LoginSuccess"))),
    ("security_alerts", |it| it.test_sink(&pager(), false).test_sink(&pager(), true)),
    ("security_alerts", |it| it.put(Alert { group_by: vec!["decision".into()], ..alert() })),
    ("incidents", |it| it.put(dismissed(START_MS, "No risk"))),
    ("drift", |it| it.with(|it| it.nodes.directory = Directory::Differs(["other".into()].into()))),
];

fn scenarios() -> impl Iterator<Item = &'static Scenario> {
    [ACCESS, STORAGE, MONITORING, CONFIGURATION].into_iter().flatten()
}

#[test]
fn every_exception_has_a_scenario() {
    let tested: BTreeSet<&str> = scenarios().flat_map(|(names, _)| names.split(' ')).collect();
    let mut listed = 0;
    for check in Check::ALL {
        for exception in check.definition().exceptions {
            assert!(tested.contains(format!("{}.{}", check.name(), exception.id).as_str()), "{exception:?}");
            assert!(exception.status != Met && !exception.remedy.is_empty(), "{exception:?}");
            listed += 1;
        }
    }
    assert_eq!(listed, tested.len(), "an id is used twice");
}

#[test]
fn every_control_with_a_deciding_check_can_be_met() {
    let it = Audited::exemplary();
    let results = it.results();
    assert_eq!(results.iter().find(|result| result.status() != Met), None);
    for standard in STANDARDS {
        for (control, found) in
            standard.controls.iter().zip(control_statuses(&it.world.state, &acme(), standard.id, &results))
        {
            assert_eq!(found.status, if control.deciding.is_empty() { Outside } else { Met }, "{found:?}");
        }
    }
}

#[test]
fn each_exception_shows_in_its_check_and_in_all_its_controls() {
    let exemplary = Audited::exemplary();
    for (names, change) in scenarios() {
        let mut it = exemplary.clone();
        let results = change(&mut it).results();
        for (name, id) in names.split(' ').map(|name| name.split_once('.').unwrap()) {
            let (check, result) = (Check::parse(name).unwrap(), it.result(name));
            let exception = check.definition().exceptions.iter().find(|one| one.id == id).unwrap();
            let has = |text: &str, template: &str| template.split("{}").all(|part| text.contains(part));
            assert_eq!(result.status(), exception.status, "{id}: {result:?}");
            assert!(
                has(&result.finding, exception.finding) && has(&result.remedy, exception.remedy),
                "{id}: {result:?}"
            );
            assert!(!result.finding.contains("root"), "an operator is named: {result:?}");
            for standard in STANDARDS {
                let statuses = control_statuses(&it.world.state, &it.tenant, standard.id, &results);
                for (control, found) in standard.controls.iter().zip(statuses) {
                    let counts = control.deciding.contains(&check)
                        || (control.supporting.contains(&check) && exception.status != Outside);
                    assert!(!counts || found.status != Met, "{name}.{id}: {found:?}");
                }
            }
        }
    }
}

#[test]
fn near_misses_stay_met() {
    let exemplary = Audited::exemplary();
    for (check, change) in HARMLESS {
        let result = change(&mut exemplary.clone()).result(check);
        assert_eq!(result.status(), Met, "{result:?}");
    }
}

#[test]
fn controls_need_the_check_of_their_own_subject() {
    for (standard, id, check) in [
        ("soc2", "CC7.2", Check::SecurityAlerts),
        ("soc2", "CC7.3", Check::Incidents),
        ("iso27001", "5.18", Check::AccessReviews),
        ("iso27001", "8.16", Check::SecurityAlerts),
        ("hipaa", "164.312(c)", Check::VerifiedChain),
        ("gdpr", "Article 30", Check::ProcessingRecord),
        ("gdpr", "Article 33", Check::BreachNotification),
    ] {
        let controls = only1mcp_controls::standard(standard).unwrap().controls;
        assert!(controls.iter().any(|control| control.id == id && control.deciding.contains(&check)), "{id}");
    }
}

/// Adds the privileged role `reader`, and `heir`, which inherits from it.
fn with_reader(it: &mut Audited) -> &mut Audited {
    it.put(role("acme", "reader", &["AuditView"], &[])).put(role("acme", "heir", &[], &["reader"]))
}

fn only_watch(it: &mut Audited, watch: AlertSource) -> &mut Audited {
    it.delete("alert", "refusals").put(watching("other", watch))
}

/// Adds an hourly schedule whose last good backup is from the start.
fn with_schedule(it: &mut Audited, attempts: u32) -> &mut Audited {
    let status = BackupStatus {
        node: NodeId(1),
        interval_ms: HOUR_MS,
        is_running: false,
        recovery_backup: "b1".into(),
        recovery_point_ms: START_MS,
        backup_at_ms: START_MS,
        key_table_at_ms: START_MS,
    };
    let job = SingletonJob { attempts, backups: Some(Box::new(status)), ..SingletonJob::unassigned() };
    it.world.state.singleton_jobs.insert(JobId::Backup, job);
    it
}

/// Records that a login event from the start was dropped.
fn with_drop(it: &mut Audited) -> &mut Audited {
    let (index, digest) = (AuditIndex(1), Digest([0; 32]));
    let rule = DropRule { classes: vec![RetentionClass::Authentication], ..Default::default() };
    let drop = PayloadDrop {
        first: index,
        last: index,
        number: 1,
        from: digest,
        address: digest,
        bytes: 1,
        rule,
        newest: TimestampMs(START_MS),
        dropped: 1,
        digest,
        costs: None,
    };
    it.world.state.dropped.insert((index, 1), AppliedDrop { drop, record: index }.into());
    it
}

fn viewer() -> Grant {
    grant("acme", "g-new", "dev", "viewer")
}

fn shared() -> Upstream {
    upstream("system", "common")
}

fn daily(start_minute: u16, end_minute: u16) -> TimeWindow {
    TimeWindow { zone: "UTC".into(), days: Weekdays::ALL, start_minute, end_minute }
}

fn unnotified() -> Incident {
    Incident { notified_at_ms: 0, ..incident() }
}

fn dismissed(closed_at_ms: u64, resolution: &str) -> Incident {
    Incident { closed_at_ms, resolution: resolution.into(), ..unnotified() }
}
