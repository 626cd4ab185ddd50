//! What feature level 18 adds to records and commands, and that lower levels do not have it.

use only1mcp_domain::Rejection;
use only1mcp_domain::activity::{Record, Unauthenticated};
use only1mcp_domain::audit::FieldFilter;
use only1mcp_domain::command::{Command, RecordCommand};
use only1mcp_domain::ids::RecordId;
use only1mcp_domain::limits::{RELEASE_17, release_24};
use only1mcp_domain::model::*;
use only1mcp_domain::model::{AnyRecord, Provider, Sender, Sink, SinkType};
use only1mcp_domain::secret;
use only1mcp_domain::time::TimestampMs;

use crate::apply_world::*;
use crate::conditions::{hosts, within};
use crate::logins::at_level;
use crate::oracle_rule_records::{equals, on};
use crate::policy_bounds::{assert_refused, holders, refusal};

fn id(text: &str) -> RecordId {
    RecordId::new(text).unwrap()
}

fn passing(forward: &[&str], identity: &str) -> Upstream {
    let forward_headers = forward.iter().map(|name| (*name).to_owned()).collect();
    let handling = Handling { forward_headers, identity_header: identity.into(), ..Handling::default() };
    Upstream { handling, ..upstream("acme", "files") }
}

fn sink(kind: SinkType, url: &str) -> Sink {
    Sink { url: url.into(), ..Sink::new(tenant_id("acme"), id("s"), kind) }
}

#[test]
fn new_fields_need_level_18() {
    let conditions = [
        within("/a", "/srv"),
        hosts("/a", &["example.com"]),
        ArgumentCondition { elements: Some(Quantifier::Any), ..equals("/a/*", "x") },
        ArgumentCondition { if_absent: Some(IfAbsent::Match), ..equals("/a", "x") },
    ];
    let saml = Provider {
        r#type: "saml".into(),
        address: "https://mcp.acme.example".into(),
        metadata_url: "https://sso.acme.example/metadata".into(),
        ..Provider::new(tenant_id("acme"), id("sso"))
    };
    let lake = Sink {
        form: "parquet".into(),
        region: "eu-central-1".into(),
        account: "123456789012".into(),
        node_identity: true,
        roles: [("6003".into(), "arn:aws:iam::123456789012:role/lake".into())].into(),
        ..Sink { tenant: tenant_id("system"), ..sink(SinkType::S3, "s3://lake/ext/gateway") }
    };
    let others: [AnyRecord; 8] = [
        passing(&["X-Team"], "").into(),
        passing(&[], "X-Caller").into(),
        Provider { service_key: "k".repeat(4_000), ..saml.clone() }.into(),
        Provider { idp_initiated: true, ..saml }.into(),
        Sink { framing: "newline".into(), ..sink(SinkType::Syslog, "tls://logs:6514") }.into(),
        lake.clone().into(),
        Sink { external_id: "gateway".into(), ..lake }.into(),
        Sender {
            tenant: tenant_id("system"),
            id: id("mail"),
            url: "smtps://mail.example.com".into(),
            certificate_authority: String::new(),
            user: "mcp@example.com".into(),
            password: "secret".into(),
            from: "mcp@example.com".into(),
            token_url: "https://sso.example.com/token".into(),
            client_id: "gateway".into(),
            scope: String::new(),
        }
        .into(),
    ];
    let (before, now) = (at_level(RELEASE_17), at_level(release_24::INTEROP));
    for record in conditions.into_iter().flat_map(|one| holders(on([one]))).chain(others) {
        assert_refused(&before, record.clone(), "needs feature level 18");
        assert_eq!(refusal(&now, record), None);
    }
    let tickets = Sink { secret: "token".into(), ..sink(SinkType::ServiceNow, "https://acme.example") };
    for record in [
        Sink { header: "x-sn-apikey".into(), ..tickets.clone() },
        Sink { personal: "clear".into(), user: "gateway".into(), ..tickets },
    ] {
        assert_refused(&before, record.clone(), "means nothing");
        assert_eq!(refusal(&now, record), None);
    }
}

#[test]
fn invalid_conditions_are_refused() {
    let world = &at_level(release_24::INTEROP);
    for (condition, why) in [
        (within("/a", ""), "is not a directory"),
        (within("/a", "~/data"), "is not a directory"),
        (hosts("/a", &["https://example.com"]), "is not a host"),
        (ArgumentCondition { elements: Some(Quantifier::Any), ..equals("/a", "x") }, "needs `*`"),
        (
            ArgumentCondition { if_absent: Some(IfAbsent::Match), equals: None, ..equals("/a", "") },
            "has no test",
        ),
    ] {
        holders(on([condition])).into_iter().for_each(|record| assert_refused(world, record, why));
    }
}

