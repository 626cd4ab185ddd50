//! Finds the patients and customers in the result of a call that declarations cover. The enforcer finds those in the
//! arguments.

use std::sync::Arc;

use only1mcp_domain::data_access::{DataAccess, SubjectFinder};
use only1mcp_domain::decide::Reason;

use super::examine::on_other_thread;
use crate::Withheld;

/// Up to this size, the search takes less time than handing it to another thread.
const IN_PLACE_BYTES_MAX: usize = 8 << 10;

/// `result` is what the upstream sent, before masks: one that hides a patient's id may leave the diagnosis.
/// Errors: the answer is withheld, because the trail could not say whose data it has. INVARIANT: P5
pub(crate) async fn find_subjects(
    finder: &Arc<SubjectFinder>,
    result: &str,
    is_deferred: bool,
) -> Result<DataAccess, Withheld> {
    if is_deferred {
        return Err(withheld(
            Reason::InspectionFailed,
            "the data subjects in the result of a task cannot be recorded",
        ));
    }
    let found = if result.len() <= IN_PLACE_BYTES_MAX {
        Some(finder.find(DataAccess::default(), result))
    } else {
        let (finder, result) = (finder.clone(), result.to_owned());
        on_other_thread(move || finder.find(DataAccess::default(), &result)).await
    };
    match found {
        Some(found) => found.map_err(|error| withheld(Reason::TooManySubjects, error.to_string())),
        None => Err(withheld(Reason::InspectionFailed, "the search for its data subjects was interrupted")),
    }
}

fn withheld(reason: Reason, why: impl Into<String>) -> Withheld {
    Withheld::Subjects { reason, why: why.into() }
}
