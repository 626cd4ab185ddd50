//! The bounds of inspection rules and their findings.

/// Inspection rules of one tenant.
pub const INSPECTION_RULES_PER_TENANT_MAX: usize = 1_000;
/// Exemptions from the inspection rules of one tenant.
pub const INSPECTION_EXEMPTIONS_PER_TENANT_MAX: usize = 2_000;
/// The reason for an exemption, in bytes.
pub const EXEMPTION_REASON_BYTES_MAX: usize = 1_024;
/// An exempt value, in bytes. A private key fits.
pub const EXEMPT_VALUE_BYTES_MAX: usize = 16_384;
/// Patterns of one inspection rule, and its custom detectors.
pub const INSPECTION_PATTERNS_MAX: usize = 256;
/// The source text of one pattern, in bytes.
pub const INSPECTION_PATTERN_BYTES_MAX: usize = 2_048;
/// Findings in one audit event. Those of the strictest rules are kept.
pub const FINDINGS_MAX: usize = 32;
/// The kind of a finding, in bytes.
pub const FINDING_KIND_BYTES_MAX: usize = 64;
/// The pointer of a finding, in bytes.
pub const FINDING_POINTER_BYTES_MAX: usize = 256;
