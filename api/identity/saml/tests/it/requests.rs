//! Login requests in both bindings, and the metadata that selects them.

use aws_lc_rs::signature::{RSA_PKCS1_2048_8192_SHA256, UnparsedPublicKey};
use only1mcp_saml::{IdentityProvider, LoginRequest, Problems, Service, reduce_metadata};
use only1mcp_saml_test_support::xmlsec::*;
use saml_rs::binding::base64_decode;

use crate::peer::{REQUEST, element, redirect};

fn wanting_signatures(binding: &str) -> String {
    PROVIDER.metadata(binding).replace("<IDPSSODescriptor", "<IDPSSODescriptor WantAuthnRequestsSigned='1'")
}

fn posted(metadata: &str) -> String {
    let request =
        IdentityProvider::parse(metadata).unwrap().login_request(&service(), REQUEST, "x&y", NOW_MS);
    let Ok(LoginRequest::Post { action, fields }) = request else { panic!("{request:?}") };
    assert_eq!(action, "https://idp.example/sso?a=1&b=2");
    assert_eq!((fields[0].0, &fields[1..]), ("SAMLRequest", &[("RelayState", "x&y".to_owned())][..]));
    String::from_utf8(base64_decode(&fields[0].1).unwrap()).unwrap()
}

#[test]
fn a_form_is_posted_where_there_is_no_redirect() {
    let plain = posted(&PROVIDER.metadata("HTTP-POST"));
    assert!(element(&plain, "AuthnRequest").contains(REQUEST) && !plain.contains("Signature"));
    let signed = posted(&wanting_signatures("HTTP-POST"));
    let verify =
        |xml: &str| OWN.xmlsec("--verify --enabled-key-data key-name --pubkey-cert-pem certificate", xml, "");
    succeed(verify(&signed));
    assert!(!verify(&signed.replace("urn:gateway", "urn:other")).status.success());
}

#[test]
fn a_redirect_is_signed_over_its_own_parameters() {
    let provider = IdentityProvider::parse(&wanting_signatures("HTTP-Redirect")).unwrap();
    let url = redirect(provider.login_request(&service(), REQUEST, "x&y", NOW_MS));
    let (signed, _) =
        url.strip_prefix("https://idp.example/sso?a=1&b=2&").unwrap().split_once("&Signature=").unwrap();
    assert!(
        signed.starts_with("SAMLRequest=") && signed.contains("&RelayState=x%26y&SigAlg=http%3A"),
        "{signed}"
    );
    let signature = base64_decode(&url::form_urlencoded::parse(url.as_bytes()).last().unwrap().1).unwrap();
    let key = UnparsedPublicKey::new(&RSA_PKCS1_2048_8192_SHA256, OWN.pair.public_key_raw());
    key.verify(signed.as_bytes(), &signature).unwrap();

    assert_eq!(provider.problems(&service(), NOW_MS), Problems::default());
    let keyless = Service { key: None, ..service() };
    assert!(provider.problems(&keyless, NOW_MS).errors[0].contains("signed requests"));
    assert!(!redirect(provider.login_request(&keyless, REQUEST, "", NOW_MS)).contains("Signature"));
}

#[test]
fn reduced_metadata_is_small_and_equivalent() {
    let claims = format!("<Attribute Name='{}'/>", "c".repeat(200)).repeat(400);
    let end =
        format!("{claims}</IDPSSODescriptor><IDPSSODescriptor protocolSupportEnumeration='urn:saml1'/>");
    for metadata in [
        PROVIDER.metadata("HTTP-Redirect"),
        wanting_signatures("HTTP-POST")
            .replace("'urn:idp'", "'urn:&quot;&amp;' validUntil='2031-01-01T00:00:00.5'"),
    ] {
        let metadata = metadata.replace("</IDPSSODescriptor>", &end);
        let reduced = reduce_metadata(&metadata).unwrap();
        assert!(reduced.len() < 2048, "{reduced}");
        assert_eq!(reduced.contains("2031-01-01T00:00:00.5Z"), metadata.contains("validUntil"));
        assert_eq!(IdentityProvider::parse(&reduced).unwrap(), IdentityProvider::parse(&metadata).unwrap());
        assert_eq!(reduce_metadata(&reduced), Ok(reduced));
    }
}

#[test]
fn demand_for_signed_requests_is_only_a_warning_for_keycloak() {
    let counts = |metadata: &str| {
        let found =
            IdentityProvider::parse(metadata).unwrap().problems(&Service { key: None, ..service() }, NOW_MS);
        (found.errors.len(), found.warnings.iter().filter(|warning| warning.contains("Keycloak")).count())
    };
    let metadata = wanting_signatures("HTTP-Redirect");
    assert_eq!(counts(&metadata), (1, 0));
    assert_eq!(counts(&metadata.replace("/sso?", "/realms/acme/protocol/saml?")), (0, 1));
}
