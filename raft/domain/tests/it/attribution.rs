//! Who pays for a call, what attributions and spike alerts refuse, and how attributions end.

use only1mcp_domain::command::{Changes, Command, RecordChange, RecordCommand, RecordWrite};
use only1mcp_domain::cost::{CostOwner, Spender};
use only1mcp_domain::ids::{ProjectId, RecordId};
use only1mcp_domain::limits::*;
use only1mcp_domain::model::{
    Alert, AlertSource, ApiKey, Attribution, AttributionTarget, Budget, BudgetScope, Dimension, LoginPolicy,
    Tags, Tenant,
};
use only1mcp_domain::time::TimestampMs;

use crate::apply_world::*;
use crate::login_policy::policy;
use crate::logins::{at_level, put};

fn attribution(id: &str, cost_center: &str, team: &str) -> Attribution {
    Attribution {
        tenant: tenant_id("acme"),
        id: RecordId::new(id).unwrap(),
        cost_center: cost_center.to_owned(),
        team: team.to_owned(),
        cost_center_attribute: String::new(),
        team_attribute: String::new(),
        group: String::new(),
    }
}

fn from_attributes() -> Attribution {
    let (cost_center_attribute, team_attribute) = ("unit".to_owned(), "department".to_owned());
    Attribution { cost_center_attribute, team_attribute, ..attribution("tenant", "", "") }
}

/// Returns `COST CENTER/TEAM` for a call of `dev` in the project `apollo`.
fn owner(world: &World, home: &str, key: &str, unit: &str) -> String {
    let (home, dev, key) = (tenant_id(home), principal_id("dev"), key_id(key));
    let project = ProjectId::new("apollo").unwrap();
    let spender =
        Spender { tenant: &home, principal: &dev, project: Some(&project), key: Some(&key), groups: &[] };
    let attributes = Tags::from([("unit".into(), unit.into()), ("department".into(), "sales".into())]);
    let owner = CostOwner::of(&world.state, &tenant_id("acme"), spender, || Some(attributes));
    format!("{}/{}", owner.cost_center, owner.team)
}

fn ids(world: &World) -> Vec<&str> {
    world.state.plain.attributions.keys().map(|(_, id)| id.as_str()).collect()
}

#[test]
fn each_field_comes_from_the_most_specific_source_that_sets_it() {
    let mut world = at_level(release_24::ANALYTICS);
    world.must(put(Tenant { cost_center: "company".into(), ..tenant("acme") }));
    assert_eq!(
        owner(&world, "acme", "key-dev", "u1"),
        "company/",
        "attributes count only once they are named"
    );
    world.must(put(from_attributes()));
    let longest = "u".repeat(LABEL_BYTES_MAX);
    assert_eq!(owner(&world, "acme", "key-dev", &longest), format!("{longest}/sales"));
    assert_eq!(owner(&world, "acme", "key-dev", &(longest + "u")), "company/sales");
    for (record, expected) in [
        (attribution("principal/dev", "", "search"), "u1/search"),
        (attribution("principal/dev", "own", "search"), "own/search"),
        (attribution("project/apollo", "moon", ""), "moon/search"),
        (attribution("key/key-dev", "", "ci"), "moon/ci"),
        (attribution("key/key-dev", "build", "ci"), "build/ci"),
    ] {
        world.must(put(record));
        assert_eq!(owner(&world, "acme", "key-dev", "u1"), expected);
    }
    assert_eq!(
        owner(&world, "system", "key-dev", "u1"),
        "company/",
        "another tenant's caller with the same id"
    );
}

#[test]
fn attribution_follows_a_rotated_key_and_ends_with_its_key_or_principal() {
    let mut world = at_level(release_24::ANALYTICS);
    for id in ["key/key-dev", "principal/dev", "project/apollo"] {
        world.must(put(attribution(id, id, "")));
    }
    let (new, overlap_until) = (key("acme", "dev", "key-new"), TimestampMs(0));
    world.must(Command::RotateApiKey { old: key_id("key-dev"), new, overlap_until });
    assert_eq!(owner(&world, "acme", "key-new", ""), "key/key-dev/");
    world.now_ms += ENDED_RECORD_AGE_MS + 60_000;
    world.tick();
    assert_eq!(ids(&world), ["key/key-new", "principal/dev", "project/apollo"]);
    let (tenant, principal) = (tenant_id("acme"), principal_id("dev"));
    world.must(Command::Record(RecordCommand::DeletePrincipal { tenant, principal, if_revision: None }));
    assert_eq!(ids(&world), ["project/apollo"]);
    world.assert_mirrored();
}

