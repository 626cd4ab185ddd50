//! Validation and event descriptions of data declarations.

use only1mcp_domain::audit::EventKind;
use only1mcp_domain::limits;
use only1mcp_domain::model::{DataDeclaration, Glob, Permission};
use only1mcp_domain::state::State;

use crate::call_conditions::pointer;
use crate::json::Object;
use crate::records::Kind;
use crate::validate::{Check, description, distinct, ensure, filled, list, list_of};

impl Kind for DataDeclaration {
    const TITLE: &'static str = "data declaration";
    const PUT_EVENT: EventKind = EventKind::PermissionChanged;
    const DELETE_EVENT: EventKind = EventKind::PermissionChanged;
    const PERMISSION: Permission = Permission::RoleAssign;
    const SINCE_LEVEL: u32 = limits::RELEASE_24;

    type Options = ();

    fn describe(&self, _level: u32) -> String {
        Object::new()
            .text("id", &self.id)
            .texts("tools", self.tools.iter().map(Glob::as_str))
            .some_texts("except_tools", self.except_tools.iter().map(Glob::as_str))
            .text("data_class", self.data_class.name())
            .some_texts("arguments", &self.arguments)
            .some_texts("results", &self.results)
            .some_texts("subject_arguments", &self.subject_arguments)
            .some_texts("subject_results", &self.subject_results)
            .some_texts("purposes", &self.purposes)
            .flag("require_purpose", self.require_purpose)
            .text("description", &self.description)
            .bounded()
    }

    fn check(&self, _state: &State, _old: Option<&Self>, (): &()) -> Check {
        ensure(!self.tools.is_empty(), "tools", "is empty: give patterns such as ehr__*")?;
        list("tools", self.tools.len())?;
        list("except_tools", self.except_tools.len())?;
        for (field, pointers, max) in [
            ("arguments", &self.arguments, limits::MASK_POINTERS_MAX),
            ("results", &self.results, limits::MASK_POINTERS_MAX),
            ("subject_arguments", &self.subject_arguments, limits::POINTERS_MAX),
            ("subject_results", &self.subject_results, limits::POINTERS_MAX),
        ] {
            list_of(field, pointers.len(), max)?;
            pointers.iter().try_for_each(|one| pointer(field, one))?;
        }
        list("purposes", self.purposes.len())?;
        distinct("purposes", &self.purposes)?;
        for purpose in &self.purposes {
            filled("purposes", purpose, limits::NAME_BYTES_MAX)?;
            let fits_header = purpose.bytes().all(|byte| byte.is_ascii_graphic());
            ensure(fits_header, "purposes", "may have only visible ASCII characters, without spaces")?;
        }
        let has_choice = !self.require_purpose || !self.purposes.is_empty();
        ensure(has_choice, "require_purpose", "needs purposes, such as treatment, payment and operations")?;
        description(&self.description)
    }
}
