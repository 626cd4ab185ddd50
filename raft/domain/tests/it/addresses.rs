//! Addresses and commands of upstreams and webhooks in audit events. From feature level 8 on, events omit every part
//! that may be a secret. Below it the texts are unchanged, because all nodes must hash the same ones.

use only1mcp_domain::command::{Command, RecordCommand};
use only1mcp_domain::ids::WebhookId;
use only1mcp_domain::limits::release_17;
use only1mcp_domain::model::*;

use crate::apply_world::*;
use crate::singleton_jobs::{put, webhook};

const ADDRESS: &str = "https://h.example/s/PATHKEY/mcp?key=QUERYKEY";

/// The events of upstreams and webhooks that are created, changed and deleted at this feature level.
fn events_at(level: u32) -> String {
    let mut world = World::with_acme();
    let settings = ClusterSettings { feature_level: level, ..ClusterSettings::new("test") };
    world.must(Command::SetSettings { settings, if_revision: None });
    let from = world.events.len();
    let mut hosted = upstream("acme", "hosted");
    hosted.transport = Transport::Http { url: ADDRESS.to_owned() };
    let mut program = upstream("acme", "program");
    program.transport = Transport::Stdio {
        command: "npx".to_owned(),
        args: vec!["-y".to_owned(), "--token=ARGKEY".to_owned()],
        env: [("TOKEN".to_owned(), "ENVKEY".to_owned())].into(),
    };
    let (tenant, id) = (hosted.tenant.clone(), hosted.id.clone());
    world.must(put_upstream(hosted.clone()));
    world.must(put_upstream(Upstream { description: "changed".to_owned(), ..hosted }));
    world.must(put_upstream(program));
    world.must(Command::SetUpstreamEnabled { tenant: tenant.clone(), upstream: id.clone(), enabled: false });
    world.must(Command::Record(RecordCommand::DeleteUpstream { tenant: tenant.clone(), upstream: id }));
    world.must(put(Webhook { url: ADDRESS.to_owned(), ..webhook("hook") }));
    world.must(Command::Record(RecordCommand::DeleteWebhook {
        tenant,
        webhook: WebhookId::new("hook").unwrap(),
    }));
    format!("{:?}", &world.events[from..])
}

/// release_17::REDACTED_ADDRESSES.
#[test]
fn events_redact_addresses_from_feature_level_8() {
    let before = events_at(release_17::REDACTED_ADDRESSES - 1);
    assert!(before.contains(r#"https://h.example/s/PATHKEY/mcp?[redacted]"#), "{before}");
    assert!(before.contains("--token=ARGKEY") && !before.contains("ENVKEY"), "{before}");
    let after = events_at(release_17::REDACTED_ADDRESSES);
    assert!(after.contains("https://h.example/[redacted]/[redacted]/mcp?[redacted]"), "{after}");
    assert!(after.contains("npx") && after.contains("TOKEN"), "{after}");
    for secret in ["PATHKEY", "QUERYKEY", "ARGKEY", "ENVKEY"] {
        assert!(!after.contains(secret), "{secret} in {after}");
    }
}
