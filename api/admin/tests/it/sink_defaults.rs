//! Tests of the defaults that new sinks get, and that existing sinks are spared.

use only1mcp_domain::model::Sink;
use only1mcp_files::read;
use tonic::Status;

use crate::approvals::put;
use crate::records::Nothing;
use crate::world::World;

const TCP: &str = "sinks: [{id: s, type: syslog, url: 'tcp://siem.example:514'}]";
const SLACK: &str = "sinks: [{id: s, type: slack, secret: 'https://chat.example/hook'}]";
const INTEGRATIONS: &str = "integrations:
  monitoring:
    - splunk: {type: syslog, endpoint: 'splunk.example:514', format: cef}
    - logstash: {type: syslog, endpoint: 'logstash.example:6514'}
    - other: {type: syslog, endpoint: 'other.example:6514'}
";

/// Returns how many records changed.
async fn apply(world: &World, text: &str) -> Result<usize, Status> {
    let request = read("f.yaml", text, "acme", &Nothing).unwrap().request();
    Ok(world.records(&world.root_key).apply(request).await?.into_inner().differences.len())
}

fn stored(world: &World, id: &str) -> Sink {
    let state = world.memory.state();
    state.plain.sinks.values().find(|sink| sink.value.id.as_str() == id).unwrap().value.clone()
}

fn with(sink: &str, field: &str) -> String {
    sink.replace("}]", &format!(", {field}}}]"))
}

#[tokio::test]
async fn new_syslog_sink_gets_line_ends_over_plain_tcp_only() {
    let world = World::new().await;
    for (scheme, framing) in [("tcp", "newline"), ("tls", ""), ("udp", "")] {
        let text = TCP.replace("tcp", scheme).replace("id: s", &format!("id: {scheme}"));
        assert_eq!(apply(&world, &text).await.unwrap(), 1);
        assert_eq!(stored(&world, scheme).framing, framing);
        assert_eq!(apply(&world, &text).await.unwrap(), 0, "{scheme}");
    }
    apply(&world, &with(TCP, "framing: octet_counting")).await.unwrap();
    assert_eq!(apply(&world, TCP).await.unwrap(), 0);
    assert_eq!(stored(&world, "s").framing, "octet_counting");
    for (scheme, framing) in [("udp", ""), ("tcp", "newline")] {
        apply(&world, &TCP.replace("tcp", scheme)).await.unwrap();
        assert_eq!(stored(&world, "s").framing, framing, "after a change to {scheme}");
    }
}

#[tokio::test]
async fn syslog_sink_of_an_old_release_keeps_its_framing() {
    let world = World::new().await;
    apply(&world, TCP).await.unwrap();
    put(&world, Sink { framing: String::new(), ..stored(&world, "s") });
    assert_eq!(apply(&world, TCP).await.unwrap(), 0);
    assert_eq!(apply(&world, &with(TCP, "framing: newline")).await.unwrap(), 1);
    assert_eq!(stored(&world, "s").framing, "newline");
}

#[tokio::test]
async fn integrations_give_splunk_and_logstash_line_ends() {
    let world = World::new().await;
    let framings = || ["splunk", "logstash", "other"].map(|id| stored(&world, id).framing);
    assert_eq!(apply(&world, INTEGRATIONS).await.unwrap(), 3);
    assert_eq!(framings(), ["newline", "newline", ""]);
    assert_eq!(apply(&world, INTEGRATIONS).await.unwrap(), 0);
    apply(&world, &INTEGRATIONS.replace("format: cef", "framing: octet_counting")).await.unwrap();
    assert_eq!(framings(), ["octet_counting", "newline", ""]);
}

#[tokio::test]
async fn only_new_notice_sinks_show_names() {
    let world = World::new().await;
    apply(&world, SLACK).await.unwrap();
    put(&world, Sink { personal: String::new(), ..stored(&world, "s") });
    assert_eq!(apply(&world, SLACK).await.unwrap(), 0);
    for (id, text, personal) in
        [("new", SLACK, "clear"), ("ids", &with(SLACK, "personal: omit"), "omit"), ("trail", TCP, "")]
    {
        apply(&world, &text.replace("id: s", &format!("id: {id}"))).await.unwrap();
        assert_eq!(stored(&world, id).personal, personal);
    }
}

#[tokio::test]
async fn sinks_and_senders_take_tokens_and_roles() {
    let texts = [
        "sinks: [{id: desk, type: servicenow, url: 'https://desk.example', secret: token}]",
        "sinks: [{id: lake, type: s3, url: 's3://lake', form: parquet, node_identity: true, external_id: x,
                  roles: {6003: 'arn:aws:iam::111122223333:role/api'}}]",
        "senders: [{id: mail, url: 'smtp://mail.example', user: gate@example.com, from: gate@example.com,
                    token_url: 'https://login.example/token', client_id: app, password: secret}]",
    ];
    let world = World::new().await;
    for text in texts {
        assert_eq!(apply(&world, text).await.unwrap(), 1, "{text}");
    }
}
