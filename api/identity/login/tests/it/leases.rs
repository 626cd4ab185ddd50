//! What a provider gave counts only while the provider confirms the person.

use std::sync::Arc;

use futures_util::future::{join, join_all};
use only1mcp_domain::command::{Command, RecordCommand};
use only1mcp_domain::decide::{Action, Context, Decision, Reason, Request};
use only1mcp_domain::ids::RecordId;
use only1mcp_domain::limits::{
    FEATURE_LEVEL_DEFAULTS, LEASE_CHECK_MS, LEASE_CLAIM_MS, LEASE_OUTAGE_MS, LEASE_UNCHECKED_MS,
    LEASE_WARNING_MS,
};
use only1mcp_domain::model::{
    Lease, LeaseStatus, LeaseStep, LeaseUpdate, Permission, Principal, Provider, Sender,
};
use only1mcp_domain::time::TimestampMs;
use only1mcp_login::{LoginPort as _, SendWarning};
use parking_lot::Mutex;
use serde_json::{Value, json};

use crate::idp::{NOW_S, Setup, changed, provider};
use crate::records::{grant, key, key_id, node, operator, put_role, put_upstream, tenant_id, upstream};
use crate::world::{World, logins};

type Access = [Result<(), Reason>; 2];

const WORKS: Access = [Ok(()), Ok(())];
const LAPSED: Access = [Err(Reason::LoginRequired), Ok(())];
const SUSPENDED: Access = [Err(Reason::LoginRequired); 2];

/// Ann has logged in. She has a role by her group, one by hand, and a key from an administrator.
pub struct Office {
    pub setup: Setup,
    refresh_token: String,
    mails: Arc<Mutex<Vec<String>>>,
    failed_at: Mutex<Option<TimestampMs>>,
}

impl Office {
    /// `tokens` changes the provider's token responses.
    pub async fn new(tokens: Value) -> Self {
        Self::in_world(World::at(NOW_S * 1_000), tokens).await
    }

    async fn in_world(world: World, tokens: Value) -> Self {
        let setup = Setup::in_world(world, provider()).await;
        setup.script().tokens = tokens;
        setup.script().claims = json!({"exp": 2 * NOW_S, "email_verified": true});
        let refresh_token = setup.succeeds().await;
        let (cluster, ann) = (&setup.world.cluster, setup.world.person().id);
        cluster.command(operator(), put_upstream(upstream("system", "files")));
        cluster.command(operator(), put_role("system", "exporter", &["AuditExport"], &[]));
        cluster.put(grant("system", "by-hand", ann.as_str(), "exporter"));
        let key = key("system", ann.as_str(), "anns");
        cluster.command(operator(), Command::Record(RecordCommand::CreateApiKey(key)));
        Self { setup, refresh_token, mails: Arc::default(), failed_at: Mutex::default() }
    }

    /// Lets time pass, and runs one round of the job. Returns the number of leases that were due.
    pub async fn after(&self, ms: u64) -> usize {
        self.setup.world.pass_ms(ms);
        let (cluster, mails) = (&self.setup.world.cluster, self.mails.clone());
        let send: SendWarning = Arc::new(move |warning| {
            mails.lock().push(format!("{}: {}", warning.to, warning.text));
            Box::pin(async { Ok(()) })
        });
        let stored = cluster.state().0.plain.providers.values().next().unwrap().value.clone();
        let mut failed_at = *self.failed_at.lock();
        let due =
            logins(cluster, self.setup.idp.clone()).leases().run_round(&stored, &mut failed_at, &send).await;
        *self.failed_at.lock() = failed_at;
        due
    }

    /// Whether Ann's key has the group's role, and the one that was granted by hand.
    pub fn access(&self) -> Access {
        let (cluster, system) = (&*self.setup.world.cluster, tenant_id("system"));
        let view = cluster.policy();
        let key = &view.state.api_keys[&key_id("anns")].value;
        [Action::Execute("files__read"), Action::Administer(&Permission::AuditExport)].map(|action| {
            let context = Context {
                now: view.now,
                ip: None,
                mfa: false,
                project: None,
                server: None,
                zones: cluster,
                call: Default::default(),
            };
            let (caller_tenant, tenant, principal) = (&system, &system, &key.principal);
            match view.policy.decide(&Request {
                caller_tenant,
                principal,
                key: Some(&key.id),
                tenant,
                action,
                context,
            }) {
                Decision::Allow(_) => Ok(()),
                Decision::Deny(denial) => Err(denial.reason),
            }
        })
    }

    fn lease(&self) -> Lease {
        self.setup.world.cluster.state().0.plain.leases.values().next().unwrap().value.clone()
    }

