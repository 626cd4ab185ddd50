//! `ctl budget mine`: what is left of the limits on the caller's own calls.

use only1mcp_connect::to_json;
use only1mcp_proto::admin as pb;

use crate::client::session::Session;

pub(super) async fn run(session: &Session) -> anyhow::Result<()> {
    let request = pb::ListOwnLimitsRequest { consistency: session.consistency(), include_shared: true };
    let response = session.call_once(request).await?;
    only1::own::print_limits(&session.printer, &to_json("ListOwnLimitsResponse", &response)?)
}
