//! Applies masks and inspection rules to the content of model calls. The APIs are distinguished by the shape of their JSON.
//!
//! `protected.rs` says what rules must not change. `whole.rs` is the format of whole answers, and `events.rs` that of
//! streams: `deltas.rs` finds the pieces of text in an event, and `texts.rs` follows each text across events.

mod deltas;
mod error;
mod events;
mod masks;
mod notes;
mod openings;
mod protected;
mod split_secrets;
mod texts;
mod whole;

pub use error::ContentError;
pub use events::EventFormat;
pub use masks::check_masks;
pub use notes::explain_placeholders;
pub use protected::protected_values;
pub use split_secrets::SplitSecrets;
pub use whole::{WholeAnswer, WholeFormat, WholeMessage};
