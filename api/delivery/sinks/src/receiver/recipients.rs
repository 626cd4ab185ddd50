//! Which recipients of one email or SMS have it, and which are still retried.
//!
//! While a message has reached nobody, the sender may be at fault, so no recipient is given up. After that, a permanent
//! refusal ends the delivery to its recipient at once, and a temporary failure after an hour.

use only1mcp_senders::SendError;

use crate::attempt::Failure;

/// Longer than greylisting lasts.
const RETRY_WINDOW_MS: u64 = 3_600_000;

/// By position in the sink's `to`.
pub(super) struct Recipients {
    all: Vec<Status>,
    /// When the message first reached somebody, or may have.
    reached_ms: Option<u64>,
}

#[derive(Clone)]
enum Status {
    Untried,
    Accepted,
    Failed(SendError),
    Expired(SendError),
}

impl Recipients {
    pub(super) fn new(count: usize) -> Self {
        Self { all: vec![Status::Untried; count], reached_ms: None }
    }

    pub(super) fn record(&mut self, position: usize, sent: Result<(), SendError>, now_ms: u64) {
        if matches!(sent, Ok(()) | Err(SendError::Unconfirmed(_))) {
            self.reached_ms.get_or_insert(now_ms);
        }
        let is_expired = self.reached_ms.is_some_and(|at_ms| at_ms + RETRY_WINDOW_MS <= now_ms);
        if let Some(status) = self.all.get_mut(position) {
            *status = match sent {
                Ok(()) => Status::Accepted,
                Err(error) if is_expired => Status::Expired(error),
                Err(error) => Status::Failed(error),
            };
        }
    }

    pub(super) fn has_reached_any(&self) -> bool {
        self.reached_ms.is_some()
    }

    pub(super) fn is_pending(&self, position: usize) -> bool {
        match self.all.get(position) {
            Some(Status::Failed(SendError::Refused(_))) => !self.has_reached_any(),
            Some(Status::Untried | Status::Failed(_)) => true,
            Some(Status::Accepted | Status::Expired(_)) | None => false,
        }
    }

    pub(super) fn pending(&self) -> Vec<usize> {
        (0..self.all.len()).filter(|position| self.is_pending(*position)).collect()
    }

    /// Whether the message was tried, and refused permanently for everyone for whom it was.
    pub(super) fn is_refused(&self) -> bool {
        let mut tried = self.all.iter().filter(|status| !matches!(status, Status::Untried)).peekable();
        tried.peek().is_some() && tried.all(|status| matches!(status, Status::Failed(SendError::Refused(_))))
    }

    pub(super) fn failure(&self) -> Failure {
        Failure { status: if self.is_refused() { 400 } else { 0 }, ..self.problem().into() }
    }

    /// Names everyone who lacks the message; empty if nobody does. The text goes into the audit trail, so it has
    /// positions instead of addresses. They come first, because the log truncates it.
    pub(super) fn problem(&self) -> String {
        let (mut numbers, mut causes) = (Vec::new(), Vec::<(String, Vec<String>)>::new());
        for (number, status) in (1..).map(|number: usize| number.to_string()).zip(&self.all) {
            let why = match status {
                Status::Accepted => continue,
                Status::Untried => "an earlier notification is still being retried".to_owned(),
                Status::Failed(error) => error.to_string(),
                Status::Expired(error) => format!("given up after an hour: {error}"),
            };
            numbers.push(number.clone());
            match causes.iter_mut().find(|(known, _)| *known == why) {
                Some((_, group)) => group.push(number),
                None => causes.push((why, vec![number])),
            }
        }
        let named = format!("recipient{} {}", if numbers.len() > 1 { "s" } else { "" }, numbers.join(", "));
        match causes.as_slice() {
            [] if self.all.is_empty() => "has no recipients".to_owned(),
            [] => String::new(),
            [(why, _)] if self.all.len() == 1 => why.clone(),
            [(why, _)] => format!("{named}: {why}"),
            _ => causes.iter().fold(format!("{named} not reached"), |text, (why, group)| {
                format!("{text}; {}: {why}", group.join(", "))
            }),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn busy() -> Result<(), SendError> {
        Err(SendError::Unavailable("busy".into()))
    }

    #[test]
    fn recipients_are_given_up_only_once_somebody_has_the_message() {
        let (mut recipients, late_ms) = (Recipients::new(4), 100 * RETRY_WINDOW_MS);
        recipients.record(1, Err(SendError::Refused("unknown".into())), 0);
        assert!(recipients.failure().is_final());
        recipients.record(2, busy(), late_ms);
        assert_eq!((recipients.pending(), recipients.failure().is_final()), (vec![0, 1, 2, 3], false));
        recipients.record(0, Ok(()), late_ms);
        recipients.record(3, busy(), late_ms + RETRY_WINDOW_MS - 1);
        assert_eq!(recipients.pending(), [2, 3]);
        assert_eq!(recipients.problem(), "recipients 2, 3, 4 not reached; 2: unknown; 3, 4: busy");
        recipients.record(3, busy(), late_ms + RETRY_WINDOW_MS);
        assert_eq!(recipients.pending(), [2]);
    }

    #[test]
    fn server_that_never_confirms_does_not_get_copies_forever() {
        let mut recipients = Recipients::new(1);
        for (now_ms, is_pending) in [(0, true), (RETRY_WINDOW_MS, false)] {
            recipients.record(0, Err(SendError::Unconfirmed("silent".into())), now_ms);
            assert_eq!(recipients.is_pending(0), is_pending);
        }
        assert_eq!(recipients.problem(), "given up after an hour: silent");
    }
}
