//! A stop is lifted only on purpose (P12), and an approval belongs to its rule and its requester.

use only1mcp_domain::command::{Actor, Changes, Command, RecordCommand};
use only1mcp_domain::decide::{Action, Reason};
use only1mcp_domain::ids::SourceId;
use only1mcp_domain::limits::*;
use only1mcp_domain::model::*;
use only1mcp_domain::time::DAY_MS;

use crate::apply_world::*;
use crate::approvals::{self, HOUR_MS, answer, by, delete, find, id, park, stands, take, through_node, yes};
use crate::endings::assert_closed_from;
use crate::escalation::{allowed, company, create, hours, on_approval, revoke_grant, role_for};
use crate::escalation_keys::{refusal, rotate, using};
use crate::login_policy::pass_ms;
use crate::logins::{at_level, is_good, log_in, login, provider, put, renew, roles, set_level};
use crate::scim::{self, eve, provision, user};

const LEVEL: u32 = FEATURE_LEVEL_DEFAULTS;
const READ: Action<'static> = Action::Execute("files__read");

pub fn set_enabled(world: &World, person: &str, enabled: bool) -> Command {
    let stored = world.state.principals.get(&(tenant_id("acme"), principal_id(person)));
    let old = stored.map_or_else(|| principal("acme", person), |old| old.value.clone());
    Command::Record(RecordCommand::UpdatePrincipal {
        principal: Principal { enabled, ..old },
        if_revision: None,
    })
}

fn with_pat() -> World {
    let mut world = at_level(LEVEL - 1);
    world.must(put(provider()));
    log_in(&mut world, login("l1", "pat", "k1", &["engineering"], true)).unwrap();
    world
}

fn developer_grant(world: &World, person: &str) -> String {
    let mut grants = world.state.grants.values().map(|record| &record.value);
    grants
        .find(|one| one.principal.as_str() == person && one.role.as_str() == "developer")
        .unwrap()
        .id
        .to_string()
}

fn is_developer(world: &World, person: &str) -> bool {
    roles(world, person).iter().any(|role| role == "developer")
}

#[test]
fn offboarded_person_returns_neither_by_a_login_nor_by_a_file_after_a_deletion() {
    let delete_pat = |world: &mut World| {
        world.must(set_enabled(world, "pat", false));
        world.must(delete("principal", "pat"));
    };
    assert_closed_from(LEVEL, &with_pat(), |world| {
        delete_pat(world);
        log_in(world, login("l1", "new", "k2", &["engineering"], true)).is_ok()
    });
    assert_closed_from(LEVEL, &with_pat(), |world| {
        delete_pat(world);
        world.must(put(principal("acme", "pat")));
        world.state.principals[&(tenant_id("acme"), principal_id("pat"))].value.enabled
    });
}

#[test]
fn deleting_the_stop_or_erasing_the_person_lifts_it() {
    let erase = Command::EraseSubject { tenant: tenant_id("acme"), principal: principal_id("pat") };
    for lift in [delete("stop", "principal/pat"), erase] {
        let mut world = with_pat();
        set_level(&mut world, LEVEL);
        world.must(set_enabled(&world, "pat", false));
        world.must(delete("principal", "pat"));
        let refused = log_in(&mut world, login("l1", "new", "k2", &[], true)).unwrap_err();
        assert!(refused.to_string().contains("ctl delete stop principal/pat --tenant acme"), "{refused}");
        assert!(world.submit(&by("dev"), lift.clone()).outcome.is_err());
        world.must(lift);
        assert!(world.state.plain.stops.is_empty());
        log_in(&mut world, login("l1", "new", "k2", &[], true)).unwrap();
    }
}

#[test]
fn directory_reverses_only_its_own_deactivation() {
    for offboarded_at in [0, 1] {
        assert_closed_from(LEVEL, &scim::with_eve(), |world| {
            for step in 0..2 {
                if step == offboarded_at {
                    world.must(set_enabled(world, "eve", false));
                }
                provision(world, "eve", user("eve", step == 1)).unwrap();
            }
            eve(world).enabled
        });
    }
    let mut world = scim::with_eve();
    set_level(&mut world, LEVEL);
    for is_active in [false, true] {
        provision(&mut world, "eve", user("eve", is_active)).unwrap();
        assert_eq!(eve(&world).enabled, is_active);
    }
}

