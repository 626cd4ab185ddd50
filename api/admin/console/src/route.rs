//! The table of all pages: path, handler, and what a caller needs.

use std::collections::BTreeMap;
use std::sync::LazyLock;

use futures_util::future::BoxFuture;
use http::Method;
use only1mcp_proto::grpc;

use crate::context::Context;
use crate::params::{Params, decode_segment};
use crate::reply::Outcome;
use crate::{
    approvals, compliance, finance, me, models, operations, overview, people, records, search, security,
    upstreams,
};

pub(crate) type Handler = for<'a> fn(&'a Context) -> BoxFuture<'a, Outcome>;
/// Decides from the parameters of a path whether the caller may request it.
pub(crate) type Guard = fn(&Context, &Params) -> bool;

/// What a route is, without its handler.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct RouteInfo {
    pub method: Method,
    /// Below `/console/TENANT/`. A segment in braces is a parameter.
    pub path: &'static str,
    /// The RPCs, as `Service/Method`, that the caller must be allowed to call.
    pub needs: Vec<&'static str>,
    /// Whether the page is about the caller, and so exists only in the caller's own tenant.
    pub is_personal: bool,
}

pub(crate) struct Route {
    pub(crate) info: RouteInfo,
    pub(crate) handler: Handler,
    /// Whether the response is a page, which may begin with its progress.
    pub(crate) shows_progress: bool,
    guard: Guard,
}

impl Route {
    /// A page. It must change nothing.
    pub(crate) fn get(path: &'static str, handler: Handler) -> Self {
        let info = RouteInfo { method: Method::GET, path, needs: Vec::new(), is_personal: false };
        Self { info, handler, shows_progress: true, guard: |_, _| true }
    }

    /// The target of a form. Its CSRF token is checked before the handler runs.
    pub(crate) fn post(path: &'static str, handler: Handler) -> Self {
        let mut route = Self::get(path, handler);
        route.info.method = Method::POST;
        route.shows_progress(false)
    }

    /// Set it for a form that only reads, and clear it for a download.
    pub(crate) fn shows_progress(self, shows_progress: bool) -> Self {
        Self { shows_progress, ..self }
    }

    /// Hides the route from callers who may not call `rpc`. The admin services still authorize every call.
    pub(crate) fn needs<Q, R>(mut self, rpc: &grpc::Method<Q, R>) -> Self {
        self.info.needs.push(rpc.name);
        self
    }

    /// Like [`Route::needs`], for an RPC whose permission depends on the request.
    pub(crate) fn guard(self, guard: Guard) -> Self {
        Self { guard, ..self }
    }

    pub(crate) fn personal(mut self) -> Self {
        self.info.is_personal = true;
        self
    }

    pub(crate) fn is_open_to(&self, ctx: &Context, params: &Params) -> bool {
        (!self.info.is_personal || ctx.caller.tenant == ctx.tenant)
            && self.info.needs.iter().all(|need| ctx.caller.methods.iter().any(|method| method == need))
            && (self.guard)(ctx, params)
    }

    fn matches(&self, path: &str) -> Option<Params> {
        if self.info.path.split('/').count() != path.split('/').count() {
            return None;
        }
        let mut params = Vec::new();
        for (pattern, given) in self.info.path.split('/').zip(path.split('/')) {
            match pattern.strip_prefix('{').and_then(|rest| rest.strip_suffix('}')) {
                Some(name) if !given.is_empty() => params.push((name.to_owned(), decode_segment(given))),
                None if pattern == given => {}
                _ => return None,
            }
        }
        Some(params.into_iter().collect())
    }
}

pub(crate) static ROUTES: LazyLock<Vec<Route>> = LazyLock::new(|| {
    let areas = [
        me::routes,
        approvals::routes,
        overview::routes,
        upstreams::routes,
        crate::tools::routes,
        models::routes,
        people::routes,
        crate::sso::routes,
        records::routes,
        security::routes,
        compliance::routes,
        finance::routes,
        operations::routes,
        crate::notify::routes,
        search::routes,
    ];
    areas.into_iter().flat_map(|routes| routes()).collect()
});

/// The routes by their first segment, which is never a parameter. A list looks up a route for every link.
static BY_FIRST_SEGMENT: LazyLock<BTreeMap<&'static str, Vec<&'static Route>>> = LazyLock::new(|| {
    let mut index: BTreeMap<_, Vec<_>> = BTreeMap::new();
    for route in ROUTES.iter() {
        index.entry(first_segment(route.info.path)).or_default().push(route);
    }
    index
});

fn first_segment(path: &str) -> &str {
    path.split_once('/').map_or(path, |(first, _)| first)
}

/// Finds the route of a path below the tenant, with its parameters. The one with the fewest parameters wins.
pub(crate) fn find(method: &Method, path: &str) -> Option<(&'static Route, Params)> {
    let candidates = BY_FIRST_SEGMENT
        .get(first_segment(path))?
        .iter()
        .copied()
        .filter(|route| route.info.method == *method);
    let matching = candidates.filter_map(|route| Some((route, route.matches(path)?)));
    matching.min_by_key(|(_, params)| params.iter().count())
}

/// Lists every route below `/console/TENANT/`.
pub fn routes() -> impl Iterator<Item = &'static RouteInfo> {
    ROUTES.iter().map(|route| &route.info)
}
