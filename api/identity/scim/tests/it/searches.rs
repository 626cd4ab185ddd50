//! Directories link accounts by what a search finds, so it must find exactly those, and cheaply.

use futures_util::FutureExt as _;
use serde_json::json;

use crate::memory::{ENTERPRISE, Memory, column};

async fn company() -> Memory {
    let store = Memory::default();
    let emails = json!([{"type": "work", "value": "a@acme"}, {"type": "home", "value": "a@home"}]);
    store.create("Users", json!({"userName": "ada", "emails": emails, "title": "É \"x\" or ]"})).await;
    store.create("Users", json!({"userName": "bob", "externalId": "Ada", "active": false})).await;
    store
        .create("Users", json!({"userName": "cy", ENTERPRISE: {"department": "Ops", "costCenter": 7}}))
        .await;
    store
}

#[tokio::test]
async fn filters_find_whom_they_describe() {
    let store = company().await;
    for (filter, names) in [
        ("USERNAME EQ ADA", "ada"),
        ("externalId eq ada", ""),
        ("userName eq ada or externalId eq Ada", "ada bob"),
        ("userName eq ada or userName sw b and active eq false", "ada bob"),
        ("(userName eq ada or userName sw b) and active eq false", "bob"),
        ("not(userName eq ada)", "bob cy"),
        ("userName gt ada and userName le bob", "bob"),
        ("userName ge bob and userName lt cy", "bob"),
        ("active ne true", "bob"),
        ("externalId ne Ada", "ada cy"),
        ("title pr", "ada"),
        ("title eq null", "bob cy"),
        (r#"title eq "é \"x\" or ]""#, "ada"),
        ("emails co @ho", "ada"),
        ("emails.type eq work and emails.value ew home", "ada"),
        ("emails[type eq work and value ew home]", ""),
        (r#"meta.lastModified gt "2026-01-01T01:00:02+01:00""#, "cy"),
        ("urn:ietf:params:scim:schemas:core:2.0:User:userName eq cy", "cy"),
        (&format!("{ENTERPRISE}:costCenter eq 7 and schemas eq {ENTERPRISE}"), "cy"),
    ] {
        assert_eq!(column(&store.find("Users", filter).await["Resources"], "userName"), names, "{filter}");
    }
    let broken = "|title|title eq|title eq \"x|(title pr|title pr)|not title pr|colour eq red|active gt true|meta.created gt x";
    for filter in broken.split('|') {
        assert_eq!(store.find("Users", filter).await["scimType"], "invalidFilter", "{filter}");
    }
}

#[tokio::test]
async fn only_a_scan_reads_everybody_and_it_lets_others_run() {
    let store = company().await;
    for (query, names, total, reads) in [
        ("startIndex=2&count=1", "bob", 3, 1),
        ("startIndex=-4&count=1", "ada", 3, 1),
        ("startIndex=9223372036854775807", "", 3, 0),
        ("count=-1", "", 3, 0),
        ("filter=active+eq+true+and+userName+eq+cy", "cy", 1, 1),
        ("filter=active+eq+true&startIndex=2", "cy", 2, 3),
    ] {
        store.state().reads = 0;
        let found = store.get(&format!("Users?{query}")).await;
        assert_eq!(column(&found["Resources"], "userName"), names);
        assert_eq!((&found["totalResults"], store.state().reads), (&json!(total), reads), "{query}");
    }
    assert!(store.find("Users", "title eq none").now_or_never().is_none());
}

#[tokio::test]
async fn a_search_shows_what_was_asked_for() {
    let store = company().await;
    store.create("Groups", json!({"displayName": "g"})).await;
    let asked =
        json!({"filter": "emails pr or displayName eq g", "attributes": ["emails.type", "displayName"]});
    let found = store.send("POST", ".search", asked).await.1["Resources"].take();
    assert_eq!(Vec::from_iter(found[0].as_object().unwrap().keys()), ["schemas", "id", "emails"]);
    assert_eq!(found[0]["emails"], json!([{"type": "work"}, {"type": "home"}]));
    assert_eq!(found[1]["displayName"], "g");
    let asked = json!({"startIndex": 3, "excludedAttributes": ["id", format!("{ENTERPRISE}:costCenter")]});
    let found = store.send("POST", "Users/.search", asked).await.1["Resources"][0].take();
    assert!(found["id"].is_string() && found[ENTERPRISE] == json!({"department": "Ops"}));
}
