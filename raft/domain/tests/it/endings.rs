//! What has ended stays ended, and a new person inherits nothing. Most tests also check that the level before keeps its
//! results, on which replicas of an older release depend.

use only1mcp_domain::command::Command;
use only1mcp_domain::ids::Digest;
use only1mcp_domain::limits::*;
use only1mcp_domain::model::*;
use only1mcp_domain::time::TimestampMs;

use crate::apply_world::*;
use crate::approvals::{self, by, delete, id};
use crate::logins::*;
use crate::scim::{company, eve, group, provision, user, with_eve};

/// Asserts that `leaks` holds only below the feature level.
#[track_caller]
fn assert_closed(world: &World, leaks: impl Fn(&mut World) -> bool) {
    assert_closed_from(release_35::AUTHORITY, world, leaks);
}

#[track_caller]
pub fn assert_closed_from(first: u32, world: &World, leaks: impl Fn(&mut World) -> bool) {
    for level in first - 1..=FEATURE_LEVEL_MAX {
        let mut world = world.clone();
        set_level(&mut world, level);
        assert_eq!(leaks(&mut world), level < first, "at level {level}");
        world.assert_mirrored();
    }
}

pub fn accepts(world: &mut World, command: Command) -> bool {
    world.submit(&operator(), command).outcome.is_ok()
}

/// Eve is an engineer by her login `k1`, and has the API key `k2`.
fn logged_in() -> World {
    let mut world = at_level(release_35::AUTHORITY - 1);
    world.must(put(company()));
    log_in(&mut world, login("l1", "eve", "k1", &["engineering"], true)).unwrap();
    world.must(put(key("acme", "eve", "k2")));
    world
}

