//! The names of the built-in detectors of secrets and personal data. `api/protection/detectors` implements them.

use crate::limits;

/// A built-in detector. `apply` validates rules against these names, so a new one needs a feature level.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum Detector {
    VendorKey,
    PrivateKey,
    GatewayKey,
    UpstreamSecret,
    Jwt,
    UrlPassword,
    PaymentCard,
    Iban,
    UsSsn,
    MedicalRecordNumber,
    HealthPlanNumber,
    AssignedSecret,
    AuthorizationHeader,
}

const SECRETS: &str = "secrets";
/// Secrets that only their label identifies. Tests and examples have them too, so a rule selects them separately.
const CREDENTIALS: &str = "credentials";
const PERSONAL_DATA: &str = "personal_data";
/// Before `secrets` or `credentials`, it limits the group to values that are almost certainly live.
const HIGH_CONFIDENCE: &str = "high_confidence_";

impl Detector {
    pub const ALL: &'static [Self] = &[
        Self::VendorKey,
        Self::PrivateKey,
        Self::GatewayKey,
        Self::UpstreamSecret,
        Self::Jwt,
        Self::UrlPassword,
        Self::PaymentCard,
        Self::Iban,
        Self::UsSsn,
        Self::MedicalRecordNumber,
        Self::HealthPlanNumber,
        Self::AssignedSecret,
        Self::AuthorizationHeader,
    ];

    pub const fn name(self) -> &'static str {
        match self {
            Self::VendorKey => "vendor_key",
            Self::PrivateKey => "private_key",
            Self::GatewayKey => "gateway_key",
            Self::UpstreamSecret => "upstream_secret",
            Self::Jwt => "jwt",
            Self::UrlPassword => "url_password",
            Self::PaymentCard => "payment_card",
            Self::Iban => "iban",
            Self::UsSsn => "us_ssn",
            Self::MedicalRecordNumber => "medical_record_number",
            Self::HealthPlanNumber => "health_plan_number",
            Self::AssignedSecret => "assigned_secret",
            Self::AuthorizationHeader => "authorization_header",
        }
    }

    /// Returns the name under which a rule selects this detector together with similar ones.
    pub fn group(self) -> &'static str {
        match self {
            Self::VendorKey
            | Self::PrivateKey
            | Self::GatewayKey
            | Self::UpstreamSecret
            | Self::Jwt
            | Self::UrlPassword => SECRETS,
            Self::PaymentCard
            | Self::Iban
            | Self::UsSsn
            | Self::MedicalRecordNumber
            | Self::HealthPlanNumber => PERSONAL_DATA,
            Self::AssignedSecret | Self::AuthorizationHeader => CREDENTIALS,
        }
    }

    /// Returns the feature level from which a rule can have this name; `None` for an unknown name.
    pub fn since_level(name: &str) -> Option<u32> {
        let first = *Self::select(name).first()?;
        Some(match first.group() {
            _ if Self::is_high_confidence(name) => limits::RELEASE_36,
            CREDENTIALS => limits::release_35::CONTENT,
            _ => 0,
        })
    }

    /// Whether the name selects only those matches of a group that are almost certainly live secrets.
    pub fn is_high_confidence(name: &str) -> bool {
        matches!(name.strip_prefix(HIGH_CONFIDENCE), Some(SECRETS | CREDENTIALS))
    }

    /// Returns the detector or the group's detectors with this name, and none for an unknown name.
    pub fn select(name: &str) -> Vec<Self> {
        let group = name.strip_prefix(HIGH_CONFIDENCE).filter(|_| Self::is_high_confidence(name));
        let name = group.unwrap_or(name);
        Self::ALL.iter().copied().filter(|one| one.name() == name || one.group() == name).collect()
    }

    /// Lists all groups and detectors, for error messages.
    pub fn names() -> String {
        let detectors: Vec<_> = Self::ALL.iter().map(|detector| detector.name()).collect();
        let narrowed = format!("{HIGH_CONFIDENCE}{SECRETS}, {HIGH_CONFIDENCE}{CREDENTIALS}");
        format!("{SECRETS}, {CREDENTIALS}, {PERSONAL_DATA}, {narrowed}, {}", detectors.join(", "))
    }
}
