//! The list of built-in checks.

use crate::checks::{
    Definition, accounts, alerts, incidents, logins, processing, reviews, second_factors, sinks, storage,
    trail, upstreams,
};

/// A property of the gateway's configuration or audit trail that controls depend on.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Check {
    SecondFactors,
    IdleTimeout,
    Lockout,
    DormantAccounts,
    AccessReviews,
    Encryption,
    Transport,
    KeyRotation,
    Backups,
    VerifiedChain,
    Drift,
    Sinks,
    SecurityAlerts,
    Incidents,
    Retention,
    HipaaRetention,
    ProcessingRecord,
    BreachNotification,
}

impl Check {
    pub const ALL: [Self; 18] = [
        Self::SecondFactors,
        Self::IdleTimeout,
        Self::Lockout,
        Self::DormantAccounts,
        Self::AccessReviews,
        Self::Encryption,
        Self::Transport,
        Self::KeyRotation,
        Self::Backups,
        Self::VerifiedChain,
        Self::Drift,
        Self::Sinks,
        Self::SecurityAlerts,
        Self::Incidents,
        Self::Retention,
        Self::HipaaRetention,
        Self::ProcessingRecord,
        Self::BreachNotification,
    ];

    pub fn definition(self) -> &'static Definition {
        match self {
            Self::SecondFactors => &second_factors::SECOND_FACTORS,
            Self::IdleTimeout => &logins::IDLE_TIMEOUT,
            Self::Lockout => &logins::LOCKOUT,
            Self::DormantAccounts => &accounts::DORMANT_ACCOUNTS,
            Self::AccessReviews => &reviews::ACCESS_REVIEWS,
            Self::Encryption => &storage::ENCRYPTION,
            Self::Transport => &upstreams::TRANSPORT,
            Self::KeyRotation => &storage::KEY_ROTATION,
            Self::Backups => &storage::BACKUPS,
            Self::VerifiedChain => &trail::VERIFIED_CHAIN,
            Self::Drift => &upstreams::DRIFT,
            Self::Sinks => &sinks::SINKS,
            Self::SecurityAlerts => &alerts::SECURITY_ALERTS,
            Self::Incidents => &incidents::INCIDENTS,
            Self::Retention => &trail::RETENTION,
            Self::HipaaRetention => &trail::HIPAA_RETENTION,
            Self::ProcessingRecord => &processing::PROCESSING_RECORD,
            Self::BreachNotification => &incidents::BREACH_NOTIFICATION,
        }
    }

    /// The id in results and events. It is persisted.
    pub fn name(self) -> &'static str {
        self.definition().name
    }

    pub fn parse(name: &str) -> Option<Self> {
        Self::ALL.into_iter().find(|check| check.name() == name)
    }

    pub fn title(self) -> &'static str {
        self.definition().title
    }

    /// The only standard that needs the check; `None` if it runs for every standard.
    pub(crate) fn only_for(self) -> Option<&'static str> {
        match self {
            Self::HipaaRetention => Some("hipaa"),
            Self::ProcessingRecord | Self::BreachNotification => Some("gdpr"),
            _ => None,
        }
    }
}
