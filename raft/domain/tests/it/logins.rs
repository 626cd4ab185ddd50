//! Logins through identity providers, from feature level 10 on.

use only1mcp_domain::Rejection;
use only1mcp_domain::audit::EventKind;
use only1mcp_domain::command::{Changes, Command, RecordChange, RecordCommand, RecordWrite};
use only1mcp_domain::decide::{Action, CompiledPolicy, Context, Decision, Reason, Request};
use only1mcp_domain::ids::{PrincipalId, RecordId};
use only1mcp_domain::limits::*;
use only1mcp_domain::model::*;
use only1mcp_domain::model::{AnyRecord, Provider};
use only1mcp_domain::standing::CallerId;
use only1mcp_domain::time::TimestampMs;

use crate::apply_world::*;
use crate::oracle_world::TestZones;

pub fn provider() -> Provider {
    let text = str::to_owned;
    Provider {
        issuer: text("https://sso.acme.example"),
        client_id: text("gateway"),
        client_secret: text("secret"),
        scopes: vec![text("groups")],
        address: text("https://mcp.acme.example"),
        roles: [
            (text("engineering"), text("developer")),
            (text("audit"), text("auditor")),
            (text("*"), text("viewer")),
        ]
        .into(),
        ..Provider::new(tenant_id("acme"), RecordId::new("company").unwrap())
    }
}

pub fn put(record: impl Into<AnyRecord>) -> Command {
    let write = RecordWrite::Put { record: Box::new(record.into()), if_revision: None };
    Command::Change(Changes {
        source: None,
        take_over: false,
        list: vec![RecordChange { write, signature: None }],
    })
}

pub fn at_level(feature_level: u32) -> World {
    let mut world = World::with_acme();
    set_level(&mut world, feature_level);
    world
}

pub fn set_level(world: &mut World, feature_level: u32) {
    let settings = ClusterSettings { feature_level, ..ClusterSettings::new("test") };
    world.must(Command::SetSettings { settings, if_revision: None });
}

fn with_provider(provider: Provider) -> World {
    let mut world = at_level(release_17::TOKENS);
    world.must(put(provider));
    world
}

/// A login of `person` by its link `link`.
pub fn login(link: &str, person: &str, id: &str, groups: &[&str], created: bool) -> NewLogin {
    let login = Login {
        provider: provider().id,
        client: "Editor".to_owned(),
        second_factor: false,
        renewals: 0,
        renewed_at: TimestampMs(START_MS),
        provider_token: Vec::new(),
        waits: false,
        idle_ms: 0,
        roles: Vec::new(),
        agent: None,
    };
    let expires_at = Some(TimestampMs(START_MS + LOGIN_MS_DEFAULT));
    NewLogin {
        secrets: None,
        lacks_groups: false,
        link: RecordId::new(link).unwrap(),
        groups: groups.iter().map(|group| (*group).to_owned()).collect(),
        person: created.then(|| principal("acme", person)),
        key: ApiKey { login: Some(Box::new(login)), expires_at, ..key("acme", person, id) },
    }
}

pub fn log_in(world: &mut World, login: NewLogin) -> Result<(), Rejection> {
    world.submit(&node(1), Command::LogIn(Box::new(login))).outcome.map(drop)
}

pub fn renew(world: &mut World, id: &str, renewals: u64, groups: Option<&[&str]>) -> Result<(), Rejection> {
    let renewal = Renewal {
        refused: false,
        tenant: tenant_id("acme"),
        key: key_id(id),
        renewals,
        groups: groups.map(|groups| groups.iter().map(|group| (*group).to_owned()).collect()),
        provider_token: Vec::new(),
    };
    world.submit(&node(1), Command::RenewLogin(Box::new(renewal))).outcome.map(drop)
}

pub fn roles(world: &World, person: &str) -> Vec<String> {
    let (tenant, person) = (tenant_id("acme"), PrincipalId::new(person).unwrap());
    let grants = world.state.lookup.grants_of(&tenant, &person);
    let mut roles: Vec<String> =
        grants.map(|id| world.state.grants[&(tenant.clone(), id.clone())].value.role.to_string()).collect();
    roles.sort_unstable();
    roles
}

pub fn is_good(world: &World, id: &str) -> bool {
    world.state.api_keys.get(&key_id(id)).is_some_and(|key| key.value.check(world.state.log_time).is_ok())
}

