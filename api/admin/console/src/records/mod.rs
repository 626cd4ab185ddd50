//! The pages of records of every kind, generated from the API's descriptors.
//!
//! `index.rs`, `list.rs` and `show.rs` read. A change goes from `editor.rs` through `review.rs` to `save.rs`, and
//! `submit.rs` chooses the step. A kind's wording comes from its declaration, `KindInfo`.

mod conflict;
mod custom;
mod delete_selected;
mod draft_state;
mod editor;
mod form;
mod form_inputs;
mod form_layout;
mod index;
mod kind;
mod list;
mod pickers;
mod problems;
mod references;
mod rehearsal;
mod replay;
mod review;
mod save;
mod secrets;
mod show;
mod snapshot;
mod submit;
mod target;
#[cfg(test)]
mod tests;
mod titles;
mod values;
mod words;

pub(crate) use self::conflict::colleague;
pub(crate) use self::custom::{Custom, Wording};
pub(crate) use self::kind::kind_title;
use self::kind::{RecordKind, allows};
pub(crate) use self::pickers::suggestions;
pub(crate) use self::problems::{kind_noun, split_field, standalone_message};
pub(crate) use self::review::warnings;
pub(crate) use self::titles::path_and_title;
pub(crate) use self::words::problem_sentence;
use crate::route::Route;

pub(crate) fn routes() -> Vec<Route> {
    vec![
        Route::get("records", |ctx| Box::pin(async move { index::show(ctx) }))
            .guard(|ctx, _| ctx.kinds.iter().any(|kind| kind.may_read)),
        Route::get("secrets", |ctx| Box::pin(secrets::show(ctx)))
            .needs(&only1mcp_proto::admin::records_methods::GET_SECRET_STATUS),
        Route::get("records/{kind}", |ctx| Box::pin(list::show(ctx)))
            .guard(|ctx, params| allows(ctx, params, RecordKind::may_read)),
        Route::get("records/{kind}/{name}", |ctx| Box::pin(show::show(ctx)))
            .guard(|ctx, params| allows(ctx, params, RecordKind::may_read)),
        Route::post("delete/{kind}", |ctx| Box::pin(delete_selected::submit(ctx)))
            .guard(|ctx, params| allows(ctx, params, RecordKind::may_delete)),
        Route::get("new/{kind}", |ctx| Box::pin(editor::open(ctx)))
            .guard(|ctx, params| allows(ctx, params, RecordKind::may_create)),
        Route::post("new/{kind}", |ctx| Box::pin(submit::edit(ctx)))
            .guard(|ctx, params| allows(ctx, params, RecordKind::may_create)),
        Route::get("records/{kind}/{name}/edit", |ctx| Box::pin(editor::open(ctx)))
            .guard(|ctx, params| allows(ctx, params, RecordKind::may_change)),
        Route::post("records/{kind}/{name}/edit", |ctx| Box::pin(submit::edit(ctx)))
            .guard(|ctx, params| allows(ctx, params, RecordKind::may_change)),
        Route::get("records/{kind}/{name}/delete", |ctx| Box::pin(submit::delete(ctx)))
            .guard(|ctx, params| allows(ctx, params, RecordKind::may_delete)),
        Route::post("records/{kind}/{name}/delete", |ctx| Box::pin(submit::delete(ctx)))
            .guard(|ctx, params| allows(ctx, params, RecordKind::may_delete)),
    ]
}
