//! Collects the data subjects in everything that an upstream sends for one call.

use only1mcp_domain::activity::CallOutcome;
use only1mcp_domain::data_access::DataAccess;
use only1mcp_domain::limits;
use only1mcp_domain::model::DataClass;

#[derive(Default)]
pub(crate) struct ReturnedSubjects {
    found: DataAccess,
    /// Whether the caller got a message before the answer.
    has_messages: bool,
}

impl ReturnedSubjects {
    /// Returns false, and adds nothing, if the call would name too many subjects.
    pub(crate) fn add(&mut self, new: DataAccess, is_answer: bool) -> bool {
        let added = new.classes.iter().map(|(class, subjects)| match self.found.classes.get(class) {
            Some(known) => subjects.difference(known).count(),
            None => subjects.len(),
        });
        if self.found.subject_count() + added.sum::<usize>() > limits::DATA_SUBJECTS_PER_CALL_MAX {
            return false;
        }
        for (class, subjects) in new.classes {
            self.found.classes.entry(class).or_default().extend(subjects);
        }
        self.found.incomplete.extend(new.incomplete);
        self.has_messages |= !is_answer;
        true
    }

    /// Returns what the completion records. `searched`: the classes whose declarations name subjects in results.
    pub(crate) fn finish(
        self,
        in_arguments: &DataAccess,
        searched: &[DataClass],
        outcome: CallOutcome,
        has_answer: bool,
    ) -> DataAccess {
        let mut data = in_arguments.without_subjects();
        data.classes.extend(self.found.classes);
        for (class, subjects) in &data.classes {
            let is_incomplete = if outcome == CallOutcome::Withheld {
                // The event does not say which of its subjects were in the messages.
                self.has_messages
            } else if subjects.is_empty() {
                let is_named = in_arguments.classes.get(class).is_some_and(|named| !named.is_empty())
                    && !in_arguments.incomplete.contains(class);
                (has_answer || self.has_messages) && (searched.contains(class) || !is_named)
            } else {
                self.found.incomplete.contains(class)
            };
            data.incomplete.extend(is_incomplete.then_some(*class));
        }
        data
    }
}

#[cfg(test)]
mod tests {
    use std::ops::Range;

    use only1mcp_domain::data_access::SubjectHash;

    use super::*;

    fn patients(numbers: Range<usize>) -> DataAccess {
        let hashes = numbers.map(|number| SubjectHash((number as u128).to_be_bytes())).collect();
        DataAccess { classes: [(DataClass::Health, hashes)].into(), ..DataAccess::default() }
    }

    #[test]
    fn messages_and_the_answer_share_the_bound() {
        let (mut all, max) = (ReturnedSubjects::default(), limits::DATA_SUBJECTS_PER_CALL_MAX);
        assert!(all.add(patients(0..2), false));
        assert!(!all.add(patients(1..max + 1), true));
        assert!(all.add(patients(1..max), true));
        assert_eq!(all.finish(&patients(0..0), &[], CallOutcome::Success, true), patients(0..max));
    }

    #[test]
    fn delivered_content_without_subjects_is_marked() {
        // The numbers of subjects in the arguments, in a message and in the answer.
        for case @ (named, message, answer, is_searched, outcome, is_marked) in [
            (0, None, Some(0), false, CallOutcome::Success, true),
            (1, None, Some(0), false, CallOutcome::Success, false),
            (1, None, Some(0), true, CallOutcome::Success, true),
            (0, Some(0), Some(1), true, CallOutcome::Success, false),
            (0, None, Some(0), true, CallOutcome::UpstreamError, true),
            (0, None, None, true, CallOutcome::Cancelled, false),
            (0, Some(0), None, true, CallOutcome::Cancelled, true),
            (0, None, Some(0), true, CallOutcome::Withheld, false),
            (0, Some(1), Some(2), true, CallOutcome::Withheld, true),
        ] {
            let mut all = ReturnedSubjects::default();
            assert!(message.is_none_or(|count| all.add(patients(0..count), false)));
            assert!(answer.is_none_or(|count| all.add(patients(0..count), true)));
            let searched = is_searched.then_some(DataClass::Health);
            let data = all.finish(&patients(0..named), searched.as_slice(), outcome, answer.is_some());
            assert_eq!(data.incomplete.contains(&DataClass::Health), is_marked, "{case:?}");
        }
    }
}
