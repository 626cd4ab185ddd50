//! The items that clients see: merged lists, virtual servers, tool search and pins.

mod argument_names;
mod decoys;
mod definition;
mod fair_share;
mod instructions;
mod inventory;
mod lists;
mod marks;
mod pins;
mod review;
mod search;
mod skills;
mod state;
mod tool_names;
mod unpinned;
mod upstream_login;
mod virtual_server;
mod web_links;

pub(crate) use definition::as_approved;
pub(crate) use search::{CALL_TOOL, FIND_TOOLS};
pub(crate) use skills::SkillView;
pub(crate) use state::Catalog;
pub(crate) use upstream_login::challenge_in;
