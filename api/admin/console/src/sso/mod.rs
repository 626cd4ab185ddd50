//! Single sign-on: adding and changing an identity provider, and a test login.

mod add;
mod addresses;
mod detail;
mod editor;
mod list;
mod presets;
mod providers;
mod test_login;

use only1mcp_proto::admin::records_methods::TRY_PROVIDER;

pub(crate) use self::addresses::{address_field, default_address, read_address};
pub(crate) use self::editor::{EDITOR, record_card};
pub(crate) use self::providers::{is_single_sign_on, may_read, providers, record, title};
pub(crate) use self::test_login::REPORT_PARAM;
use crate::route::Route;

pub(crate) fn routes() -> Vec<Route> {
    // Testing a provider needs the same permission as changing one.
    vec![
        Route::get("sso", |ctx| Box::pin(list::show(ctx))).guard(|ctx, _| may_read(ctx)),
        Route::get("sso/-/new", |ctx| Box::pin(add::show(ctx))).needs(&TRY_PROVIDER),
        Route::post("sso/-/new", |ctx| Box::pin(add::submit(ctx))).needs(&TRY_PROVIDER),
        Route::get("sso/{id}", |ctx| Box::pin(detail::show(ctx))).guard(|ctx, _| may_read(ctx)),
        Route::get("sso/{id}/settings", |ctx| Box::pin(add::show_settings(ctx))).needs(&TRY_PROVIDER),
        Route::post("sso/{id}/settings", |ctx| Box::pin(add::submit(ctx))).needs(&TRY_PROVIDER),
        Route::get("sso/{id}/test", |ctx| Box::pin(test_login::begin(ctx))).needs(&TRY_PROVIDER),
    ]
}
