//! Applies the removals of a request that failed for another reason. Directories do not repeat a request that got a
//! client error, so a user who left would otherwise keep access. This departs from the atomicity of RFC 7644, 3.5.2.

use serde_json::Value;

use crate::apply;
use crate::change::of_attribute;
use crate::schema::Kind;
use crate::store::{Group, Store, StoreError};

/// Returns whether anything was removed.
pub(crate) async fn apply_removals(
    store: &dyn Store,
    (kind, id): (Kind, &str),
    body: &Value,
    is_patch: bool,
) -> Result<bool, StoreError> {
    match kind {
        Kind::User => {
            let deactivates =
                of_attribute(kind, body, is_patch, "active").last().is_some_and(|last| last.value == false);
            let user = if deactivates { store.user(id)? } else { None };
            let Some(mut user) = user.filter(|user| user.is_active()) else { return Ok(false) };
            user.document.insert("active".to_owned(), false.into());
            store.put_user(user).await?;
        }
        Kind::Group => {
            let Some(before) = store.group(id) else { return Ok(false) };
            let mut wanted = before.clone();
            for change in of_attribute(kind, body, is_patch, "members") {
                let _ = apply::to_group(&mut wanted, &change);
            }
            let members = &before.members & &wanted.members;
            if members == before.members {
                return Ok(false);
            }
            store.put_group(Group { members, ..before }).await?;
        }
    }
    Ok(true)
}
