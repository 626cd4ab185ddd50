//! SCIM over the replicated state: stale or conflicting requests still take roles away.

use axum::body::Body;
use http::Request;
use only1mcp_domain::command::{Command, RecordCommand};
use only1mcp_domain::limits::{LEASE_CHECK_MS, LEASE_UNCHECKED_MS};
use only1mcp_domain::model::{ApiKey, Principal, PrincipalKind, Provider};
use only1mcp_domain::secret;
use only1mcp_login::LoginPort as _;
use serde_json::{Value, json};

use crate::idp::{Setup, provider};
use crate::leases::Office;
use crate::records::{key, operator, principal, principal_id, tenant_id};
use crate::world::{ISSUER, World};

struct Directory<'w> {
    world: &'w World,
    key: String,
}

impl<'w> Directory<'w> {
    fn new(world: &'w World) -> Self {
        let state = world.cluster.state().0;
        world.cluster.put(Principal { kind: PrincipalKind::Service, ..principal("system", "directory") });
        let id = secret::key_id([1; 8]);
        let text = secret::format_key(&id, &[2; 32]);
        let mac =
            secret::mac(&state.cluster.as_ref().unwrap().key_hash_key, secret::parse_key(&text).unwrap().1);
        let stored = ApiKey { mac, ..key("system", "directory", id.as_str()) };
        world.cluster.command(operator(), Command::Record(RecordCommand::CreateApiKey(stored)));
        let provider = state.plain.providers.values().next().unwrap().value.clone();
        world.cluster.put(Provider { scim_principal: "directory".to_owned(), ..provider });
        Self { world, key: text }
    }

    async fn send(&self, method: &str, path: &str, body: Value) -> (u16, Value) {
        let request = Request::builder().method(method).uri(format!("{ISSUER}/scim/company/{path}"));
        let request = request.header("authorization", format!("Bearer {}", self.key));
        let page = self.world.page(request.body(Body::from(body.to_string())).unwrap()).await;
        (page.status.as_u16(), serde_json::from_str(&page.text).unwrap_or_default())
    }

    async fn create(&self, endpoint: &str, body: Value) -> String {
        let (status, created) = self.send("POST", endpoint, body).await;
        assert_eq!(status, 201, "{created}");
        created["id"].as_str().unwrap().to_owned()
    }

    fn has_role(&self, user: &str) -> bool {
        self.world.cluster.state().0.lookup.grants_of(&tenant_id("system"), &principal_id(user)).count() > 0
    }
}

#[tokio::test]
async fn unknown_members_are_left_out() {
    let world = World::new();
    let directory = Directory::new(&world);
    let mut users = Vec::new();
    for name in ["ada", "bob", "eve"] {
        users.push(directory.create("Users", json!({"userName": name})).await);
    }
    let [ada, bob, deleted] = &users[..] else { panic!() };
    let group = |members: &[&str]| json!({"displayName": "engineering", "members": members});
    let path = format!("Groups/{}", directory.create("Groups", group(&[ada, bob, "nobody"])).await);
    assert_eq!(directory.send("DELETE", &format!("Users/{deleted}"), json!({})).await.0, 204);
    assert!(directory.has_role(bob));

    let stale = group(&[ada, deleted, "nobody", "not an id!"]);
    let (status, answer) = directory.send("PUT", &path, stale.clone()).await;
    assert_eq!((status, answer["members"].as_array().map(Vec::len)), (200, Some(1)), "{answer}");
    assert_eq!([ada, bob, deleted].map(|user| directory.has_role(user)), [true, false, false]);

    let before = directory.world.cluster.state().0.last_applied;
    assert_eq!(directory.send("PUT", &path, stale).await.0, 200);
    assert_eq!(directory.world.cluster.state().0.last_applied, before, "a repeated list writes nothing");
}

#[tokio::test]
async fn member_leaves_although_the_new_name_is_taken() {
    let world = World::new();
    let directory = Directory::new(&world);
    let ada = directory.create("Users", json!({"userName": "ada"})).await;
    let id = directory.create("Groups", json!({"displayName": "engineering", "members": [ada]})).await;
    directory.create("Groups", json!({"displayName": "taken"})).await;
    assert!(directory.has_role(&ada));
    let renamed = json!({"displayName": "taken", "members": []});
    assert_eq!(directory.send("PUT", &format!("Groups/{id}"), renamed).await.0, 409);
    assert!(!directory.has_role(&ada));
}

#[tokio::test]
async fn user_with_the_names_of_a_deleted_one_is_a_new_principal() {
    let world = World::new();
    let directory = Directory::new(&world);
    let user = json!({"userName": "jmarsh@example.com", "externalId": "jmarsh"});
    let leaver = directory.create("Users", user.clone()).await;
    assert_eq!(directory.send("DELETE", &format!("Users/{leaver}"), json!({})).await.0, 204);
    assert_ne!(directory.create("Users", user).await, leaver);
}

