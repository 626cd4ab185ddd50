//! The forms of XML signatures that are accepted, and those that are not.

use aws_lc_rs::rand::SystemRandom;
use aws_lc_rs::signature::{RSA_PSS_SHA256, RsaKeyPair};
use bergshamra::c14n::{C14nMode, canonicalize};
use only1mcp_saml_test_support::xmlsec::*;
use rcgen::{PKCS_ECDSA_P256_SHA256, PKCS_ECDSA_P384_SHA384, PKCS_ECDSA_P521_SHA512};

use crate::peer::{REQUEST, assert_refused, element, encoded};

#[test]
fn every_canonicalization_works_and_comments_never_truncate() {
    for method in [EXCLUSIVE, INCLUSIVE, "http://www.w3.org/2006/12/xml-c14n11"] {
        for method in [method.to_owned(), format!("{}#WithComments", method.trim_end_matches('#'))] {
            for xml in [template(), response(&signature("_r"), &assertion(""))] {
                let signed = PROVIDER.sign(&xml.replace(EXCLUSIVE, &method));
                assert_accepted(&signed.replace("@acme", "@acme<!-- -->"));
                assert_refused(verify(&signed.replace("@acme", "@acme<?x?>")), "not valid");
            }
        }
    }
    assert_accepted(&signed_with(&format!("<ds:Transform Algorithm='{EXCLUSIVE}'></ds:Transform>"), ""));
    assert_accepted(&PROVIDER.sign(&response(&signature("_r").replace("#_r", ""), &assertion(""))));
}

#[test]
fn inclusive_prefixes_are_honored_up_to_a_bound() {
    let with = |count: usize| {
        let list =
            format!("<InclusiveNamespaces xmlns='{EXCLUSIVE}' PrefixList='{}'/>", vec!["p"; count].join(" "));
        signed_with("</ds:Transform>", &format!("{list}</ds:Transform>"))
    };
    assert_accepted(&with(64));
    assert_refused(verify(&with(65)), "transform");
}

#[test]
fn namespace_declarations_are_bounded() {
    let good = PROVIDER.sign(&template());
    let with = |declarations: String| good.replacen(" ID=", &format!("{declarations} ID="), 1);
    // The response, the assertion and the signature declare one each.
    let many = |count: usize| {
        let declare =
            |range: std::ops::Range<usize>| range.map(|n| format!(" xmlns:n{n}='urn:n'")).collect::<String>();
        with(declare(3..33)).replace("<a:Assertion ", &format!("<a:Assertion{} ", declare(33..count)))
    };
    assert_accepted(&many(64));
    assert_refused(verify(&many(65)), "namespace");
    assert_accepted(&with(format!(" xmlns:n='{}'", "u".repeat(511))));
    assert_refused(verify(&with(format!(" xmlns:n='{}'", "u".repeat(512)))), "namespace");
}

#[test]
fn ecdsa_and_rsa_pss_are_verified() {
    for (curve, method) in [
        (&PKCS_ECDSA_P256_SHA256, "ecdsa-sha256"),
        (&PKCS_ECDSA_P384_SHA384, "ecdsa-sha384"),
        (&PKCS_ECDSA_P384_SHA384, "ecdsa-sha256"),
        (&PKCS_ECDSA_P521_SHA512, "ecdsa-sha512"),
    ] {
        let keys = Keys::new(curve);
        let xml = keys.sign(&template().replace("rsa-sha256", method));
        keys.provider().verify(&service(), &encoded(&xml), REQUEST, NOW_MS).expect(method);
        assert_refused(verify(&xml), "a key that the metadata does not have");
    }
    // xmlsec1 1.2 has no RSA-PSS, so only the digest is its work.
    let xml = PROVIDER
        .sign(&template())
        .replace("2001/04/xmldsig-more#rsa-sha256", "2007/05/xmldsig-more#sha256-rsa-MGF1");
    assert_refused(verify(&xml), "not valid");
    let info = element(&xml, "SignedInfo").replacen('>', &format!(" xmlns:ds='{DSIG}'>"), 1);
    let info = canonicalize::<&str>(&info, C14nMode::Exclusive, None, &[]).unwrap();
    let (key, mut value) = (RsaKeyPair::from_pkcs8(PROVIDER.pair.serialized_der()).unwrap(), [0; 256]);
    key.sign(&RSA_PSS_SHA256, &SystemRandom::new(), &info, &mut value).unwrap();
    let value = format!("<ds:SignatureValue>{}</ds:SignatureValue>", encoded(value));
    assert_accepted(&xml.replace(element(&xml, "SignatureValue"), &value));
}

#[test]
fn serialization_and_key_hints_do_not_matter() {
    let good = PROVIDER.sign(&template());
    let certificate = element(&good, "X509Certificate");
    let renewed = format!("<ds:X509Certificate>{}</ds:X509Certificate>", encoded(OWN.certificate.der()));
    assert_accepted(
        &format!("<?xml version='1.0' encoding='UTF-8'?>\n<!-- ü -->{good}\n").replace('\n', "\r\n"),
    );
    for replacement in ["", &renewed, &certificate.replace('\n', "&#13;\n")] {
        assert_accepted(&good.replace(certificate, replacement));
    }
}

#[test]
fn a_signature_covers_only_its_parent_and_everything_in_it() {
    let good = PROVIDER.sign(&template());
    let own = element(&good, "Signature");
    for xml in [
        good.replace(own, "").replace("<p:Status>", &format!("{own}<p:Status>")),
        good.replace("URI=\"#_a\"", "URI=\"Cargo.toml\""),
        good.replace("URI=\"#_a\"", "ds:URI=\"Cargo.toml\" URI=\"#_a\""),
        good.replace(own, &format!("<a:Advice>{own}</a:Advice>{own}")),
        good.replace(own, &format!("<a:Advice>{own}</a:Advice>")),
    ] {
        assert_refused(verify(&xml), "one assertion under its signature");
    }
    let xpath =
        "<ds:Transform Algorithm='http://www.w3.org/TR/1999/REC-xpath-19991116'><ds:XPath>false()</ds:XPath>";
    assert_refused(
        verify(&signed_with(&format!("<ds:Transform Algorithm='{EXCLUSIVE}'>"), xpath)),
        "transform",
    );
}