#[test]
fn revoked_role_does_not_return_from_the_identity_provider() {
    assert_closed_from(LEVEL, &with_pat(), |world| {
        world.must(revoke_grant(&developer_grant(world, "pat")));
        renew(world, "k1", 0, Some(&["engineering"])).unwrap();
        is_developer(world, "pat")
    });
    assert_closed_from(LEVEL, &scim::with_eve(), |world| {
        world.must(revoke_grant(&developer_grant(world, "eve")));
        provision(world, "eve", user("eve", true)).unwrap();
        is_developer(world, "eve")
    });
}

#[test]
fn revoked_role_follows_the_account_to_a_new_principal() {
    assert_closed_from(LEVEL, &with_pat(), |world| {
        world.must(revoke_grant(&developer_grant(world, "pat")));
        world.must(delete("principal", "pat"));
        log_in(world, login("l1", "new", "k2", &["engineering"], true)).unwrap();
        log_in(world, login("l2", "pat", "k3", &["engineering"], true)).unwrap();
        is_developer(world, "new") || is_developer(world, "pat")
    });
    assert_closed_from(LEVEL, &scim::with_eve(), |world| {
        world.must(revoke_grant(&developer_grant(world, "eve")));
        provision(world, "eve", Provisioned::UserGone).unwrap();
        provision(world, "new", user("new", true)).unwrap();
        provision(world, "g1", scim::group("engineering", &["new"], &[])).unwrap();
        is_developer(world, "new")
    });
}

#[test]
fn offboarded_account_stays_out_when_its_provider_is_created_again() {
    assert_closed_from(LEVEL, &with_pat(), |world| {
        let provider = world.state.plain.providers.values().next().unwrap().value.clone();
        world.must(set_enabled(world, "pat", false));
        world.must(delete("provider", provider.id.as_str()));
        world.must(put(provider));
        log_in(world, login("l1", "new", "k2", &["engineering"], true)).is_ok()
    });
}

#[test]
fn revoking_a_direct_grant_leaves_the_role_of_a_group_and_pruning_leaves_no_stop() {
    let mut world = with_pat();
    set_level(&mut world, LEVEL);
    let direct = role_for("pat", "auditor");
    world.must(put(direct.clone()));
    world.must(revoke_grant("pat-auditor"));
    assert!(world.state.stop_of_grant(&direct).is_some());
    renew(&mut world, "k1", 0, Some(&["audit"])).unwrap();
    assert!(roles(&world, "pat").contains(&"auditor".to_owned()));
    let by_source = |command| match command {
        Command::Change(changes) => {
            Command::Change(Changes { source: SourceId::new("acme/repo").ok(), ..changes })
        }
        other => panic!("{other:?}"),
    };
    world.must(by_source(put(direct)));
    world.must(by_source(delete("grant", "pat-auditor")));
    assert!(world.state.plain.stops.is_empty());
}

#[test]
fn upstream_that_is_created_again_keeps_what_was_disabled() {
    let (tenant, files) = (tenant_id("acme"), upstream_id("files"));
    assert_closed_from(LEVEL, &at_level(LEVEL - 1), |world| {
        let (tenant, upstream) = (tenant.clone(), files.clone());
        world.must(Command::SetToolEnabled { tenant, upstream, tool: "wipe".to_owned(), enabled: false });
        world.must(delete("upstream", "files"));
        world.must(put_upstream(crate::apply_world::upstream("acme", "files")));
        assert!(world.state.plain.stops.is_empty());
        let new = &world.state.upstreams[&(tenant_id("acme"), files.clone())].value;
        assert!(new.enabled);
        new.disabled_tools.is_empty()
    });
}

