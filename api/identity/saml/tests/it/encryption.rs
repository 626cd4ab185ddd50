//! Encrypted assertions, identifiers and attributes.

use aws_lc_rs::rsa::{self, OaepPublicEncryptingKey, PrivateDecryptingKey};
use only1mcp_saml::{Service, ServiceKey};
use only1mcp_saml_test_support::xmlsec::*;

use crate::peer::{REQUEST, assert_refused, element, encoded};

const ENC: &str = "http://www.w3.org/2001/04/xmlenc#";
const ENC11: &str = "http://www.w3.org/2009/xmlenc11#";
const CBC: &str = "http://www.w3.org/2001/04/xmlenc#aes256-cbc";
const UNDECRYPTABLE: &str = "cannot be decrypted and verified";

fn encrypt(recipient: &Keys, name: &str, cipher: &str, plaintext: &str) -> String {
    let value = "<e:CipherData><e:CipherValue/></e:CipherData>";
    let template = format!(
        "<e:EncryptedData xmlns:e='{ENC}'><e:EncryptionMethod Algorithm='{cipher}'/><ds:KeyInfo xmlns:ds='{DSIG}'>\
         <e:EncryptedKey xmlns:e='{ENC}'><e:EncryptionMethod Algorithm='{ENC}rsa-oaep-mgf1p'/>{value}</e:EncryptedKey>\
         </ds:KeyInfo>{value}</e:EncryptedData>"
    );
    let bits = &cipher.split_once("#aes").unwrap().1[..3];
    let arguments =
        format!("--encrypt --pubkey-cert-pem certificate --session-key aes-{bits} --binary-data data");
    let data = succeed(recipient.xmlsec(&arguments, &template, plaintext));
    format!("<a:{name} xmlns:a='{URN}assertion'>{data}</a:{name}>")
}

fn encrypted(plaintext: &str) -> String {
    response("", &encrypt(&OWN, "EncryptedAssertion", CBC, plaintext))
}

fn signed_assertion() -> String {
    PROVIDER.sign(&assertion(&signature("_a")))
}

#[test]
fn every_advertised_cipher_works() {
    let (metadata, plaintext) = (service().metadata().unwrap(), signed_assertion());
    let ciphers: Vec<_> = metadata.split('"').filter(|value| value.contains("#aes")).collect();
    assert_eq!(ciphers.len(), 6);
    assert!(metadata.contains(&encoded(OWN.certificate.der())));
    for cipher in ciphers {
        assert_accepted(&response("", &encrypt(&OWN, "EncryptedAssertion", cipher, &plaintext)));
    }
}

#[test]
fn only_oaep_transports_keys() {
    let good = encrypted(&signed_assertion());
    let (key, value) = (element(&good, "EncryptedKey"), element(&good, "CipherValue"));
    let sibling = |keys: &str| {
        let pointer = "<ds:RetrievalMethod URI='#key'/>";
        good.replace(key, pointer).replace("</e:EncryptedData>", &format!("</e:EncryptedData>{keys}"))
    };
    let foreign = key.replace(value, "<e:CipherValue>AAAA</e:CipherValue>");
    assert_accepted(&sibling(&(foreign.repeat(3) + key)));
    assert_refused(verify(&sibling(&(foreign.repeat(4) + key))), "too many recipients");
    assert_refused(verify(&good.replace("rsa-oaep-mgf1p", "rsa-1_5")), "choose RSA-OAEP");
    assert_refused(verify(&good.replace("aes256-cbc", "tripledes-cbc")), "choose AES");
    assert_accepted(&good.replace(&format!("{ENC}rsa-oaep-mgf1p"), &format!("{ENC11}rsa-oaep")));

    // xmlsec1 1.2 knows only SHA-1 here, so its content key is wrapped again.
    let private = || PrivateDecryptingKey::from_pkcs8(OWN.pair.serialized_der()).unwrap();
    let wrapped =
        saml_rs::binding::base64_decode(&value.split(['<', '>']).nth(2).unwrap().replace('\n', "")).unwrap();
    let (mut plain, mut again) = ([0; 256], [0; 256]);
    let unwrapping = rsa::OaepPrivateDecryptingKey::new(private()).unwrap();
    let plain = unwrapping.decrypt(&rsa::OAEP_SHA1_MGF1SHA1, &wrapped, &mut plain, None).unwrap();
    let wrapping = OaepPublicEncryptingKey::new(private().public_key()).unwrap();
    wrapping.encrypt(&rsa::OAEP_SHA256_MGF1SHA256, plain, &mut again, Some(b"label")).unwrap();
    let sha256 = sibling(&format!(
        "<EncryptedKey xmlns='{ENC}'><EncryptionMethod Algorithm='{ENC11}rsa-oaep'><OAEPparams>{}</OAEPparams>\
         <DigestMethod xmlns='{DSIG}' Algorithm='{ENC}sha256'/><MGF xmlns='{ENC11}' Algorithm='{ENC11}mgf1sha256'/>\
         </EncryptionMethod><CipherData><CipherValue>{}</CipherValue></CipherData></EncryptedKey>",
        encoded("label"),
        encoded(again)
    ));
    assert_accepted(&sha256);
    assert_refused(verify(&sha256.replace("mgf1sha256", "mgf1sha1")), "same hash function");
}

