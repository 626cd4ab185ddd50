//! Random changes to signed responses. Two libraries parse the XML, and our code must keep their readings together.

use only1mcp_saml::Service;
use only1mcp_saml_test_support::xmlsec::{
    NOW_MS, PROVIDER, assertion, response, service, signature, template,
};
use only1mcp_test_support::fuzz::fuzz;

use crate::peer::{REQUEST, encoded};

const WORDS: &[&str] = &[
    "<",
    ">",
    "\"",
    " ",
    "\r",
    "é",
    "\u{feff}",
    "<!---->",
    "<?x y?>",
    "<![CDATA[]]>",
    "&#97;",
    "<x>",
    "<x/>",
    " ID='_a'",
    " xmlns='urn:x'",
    " xmlns:Name='x'",
    "<a:NameID>root</a:NameID>",
];

#[test]
fn fuzz_parser_saml_responses_are_refused_or_say_what_was_signed() {
    let (provider, service) = (PROVIDER.provider(), Service { key: None, ..service() });
    let verify = |xml: &str| provider.verify(&service, &encoded(xml), REQUEST, NOW_MS);
    let signed = [template(), response(&signature("_r"), &assertion(""))].map(|xml| PROVIDER.sign(&xml));
    let (alice, forged) = (verify(&signed[0]).unwrap(), assertion("").replace("alice", "root"));
    let words = [WORDS, &[forged.as_str()]].concat();
    fuzz(60, |rng| {
        let mut xml = rng.pick(&signed);
        // Most changes in other places leave no XML.
        let ends: Vec<usize> = xml.match_indices('>').flat_map(|(at, _)| [at, at + 1]).collect();
        if rng.percent(60) {
            xml.insert_str(rng.pick(&ends), rng.pick(&words));
        }
        let xml = rng.varied(&xml, WORDS);
        if let Ok(person) = verify(&xml) {
            assert_eq!(person, alice, "{xml}");
        }
    });
}
