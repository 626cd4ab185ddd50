//! Finds the patients and customers in what an upstream sends for a call that declarations cover. The enforcer finds
//! those in the arguments.

use std::collections::BTreeSet;
use std::sync::Arc;

use only1mcp_content::pointer::{scalars_in_answer, scalars_in_message};
use only1mcp_domain::data_access::{DataAccess, SubjectFinder, TooManySubjects};
use only1mcp_domain::decide::Reason;
use serde_json::json;

use super::examine::on_other_thread;
use crate::{Answer, CallHandle, Withheld};

/// Up to this size, the search takes less time than handing it to another thread.
const IN_PLACE_BYTES_MAX: usize = 8 << 10;

type Select = fn(&str, &[&str]) -> (BTreeSet<String>, bool);

impl CallHandle {
    /// `answer` is what the upstream sent, before masks: one that hides a patient's id may leave the diagnosis.
    /// Errors: the answer is withheld, because the trail could not say whose data it has. INVARIANT: P5
    pub(crate) async fn record_answer_subjects(&self, answer: &impl Answer) -> Result<(), Withheld> {
        let Some(finder) = self.port.subject_finder() else { return Ok(()) };
        if answer.is_deferred() {
            let why = "the data subjects in the result of a task cannot be recorded";
            return Err(withheld(Reason::InspectionFailed, why));
        }
        let contents = [answer.body().to_owned()].into_iter().chain(answer.extensions()).collect();
        let found = find_subjects(finder, contents, scalars_in_answer).await?;
        if self.port.record_subjects(found, true) { Ok(()) } else { Err(too_many(TooManySubjects)) }
    }

    /// Like [`Self::record_answer_subjects`], for generated texts. `is_held`: none of them has left yet.
    pub(crate) async fn record_generated_subjects(
        &self,
        texts: impl FnOnce() -> Vec<String>,
        is_held: bool,
    ) -> Result<(), Withheld> {
        let Some(finder) = self.port.subject_finder() else { return Ok(()) };
        // Notes that content has left, in case its subjects cannot be recorded.
        self.port.record_subjects(DataAccess::default(), is_held);
        let blocks: Vec<_> = texts().into_iter().map(|text| json!({"type": "text", "text": text})).collect();
        let contents = vec![json!({"content": blocks}).to_string()];
        let found = find_subjects(finder, contents, scalars_in_answer).await?;
        if self.port.record_subjects(found, is_held) { Ok(()) } else { Err(too_many(TooManySubjects)) }
    }

    /// Adds the subjects in the JSON values of a message to the call's completion. Returns whether the message may leave.
    #[must_use]
    pub async fn record_message_subjects(&self, contents: &[String]) -> bool {
        let Some(finder) = self.port.subject_finder().filter(|_| !contents.is_empty()) else { return true };
        let Ok(found) = find_subjects(finder, contents.to_vec(), scalars_in_message).await else {
            return false;
        };
        let names_nobody = found.subject_count() == 0;
        self.port.record_subjects(found, false) || names_nobody
    }
}

pub(super) async fn find_subjects(
    finder: &Arc<SubjectFinder>,
    contents: Vec<String>,
    select: Select,
) -> Result<DataAccess, Withheld> {
    let is_small = contents.iter().map(String::len).sum::<usize>() <= IN_PLACE_BYTES_MAX;
    let finder = finder.clone();
    let find = move || {
        contents.iter().try_fold(DataAccess::default(), |access, json| {
            finder.find(access, |pointers| select(json, pointers))
        })
    };
    let found = if is_small { Some(find()) } else { on_other_thread(find).await };
    match found {
        Some(found) => found.map_err(too_many),
        None => Err(withheld(Reason::InspectionFailed, "the search for its data subjects was interrupted")),
    }
}

fn too_many(error: TooManySubjects) -> Withheld {
    withheld(Reason::TooManySubjects, error.to_string())
}

fn withheld(reason: Reason, why: impl Into<String>) -> Withheld {
    Withheld::Subjects { reason, why: why.into() }
}
