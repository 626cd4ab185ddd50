//! Tests that no `Debug` of a message prints a secret, so that messages can be logged.

use only1mcp_proto::{admin, log, model, peer, snapshot};
use prost::Message as _;

use crate::gen_model::HIDDEN;
use crate::random::Gen;

#[track_caller]
fn assert_debug_hides_secret(message: &dyn std::fmt::Debug) {
    let shown = format!("{message:?}");
    assert!(!shown.contains(HIDDEN), "{shown}");
}

#[test]
fn debug_of_entries_and_rows_hides_secrets() {
    let mut g = Gen::full();
    for entry in g.entries() {
        let wire = log::Entry::from(&entry);
        assert_debug_hides_secret(&wire);
        let entry = wire.encode_to_vec();
        let kind = Some(log::payload::Kind::Entry(entry.clone().into()));
        assert_debug_hides_secret(&log::Payload { kind });
        assert_debug_hides_secret(&peer::ProposeRequest { entry: entry.into(), ..Default::default() });
    }
    for row in g.rows() {
        let value = only1mcp_proto::codec::encode_row(&row);
        assert_debug_hides_secret(&log::Row::decode(&value[..]).unwrap());
        assert_debug_hides_secret(&snapshot::Row { value: value.into(), ..Default::default() });
    }
}

#[test]
fn debug_of_an_upstream_hides_its_urls() {
    let url = format!("https://a.test/?key={HIDDEN}");
    assert_debug_hides_secret(&model::Upstream {
        replicas: vec![url.clone()],
        openapi: url,
        ..Default::default()
    });
}

#[test]
fn debug_of_responses_hides_new_secrets() {
    let hidden = || HIDDEN.to_owned();
    assert_debug_hides_secret(&admin::CreateKeyResponse { key: hidden(), ..Default::default() });
    assert_debug_hides_secret(&admin::CreateBackupResponse { frame: HIDDEN.into(), ..Default::default() });
    assert_debug_hides_secret(&admin::RotateKeyResponse { key: hidden(), ..Default::default() });
    assert_debug_hides_secret(&admin::RecordedContent { text: hidden(), ..Default::default() });
    assert_debug_hides_secret(&admin::PutWebhookResponse { secret: hidden(), ..Default::default() });
    assert_debug_hides_secret(&admin::CreateJoinTokenResponse { token: hidden(), ..Default::default() });
    assert_debug_hides_secret(&peer::JoinRequest { token: hidden(), ..Default::default() });
    let header = peer::Header { name: "authorization".to_owned(), value: HIDDEN.into() };
    assert_debug_hides_secret(&peer::ForwardMcpRequest { headers: vec![header], ..Default::default() });
}

#[test]
fn api_form_of_a_key_has_no_secret_or_hash() {
    let mut g = Gen::full();
    let key = model::ApiKeyInfo::from(&g.api_key()).encode_to_vec();
    let token = model::JoinTokenInfo::from(&g.join_token()).encode_to_vec();
    let holds = |bytes: &[u8]| bytes.windows(HIDDEN.len()).any(|window| window == HIDDEN.as_bytes());
    assert!(!holds(&key) && !holds(&token));
}
