//! Metadata in the shapes that providers give it, written here around the peer's real key.

use only1mcp_saml::{IdentityProvider, Problems, SamlError, Service};

use crate::peer::{Peer, REQUEST, SERVICE, assert_refused, element, encoded, redirect};

const SIGNING: &str = "use='signing'";
const DAY_MS: u64 = 86_400_000;

fn key(usage: &str, certificate: &str) -> String {
    format!(
        "<KeyDescriptor {usage}><KeyInfo xmlns='http://www.w3.org/2000/09/xmldsig#'><X509Data>
        <X509Certificate>\r\n  {certificate}\r\n</X509Certificate></X509Data></KeyInfo></KeyDescriptor>"
    )
}

/// An entity that has other roles too, as those of Entra ID and ADFS do.
fn entity(keys: &str, keys_of_other_roles: &str) -> String {
    format!(
        "<EntityDescriptor xmlns='urn:oasis:names:tc:SAML:2.0:metadata' entityID='https://idp.acme.example/metadata'>
        <RoleDescriptor xmlns:xsi='http://www.w3.org/2001/XMLSchema-instance'
          xsi:type='fed:SecurityTokenServiceType'>{keys_of_other_roles}</RoleDescriptor>
        <SPSSODescriptor>{keys_of_other_roles}</SPSSODescriptor>
        <IDPSSODescriptor>{keys}
        <SingleSignOnService Binding='urn:oasis:names:tc:SAML:2.0:bindings:HTTP-POST'
          Location='https://idp.acme.example/post'/>
        <SingleSignOnService Binding='urn:oasis:names:tc:SAML:2.0:bindings:HTTP-Redirect'
          Location='https://idp.acme.example/sso?a=1&amp;b=2'/>
        </IDPSSODescriptor></EntityDescriptor>"
    )
}

pub fn only_signing_keys_of_the_provider_count(peer: &Peer) {
    let certificate = element(&peer.metadata, "X509Certificate").split(['<', '>']).nth(2).unwrap();
    let (own, other) = (key(SIGNING, certificate), key(SIGNING, &peer.stranger));
    let without_key = peer.good.replace(element(&peer.good, "KeyInfo"), "");
    let verify = |metadata: &str, xml: &str| {
        IdentityProvider::parse(metadata).unwrap().verify(&SERVICE, &encoded(xml), REQUEST, peer.now_ms)
    };
    for metadata in [
        format!("\u{feff}<?xml version='1.0'?>{}", entity(&format!("{other}{own}{other}"), &other)),
        format!("\n<EntitiesDescriptor>{}</EntitiesDescriptor>", entity(&own, "")),
        entity(&(key("", certificate) + &other), ""),
    ] {
        verify(&metadata, &peer.good).unwrap();
        verify(&metadata, &without_key).unwrap();
    }
    for metadata in [entity(&other, &own), entity(&(key("use='encryption'", certificate) + &other), "")] {
        assert_refused(verify(&metadata, &peer.good), "a key that the metadata does not have");
        assert_refused(verify(&metadata, &without_key), "signature is not valid");
    }
}

pub fn faults_are_named(peer: &Peer) {
    let one = key(SIGNING, &peer.stranger);
    let good = entity(&one, "");
    for (metadata, words) in [
        ("Not found".to_owned(), "cannot be read"),
        (good.clone() + &" ".repeat(1 << 20), "cannot be read"),
        (SERVICE.metadata().unwrap(), "no identity provider"),
        (format!("<EntitiesDescriptor>{good}{good}</EntitiesDescriptor>"), "several"),
        (entity(&key(SIGNING, "AAAA"), &one), "no signing certificate"),
        (entity(&one.repeat(17), ""), "more than 16"),
        (good.replace("bindings:HTTP", "bindings:SOAP"), "HTTP-Redirect or HTTP-POST"),
        (good.replace("Location='https", "Location='javascript"), "not a web address"),
    ] {
        let error = IdentityProvider::parse(&metadata).unwrap_err();
        assert!(matches!(&error, SamlError::Unusable(why) if why.contains(words)), "{words}: {error}");
    }
    assert_eq!(peer.provider.problems(&SERVICE, peer.now_ms), Problems::default());
    let with = |more: &str| good.replace("<IDPSSODescriptor", &format!("<IDPSSODescriptor {more}"));
    for (metadata, now_ms, words) in [
        (good.clone(), peer.now_ms + 400 * DAY_MS, "expired"),
        (good.clone(), peer.now_ms - 2 * DAY_MS, "not valid before"),
        (with("validUntil='2020-01-01T00:00:00.000Z'"), peer.now_ms, "valid until 2020"),
        (good.replace("https:", "http:"), peer.now_ms, "not https"),
    ] {
        let Problems { errors, warnings } =
            IdentityProvider::parse(&metadata).unwrap().problems(&SERVICE, now_ms);
        assert!(
            errors.is_empty() && warnings.len() == 1 && warnings[0].contains(words),
            "{words}: {warnings:?}"
        );
    }
}

pub fn requests_keep_the_query_and_check_their_parts(peer: &Peer) {
    let provider = IdentityProvider::parse(&entity(&key(SIGNING, &peer.stranger), "")).unwrap();
    let _: &(dyn Send + Sync) = &provider;
    let address = redirect(provider.login_request(&SERVICE, REQUEST, "x&y", 0));
    assert!(address.starts_with("https://idp.acme.example/sso?a=1&b=2&SAMLRequest="), "{address}");
    assert!(address.ends_with("&RelayState=x%26y"), "{address}");
    for id in ["", "1st", "_\"", &"a".repeat(257)] {
        provider.login_request(&SERVICE, id, "", 0).unwrap_err();
    }
    Service { consumer_url: "/back", ..SERVICE }.metadata().unwrap_err();
}
