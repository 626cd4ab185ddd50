//! Releases content of an earlier call: its reader must still have the right, the content must have passed the checks
//! that apply to the reader now, and the reader's key is exposed first. INVARIANT: P4, P9

use only1mcp_domain::data_access::DeclaredData;
use only1mcp_domain::decide::{CallInput, ConditionResults, Evidence, Hints, KeptArguments, Reason};
use only1mcp_domain::model::CallPart;

use crate::held::{Held, Later};
use crate::ports::{CallerInfo, Refused};
use crate::{Call, CallHandle, Checks, Origin, Origins, Pipeline};

/// Why content of an earlier call is withheld.
#[derive(Debug)]
pub enum NotReleased {
    Refused(Refused),
    /// It has not passed a check that applies now.
    NotChecked,
}

/// The permission to ask an upstream about an earlier call. A transport takes it as an argument.
#[non_exhaustive]
pub struct FollowUpPermit;

/// The proof that [`Pipeline::release`] succeeded.
#[non_exhaustive]
pub struct Clearance;

impl Clearance {
    pub fn open<T>(self, held: Held<T, Later>) -> T {
        held.message
    }
}

impl Pipeline {
    /// Returns what a later read needs of the call's input. Of arguments beyond `bytes_max`, that is only the results of
    /// the conditions on them.
    pub fn input_of(
        &self,
        call: &Call<'_, '_>,
        handle: &CallHandle,
        hints: Option<Hints>,
        bytes_max: usize,
    ) -> CallInput {
        let arguments: &str = &call.arguments_after(handle.inspection()).0;
        let kept = if arguments.len() <= bytes_max {
            KeptArguments::Text(arguments.to_owned())
        } else {
            KeptArguments::Results(ConditionResults::record(arguments, |arguments| {
                self.policy.may_read(call.caller, call.item, Some(arguments), hints);
            }))
        };
        CallInput { arguments: Some(kept), hints }
    }

    /// Errors: the content is withheld.
    pub async fn release(&self, caller: &CallerInfo, origin: &Origin) -> Result<Clearance, NotReleased> {
        self.check(caller, origin).await?;
        self.policy.expose(caller, origin.kind, &origin.item).await.map_err(NotReleased::Refused)?;
        // Only now is the state known to be fresh. The first check keeps withheld content from exposing the key.
        self.check(caller, origin).await.map(|()| Clearance)
    }

    pub async fn release_all(&self, caller: &CallerInfo, origins: &Origins) -> Result<(), NotReleased> {
        for origin in origins.iter() {
            self.release(caller, origin).await?;
        }
        Ok(())
    }

    /// Errors: the call would not be allowed to the caller now, at this address. The refusal is recorded.
    pub async fn check_right(
        &self,
        caller: &CallerInfo,
        origin: &Origin,
    ) -> Result<FollowUpPermit, NotReleased> {
        self.evidence(caller, origin).await.map(|_| FollowUpPermit)
    }

    async fn evidence(
        &self,
        caller: &CallerInfo,
        Origin { kind, item, passed }: &Origin,
    ) -> Result<Evidence, NotReleased> {
        let CallInput { arguments, hints } = &passed.input;
        if caller.server.as_ref().is_none_or(|server| server.offers(item))
            && let Some(evidence) = self.policy.may_read(
                caller,
                item,
                arguments.as_ref().map(KeptArguments::to_arguments),
                *hints,
            )
        {
            return Ok(evidence);
        }
        Err(NotReleased::Refused(self.policy.refuse(caller, *kind, item, Reason::NoPermission).await))
    }

    async fn check(&self, caller: &CallerInfo, origin: &Origin) -> Result<(), NotReleased> {
        let evidence = self.evidence(caller, origin).await?;
        let state = self.host.state();
        let declared = DeclaredData::of(&state, &caller.tenant, &origin.item);
        if let Some(Err(objection)) =
            declared.as_ref().map(|data| data.check_later_read(&origin.item, &caller.purpose))
        {
            let refused = self.policy.refuse(caller, origin.kind, &origin.item, objection.reason).await;
            return Err(NotReleased::Refused(refused));
        }
        let finder = declared.and_then(|data| data.finder(CallPart::Result));
        if origin.passed.include(&Checks::required(&evidence, finder.is_some())) {
            Ok(())
        } else {
            Err(NotReleased::NotChecked)
        }
    }
}
