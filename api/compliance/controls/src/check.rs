//! The list of built-in checks.

/// A property of the gateway's configuration or audit trail that controls depend on.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Check {
    SecondFactors,
    IdleTimeout,
    Lockout,
    DormantAccounts,
    Encryption,
    KeyRotation,
    Backups,
    VerifiedChain,
    Drift,
    Sinks,
    Retention,
    HipaaRetention,
    ProcessingRecord,
}

impl Check {
    pub const ALL: [Self; 13] = [
        Self::SecondFactors,
        Self::IdleTimeout,
        Self::Lockout,
        Self::DormantAccounts,
        Self::Encryption,
        Self::KeyRotation,
        Self::Backups,
        Self::VerifiedChain,
        Self::Drift,
        Self::Sinks,
        Self::Retention,
        Self::HipaaRetention,
        Self::ProcessingRecord,
    ];

    /// The id in results and events. It is persisted.
    pub fn name(self) -> &'static str {
        match self {
            Self::SecondFactors => "second_factors",
            Self::IdleTimeout => "idle_timeout",
            Self::Lockout => "lockout",
            Self::DormantAccounts => "dormant_accounts",
            Self::Encryption => "encryption",
            Self::KeyRotation => "key_rotation",
            Self::Backups => "backups",
            Self::VerifiedChain => "verified_chain",
            Self::Drift => "drift",
            Self::Sinks => "sinks",
            Self::Retention => "retention",
            Self::HipaaRetention => "hipaa_retention",
            Self::ProcessingRecord => "processing_record",
        }
    }

    pub fn parse(name: &str) -> Option<Self> {
        Self::ALL.into_iter().find(|check| check.name() == name)
    }

    pub fn title(self) -> &'static str {
        match self {
            Self::SecondFactors => "Second factors",
            Self::IdleTimeout => "Idle timeout",
            Self::Lockout => "Account lockout",
            Self::DormantAccounts => "Dormant accounts",
            Self::Encryption => "Encryption at rest",
            Self::KeyRotation => "Key rotation",
            Self::Backups => "Backups",
            Self::VerifiedChain => "Verified audit chain",
            Self::Drift => "Configuration drift",
            Self::Sinks => "Audit sinks",
            Self::Retention => "Audit retention",
            Self::HipaaRetention => "Six-year retention",
            Self::ProcessingRecord => "Record of processing",
        }
    }

    /// The only standard that needs the check; `None` if it runs for every standard.
    pub(crate) fn only_for(self) -> Option<&'static str> {
        match self {
            Self::HipaaRetention => Some("hipaa"),
            Self::ProcessingRecord => Some("gdpr"),
            _ => None,
        }
    }
}
