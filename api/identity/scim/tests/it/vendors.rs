//! A working life in the forms that Entra ID and Okta document, which are not quite those of the RFC.

use serde_json::json;

use crate::memory::{ENTERPRISE, Memory, column, op};

#[tokio::test]
async fn entra_brings_moves_and_removes_a_person() {
    let store = Memory::default();
    assert_eq!(store.get("Users?aadOptscim062020&filter=externalId+eq+007").await["Resources"], json!([]));
    let ada = json!({
        "userName": "Ada@acme.example", "externalId": "007", "active": true, "roles": [], "title": null,
        "meta": {"resourceType": "User"}, "name": {"givenName": "Ada", "familyName": "Byron"},
    });
    let (id, path) = store.create("Users", ada).await;
    assert_eq!(store.stored(&id).email(), "Ada@acme.example");
    let manager = format!("{ENTERPRISE}:manager");
    let moved = json!([
        op("Replace", r#"emails[type eq "work"].value"#, "king@acme.example"),
        op("Add", r#"roles[primary eq "True"].value"#, "reader"),
        op("Add", "manager", json!([{"$ref": "https://acme.example/old", "value": "old"}])),
        op("Add", &manager, "boss"),
        {"op": "replace", "value": {"name.familyName": "King", format!("{ENTERPRISE}:department"): "Engines"}},
    ]);
    let (_, shown) = store.patch(&path, moved).await;
    assert_eq!(shown["emails"], json!([{"type": "work", "value": "king@acme.example"}]));
    assert_eq!(shown["roles"], json!([{"primary": true, "value": "reader"}]));
    assert_eq!(shown[ENTERPRISE]["manager"], json!({"value": "boss"}));
    let user = store.stored(&id);
    assert_eq!((&*user.display_name(), user.text("department")), ("Ada King", Some("Engines")));
    let by_manager = format!("id eq {id} and manager eq boss");
    for filter in ["externalId eq 007", r#"emails[type eq "work"].value eq "king@acme.example""#, &by_manager]
    {
        assert_eq!(column(&store.find("Users", filter).await["Resources"], "id"), id);
    }
    let left = json!([
        op("Replace", &manager, ""),
        op("Add", "urn:acme:2.0:User:badge", json!({"a": [1]})),
        op("Add", "badges[?", 1),
        op("Add", "emails[colour eq red].value", 1),
        op("Add", "emails[type eq home].colour", 1),
        op("Add", "name.colour", 1),
        {"op": "Replace", "path": "colour"},
        {"op": "Remove", "path": "emails[type eq \"work\"].value"},
        op("Replace", "active", "False"),
    ]);
    let (_, shown) = store.patch(&path, left).await;
    assert!(shown["emails"].is_null() && !store.stored(&id).is_active(), "{shown}");
    assert_eq!(shown[ENTERPRISE], json!({"department": "Engines"}));
    assert_eq!(store.patch(&path, json!([op("Replace", "active", "True")])).await.1["active"], true);
    for (method, status) in [("DELETE", 204), ("DELETE", 404), ("GET", 404)] {
        assert_eq!(store.send(method, &path, "").await.0, status);
    }
}

#[tokio::test]
async fn entra_keeps_a_group() {
    let store = Memory::default();
    let (ada, bob) = (store.person("ada").await.0, store.person("bob").await.0);
    let (id, path) = store.create("Groups", json!({"displayName": "Night shift", "externalId": "g"})).await;
    let both = json!([{"$ref": null, "value": ada}, {"$ref": null, "value": bob}]);
    assert_eq!(store.patch(&path, json!([op("Add", "members", both)])).await.0, 204);
    let found = store.get("Groups?excludedAttributes=members&filter=displayName+eq+%22Night+shift%22").await;
    assert!(found["Resources"][0]["id"] == id && found["Resources"][0].get("members").is_none());
    let is_member = format!(r#"id eq "{id}" and members eq "{ada}""#);
    assert_eq!(store.find("Groups", &is_member).await["totalResults"], 1);
    for leavers in [json!([{"value": ada}]), json!([{"value": "nobody"}]), json!([])] {
        assert_eq!(store.patch(&path, json!([op("Remove", "members", leavers)])).await.0, 204);
        assert_eq!(store.members(&id), json!([bob]));
    }
    assert_eq!(store.find("Groups", &is_member).await["totalResults"], 0);
    assert_eq!(store.send("DELETE", &path, "").await.0, 204);
}

#[tokio::test]
async fn okta_pushes_a_person_and_a_group() {
    let store = Memory::default();
    assert_eq!(store.get("Users?startIndex=1&count=2").await["totalResults"], 0);
    let ada =
        json!({"userName": "Ada.King@acme.example", "password": "unasked", "groups": [], "locale": "en"});
    let (id, path) = store.create("Users", ada.clone()).await;
    let (status, again) = store.send("POST", "Users", ada).await;
    assert_eq!((status, &again["scimType"]), (409, &json!("uniqueness")));
    let mut shown =
        store.find("Users", r#"userName eq "ada.king@acme.example""#).await["Resources"][0].take();
    assert_eq!(shown["userName"], "Ada.King@acme.example");
    (shown["title"], shown["locale"]) = (json!("Countess"), json!(null));
    store.send("PUT", &path, &shown).await;
    assert_eq!([store.stored(&id).text("title"), store.stored(&id).text("locale")], [Some("Countess"), None]);

    let bob = store.person("bob").await.0;
    let (group, at) =
        store.create("Groups", json!({"displayName": "Old", "members": [{"value": bob}]})).await;
    let pushed = json!([
        {"op": "replace", "value": {"id": group, "displayName": "New"}},
        {"op": "remove", "path": format!(r#"members[value eq "{bob}"]"#)},
        op("add", "members", json!([{"value": id, "display": "Ada"}])),
    ]);
    store.patch(&at, pushed.clone()).await;
    assert_eq!(store.members(&group), json!([id]));
    assert_eq!(store.get(&path).await["groups"][0]["display"], "New");
    let writes = store.state().writes;
    assert_eq!((store.patch(&at, pushed).await.0, store.send("PUT", &path, &shown).await.0), (204, 200));
    assert_eq!(store.state().writes, writes, "what is already so is not written");
    store.patch(&at, json!([op("replace", "members", json!([]))])).await;
    assert_eq!(store.members(&group), json!([]));
    store.patch(&path, json!([{"op": "replace", "value": {"active": false}}])).await;
    assert!(!store.stored(&id).is_active());
}
