//! Incidents: what they refuse, their legal holds, their events and their end.

use only1mcp_domain::command::{Changes, Command, RecordChange, RecordCommand, RecordWrite};
use only1mcp_domain::ids::RecordId;
use only1mcp_domain::limits::*;
use only1mcp_domain::model::{Incident, Sink, SinkType};

use crate::apply_world::*;
use crate::limits::assert_maximum;
use crate::logins::{at_level, put};

fn incident(id: &str, holds: &[&str]) -> Incident {
    Incident {
        api_key: "key-dev".into(),
        legal_holds: holds.iter().map(|name| (*name).to_owned()).collect(),
        ..Incident::new(tenant_id("acme"), RecordId::new(id).unwrap(), START_MS)
    }
}

fn closed(id: &str, holds: &[&str]) -> Incident {
    Incident { closed_at_ms: START_MS, ..incident(id, holds) }
}

fn hold(id: &str, reason: &str) -> Command {
    Command::HoldSubject { tenant: tenant_id("acme"), principal: principal_id(id), hold: reason.into() }
}

fn hold_of(world: &World, id: &str) -> String {
    world.state.subjects[&(tenant_id("acme"), principal_id(id))].hold.clone()
}

fn delete(id: &str) -> Command {
    let write = RecordWrite::Delete {
        kind: "incident".into(),
        tenant: tenant_id("acme"),
        name: id.into(),
        if_revision: None,
    };
    let list = vec![RecordChange { write, signature: None }];
    Command::Change(Changes { source: None, take_over: false, list })
}

#[test]
fn incidents_wait_for_their_feature_level() {
    at_level(RELEASE_24 - 1).refused(put(incident("leak", &[])));
    at_level(RELEASE_24).must(put(incident("leak", &[])));
}

#[test]
fn invalid_incidents_are_refused() {
    let mut world = at_level(RELEASE_24);
    let valid = || incident("leak", &[]);
    for (invalid, problem) in [
        (Incident { api_key: String::new(), ..valid() }, "needs an api_key"),
        (Incident { api_key: "o1_k0123456789abcdef_secret".into(), ..valid() }, "without its secret"),
        (Incident { since_ms: 5, until_ms: 5, ..valid() }, "is not after since"),
        (Incident { aware_at_ms: 0, ..valid() }, "is missing"),
        (Incident { notified_at_ms: START_MS - 1, ..valid() }, "is before aware_at"),
        (Incident { sinks: vec!["jira".into()], ..valid() }, "jira"),
        (incident("leak", &["nobody"]), "nobody"),
    ] {
        let refusal = world.refused(put(invalid)).to_string();
        assert!(refusal.contains(problem), "{refusal} lacks {problem}");
    }
}

#[test]
fn open_incident_blocks_erasure_until_it_is_closed() {
    let mut world = at_level(RELEASE_24);
    let erase = || Command::EraseSubject { tenant: tenant_id("acme"), principal: principal_id("dev") };
    world.must(put(incident("leak", &["dev"])));
    let deadline = (START_MS + 72 * 3_600_000).to_string();
    let details = ["step", "deadline_ms", "holds_placed"].map(|name| world.last_event().detail(name));
    assert_eq!(details, [Some("open"), Some(deadline.as_str()), Some("1")]);
    assert_eq!(world.last_event().action, Incident::ACTION);
    assert!(world.refused(erase()).to_string().contains("legal hold: incident leak"));
    assert!(world.refused(hold("dev", "")).to_string().contains("open incident leak"));
    assert!(world.refused(delete("leak")).to_string().contains("close it first"));

    world.must(put(closed("leak", &["dev"])));
    let details = ["step", "holds_released"].map(|name| world.last_event().detail(name));
    assert_eq!(details, [Some("close"), Some("1")]);
    assert!(world.refused(put(incident("leak", &[]))).to_string().contains("open another incident"));
    world.must(erase());
    world.must(delete("leak"));
    world.assert_mirrored();
}

