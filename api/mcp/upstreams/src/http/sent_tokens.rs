//! The short-lived credentials that a connection has sent, which are removed from what it receives.

use only1mcp_inspection::Redactor;
use parking_lot::Mutex;

const RECENT_MAX: usize = 4;

/// The last ones, newest first. A message may arrive on a stream that was opened with another token than its request, as
/// with HTTP+SSE after a refresh.
#[derive(Default)]
pub(super) struct SentTokens(Mutex<Vec<(String, Redactor)>>);

impl SentTokens {
    /// Call it before the token is sent. `own` keeps it for the request's response, however long that takes.
    pub(super) fn record(&self, token: &str, own: &mut Redactor) {
        let mut recent = self.0.lock();
        let sent = match recent.iter().position(|(known, _)| known == token) {
            Some(at) => recent.remove(at),
            None => (token.to_owned(), Redactor::of_token(token)),
        };
        own.extend(&sent.1);
        recent.insert(0, sent);
        recent.truncate(RECENT_MAX);
    }

    pub(super) fn add_to(&self, redactor: &mut Redactor) {
        self.0.lock().iter().for_each(|(_, token)| redactor.extend(token));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_response_knows_its_own_token_and_the_recent_ones() {
        let (tokens, mut own) = (SentTokens::default(), Redactor::default());
        tokens.record("sample-own1", &mut own);
        for number in 0..=RECENT_MAX {
            tokens.record(&format!("sample-{number}"), &mut Redactor::default());
        }
        tokens.add_to(&mut own);
        assert_eq!(own.text("sample-own1 sample-0 sample-1".to_owned()), "[redacted] sample-0 [redacted]");
    }
}
