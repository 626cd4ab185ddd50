//! The texts of events. Those of a call's two events are borrowed where possible, and all others are owned.

use std::ops::Deref;

use only1mcp_domain::limits;

use crate::audit::cut;

/// `String` or `Cow<str>`.
pub(super) trait EventText<'a>:
    From<&'a str> + From<String> + Deref<Target = str> + Default + Clone
{
}

impl<'a, T: From<&'a str> + From<String> + Deref<Target = str> + Default + Clone> EventText<'a> for T {}

/// Like [`cut`], without copying a text that fits.
pub(super) fn bounded<'a, T: EventText<'a>>(text: impl Into<T>) -> T {
    let text = text.into();
    if text.len() > limits::EVENT_TEXT_BYTES_MAX { cut(&text).into() } else { text }
}

/// Returns the decimal text of a number, without the cost of a formatter.
pub(super) fn decimal(number: impl itoa::Integer) -> String {
    itoa::Buffer::new().format(number).to_owned()
}
