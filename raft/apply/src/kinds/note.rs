//! Validation and event descriptions of notes.

use only1mcp_domain::limits;
use only1mcp_domain::model::{Note, Permission};
use only1mcp_domain::state::State;

use crate::json::Object;
use crate::records::Kind;
use crate::validate::{Check, description, filled, text};

impl Kind for Note {
    const PERMISSION: Permission = Permission::UserModify;

    type Options = ();

    fn describe(&self, _level: u32) -> String {
        let object = Object::new().text("id", &self.id).text("title", &self.title);
        object.text("description", &self.description).text("link", &self.link).bounded()
    }

    fn check(&self, _state: &State, _old: Option<&Self>, (): &()) -> Check {
        filled("title", &self.title, limits::LABEL_BYTES_MAX)?;
        description(&self.description)?;
        text("link", &self.link, limits::URL_BYTES_MAX)
    }
}