#[test]
fn plaintext_can_depend_on_the_namespaces_around_it() {
    let in_place = signed_with(EXCLUSIVE, INCLUSIVE);
    assert_accepted(&encrypted(element(&in_place, "Assertion")));
    let alone = PROVIDER.sign(&assertion(&signature("_a").replace(EXCLUSIVE, INCLUSIVE)));
    assert_accepted(&encrypted(&format!("<?xml version='1.0'?>\n{alone}")));
    assert_accepted(&encrypted(&signed_assertion().replace(&format!(" xmlns:a=\"{URN}assertion\""), "")));
}

#[test]
fn a_response_signature_is_verified_before_decrypting() {
    let content = encrypt(&OWN, "EncryptedAssertion", CBC, &assertion(""));
    let good = PROVIDER.sign(&response(&signature("_r"), &content));
    assert_accepted(&good);
    assert_refused(verify(&good.replace("<e:CipherValue>", "<e:CipherValue>AAAA")), "signature is not valid");
    assert_refused(verify(&good.replace(element(&good, "Signature"), "")), UNDECRYPTABLE);
    let keyless = Service { key: None, ..service() };
    assert_refused(
        PROVIDER.provider().verify(&keyless, &encoded(good), REQUEST, NOW_MS),
        "configure a service key",
    );
}

#[test]
fn failures_before_authentication_are_indistinguishable() {
    let signed = signed_assertion();
    let good = encrypted(&signed);
    let expected = verify(&response("", &encrypt(&PROVIDER, "EncryptedAssertion", CBC, &signed)));
    assert_refused(expected.clone(), UNDECRYPTABLE);
    let (head, tail) = good.split_at(good.rfind("</e:CipherValue>").unwrap());
    let head = &head[..head.rfind('>').unwrap() + 1];
    for length in [0, 16, 31, 32] {
        assert_eq!(verify(&format!("{head}{}{tail}", encoded(vec![7; length]))), expected);
    }
    for plaintext in [
        "<not XML".to_owned(),
        assertion(""),
        signed.replace("alice", "admin"),
        signed.repeat(2),
        OWN.sign(&assertion(&signature("_a"))),
        assertion("")
            .replace("<a:AuthnStatement/>", &format!("<a:Advice>{signed}</a:Advice><a:AuthnStatement/>")),
        signed.replace(" Name=", " xmlns:Name='urn:other' Name="),
        PROVIDER.sign(&assertion(&signature("_a").replace(&format!("{ENC}sha256"), &format!("{DSIG}sha1")))),
    ] {
        assert_eq!(verify(&encrypted(&plaintext)), expected, "{plaintext}");
    }
    assert_refused(verify(&good.replace("</p:Status>", &format!("</p:Status>{signed}"))), "one assertion");
    assert_refused(PROVIDER.provider().verify(&service(), &encoded(good), REQUEST, NOW_MS * 2), "expired");
}

#[test]
fn identifiers_and_attributes_are_decrypted() {
    let mut xml = template();
    for (plain, name) in [("NameID", "EncryptedID"), ("Attribute", "EncryptedAttribute")] {
        let plain = element(&xml, plain).to_owned();
        let plain = &plain[plain.rfind("<a:Attribute ").unwrap_or(0)..];
        xml = xml.replace(plain, &encrypt(&OWN, name, CBC, plain));
    }
    assert!(!xml.contains("alice") && !xml.contains("engineering"));
    assert_accepted(&PROVIDER.sign(&xml));
}

#[test]
fn a_service_key_needs_its_own_certificate() {
    // In PKCS#8, the PKCS#1 structure follows a header of fixed length.
    let pkcs1 = encoded(&OWN.pair.serialized_der()[26..]);
    let pkcs1 = format!("-----BEGIN RSA {0}-----\r\n  {pkcs1}\r\n-----END RSA {0}-----\r\n", "PRIVATE KEY");
    let key = ServiceKey::parse(&(PROVIDER.certificate.pem() + &OWN.certificate.pem() + &pkcs1)).unwrap();
    assert_eq!(format!("{key:?}"), "ServiceKey { .. }");
    assert_eq!(Service { key: Some(&key), ..service() }.metadata(), service().metadata());
    for (pem, words) in [
        (pkcs1 + &PROVIDER.certificate.pem(), "no certificate that matches"),
        (OWN.certificate.pem(), "RSA private key"),
        (Keys::new(&rcgen::PKCS_ECDSA_P256_SHA256).pem(), "RSA private key"),
    ] {
        assert!(ServiceKey::parse(&pem).unwrap_err().to_string().contains(words), "{words}");
    }
}