#[tokio::test]
async fn removing_active_reactivates_nobody() {
    let world = World::new();
    let directory = Directory::new(&world);
    let ada = directory.create("Users", json!({"userName": "ada", "active": false})).await;
    directory.create("Groups", json!({"displayName": "engineering", "members": [ada]})).await;
    for (method, body, has_role) in [
        ("PATCH", json!({"Operations": [{"op": "remove", "path": "active"}]}), false),
        ("PUT", json!({"userName": "ada"}), false),
        ("PUT", json!({"userName": "ada", "active": null}), false),
        ("PUT", json!({"userName": "ada", "active": true}), true),
    ] {
        assert_eq!(directory.send(method, &format!("Users/{ada}"), body.clone()).await.0, 200);
        assert_eq!(directory.has_role(&ada), has_role, "{body}");
    }
}

#[tokio::test]
async fn earlier_holder_of_an_address_gets_no_role_of_a_new_user() {
    for (external_id, is_subject) in [("u1", true), ("other", false)] {
        let setup =
            Setup::with(Provider { mail_domains: vec!["example.com".to_owned()], ..provider() }).await;
        let set_address = |address: &str| {
            setup.script().claims = json!({"email": address, "email_verified": true, "groups": []});
        };
        set_address("ann@example.com");
        setup.succeeds().await;
        let ann = setup.world.person().id.to_string();
        let directory = Directory::new(&setup.world);
        let user =
            json!({"userName": "ann", "externalId": external_id, "emails": [{"value": "ann@example.com"}]});
        assert_eq!(directory.create("Users", user).await, ann);
        directory.create("Groups", json!({"displayName": "engineering", "members": [ann]})).await;

        assert_eq!(directory.has_role(&ann), is_subject);
        set_address("renamed@example.com");
        assert_eq!(setup.log_in().await.is_in(), is_subject);
        assert_eq!(directory.has_role(&ann), is_subject);
        set_address("ann@example.com");
        setup.succeeds().await;
        assert!(directory.has_role(&ann));
    }
}

#[tokio::test]
async fn removed_attributes_leave_the_principal() {
    let world = World::new();
    let attribute_mapping = [("job", "title"), ("team", "department")]
        .map(|(ours, theirs)| (ours.to_owned(), theirs.to_owned()))
        .into();
    world.cluster.put(Provider { attribute_mapping, ..provider() });
    let directory = Directory::new(&world);
    let full = json!({"userName": "ada", "title": "Engineer", "emails": [{"value": "ada@example.com"}]});
    let id = directory.create("Users", full.clone()).await;
    let person =
        || world.cluster.state().0.principals[&(tenant_id("system"), principal_id(&id))].value.clone();
    let mut with_team = person();
    with_team.attributes.insert("team".to_owned(), "from a login".to_owned());
    world.cluster.put(with_team);
    let remove =
        json!({"Operations": [{"op": "Remove", "path": "title"}, {"op": "remove", "path": "emails"}]});
    for (method, body) in [("PATCH", remove), ("PUT", json!({"userName": "ada"}))] {
        directory.send("PUT", &format!("Users/{id}"), full.clone()).await;
        assert_eq!((person().attributes.len(), &*person().email), (2, "ada@example.com"));
        assert_eq!(directory.send(method, &format!("Users/{id}"), body).await.0, 200);
        assert_eq!(Vec::from_iter(person().attributes.into_keys()), ["team"], "{method}");
        assert_eq!(person().email, "");
    }
}

#[tokio::test]
async fn last_report_stands() {
    let office = Office::new(Value::Null).await;
    let directory = Directory::new(&office.setup.world);
    let ann = directory.create("Users", json!({"userName": "ann", "externalId": "u1"})).await;
    let group = directory.create("Groups", json!({"displayName": "engineering", "members": [ann]})).await;
    let set_members = async |members: Value| {
        let body = json!({"displayName": "engineering", "members": members});
        assert_eq!(directory.send("PUT", &format!("Groups/{group}"), body).await.0, 200);
    };
    set_members(json!([])).await;
    assert_eq!(office.after(LEASE_CHECK_MS).await, 1);
    assert!(office.access()[0].is_err(), "the provider's token still lists the group");
    set_members(json!([ann])).await;
    office.refuse();
    for ms in [LEASE_CHECK_MS, LEASE_UNCHECKED_MS] {
        office.after(ms).await;
        assert_eq!(office.access(), [Ok(()), Ok(())]);
    }
}

#[tokio::test]
async fn new_user_is_no_twin_of_an_unmanaged_person() {
    let world = World::new();
    world.cluster.put(Principal { email: "ada@example.com".to_owned(), ..principal("system", "ada") });
    let user = json!({"userName": "ada", "emails": [{"value": "ada@example.com"}]});
    let (status, refusal) = Directory::new(&world).send("POST", "Users", user).await;
    assert!(status == 409 && refusal.to_string().contains("mail_domains"), "{refusal}");
}
