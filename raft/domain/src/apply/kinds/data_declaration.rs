//! Validation and event descriptions of data declarations.

use crate::apply::call_conditions::pointer;
use crate::apply::json::Object;
use crate::apply::records::{CountBound, Kind, sum, texts};
use crate::apply::validate::{Check, description, distinct, ensure, filled, list, list_of};
use crate::audit::EventKind;
use crate::ids::{RecordId, TenantId};
use crate::limits;
use crate::model::{DataDeclaration, Glob, KindGroup, KindInfo, Permission, ReplayImpact};
use crate::state::State;

impl Kind for DataDeclaration {
    const INFO: KindInfo = KindInfo::new("data_declaration", "data declaration")
        .summary("Which tools carry health data or customers' personal data, and whose.")
        .listed(KindGroup::Access, 100)
        .columns("data_class tools purposes require_purpose")
        .main("id data_class tools subject_arguments subject_results purposes require_purpose description")
        .presets("data_class=phi_data")
        .on_delete("Later calls of its tools need no agreement, and do not appear in access reports.")
        .impact(ReplayImpact::None)
        .not_replayed(
            "Earlier calls stated no purpose that was recorded, so this change cannot be replayed.",
        );
    const TITLE: &'static str = "data declaration";
    const PUT_EVENT: EventKind = EventKind::PermissionChanged;
    const DELETE_EVENT: EventKind = EventKind::PermissionChanged;
    const PERMISSION: Permission = Permission::RoleAssign;
    const BOUND: CountBound = (limits::rules_per_tenant_max, "data declarations in one tenant");
    const SINCE_LEVEL: u32 = limits::FEATURE_LEVEL_COMPLIANCE;

    type Options = ();

    fn key(&self) -> (TenantId, RecordId) {
        (self.tenant.clone(), self.id.clone())
    }

    fn tenant(&self) -> &TenantId {
        &self.tenant
    }

    fn size_bytes(&self) -> usize {
        sum([
            texts([
                self.tenant.as_str(),
                self.id.as_str(),
                self.data_class.name(),
                self.description.as_str(),
            ]),
            texts(self.tools.iter().chain(&self.except_tools).map(Glob::as_str)),
            texts(self.arguments.iter().chain(&self.results)),
            texts(self.subject_arguments.iter().chain(&self.subject_results)),
            texts(&self.purposes),
        ])
    }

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
