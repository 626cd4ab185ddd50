//! The AccessReviews service. `apply` runs the campaigns and enforces who may decide; `access.rs` says who may see them.

pub(crate) mod access;
pub(crate) mod campaigns;
pub(crate) mod items;
pub(crate) mod report;