#[test]
fn self_service_key_takes_the_attribution_of_the_key_that_created_it() {
    let mut world = at_level(release_24::CONSOLE);
    world.must(put(LoginPolicy { own_keys_max: 1, ..policy() }));
    world.must(put(attribution("key/key-dev", "build", "ci")));
    let expires_at = Some(TimestampMs(START_MS + OWN_KEY_MS_MIN));
    let own = ApiKey { self_service: Some(Box::default()), expires_at, ..key("acme", "dev", "own") };
    world.submit(&by_key("acme", "dev"), Command::Record(RecordCommand::CreateApiKey(own))).outcome.unwrap();
    assert_eq!(owner(&world, "acme", "own", ""), "build/ci");
    world.assert_mirrored();
}

/// Whether a holder of `permission` may make the change, while `apollo` is in `moon` and `gemini` in `earth`.
fn may(level: u32, permission: &str, budget: &Budget, command: Command) -> bool {
    let mut world = at_level(level);
    world.must(put_role("acme", "finance", &[permission], &[]));
    world.must(put(grant("acme", "g-finance", "dev", "finance")));
    world.must(put(attribution("project/apollo", "moon", "")));
    world.must(put(attribution("project/gemini", "earth", "")));
    world.must(put(budget.clone()));
    world.assert_mirrored();
    world.submit(&by_key("acme", "dev"), command).outcome.is_ok()
}

#[test]
fn cost_allocate_takes_no_call_out_of_a_hard_budget() {
    let whole = crate::ledger::budget("b", 10);
    let scope = BudgetScope { cost_center: Some("moon".into()), ..BudgetScope::default() };
    let moon = Budget { scope, ..whole.clone() };
    let each = Budget { per: Some(Dimension::CostCenter), ..whole.clone() };
    let soft = Budget { hard: false, ..each.clone() };
    let delete = |name: &str| {
        let write = RecordWrite::Delete {
            kind: "attribution".into(),
            tenant: tenant_id("acme"),
            name: name.into(),
            if_revision: None,
        };
        Command::Change(Changes {
            source: None,
            take_over: false,
            list: vec![RecordChange { write, signature: None }],
        })
    };
    for (command, under_moon, under_each) in [
        (put(attribution("project/apollo", "moon", "crew")), true, true),
        (put(attribution("key/key-dev", "", "crew")), true, true),
        (put(attribution("project/gemini", "mars", "")), true, false),
        (put(attribution("key/key-dev", "moon", "")), true, false),
        (delete("project/gemini"), true, false),
        (put(attribution("project/apollo", "mars", "")), false, false),
        (put(attribution("project/apollo", "", "crew")), false, false),
        (put(attribution("key/key-dev", "mars", "")), false, false),
        (delete("project/apollo"), false, false),
    ] {
        let level = release_35::COST_BASIS;
        for (budget, expected) in [(&whole, true), (&soft, true), (&moon, under_moon), (&each, under_each)] {
            assert_eq!(
                may(level, "CostAllocate", budget, command.clone()),
                expected,
                "{command:?} {budget:?}"
            );
            assert!(may(level, "CostBudgetSet", budget, command.clone()));
        }
        assert!(!may(level, "CostView", &whole, command.clone()));
        assert!(!may(level - 1, "CostAllocate", &whole, command));
    }
}

#[test]
fn ids_of_every_length_can_have_an_attribution() {
    let (mut world, acme) = (at_level(release_24::ANALYTICS), tenant_id("acme"));
    for bytes in [NAME_BYTES_MAX - 10, NAME_BYTES_MAX - 9, NAME_BYTES_MAX] {
        let name = "p".repeat(bytes);
        let id = AttributionTarget::Principal(&name).id().unwrap();
        assert_eq!(id.as_str().ends_with(&name), bytes == NAME_BYTES_MAX - 10);
        let (record, caller) = (attribution(id.as_str(), "", &bytes.to_string()), principal_id(&name));
        world.refused(put(record.clone()));
        world.must(Command::Record(RecordCommand::CreatePrincipal(principal("acme", &name))));
        world.must(put(record));
        let spender = Spender { tenant: &acme, principal: &caller, project: None, key: None, groups: &[] };
        assert_eq!(CostOwner::of(&world.state, &acme, spender, || None).team, bytes.to_string());
    }
    let principal = principal_id(&"p".repeat(NAME_BYTES_MAX));
    world.must(Command::Record(RecordCommand::DeletePrincipal {
        tenant: acme,
        principal,
        if_revision: None,
    }));
    assert_eq!(ids(&world).len(), 2);
    assert_eq!(AttributionTarget::Project(&"p".repeat(NAME_BYTES_MAX + 1)).id(), None);
}