#[test]
fn incident_with_a_full_list_blocks_every_erasure() {
    let mut world = at_level(RELEASE_24);
    let erase = || Command::EraseSubject { tenant: tenant_id("acme"), principal: principal_id("dev") };
    let ids: Vec<String> = (0..INCIDENT_HOLDS_MAX).map(|n| format!("p{n}")).collect();
    for id in &ids {
        world.must(Command::Record(RecordCommand::CreatePrincipal(principal("acme", id))));
    }
    let ids: Vec<&str> = ids.iter().map(String::as_str).collect();
    world.must(put(incident("leak", &ids)));
    assert!(world.refused(erase()).to_string().contains("holds the whole tenant"));
    world.must(put(incident("leak", &ids[1..])));
    world.must(erase());
}

#[test]
fn closing_keeps_the_holds_of_others() {
    let mut world = at_level(RELEASE_24);
    world.must(hold("ann", "case 4711"));
    world.must(put(incident("first", &["ann", "dev", "bot"])));
    world.must(put(incident("second", &["dev"])));
    world.must(put(closed("first", &["ann", "dev", "bot"])));
    assert_eq!(["ann", "dev", "bot"].map(|id| hold_of(&world, id)), ["case 4711", "incident second", ""]);
    world.must(put(incident("second", &[])));
    assert_eq!(hold_of(&world, "dev"), "");
}

#[test]
fn only_closed_incidents_are_swept() {
    let mut world = at_level(RELEASE_24);
    world.must(put(incident("open", &[])));
    world.must(put(closed("closed", &[])));
    for (age_ms, left) in [(ENDED_RECORD_AGE_MS - 1, 2), (ENDED_RECORD_AGE_MS, 1)] {
        world.now_ms = START_MS + age_ms;
        world.tick();
        assert_eq!(world.state.plain.incidents.len(), left);
    }
}

#[test]
fn incident_ahead_ms_max() {
    let mut world = at_level(RELEASE_24);
    world.tick();
    assert_maximum(&world, usize::try_from(INCIDENT_AHEAD_MS_MAX).unwrap(), |ms| {
        put(Incident { aware_at_ms: START_MS + ms as u64, ..incident("leak", &[]) })
    });
}

#[test]
fn incident_holds_max() {
    // A closed incident may list principals that do not exist.
    assert_maximum(&at_level(RELEASE_24), INCIDENT_HOLDS_MAX, |count| {
        let legal_holds = (0..count).map(|n| format!("{n:0NAME_BYTES_MAX$}")).collect();
        put(Incident { legal_holds, ..closed("leak", &[]) })
    });
}

#[test]
fn incident_sinks_max() {
    let mut world = at_level(RELEASE_24);
    for n in 0..=INCIDENT_SINKS_MAX {
        let sink = Sink::new(tenant_id("acme"), RecordId::new(format!("s{n}")).unwrap(), SinkType::PagerDuty);
        world.must(put(Sink { secret: "key".into(), ..sink }));
    }
    assert_maximum(&world, INCIDENT_SINKS_MAX, |count| {
        put(Incident { sinks: (0..count).map(|n| format!("s{n}")).collect(), ..incident("leak", &[]) })
    });
}

#[test]
fn incident_that_fails_a_control_cannot_be_deleted() {
    let aware_at_ms = START_MS - Incident::NOTIFY_WITHIN_MS - 1;
    let late = Incident { aware_at_ms, resolution: "No risk".into(), ..closed("leak", &[]) };
    for (failed, problem) in [(late, "missed its deadline"), (closed("leak", &[]), "no resolution")] {
        let mut world = at_level(release_35::COST_BASIS);
        world.must(put(failed.clone()));
        assert!(world.refused(delete("leak")).to_string().contains(problem));
        let mut older = at_level(release_35::COST_BASIS - 1);
        older.must(put(failed));
        older.must(delete("leak"));
    }
}
