//! The filters and the cache find exactly what the plain search finds.

use std::sync::Arc;

use only1mcp_domain::ids::{RecordId, TenantId};
use only1mcp_domain::model::InspectionAction::{Mask, Observe, Refuse};
use only1mcp_domain::model::{CustomDetector, Glob, InspectionExemption, InspectionRule, Place, ValueDigest};
use only1mcp_domain::time::TimestampMs;
use only1mcp_domain_test_support::secrets::Generator;
use only1mcp_inspection::{Examination, Exemptions, Scanner, SearchCache};
use only1mcp_test_support::fuzz::fuzz;
use serde_json::json;

use crate::rules::{compile, rule};

const PATTERNS: [&str; 14] = [
    r"B-\d+",
    r"(?i)\bdrop\s+table\b",
    r"^select",
    r"(?m)^end$",
    r"x{5,7}y",
    r"\d{9}",
    r"pin=\S+",
    r"(?i)straße|kelvin",
    r"a*",
    r"\Bon\B",
    r"[^\x00-\x7f]{2}$",
    r"(?P<secret>T-[0-9]{2,3})z?",
    r"(?s)begin.{0,40}end",
    r"q{0}ü",
];
const PARTS: [&str; 24] = [
    "B-1",
    "B-12",
    "DROP\nTABLE",
    "édrop table",
    "select",
    "\nend\n",
    "xxxxxxy",
    "xxxxy",
    "219099999",
    "pin=1,2",
    "STRAßE",
    "\u{212a}elvin",
    "bone",
    "日本",
    "T-123z",
    "begin",
    "ü",
    "ssn: ",
    "ann@northwind-traders.com",
    "Qi0xMiBhbmQgVC0xMjN6IGhlcmU=",
    r"\u0042-7",
    r#"{"a":"\u0073elect B-1"}"#,
    "4532 0151 1283 0366",
    "name,mrn\nAnn,884512\n",
];

fn examine(
    cache: Option<&SearchCache>,
    rules: &[Arc<Scanner>],
    exemptions: &Exemptions,
    json: &str,
    is_model: bool,
) -> String {
    let (mut examination, tenant) = (Examination::new(exemptions.clone()), TenantId::system());
    examination.reads_nested_json = is_model;
    examination.scan_with(cache.map(|cache| (cache, &tenant)), rules, Place::Arguments, json);
    format!("{examination:?} {:?}", examination.objections(rules))
}

fn exemption(rule: &str, value: &str) -> Arc<InspectionExemption> {
    Arc::new(InspectionExemption {
        tenant: TenantId::system(),
        id: RecordId::new("e").unwrap(),
        rule: RecordId::new(rule).unwrap(),
        tools: Glob::new("*").unwrap(),
        place: None,
        kind: String::new(),
        pointer: String::new(),
        value: Some(ValueDigest::with_salt("salt", value)),
        reason: "Sample".into(),
        expires_at: None,
    })
}

#[test]
fn fuzz_parser_conversation_has_the_findings_of_the_plain_search() {
    let secrets = Vec::from_iter(Generator(5).samples().into_iter().map(|sample| sample.text));
    let cache = SearchCache::default();
    fuzz(40, |rng| {
        let rules = Vec::from_iter((0..1 + rng.below(5)).map(|number| {
            let patterns = Vec::from_iter((0..rng.below(4)).map(|_| PATTERNS[rng.below(PATTERNS.len())]));
            let custom_detectors = (0..rng.below(4)).map(|number| CustomDetector {
                name: format!("own{number}"),
                regex: PATTERNS[rng.below(PATTERNS.len())].to_owned(),
                keywords: ["b-", "T-", "TABLE"].map(str::to_owned)[..rng.below(4)].to_vec(),
            });
            InspectionRule {
                custom_detectors: custom_detectors.collect(),
                detectors: ["secrets", "personal_data"].map(str::to_owned)[..rng.below(3)].to_vec(),
                ..rule(&format!("r{number}"), [Mask, Observe, Refuse][rng.below(3)], &patterns)
            }
        }));
        let (rules, all) = (compile(&rules), [exemption("r0", "B-1"), exemption("r1", "4532015112830366")]);
        assert!(rules.iter().all(|rule| rule.error().is_none()));
        let mut messages = Vec::new();
        for _ in 0..8 {
            // A text that is a JSON object is also searched string by string.
            let mut text = ["", "", "{\"b\":\"", PARTS[21]][rng.below(4)].to_owned();
            for _ in 0..1 + rng.below(4) {
                text += [PARTS[rng.below(PARTS.len())], &secrets[rng.below(secrets.len())]][rng.below(5) / 4];
                text += &" plus its key".repeat([0, 1, 30][rng.below(3)]);
            }
            // The same text under other names has other findings.
            messages.extend(
                (0..1 + rng.below(2))
                    .map(|_| json!({(["content", "ssn", "password", "B-1"][rng.below(4)]): text})),
            );
            let json = json!({"messages": messages}).to_string();
            let (exemptions, is_model) =
                (Exemptions::new(&all[..rng.below(3)], None, TimestampMs(0)), rng.below(4) > 0);
            let [plain, cached] =
                [None, Some(&cache)].map(|cache| examine(cache, &rules, &exemptions, &json, is_model));
            assert_eq!(cached, plain, "{json} {:?}", Vec::from_iter(rules.iter().map(|one| &one.rule)));
        }
    });
}

#[test]
fn repeated_conversation_is_not_searched_again() {
    let rules =
        compile(&[InspectionRule { detectors: vec!["personal_data".into()], ..rule("r", Observe, &[]) }]);
    // Each encoded word is decoded into a new string.
    let (cache, json) = (SearchCache::default(), json!({"content": "a%20b ".repeat(1_000)}).to_string());
    let [first, second] = [(); 2].map(|()| {
        allocation_counter::measure(|| {
            drop(examine(Some(&cache), &rules, &Exemptions::default(), &json, true))
        })
        .count_total
    });
    assert!(first > 1_000 && second < 50, "{first} allocations, then {second}");
}
