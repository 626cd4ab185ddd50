use std::collections::BTreeSet;

use only1mcp_proto::admin as pb;
use prost::Message as _;
use prost_reflect::{Kind, MessageDescriptor};
use serde_json::{Value, json};

use super::extensions::is_amount;
use super::{read, write};
use crate::descriptors::{methods, reachable_messages};

fn input(method: &str) -> MessageDescriptor {
    methods().into_iter().find(|one| one.name() == method).unwrap().input()
}

fn parse(method: &str, json: &Value) -> Result<Vec<u8>, String> {
    read(&input(method), json.to_string().as_bytes()).map_err(|error| error.to_string())
}

/// Fails for a new field that this mapping cannot express, or whose bytes may be an amount.
#[test]
fn every_field_has_a_json_form() {
    let opaque = "address arguments_digest call canonical check chunk ciphertext cluster_id command_id commitment content \
                  decision digest digests frame frontier hash audit_hash html id ids json key lineage path previous \
                  resume_token signature start_hash subjects wrapped wrapped_generation wrapped_key";
    let opaque: BTreeSet<&str> = opaque.split_whitespace().collect();
    for message in reachable_messages() {
        for field in message.fields() {
            match field.kind() {
                Kind::Double | Kind::Float => panic!("{} is a float", field.full_name()),
                Kind::Bytes if is_amount(&field) => {
                    assert!(field.supports_presence(), "{}", field.full_name())
                }
                Kind::Bytes => assert!(opaque.contains(field.name()), "is {} money?", field.full_name()),
                Kind::Message(entry) if field.is_map() => {
                    assert_eq!(entry.map_entry_key_field().kind(), Kind::String, "{}", field.full_name());
                }
                _ => {}
            }
        }
        let defaults = write(&message, &[]).unwrap();
        assert!(
            read(&message, defaults.to_string().as_bytes()).unwrap().is_empty(),
            "{}",
            message.full_name()
        );
    }
}

#[test]
fn money_is_decimal_text_in_both_directions() {
    let role = |amount: Value| json!({"role": {"constraints": {"cost_limit_daily_usd": amount}}});
    for (text, pico) in [("12.5", 12_500_000_000_000_i128), ("0", 0), ("0.000000000001", 1)] {
        let encoded = parse("PutRole", &role(json!(text))).unwrap();
        let constraints = pb::PutRoleRequest::decode(encoded.as_slice()).unwrap().role.unwrap().constraints;
        assert_eq!(constraints.unwrap().cost_limit_daily_pico_usd.unwrap().to_vec(), pico.to_be_bytes());
        assert_eq!(
            write(&input("PutRole"), &encoded).unwrap()["role"]["constraints"]["costLimitDailyUsd"],
            text
        );
    }
    for wrong in [json!(12.5), json!("-1"), json!("0.0000000000001"), json!("NaN"), json!("")] {
        assert!(parse("PutRole", &role(wrong)).unwrap_err().contains("an amount in USD"));
    }
}

#[test]
fn a_command_id_has_three_spellings() {
    let id = |text: &str| parse("FinishUpgrade", &json!({"options": {"commandId": text}})).unwrap();
    assert_eq!(id("ffffffff-0000-0000-0000-000000000001"), id("FFFFFFFF000000000000000000000001"));
    assert_eq!(id("ffffffff-0000-0000-0000-000000000001"), id("/////wAAAAAAAAAAAAAAAQ=="));
    assert_eq!(id("_____wAAAAAAAAAAAAAAAQ"), id("/////wAAAAAAAAAAAAAAAQ=="));
}

#[test]
fn integers_are_numbers_or_text_within_their_range() {
    let node = |value: Value| parse("TransferLeader", &json!({"node": value}));
    assert_eq!(node(json!(u64::MAX)), node(json!("18446744073709551615")));
    assert_eq!(node(json!(10.0)).unwrap(), [8, 10]);
    for wrong in [json!(-1), json!(1.5), json!("18446744073709551616"), json!(true), json!("")] {
        assert_eq!(node(wrong).unwrap_err(), "node: must be an integer from 0 to 2^64 - 1");
    }
}

#[test]
fn errors_name_the_field_and_never_its_value() {
    let cases = [
        ("ListRoles", json!([]), "body: must be an object"),
        (
            "ListRoles",
            json!({"pagesize": 1}),
            "pagesize: is not a field of ListRolesRequest (did you mean \"pageSize\"?)",
        ),
        (
            "ListRoles",
            json!({"pageSize": 1, "page_size": 2}),
            "page_size: is given twice, in different spellings",
        ),
        (
            "ListRoles",
            json!({"consistency": {"level": 9}}),
            "consistency.level: must be one of LEVEL_LINEARIZABLE, ",
        ),
        ("PutRole", json!({"role": {"permissions": "hush"}}), "role.permissions: must be an array"),
        (
            "PutRole",
            json!({"role": {"permissions": ["hush", null]}}),
            "role.permissions[1]: must be a string",
        ),
        (
            "Apply",
            json!({"records": [{"record": {"role": {}, "deny": {}}}]}),
            "records[0].record.deny: cannot be combined with role",
        ),
        ("Apply", json!({"file": "rolez: []"}), "file: line 1: "),
        ("Apply", json!({"file": {"roles": [{"id": []}]}}), "file: a value in it is a list, not a string"),
        ("Apply", json!({"file": "", "prune": true}), "file: is empty"),
        ("Apply", json!({"file": {"roles": [{"id": "${HOME}"}]}}), "file: "),
    ];
    for (method, json, expected) in cases {
        let error = parse(method, &json).unwrap_err();
        assert!(error.starts_with(expected) && !error.contains("hush"), "{json}: {error}");
    }
    let nested = "[".repeat(100_000);
    assert!(read(&input("Apply"), nested.as_bytes()).unwrap_err().to_string().contains("not valid JSON"));
}

#[test]
fn records_are_accepted_in_their_file_form() {
    let apply = |json: Value| pb::ApplyRequest::decode(parse("Apply", &json).unwrap().as_slice()).unwrap();
    let from_text = apply(json!({"dryRun": true, "file": "source: git\nroles: [{id: support}]"}));
    assert_eq!(
        from_text,
        apply(json!({"file": {"roles": [{"id": "support"}]}, "source": "git", "dryRun": true}))
    );
    assert!(from_text.dry_run && from_text.records.len() == 1);
    assert_eq!(apply(json!({"source": "ci", "file": "source: git"})).source, "ci");
}

#[test]
fn explicit_empty_values_clear_limits() {
    let read =
        |method, json: Value| super::read_request(&input(method), json.to_string().as_bytes()).unwrap();
    let constraints = json!({"mfaRequired": false, "ipAllowlist": {}, "timeWindow": null, "calls": {}});
    let role = json!({"id": "r", "permissions": [], "constraints": constraints});
    let expected = ["constraints.calls", "constraints.mfa_required"].map(str::to_owned).into();
    let put = pb::PutRoleRequest::decode(&*read("PutRole", json!({"role": role}))).unwrap();
    assert_eq!(BTreeSet::from_iter(put.options.unwrap().clear), expected);
    let records = json!([{"record": {"role": {"id": "other"}}}, {"record": {"role": role}}]);
    let apply = pb::ApplyRequest::decode(&*read("Apply", json!({"records": records}))).unwrap();
    assert!(apply.records[0].clear.is_empty());
    assert_eq!(BTreeSet::from_iter(apply.records[1].clear.clone()), expected);
}
