//! A store in memory that counts what it is asked, so that tests see what a request would cost the cluster.

use std::collections::BTreeMap;

use futures_util::future::BoxFuture;
use only1mcp_scim::{Group, Request, Stamp, Store, StoreError, User, serve};
use parking_lot::{Mutex, MutexGuard};
use serde_json::{Value, json};

pub const BASE: &str = "https://gateway.example/scim/v2";
pub const ENTERPRISE: &str = "urn:ietf:params:scim:schemas:extension:enterprise:2.0:User";
/// 2026-01-01T00:00:00Z. Each write takes a second.
const START_MS: u64 = 1_767_225_600_000;

#[derive(Default)]
pub struct Memory(Mutex<State>);

#[derive(Default)]
pub struct State {
    pub users: BTreeMap<String, User>,
    pub groups: BTreeMap<String, Group>,
    pub reads: usize,
    pub writes: u64,
    /// What the next writes fail with.
    pub failures: Vec<StoreError>,
}

impl State {
    fn stamp(&self, id: &mut String, stamp: &mut Stamp, stored: Option<Stamp>) -> Result<(), StoreError> {
        if stored.unwrap_or_default().revision != stamp.revision {
            return Err(StoreError::Changed);
        }
        stamp.revision += 1;
        stamp.modified_ms = START_MS + self.writes * 1000;
        if id.is_empty() {
            *id = format!("id:{:04}+x@y.z", self.writes);
            stamp.created_ms = stamp.modified_ms;
        }
        Ok(())
    }
}

impl Store for Memory {
    fn user_ids(&self) -> Vec<String> {
        self.state().users.keys().rev().cloned().collect()
    }

    fn user(&self, id: &str) -> Result<Option<User>, StoreError> {
        let mut state = self.state();
        state.reads += 1;
        let groups = state.groups.values().filter(|group| group.members.contains(id));
        let groups = groups.map(|group| (group.id.clone(), group.name.clone())).collect();
        Ok(state.users.get(id).map(|user| User { groups, ..user.clone() }))
    }

    fn users_named(&self, name: &str) -> Vec<String> {
        let has = |user: &&User| {
            [user.user_name(), user.external_id()].iter().any(|own| own.eq_ignore_ascii_case(name))
        };
        self.state().users.values().filter(has).map(|user| user.id.clone()).collect()
    }

    fn group_ids(&self) -> Vec<String> {
        self.state().groups.keys().cloned().collect()
    }

    fn group(&self, id: &str) -> Option<Group> {
        self.state().groups.get(id).cloned()
    }

    fn put_user(&self, mut user: User) -> BoxFuture<'_, Result<String, StoreError>> {
        assert!(json!(user.document).to_string().len() <= 8192);
        assert!(
            !["id", "meta", "groups", "password", "schemas"]
                .iter()
                .any(|name| user.document.contains_key(*name))
        );
        self.write(move |state| {
            let mut others = state.users.values().filter(|other| other.id != user.id);
            if others.any(|other| other.user_name().eq_ignore_ascii_case(user.user_name())) {
                return Err(StoreError::Taken("the name is taken".into()));
            }
            let stored = state.users.get(&user.id).map(|user| user.stamp);
            state.stamp(&mut user.id, &mut user.stamp, stored)?;
            state.users.insert(user.id.clone(), user.clone());
            Ok(user.id)
        })
    }

    fn put_group(&self, mut group: Group) -> BoxFuture<'_, Result<String, StoreError>> {
        self.write(move |state| {
            group.members.retain(|id| state.users.contains_key(id));
            let stored = state.groups.get(&group.id).map(|group| group.stamp);
            state.stamp(&mut group.id, &mut group.stamp, stored)?;
            state.groups.insert(group.id.clone(), group.clone());
            Ok(group.id)
        })
    }

    fn delete_user<'a>(&'a self, id: &'a str) -> BoxFuture<'a, Result<(), StoreError>> {
        self.write(move |state| {
            state.groups.values_mut().for_each(|group| group.members.retain(|member| member != id));
            state.users.remove(id).map(drop).ok_or(StoreError::NotFound)
        })
    }

    fn delete_group<'a>(&'a self, id: &'a str) -> BoxFuture<'a, Result<(), StoreError>> {
        self.write(move |state| state.groups.remove(id).map(drop).ok_or(StoreError::NotFound))
    }
}

impl Memory {
    pub fn state(&self) -> MutexGuard<'_, State> {
        self.0.lock()
    }

    /// Others get their turn first, as they do while a cluster commits.
    fn write<'a, T>(
        &'a self,
        change: impl FnOnce(&mut State) -> Result<T, StoreError> + Send + 'a,
    ) -> BoxFuture<'a, Result<T, StoreError>> {
        Box::pin(async move {
            tokio::task::yield_now().await;
            let mut state = self.state();
            state.writes += 1;
            state.failures.pop().map_or_else(|| change(&mut state), Err)
        })
    }

    pub async fn send(&self, method: &str, address: &str, body: impl ToString) -> (u16, Value) {
        let (path, query) = address.split_once('?').unwrap_or((address, ""));
        let (method, body) = (&method.parse().unwrap(), body.to_string());
        let answer = serve(self, Request { method, base: BASE, path, query, body: body.as_bytes() }).await;
        assert_eq!(answer.headers()["content-type"], "application/scim+json");
        assert!(answer.status() != 201 || answer.headers().contains_key("location"));
        (answer.status().as_u16(), serde_json::from_slice(answer.body()).unwrap_or_default())
    }

    pub async fn get(&self, address: &str) -> Value {
        self.send("GET", address, "").await.1
    }

    pub async fn find(&self, endpoint: &str, filter: &str) -> Value {
        let filter: String = url::form_urlencoded::byte_serialize(filter.as_bytes()).collect();
        self.get(&format!("{endpoint}?filter={filter}")).await
    }

    /// Returns the id and the path.
    pub async fn create(&self, endpoint: &str, body: Value) -> (String, String) {
        let (status, made) = self.send("POST", endpoint, body).await;
        assert_eq!(status, 201, "{made}");
        let id = made["id"].as_str().unwrap();
        (id.to_owned(), format!("{endpoint}/{id}"))
    }

    pub async fn person(&self, name: &str) -> (String, String) {
        self.create("Users", json!({"userName": name})).await
    }

    pub async fn patch(&self, path: &str, operations: Value) -> (u16, Value) {
        let schemas = ["urn:ietf:params:scim:api:messages:2.0:PatchOp"];
        self.send("PATCH", path, json!({"schemas": schemas, "Operations": operations})).await
    }

    pub fn stored(&self, id: &str) -> User {
        self.state().users[id].clone()
    }

    pub fn members(&self, id: &str) -> Value {
        json!(self.state().groups[id].members)
    }
}

pub fn op(op: &str, path: &str, value: impl Into<Value>) -> Value {
    json!({"op": op, "path": path, "value": value.into()})
}

/// One attribute of all items of a list, joined by spaces.
pub fn column(list: &Value, name: &str) -> String {
    list.as_array().unwrap().iter().map(|item| item[name].as_str().unwrap()).collect::<Vec<_>>().join(" ")
}
