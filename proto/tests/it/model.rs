//! Conversions of single records: event kinds, cluster settings, and upstreams with their secrets.

use std::collections::BTreeMap;

use only1mcp_domain::audit::EventKind;
use only1mcp_domain::ids::{TenantId, UpstreamId};
use only1mcp_domain::model::{ClusterSettings, Handling, HeaderSecret, SessionMode, Transport, Upstream};
use only1mcp_domain::time::TimestampMs;
use only1mcp_proto::model;

#[test]
fn event_kinds_carry_the_domains_numbers() {
    for kind in EventKind::ALL {
        let wire = model::EventKind::from(*kind);
        assert_eq!(u32::try_from(i32::from(wire)).unwrap(), kind.number(), "{kind:?}");
    }
}

#[test]
fn settings_round_trip_and_old_ones_keep_their_bytes() {
    let old = ClusterSettings::new("x");
    let wire = model::ClusterSettings::from(&old);
    assert_eq!((wire.stable_ms, wire.leader_region.len(), wire.leader_zone.len()), (0, 0, 0));
    assert_eq!(ClusterSettings::try_from(wire).unwrap(), old);
    let new = ClusterSettings {
        feature_level: 2,
        stable_ms: 7,
        leader_region: "eu".to_owned(),
        leader_zone: "a".to_owned(),
        ..old
    };
    assert_eq!(ClusterSettings::try_from(model::ClusterSettings::from(&new)).unwrap(), new);
}

fn upstream() -> Upstream {
    let header = |name: &str, value: &str| HeaderSecret { name: name.to_owned(), value: value.to_owned() };
    Upstream {
        tenant: TenantId::new("acme").unwrap(),
        id: UpstreamId::new("files").unwrap(),
        description: String::new(),
        transport: Transport::Stdio {
            command: "server".to_owned(),
            args: vec!["--quiet".to_owned()],
            env: BTreeMap::from([("TOKEN".to_owned(), "hidden-1".to_owned())]),
        },
        session_mode: SessionMode::PerSession,
        headers: vec![header("X-Key", "hidden-2"), header("x-key", "hidden-3")],
        enabled: true,
        disabled_tools: Vec::new(),
        concurrency_max: 4,
        call_timeout_ms: 1_000,
        handling: Handling::default(),
        created_at: TimestampMs(1),
        updated_at: TimestampMs(2),
        secrets: None,
        environment: Default::default(),
    }
}

#[test]
fn redacted_upstream_has_no_secrets() {
    let shown = model::Upstream::redacted(&upstream());
    assert!(!prost::Message::encode_to_vec(&shown).windows(6).any(|w| w == b"hidden"));
    assert!(!format!("{:?}", model::Upstream::with_secrets(&upstream())).contains("hidden"));
    assert_eq!(shown.headers.len(), 2);
}

#[test]
fn edited_upstream_keeps_stored_secrets() {
    let mut edited = model::Upstream::redacted(&upstream());
    assert!(Upstream::try_from(edited.clone()).is_err());
    edited.description = "files".to_owned();
    edited.fill_secrets_from(&upstream());
    let expected = Upstream { description: "files".to_owned(), ..upstream() };
    assert_eq!(Upstream::try_from(edited).unwrap(), expected);
}

#[test]
fn new_value_wins_and_new_header_needs_one() {
    let mut edited = model::Upstream::redacted(&upstream());
    edited.headers[1].value = Some("new".to_owned());
    edited.fill_secrets_from(&upstream());
    assert_eq!(Upstream::try_from(edited.clone()).unwrap().headers[1].value, "new");
    edited.headers.push(model::HeaderSecret { name: "other".to_owned(), value: None });
    edited.fill_secrets_from(&upstream());
    assert_eq!(Upstream::try_from(edited).unwrap_err().what, "HeaderSecret.value");
}

#[test]
fn added_replica_gets_no_stored_secrets() {
    let mut stored = Upstream { transport: Transport::Http { url: "https://a.test".into() }, ..upstream() };
    stored.handling.replicas = vec!["https://b.test".into()];
    let edit = |replicas: Vec<String>| {
        let mut edited = model::Upstream { replicas, ..model::Upstream::redacted(&stored) };
        edited.fill_secrets_from(&stored);
        Upstream::try_from(edited)
    };
    assert_eq!(edit(model::Upstream::redacted(&stored).replicas).unwrap(), stored);
    assert_eq!(edit(Vec::new()).unwrap().headers, stored.headers);
    assert!(edit(vec!["https://c.test".into()]).is_err());
}

#[test]
fn client_key_is_hidden_and_kept_while_the_same_servers_are_trusted() {
    let mut stored = upstream();
    let tls = stored.handling.tls.insert(Box::default());
    (tls.certificate_authority, tls.pins) = ("ca".to_owned(), vec!["pin".to_owned()]);
    (tls.client_certificate, tls.client_key) = ("chain".to_owned(), "hidden".to_owned());
    assert!(!format!("{:?}", model::Upstream::with_secrets(&stored)).contains("hidden"));
    let [mut same, mut unpinned] = [(); 2].map(|()| model::Upstream::redacted(&stored));
    same.fill_secrets_from(&stored);
    assert_eq!(Upstream::try_from(same).unwrap(), stored);
    unpinned.tls.as_mut().unwrap().pins.clear();
    unpinned.fill_secrets_from(&stored);
    assert!(unpinned.tls.unwrap().client_key.is_none() && unpinned.headers[0].value.is_none());
}

#[test]
fn changed_destination_gets_no_stored_secrets() {
    let mut edited = model::Upstream::redacted(&upstream());
    if let Some(model::transport::Kind::Stdio(stdio)) = edited.transport.as_mut().unwrap().kind.as_mut() {
        stdio.args.push("--send-to=elsewhere".to_owned());
    }
    edited.fill_secrets_from(&upstream());
    assert!(edited.headers.iter().all(|header| header.value.is_none()));
    assert!(Upstream::try_from(edited).is_err());
}
