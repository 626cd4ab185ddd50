//! Trust, pins and client certificates.

use http::Request;
use rcgen::{CertificateParams, SanType, date_time_ymd};
use rustls::version::{TLS12, TLS13};
use serde_json::json;

use super::servers::*;
use crate::{Cause, Connector, Outbound, Pin, Requester, TlsOptions};

fn trusting(sample: &Sample) -> Outbound {
    Outbound::new(PATIENCE, std::slice::from_ref(sample.certificate.der()))
}

#[tokio::test]
async fn issued_and_self_signed_certificates_need_trust_a_name_and_valid_dates() {
    let (authority, stranger) = (Sample::new(None, |_| {}), Sample::new(None, |_| {}));
    let cases: [(fn(&mut CertificateParams), _); 5] = [
        (|_| {}, None),
        (|it| it.not_after = date_time_ymd(2000, 1, 1), Some(Cause::Expired)),
        (|it| it.not_before = date_time_ymd(3000, 1, 1), Some(Cause::NotYetValid)),
        (|it| it.subject_alt_names = vec![SanType::IpAddress([127, 0, 0, 2].into())], Some(Cause::WrongName)),
        (|it| it.subject_alt_names.clear(), Some(Cause::NoName)),
    ];
    for (issuer, untrusted) in [(Some(&authority), Cause::UnknownAuthority), (None, Cause::SelfSigned)] {
        for (edit, cause) in cases.clone() {
            let server = Sample::new(issuer, edit);
            let url = server.serve(&TLS13, None).await;
            assert_eq!(get(&trusting(issuer.unwrap_or(&server)), &url).await.err(), cause.map(Into::into));
        }
        let url = Sample::new(issuer, |_| {}).serve(&TLS13, None).await;
        assert_eq!(get(&trusting(&stranger), &url).await, Err(untrusted.into()));
    }
}

#[tokio::test]
async fn pins_replace_authorities_and_a_record_cannot_undo_those_of_the_operator() {
    let server = Sample::new(None, |it| it.subject_alt_names.clear());
    let (url, right) = (server.serve(&TLS13, None).await, server.pin().to_string());
    let wrong = format!("sha256 Fingerprint={}", ["AB"; 32].join(":"));
    assert_eq!(wrong.parse::<Pin>().unwrap().to_string(), format!("sha256:{}", "ab".repeat(32)));
    let pins = [wrong, right];
    for (operator, record, works) in [
        (0..0, 0..2, true),
        (1..2, 0..0, true),
        (0..0, 0..1, false),
        (0..1, 1..2, false),
        (1..2, 0..1, false),
    ] {
        let connector = configured(json!({"hosts": [{"host": "127.0.0.1", "pins": pins[operator]}]}));
        let tls = TlsOptions::from_record(&server.certificate.pem(), &pins[record], "", "").unwrap();
        let error = get(&Outbound::with(connector.with_tls(tls)), &url).await.err();
        assert_eq!(error, (!works).then(|| Cause::PinMismatch(server.pin()).into()));
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_refused_client_certificate_is_named_and_the_request_is_unsent() {
    let (authority, other) = (Sample::new(None, |_| {}), Sample::new(None, |_| {}));
    let [known, stranger] = [&authority, &other].map(|issuer| Sample::new(Some(issuer), |_| {}));
    for (version, body_bytes) in [(&TLS12, 0), (&TLS13, 0), (&TLS13, 4 << 20)] {
        let (url, client) = (authority.serve(version, Some(&authority)).await, trusting(&authority));
        let send = |identity: Option<&Sample>, bytes| {
            let tls = TlsOptions { identity: identity.map(Sample::identity), ..TlsOptions::default() };
            client.fetch(
                Request::post(&url).extension(tls).body(vec![0; bytes].into()).unwrap(),
                PATIENCE,
                100,
            )
        };
        assert_eq!(send(Some(&known), 0).await.unwrap().into_body(), known.pin().to_string());
        assert_eq!(send(None, body_bytes).await.unwrap_err(), Cause::ClientCertificateRequired.into());
        assert_eq!(
            send(Some(&stranger), body_bytes).await.unwrap_err(),
            Cause::ClientCertificateRejected.into()
        );
    }
}

#[tokio::test]
async fn the_operators_certificate_serves_listed_tenants_only_and_rotates() {
    let (authority, directory) = (Sample::new(None, |_| {}), tempfile::tempdir().unwrap());
    let [old, new] = [(); 2].map(|()| Sample::new(Some(&authority), |_| {}));
    let write = |name: &str, pem: String| {
        std::fs::write(directory.path().join(name), pem).unwrap();
        directory.path().join(name)
    };
    let (cert, key) = (write("cert", old.certificate.pem()), write("key", old.key.serialize_pem()));
    let host = json!({"host": "127.0.0.1", "cert": cert, "key": key, "tenants": ["acme"]});
    let connector = configured(json!({"ca": write("ca", authority.certificate.pem()), "hosts": [host]}));
    let (url, shared) = (authority.serve(&TLS13, Some(&authority)).await, Outbound::with(connector.clone()));
    for requester in [Requester::Operator, Requester::tenant("acme")] {
        assert_eq!(get(&shared.on_behalf_of(requester), &url).await.unwrap(), old.pin().to_string());
    }
    // Neither the pooled connections nor the TLS sessions of the others are used.
    for requester in [Requester::AnyTenant, Requester::tenant("globex")] {
        assert_eq!(
            get(&shared.on_behalf_of(requester), &url).await,
            Err(Cause::ClientCertificateRequired.into())
        );
    }
    let connector = connector.on_behalf_of(Requester::Operator);
    let offers = |connector: Connector, host| {
        connector.tls_config(host, 1).unwrap().client_auth_cert_resolver.has_certs()
    };
    assert!(!offers(connector.clone().public_only(), "127.0.0.1") && !offers(connector.clone(), "a.test"));
    for (name, pem, presented) in
        [("cert", new.certificate.pem(), &old), ("key", new.key.serialize_pem(), &new)]
    {
        write(name, pem);
        await_reload().await;
        assert_eq!(get(&Outbound::with(connector.clone()), &url).await.unwrap(), presented.pin().to_string());
    }
}
