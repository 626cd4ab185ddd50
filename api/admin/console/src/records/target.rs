//! The record that a change is about, and the revision on which the change is based.

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use http::StatusCode;
use maud::{Markup, html};
use only1mcp_design::{Tone, callout};
use only1mcp_files::omissions::whole_record;
use only1mcp_proto::admin as pb;
use prost::Message as _;

use super::kind::RecordKind;
use crate::context::Context;
use crate::error::ConsoleError;

const REVISION_FIELD: &str = "_revision";
const BASE_FIELD: &str = "_base";
const RETURN_FIELD: &str = "_return";
/// The checkboxes that confirm a shorter retention, an unusual price, and a change of a price's history.
pub(super) const SHORTEN_FIELD: &str = "_shorten";
pub(super) const UNUSUAL_FIELD: &str = "_unusual";
pub(super) const BACKDATE_FIELD: &str = "_backdate";

pub(super) struct Target<'v> {
    pub(super) ctx: &'v Context,
    pub(super) kind: RecordKind,
    /// `None` for a new record.
    pub(super) name: Option<&'v str>,
    /// `None` if the record is new, or was deleted after the form was opened.
    pub(super) stored: Option<pb::KnownRecord>,
    /// Whether the caller may make this change to the stored record.
    pub(super) is_permitted: bool,
    /// The revision that the person saw; 0 for none.
    pub(super) revision: u64,
    /// The record at that revision, with its secrets hidden. `None` if it is new, or the form does not have it.
    pub(super) base: Option<Box<pb::Record>>,
    /// Says that a colleague's change was merged; usually empty.
    pub(super) merge_note: Markup,
    /// Where to go afterward, below the tenant; empty for the default.
    return_path: &'v str,
}

pub(super) async fn fetch(
    ctx: &Context,
    kind: RecordKind,
    name: &str,
) -> Result<pb::GetRecordResponse, ConsoleError> {
    // A tenant's record belongs to that tenant, whichever one the request names.
    if kind.name() == "tenant" && name != ctx.tenant && !ctx.may(&pb::tenants_methods::LIST_TENANTS) {
        return Err(ConsoleError::NotFound);
    }
    let name =
        pb::RecordName { kind: kind.name().to_owned(), tenant: ctx.tenant.clone(), name: name.to_owned() };
    let request = pb::GetRecordRequest { consistency: ctx.admin.consistency(), name: Some(name) };
    Ok(ctx.admin.call(request).await?)
}

fn submitted_base(ctx: &Context) -> Option<Box<pb::Record>> {
    let encoded: String = ctx.cipher.decrypt(ctx.form.get(BASE_FIELD))?;
    pb::Record::decode(STANDARD.decode(encoded).ok()?.as_slice()).ok().map(Box::new)
}

impl<'v> Target<'v> {
    /// Reads the target from the URL of a first visit, or from the form that continues it.
    pub(super) async fn load(ctx: &'v Context) -> Result<Self, ConsoleError> {
        let kind = RecordKind::of(ctx)?;
        let name = Some(ctx.params.raw("name")).filter(|name| !name.is_empty());
        let seen: Option<u64> = ctx.form.get(REVISION_FIELD).parse().ok();
        let found = match name {
            Some(name) => match Box::pin(fetch(ctx, kind, name)).await {
                Err(error) if error.status() == StatusCode::NOT_FOUND && seen.is_some() => None,
                found => Some(found?),
            },
            None => None,
        };
        let is_deletion = ctx.path.ends_with("/delete");
        let is_permitted =
            found.as_ref().is_none_or(|found| if is_deletion { found.may_delete } else { found.may_change });
        let stored = found.and_then(|found| found.record);
        let mut target = Self {
            ctx,
            kind,
            name,
            stored,
            is_permitted,
            revision: 0,
            base: None,
            merge_note: Markup::default(),
            return_path: "",
        };
        target.base_on_stored();
        if let Some(seen) = seen.filter(|seen| name.is_some() && *seen != target.revision) {
            (target.revision, target.base) = (seen, submitted_base(ctx));
        }
        target.return_path =
            if seen.is_some() { ctx.form.get(RETURN_FIELD) } else { ctx.query.get("return") };
        Ok(target)
    }

    pub(super) fn base_on_stored(&mut self) {
        self.revision = self.current_revision();
        self.base = self.stored_record().cloned().map(Box::new);
    }

    /// Whether somebody has saved another version than the one that the person saw.
    pub(super) fn is_stale(&self) -> bool {
        self.stored.is_some() && self.revision != self.current_revision()
    }

    pub(super) fn current_revision(&self) -> u64 {
        self.stored.as_ref().map_or(0, |stored| stored.revision)
    }

    pub(super) fn stored_record(&self) -> Option<&pb::Record> {
        self.stored.as_ref()?.record.as_ref()
    }

    pub(super) fn hidden_fields(&self) -> Markup {
        let base = self
            .base
            .as_ref()
            .and_then(|base| self.ctx.cipher.encrypt(&STANDARD.encode(base.encode_to_vec())));
        html! {
            input type="hidden" name=(REVISION_FIELD) value=(self.revision) data-draft;
            input type="hidden" name=(BASE_FIELD) value=(base.unwrap_or_default()) data-draft;
            input type="hidden" name=(RETURN_FIELD) value=(self.return_path);
        }
    }

    /// Returns the request that writes `record`, or else deletes the target.
    pub(super) fn request(
        &self,
        record: Option<&pb::Record>,
        options: Option<pb::WriteOptions>,
    ) -> pb::ApplyRequest {
        let options = options.map(|options| pb::WriteOptions { if_revision: Some(self.revision), ..options });
        let [allow_shorter_retention, allow_unusual_price, allow_backdating] =
            [SHORTEN_FIELD, UNUSUAL_FIELD, BACKDATE_FIELD].map(|name| !self.ctx.form.get(name).is_empty());
        let mut request = pb::ApplyRequest {
            options,
            allow_shorter_retention,
            allow_unusual_price,
            allow_backdating,
            ..Default::default()
        };
        match record {
            Some(record) => request.records.push(whole_record(record.clone())),
            None => request.delete.push(pb::RecordName {
                kind: self.kind.name().to_owned(),
                tenant: self.ctx.tenant.clone(),
                name: self.name.unwrap_or_default().to_owned(),
            }),
        }
        request
    }

    /// Returns the page that sent the person here, if one did.
    pub(super) fn return_url(&self) -> Option<String> {
        self.ctx.return_url(self.return_path)
    }

    pub(super) fn list_url(&self) -> String {
        self.ctx.link(&self.kind.list_path(), &[]).unwrap_or_else(|| self.ctx.url(""))
    }

    pub(super) fn cancel_button(&self) -> Markup {
        let record =
            || self.stored.as_ref().and(self.name).map(|name| self.ctx.url(&self.kind.record_path(name)));
        html! { a.button href=(self.return_url().or_else(record).unwrap_or_else(|| self.list_url())) { "Cancel" } }
    }

    /// Warns if a file source owns the record. `consequence` says what its next apply does.
    pub(super) fn source_warning(&self, consequence: &str) -> Markup {
        html! {
            @if let Some(stored) = self.stored.as_ref().filter(|stored| crate::task::is_of_files(&stored.source)) {
                (callout(Tone::Warning, html! {
                    "This record is managed by the files of " strong { (stored.source) } ". The next time they are applied, "
                    (consequence) ". Make the change in those files too."
                }))
            }
        }
    }
}
