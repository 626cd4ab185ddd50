//! What a tenant's login policy binds, and the types of providers, from feature level 11 on.

use only1mcp_domain::activity::Record;
use only1mcp_domain::audit::EventKind;
use only1mcp_domain::command::Command;
use only1mcp_domain::decide::{Action, CompiledPolicy, Context, Decision, Reason, Request};
use only1mcp_domain::ids::{NodeId, RecordId};
use only1mcp_domain::limits::*;
use only1mcp_domain::model::*;
use only1mcp_domain::model::{AnyRecord, LoginPolicy, Provider};
use only1mcp_domain::time::TimestampMs;

use crate::apply_world::*;
use crate::logins::*;
use crate::oracle_world::TestZones;

pub fn policy() -> LoginPolicy {
    LoginPolicy::new(tenant_id("acme"), RecordId::new("default").unwrap())
}

pub fn with(provider: Provider) -> World {
    let mut world = at_level(release_17::PEOPLE);
    world.must(put(provider));
    world
}

fn of_type(name: &str) -> Provider {
    let Provider { tenant, id, address, roles, .. } = provider();
    Provider { r#type: name.to_owned(), address, roles, ..Provider::new(tenant, id) }
}

pub fn pass_ms(world: &mut World, ms: u64) {
    world.now_ms += ms;
    world.submit(&node(1), Command::Tick { node: NodeId(1) }).outcome.unwrap();
}

/// Why the key's owner may not call a tool by it.
fn refusal(world: &World, compiled: &CompiledPolicy, key: &str) -> Option<Reason> {
    let ApiKey { id, tenant, principal, .. } = &world.state.api_keys[&key_id(key)].value;
    let context = Context {
        now: world.state.log_time,
        ip: None,
        mfa: false,
        project: None,
        server: None,
        zones: &TestZones,
        call: Default::default(),
    };
    let action = Action::Execute("files__read");
    match compiled.decide(&Request {
        caller_tenant: tenant,
        principal,
        key: Some(id),
        tenant,
        action,
        context,
    }) {
        Decision::Allow(_) => None,
        Decision::Deny(denial) => Some(denial.reason),
    }
}

#[test]
fn second_factor_binds_once_an_administrator_can_show_one() {
    let mut world = with(provider());
    let strict = put(LoginPolicy { mfa_roles: vec!["admin".to_owned()], ..policy() });
    let reported = world.refused(strict.clone()).to_string();
    assert!(
        reported.contains("no administrator who can work") && reported.contains("--waive-mfa"),
        "{reported}"
    );
    let mut by_waiver = world.clone();
    by_waiver.must(put(Grant { waive_mfa: true, ..grant("acme", "g", "bot", "admin") }));
    by_waiver.must(strict.clone());

    let mut two = login("l1", "ann", "k1", &[], false);
    two.key.login.as_mut().unwrap().second_factor = true;
    log_in(&mut world, two).unwrap();
    world.must(put_role("acme", "heir", &[], &["admin"]));
    world.must(put(grant("acme", "g", "bot", "heir")));
    let before = CompiledPolicy::build(&world.state);
    world.must(strict);
    let after = before.rebuild(&world.state, Some(&[tenant_id("acme")]));
    let lacks = Some(Reason::MfaRequired);
    assert_eq!(
        ["key-ann", "key-bot", "k1", "key-dev"].map(|key| refusal(&world, &after, key)),
        [lacks, lacks, None, None]
    );
    let shut = put(Provider { enabled: false, ..provider() });
    assert!(world.submit(&by_key("acme", "ann"), shut.clone()).outcome.is_err());
    world.must(shut);
}

/// ADMINISTRATOR_IDLE_MS, LOGIN_STEPS_MS
#[test]
fn logins_end_by_themselves_each_with_an_event() {
    for (person, waits, idle_ms, lasts_ms, reason) in [
        ("ann", false, 3_600_000, ADMINISTRATOR_IDLE_MS, "idle"),
        ("dev", false, 3_600_000, 3_600_000, "idle"),
        ("dev", false, 0, LOGIN_MS_DEFAULT, "expired"),
        ("dev", true, 0, LOGIN_STEPS_MS, "no_second_factor"),
    ] {
        let mut world = with(provider());
        world.must(put(LoginPolicy { idle_ms, mfa_methods: vec!["totp".to_owned()], ..policy() }));
        let mut new = login("l1", person, "k1", &["audit"], false);
        new.key.login.as_mut().unwrap().waits = waits;
        log_in(&mut world, new).unwrap();
        assert_eq!(world.last_event().kind == EventKind::LoginSuccess, !waits);
        pass_ms(&mut world, lasts_ms - 1);
        assert_eq!(renew(&mut world, "k1", 0, None).is_ok(), !waits, "and a renewal is no use");
        assert!(is_good(&world, "k1"));
        world.assert_mirrored();
        pass_ms(&mut world, 1);
        let reported = world.last_event();
        assert_eq!(
            (reported.kind, &*reported.reason, &*reported.actor.id),
            (EventKind::SessionExpired, reason, person)
        );
        assert!(!is_good(&world, "k1"));
        world.tick();
        world.assert_mirrored();
    }
}

#[test]
fn use_keeps_a_login() {
    let mut world = with(provider());
    log_in(&mut world, login("l1", "ann", "k1", &[], false)).unwrap();
    let incarnation = world.open(1);
    pass_ms(&mut world, ADMINISTRATOR_IDLE_MS - 1);
    let used = Record::KeyUsed { key: key_id("k1"), at: TimestampMs(world.now_ms) };
    world.submit(&node(1), Command::Activity(batch(1, incarnation, 1, vec![used]))).outcome.unwrap();
    pass_ms(&mut world, ADMINISTRATOR_IDLE_MS);
    assert!(is_good(&world, "k1"));
    pass_ms(&mut world, 1);
    assert!(!is_good(&world, "k1"));
}

#[test]
fn token_has_the_roles_of_its_own_scopes() {
    let mut world =
        with(Provider { issuer: provider().issuer, audience: "gateway".to_owned(), ..of_type("tokens") });
    let bearer = |id, scope, role, now_ms| {
        let mut new = login("l1", "agent", id, &[scope], id == "k1");
        new.key.login.as_mut().unwrap().roles = vec![role_id(role)];
        new.key.expires_at = Some(TimestampMs(now_ms + 1_000));
        new
    };
    log_in(&mut world, bearer("k1", "engineering", "developer", START_MS)).unwrap();
    log_in(&mut world, bearer("k2", "other", "viewer", START_MS)).unwrap();
    let compiled = CompiledPolicy::build(&world.state);
    assert_eq!(["k1", "k2"].map(|key| refusal(&world, &compiled, key)), [None, Some(Reason::NoPermission)]);
    for (ms, begins_anew) in [(999, false), (1, true)] {
        pass_ms(&mut world, ms);
        assert_eq!(
            log_in(&mut world, bearer("k2", "other", "viewer", START_MS + 1_000)).is_ok(),
            begins_anew
        );
    }
}

/// ACCESS_TOKEN_MS_MIN, ACCESS_TOKEN_MS_MAX, BACKUP_CODES_MAX, DOCUMENT_BYTES_MAX
#[test]
fn records_are_bounded_and_wait_for_their_level() {
    let records = |over: u8| -> [AnyRecord; 4] {
        [
            LoginPolicy { access_token_ms: ACCESS_TOKEN_MS_MIN - u64::from(over), ..policy() }.into(),
            LoginPolicy { access_token_ms: ACCESS_TOKEN_MS_MAX + u64::from(over), ..policy() }.into(),
            LoginPolicy { backup_codes: BACKUP_CODES_MAX + u32::from(over), ..policy() }.into(),
            Provider { metadata: "x".repeat(DOCUMENT_BYTES_MAX + usize::from(over)), ..of_type("saml") }
                .into(),
        ]
    };
    let (mut older, mut world) = (at_level(release_17::TOKENS), at_level(release_17::PEOPLE));
    for (good, bad) in records(0).into_iter().zip(records(1)) {
        assert!(older.refused(put(good.clone())).to_string().contains("feature level 11"));
        world.must(put(good));
        world.refused(put(bad));
    }
    older.refused(put_role("acme", "support", &["UserImpersonate"], &[]));
}

#[test]
fn wrong_fields_are_named() {
    let text = str::to_owned;
    let directory = || Provider {
        server: text("ldaps://ad.example:636"),
        search_base: text("dc=example"),
        search_filter: text("(uid={username})"),
        bind_password: text("hunter2"),
        ..of_type("ldap")
    };
    let mut world = with(directory());
    assert!(!format!("{:?}", world.last_event()).contains("hunter2"));
    for (record, reported) in [
        (AnyRecord::from(of_type("kerberos")), "type"),
        (Provider { preset: text("octa"), ..provider() }.into(), "preset"),
        (Provider { bind_dn: text("cn=x"), ..provider() }.into(), "means nothing for the type oidc"),
        (Provider { scim_principal: text("ann"), ..provider() }.into(), "no service account"),
        (Provider { metadata_url: text("http://sso.example/"), ..of_type("saml") }.into(), "https"),
        (Provider { server: text("ldaps://me:secret@ad.example"), ..directory() }.into(), "server"),
        (Provider { search_filter: text("(uid=*)"), ..directory() }.into(), "{username}"),
        (Provider { group_search_filter: text("(cn=*)"), ..directory() }.into(), "every group"),
        (LoginPolicy { colour: text("red}</style>"), ..policy() }.into(), "colour"),
        (LoginPolicy { mfa_methods: vec![text("mail")], ..policy() }.into(), "mfa_methods"),
        (world.state.credential(&tenant_id("acme"), &principal_id("dev")).into(), "by its person"),
    ] {
        let refused = world.refused(put(record)).to_string();
        assert!(refused.contains(reported), "{refused}");
    }
}

#[test]
fn revoked_login_of_tokens_is_not_forgotten() {
    let mut world =
        with(Provider { issuer: provider().issuer, audience: "gateway".to_owned(), ..of_type("tokens") });
    let bearer = |id| {
        let mut new = login("l1", "dev", id, &[], false);
        new.key.login.as_mut().unwrap().roles = vec![role_id("viewer")];
        new
    };
    log_in(&mut world, bearer("k1")).unwrap();
    world.must(Command::RevokeApiKey { tenant: tenant_id("acme"), key: key_id("k1") });
    pass_ms(&mut world, ASSERTION_MS_MAX);
    log_in(&mut world, bearer("k2")).unwrap();
    assert!(log_in(&mut world, bearer("k1")).is_err());
}

#[test]
fn whom_the_provider_refuses_loses_all_that_it_gave() {
    let mut world = with(provider());
    for id in ["k1", "k2"] {
        log_in(&mut world, login("l1", "eve", id, &["engineering"], id == "k1")).unwrap();
    }
    let refusal = Renewal {
        tenant: tenant_id("acme"),
        key: key_id("k1"),
        renewals: 0,
        groups: None,
        refused: true,
        provider_token: Vec::new(),
    };
    world.submit(&node(1), Command::RenewLogin(Box::new(refusal))).outcome.unwrap();
    assert!(!is_good(&world, "k1") && !is_good(&world, "k2") && roles(&world, "eve").is_empty());
}

#[test]
fn recovered_key_works_where_operators_needed_a_second_factor() {
    let (mut world, system) = (at_level(release_17::PEOPLE), tenant_id("system"));
    let pipeline = Principal { kind: PrincipalKind::Service, ..principal("system", "pipeline") };
    world.must(put(pipeline.clone()));
    world.must(put(key("system", "pipeline", "k1")));
    world.must(put(Grant { waive_mfa: true, ..grant("system", "g", "pipeline", "admin") }));
    world.must(put(LoginPolicy { tenant: system.clone(), mfa_roles: vec!["admin".to_owned()], ..policy() }));
    world.refused(put(Principal { enabled: false, ..pipeline }));
    world.submit(&local(), Command::RecoverAdmin { key: key("system", "root", "k2") }).outcome.unwrap();
    assert!(!world.state.is_asked_second_factor(&system, &principal_id("root")));
}
