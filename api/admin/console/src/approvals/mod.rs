//! Approvals: the inbox, one request with its decision, and asking for access. Rules and offers decide who sees and
//! does what, so the controls follow the flags that the API returns with each request.

mod ask;
mod decide;
mod history;
mod inbox;
mod offers;
mod request;
mod words;

use only1mcp_proto::admin::{approvals_methods as rpc, audit_methods};

use crate::route::Route;

pub(crate) fn routes() -> Vec<Route> {
    vec![
        Route::get("approvals", |ctx| Box::pin(inbox::show(ctx))).needs(&rpc::LIST_APPROVALS),
        Route::get("approvals/history", |ctx| Box::pin(history::show(ctx)))
            .needs(&audit_methods::QUERY_AUDIT),
        Route::get("approvals/history/{principal}", |ctx| Box::pin(history::of_requester(ctx)))
            .needs(&audit_methods::QUERY_AUDIT),
        Route::get("approvals/{id}", |ctx| Box::pin(request::show(ctx))).needs(&rpc::GET_APPROVAL),
        Route::post("approvals/{id}", |ctx| Box::pin(decide::decide(ctx))).needs(&rpc::DECIDE_APPROVAL),
        Route::post("approvals/{id}/withdraw", |ctx| Box::pin(decide::withdraw(ctx)))
            .needs(&rpc::END_APPROVAL),
        Route::get("me/access", |ctx| Box::pin(offers::show(ctx))).needs(&rpc::LIST_OFFERS).personal(),
        Route::post("me/access", |ctx| Box::pin(ask::submit(ctx))).needs(&rpc::ASK_FOR_ACCESS).personal(),
    ]
}
