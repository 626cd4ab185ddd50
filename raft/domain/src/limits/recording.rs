//! The bounds of recording the content of calls.

/// How long a rule that names no retention keeps recordings.
pub const RECORDING_RETENTION_MS_DEFAULT: u64 = 30 * 86_400_000;
/// The shortest retention of recordings.
pub const RECORDING_RETENTION_MS_MIN: u64 = 60_000;
/// The longest retention of recordings.
pub const RECORDING_RETENTION_MS_MAX: u64 = 3_650 * 86_400_000;
/// What a rule that names no size records of a call's arguments, and of its result, in bytes.
pub const RECORDING_BYTES_DEFAULT: u32 = 64 << 10;
/// The most that a rule can record of each, in bytes.
pub const RECORDING_BYTES_MAX: u32 = 1 << 20;
