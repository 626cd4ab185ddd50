//! The names of the built-in detectors of secrets and personal data. `api/protection/detectors` implements them.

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
}

const SECRETS: &str = "secrets";
const PERSONAL_DATA: &str = "personal_data";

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
        }
    }

    /// Returns the detector or the group's detectors with this name, and none for an unknown name.
    pub fn select(name: &str) -> Vec<Self> {
        Self::ALL.iter().copied().filter(|one| one.name() == name || one.group() == name).collect()
    }

    /// Lists all groups and detectors, for error messages.
    pub fn names() -> String {
        let detectors = Self::ALL.iter().map(|detector| detector.name());
        [SECRETS, PERSONAL_DATA].into_iter().chain(detectors).collect::<Vec<_>>().join(", ")
    }
}
