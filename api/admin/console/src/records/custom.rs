//! What a kind changes in the generated editor: defaults, wording, and content above the fields.

use maud::Markup;
use only1mcp_files::editor::Draft;

use crate::context::Context;

pub(crate) struct Custom {
    /// Fills in a new record, after its presets and the URL's parameters.
    pub(crate) defaults: fn(&Context, &mut Draft),
    /// Describes the field at a path.
    pub(crate) wording: fn(&Draft, &str) -> Wording,
    pub(crate) above: fn(&Context, &Draft) -> Markup,
    /// Runs before the review.
    pub(crate) complete: fn(&mut Draft),
}

impl Custom {
    pub(crate) const NONE: Self = Self {
        defaults: |_, _| {},
        wording: |_, _| Wording::default(),
        above: |_, _| Markup::default(),
        complete: |_| {},
    };
}

/// The default changes nothing.
#[derive(Default)]
pub(crate) struct Wording {
    pub(crate) label: Option<&'static str>,
    pub(crate) hint: Option<&'static str>,
    pub(crate) is_required: bool,
    /// A field that has input is still shown.
    pub(crate) is_hidden: bool,
    /// Whether it stands, unfolded, among the first fields.
    pub(crate) is_main: bool,
}

pub(super) fn of(kind: &str) -> &'static Custom {
    match kind {
        "provider" => &crate::sso::EDITOR,
        "alert" => &crate::notify::ALERT_EDITOR,
        "sink" => &crate::notify::SINK_EDITOR,
        "price" => &crate::tools::PRICE_EDITOR,
        "restriction" => &crate::tools::RESTRICTION_EDITOR,
        _ => &Custom::NONE,
    }
}