#[test]
fn invalid_attributions_are_refused_with_the_reason() {
    let mut world = at_level(release_24::ANALYTICS);
    let longest = "x".repeat(LABEL_BYTES_MAX);
    world.must(put(attribution("project/p", &longest, &longest)));
    for (record, reason) in [
        (attribution("dev", "c", ""), "principal/ID"),
        (attribution("project/", "c", ""), "principal/ID"),
        (attribution("principal/nobody", "c", ""), "nobody"),
        (attribution("key/none", "c", ""), "none"),
        (Attribution { tenant: tenant_id("system"), ..attribution("key/key-dev", "c", "") }, "key-dev"),
        (attribution("project/p", "", ""), "must be set"),
        (attribution("project/p", "", &format!("{longest}x")), "at most"),
        (attribution("project/p", "a\nb", ""), "control"),
        (Attribution { team: "t".into(), ..from_attributes() }, "only names attributes"),
        (Attribution { id: RecordId::new("project/p").unwrap(), ..from_attributes() }, "only for"),
    ] {
        let refusal = world.refused(put(record)).to_string();
        assert!(refusal.contains(reason), "{refusal}");
    }
    let by_developer = world.submit(&by_key("acme", "dev"), put(attribution("principal/dev", "other", "")));
    assert!(by_developer.outcome.is_err());
}

#[test]
fn seeing_all_costs_is_enough_to_let_others_see_their_own() {
    for (held, may) in [("CostView", true), ("GlobalRead", true), ("ServerView", false)] {
        let mut world = at_level(release_24::ANALYTICS);
        world.must(put_role("acme", "manager", &["RoleAssign", held], &[]));
        world.must(Command::Record(RecordCommand::CreatePrincipal(principal("acme", "manager"))));
        world.must(Command::Record(RecordCommand::CreateGrant(grant("acme", "g-m", "manager", "manager"))));
        let role = put_role("acme", "own", &["CostViewOwn"], &[]);
        assert_eq!(world.submit(&by_certificate("acme", "manager"), role).outcome.is_ok(), may, "{held}");
    }
}

fn spike() -> Alert {
    Alert::new(tenant_id("acme"), RecordId::new("a").unwrap(), AlertSource::Spike)
}

#[test]
fn attributions_own_costs_and_spikes_wait_for_their_level() {
    for command in [put(from_attributes()), put_role("acme", "own", &["CostViewOwn"], &[]), put(spike())] {
        at_level(release_24::ANALYTICS - 1).refused(command.clone());
        at_level(release_24::ANALYTICS).must(command);
    }
}

#[test]
fn spike_alerts_name_dimensions_of_costs() {
    let mut world = at_level(release_24::ANALYTICS);
    let filter = [("team".to_owned(), "search|ads".to_owned())].into();
    let by_team = Alert { group_by: vec!["team".into()], filter, title: "{team}: {spent}".into(), ..spike() };
    world.must(put(Alert { threshold: 101, increase_min: "0.5".into(), ..by_team.clone() }));
    let of_events = Alert::new(tenant_id("acme"), RecordId::new("b").unwrap(), AlertSource::Events);
    for (alert, field) in [
        (Alert { threshold: 100, ..spike() }, "threshold"),
        (Alert { window_ms: 1, ..spike() }, "window"),
        (Alert { increase_min: "-1".into(), ..spike() }, "increase_min"),
        (Alert { increase_min: "ten".into(), ..spike() }, "increase_min"),
        (Alert { increase_min: "1".into(), ..of_events }, "increase_min"),
        (Alert { group_by: vec!["actor".into()], ..spike() }, "group_by"),
        (Alert { group_by: Vec::new(), ..by_team }, "filter"),
        (Alert { title: "{team}".into(), ..spike() }, "title"),
        (Alert { tenants: vec!["other".into()], ..spike() }, "tenants"),
    ] {
        let refusal = world.refused(put(alert)).to_string();
        assert!(refusal.contains(field), "{refusal}");
    }
}

#[test]
fn cost_allocate_reveals_no_attribute() {
    let (empty, budget) = (attribution("tenant", "", ""), crate::ledger::budget("b", 10));
    for named in [
        Attribution { team_attribute: "home".into(), ..empty.clone() },
        Attribution { cost_center_attribute: "home".into(), ..empty },
    ] {
        assert!(!may(release_35::COST_BASIS, "CostAllocate", &budget, put(named.clone())));
        assert!(may(release_35::COST_BASIS, "CostBudgetSet", &budget, put(named)));
    }
}