#[test]
fn revocation_ends_all_successors_also_across_deleted_ones() {
    let mut world = company(LEVEL);
    let names: Vec<String> = (0..3 * KEYS_PER_PRINCIPAL_MAX).map(|number| format!("k{number}")).collect();
    world.must(create(key("acme", "noor", "k0")));
    for pair in names.windows(2) {
        pass_ms(&mut world, if pair[0] == "k0" { 100 * HOUR_MS } else { 2 * HOUR_MS });
        let (holder, command) = (using(&world, &pair[0]), rotate(&world, &pair[0], &pair[1], None));
        allowed(&mut world, &holder, command);
    }
    let [.., before, last] = names.as_slice() else { panic!() };
    assert_eq!(world.state.successors(&world.state.api_keys[&key_id(last)].value).count(), 0);
    assert!(is_good(&world, before) && !world.state.api_keys.contains_key(&key_id("k1")));
    world.must(Command::RevokeWithSuccessors { tenant: tenant_id("acme"), key: key_id("k0") });
    assert!(!is_good(&world, before) && !is_good(&world, last) && is_good(&world, "key-noor"));
    world.assert_mirrored();
}

#[test]
fn rotation_can_set_an_end_date_that_binds_later_successors() {
    assert_closed_from(LEVEL, &company(LEVEL - 1), |world| {
        let Command::RotateApiKey { old, new, overlap_until } = rotate(world, "key-noor", "k1", hours(4))
        else {
            panic!()
        };
        let terms = KeyTerms { renewable_until: hours(4), ..KeyTerms::default() }.boxed();
        world.must(Command::RotateApiKey { old, new: ApiKey { terms, ..new }, overlap_until });
        pass_ms(world, 2 * HOUR_MS);
        world.submit(&using(world, "k1"), rotate(world, "k1", "k2", hours(6))).outcome.is_ok()
    });
}

#[test]
fn revoked_key_stays_known_for_as_long_as_it_would_have_worked() {
    let mut world = at_level(LEVEL - 1);
    world.must(create(ApiKey { expires_at: hours(24 * 100), ..key("acme", "dev", "dated") }));
    for name in ["key-dev", "dated"] {
        world.must(Command::RevokeApiKey { tenant: tenant_id("acme"), key: key_id(name) });
    }
    let known_after = |world: &mut World, days: u64| {
        pass_ms(world, days * DAY_MS);
        let until = world.state.log_time;
        world.must(Command::AdjustClock(ClockAdjustment::Confirm { until }));
        ["key-dev", "dated"].map(|name| world.state.api_keys.contains_key(&key_id(name)))
    };
    assert_eq!(known_after(&mut world.clone(), 60), [false, false]);
    set_level(&mut world, LEVEL);
    assert_eq!(known_after(&mut world, 60), [true, true]);
    assert_eq!(known_after(&mut world, 80), [true, false]);
    world.assert_mirrored();
}

/// The call with the digest 4 is refused, and another has a standing approval.
fn with_refusal_and_standing_approval(world: &mut World) {
    park(world, "dev", "bad", 4).unwrap();
    park(world, "dev", "good", 5).unwrap();
    take(world, &by("boss"), "bad", answer(false, "no", 0, None)).unwrap();
    take(world, &by("boss"), "good", answer(true, "fine", HOUR_MS, None)).unwrap();
}

#[test]
fn refused_call_stays_refused_until_its_request_ends() {
    let changed = put(ToolRestriction { description: "new".to_owned(), ..approvals::rule() });
    for change in [None, Some(changed), Some(delete("restriction", "careful"))] {
        assert_closed_from(LEVEL, &approvals::world(), |world| {
            with_refusal_and_standing_approval(world);
            change.iter().for_each(|change| drop(world.must(change.clone())));
            stands(world, &[], |_| ())
        });
    }
    let mut world = approvals::world();
    set_level(&mut world, LEVEL);
    with_refusal_and_standing_approval(&mut world);
    take(&mut world, &by("boss"), "bad", ApprovalStep::End).unwrap();
    assert!(stands(&mut world, &[], |_| ()));
}

