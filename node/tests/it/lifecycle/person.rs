//! Free text about one person. Each text has its own marker, so a failure names it.

use only1mcp_domain::limits::APPROVAL_REASON_BYTES_MAX;

use super::site::Site;
use crate::cluster::eventually;

const MARKER: &str = "wilma";
const RECORDS: &str = r#"
principals: [{id: p1, display_name: wilmaName, email: wilmaMail@example.com, attributes: {badge: wilmaAttribute}}]
roles: [{id: staff, permissions: [ServerView]}, {id: rescue, permissions: [ServerView]}]
grants: [{id: p1-staff, principal: p1, role: staff}]
access_offers:
  - {id: look, roles: [viewer], for_max: 1h}
  - {id: glass, break_glass: true, askers: [staff], roles: [rescue], for_max: 1h}
sinks: [{id: chat, type: slack, secret: RECEIVER}]
alerts: [{id: glass, watch: break_glass, sinks: [chat]}]
dashboards:
  - {id: cast, widgets: [{id: a, type: table, query: "SELECT display_name::bigint FROM principals WHERE user_id = 'p1'"}]}
  - {id: saved, params: {who: wilmaDefault}, widgets: [{id: a, type: table, query: "SELECT 'wilmaWidget'"}]}
schedules:
  - {id: page, report: dashboard, dashboard: cast, frequency: on_demand, sinks: [chat], run_as: admin}
  - {id: cast, report: sql, query: "SELECT email::bigint FROM principals WHERE user_id = 'p1'", frequency: on_demand, sinks: [chat], run_as: admin}
"#;

pub async fn erasure_reaches_free_text(site: &Site) {
    site.apply(RECORDS).await.unwrap();
    state_reasons(site).await;
    for schedule in ["page", "cast"] {
        let error = site.try_ctl(&format!("schedule run {schedule} --period this-month")).await.unwrap_err();
        assert!(error.contains("has failed"), "{error}");
    }
    site.ctl("delete dashboard saved").await;
    site.ctl("audit query --item wilmaItem --where details.why=wilmaTerm").await;
    let query =
        site.try_ctl("sql --param who=wilmaParameter|SELECT 'wilmaString', $who -- wilmaComment").await;
    assert_eq!(query.is_ok(), cfg!(feature = "sql"), "{query:?}");

    let before = site.search(MARKER, "p1").await;
    for text in ["Name", "Attribute", "Request", "Answer", "Emergency", "Ticket", "Case"] {
        for output in ["audit query --limit 10000", "subject.json", "chain.jsonl"] {
            assert!(before.contains(&format!("{output}: {MARKER}{text}")), "{output}, {text}: {before:#?}");
        }
    }
    for shown in ["approval list: wilmaRequest", "approval list: wilmaAnswer", "key list: wilmaTicket"] {
        assert!(before.contains(shown), "{shown}: {before:#?}");
    }
    site.ctl("subject erase p1 --wait").await;
    let after = site.search(MARKER, "p1").await;
    assert!(after.is_empty(), "{after:#?}");
    assert!(site.received.lock().contains(&longest_reason()), "the notification is cut");
}

fn longest_reason() -> String {
    format!("{:.<APPROVAL_REASON_BYTES_MAX$}", "wilmaEmergency")
}

async fn state_reasons(site: &Site) {
    let (key, admin) = (site.key_of("p1 --label wilmaLabel").await, site.cluster.key("admin"));
    let asked = site.try_as(&key, "approval ask --role viewer --reason wilmaRequest").await.unwrap();
    let approve = format!("approval approve {} --reason wilmaAnswer", asked["id"].as_str().unwrap());
    site.try_as(&admin, &approve).await.unwrap();
    let break_glass = format!("break-glass --role rescue --reason {}", longest_reason());
    assert!(site.try_as(&key, &format!("{break_glass}.")).await.unwrap_err().contains("at most"));
    site.try_as(&key, &break_glass).await.unwrap();
    eventually("the notification has the reason", async || site.received.lock().contains("wilmaEmergency"))
        .await;
    site.ctl("principal run-as p1 --reason wilmaTicket").await;
    site.ctl("subject hold p1 --reason wilmaCase").await;
    assert_eq!(site.ctl("subject show p1").await["hold"], "wilmaCase");
    assert!(site.try_ctl("subject erase p1").await.unwrap_err().contains("wilmaCase"));
    site.ctl("subject release p1").await;
}

pub async fn user_agent_needs_the_same_permission_everywhere(site: &Site) {
    let records = "principals: [{id: reader}]\nroles: [{id: reader, permissions: [AuditView, GlobalRead]}]\n\
                   grants: [{principal: reader, role: reader}]";
    site.apply(records).await.unwrap();
    for (key, may) in [(site.key_of("reader").await, false), (site.cluster.key("admin"), true)] {
        let events = site.try_as(&key, "audit query --principal admin").await.unwrap().to_string();
        let file = site.file(&format!("admin-{may}.json"));
        site.try_as(&key, &format!("subject export admin --file {file}")).await.unwrap();
        for output in [events, std::fs::read_to_string(file).unwrap()] {
            assert_eq!(output.contains("\"127.0.0.1\""), may);
        }
        for field in ["user_agent", "ip_address"] {
            assert_eq!(site.try_as(&key, &format!("audit query --where {field}=1*")).await.is_ok(), may);
        }
    }
}
