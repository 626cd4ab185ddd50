//! Adds to the fixture the logins and credentials of feature levels 10 and 11.

use only1mcp_domain::command::{Changes, Command, RecordChange, RecordCommand, RecordWrite, Via};
use only1mcp_domain::ids::{ApiKeyId, Digest, NodeId, PrincipalId, RecordId, TenantId};
use only1mcp_domain::model::{
    AnyRecord, ApiKey, AuthStep, Confidential, Counter, Glob, Login, LoginPolicy, Method, NewLogin,
    Principal, PrincipalKind, Proof, Provider, Provision, Provisioned, Renewal, Reset, RunAs, Sender,
    StoredSecrets, TokenRule,
};
use only1mcp_domain::time::TimestampMs;

use crate::world::{START_MS, World, soon};

/// Adds what feature level 10 introduced: keys that tokens prove, and logins through an identity provider.
pub async fn add_tokens(world: &mut World) {
    let rule = TokenRule {
        issuer: "https://tokens.example.com".to_owned(),
        audience: "https://mcp.example.com".to_owned(),
        claims: [("sub".to_owned(), Glob::new("repo:acme/app:*").unwrap())].into(),
        jwks: String::new(),
    };
    let key = ApiKey {
        id: ApiKeyId::new("key-builds").unwrap(),
        tenant: TenantId::system(),
        principal: PrincipalId::new("person-1").unwrap(),
        mac: Digest([0x7a; 32]),
        label: "builds".to_owned(),
        created_at: TimestampMs(START_MS),
        expires_at: None,
        revoked_at: None,
        projects: Vec::new(),
        tools: Vec::new(),
        last_used_at: None,
        rotated_from: None,
        token: Some(Box::new(rule)),
        login: None,
        run_as: None,
        self_service: None,
        terms: None,
    };
    let create_key = Command::Record(RecordCommand::CreateApiKey(key.clone()));
    let text = str::to_owned;
    let provider = Provider {
        title: text("Company"),
        issuer: text("https://sso.example.com"),
        client_id: text("gateway"),
        client_secret: text("secret"),
        scopes: vec![text("groups")],
        address: text("https://mcp.example.com"),
        roles: [(text("engineering"), text("developer"))].into(),
        mail_domains: vec![text("example.com")],
        known_people_only: true,
        ..Provider::new(TenantId::system(), RecordId::new("company").unwrap())
    };
    let login = Login {
        provider: provider.id.clone(),
        client: text("Editor"),
        second_factor: true,
        renewals: 0,
        renewed_at: TimestampMs(START_MS),
        provider_token: b"sealed".to_vec(),
        waits: false,
        idle_ms: 0,
        roles: Vec::new(),
        agent: None,
    };
    let write = RecordWrite::Put { record: Box::new(provider.into()), if_revision: None };
    let list = vec![RecordChange { write, signature: None }];
    world.command(1, Command::Change(Changes { source: None, take_over: false, list }), Via::ApiKey).await;
    let id = ApiKeyId::new("key-login").unwrap();
    let key = ApiKey { id: id.clone(), token: None, login: Some(Box::new(login)), ..key };
    let link = RecordId::new("a1").unwrap();
    let login = NewLogin {
        link,
        groups: vec![text("engineering")],
        person: None,
        key,
        secrets: None,
        lacks_groups: false,
    };
    let renewal = Renewal {
        refused: false,
        tenant: TenantId::system(),
        key: id.clone(),
        renewals: 0,
        groups: Some(Vec::new()),
        provider_token: Vec::new(),
    };
    for command in [Command::LogIn(Box::new(login)), Command::RenewLogin(Box::new(renewal))] {
        world.command(1, command, Via::Node(NodeId(1))).await;
    }
    // The first login revokes earlier keys.
    world.command(1, create_key, Via::ApiKey).await;
    let state = world.handle(1).state();
    let login = state.api_keys[&id].value.login.clone();
    assert_eq!((login.map(|login| login.renewals), state.plain.links.len()), (Some(1), 1));
}

