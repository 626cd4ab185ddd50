//! The storage interface for users and groups, which keeps the protocol independent of the cluster.

use std::collections::BTreeSet;

use futures_util::future::BoxFuture;
use serde_json::{Map, Value};

use crate::schema::ENTERPRISE;
use crate::values::{field, is_primary, items, text};

/// Keeps one tenant's users and groups. A put compares `stamp.revision` before it sets, and returns the id. Reads after
/// a write see it.
pub trait Store: Send + Sync {
    /// In any order.
    fn user_ids(&self) -> Vec<String>;
    /// Costly: it decrypts.
    fn user(&self, id: &str) -> Result<Option<User>, StoreError>;
    /// The ids of those whose `userName` or `externalId` is this, in any case.
    fn users_named(&self, name: &str) -> Vec<String>;
    /// In any order.
    fn group_ids(&self) -> Vec<String>;
    fn group(&self, id: &str) -> Option<Group>;
    /// Errors: another user has the `userName`.
    fn put_user(&self, user: User) -> BoxFuture<'_, Result<String, StoreError>>;
    /// Members that are no users are left out. Errors: another group has the name.
    fn put_group(&self, group: Group) -> BoxFuture<'_, Result<String, StoreError>>;
    fn delete_user<'a>(&'a self, id: &'a str) -> BoxFuture<'a, Result<(), StoreError>>;
    fn delete_group<'a>(&'a self, id: &'a str) -> BoxFuture<'a, Result<(), StoreError>>;
}

/// Why a store operation failed. The text is returned to the client.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum StoreError {
    #[error("{0}")]
    Taken(String),
    /// The revision changed: the record is read and modified again.
    #[error("the resource is being modified concurrently: try again")]
    Changed,
    #[error("there is no such resource")]
    NotFound,
    #[error("{0}")]
    Invalid(String),
    #[error("{0}")]
    Forbidden(String),
    #[error("{0}")]
    Unavailable(String),
}

/// Set by the store, and handed back to it as it was read.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Stamp {
    pub revision: u64,
    pub created_ms: u64,
    pub modified_ms: u64,
}

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Group {
    /// Empty: to be created.
    pub id: String,
    pub stamp: Stamp,
    pub name: String,
    pub external_id: String,
    /// Ids of users.
    pub members: BTreeSet<String>,
}

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct User {
    /// Empty: to be created.
    pub id: String,
    pub stamp: Stamp,
    /// The writable attributes under their canonical names, the enterprise extension as an object under its URN.
    /// Shape: at most 8 KiB as JSON; never `id`, `meta`, `groups` or `password`.
    pub document: Map<String, Value>,
    /// Id and name. Read only.
    pub groups: Vec<(String, String)>,
    /// The stored state, which applies while the document has no `active`.
    pub deactivated: bool,
}

impl User {
    pub fn user_name(&self) -> &str {
        self.text("userName").unwrap_or_default()
    }

    pub fn external_id(&self) -> &str {
        self.text("externalId").unwrap_or_default()
    }

    /// New users are active by default. Removing the attribute reactivates nobody.
    pub fn is_active(&self) -> bool {
        self.document.get("active").map_or(!self.deactivated, |active| *active == true)
    }

    /// `displayName`, else the formatted name, else given and family name, else `userName`.
    pub fn display_name(&self) -> String {
        let part = |part| text(self.document.get("name")?, part);
        let whole = self.text("displayName").or_else(|| part("formatted"));
        match (whole, part("givenName"), part("familyName")) {
            (None, Some(given), Some(family)) => format!("{given} {family}"),
            (whole, given, family) => whole.or(given).or(family).unwrap_or(self.user_name()).to_owned(),
        }
    }

    /// The primary address, else that of work, else the first, else `userName` if it is one, else empty.
    pub fn email(&self) -> &str {
        let is_work = |email| text(email, "type").is_some_and(|kind| kind.eq_ignore_ascii_case("work"));
        let emails = self.document.get("emails").into_iter().flat_map(items);
        let emails = emails.filter(|email| text(email, "value").is_some());
        let best = emails.min_by_key(|&email| (!is_primary(email), !is_work(email)));
        let name = Some(self.user_name()).filter(|name| is_address(name));
        best.and_then(|email| text(email, "value")).or(name).unwrap_or_default()
    }

    /// A simple attribute of the core or the enterprise extension, unless it is empty.
    pub fn text(&self, name: &str) -> Option<&str> {
        let core = field(&self.document, name).and_then(Value::as_str).filter(|text| !text.is_empty());
        core.or_else(|| text(self.document.get(ENTERPRISE)?, name))
    }
}

fn is_address(name: &str) -> bool {
    let is_part = |part: &str| !part.is_empty() && !part.contains(|c: char| c == '@' || c.is_whitespace());
    name.split_once('@').is_some_and(|(local, domain)| is_part(local) && is_part(domain))
}