fn passwords(enabled: bool) -> Command {
    let new = Provider::new(tenant_id("acme"), id("own"));
    put(Provider { r#type: "password".into(), address: provider().address, enabled, ..new })
}

fn invite(person: &str) -> Command {
    let invitation = Some((key_id("invitation"), Digest([7; 32])));
    let (tenant, principal) = (tenant_id("acme"), principal_id(person));
    Command::ResetCredential(Reset {
        tenant,
        principal,
        factors: false,
        invitation,
        address: String::new(),
        is_unseen: false,
    })
}

fn set_enabled(person: &str, enabled: bool) -> Command {
    put(Principal { enabled, ..principal("acme", person) })
}

fn ways_to_end_a_provider() -> [Command; 4] {
    [
        put(Provider { enabled: false, ..company() }),
        put(Provider { issuer: "https://other.example".into(), ..company() }),
        delete("provider", "company"),
        delete("link", "l1"),
    ]
}

#[test]
fn no_login_returns() {
    let status = |status| Command::SetTenantStatus { tenant: tenant_id("acme"), status, if_revision: None };
    let others = [
        (set_enabled("eve", false), set_enabled("eve", true)),
        (status(TenantStatus::Suspended), status(TenantStatus::Active)),
    ];
    for (off, on) in ways_to_end_a_provider().map(|off| (off, put(company()))).into_iter().chain(others) {
        assert_closed(&logged_in(), |world| {
            world.must(off.clone());
            world.must(on.clone());
            assert!(is_good(world, "k2"), "an administrator's key only pauses");
            is_good(world, "k1")
        });
    }
}

#[test]
fn roles_and_projects_of_a_login_end_with_their_provider() {
    let unmapped = put(Provider { roles: Default::default(), projects: Default::default(), ..company() });
    for off in ways_to_end_a_provider().into_iter().chain([unmapped]) {
        assert_closed(&logged_in(), |world| {
            world.must(off.clone());
            world.must(put(company()));
            !roles(world, "eve").is_empty() || eve(world).projects.iter().any(|one| one.as_str() == "rocket")
        });
    }
}

#[test]
fn role_that_loses_one_of_its_groups_lasts_only_if_a_login_confirms_it() {
    let remapped = put(Provider { roles: [("platform".into(), "developer".into())].into(), ..company() });
    let expiry = |world: &World| {
        let mut grants = world.state.grants.values().map(|record| &record.value);
        let found = grants.find(|one| (one.principal.as_str(), one.role.as_str()) == ("eve", "developer"));
        found.map(|grant| grant.expires_at)
    };
    let mut world = logged_in();
    assert_closed(&world, |world| {
        crate::login_policy::pass_ms(world, LOGIN_MS_DEFAULT);
        world.must(remapped.clone());
        expiry(world).is_some()
    });
    set_level(&mut world, release_35::AUTHORITY);
    world.must(remapped);
    assert_eq!(expiry(&world), Some(world.state.api_keys[&key_id("k1")].value.expires_at));
    log_in(&mut world, login("l1", "eve", "k3", &["platform"], false)).unwrap();
    assert_eq!(expiry(&world), Some(None));
}

#[test]
fn other_changes_of_a_provider_end_nothing() {
    let (mut world, mut changed) = (logged_in(), Provider { client_secret: "new".into(), ..company() });
    set_level(&mut world, release_35::AUTHORITY);
    changed.roles.remove("audit");
    world.must(put(changed));
    assert!(is_good(&world, "k1"));
    assert_eq!(roles(&world, "eve"), ["developer", "viewer"]);
}

#[test]
fn scim_gives_roles_only_while_it_can_take_them() {
    for off in
        [Provider { enabled: false, ..company() }, Provider { scim_principal: String::new(), ..company() }]
    {
        assert_closed(&with_eve(), |world| {
            world.must(put(off.clone()));
            let is_kept = !roles(world, "eve").is_empty() || !eve(world).projects.is_empty();
            world.must(put(company()));
            assert!(roles(world, "eve").contains(&"developer".to_owned()) && eve(world).projects.len() == 1);
            is_kept
        });
    }
}

#[test]
fn new_provider_reaches_no_old_credential() {
    assert_closed(&logged_in(), |world| {
        world.must(delete("provider", "company"));
        world.must(put(company()));
        let is_in =
            ["l1", "l2"].iter().any(|link| log_in(world, login(link, "eve", "k3", &[], false)).is_ok());
        // From feature level 37 a trusted provider adopts the person, which ends their credentials.
        assert!(is_in || world.state.feature_level() < FEATURE_LEVEL_DEFAULTS);
        is_in && (world.state.feature_level() < FEATURE_LEVEL_DEFAULTS || is_good(world, "k2"))
    });
}

#[test]
fn administrator_can_move_people_to_another_provider() {
    let mut world = logged_in();
    set_level(&mut world, release_35::AUTHORITY);
    let (mut renamed, staff) = (world.clone(), Provider { id: id("staff"), ..company() });
    renamed.must(put(staff.clone()));
    renamed.must(delete("provider", "company"));
    assert!(
        renamed.state.has_logged_in_at(&staff, &principal_id("eve")) && roles(&renamed, "eve").is_empty()
    );

    world.must(delete("provider", "company"));
    world.must(put(company()));
    world.must(delete("link", Link::ended_id(&principal_id("eve")).as_str()));
    log_in(&mut world, login("l2", "eve", "k3", &[], false)).unwrap();
}

fn tokens() -> Provider {
    let Provider { tenant, id, issuer, roles, .. } = provider();
    Provider { r#type: "tokens".into(), audience: "mcp".into(), issuer, roles, ..Provider::new(tenant, id) }
}

fn log_in_by_token(world: &mut World, scope: &str, is_first: bool) {
    let mut new = login("l1", "eve", "k1", &[scope], is_first);
    new.key.login.as_mut().unwrap().roles = vec![role_id("developer")];
    log_in(world, new).unwrap();
}

#[test]
fn external_tokens_start_a_new_login_after_a_pause() {
    let mut world = at_level(release_35::AUTHORITY);
    for is_first in [true, false] {
        world.must(put(tokens()));
        log_in_by_token(&mut world, "engineering", is_first);
        world.must(put(Provider { enabled: false, ..tokens() }));
        assert!(!is_good(&world, "k1"));
    }
}

#[test]
fn no_invitation_returns() {
    for off in [passwords(false), delete("provider", "own"), set_enabled("dev", false)] {
        assert_closed(&logged_in(), |world| {
            for command in
                [passwords(true), invite("dev"), off.clone(), passwords(true), set_enabled("dev", true)]
            {
                world.must(command);
            }
            world.state.credential(&tenant_id("acme"), &principal_id("dev")).is_invited(world.state.log_time)
        });
    }
}

#[test]
fn user_of_a_disabled_provider_gets_no_password() {
    assert_closed(&logged_in(), |world| {
        world.must(put(Provider { enabled: false, ..company() }));
        accepts(world, invite("eve"))
    });
}

#[test]
fn user_deleted_by_scim_keeps_nothing_and_never_returns() {
    assert_closed(&with_eve(), |world| {
        world.must(put(grant("acme", "direct", "eve", "admin")));
        world.must(put(crate::catalog::with_oauth(|_| {})));
        let connect = Command::KeepTokens(Box::new(TokenChange {
            tenant: tenant_id("acme"),
            principal: principal_id("eve"),
            upstream: upstream_id("up"),
            step: TokenStep::LoggedIn,
            revision: 0,
            secrets: None,
        }));
        world.submit(&node(1), connect.clone()).outcome.unwrap();
        provision(world, "eve", Provisioned::UserGone).unwrap();
        world.submit(&node(1), connect);
        !roles(world, "eve").is_empty()
            || !world.state.plain.upstream_logins.is_empty()
            || provision(world, "eve", user("eve", true)).is_ok()
    });
}

#[test]
fn newcomer_logs_in_under_the_account_name_of_a_deleted_user() {
    let mut world = with_eve();
    set_level(&mut world, release_35::AUTHORITY);
    provision(&mut world, "eve", Provisioned::UserGone).unwrap();
    assert!(log_in(&mut world, login("l1", "dev", "k2", &[], false)).is_err());
    provision(&mut world, "jim", user("jim", true)).unwrap();
    log_in(&mut world, login("l1", "jim", "k2", &[], false)).unwrap();
    assert_eq!(world.state.linked_person(&tenant_id("acme"), &id("l1")), Some(&principal_id("jim")));
}

#[test]
fn only_an_administrator_overrules_a_deactivation() {
    assert_closed(&with_eve(), |world| {
        world.must(put_role("acme", "desk", &["UserModify"], &["developer"]));
        world.must(put(grant("acme", "g", "dev", "desk")));
        provision(world, "eve", user("eve", false)).unwrap();
        let enable = put(Principal { enabled: true, ..eve(world).clone() });
        let by_desk = world.submit(&by("dev"), enable.clone()).outcome.is_ok();
        world.submit(&by("ann"), enable).outcome.unwrap();
        by_desk || !roles(world, "eve").is_empty()
    });
}

#[test]
fn key_from_a_help_desk_does_not_get_roles_that_return() {
    let mut world = with_eve();
    set_level(&mut world, release_35::AUTHORITY);
    world.must(put_role("acme", "desk", &["UserModify"], &[]));
    approvals::add_person(&mut world, "dana", Some("desk"));
    let mut inactive = world.clone();
    provision(&mut inactive, "eve", user("eve", false)).unwrap();
    world.must(put(Provider { enabled: false, ..company() }));
    for mut world in [world, inactive] {
        world.submit(&by("dana"), put(key("acme", "eve", "k2"))).outcome.unwrap();
        world.must(put(company()));
        provision(&mut world, "eve", user("eve", true)).unwrap();
        assert_eq!(world.state.api_keys[&key_id("k2")].value.withheld_grants().len(), 2);
    }
}

#[test]
fn adoption_ends_the_credentials_of_a_prepared_record() {
    for by_scim in [true, false] {
        let adopt = |world: &mut World, who: &str| {
            if by_scim {
                provision(world, who, user(who, true)).unwrap();
            } else {
                log_in(world, login("l2", who, "k3", &[], false)).unwrap();
            }
        };
        assert_closed(&logged_in(), |world| {
            let mut other = world.clone();
            adopt(&mut other, "ann");
            assert!(is_good(&other, "key-ann"), "an administrator gains nothing");
            adopt(world, "dev");
            assert!(
                roles(world, "dev").contains(&"developer".to_owned()) && (by_scim || is_good(world, "k3"))
            );
            is_good(world, "key-dev")
                || world.state.vacated_at(&tenant_id("acme"), &principal_id("dev")).is_none()
        });
    }
    let mut world = logged_in();
    set_level(&mut world, release_35::AUTHORITY);
    provision(&mut world, "eve", user("eve", true)).unwrap();
    assert!(is_good(&world, "k1") && is_good(&world, "k2"), "her login has proved who she is");
}

#[test]
fn id_is_not_reused_while_a_record_names_it() {
    let (acme, mut world) = (tenant_id("acme"), approvals::world());
    set_level(&mut world, release_35::AUTHORITY - 1);
    let service = |id: &str| put(Principal { kind: PrincipalKind::Service, ..principal("acme", id) });
    let sink = Sink::new(acme.clone(), id("chat"), SinkType::Slack);
    let schedule = Schedule::new(acme.clone(), id("costs"), ReportKind::CostReport, Frequency::Daily);
    let mapping = [("ops".into(), "mapped".into())].into();
    for command in ["reviewer", "reporter", "directory", "denied"].map(service).into_iter().chain([
        delete("grant", "g-boss"),
        put_role("acme", "mapped", &[], &[]),
        put(AccessReview::new(acme, id("autumn"), vec!["reviewer".into()])),
        put(Sink { secret: "https://chat.example/hook".into(), ..sink }),
        put(Schedule { sinks: vec!["chat".into()], run_as: "reporter".into(), ..schedule }),
        put(Provider { scim_principal: "directory".into(), roles: mapping, ..provider() }),
        deny("acme", "no", "*", DenySubject::Principal(principal_id("denied"))),
    ]) {
        world.must(command);
    }
    for (kind, name, referrer) in [
        ("principal", "eve", ("restriction", "careful")),
        ("principal", "bot", ("restriction", "careful")),
        ("principal", "reviewer", ("access_review", "autumn")),
        ("principal", "reporter", ("schedule", "costs")),
        ("principal", "directory", ("provider", "company")),
        ("principal", "denied", ("deny", "no")),
        ("role", "lead", ("restriction", "careful")),
        ("role", "mapped", ("provider", "company")),
    ] {
        assert_closed(&world, |world| {
            let create = if kind == "role" { put_role("acme", name, &[], &[]) } else { service(name) };
            world.must(delete(kind, name));
            let refusal = world.submit(&operator(), create.clone()).outcome.err();
            world.must(delete(referrer.0, referrer.1));
            world.must(create);
            !refusal.is_some_and(|why| why.to_string().contains(referrer.1))
        });
    }
}

#[test]
fn id_under_a_legal_hold_is_not_reused() {
    assert_closed(&logged_in(), |world| {
        world.must(Command::HoldSubject {
            tenant: tenant_id("acme"),
            principal: principal_id("dev"),
            hold: "case".into(),
        });
        world.must(delete("principal", "dev"));
        accepts(world, set_enabled("dev", true))
    });
}

#[test]
fn upgrade_ends_what_earlier_levels_kept() {
    for off in [put(Provider { enabled: false, ..company() }), delete("provider", "company")] {
        let mut world = logged_in();
        world.must(off);
        assert_closed(&world, |world| is_good(world, "k1") || !roles(world, "eve").is_empty());
    }
    let mut world = with_eve();
    world.must(put(grant("acme", "direct", "eve", "admin")));
    provision(&mut world, "eve", Provisioned::UserGone).unwrap();
    assert_closed(&world, |world| !roles(world, "eve").is_empty());

    let mut world = logged_in();
    for grant in world.state.grants.clone().values().filter(|grant| grant.value.is_from_group()) {
        world.must(put(Grant { created_by: "system/root".into(), ..grant.value.clone() }));
    }
    assert_closed(&world, |world| {
        log_in(world, login("l1", "eve", "k3", &[], false)).unwrap();
        roles(world, "eve") != ["viewer"]
    });
}

#[test]
fn tokens_log_in_again_after_log_time_has_returned() {
    let mut world = at_level(release_35::RECOVERY);
    world.must(put(tokens()));
    log_in_by_token(&mut world, "engineering", true);
    crate::login_policy::pass_ms(&mut world, 2 * LOGIN_MS_DEFAULT);
    crate::clock_redating::assert_corrected(&world, |world| {
        assert!(!is_good(world, "k1"));
        let mut new = login("l1", "eve", "k1", &["engineering"], false);
        new.key.login.as_mut().unwrap().roles = vec![role_id("developer")];
        log_in(world, new).is_ok() && is_good(world, "k1")
    });
}

#[test]
fn sessions_without_a_record_stay_ended() {
    let (acme, mut world) = (tenant_id("acme"), at_level(release_35::AUTHORITY));
    world.must(put(tokens()));
    log_in_by_token(&mut world, "engineering", true);
    let status = |status| Command::SetTenantStatus { tenant: acme.clone(), status, if_revision: None };
    for (off, on) in [
        (set_enabled("eve", false), set_enabled("eve", true)),
        (status(TenantStatus::Suspended), status(TenantStatus::Active)),
        (put(Provider { enabled: false, ..tokens() }), put(tokens())),
        (Command::RevokeApiKey { tenant: acme.clone(), key: key_id("k1") }, put(tokens())),
    ] {
        let returns = |world: &mut World| {
            world.must(on.clone());
            let has_ended = |ms| world.state.has_session_ended(&acme, &principal_id("eve"), TimestampMs(ms));
            assert!(!has_ended(world.now_ms + 1));
            !has_ended(START_MS)
        };
        assert_closed_from(release_35::DELEGATION, &world, |world| {
            world.must(off.clone());
            returns(world)
        });
        let mut before_upgrade = world.clone();
        before_upgrade.must(off);
        assert_closed_from(release_35::DELEGATION, &before_upgrade, returns);
    }
}

/// Each of the groups gives `developer` and, unless it is a scope of tokens, the project `rocket`.
fn mapping(provider: &Provider, groups: &[&str]) -> Command {
    let to = |target: &str| groups.iter().map(|group| ((*group).to_owned(), target.to_owned())).collect();
    let projects = if provider.protocol() == Protocol::Tokens { Default::default() } else { to("rocket") };
    put(Provider { roles: to("developer"), projects, ..provider.clone() })
}

/// Whether Eve has the role, and the project.
fn engineer(world: &World) -> [bool; 2] {
    [
        roles(world, "eve").iter().any(|one| one == "developer"),
        eve(world).projects.iter().any(|one| one.as_str() == "rocket"),
    ]
}

#[test]
fn unmapped_group_takes_roles_and_projects_from_its_members_only() {
    for (provider, by_token) in [(provider(), false), (tokens(), true)] {
        assert_closed_from(release_35::DELEGATION, &at_level(release_35::AUTHORITY), |world| {
            world.must(mapping(&provider, &["*", "a", "b", "c"]));
            if by_token {
                log_in_by_token(world, "a", true);
            } else {
                log_in(world, login("l1", "eve", "k1", &["c"], true)).unwrap();
                renew(world, "k1", 0, Some(&["a"])).unwrap();
            }
            for groups in [["*", "b"], ["a", "c"]] {
                world.must(mapping(&provider, &groups));
                assert!(engineer(world) == [true, !by_token] && is_good(world, "k1"));
            }
            world.must(mapping(&provider, &["c"]));
            let leaks = engineer(world) != [false; 2];
            if by_token && !leaks {
                log_in_by_token(world, "c", false);
                assert_eq!(engineer(world), [true, false]);
            }
            leaks
        });
    }
}

#[test]
fn login_from_before_the_upgrade_keeps_a_role_until_that_loses_a_group() {
    let mut world = logged_in();
    set_level(&mut world, release_35::DELEGATION);
    world.must(mapping(&company(), &["engineering", "platform"]));
    assert_eq!(engineer(&world), [true; 2]);
    world.must(mapping(&company(), &["engineering"]));
    assert_eq!(engineer(&world), [false; 2]);
    renew(&mut world, "k1", 0, Some(&["engineering"])).unwrap();
    assert_eq!(engineer(&world), [true; 2]);
}

#[test]
fn match_by_address_gives_nothing_until_a_login_confirms_it() {
    assert_closed_from(release_35::DELEGATION, &logged_in(), |world| {
        provision(world, "eve", user("eve", true)).unwrap();
        provision(world, "g1", group("engineering", &["eve"], &[])).unwrap();
        assert!(engineer(world) == [true; 2] && is_good(world, "k1") && is_good(world, "k2"));
        let mut removed = world.clone();
        provision(&mut removed, "g1", Provisioned::GroupGone).unwrap();
        assert_eq!(engineer(&removed), [false; 2]);

        renew(world, "k1", 0, Some(&[])).unwrap();
        let after_renewal = engineer(world);
        provision(world, "eve", user("eve", true)).unwrap();
        let leaks = [after_renewal, engineer(world)] != [[false; 2]; 2];
        log_in(world, login("l1", "eve", "k3", &[], false)).unwrap();
        assert!(engineer(world) == [true; 2] && is_good(world, "k2"));
        leaks
    });
}

#[test]
fn other_account_takes_a_matched_record_without_its_keys() {
    assert_closed_from(release_35::DELEGATION, &logged_in(), |world| {
        provision(world, "eve", user("eve", true)).unwrap();
        assert!(log_in(world, login("l2", "eve", "k3", &[], false)).is_err());
        world.must(delete("link", "l1"));
        log_in(world, login("l2", "eve", "k3", &[], false)).unwrap();
        is_good(world, "k2")
    });
}

#[test]
fn budget_does_not_pass_to_a_later_holder_of_the_id() {
    let scope = BudgetScope { principal: Some(principal_id("jim")), ..BudgetScope::default() };
    let budget = Budget { scope, ..crate::ledger::budget("own", 10) };
    assert_closed_from(release_35::DELEGATION, &logged_in(), |world| {
        for command in [put(budget.clone()), set_enabled("jim", true), delete("principal", "jim")] {
            world.must(command);
        }
        let leaks = accepts(world, set_enabled("jim", true));
        world.must(delete("budget", "own"));
        world.must(put(Budget { created_at: TimestampMs(world.now_ms + 1), ..budget.clone() }));
        world.must(set_enabled("jim", true));
        leaks
    });
}

#[test]
fn sessions_end_at_the_request_of_their_owner_or_an_administrator() {
    let end = |who| Command::EndSessions { tenant: tenant_id("acme"), principal: principal_id(who) };
    for caller in ["dev", "ann"] {
        assert_closed_from(release_35::SUCCESSION, &logged_in(), |world| {
            assert!(world.submit(&by("dev"), end("ann")).outcome.is_err() && !accepts(world, end("nobody")));
            world.submit(&by(caller), end("dev"));
            let has_ended = |who, ms| {
                world.state.has_session_ended(&tenant_id("acme"), &principal_id(who), TimestampMs(ms))
            };
            assert!(
                is_good(world, "key-dev")
                    && !has_ended("ann", START_MS)
                    && !has_ended("dev", world.now_ms + 1)
            );
            !has_ended("dev", START_MS)
        });
    }
}
