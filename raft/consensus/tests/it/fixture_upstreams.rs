//! Adds to the fixture what feature levels 13 and 14 introduced: the handling of an upstream, its pins and logins, a virtual
//! server, and a catalog.

use only1mcp_domain::command::{Changes, Command, RecordChange, RecordCommand, RecordWrite, Via};
use only1mcp_domain::ids::{NodeId, RecordId, TenantId, UpstreamId};
use only1mcp_domain::limits;
use only1mcp_domain::model::*;
use only1mcp_domain::model::{Catalog, VirtualServer};
use only1mcp_domain::time::TimestampMs;

use crate::world::{START_MS, World};

pub async fn add(world: &mut World) {
    let oauth = OAuth { address: "https://mcp.example.com".to_owned(), ..OAuth::new(Flow::Login) };
    let upstream = Box::new(Upstream {
        tenant: TenantId::system(),
        id: UpstreamId::new("browser").unwrap(),
        description: String::new(),
        transport: Transport::Http { url: "https://browser.example.com/mcp".to_owned() },
        session_mode: SessionMode::PerSession,
        headers: Vec::new(),
        secrets: None,
        enabled: true,
        disabled_tools: Vec::new(),
        concurrency_max: 1,
        call_timeout_ms: limits::CALL_TIMEOUT_MS_MAX,
        handling: Handling {
            stateful: true,
            warm: false,
            silence_timeout_ms: 1_000,
            oauth: Some(Box::new(oauth)),
            openapi: "https://browser.example.com/openapi.json".to_owned(),
            ..Handling::default()
        },
        created_at: TimestampMs(START_MS),
        updated_at: TimestampMs(START_MS),
        environment: Default::default(),
    });
    let (tenant, id) = (upstream.tenant.clone(), upstream.id.clone());
    let put = RecordCommand::PutUpstream { upstream, if_revision: None };
    world.command(1, Command::Record(put), Via::ApiKey).await;

    let name = RecordId::new("browser").unwrap();
    let records = [
        VirtualServer::of_upstream(tenant.clone(), name.clone()).into(),
        Catalog { pin_tools: Some(true), ..Catalog::new(tenant.clone(), name) }.into(),
    ];
    let list = records
        .map(|record| RecordChange {
            write: RecordWrite::Put { record: Box::new(record), if_revision: None },
            signature: None,
        })
        .into();
    world.command(1, Command::Change(Changes { source: None, take_over: false, list }), Via::ApiKey).await;
    for (look, definition) in [(Look::First, "{}"), (Look::Later, r#"{"title":"<system>"}"#)] {
        let tools = vec![ObservedTool {
            name: "click".to_owned(),
            definition: definition.to_owned(),
            marks: vec!["overrides".to_owned()],
        }];
        let seen = ToolObservation {
            tenant: tenant.clone(),
            upstream: id.clone(),
            kind: PinKind::Tool,
            look,
            tools,
        };
        world.command(1, Command::RecordTools(seen), Via::Node(NodeId(1))).await;
    }
    let principal = world.handle(1).state().principals_of(&tenant).next().unwrap().id.clone();
    let secrets = Some(Confidential::new("tokens".to_owned()));
    let change = TokenChange {
        tenant: tenant.clone(),
        principal,
        upstream: id,
        step: TokenStep::LoggedIn,
        revision: 0,
        secrets,
    };
    world.command(1, Command::KeepTokens(Box::new(change)), Via::Node(NodeId(1))).await;
    let plain = &world.handle(1).state().plain;
    assert_eq!((plain.tool_pins.len(), plain.upstream_logins.len(), plain.catalogs.len()), (2, 1, 1));
}
