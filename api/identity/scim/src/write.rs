//! Read-modify-write with compare-and-set: directories write in parallel and often resend unchanged values.

use http::StatusCode;
use serde_json::Value;
use tokio::task::yield_now;

use crate::answer::Problem;
use crate::apply;
use crate::change::{self, Change};
use crate::removals::apply_removals;
use crate::schema::Kind;
use crate::store::{Group, Store, StoreError, User};
use crate::values::Object;

const DOCUMENT_BYTES_MAX: usize = 8 << 10;
/// Maximum length of the names that a store indexes.
const NAME_BYTES_MAX: usize = 512;
const ATTEMPTS_MAX: usize = 8;

/// Returns the status and the id of the resource.
pub(crate) async fn write(
    store: &dyn Store,
    method: &str,
    kind: Kind,
    id: &str,
    body: &Value,
) -> Result<(StatusCode, String), Problem> {
    let is_update = matches!(method, "PUT" | "PATCH") && !id.is_empty();
    let problem = match write_whole(store, method, kind, id, body).await {
        Err(problem) if is_update && problem.status.is_client_error() => problem,
        outcome => return outcome,
    };
    match apply_removals(store, (kind, id), body, method == "PATCH").await {
        Ok(true) => Err(problem.with_note("only the deactivation or the removal of members was applied")),
        // These statuses make the directory retry.
        Err(error @ (StoreError::Changed | StoreError::Unavailable(_))) => Err(error.into()),
        Ok(false) | Err(_) => Err(problem),
    }
}

async fn write_whole(
    store: &dyn Store,
    method: &str,
    kind: Kind,
    id: &str,
    body: &Value,
) -> Result<(StatusCode, String), Problem> {
    let (status, changes) = match (method, id.is_empty()) {
        ("POST", true) => (StatusCode::CREATED, change::of_resource(kind, body)?),
        ("PUT", false) => (StatusCode::OK, change::of_resource(kind, body)?),
        ("PATCH", false) => (StatusCode::OK, change::of_patch(kind, body)?),
        ("DELETE", false) => (StatusCode::NO_CONTENT, Vec::new()),
        _ => return Err(Problem::method()),
    };
    let edit = Edit { store, id, changes, is_whole: method != "PATCH" };
    for _ in 0..ATTEMPTS_MAX {
        let outcome = match (method, kind) {
            ("DELETE", Kind::User) => store.delete_user(id).await.map(|()| id.to_owned()),
            ("DELETE", Kind::Group) => store.delete_group(id).await.map(|()| id.to_owned()),
            (_, Kind::User) => match edit.user().await? {
                Some(user) => store.put_user(user).await,
                None => Ok(id.to_owned()),
            },
            (_, Kind::Group) => match edit.group()? {
                Some(group) => store.put_group(group).await,
                None => Ok(id.to_owned()),
            },
        };
        if outcome != Err(StoreError::Changed) {
            return Ok((status, outcome?));
        }
        yield_now().await;
    }
    Err(StoreError::Changed.into())
}

struct Edit<'e> {
    store: &'e dyn Store,
    id: &'e str,
    changes: Vec<Change>,
    /// Attributes that the changes do not name are removed.
    is_whole: bool,
}

impl Edit<'_> {
    /// None: nothing changes.
    async fn user(&self) -> Result<Option<User>, Problem> {
        let before = if self.id.is_empty() { Some(User::default()) } else { self.store.user(self.id)? };
        let before = before.ok_or(StoreError::NotFound)?;
        let mut user = before.clone();
        if self.is_whole {
            // A PUT without `active` must not reactivate a deprovisioned user.
            user.document = Object::from_iter([("active".to_owned(), before.is_active().into())]);
        }
        let too_large =
            || Problem::value(format!("a user can have at most {DOCUMENT_BYTES_MAX} bytes as JSON"));
        for change in &self.changes {
            // Checked first, since one value can be copied into every item of a list.
            if change.value.to_string().len() > DOCUMENT_BYTES_MAX {
                return Err(too_large());
            }
            apply::to_object(&mut user.document, &change.path, change)?;
            // Intermediate states may hold both the old and the new value.
            if bytes(&user.document) > 2 * DOCUMENT_BYTES_MAX {
                return Err(too_large());
            }
            yield_now().await;
        }
        if bytes(&user.document) > DOCUMENT_BYTES_MAX {
            return Err(too_large());
        }
        check_names("userName", user.user_name(), user.external_id())?;
        Ok((user != before).then_some(user))
    }

    /// None: nothing changes.
    fn group(&self) -> Result<Option<Group>, Problem> {
        let before = if self.id.is_empty() { Some(Group::default()) } else { self.store.group(self.id) };
        let before = before.ok_or(StoreError::NotFound)?;
        let mut group = if self.is_whole {
            Group { id: before.id.clone(), stamp: before.stamp, ..Group::default() }
        } else {
            before.clone()
        };
        self.changes.iter().try_for_each(|change| apply::to_group(&mut group, change))?;
        check_names("displayName", &group.name, &group.external_id)?;
        Ok((group != before).then_some(group))
    }
}

/// Measured as deactivated, so that deactivation never exceeds the limit.
fn bytes(document: &Object) -> usize {
    let mut document = document.clone();
    document.insert("active".to_owned(), false.into());
    Value::Object(document).to_string().len()
}

fn check_names(attribute: &str, name: &str, external_id: &str) -> Result<(), Problem> {
    if name.trim().is_empty() {
        return Err(Problem::value(format!("{attribute} is required")));
    }
    for (what, text) in [(attribute, name), ("externalId", external_id)] {
        if text.len() > NAME_BYTES_MAX || text.contains(char::is_control) {
            return Err(Problem::value(format!(
                "{what} must have at most {NAME_BYTES_MAX} bytes, and no control characters"
            )));
        }
    }
    Ok(())
}
