//! Validation and event descriptions of evidence documents.

use only1mcp_domain::ids::Digest;
use only1mcp_domain::limits;
use only1mcp_domain::model::{EvidenceDocument, Permission};
use only1mcp_domain::state::State;

use crate::json::Object;
use crate::records::Kind;
use crate::validate::{Check, distinct, ensure, filled, list_of, text};

/// Checks a list of controls. Events join it with commas.
pub(super) fn check_controls(controls: &[String]) -> Check {
    list_of("controls", controls.len(), limits::CONTROLS_PER_CHECK_MAX)?;
    distinct("controls", controls)?;
    controls.iter().try_for_each(|control| {
        text("controls", control, limits::NAME_BYTES_MAX)?;
        let has_both =
            control.split_once(':').is_some_and(|(standard, id)| !standard.is_empty() && !id.is_empty());
        ensure(
            has_both && !control.contains(','),
            "controls",
            "has an entry that is not STANDARD:ID, as soc2:CC6.4",
        )
    })
}

impl Kind for EvidenceDocument {
    const TITLE: &'static str = "evidence document";
    const PERMISSION: Permission = Permission::GlobalAdmin;
    const SINCE_LEVEL: u32 = limits::RELEASE_24;

    type Options = ();

    fn describe(&self, _level: u32) -> String {
        Object::new()
            .text("id", &self.id)
            .text("title", &self.title)
            .texts("controls", &self.controls)
            .text("reference", &self.reference)
            .text("sha256", &self.sha256)
            .text("issuer", &self.issuer)
            .number("expires_at_ms", self.expires_at_ms)
            .bounded()
    }

    /// An expiry in the past is accepted, so that a file with an expired document still applies.
    fn check(&self, _state: &State, _old: Option<&Self>, (): &()) -> Check {
        text("id", self.id.as_str(), limits::EVIDENCE_ID_BYTES_MAX)?;
        filled("title", &self.title, limits::LABEL_BYTES_MAX)?;
        ensure(!self.controls.is_empty(), "controls", "is empty: name at least one, as soc2:CC6.4")?;
        check_controls(&self.controls)?;
        filled("reference", &self.reference, limits::URL_BYTES_MAX)?;
        ensure(
            Digest::parse_hex(&self.sha256).is_some(),
            "sha256",
            "is not 64 lowercase hexadecimal digits, as sha256sum prints them",
        )?;
        text("issuer", &self.issuer, limits::LABEL_BYTES_MAX)?;
        ensure(self.expires_at_ms > 0, "expires_at", "is missing")
    }
}
