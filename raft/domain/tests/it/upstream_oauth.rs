//! Personal keys for upstreams, and adjustments for authorization servers.

use only1mcp_domain::command::Command;
use only1mcp_domain::limits::*;
use only1mcp_domain::model::*;

use crate::apply_world::*;
use crate::catalog::with_oauth;
use crate::logins::{at_level, put};

fn key(header: &str, prefix: &str) -> PersonalKey {
    PersonalKey { header: header.to_owned(), prefix: prefix.to_owned(), instructions: String::new() }
}

fn with_key(key: PersonalKey) -> Upstream {
    with_oauth(|oauth| (oauth.flow, oauth.key) = (Flow::PersonalKey, key))
}

fn with_parameter(name: &str) -> Upstream {
    with_oauth(|oauth| oauth.options.authorize_parameters = [(name.to_owned(), "x".to_owned())].into())
}

#[test]
fn key_follows_its_prefix() {
    for (header, prefix, value) in [
        ("", "", "Bearer k"),
        ("Authorization", "", "k"),
        ("", "Token", "Token k"),
        ("X-Key", "token=", "token=k"),
    ] {
        assert_eq!(key(header, prefix).header_value("k"), value);
    }
}

#[test]
fn settings_are_checked_and_wait_for_their_level() {
    let mut world = at_level(release_35::INFRASTRUCTURE);
    let instructed = |bytes| with_key(PersonalKey { instructions: "\n".repeat(bytes), ..key("", "") });
    let transport = Transport::Stdio { command: "server".to_owned(), args: Vec::new(), env: [].into() };
    let mut forwarding = with_key(key("x_key", ""));
    forwarding.handling.forward_headers = vec!["X-Key".to_owned()];
    for (wrong, why) in [
        (Upstream { transport, ..instructed(0) }, "needs an upstream with a URL"),
        (Upstream { session_mode: SessionMode::SharedStateless, ..instructed(0) }, "needs a caller"),
        (forwarding, "already gets"),
        (with_key(key("Host", "")), "sets itself"),
        (with_key(key("a b", "")), "other characters"),
        (with_key(key("", "a\r\n")), "control character"),
        (instructed(DESCRIPTION_BYTES_MAX + 1), "at most"),
        (with_oauth(|oauth| oauth.key = key("X-Key", "")), "must be personal_key"),
        (with_oauth(|oauth| oauth.options.client_auth = "jwt".to_owned()), "is none of"),
        (with_parameter("redirect_uri"), "the gateway controls"),
    ] {
        assert!(world.refused(put(wrong)).to_string().contains(why), "{why}");
    }
    for new in [instructed(0), instructed(DESCRIPTION_BYTES_MAX), with_parameter("prompt")] {
        world.must(put(new.clone()));
        assert!(
            at_level(release_35::INFRASTRUCTURE - 1)
                .refused(put(new))
                .to_string()
                .contains("feature level 31")
        );
    }
}

#[test]
fn logins_end_with_their_flow() {
    for (level, left) in [(release_35::INFRASTRUCTURE - 1, 1), (release_35::INFRASTRUCTURE, 0)] {
        let (mut world, upstream) = (at_level(level), with_oauth(|_| {}));
        world.must(put(upstream.clone()));
        let login = TokenChange {
            tenant: tenant_id("acme"),
            principal: principal_id("dev"),
            upstream: upstream.id.clone(),
            step: TokenStep::LoggedIn,
            revision: 0,
            secrets: None,
        };
        world.submit(&node(1), Command::KeepTokens(Box::new(login))).outcome.unwrap();
        world.must(put(with_oauth(|oauth| oauth.scopes = vec!["read".to_owned()])));
        assert_eq!(world.state.plain.upstream_logins.len(), 1);
        world.must(put(Upstream { handling: Handling::default(), ..upstream }));
        assert_eq!(world.state.plain.upstream_logins.len(), left);
        world.assert_mirrored();
    }
}
