//! Adds to the fixture what feature level 18 introduced: conditions on paths and hosts, headers of the caller, causes of
//! failed logins, and settings of providers, senders and sinks.

use only1mcp_domain::activity::{Batch, Record, Unauthenticated};
use only1mcp_domain::command::{Changes, Command, RecordChange, RecordWrite, Via};
use only1mcp_domain::ids::{Digest, NodeId, RecordId, RuleId, TenantId, UpstreamId};
use only1mcp_domain::model::*;
use only1mcp_domain::model::{AnyRecord, Provider, Sender, Sink, SinkType};
use only1mcp_domain::time::TimestampMs;

use crate::world::{START_MS, World};

pub async fn add(world: &mut World) {
    let (tenant, node, text, id) =
        (TenantId::system(), NodeId(1), str::to_owned, |id: &str| RecordId::new(id).unwrap());
    let state = world.handle(1).state();
    let arguments = vec![
        ArgumentCondition {
            pointer: text("/paths/*"),
            within: Some(text("/srv/private")),
            elements: Some(Quantifier::Every),
            ..Default::default()
        },
        ArgumentCondition {
            pointer: text("/url"),
            hosts: vec![text("*.example.com"), text("192.0.2.0/24")],
            if_absent: Some(IfAbsent::Match),
            ..Default::default()
        },
    ];
    let mut upstream = state.upstreams[&(tenant.clone(), UpstreamId::new("browser").unwrap())].value.clone();
    upstream.handling.forward_headers = vec![text("X-Team")];
    upstream.handling.identity_header = text("X-Caller");
    let records: [AnyRecord; 6] = [
        DenyRule {
            tenant: tenant.clone(),
            id: RuleId::new("private").unwrap(),
            tools: Glob::new("files__*").unwrap(),
            subject: DenySubject::Everyone,
            description: String::new(),
            when: CallConditions { arguments, ..Default::default() }.shared(),
            starts_at: None,
            expires_at: None,
            observe: false,
        }
        .into(),
        upstream.into(),
        Provider {
            r#type: text("saml"),
            address: text("https://mcp.example.com"),
            metadata_url: text("https://sso.example.com/metadata"),
            service_key: text("key"),
            idp_initiated: true,
            ..Provider::new(tenant.clone(), id("saml"))
        }
        .into(),
        Sender {
            token_url: text("https://sso.example.com/token"),
            client_id: text("gateway"),
            scope: text("mail"),
            ..state.plain.senders[&(tenant.clone(), id("mail"))].value.clone()
        }
        .into(),
        Sink {
            url: text("tcp://127.0.0.1:514"),
            framing: text(Sink::NEWLINE),
            ..Sink::new(tenant.clone(), id("syslog"), SinkType::Syslog)
        }
        .into(),
        Sink {
            url: text("s3://lake/ext/gateway"),
            form: text("parquet"),
            region: text("eu-central-1"),
            account: text("123456789012"),
            node_identity: true,
            roles: [(text("6003"), text("arn:aws:iam::123456789012:role/lake"))].into(),
            external_id: text("gateway"),
            ..Sink::new(tenant.clone(), id("lake"), SinkType::S3)
        }
        .into(),
    ];
    let put = |record| RecordChange {
        write: RecordWrite::Put { record: Box::new(record), if_revision: None },
        signature: None,
    };
    let changes = Changes { source: None, take_over: false, list: records.map(put).into() };
    world.command(1, Command::Change(changes), Via::ApiKey).await;

    let failed = Unauthenticated {
        provider: Some((tenant, id("saml"))),
        count: 1,
        sources: Vec::new(),
        causes: vec![text("the assertion has expired")],
        first_at: TimestampMs(START_MS),
        last_at: TimestampMs(START_MS),
    };
    let journal = &state.activity[&node];
    let batch = Batch {
        node,
        incarnation: journal.incarnation,
        sequence: journal.last_sequence + 1,
        digest: Digest([0x18; 32]),
        records: vec![Record::Unauthenticated(failed)],
    };
    world.command(1, Command::Activity(batch), Via::Node(node)).await;
}
