//! The JSON and the HTML form: what they show of encrypted records, and the bounds of tables.

use std::collections::BTreeMap;

use only1mcp_domain::ids::RecordId;
use only1mcp_domain::limits::{SUBJECT_EXPORT_ROWS_MAX, SUBJECT_EXPORT_TABLE_BYTES_MAX};
use only1mcp_domain::model::{Confidential, Credential, ScimGroup, ScimUser};
use only1mcp_domain::state::{State, Versioned};
use only1mcp_privacy::export::{Encrypted, ExportWriter, sections, write_records};
use only1mcp_proto::admin as pb;
use serde_json::{Value, json};

use crate::ann;

fn stored<T>(value: T) -> Versioned<T> {
    Versioned { revision: 1, value }
}

fn provisioned() -> State {
    let (mut state, person) = (State::default(), ann(false));
    let (tenant, id) = (person.tenant.clone(), RecordId::from(&person.id));
    let [provider, group] = ["okta", "g1"].map(|id| RecordId::new(id).unwrap());
    let user = ScimUser {
        tenant: tenant.clone(),
        id: id.clone(),
        provider: provider.clone(),
        profile: Confidential::new(json!({"title": "<b>Engineer</b>"}).to_string()),
        names: vec!["hush-name".into()],
        groups: vec!["g1".into()],
        active: true,
        deleted: false,
    };
    let platform = ScimGroup {
        tenant: tenant.clone(),
        id: group.clone(),
        provider,
        name: "Platform".into(),
        external_id: String::new(),
        created_at_ms: 0,
        updated_at_ms: 0,
        former_names: Vec::new(),
    };
    let secrets = json!({"password": "hush-hash", "totp": "hush-seed", "phone": "+12025550100"});
    let credential = Credential {
        secrets: Confidential::new(secrets.to_string()),
        methods: vec!["password".into(), "sms".into()],
        invitation: "hush-invitation".into(),
        failures: BTreeMap::from([("password".to_owned(), 2)]),
        ..state.credential(&tenant, &person.id)
    };
    state.plain.scim_users.insert((tenant.clone(), id.clone()), stored(user));
    state.plain.scim_groups.insert((tenant.clone(), group), stored(platform));
    state.plain.credentials.insert((tenant, id), stored(credential));
    state
}

fn both_forms(writer: ExportWriter) -> (Value, String) {
    let (text, document) = writer.finish(&[]);
    (serde_json::from_str(&text).unwrap(), document.html())
}

fn records(is_own: bool, may_read: bool) -> (Value, String) {
    let person = ann(is_own);
    let status = pb::GetSubjectResponse { hold: "case 4711".into(), ..Default::default() };
    let mut writer = ExportWriter::new(&person, 0, 0);
    let mut decrypt = |_: Encrypted, text: &Confidential| {
        if may_read { Ok(text.text.clone()) } else { Err("withheld".to_owned()) }
    };
    write_records(&mut writer, (&provisioned(), &person), &status, None, &mut decrypt);
    both_forms(writer)
}

#[test]
fn export_has_the_profile_and_the_phone_number_and_no_secret() {
    let (all, page) = records(false, true);
    assert_eq!(all["format"], "only1mcp-subject-1");
    assert_eq!(all["scim"]["groups"], json!(["Platform"]));
    assert_eq!(all["scim"]["profile"]["title"], "<b>Engineer</b>");
    assert_eq!(all["credential"]["phone"], "+12025550100");
    assert!(page.contains("&lt;b&gt;Engineer") && page.contains("+12025550100"), "{page}");
    assert!(!format!("{all}{page}").contains("hush"), "{all}");

    let (all, page) = records(false, false);
    assert_eq!(all["scim"]["profile"], json!({"status": "withheld"}));
    assert!(!format!("{all}{page}").contains("+1202"), "{all}");
}

#[test]
fn own_export_does_not_reveal_a_legal_hold() {
    for is_own in [false, true] {
        let (all, page) = records(is_own, true);
        assert_eq!([all.to_string(), page].map(|text| text.contains("case 4711")), [!is_own; 2]);
    }
}

/// Returns the number of items in JSON, and whether the page has the first one, whose tool has a unique letter.
fn costs(count: usize, tool_bytes: usize) -> (usize, bool) {
    let mut writer = ExportWriter::new(&ann(false), 0, 0);
    let mut list = writer.begin(&sections::COSTS);
    for number in 0..count {
        let letter = if number == 0 { "Q" } else { "x" };
        writer.push(&mut list, &json!({"tool": letter.repeat(tool_bytes)}));
    }
    writer.end(list);
    let (all, page) = both_forms(writer);
    let has_first = page.contains("QQQQ");
    assert_eq!(page.contains("The JSON form has all"), !has_first);
    (all["costs"].as_array().unwrap().len(), has_first)
}

#[test]
fn subject_export_rows_max() {
    assert_eq!(costs(SUBJECT_EXPORT_ROWS_MAX, 4), (SUBJECT_EXPORT_ROWS_MAX, true));
    assert_eq!(costs(SUBJECT_EXPORT_ROWS_MAX + 1, 4), (SUBJECT_EXPORT_ROWS_MAX + 1, false));
}

#[test]
fn subject_export_table_bytes_max() {
    assert_eq!(costs(2, SUBJECT_EXPORT_TABLE_BYTES_MAX / 2), (2, true));
    assert_eq!(costs(2, SUBJECT_EXPORT_TABLE_BYTES_MAX / 2 + 1), (2, false));
}
