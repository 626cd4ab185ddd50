//! Response masks on models. Only a limit on size can be applied to generated text. INVARIANT: P5

use std::sync::Arc;

use only1mcp_domain::decide::Reason;
use only1mcp_domain::model::Mask;
use only1mcp_pipeline::CallHandle;

use super::ContentError;

/// Errors: a mask would withhold any answer, so the request is not worth sending.
pub fn check_masks(call: &CallHandle) -> Result<(), ContentError> {
    check_answer(call.masks(), 0)
}

/// Errors: a mask withholds an answer of `bytes`.
pub(super) fn check_answer(masks: &[Arc<Mask>], bytes: u64) -> Result<(), ContentError> {
    for Mask { id, remove, mask, rows_max, bytes_max, .. } in masks.iter().map(|mask| &**mask) {
        if !remove.is_empty() || !mask.is_empty() || *rows_max > 0 {
            let reason = Reason::InspectionFailed;
            let message = format!(
                "mask {id} hides fields or rows, which is not possible in a model's answer ({}); \
                 ask an administrator to limit the mask to tools",
                reason.code()
            );
            return Err(ContentError { reason, message });
        }
        if (1..bytes).contains(bytes_max) {
            let why = format!("it is larger than the {bytes_max} bytes that mask {id} allows");
            return Err(ContentError::new(Reason::ContentNotAllowed, &why));
        }
    }
    Ok(())
}
