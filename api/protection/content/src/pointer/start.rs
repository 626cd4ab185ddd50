//! Where pointers start in an answer.

use super::cursor::Matching;

/// The names under which SDKs and servers wrap a tool's whole return value.
pub const WRAPPERS: [&str; 2] = ["result", "content"];

pub(super) const STRUCTURED: &str = "structuredContent";
/// The lists of content blocks in the results of tools, resources and prompts.
pub(super) const BLOCKS: [&str; 3] = ["content", "contents", "messages"];

/// The part of a message at which a pointer started.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Origin {
    Top,
    Structured,
    Text,
    Resource,
    OtherMember,
}

/// What a value is to the message around it.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Place {
    Answer,
    /// A content block, a resource, a prompt's message, or a list of those.
    Block(Origin),
    /// All pointers start here.
    Document(Origin),
    /// A `_meta`, whose members are documents too.
    Meta,
    Inside,
}

impl Place {
    /// `is_alone` says whether the object has no other member.
    pub(super) fn of_member(self, name: &str, matching: Matching, is_alone: impl FnOnce() -> bool) -> Self {
        let is = |names: &[&str]| names.iter().any(|known| matching.is_same(name, known));
        let is_lax = matching == Matching::Lax;
        match self {
            Self::Answer if is(&[STRUCTURED]) => Self::Document(Origin::Structured),
            Self::Answer if is(&BLOCKS) => Self::Block(Origin::Text),
            Self::Answer | Self::Block(_) if is_lax && is(&["_meta"]) => Self::Meta,
            Self::Answer | Self::Meta if is_lax => Self::Document(Origin::OtherMember),
            Self::Block(origin) if is(&["text", "blob"]) => Self::Document(origin),
            Self::Block(_) if is(&["resource"]) => Self::Block(Origin::Resource),
            Self::Block(_) if is(&["content"]) => self,
            Self::Block(_) if is_lax => Self::Document(Origin::OtherMember),
            // Blocks may also be the members of an object.
            Self::Document(Origin::OtherMember) if is(&["text", "resource"]) => self,
            Self::Document(_) if is(&WRAPPERS) && (is_lax || is_alone()) => self,
            Self::Answer | Self::Block(_) | Self::Document(_) | Self::Meta | Self::Inside => Self::Inside,
        }
    }

    /// `None` if no pointer starts here.
    pub(super) fn origin(self) -> Option<Origin> {
        match self {
            Self::Document(origin) => Some(origin),
            Self::Meta => Some(Origin::OtherMember),
            Self::Answer | Self::Block(_) | Self::Inside => None,
        }
    }

    pub(super) fn of_element(self) -> Self {
        if matches!(self, Self::Block(_)) { self } else { Self::Inside }
    }
}
