//! Frameworks with the reports that they refer to, and the retention policy.

use std::collections::BTreeMap;

use only1mcp_domain::command::{Changes, Command, RecordChange, RecordWrite};
use only1mcp_domain::ids::{RecordId, TenantId};
use only1mcp_domain::limits::*;
use only1mcp_domain::model::{
    Dashboard, Framework, FrameworkControl, RetentionDays, RetentionPolicy, Widget,
};

use crate::apply_world::*;
use crate::limits::assert_maximum;
use crate::logins::{at_level, put};

fn framework(id: &str) -> Framework {
    Framework::new(tenant_id("acme"), RecordId::new(id).unwrap())
}

fn control(id: &str) -> FrameworkControl {
    FrameworkControl { id: id.into(), ..FrameworkControl::default() }
}

fn dashboard(widget_type: &str) -> Dashboard {
    let widget = Widget {
        id: "query".into(),
        r#type: widget_type.into(),
        title: String::new(),
        query: "SELECT 1".into(),
    };
    Dashboard {
        tenant: tenant_id("acme"),
        id: RecordId::new("report").unwrap(),
        title: String::new(),
        params: BTreeMap::new(),
        widgets: vec![widget],
    }
}

fn delete(kind: &str, tenant: &str, name: &str) -> Command {
    let (kind, tenant, name) = (kind.to_owned(), tenant_id(tenant), name.to_owned());
    let write = RecordWrite::Delete { kind, tenant, name, if_revision: None };
    let list = vec![RecordChange { write, signature: None }];
    Command::Change(Changes { source: None, take_over: false, list })
}

fn policy(authentication: u32) -> RetentionPolicy {
    let days = RetentionDays { authentication, ..RetentionDays::default() };
    RetentionPolicy::new(TenantId::system(), RecordId::new("default").unwrap(), days)
}

#[test]
fn both_kinds_wait_for_their_feature_level() {
    let mut world = at_level(RELEASE_24 - 1);
    world.refused(put(framework("soc2")));
    world.refused(put(policy(400)));
    world.must(Command::SetRetention { days: policy(400).days(0), if_revision: None });
    assert!(world.state.plain.retention_policies.is_empty());
}

#[test]
fn label_has_both_numberings() {
    let renumbered =
        FrameworkControl { standard_ids: vec!["CC8.1".into(), "CC7.1".into()], ..control("CC2.1") };
    assert_eq!([renumbered.label(), control("CC6.2").label()], ["CC2.1 (CC8.1, CC7.1)", "CC6.2"]);
}

#[test]
fn invalid_frameworks_are_refused() {
    let mut world = at_level(RELEASE_24);
    for (framework, problem) in [
        (Framework { controls: vec![control("a"), control("a")], ..framework("f") }, "twice"),
        (Framework { controls: vec![control("")], ..framework("f") }, "controls.id"),
        (Framework { reporting_frequency: "often".into(), ..framework("f") }, "annual"),
        (Framework { schedules: vec!["absent".into()], ..framework("f") }, "no schedule absent"),
        (Framework { queries: vec!["absent".into()], ..framework("f") }, "no saved query absent"),
    ] {
        let refusal = world.refused(put(framework)).to_string();
        assert!(refusal.contains(problem), "{refusal} lacks {problem}");
    }
}

#[test]
fn report_stays_while_a_framework_has_it() {
    let mut world = at_level(RELEASE_24);
    let gdpr = Framework { queries: vec!["report".into()], ..framework("gdpr") };
    world.must(put(dashboard("table")));
    world.must(put(gdpr.clone()));
    assert_eq!(world.state.reports_of(&gdpr), [("report", "SELECT 1")]);
    for command in [put(dashboard("metric")), delete("dashboard", "acme", "report")] {
        assert!(world.refused(command).to_string().contains("report of the framework gdpr"));
    }
    world.must(delete("framework", "acme", "gdpr"));
    world.must(delete("dashboard", "acme", "report"));
}

#[test]
fn frameworks_per_tenant_max() {
    let mut world = at_level(RELEASE_24);
    let numbered = |n: usize| put(framework(&format!("f{n}")));
    for n in 0..FRAMEWORKS_PER_TENANT_MAX {
        world.must(numbered(n));
    }
    assert!(world.refused(numbered(FRAMEWORKS_PER_TENANT_MAX)).to_string().contains("frameworks"));
}

#[test]
fn controls_of_a_framework_are_bounded() {
    assert_maximum(&at_level(RELEASE_24), LIST_MAX, |count| {
        put(Framework { controls: (0..count).map(|n| control(&n.to_string())).collect(), ..framework("f") })
    });
}

#[test]
fn policy_and_retention_agree_whichever_is_changed() {
    let mut world = at_level(RELEASE_24);
    world.must(Command::SetRetention { days: policy(400).days(100), if_revision: None });
    let stored: Vec<_> = world.state.plain.retention_policies.values().map(|one| one.value.clone()).collect();
    assert_eq!(stored, [policy(400)]);

    world.must(put(policy(500)));
    assert_eq!(world.state.retention.days, policy(500).days(100));
    assert!(world.last_event().before_state.as_ref().unwrap().contains(r#""authentication":400"#));

    world.refused(put(policy(RETENTION_DAYS_MIN - 1)));
    world.refused(put(RetentionPolicy { tenant: tenant_id("acme"), ..policy(600) }));
    world.must(delete("retention_policy", "system", "default"));
    assert_eq!(world.state.retention.days.authentication, 500);
    world.assert_mirrored();
}
