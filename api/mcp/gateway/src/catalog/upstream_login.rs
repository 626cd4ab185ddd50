//! Prompts a person to log in at an upstream: with a placeholder tool, and by URL elicitation.

use std::sync::Arc;

use only1mcp_domain::decide::Reason;
use only1mcp_domain::ids::UpstreamId;
use serde_json::json;
use serde_json::value::RawValue;

use crate::call::{Target, upstream_failure};
use crate::catalog::Catalog;
use crate::crypto::digest_of;
use crate::dispatch::Sender;
use crate::json::{RawObject, RpcError, code, raw, tool_text};
use crate::ports::CallerInfo;
use crate::protocol::{ListKind, expose_name};
use crate::session::Session;

pub(crate) const LOG_IN: &str = "only1mcp_log_in";

pub(crate) fn login_tool(caller: &CallerInfo, upstream: &UpstreamId) -> Box<RawValue> {
    let name = if caller.sees_prefixes() { expose_name(upstream, LOG_IN) } else { LOG_IN.to_owned() };
    let description =
        format!("Gives the user a link to log in at {upstream}. Its tools are listed after that.");
    raw(&json!({"name": name, "description": description, "inputSchema": {"type": "object"}}))
}

/// A client that cannot open addresses for servers shows the message.
pub(crate) fn ask_to_log_in(upstream: &str, url: &str, session: Option<&Session>) -> RpcError {
    let opens = session
        .and_then(|session| RawObject::of(&session.capabilities)?.object("elicitation")?.object("url"));
    let number = if opens.is_some() { code::URL_REQUIRED } else { code::REFUSED };
    let (id, message) =
        (digest_of(url.as_bytes()).to_string(), format!("Log in at {upstream} to use its tools."));
    RpcError::new(number, format!("upstream {upstream} needs your login: open {url} and then try again"))
        .with_data(json!({
            "code": "upstream_login_required",
            "upstream": upstream,
            "elicitations": [{"mode": "url", "elicitationId": id, "url": url, "message": message}],
        }))
}

impl Catalog {
    /// Runs the tool. It does no more than a list does, so it needs no admission.
    pub(crate) async fn log_in(
        self: &Arc<Self>,
        sender: &Sender,
        target: &Target,
    ) -> Result<Box<RawValue>, RpcError> {
        let mut upstreams = self.directory.offered_to(&sender.caller).into_iter();
        let Some(upstream) =
            upstreams.find(|one| one.is_personal() && Some(&one.id) == target.upstream.as_ref())
        else {
            return Err(RpcError::refused(
                &self.policy.refuse(&sender.caller, target.kind, &target.item, Reason::UpstreamUnknown).await,
            ));
        };
        match self.pool.items(&upstream, sender.session.as_ref(), ListKind::Tools).await {
            Ok(_) => Ok(tool_text(
                &format!("The user is logged in at {}. List the tools again.", upstream.id),
                false,
            )),
            Err(error) => Err(upstream_failure(&error, upstream.id.as_str(), sender.session.as_deref())),
        }
    }
}
