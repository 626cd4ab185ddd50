//! Runs the requests that ask for progress, and finds them for `GetProgress`.

use std::collections::BTreeMap;
use std::sync::{Arc, Weak};
use std::time::Duration;

use bytes::Bytes;
use only1mcp_domain::ids::{ApiKeyId, PrincipalId, TenantId};
use only1mcp_proto::admin as pb;
use only1mcp_proto::grpc::progress::{ID_HEADER, WAIT_HEADER, is_reported_at};
use only1mcp_proto::grpc::{HandlerFn, Pending, Responses};
use parking_lot::Mutex;
use tokio::time::{Instant, sleep};
use tonic::metadata::MetadataMap;
use tonic::{Request, Response, Status};
use tonic_types::StatusExt as _;

use super::tracker::{Tracker, WAIT_MAX};
use super::wait::catching_up;
use super::{Backlog, FetchWait, Progress, Stage};
use crate::call::{AdminCall, Identity, requested_timeout};
use crate::core::Core;
use crate::error::{AdminError, FETCHING_ADVICE};

const ID_BYTES_MAX: usize = 64;
/// Of one credential on one node.
const REQUESTS_MAX: usize = 256;
/// How long a request waits for a place while no other one reports progress.
const QUEUE_TIMEOUT: Duration = Duration::from_secs(5);
/// A request that waits for a place does not say what the others do. INVARIANT: P7
const QUEUED: Stage = Stage::Unspecified;

type Owner = (TenantId, PrincipalId, Option<ApiKeyId>);

fn owner(identity: &Identity) -> Owner {
    (identity.tenant.clone(), identity.principal.clone(), identity.key.clone())
}

/// The running requests that asked for progress. Only their own credential finds them. INVARIANT: P7
#[derive(Default)]
pub(crate) struct WatchedRequests(Mutex<BTreeMap<Owner, Vec<Weak<Tracker>>>>);

impl WatchedRequests {
    /// Adds a request, if it asked for progress. Errors: `Overloaded`.
    pub(crate) fn add(&self, identity: &Identity, progress: &Progress) -> Result<(), AdminError> {
        let Some(new) = progress.tracker.as_ref().map(Arc::downgrade) else { return Ok(()) };
        let mut all = self.0.lock();
        all.retain(|_, trackers| {
            trackers.retain(|tracker| tracker.strong_count() > 0 && !tracker.ptr_eq(&new));
            !trackers.is_empty()
        });
        let own = all.entry(owner(identity)).or_default();
        if own.len() >= REQUESTS_MAX {
            return Err(AdminError::Overloaded);
        }
        own.push(new);
        Ok(())
    }

    /// Awaits a place. The time does not count while other requests, which may hold the places, make progress.
    pub(crate) async fn queue<F: Future>(&self, deadline: Instant, place: F) -> Option<F::Output> {
        let progress = Progress::current();
        let mut place = Box::pin(progress.timeout_at(deadline, place));
        loop {
            tokio::select! {
                biased;
                place = &mut place => return place,
                () = sleep(Duration::from_secs(1)) => if self.is_any_advancing() { progress.waiting(QUEUED, 0, 0) },
            }
        }
    }

    fn is_any_advancing(&self) -> bool {
        let all = self.0.lock();
        let mut reports = all.values().flatten().filter_map(|tracker| tracker.upgrade()?.report());
        reports.any(|progress| progress.stage() != QUEUED)
    }

    fn find(&self, identity: &Identity, id: &str) -> Option<pb::ReadProgress> {
        let all = self.0.lock();
        let own = all.get(&owner(identity))?.iter().filter_map(Weak::upgrade);
        own.filter(|tracker| tracker.id == id).find_map(|tracker| tracker.report())
    }
}

pub(crate) async fn get(
    core: &Core,
    call: &AdminCall,
    message: pb::GetProgressRequest,
) -> Result<pb::GetProgressResponse, AdminError> {
    core.authorize(call, &core.ports.cluster.view(), &call.identity.tenant)?;
    Ok(pb::GetProgressResponse { progress: core.watched.find(&call.identity, &message.id) })
}