    fn events(&self) -> u64 {
        self.setup.world.cluster.state().0.chain.index.0
    }

    pub fn refuse(&self) {
        self.setup.script().respond("/token", 400, json!({"error": "invalid_grant"}));
    }
}

#[tokio::test]
async fn entitled_person_is_confirmed_without_an_event() {
    let office = Office::new(Value::Null).await;
    let events = office.events();
    assert_eq!(
        (office.after(LEASE_CHECK_MS - 1).await, office.after(1).await, office.after(1).await),
        (0, 1, 0)
    );
    assert_eq!(office.events(), events);
    assert_eq!(office.after(30 * LEASE_OUTAGE_MS).await, 1, "the cluster was down");
    assert_eq!(office.access(), WORKS);
}

#[tokio::test]
async fn mover_loses_the_groups_role() {
    let office = Office::new(Value::Null).await;
    office.setup.script().claims = json!({"exp": 2 * NOW_S, "groups": ["sales"]});
    office.after(LEASE_CHECK_MS).await;
    assert_eq!(office.access(), [Err(Reason::NoPermission), Ok(())]);
}

#[tokio::test]
async fn leaver_is_suspended_until_a_login() {
    let office = Office::new(Value::Null).await;
    office.refuse();
    office.after(LEASE_CHECK_MS).await;
    assert_eq!(office.access(), SUSPENDED);
    assert!(!office.lease().can_ask() && office.after(LEASE_CHECK_MS).await == 0);
    office.setup.script().responses.clear();
    office.setup.succeeds().await;
    assert_eq!(office.access(), WORKS);
    assert_eq!(office.setup.renew(&office.refresh_token).await, None, "the earlier login stays ended");
}

#[tokio::test]
async fn login_revives_no_revoked_key_and_no_disabled_person() {
    let office = Office::new(Value::Null).await;
    let world = &office.setup.world;
    world.cluster.put(Principal { enabled: false, ..world.person() });
    assert_eq!(office.after(LEASE_CHECK_MS).await, 0);
    office.setup.fails("disabled").await;
    world.cluster.put(Principal { enabled: true, ..world.person() });
    office.refuse();
    office.after(1).await;
    world
        .cluster
        .command(operator(), Command::RevokeApiKey { tenant: tenant_id("system"), key: key_id("anns") });
    office.setup.script().responses.clear();
    office.setup.succeeds().await;
    assert_eq!(office.access(), [Err(Reason::KeyRevoked); 2]);
}

#[tokio::test]
async fn outage_gets_a_day_and_its_end_revives() {
    for (status, error) in [(0, ""), (503, "temporarily_unavailable"), (401, "invalid_client")] {
        let office = Office::new(Value::Null).await;
        office.setup.script().respond("/token", status, json!({"error": error}));
        assert_eq!((office.after(LEASE_CHECK_MS).await, office.after(1_000).await), (1, 0), "retries wait");
        office.after(LEASE_OUTAGE_MS - LEASE_CHECK_MS - 1_001).await;
        assert_eq!((office.access(), office.lease().status), (WORKS, LeaseStatus::Ending));
        office.after(1).await;
        assert_eq!(office.access(), LAPSED);
        office.setup.script().responses.clear();
        office.after(60_000).await;
        assert_eq!(office.access(), WORKS);
    }
}

#[tokio::test]
async fn login_whose_groups_cannot_be_fetched_takes_no_role_and_extends_nothing() {
    let office = Office::new(Value::Null).await;
    office.setup.script().claims = json!({"exp": 2 * NOW_S, "groups": null});
    office.setup.script().respond("/userinfo", 503, "");
    office.setup.world.pass_ms(LEASE_OUTAGE_MS - 1);
    office.setup.succeeds().await;
    assert_eq!(office.access(), WORKS);
    office.after(1).await;
    assert_eq!(office.access(), LAPSED);
}

#[tokio::test]
async fn without_a_refresh_token_keys_get_eight_days_and_a_warning() {
    let office = Office::new(json!({"refresh_token": null})).await;
    office.setup.world.cluster.put(Sender {
        tenant: tenant_id("system"),
        id: RecordId::new(Sender::MAIL).unwrap(),
        url: "smtps://mail.example.com".to_owned(),
        certificate_authority: String::new(),
        user: String::new(),
        password: String::new(),
        from: "mcp@example.com".to_owned(),
        token_url: String::new(),
        client_id: String::new(),
        scope: String::new(),
    });
    assert_eq!(office.after(LEASE_UNCHECKED_MS - LEASE_WARNING_MS - 1).await, 0);
    let events = office.events();
    assert_eq!((office.after(1).await, office.after(LEASE_WARNING_MS - 1).await), (1, 0));
    assert_eq!((office.access(), office.events()), (WORKS, events + 1));
    let mails = office.mails.lock().clone();
    assert!(
        matches!(&*mails, [mail] if mail.starts_with("ann@example.com") && mail.contains("/account")),
        "{mails:?}"
    );
    office.after(1).await;
    assert_eq!(office.access(), LAPSED);
    office.setup.succeeds().await;
    assert_eq!(office.access(), WORKS);
}

