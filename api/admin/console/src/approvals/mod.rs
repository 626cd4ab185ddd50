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
        Route::get("approvals", |visit| Box::pin(inbox::show(visit))).needs(&rpc::LIST_APPROVALS),
        Route::get("approvals/history", |visit| Box::pin(history::show(visit)))
            .needs(&audit_methods::QUERY_AUDIT),
        Route::get("approvals/history/{principal}", |visit| Box::pin(history::of_requester(visit)))
            .needs(&audit_methods::QUERY_AUDIT),
        Route::get("approvals/{id}", |visit| Box::pin(request::show(visit))).needs(&rpc::GET_APPROVAL),
        Route::post("approvals/{id}", |visit| Box::pin(decide::decide(visit))).needs(&rpc::DECIDE_APPROVAL),
        Route::post("approvals/{id}/withdraw", |visit| Box::pin(decide::withdraw(visit)))
            .needs(&rpc::END_APPROVAL),
        Route::get("me/access", |visit| Box::pin(offers::show(visit))).needs(&rpc::LIST_OFFERS).personal(),
        Route::post("me/access", |visit| Box::pin(ask::submit(visit))).needs(&rpc::ASK_FOR_ACCESS).personal(),
    ]
}