#[test]
fn first_login_creates_the_person_and_groups_decide_on_roles() {
    let mut world = with_provider(provider());
    log_in(&mut world, login("l1", "eve", "k1", &["engineering"], true)).unwrap();
    assert_eq!(roles(&world, "eve"), ["developer", "viewer"]);
    let reported = world.last_event().clone();
    assert_eq!((reported.kind, reported.action.as_str()), (EventKind::LoginSuccess, "login.create"));
    assert!(
        reported.details.contains(&("roles_given".to_owned(), "developer viewer".to_owned())),
        "{reported:?}"
    );

    // A role that an administrator gave stays, and the one of a lost group goes.
    world.must(Command::Record(RecordCommand::CreateGrant(grant("acme", "by-hand", "eve", "admin"))));
    log_in(&mut world, login("l1", "eve", "k2", &[], false)).unwrap();
    assert_eq!(roles(&world, "eve"), ["admin", "viewer"]);
    renew(&mut world, "k2", 0, Some(&["engineering"])).unwrap();
    assert_eq!(roles(&world, "eve"), ["admin", "developer", "viewer"]);
    world.assert_mirrored();

    // The link goes with the person, so the next login is a first one again.
    let (tenant, eve) = (tenant_id("acme"), PrincipalId::new("eve").unwrap());
    let delete =
        RecordCommand::DeletePrincipal { tenant: tenant.clone(), principal: eve.clone(), if_revision: None };
    world.must(Command::Record(delete));
    assert_eq!(world.state.lookup.links_of(&tenant, &eve).count(), 0);
    assert!(!is_good(&world, "k2"));
    world.assert_mirrored();
}

#[test]
fn nobody_takes_the_place_of_somebody_else() {
    let mut world = with_provider(provider());
    log_in(&mut world, login("l1", "eve", "k1", &[], true)).unwrap();
    // Another link claims a person who has one, one that is no person, and one that does not exist.
    for taken in ["eve", "bot", "nobody"] {
        assert!(log_in(&mut world, login("l2", taken, "k2", &[], false)).is_err(), "{taken}");
    }
    assert_eq!(world.last_event().kind, EventKind::LoginFailure);
    assert!(
        log_in(&mut world, login("l2", "eve", "k2", &[], true)).is_err(),
        "an existing id is not created"
    );
    assert!(log_in(&mut world, login("l1", "dev", "k2", &[], false)).is_err(), "a link keeps its person");
    // `dev` was expected, and never came.
    log_in(&mut world, login("l2", "dev", "k2", &[], false)).unwrap();
    // Only nodes say who logged in.
    let forged = Command::LogIn(Box::new(login("l3", "ann", "k3", &[], false)));
    let refused = world.submit(&by_key("acme", "ann"), forged).outcome.unwrap_err();
    assert!(matches!(refused, Rejection::Forbidden { .. }), "{refused}");
    let key = login("l3", "ann", "k3", &[], false).key;
    let made = world.refused(Command::Record(RecordCommand::CreateApiKey(key)));
    assert!(made.to_string().contains("not made by an administrator"), "{made}");
}

#[test]
fn provider_decides_who_may_log_in() {
    let mut world = with_provider(Provider { known_people_only: true, ..provider() });
    assert!(log_in(&mut world, login("l1", "eve", "k1", &[], true)).is_err());
    log_in(&mut world, login("l1", "dev", "k1", &[], false)).unwrap();
    world.must(put(Provider { enabled: false, ..provider() }));
    assert!(log_in(&mut world, login("l1", "dev", "k2", &[], false)).is_err());
    assert!(renew(&mut world, "k1", 0, None).is_err());
    let (tenant, dev, key) = (tenant_id("acme"), PrincipalId::new("dev").unwrap(), key_id("k1"));
    let is_good = |world: &World| {
        let caller = CallerId { tenant: &tenant, principal: &dev, key: Some(&key) };
        let (state, now) = (&world.state, world.state.log_time);
        let compiled = CompiledPolicy::build(state).check_caller(caller, now);
        assert_eq!(state.check_caller(caller, now), compiled);
        compiled.is_ok()
    };
    assert!(!is_good(&world));
    world.must(put(provider()));
    assert!(is_good(&world));
    let dev = Principal { enabled: false, ..principal("acme", "dev") };
    world.must(Command::Record(RecordCommand::UpdatePrincipal { principal: dev, if_revision: None }));
    assert!(log_in(&mut world, login("l1", "dev", "k2", &[], false)).is_err());
    assert!(renew(&mut world, "k1", 0, None).is_err());
}

#[test]
fn refresh_token_counts_once_but_for_a_moment() {
    let mut world = with_provider(provider());
    log_in(&mut world, login("l1", "eve", "k1", &[], true)).unwrap();
    renew(&mut world, "k1", 0, None).unwrap();
    renew(&mut world, "k1", 1, None).unwrap();
    world.now_ms += RENEWAL_GRACE_MS;
    renew(&mut world, "k1", 1, None).unwrap();
    assert!(is_good(&world, "k1"), "the client did not get the answer");
    world.now_ms += 1;
    renew(&mut world, "k1", 1, None).unwrap();
    assert!(!is_good(&world, "k1"), "it was stolen");
    assert_eq!(world.last_event().kind, EventKind::SecurityAlert);

    // The first one is a code, which nobody sends twice.
    log_in(&mut world, login("l1", "eve", "k2", &[], false)).unwrap();
    renew(&mut world, "k2", 0, None).unwrap();
    renew(&mut world, "k2", 0, None).unwrap();
    assert!(!is_good(&world, "k2"));
    world.assert_mirrored();
}

