//! Runs slow queries on blocking threads with bounded concurrency, and signals cancellation when the caller is gone.

use std::sync::Arc;

use tokio::sync::Semaphore;
use tokio::time::{Instant, timeout_at};

use crate::call::AdminCall;
use crate::error::AdminError;

/// The questions that a process works on at once. Everybody may ask, so they do not share the places of backups and
/// exports.
static PLACES: Semaphore = Semaphore::const_new(4);

/// Runs `work`, which gets a function that says whether its answer is still wanted.
/// Errors: those of `work`; `Overloaded` if no place became free before the deadline.
pub(crate) async fn in_background<T: Send + 'static>(
    call: &AdminCall,
    work: impl FnOnce(&dyn Fn() -> bool) -> Result<T, AdminError> + Send + 'static,
) -> Result<T, AdminError> {
    let deadline = call.deadline;
    let place = timeout_at(deadline, PLACES.acquire()).await;
    let Ok(Ok(place)) = place else { return Err(AdminError::Overloaded) };
    // Dropped with this future, when the caller goes away.
    let waiting = Arc::new(());
    let waiter = Arc::downgrade(&waiting);
    let done = tokio::task::spawn_blocking(move || {
        let _place = place;
        work(&|| waiter.strong_count() > 0 && Instant::now() < deadline)
    });
    let done = done.await;
    drop(waiting);
    done.map_err(|_| AdminError::Internal { detail: "a question was not answered" })?
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use only1mcp_domain::ids::{PrincipalId, TenantId};
    use tonic::metadata::MetadataMap;

    use super::*;
    use crate::call::Identity;

    #[tokio::test]
    async fn question_beyond_the_places_waits_until_its_deadline() {
        let principal = PrincipalId::new("ann").unwrap();
        let identity = Identity { tenant: TenantId::system(), principal, key: None, mfa: false, agent: None };
        let call = AdminCall::new("Policy/TestPolicy", identity, None, &MetadataMap::new(), String::new());
        let _three = PLACES.acquire_many(3).await.unwrap();
        assert_eq!(in_background(&call, |_| Ok(PLACES.available_permits())).await.unwrap(), 0);

        let _fourth = PLACES.acquire().await.unwrap();
        let call = AdminCall { deadline: Instant::now() + Duration::from_millis(10), ..call };
        assert!(matches!(in_background(&call, |_| Ok(())).await, Err(AdminError::Overloaded)));
    }
}