/// Adds what feature level 11 introduced: credentials, SCIM, run-as, and the records that they need.
pub async fn add_people(world: &mut World) {
    let (text, id) = (str::to_owned, |id: &str| RecordId::new(id).unwrap());
    let (tenant, person) = (TenantId::system(), PrincipalId::new("person-2").unwrap());
    let state = world.handle(1).state();
    let operator = state.api_keys.values().find(|key| key.value.has_secret()).unwrap().value.clone();
    let root = state.principals[&(tenant.clone(), operator.principal.clone())].value.clone();
    let directory = Principal {
        id: PrincipalId::new("directory").unwrap(),
        kind: PrincipalKind::Service,
        personal: None,
        ..root
    };
    let records: [AnyRecord; 4] = [
        directory.clone().into(),
        Provider {
            r#type: text("password"),
            address: text("https://mcp.example.com"),
            scim_principal: text("directory"),
            roles: [(text("engineering"), text("developer"))].into(),
            ..Provider::new(tenant.clone(), id("own"))
        }
        .into(),
        LoginPolicy { mfa_roles: vec![text("developer")], ..LoginPolicy::new(tenant.clone(), id("default")) }
            .into(),
        Sender {
            tenant: tenant.clone(),
            id: id("mail"),
            url: text("smtps://mail.example.com"),
            certificate_authority: String::new(),
            user: text("gateway"),
            password: text("secret"),
            from: text("mcp@example.com"),
            token_url: String::new(),
            client_id: String::new(),
            scope: String::new(),
        }
        .into(),
    ];
    let put = |record| RecordChange {
        write: RecordWrite::Put { record: Box::new(record), if_revision: None },
        signature: None,
    };
    let provision = |name: &str, what| {
        Command::Provision(Box::new(Provision {
            tenant: tenant.clone(),
            provider: id("own"),
            id: id(name),
            revision: 0,
            what,
        }))
    };
    let record = Box::new(state.principals[&(tenant.clone(), person.clone())].value.clone());
    let invitation = Some((ApiKeyId::new("invitation").unwrap(), Digest([0x11; 32])));
    let run_as = ApiKey {
        id: ApiKeyId::new("key-run-as").unwrap(),
        principal: person.clone(),
        created_at: state.log_time,
        expires_at: Some(state.log_time.plus_ms(3_600_000)),
        run_as: Some(Box::new(RunAs {
            tenant: tenant.clone(),
            principal: operator.principal.clone(),
            reason: text("support"),
        })),
        ..operator
    };
    for command in [
        Command::Change(Changes { source: None, take_over: false, list: records.map(put).into() }),
        provision(
            "person-2",
            Provisioned::User {
                person: record,
                profile: Confidential::new(text("{}")),
                names: vec![text("a1")],
            },
        ),
        provision(
            "g1",
            Provisioned::Group {
                name: text("engineering"),
                external_id: text("7"),
                joined: vec![person.clone()],
                left: Vec::new(),
            },
        ),
        Command::ResetCredential(Reset {
            tenant: tenant.clone(),
            principal: person.clone(),
            factors: true,
            invitation,
            address: String::new(),
            is_unseen: false,
        }),
        Command::Record(RecordCommand::CreateApiKey(run_as)),
    ] {
        let mut entry = world.entry(command, Via::ApiKey);
        if matches!(entry.command, Command::Provision(_)) {
            (entry.actor.principal, entry.actor.key, entry.actor.via) =
                (directory.id.clone(), None, Via::ClientCertificate);
        }
        world.handle(1).propose(entry, soon()).await.unwrap().outcome.unwrap();
    }
    let kept = StoredSecrets {
        secrets: Confidential::new(text("{}")),
        methods: vec![text("password")],
        names: vec![text("b2")],
    };
    for (step, version, kept) in [(AuthStep::Accepted, 1, Some(kept)), (AuthStep::Failed, 2, None)] {
        let (method, counter) = (Some(Method::Password), Some(Counter::Password));
        let proof = Proof {
            tenant: tenant.clone(),
            principal: person.clone(),
            provider: id("own"),
            step,
            method,
            counter,
            version,
            login: None,
            kept,
        };
        world.command(1, Command::Prove(Box::new(proof)), Via::Node(NodeId(1))).await;
    }
    let state = world.handle(1).state();
    assert_eq!(
        (state.credential(&tenant, &person).failures.len(), state.lookup.grants_of(&tenant, &person).count()),
        (1, 1)
    );
}
