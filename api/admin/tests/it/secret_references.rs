//! Secret references, from a file through the API and `apply` to the records that a node uses.

use std::collections::BTreeSet;
use std::sync::Arc;

use only1mcp_cluster::{SecretState, SecretsPort as _};
use only1mcp_domain::ids::TenantId;
use only1mcp_domain::model::{AnyRecord, Upstream};
use only1mcp_domain::secret_reference::HasSecrets as _;
use only1mcp_files::editor::{Control, Input};
use only1mcp_files::{NoSources, SecretPlaceholder, groups, kind_named, read, to_yaml};
use only1mcp_proto::admin as pb;
use tonic::{Code, Status};

use crate::world::World;

/// A reference in every field that takes a secret.
const EVERY_FIELD: &str = r#"
upstreams:
  - id: web
    transport: {http: "https://mcp.example/mcp"}
    headers: {x: "Bearer ${aws:acme/token}"}
    oauth: {flow: client_credentials, issuer: "https://id.example", client_id: a, client_secret: "${aws:acme/token}"}
    tls: {client_certificate: CERTIFICATE, client_key: "${aws:acme/pem}"}
  - {id: local, transport: {stdio: {command: server, env: {x: "db://literal-part:${aws:acme/token}@host"}}}}
providers:
  - {id: oidc, address: "https://gw.example", issuer: "https://id.example", client_id: a, client_secret: "${aws:acme/token}"}
  - {id: saml, address: "https://gw.example", type: saml, metadata_url: "https://id.example", service_key: "${aws:acme/pem}"}
  - {id: ldap, address: "https://gw.example", type: ldap, server: "ldaps://id.example", bind_dn: cn=a,
     bind_password: "${aws:acme/token}", search_base: dc=a, search_filter: "(uid={username})"}
login_policies: [{jwt_secret: "${aws:acme/token}"}]
senders: [{id: mail, url: "smtps://mail.example", from: a@example.com, user: a, password: "${aws:acme/token}"}]
checkers: [{id: check, type: webhook, url: "https://check.example", secret: "${aws:acme/token}"}]
webhooks: [{id: hook, url: "https://hook.example", secret: "${aws:acme/whsec}"}]
sinks:
  - {id: logs, type: datadog, secret: "${aws:acme/token}", query_secret: "${aws:acme/token}"}
  - {id: chat, type: slack, secret: "https://chat.example/${aws:acme/token}"}
  - {id: signed, type: webhook, url: "https://hook.example", secret: "${aws:acme/whsec}"}
"#;

async fn world() -> World {
    let world = World::new().await;
    world.secrets.values.lock().extend([
        ("acme/token".into(), "sample-value\n".into()),
        ("acme/pem".into(), "-----BEGIN PRIVATE KEY-----\nsample-value".into()),
        ("acme/whsec".into(), format!("whsec_{}=", "A".repeat(43))),
    ]);
    world
}

pub async fn apply(world: &World, key: &str, text: &str) -> Result<pb::ApplyResponse, Status> {
    let request = read("f.yaml", text, "acme", &NoSources).unwrap().request();
    world.records(key).apply(request).await.map(tonic::Response::into_inner)
}

fn with_header(value: &str) -> String {
    format!(
        "upstreams: [{{id: web, description: one, transport: {{http: 'https://mcp.example'}}, headers: {{x: '{value}'}}}}]"
    )
}

pub fn stored(world: &World) -> Upstream {
    world.memory.state().upstreams.values().next().unwrap().value.clone()
}

/// Adds the fields that files treat as secrets, or that are named like one.
fn secret_paths(path: &str, control: &Control, found: &mut BTreeSet<String>) {
    match control {
        Control::Scalar(scalar) | Control::Map(scalar) => {
            let is_named =
                ["secret", "password", "private_key", "client_key"].iter().any(|end| path.ends_with(end));
            if scalar.input == Input::Secret || (scalar.input == Input::Text && is_named) {
                found.insert(path.replace("transport.stdio.", ""));
            }
        }
        Control::Group(fields) | Control::OneOf { variants: fields, .. } => {
            fields
                .iter()
                .for_each(|field| secret_paths(&format!("{path}.{}", field.name), &field.control, found));
        }
        Control::List { item, .. } => secret_paths(path, item, found),
    }
}

#[tokio::test]
async fn every_secret_field_takes_a_reference() {
    let world = world().await;
    let certificate = rcgen::generate_simple_self_signed(["gw.example".to_owned()]).unwrap().cert.pem();
    let file = EVERY_FIELD.replace("CERTIFICATE", &format!("{certificate:?}"));
    let applied = apply(&world, &world.root_key, &file).await.unwrap();
    assert!(apply(&world, &world.root_key, &file).await.unwrap().differences.is_empty());

    let mut expected = BTreeSet::new();
    for kind in groups().into_iter().map(|group| kind_named(group).unwrap()) {
        for field in kind.fields() {
            secret_paths(&format!("{}.{}", kind.name, field.name), &field.control, &mut expected);
        }
    }
    assert!(expected.remove("inspection_exemption.value"), "only its digest is stored");
    let report = world.ports.secrets.report(&TenantId::new("acme").unwrap()).references;
    let found = report.iter().map(|one| format!("{}.{}", one.record.kind, one.field.trim_end_matches(".x")));
    assert_eq!(found.collect::<BTreeSet<_>>(), expected, "extend `HasSecrets` and EVERY_FIELD");

    let state = world.ports.cluster.view().state;
    for status in &report {
        assert!(state.record(&status.record).unwrap().value.ensure_resolved().is_err());
        let used = match world.ports.secrets.with_values(&state).record(&status.record).unwrap().value {
            AnyRecord::Upstream(upstream) => {
                world.ports.secrets.upstream(Arc::new(upstream)).ensure_resolved()
            }
            other => other.ensure_resolved(),
        };
        assert_eq!((status.state, used), (SecretState::Current, Ok(())), "{status:?}");
    }

    let mut records = Vec::new();
    for difference in applied.differences {
        let request = pb::GetRecordRequest { name: difference.name, ..Default::default() };
        let found = world.records(&world.root_key).get_record(request).await.unwrap().into_inner();
        records.extend(found.record.unwrap().record);
    }
    let exported = to_yaml(&records, SecretPlaceholder::Nothing).unwrap();
    assert_eq!(exported.matches("${aws:").count(), report.len() - 2, "{exported}");
    assert!(!exported.contains("sample-value") && !exported.contains("literal-part"), "{exported}");
    assert!(apply(&world, &world.root_key, &exported).await.unwrap().differences.is_empty());
}

