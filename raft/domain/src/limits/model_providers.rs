//! Bounds of model providers and aliases.

/// Models that one provider declares.
pub const MODELS_PER_PROVIDER_MAX: usize = 256;
/// Targets of one model alias.
pub const MODEL_ALIAS_TARGETS_MAX: usize = 64;
/// The same before release 36.
pub const EARLIER_MODEL_ALIAS_TARGETS_MAX: usize = 8;
/// Models that one request tries.
pub const MODEL_ATTEMPTS_MAX: usize = 8;
/// Model aliases in one tenant.
pub const MODEL_ALIASES_PER_TENANT_MAX: usize = 1_000;
/// The context window or output limit that a model declares.
pub const MODEL_TOKENS_MAX: u64 = 100_000_000;