/// Returns a handler that honors the progress headers, if the method at `path` takes them.
pub(crate) fn with_progress(core: &Arc<Core>, path: &str, handler: HandlerFn) -> HandlerFn {
    if !is_reported_at(path) {
        return handler;
    }
    let core = core.clone();
    Arc::new(move |request: Request<Bytes>| -> Pending<'static, Responses> {
        match requested(request.metadata()) {
            Ok(None) => handler(request),
            Ok(Some(progress)) => Box::pin(progress.scope(run(core.clone(), handler.clone(), request))),
            Err(error) => Box::pin(std::future::ready(Err(error.into()))),
        }
    })
}

fn requested(metadata: &MetadataMap) -> Result<Option<Progress>, AdminError> {
    let text = |name: &str| metadata.get(name).map(|value| value.to_str().unwrap_or_default());
    let Some(id) = text(ID_HEADER) else { return Ok(None) };
    if id.is_empty() || id.len() > ID_BYTES_MAX {
        return Err(AdminError::invalid(
            ID_HEADER,
            format!("must have 1 to {ID_BYTES_MAX} ASCII characters"),
        ));
    }
    let wait = text(WAIT_HEADER).map(|ms| ms.parse().map(Duration::from_millis)).transpose();
    let wait = wait.map_err(|_| AdminError::invalid(WAIT_HEADER, "must be a number of milliseconds"))?;
    let wait = wait.into_iter().chain(requested_timeout(metadata)).min();
    Ok(Some(Progress::new(id.to_owned(), wait.unwrap_or(WAIT_MAX))))
}

/// Runs the handler until it gets a place and finds its files. So a request holds no permit and no data while it waits,
/// and is authorized again afterwards.
async fn run(
    core: Arc<Core>,
    handler: HandlerFn,
    request: Request<Bytes>,
) -> Result<Response<Responses>, Status> {
    let (metadata, extensions, message) = request.into_parts();
    let (mut wait, mut queue) = (FetchWait::default(), None);
    loop {
        let status =
            match handler(Request::from_parts(metadata.clone(), extensions.clone(), message.clone())).await {
                Ok(response) => return Ok(response),
                Err(status) => status,
            };
        if lacks_place(&status) {
            let queue = queue.get_or_insert_with(Backlog::new);
            if core.watched.is_any_advancing() {
                queue.keep_alive();
            }
            queue.wait(QUEUED, 0, QUEUE_TIMEOUT).await.map_err(|_| status)?;
            continue;
        }
        queue = None;
        let Some(error) = missing_files(&status) else { return Err(status) };
        wait.after(&*core.ports.cluster, error).await?;
    }
}

/// A request beyond [`REQUESTS_MAX`] has the same error, but was not added, and must not wait.
fn lacks_place(status: &Status) -> bool {
    status.get_details_error_info().is_some_and(|info| info.reason == AdminError::Overloaded.code())
        && Progress::current().tracker.is_some_and(|tracker| Arc::weak_count(&tracker) > 0)
}

fn missing_files(status: &Status) -> Option<AdminError> {
    let code = catching_up(&status.get_details_error_info()?.reason)?;
    let detail = status.message().strip_suffix(FETCHING_ADVICE)?.to_owned();
    Some(AdminError::AuditFetching { code, detail })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn running_requests_of_a_credential_are_bounded() {
        let identity = |name: &str| {
            let principal = PrincipalId::new(name).unwrap();
            Identity { tenant: TenantId::system(), principal, key: None, mfa: false, agent: None }
        };
        let (watched, ann) = (WatchedRequests::default(), identity("ann"));
        let mut running: Vec<_> = (0..REQUESTS_MAX).map(|_| Progress::unwatched()).collect();
        assert!(running.iter().chain(&running).all(|progress| watched.add(&ann, progress).is_ok()));
        assert!(watched.add(&ann, &Progress::unwatched()).is_err());
        assert!(watched.add(&identity("bob"), &Progress::unwatched()).is_ok());
        running.pop();
        assert!(watched.add(&ann, &Progress::unwatched()).is_ok());
    }

    #[test]
    fn headers_are_checked() {
        for (bytes, wait, is_valid) in [
            (ID_BYTES_MAX, "18446744073709551615", true),
            (ID_BYTES_MAX + 1, "0", false),
            (0, "0", false),
            (1, "1s", false),
        ] {
            let mut metadata = MetadataMap::new();
            metadata.insert(ID_HEADER, "a".repeat(bytes).parse().unwrap());
            metadata.insert(WAIT_HEADER, wait.parse().unwrap());
            assert_eq!(requested(&metadata).is_ok(), is_valid, "{bytes} {wait}");
        }
    }
}
