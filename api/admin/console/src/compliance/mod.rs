//! Pages for auditors and compliance staff. Each feature has a module with its routes.

mod data_access;
mod incidents;
mod packs;
pub(crate) mod privacy;
mod reports;
mod reviews;
mod status;

use crate::route::Route;

pub(crate) fn routes() -> Vec<Route> {
    let mut routes = Vec::new();
    routes.extend(status::routes());
    routes.extend(data_access::routes());
    routes.extend(incidents::routes());
    routes.extend(packs::routes());
    routes.extend(privacy::routes());
    routes.extend(reviews::routes());
    routes.extend(reports::routes());
    routes
}
