//! The TLS settings of an upstream: their validation and their feature level.

use only1mcp_domain::limits::{DOCUMENT_BYTES_MAX, LIST_MAX, release_35};
use only1mcp_domain::model::{Handling, Transport, Upstream, UpstreamTls};

use crate::apply_records::put_upstream;
use crate::apply_world::*;
use crate::limits::assert_maximum;
use crate::logins::at_level;
use crate::policy_bounds::{assert_refused, refusal};

fn secured(scheme: &str, tls: UpstreamTls) -> Upstream {
    let transport = Transport::Http { url: format!("{scheme}://files.example/mcp") };
    let handling = Handling { tls: Some(Box::new(tls)), ..Handling::default() };
    Upstream { transport, handling, ..upstream("acme", "files") }
}

fn pinned(count: usize) -> UpstreamTls {
    UpstreamTls { pins: (0..count).map(|n| format!("{n:064x}")).collect(), ..UpstreamTls::default() }
}

#[test]
fn tls_settings_need_level_31_and_are_validated() {
    let (before, world) = (at_level(release_35::INFRASTRUCTURE - 1), at_level(release_35::INFRASTRUCTURE));
    assert_refused(&before, secured("https", pinned(1)), "needs feature level 31");
    assert_eq!(refusal(&world, secured("https", pinned(1))), None);
    assert_refused(&world, secured("http", pinned(1)), "whose URLs are https");
    for (tls, why) in [
        (UpstreamTls { certificate_authority: "ca".into(), ..pinned(1) }, "either pins or"),
        (UpstreamTls { client_key: "hush".into(), ..pinned(0) }, "need each other"),
        (UpstreamTls { client_certificate: "chain".into(), ..pinned(0) }, "need each other"),
    ] {
        assert!(!format!("{tls:?}").contains("hush"));
        assert_refused(&world, secured("https", tls), why);
    }
    let put = |tls| put_upstream(secured("https", tls));
    assert_maximum(&world, LIST_MAX, |n| put(pinned(n)));
    assert_maximum(&world, DOCUMENT_BYTES_MAX, |n| {
        put(UpstreamTls { certificate_authority: "c".repeat(n), ..pinned(0) })
    });
}
