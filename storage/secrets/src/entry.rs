//! One secret on this node: when it is read, and how long its value is used.

use only1mcp_cluster::SecretState;
use tokio::time::{Duration, Instant};

use crate::config::SecretsConfig;
use crate::source::{Failure, Secret};

#[derive(Default)]
pub(crate) struct Entry {
    /// The value in use, and when it was last read.
    pub(crate) held: Option<(Secret, Instant)>,
    /// Why the last read failed.
    pub(crate) failure: Option<Failure>,
    /// `None`: a new reference waits for a read.
    pub(crate) due: Option<Instant>,
    failures: u32,
}

impl Entry {
    /// Returns whether the value or the failure has changed.
    pub(crate) fn record(
        &mut self,
        read: Result<Secret, Failure>,
        now: Instant,
        config: &SecretsConfig,
    ) -> bool {
        let mut pause_seconds = config.refresh_seconds;
        let mut is_changed = self.failure.as_ref() != read.as_ref().err();
        match read {
            Ok(secret) => {
                is_changed |= self.held.as_ref().is_none_or(|(held, _)| *held != secret);
                (self.held, self.failure, self.failures) = (Some((secret, now)), None, 0);
            }
            Err(failure) => {
                if failure.state != SecretState::Unavailable {
                    self.held = None;
                }
                pause_seconds = pause_seconds.min(2u64.saturating_pow(self.failures));
                (self.failure, self.failures) = (Some(failure), self.failures.saturating_add(1));
            }
        }
        self.due = Some(now + Duration::from_secs(pause_seconds));
        is_changed
    }

    pub(crate) fn expires(&self, config: &SecretsConfig) -> Option<Instant> {
        self.held.as_ref().map(|(_, read)| *read + Duration::from_secs(config.stale_seconds_max))
    }

    /// Drops a value that is too old, even while a read hangs. Returns whether it did.
    pub(crate) fn expire(&mut self, now: Instant, config: &SecretsConfig) -> bool {
        let is_expired = self.expires(config).is_some_and(|end| end <= now);
        if is_expired {
            self.held = None;
            self.failure.get_or_insert_with(timed_out);
        }
        is_expired
    }

    pub(crate) fn secret(&self) -> Result<&Secret, Failure> {
        let failure = || self.failure.clone().unwrap_or_else(|| Failure::new(SecretState::Pending, ""));
        self.held.as_ref().map(|(secret, _)| secret).ok_or_else(failure)
    }
}

pub(crate) fn timed_out() -> Failure {
    Failure::new(SecretState::Unavailable, "the secret manager does not respond")
}

#[cfg(test)]
mod tests {
    use super::*;

    fn secret() -> Result<Secret, Failure> {
        Secret::new("1".to_owned(), "value".to_owned())
    }

    #[test]
    fn outage_keeps_the_value_up_to_the_bound() {
        let (mut entry, config, start) = (Entry::default(), SecretsConfig::default(), Instant::now());
        let at = |seconds| start + Duration::from_secs(seconds);
        assert!(entry.record(secret(), start, &config) && !entry.record(secret(), start, &config));
        for pause in [1, 2, 4, 8, 16, 32, 60, 60] {
            entry.record(Err(timed_out()), at(100), &config);
            assert_eq!(entry.due, Some(at(100 + pause)));
        }
        assert!(!entry.expire(at(3_599), &config) && entry.secret().is_ok());
        assert!(entry.expire(at(3_600), &config) && entry.secret().is_err());
        assert!(entry.record(secret(), at(3_601), &config) && entry.secret().is_ok());
    }

    #[test]
    fn refusal_ends_the_value_and_an_outage_does_not_restore_it() {
        for state in [SecretState::Missing, SecretState::Denied, SecretState::Invalid] {
            let (mut entry, config, now) = (Entry::default(), SecretsConfig::default(), Instant::now());
            entry.record(secret(), now, &config);
            for failure in [Failure::new(state, ""), timed_out()] {
                assert!(entry.record(Err(failure), now, &config) && entry.secret().is_err());
            }
        }
    }
}