#[test]
fn login_ends_when_its_client_is_not_used() {
    const IDLE_MS: u64 = 60_000;
    let mut world = with_provider(Provider { idle_ms: IDLE_MS, ..provider() });
    log_in(&mut world, login("l1", "eve", "k1", &[], true)).unwrap();
    world.now_ms += ACCESS_TOKEN_MS + IDLE_MS;
    renew(&mut world, "k1", 0, None).unwrap();
    world.now_ms += ACCESS_TOKEN_MS + IDLE_MS + 1;
    assert!(renew(&mut world, "k1", 1, None).unwrap_err().to_string().contains("not used for too long"));
    let too_long = Provider { idle_ms: LOGIN_MS_MAX + 1, ..provider() };
    assert!(world.refused(put(too_long)).to_string().contains("idle"));
    world.must(put(Provider { idle_ms: LOGIN_MS_MAX, ..provider() }));
}

#[test]
fn one_more_login_ends_the_oldest() {
    let mut world = with_provider(provider());
    log_in(&mut world, login("l1", "eve", "k0", &[], true)).unwrap();
    for number in 1..KEYS_PER_PRINCIPAL_MAX {
        world.now_ms += 1;
        log_in(&mut world, login("l1", "eve", &format!("k{number}"), &[], false)).unwrap();
    }
    assert!(is_good(&world, "k0"));
    world.must(Command::RevokeApiKey { tenant: tenant_id("acme"), key: key_id("k5") });
    assert_eq!(world.last_event().kind, EventKind::LogoutUser);
    log_in(&mut world, login("l1", "eve", "k5-again", &[], false)).unwrap();
    assert!(is_good(&world, "k0"), "there was room");
    log_in(&mut world, login("l1", "eve", "more", &[], false)).unwrap();
    assert!(!is_good(&world, "k0") && is_good(&world, "k1") && is_good(&world, "more"));
}

#[test]
fn second_factor_at_the_provider_meets_a_role_that_asks_for_one() {
    let mut world = with_provider(provider());
    for (id, second_factor, created) in [("weak", false, true), ("strong", true, false)] {
        let mut new = login("l1", "eve", id, &["audit"], created);
        new.key.login.as_mut().unwrap().second_factor = second_factor;
        log_in(&mut world, new).unwrap();
        let (tenant, eve, key) = (tenant_id("acme"), PrincipalId::new("eve").unwrap(), key_id(id));
        let decision = CompiledPolicy::build(&world.state).decide(&Request {
            caller_tenant: &tenant,
            principal: &eve,
            key: Some(&key),
            tenant: &tenant,
            action: Action::Administer(&Permission::AuditView),
            context: Context {
                now: world.state.log_time,
                ip: None,
                mfa: false,
                project: None,
                server: None,
                zones: &TestZones,
                call: Default::default(),
            },
        });
        match decision {
            Decision::Allow(_) => assert!(second_factor),
            Decision::Deny(denial) => {
                assert_eq!((second_factor, denial.reason), (false, Reason::MfaRequired))
            }
        }
    }
}

#[test]
fn unsafe_providers_are_refused() {
    let mut world = at_level(release_17::TOKENS);
    let text = str::to_owned;
    for (wrong, why) in [
        (
            Provider { issuer: text("http://sso.acme.example"), ..provider() },
            "issuer: is not an https address",
        ),
        (Provider { address: text("https://mcp.acme.example/mcp"), ..provider() }, "address: has a path"),
        (Provider { client_id: String::new(), ..provider() }, "client_id: is empty"),
        (Provider { roles: [(text("a"), text("none"))].into(), ..provider() }, "there is no role"),
        (Provider { mail_domains: vec![text("ACME")], ..provider() }, "mail_domains"),
        (Provider { scopes: vec![text("email groups")], ..provider() }, "list each scope by itself"),
        (Provider { session_ms: LOGIN_MS_MIN - 1, ..provider() }, "session"),
        (Provider { session_ms: LOGIN_MS_MAX + 1, ..provider() }, "session"),
    ] {
        let refused = world.refused(put(wrong)).to_string();
        assert!(refused.contains(why), "{refused}");
    }
    for session_ms in [LOGIN_MS_MIN, LOGIN_MS_MAX] {
        world.must(put(Provider { session_ms, ..provider() }));
    }
    let refused = world.submit(&by_key("acme", "dev"), put(provider())).outcome.unwrap_err();
    assert!(refused.to_string().contains("GlobalAdmin"), "{refused}");
    let mut older = at_level(release_17::TOKENS - 1);
    assert!(older.refused(put(provider())).to_string().contains("needs feature level 10"));
    assert!(log_in(&mut older, login("l1", "dev", "k1", &[], false)).is_err());
}

#[test]
fn providers_are_bounded() {
    let mut world = at_level(release_17::TOKENS);
    let one = |number| put(Provider { id: RecordId::new(format!("p{number}")).unwrap(), ..provider() });
    for number in 0..PROVIDERS_PER_TENANT_MAX {
        world.must(one(number));
    }
    let refused = world.refused(one(PROVIDERS_PER_TENANT_MAX));
    assert!(
        matches!(refused, Rejection::PartRefused { by, .. } if matches!(*by, Rejection::LimitReached { .. }))
    );
}