#[test]
fn caller_headers_exclude_credentials_and_reserved_names() {
    let world = &at_level(release_24::INTEROP);
    for identity in ["Authorization", "X-Only1MCP-Identity"] {
        assert_eq!(refusal(world, passing(&["X-Team", "Accept-Language"], identity)), None);
    }
    for name in ["Authorization", "cookie", "X-API-Key"] {
        assert_refused(world, passing(&[name], ""), "never passed on");
    }
    for name in ["Host", "Content-Length", "Mcp-Session-Id", "Proxy-Authorization", "X-Only1MCP-Identity"] {
        assert_refused(world, passing(&[name], ""), "the gateway sets itself");
    }
    assert_refused(world, passing(&[], "Host"), "the gateway sets itself");
    assert_refused(world, passing(&["X_Team"], ""), "other characters");
    assert_refused(world, passing(&[""], ""), "is empty");
    assert_refused(world, passing(&["X-Caller"], "x-caller"), "identity_header");
    let headers = vec![HeaderSecret { name: "x-team".into(), value: "blue".into() }];
    assert_refused(world, Upstream { headers, ..passing(&["X-Team"], "") }, "forward_headers");
}

fn revoke(key: &str) -> Command {
    Command::RevokeApiKey { tenant: tenant_id("system"), key: key_id(key) }
}

#[test]
fn last_administrators_only_key_cannot_be_revoked() {
    let create = |key| Command::Record(RecordCommand::CreateApiKey(key));
    let mut world = at_level(release_24::INTEROP);
    assert_eq!(world.refused(revoke("key-root")), Rejection::LastAdministrator {});

    // Neither a key for some tools nor the key of somebody else can administer.
    world.must(create(ApiKey { tools: vec![glob("files__*")], ..key("system", "root", "key-tools") }));
    world.must(Command::Record(RecordCommand::CreatePrincipal(principal("system", "pat"))));
    world.must(create(key("system", "pat", "key-pat")));
    assert_eq!(world.refused(revoke("key-root")), Rejection::LastAdministrator {});
    world.must(revoke("key-tools"));
    world.must(Command::RevokeApiKey { tenant: tenant_id("acme"), key: key_id("key-ann") });

    world.clone().submit(&by_certificate("system", "root"), revoke("key-root")).outcome.unwrap();
    for other in [
        create(key("system", "root", "key-next")),
        Command::Record(RecordCommand::CreateGrant(grant("system", "g-pat", "pat", "admin"))),
    ] {
        let mut world = world.clone();
        world.must(other);
        world.must(revoke("key-root"));
    }
    at_level(RELEASE_17).must(revoke("key-root"));
}

#[test]
fn last_administrators_only_key_cannot_be_deleted() {
    use only1mcp_domain::command::{Changes, RecordChange, RecordWrite};
    let write = RecordWrite::Delete {
        kind: "api_key".into(),
        tenant: tenant_id("system"),
        name: "key-root".into(),
        if_revision: None,
    };
    let list = vec![RecordChange { write, signature: None }];
    let refused = at_level(release_24::INTEROP).refused(Command::Change(Changes {
        source: None,
        take_over: false,
        list,
    }));
    assert!(refused.to_string().contains("never deleted"), "{refused}");
}

#[test]
fn failed_logins_keep_four_causes_from_level_18() {
    let expected = [("cause", "a"), ("cause 2", "b"), ("cause 3", "c"), ("cause 4", "d")];
    for (level, expected) in [(RELEASE_17, &[][..]), (release_24::INTEROP, &expected)] {
        let mut world = at_level(level);
        let failed = Unauthenticated {
            provider: Some((tenant_id("acme"), id("sso"))),
            count: 5,
            sources: Vec::new(),
            causes: ["a", "b", "c", "d", "e"].map(String::from).into(),
            first_at: TimestampMs(START_MS),
            last_at: TimestampMs(START_MS),
        };
        let batch = batch(1, world.open(1), 1, vec![Record::Unauthenticated(failed)]);
        world.submit(&node(1), Command::Activity(batch)).outcome.unwrap();
        let event = world.last_event();
        let details = event.details.iter().map(|(name, value)| (name.as_str(), value.as_str()));
        assert_eq!(details.filter(|(name, _)| name.starts_with("cause")).collect::<Vec<_>>(), expected);
        assert_eq!((event.action.as_str(), event.tenant.as_str()), ("authenticate", "acme"));
    }
}

#[test]
fn via_filter_takes_a_bare_key_id() {
    let holds = |pattern: &str, via: &'static str| {
        FieldFilter::parse(&[("via".to_owned(), pattern.to_owned())].into(), &[])
            .unwrap()
            .holds(|_| via.into())
    };
    let via = "key:k0123456789abcdef";
    for pattern in [via, "k0123456789abcdef", "k01234567*", "node:1|k0123456789abcdef", "k*"] {
        assert!(holds(pattern, via), "{pattern}");
    }
    for pattern in ["k0123456789abcde0", "!k0123456789abcdef"] {
        assert!(!holds(pattern, via), "{pattern}");
    }
}

#[test]
fn pasted_keys_are_reduced_to_their_id() {
    let id = secret::key_id([0xab; 8]);
    let key = secret::format_key(&id, &[0xff; 32]);
    for pasted in [&key, &key[..30], &format!("Authorization: Bearer {key}\n"), id.as_str()] {
        assert_eq!(secret::without_secret(pasted), id.as_str());
    }
    assert_eq!(secret::without_secret("demo1_builds"), "demo1_builds");
}
