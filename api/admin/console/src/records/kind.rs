//! A kind of record, with its wording and with what the caller may do with it.

use only1mcp_domain::model::KindInfo;
use only1mcp_files::{Kind, kind_named};
use only1mcp_proto::admin as pb;

use super::words::label;
use crate::context::Context;
use crate::error::ConsoleError;
use crate::page::Page;
use crate::params::{Params, segment};
use crate::text::capitalized;

#[derive(Clone, Copy)]
pub(super) struct RecordKind {
    pub(super) spec: &'static Kind,
    pub(super) info: &'static KindInfo,
}

/// Returns what people call the records of a kind, as `Deny rules`.
pub(crate) fn kind_title(name: &str) -> String {
    RecordKind::named(name).map_or_else(|| label(name), RecordKind::plural)
}

/// The guard of a route with the parameter `kind`. It leaves an unknown kind to the handler, which answers 404.
pub(super) fn allows(ctx: &Context, params: &Params, check: fn(RecordKind, &Context) -> bool) -> bool {
    RecordKind::named(params.get("kind")).is_none_or(|kind| check(kind, ctx))
}

impl RecordKind {
    pub(super) fn named(name: &str) -> Option<Self> {
        let spec = kind_named(name).ok()?;
        Some(Self { spec, info: spec.info })
    }

    pub(super) fn of(ctx: &Context) -> Result<Self, ConsoleError> {
        Self::named(ctx.params.get("kind")).ok_or(ConsoleError::NotFound)
    }

    pub(super) fn name(self) -> &'static str {
        &self.spec.name
    }

    /// For use within a sentence, as `deny rule`.
    pub(super) fn noun(self) -> String {
        self.info.noun.to_owned()
    }

    pub(super) fn plural_noun(self) -> String {
        let noun = self.noun();
        let ending = if noun.ends_with("alias") { "es" } else { "s" };
        let stem = noun.strip_suffix('y').filter(|stem| !stem.ends_with(['e', 'o']));
        stem.map_or_else(|| format!("{noun}{ending}"), |stem| format!("{stem}ies"))
    }

    /// For a heading, as `Deny rules`.
    pub(super) fn plural(self) -> String {
        capitalized(&self.plural_noun())
    }

    pub(super) fn summary(self) -> String {
        self.info.summary.to_owned()
    }

    pub(super) fn list_path(self) -> String {
        format!("records/{}", self.name())
    }

    pub(super) fn record_path(self, name: &str) -> String {
        format!("records/{}/{}", self.name(), segment(name))
    }

    /// Starts a page below this kind's list.
    pub(super) fn page(self, ctx: &Context, title: &str) -> Page {
        let mut page = Page::new(title).menu("records");
        for (text, path) in [("Advanced".to_owned(), "records".to_owned()), (self.plural(), self.list_path())]
        {
            if let Some(url) = ctx.link(&path, &[]) {
                page = page.parent(&text, url);
            }
        }
        page
    }

    fn access(self, ctx: &Context) -> Option<&pb::list_kinds_response::Kind> {
        ctx.kinds.iter().find(|kind| kind.name == self.name())
    }

    pub(super) fn may_read(self, ctx: &Context) -> bool {
        self.access(ctx).is_some_and(|kind| kind.may_read)
    }

    pub(super) fn may_create(self, ctx: &Context) -> bool {
        self.spec.is_in_files() && self.may_write(ctx)
    }

    /// Whether the caller may change any record of the kind. `GetRecord` says it of a particular one.
    pub(super) fn may_change(self, ctx: &Context) -> bool {
        let is_permitted = match self.name() {
            "principal" => ctx.may(&pb::principals_methods::UPDATE_PRINCIPAL),
            "upstream" => ctx.may(&pb::upstreams_methods::SET_UPSTREAM_ENABLED),
            _ => self.may_write(ctx),
        };
        is_permitted && self.spec.is_in_files() && self.may_read(ctx)
    }

    pub(super) fn may_delete(self, ctx: &Context) -> bool {
        let is_permitted = match self.name() {
            "principal" => ctx.may(&pb::principals_methods::DELETE_PRINCIPAL),
            "upstream" => ctx.may(&pb::upstreams_methods::DELETE_UPSTREAM),
            // Tenants are closed instead.
            "tenant" => false,
            "lease" | "upstream_login" | "exposure" | "stop" => self.may_write(ctx),
            _ => self.may_create(ctx),
        };
        is_permitted && self.may_read(ctx)
    }

    /// Apart from principals and upstreams, one permission creates, changes and deletes the records of a kind.
    fn may_write(self, ctx: &Context) -> bool {
        self.access(ctx).is_some_and(|kind| kind.may_create)
    }
}
