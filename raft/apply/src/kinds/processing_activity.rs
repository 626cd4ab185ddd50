//! Validation and event descriptions of processing activities.

use only1mcp_domain::limits;
use only1mcp_domain::model::{Permission, ProcessingActivity};
use only1mcp_domain::state::State;

use crate::json::Object;
use crate::records::Kind;
use crate::validate::{Check, distinct, ensure, filled, list, text};

impl Kind for ProcessingActivity {
    const PERMISSION: Permission = Permission::GlobalAdmin;
    const SINCE_LEVEL: u32 = limits::RELEASE_24;

    type Options = ();

    fn describe(&self, _level: u32) -> String {
        let mut object = Object::new().text("id", &self.id).flag("gateway", self.gateway);
        for (name, value) in self.text_fields() {
            object = object.text(name, value);
        }
        for (name, values) in self.list_fields() {
            object = object.texts(name, values);
        }
        object.bounded()
    }

    fn check(&self, _state: &State, _old: Option<&Self>, (): &()) -> Check {
        ensure(!self.purpose.trim().is_empty(), "purpose", "is empty: say why the data is processed")?;
        let covers_something = self.gateway || !self.upstreams.is_empty();
        ensure(covers_something, "upstreams", "is empty: name upstreams, or set gateway")?;
        for (name, value) in self.text_fields() {
            text(name, &value.replace(['\n', '\t'], " "), limits::DESCRIPTION_BYTES_MAX)?;
        }
        for (name, values) in self.list_fields() {
            list(name, values.len())?;
            distinct(name, values)?;
            values.iter().try_for_each(|value| filled(name, value, limits::LABEL_BYTES_MAX))?;
        }
        Ok(())
    }
}
