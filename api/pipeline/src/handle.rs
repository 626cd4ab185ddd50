//! A shared view of an admitted call, and the release of messages before its answer.

use std::sync::Arc;

use only1mcp_domain::ids::CallId;
use only1mcp_domain::model::{InspectionRule, Mask, Place};
use tokio::time::timeout;

use crate::held::{Held, Interim};
use crate::ports::{AdmittedCall, Refused, Remainder, ReportedUsage};
use crate::{CallInspection, InterimFormat, Pipeline};

/// The checks that apply to an admitted call. It can neither send nor complete the call. Cheap to clone.
#[derive(Clone)]
pub struct CallHandle {
    pub(crate) port: Arc<dyn AdmittedCall>,
}

impl CallHandle {
    pub fn call(&self) -> CallId {
        self.port.call()
    }

    pub fn remainder(&self) -> Option<Remainder> {
        self.port.remainder()
    }

    /// See [`AdmittedCall::checkpoint`].
    pub fn checkpoint(&self, used: &ReportedUsage) {
        self.port.checkpoint(used);
    }

    pub fn masks(&self) -> &[Arc<Mask>] {
        self.port.masks()
    }

    pub fn inspection(&self) -> Option<&CallInspection> {
        self.port.inspection()
    }

    /// Whether its usage is read from its answer.
    pub fn is_metered(&self) -> bool {
        self.port.metering().is_some()
    }

    /// Whether an inspection rule reads its result or its error.
    pub fn inspects_answers(&self) -> bool {
        self.inspection().is_some_and(|rules| rules.inspects(Place::Results) || rules.inspects(Place::Errors))
    }

    /// Whether an inspection rule can change or withhold its answer.
    pub fn guards_answers(&self) -> bool {
        self.inspection().is_some_and(|inspection| inspection.rules().any(InspectionRule::guards_answers))
    }

    /// Whether the data subjects in its result are recorded.
    pub fn records_subjects(&self) -> bool {
        self.port.subject_finder().is_some()
    }

    /// Returns what the client may get of a message before the answer. The protocol bounds the wait by the call's deadline.
    /// Errors: nothing of this call may leave. INVARIANT: P2
    pub async fn release_interim<F: InterimFormat>(
        &self,
        format: &mut F,
        held: Held<F::Message, Interim>,
    ) -> Result<Option<F::Message>, Refused> {
        self.port.sealed().await?;
        let Some(message) = format.filter(self.masks(), held.message).await else { return Ok(None) };
        let contents = if self.records_subjects() { format.contents(&message) } else { Vec::new() };
        let inspected = match self.inspection() {
            Some(inspection) => format.inspect(inspection, message).await,
            None => Some(message),
        };
        let Some(message) = inspected else { return Ok(None) };
        if self.record_message_subjects(&contents).await {
            return Ok(Some(message));
        }
        format.withhold(message).await;
        Ok(None)
    }
}

impl Pipeline {
    /// Waits for the seal, for messages that arrive outside the call's exchange. Returns whether they may leave.
    /// INVARIANT: P2
    #[must_use]
    pub async fn wait_for_seal(&self, call: &CallHandle) -> bool {
        matches!(timeout(self.seal_timeout, call.port.sealed()).await, Ok(Ok(_)))
    }
}
