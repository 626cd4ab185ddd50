//! The states of a call between its admission and its upstream.

use std::marker::PhantomData;
use std::sync::atomic::{AtomicBool, Ordering};

use only1mcp_domain::activity::ItemKind;
use only1mcp_domain::decide::Reason;

use crate::ports::{CallerInfo, Refused};
use crate::{Call, CallHandle, Pipeline};

/// A call that is allowed, with its cost held. [`Self::release`], [`Self::fail`] or [`Self::stop`] ends it.
/// If it is dropped instead, it is settled and recorded as cancelled when its last [`CallHandle`] is dropped.
#[must_use]
pub struct Admitted<'a> {
    pub(crate) pipeline: &'a Pipeline,
    pub(crate) caller: &'a CallerInfo,
    pub(crate) kind: ItemKind,
    pub(crate) item: &'a str,
    pub(crate) handle: CallHandle,
    is_sent: AtomicBool,
}

/// An admitted call whose seal mode allows it to be sent.
pub struct Dispatchable<'a> {
    admitted: &'a Admitted<'a>,
}

/// The permission to send a call once. A transport takes it as an argument.
#[must_use]
pub struct SendPermit<'a> {
    call: PhantomData<&'a ()>,
}

impl<'a> Admitted<'a> {
    pub(crate) fn new(pipeline: &'a Pipeline, call: &Call<'a, '_>, handle: CallHandle) -> Self {
        let Call { caller, kind, item, .. } = *call;
        Self { pipeline, caller, kind, item, handle, is_sent: AtomicBool::new(false) }
    }

    pub fn handle(&self) -> &CallHandle {
        &self.handle
    }

    /// Waits until the call may be sent.
    pub async fn dispatchable(&self) -> Result<Dispatchable<'_>, Refused> {
        self.handle.port.may_dispatch().await?;
        Ok(Dispatchable { admitted: self })
    }

    /// Whether its approval was gone, or its key was exposed to more, when its admission was applied. Such a call was not
    /// sent, and may be decided again.
    pub fn is_overtaken(&self, refused: &Refused) -> bool {
        refused.reason == Reason::RevokedInFlight
            && (self.handle.port.uses_approval() || self.handle.port.depends_on_exposure())
            && !self.is_sent()
    }

    /// Declares that the upstream certainly did not run the call, so that its failure counts as no usage.
    pub fn mark_unsent(&mut self) {
        *self.is_sent.get_mut() = false;
    }

    pub(crate) fn is_sent(&self) -> bool {
        self.is_sent.load(Ordering::Relaxed)
    }
}

impl Dispatchable<'_> {
    pub fn handle(&self) -> &CallHandle {
        self.admitted.handle()
    }

    /// Waits until the tenant's bandwidth allows a request of `bytes`. From then on the call counts as sent.
    pub async fn permit(&self, bytes: u64) -> SendPermit<'_> {
        let Admitted { pipeline, caller, is_sent, .. } = self.admitted;
        pipeline.policy.pace(&caller.tenant, bytes).await;
        is_sent.store(true, Ordering::Relaxed);
        SendPermit { call: PhantomData }
    }
}
