//! The bounds of access reviews, and of what is recorded about the use of grants.

/// Access reviews in one tenant.
pub const ACCESS_REVIEWS_PER_TENANT_MAX: usize = 100;
/// Open and closed campaigns in one tenant. A hundred monthly reviews have 12,000 after ten years.
pub const REVIEW_CAMPAIGNS_PER_TENANT_MAX: usize = 20_000;
/// The id of an access review, in bytes. The ids of its campaigns add a date.
pub const REVIEW_ID_BYTES_MAX: usize = 64;
/// The duration of a campaign, and the time between its reminders, in days.
pub const REVIEW_DAYS_MAX: u32 = 90;
/// Grants that one command keeps or revokes.
pub const REVIEW_DECISIONS_MAX: usize = 1_000;
/// Grants that one entry examines to close a campaign.
pub const REVIEW_GRANTS_SCANNED_MAX: usize = 4_096;
/// Permissions of one grant that are remembered as used. A grant that reaches it reports none as unused.
pub const USED_PERMISSIONS_MAX: usize = 4_096;
/// Unused permissions of one grant that lists and events name. The others are counted.
pub const UNUSED_PERMISSIONS_NAMED_MAX: usize = 20;
