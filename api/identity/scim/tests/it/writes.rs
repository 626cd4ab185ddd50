//! Writes that go wrong, meet others or say too little must not give or keep anybody's rights.

use only1mcp_scim::{StoreError, User};
use serde_json::json;

use crate::memory::{BASE, Memory, column, op};

#[tokio::test]
async fn silence_lets_no_leaver_back_in() {
    let store = Memory::default();
    let (_, path) = store.create("Users", json!({"USERNAME": "ada", "Active": "false"})).await;
    assert_eq!(store.send("PUT", &path, "\u{feff}{\"userName\": \"ada\"}").await.1["active"], false);
    assert_eq!(store.patch(&path, json!([op("replace", "active", ())])).await.1["active"], false);
}

#[tokio::test]
async fn a_refused_patch_changes_nothing() {
    let store = Memory::default();
    let (id, user) = store.person("ada").await;
    let (_, group) = store.create("Groups", json!({"displayName": "g", "members": [id]})).await;
    for (path, operation, scim_type) in [
        (&user, op("move", "title", "x"), "invalidSyntax"),
        (&user, op("replace", "active", "perhaps"), "invalidValue"),
        (&user, op("replace", "userName", "a\nb"), "invalidValue"),
        (&user, op("replace", "emails[type co w].value", "x"), "noTarget"),
        (&user, op("replace", "emails[type eq w", "x"), "invalidPath"),
        (&user, json!({"op": "remove"}), "noTarget"),
        (&group, json!({"op": "replace", "path": "members"}), "invalidValue"),
        (&group, op("remove", "members", json!([{"display": "ada"}])), "invalidValue"),
        (&group, op("remove", "members[display eq ada]", ()), "invalidFilter"),
        (&group, op("remove", "members[value pr]", ()), "invalidFilter"),
    ] {
        let (_, response) = store.patch(path, json!([op("add", "externalId", "x"), operation])).await;
        assert_eq!(response["scimType"], scim_type, "{operation}");
    }
    assert_eq!(store.state().writes, 2);
}

#[tokio::test]
async fn writers_that_meet_lose_nothing() {
    let store = Memory::default();
    let (ada, bob) = (store.person("ada").await.0, store.person("bob").await.0);
    let (id, path) = store.create("Groups", json!({"displayName": "g", "members": [ada]})).await;
    let change = |verb, who: &str| store.patch(&path, json!([op(verb, "members", who)]));
    tokio::join!(change("remove", &ada), change("add", &bob));
    assert_eq!(store.members(&id), json!([bob]));
    assert_eq!(store.state().writes, 6, "one of them wrote twice");
}

#[tokio::test]
async fn the_stores_reasons_reach_the_client() {
    let store = Memory::default();
    let why = || "why".to_owned();
    for (error, status) in [
        (StoreError::Invalid(why()), 400),
        (StoreError::Forbidden(why()), 403),
        (StoreError::Unavailable(why()), 503),
    ] {
        store.state().failures.push(error);
        let (got, response) = store.send("POST", "Users", json!({"userName": "ada"})).await;
        assert_eq!((got, &response["detail"]), (status, &json!("why")));
    }
}

#[tokio::test]
async fn one_address_is_the_primary() {
    let store = Memory::default();
    let (id, path) = store.person("ada").await;
    assert_eq!(store.stored(&id).email(), "");
    for (operation, email) in [
        (op("add", "emails", json!([{"value": "a@x"}, {"value": "b@x"}])), "a@x"),
        (op("add", "emails[type eq work]", json!({"value": "c@x"})), "c@x"),
        (op("add", "emails[value eq a@x].primary", true), "a@x"),
        (op("add", "emails[value eq b@x].primary", true), "b@x"),
        (op("remove", "emails", json!([{"value": "B@x"}, {}])), "c@x"),
        (op("add", "emails", json!([{"value": "c@x", "type": "work"}])), "c@x"),
    ] {
        store.patch(&path, json!([operation])).await;
        assert_eq!(store.stored(&id).email(), email, "{operation}");
    }
    assert_eq!(column(&store.get(&path).await["emails"], "value"), "a@x c@x");
}

#[tokio::test]
async fn ids_may_hold_slashes() {
    let (store, id) = (Memory::default(), "a/b+c@d:e.f");
    store.state().users.insert(id.into(), User { id: id.into(), ..User::default() });
    let path = "/Users/a%2Fb+c@d:e.f";
    assert_eq!(store.get(&format!("Users/{id}")).await["meta"]["location"], format!("{BASE}{path}"));
    store.send("POST", "Bulk", json!({"Operations": [{"method": "DELETE", "path": path}]})).await;
    assert!(store.state().users.is_empty());
}