#[tokio::test]
async fn token_that_is_known_to_have_expired_suspends_nobody() {
    for (lifetime_s, expected) in [(600, WORKS), (7_200, SUSPENDED)] {
        let office = Office::new(json!({"refresh_expires_in": lifetime_s})).await;
        office.refuse();
        office.after(LEASE_CHECK_MS).await;
        assert_eq!(office.access(), expected);
        office.after(LEASE_UNCHECKED_MS - LEASE_CHECK_MS).await;
        assert_eq!(office.access()[0], Err(Reason::LoginRequired));
    }
}

#[tokio::test]
async fn token_that_a_stopped_node_may_have_used_suspends_nobody() {
    let office = Office::new(Value::Null).await;
    let cluster = &office.setup.world.cluster;
    let fence = cluster.state().0.plain.leases.values().next().unwrap().revision;
    let Lease { tenant, provider, principal, .. } = office.lease();
    let (step, groups) = (LeaseStep::Claimed, Vec::new());
    let claim = LeaseUpdate { tenant, provider, principal, fence, step, groups, secrets: None };
    cluster.command(node(1), Command::UpdateLease(Box::new(claim)));
    office.refuse();
    assert_eq!((office.after(LEASE_CLAIM_MS - 1).await, office.after(1).await), (0, 1));
    assert_eq!((office.access(), office.lease().can_ask()), (WORKS, false));
}

#[tokio::test]
async fn jobs_and_clients_share_a_rotating_token() {
    let office = Office::new(Value::Null).await;
    office.setup.script().rotations = Some(0);
    let mut tokens = vec![office.setup.succeeds().await, office.setup.succeeds().await];
    for _ in 0..4 {
        office.setup.world.pass_ms(LEASE_CHECK_MS);
        let clients = join_all(tokens.iter().map(|token| office.setup.renew(token)));
        let (renewed, _) = join(clients, join(office.after(0), office.after(0))).await;
        tokens = renewed.into_iter().map(Option::unwrap).collect();
        assert_eq!((office.access(), office.lease().can_ask()), (WORKS, true));
    }
    assert!(office.setup.script().rotations >= Some(6));
}

#[tokio::test]
async fn token_survives_a_failure_after_its_rotation() {
    let office = Office::new(Value::Null).await;
    office.setup.script().rotations = Some(0);
    office.setup.succeeds().await;
    let claims = office.setup.script().claims.clone();
    office.setup.script().claims = changed(claims.clone(), &json!({"aud": "other"}));
    office.after(LEASE_CHECK_MS).await;
    assert!(office.lease().is_failing);
    office.setup.script().claims = claims;
    office.after(60_000).await;
    assert_eq!((office.access(), office.lease().is_failing), (WORKS, false));
}

#[tokio::test]
async fn token_goes_to_no_other_client_or_issuer() {
    let office = Office::new(Value::Null).await;
    let cluster = &office.setup.world.cluster;
    cluster.put(Provider { client_id: "next".to_owned(), ..provider() });
    assert_eq!((office.after(LEASE_CHECK_MS).await, office.access()), (0, WORKS));
    cluster.put(Provider { issuer: "https://other.example".to_owned(), ..provider() });
    assert!(cluster.state().0.plain.leases.is_empty());
}

#[tokio::test]
async fn upgrade_gives_a_full_period_and_takes_over_a_logins_token() {
    let world = World::at_level(NOW_S * 1_000, FEATURE_LEVEL_DEFAULTS - 1);
    let office = Office::in_world(world, Value::Null).await;
    let world = &office.setup.world;
    assert!(world.cluster.state().0.plain.leases.is_empty());
    world.pass_ms(LEASE_CHECK_MS);
    world.cluster.set_level(FEATURE_LEVEL_DEFAULTS);
    assert_eq!(office.lease().ends_at_ms, NOW_S * 1_000 + LEASE_CHECK_MS + LEASE_UNCHECKED_MS);
    office.setup.renew(&office.refresh_token).await.unwrap();
    office.refuse();
    office.after(LEASE_CHECK_MS).await;
    assert_eq!(office.access(), SUSPENDED);
}
