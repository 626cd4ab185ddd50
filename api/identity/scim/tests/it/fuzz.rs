//! Random filters and patches.

use only1mcp_test_support::fuzz::{JSON_WORDS, Rng, fuzz};
use serde_json::{Value, json};

use crate::memory::{ENTERPRISE, Memory, column};

const USERS: [&str; 3] = ["ada", "bob", "cy"];
const EVERYBODY: u8 = 0b111;
/// Comparisons, with one bit for each user that they match.
const TERMS: [(&str, u8); 8] = [
    ("userName eq ADA", 0b001),
    (r#"USERNAME EQ "b\u006fb""#, 0b010),
    ("userName gt ada", 0b110),
    ("externalId eq 007", 0b100),
    ("active ne false", 0b101),
    (r#"title co "\" or )""#, 0b010),
    (r#"emails[type eq "work"].value ew acme"#, 0b001),
    (r#"meta.created lt "2020-01-01T00:00:00Z""#, 0),
];
const WORDS: &[&str] =
    &["(", ")", "[", "]", "\"", "\\", ".", ":", " ", "not(", " and ", " or ", " pr", "null", "İ", "\u{a0}"];
const PATHS: &[&str] = &[
    "",
    "title",
    "active",
    "name",
    "name.givenName",
    "emails",
    "roles",
    "emails[type eq work]",
    "emails[type eq home].value",
    ENTERPRISE,
];
const NAMES: &[&str] =
    &["value", "type", "primary", "givenName", "name", "manager", "emails", "id", "password"];

fn filter(rng: &mut Rng, depth_max: usize) -> (String, u8) {
    if depth_max == 0 || rng.percent(30) {
        let (term, users) = rng.pick(&TERMS);
        return (term.to_owned(), users);
    }
    let [(a, of_a), (b, of_b), (c, of_c)] = [(); 3].map(|()| filter(rng, depth_max - 1));
    match rng.below(4) {
        0 => (format!("not ({a})"), EVERYBODY ^ of_a),
        1 => (format!("{a} AND {b}"), of_a & of_b),
        2 => (format!("( {a} or {b} )"), of_a | of_b),
        _ => (format!("({a} or {b} and {c})"), of_a | (of_b & of_c)),
    }
}

async fn search(store: &Memory, filter: &str) -> Option<u8> {
    let (status, found) = store.send("POST", "Users/.search", json!({"filter": filter})).await;
    assert!(matches!(status, 200 | 400), "{filter}\n{found}");
    let names = column(found.get("Resources")?, "userName");
    Some(USERS.iter().enumerate().map(|(at, name)| u8::from(names.contains(name)) << at).sum())
}

async fn check_filter(rng: &mut Rng, store: &Memory) {
    let (intact, expected) = filter(rng, 3);
    let text = rng.varied(&intact, WORDS);
    let found = search(store, &text).await;
    assert!(text != intact || found == Some(expected), "{text}: {found:?}");
    // A negation reads all users, so this also compares the index with a scan.
    if let (Some(found), Some(others)) = (found, search(store, &format!("not ({text})")).await) {
        assert_eq!(found ^ others, EVERYBODY, "{text}");
    }
}

/// Whatever a patch leaves, a directory can read it and write it back unchanged.
async fn check_patch(rng: &mut Rng, store: &Memory, user: &str) -> bool {
    let (verb, path) = (rng.pick(&["add", "Replace", "remove"]), rng.pick(PATHS));
    let path = Value::from(if rng.percent(30) { rng.varied(path, WORDS) } else { path.to_owned() });
    let value = rng.json(2, NAMES, &[r#""work""#, r#""False""#, "true"]);
    let value = rng.varied(&value, JSON_WORDS);
    let body = format!(r#"{{"Operations":[{{"op":"{verb}","path":{path},"value":{value}}}]}}"#);
    let (status, response) = store.send("PATCH", user, &body).await;
    assert!(status < 500 && response.to_string().len() < 10_000, "{body}\n{response}");
    let mut patched = store.get(user).await;
    let (_, again) = store.send("PUT", user, &patched).await;
    patched["meta"] = again["meta"].clone();
    // A PUT writes the default if the patch has removed the attribute.
    patched["active"] = (patched["active"] != false).into();
    assert_eq!(again, patched, "{body}");
    status < 300
}

#[test]
fn fuzz_parser_scim_filters_follow_boolean_logic_and_patches_leave_valid_users() {
    let runtime = tokio::runtime::Builder::new_current_thread().enable_time().build().unwrap();
    let mut applied = 0;
    fuzz(150, |rng| {
        runtime.block_on(async {
            let (store, emails) = (Memory::default(), json!([{"type": "work", "value": "a@acme"}]));
            let (_, ada) = store.create("Users", json!({"userName": "ada", "emails": emails})).await;
            store.create("Users", json!({"userName": "bob", "active": false, "title": "é\" or )"})).await;
            store.create("Users", json!({"userName": "cy", "externalId": "007"})).await;
            check_filter(rng, &store).await;
            for _ in 0..2 {
                applied += usize::from(check_patch(rng, &store, &ada).await);
            }
        });
    });
    assert!(applied >= 30, "{applied}");
}

/// One copy of the padding for each member would be 20 GB.
#[tokio::test]
async fn long_text_is_not_copied_for_each_member() {
    let (store, padding) = (Memory::default(), " ".repeat(1 << 20));
    let (_, ada) = store.person("ada").await;
    let mut members: Value = (0..20_000).map(|n| (n.to_string(), 0)).collect();
    assert_eq!(store.patch(&ada, json!([{"op": padding, "value": members}])).await.0, 400);
    members["givenName"] = "Ada".into();
    store.patch(&ada, json!([{"op": "add", "value": {format!("name{padding}"): members}}])).await;
    assert_eq!(store.get(&ada).await["name"]["givenName"], "Ada");
}