#[tokio::test]
async fn malformed_and_foreign_references_are_refused() {
    let world = world().await;
    let of_path = |bytes: usize| format!("${{aws:acme/{}}}", "a".repeat(bytes - 5));
    let of_text = |bytes: usize| format!("${{aws:acme/a}}{}", "a".repeat(bytes - 13));
    for (value, problem) in [
        ("${aws:other/token}", "only secrets below aws:acme/"),
        ("${aws:acme/token}:${aws:acme2/token}", "only secrets below aws:acme/"),
        ("${aws:acme/../other/token}", "invalid path"),
        ("${aws:acme/%2e%2e/token}", "invalid path"),
        ("${aws:arn:aws:secretsmanager:eu-west-1:1:secret:acme/token}", "ARN"),
        ("${aws:acme/token", "closing brace"),
        ("${vault:secret/acme/a}", "#KEY"),
        ("${vault:secret/acme/a#b}", "secrets.vault"),
        (&of_path(513), "invalid path"),
        (&of_text(1_025), "1,024 bytes"),
    ] {
        let refused = apply(&world, &world.root_key, &with_header(value)).await.unwrap_err();
        assert!(refused.code() == Code::InvalidArgument && refused.message().contains(problem), "{refused}");
    }
    for value in [of_path(512), of_text(1_024)] {
        apply(&world, &world.root_key, &with_header(&value)).await.unwrap();
    }
    let sink = "sinks: [{id: logs, type: datadog, secret: '${aws:other/token}'}]";
    let refused = apply(&world, &world.root_key, sink).await.unwrap_err();
    assert!(refused.message().contains(r#"sink "logs""#), "{refused}");
    let misplaced = with_header("a").replace("one", "'${aws:acme/token}'");
    assert!(read("f.yaml", &misplaced, "acme", &NoSources).is_err());
}

#[tokio::test]
async fn node_with_another_prefix_does_not_resolve_a_stored_reference() {
    let world = world().await;
    apply(&world, &world.root_key, &with_header("Bearer ${aws:acme/token}")).await.unwrap();
    let (upstream, other) = (Arc::new(stored(&world)), world.secrets.start_resolver("moved/{tenant}"));
    assert_eq!(world.ports.secrets.upstream(upstream.clone()).headers[0].value, "Bearer sample-value");
    other.settle().await;
    assert_eq!(other.count(SecretState::Denied), 1);
    assert!(other.upstream(upstream).ensure_resolved().is_err());
}

#[tokio::test]
async fn literal_that_looks_like_a_reference_stays_literal() {
    let world = World::new().await;
    let file = with_header("${aws:acme/token}");
    apply(&world, &world.root_key, &with_header("$${aws:acme/token}")).await.unwrap();
    for edit in [file.replace("one", "two"), file.replace("'${aws:acme/token}'", "null")] {
        assert_eq!(apply(&world, &world.root_key, &edit).await.unwrap().differences.len(), 1);
        assert_eq!(stored(&world).headers[0].value, "${aws:acme/token}");
    }
}

#[tokio::test]
async fn only_administrators_add_or_redirect_references() {
    let world = world().await;
    let (editor, file) = (world.key("acme/developer"), with_header("${aws:acme/token}"));
    let role = "roles: [{id: servers, permissions: [ServerView, ServerCreate, ServerModify]}]";
    apply(&world, &world.root_key, role).await.unwrap();
    world.grant("acme", "developer", "servers").await;
    apply(&world, editor, &with_header("literal")).await.unwrap();
    assert_eq!(apply(&world, editor, &file).await.unwrap_err().code(), Code::PermissionDenied);
    apply(&world, world.key("acme/admin"), &file).await.unwrap();
    apply(&world, editor, &file.replace("one", "two")).await.unwrap();
    for (old, new) in [
        ("mcp.example", "other.example"),
        ("acme/token", "acme/pem"),
        ("{x:", "{y:"),
        ("{x:", "{X-Backend: other, x:"),
        ("headers:", "forward_headers: [x-backend], headers:"),
        ("{x:", "{Host: other, x:"),
        ("{x:", "{X-Forwarded-Host: other, x:"),
    ] {
        let refused = apply(&world, editor, &file.replace(old, new)).await.unwrap_err();
        assert_eq!(refused.code(), Code::PermissionDenied, "{new}");
    }
}
