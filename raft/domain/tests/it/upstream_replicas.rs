//! What holds for an upstream's URL holds for each replica.

use only1mcp_domain::limits::{UPSTREAM_REPLICAS_MAX, release_35};
use only1mcp_domain::model::{Handling, Transport, Upstream};
use only1mcp_domain::redact::Secrets;

use crate::apply_records::put_upstream;
use crate::apply_world::*;
use crate::limits::assert_maximum;
use crate::logins::at_level;
use crate::policy_bounds::assert_refused;

fn replicated(urls: impl IntoIterator<Item = impl Into<String>>) -> Upstream {
    let handling = Handling { replicas: urls.into_iter().map(Into::into).collect(), ..Handling::default() };
    Upstream {
        transport: Transport::Http { url: "https://a.test".into() },
        handling,
        ..upstream("acme", "files")
    }
}

#[test]
fn replicas_are_validated() {
    let (before, now) = (at_level(release_35::INFRASTRUCTURE - 1), at_level(release_35::INFRASTRUCTURE));
    assert_refused(&before, replicated(["https://b.test"]), "needs feature level 31");
    for bad in ["", "b.test", "https://user:password@b.test", "https://a.test"] {
        assert_refused(&now, replicated([bad]), "replicas");
    }
    let transport = Transport::Stdio { command: "npx".into(), args: Vec::new(), env: Default::default() };
    assert_refused(&now, Upstream { transport, ..replicated(["https://b.test"]) }, "with a URL");
    assert_maximum(&now, UPSTREAM_REPLICAS_MAX, |all| {
        put_upstream(replicated((1..all).map(|n| format!("https://{n}.test"))))
    });
}

#[test]
fn replicas_are_redacted_and_count_for_encryption() {
    let record = replicated(["https://b.test/mcp?key=SAMPLEKEY"]);
    assert_eq!(record.with_redacted_addresses().handling.replicas, ["https://b.test/mcp?[redacted]"]);
    assert_eq!(Secrets::all(&record).redact("bad SAMPLEKEY"), "bad [redacted]");
    assert!(record.is_encrypted_in_transit());
    assert!(!replicated(["http://b.test"]).is_encrypted_in_transit());
}

#[test]
fn debug_output_redacts_every_url() {
    let mut record = replicated(["https://b.test/mcp?key=SAMPLEKEY"]);
    record.handling.openapi = "https://a.test/openapi.json?key=SAMPLEKEY".into();
    let shown = format!("{record:?}");
    assert!(shown.contains("b.test") && !shown.contains("SAMPLEKEY"), "{shown}");
}