#[test]
fn standing_approval_ends_with_its_rule() {
    assert_closed_from(LEVEL, &approvals::world(), |world| {
        with_refusal_and_standing_approval(world);
        let approves = Some(StandingApproval { rule: rule_id("careful"), tools: glob("files__*") });
        world.must(put(Grant { approves, expires_at: hours(9), ..role_for("dev", "viewer") }));
        world.must(delete("restriction", "careful"));
        world.must(put(approvals::rule()));
        world.state.grants.values().any(|grant| grant.value.approves.is_some())
    });
}

/// `dana` has issued the key `seen` to `noor`, and `lena` approves requests for `files__read`.
fn with_offer() -> World {
    let mut world = company(LEVEL - 1);
    allowed(&mut world, &by("dana"), create(key("acme", "noor", "seen")));
    allowed(&mut world, &by("dana"), create(key("acme", "noor", "other")));
    world.must(put(AccessOffer { tools: vec![glob("files__*")], ..on_approval("payroll", &["lead"]) }));
    world
}

fn approve_tool(world: &mut World, key: &str) {
    let wanted = ApprovalSubject::Tool("files__read".to_owned());
    let step = ApprovalStep::Ask { wanted, for_ms: HOUR_MS, reason: "incident".to_owned() };
    take(world, &using(world, key), "a1", step).unwrap();
    take(world, &by("lena"), "a1", yes()).unwrap();
    assert_eq!(refusal(world, key, READ), None);
}

#[test]
fn approved_tool_reaches_no_issued_key_but_the_one_that_asked() {
    for requester in ["key-noor", "other"] {
        assert_closed_from(LEVEL, &with_offer(), |world| {
            approve_tool(world, requester);
            refusal(world, "seen", READ).is_none()
        });
    }
}

#[test]
fn approved_access_outlasts_an_edit_of_its_offer_and_ends_with_the_offer() {
    assert_closed_from(LEVEL, &with_offer(), |world| {
        approve_tool(world, "key-noor");
        let offer = world.state.plain.access_offers[&(tenant_id("acme"), id("request"))].value.clone();
        world.must(put(AccessOffer { description: "new".to_owned(), ..offer }));
        assert_eq!(refusal(world, "key-noor", READ), None);
        world.must(delete("access_offer", "request"));
        refusal(world, "key-noor", READ).is_none()
    });
}

#[test]
fn approved_call_reaches_no_key_that_somebody_else_has_issued() {
    let mut world = company(LEVEL - 1);
    for person in ["dana", "noor"] {
        world.must(put(role_for(person, "payroll")));
    }
    allowed(&mut world, &by("dana"), create(key("acme", "noor", "before")));
    world.must(put(ToolRestriction { approvers: Approvers::default(), ..approvals::rule() }));
    assert_closed_from(LEVEL, &world, |world| {
        park(world, "noor", "once", 4).unwrap();
        take(world, &by("lena"), "once", yes()).unwrap();
        world.state.is_about(find(world, "once").unwrap(), (None, Some(&key_id("before"))))
    });
    set_level(&mut world, LEVEL);
    park(&mut world, "noor", "standing", 4).unwrap();
    let issued = Actor { key: Some(key_id("before")), ..through_node("noor") };
    let step = |secrets| ApprovalStep::Park {
        item: "files__read".to_owned(),
        digest: only1mcp_domain::ids::Digest([4; 32]),
        rule: rule_id("careful"),
        secrets,
        agent: None,
    };
    take(&mut world, &issued, "own", step(Confidential::default())).unwrap();
    take(&mut world, &by("lena"), "standing", answer(true, "fine", HOUR_MS, None)).unwrap();
    allowed(&mut world, &by("dana"), create(key("acme", "noor", "after")));
    let refusals = ["key-noor", "before", "after"].map(|key| refusal(&world, key, READ));
    assert_eq!(refusals, [None, Some(Reason::ApprovalRequired), Some(Reason::ApprovalRequired)]);
}
