//! Prompts a person to log in at an upstream: with a login tool, and by URL elicitation. Some servers never
//! answer 401, and ask for a login in a result or not at all.

use std::collections::HashMap;
use std::sync::Arc;

use only1mcp_domain::decide::Reason;
use only1mcp_domain::ids::{PrincipalId, TenantId, UpstreamId};
use only1mcp_domain::model::{Flow, Upstream};
use only1mcp_mcp_protocol::json::{RawObject, RpcError, raw, tool_text};
use only1mcp_mcp_protocol::{LOG_IN, ListKind, Target, expose_name};
use only1mcp_mcp_sessions::Session;
use only1mcp_mcp_upstreams::UpstreamError;
use parking_lot::Mutex;
use serde_json::json;
use serde_json::value::RawValue;
use tokio::time::{Duration, Instant, timeout};

use crate::catalog::Catalog;
use crate::failure::upstream_failure;
use crate::ports::{CallerInfo, Challenge, NoToken, TokenRequest};
use crate::request::Sender;

const CHALLENGE: &str = "mcp/www_authenticate";
/// How long a list waits for the refresh of a token that it did not need.
const CHECK_WITHIN: Duration = Duration::from_secs(1);
/// A token that is rejected this soon after its renewal is not renewed again.
const RENEWED_FOR: Duration = Duration::from_secs(120);

/// When callers' tokens were last renewed because of a challenge in a result.
pub(super) type Renewals = Mutex<HashMap<(TenantId, PrincipalId, UpstreamId), Instant>>;

/// Returns the `WWW-Authenticate` in the `_meta` of a failed result or of an error's data.
pub(crate) fn challenge_in(object: &RawObject) -> Option<String> {
    let meta = object.object("_meta").or_else(|| object.object("data")?.object("_meta"))?;
    match meta.sorted(CHALLENGE) {
        serde_json::Value::Array(all) if !all.is_empty() => {
            Some(Vec::from_iter(all.iter().filter_map(|one| one.as_str())).join(", "))
        }
        one => one.as_str().map(str::to_owned),
    }
}

pub(crate) fn login_tool(caller: &CallerInfo, upstream: &UpstreamId) -> Box<RawValue> {
    let name = if caller.sees_prefixes() { expose_name(upstream, LOG_IN) } else { LOG_IN.to_owned() };
    let description = format!("Gives the user a link to log in at {upstream}. Its tools need that login.");
    raw(&json!({"name": name, "description": description, "inputSchema": {"type": "object"}}))
}

impl Catalog {
    async fn token(
        &self,
        caller: &CallerInfo,
        upstream: &Arc<Upstream>,
        challenge: Option<Challenge>,
    ) -> Result<Option<String>, UpstreamError> {
        let request =
            TokenRequest { upstream: upstream.clone(), caller: self.pool.token_holder(caller), challenge };
        self.pool.connector.access.upstream_token(request).await.map_err(|none| match none {
            NoToken::LogIn(url) => UpstreamError::LoginRequired { url },
            NoToken::Failed(why) => UpstreamError::NoToken { why },
        })
    }

    /// Fails unless the caller has a token that is not known to be bad.
    async fn check_login(&self, caller: &CallerInfo, upstream: &Arc<Upstream>) -> Result<(), UpstreamError> {
        let challenge =
            Challenge { header: String::new(), token: None, lacks_scope: false, is_repeated: false };
        self.token(caller, upstream, Some(challenge)).await.map(drop)
    }

    /// Whether the upstream's tools include the login tool. `failure`: why they could not be listed.
    pub(super) async fn offers_login(
        &self,
        session: Option<&Arc<Session>>,
        upstream: &Arc<Upstream>,
        failure: Option<&UpstreamError>,
    ) -> bool {
        let has_logins = upstream.handling.oauth.as_ref().is_some_and(|oauth| oauth.flow == Flow::Login);
        // If the caller's token is not enough, as when it lacks a scope, the tool shows them why.
        let is_insufficient = matches!(failure, Some(UpstreamError::NoToken { .. }));
        match (failure, session) {
            (Some(UpstreamError::LoginRequired { .. }), _) => true,
            (_, Some(session)) if has_logins && (is_insufficient || failure.is_none_or(may_be_refusal)) => {
                match timeout(CHECK_WITHIN, Box::pin(self.check_login(&session.caller, upstream))).await {
                    // A refusal without a challenge may be that of a revoked token.
                    Ok(Ok(())) => is_insufficient || failure.is_some_and(|error| !error.is_transient()),
                    checked => matches!(checked, Ok(Err(UpstreamError::LoginRequired { .. }))),
                }
            }
            _ => false,
        }
    }

    /// Returns the error of a call that the upstream has answered with a challenge. The call is not sent again, because
    /// the tool may have begun its work.
    pub(crate) async fn answer_challenge(
        &self,
        caller: &CallerInfo,
        upstream: &Arc<Upstream>,
        header: String,
        sent_at: Instant,
    ) -> UpstreamError {
        let key = (caller.tenant.clone(), caller.identity.principal.clone(), upstream.id.clone());
        let renewed_at = self.renewals.lock().get(&key).copied().filter(|at| at.elapsed() < RENEWED_FOR);
        // A call from before the renewal says nothing about the new token.
        if renewed_at.is_none_or(|at| at <= sent_at) {
            let token = self.token(caller, upstream, None).await.unwrap_or_default();
            let challenge =
                Challenge { header, token, lacks_scope: false, is_repeated: renewed_at.is_some() };
            if let Err(error) = self.token(caller, upstream, Some(challenge)).await {
                return error;
            }
            let mut renewals = self.renewals.lock();
            renewals.retain(|_, at| at.elapsed() < RENEWED_FOR);
            renewals.insert(key, Instant::now());
        }
        UpstreamError::NoToken {
            why: "it rejected the previous one, which has been renewed: try again".to_owned(),
        }
    }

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
        let session = sender.session.as_ref();
        // A cached list does not show that the upstream still accepts the token.
        if let Some(connection) = self.pool.slot(&upstream, session).and_then(|slot| slot.open_connection()) {
            connection.drop_cached_list(ListKind::Tools);
        }
        let checked = match self.pool.items(&upstream, session, ListKind::Tools).await {
            Err(error) if !may_be_refusal(&error) => Err(error),
            listed => self.check_login(&sender.caller, &upstream).await.and(listed),
        };
        // A server that lists for anybody, or refuses without a challenge, does not show that it has ended a login.
        let link = match &checked {
            Err(error) if error.is_transient() || !may_be_refusal(error) => None,
            _ => self.link_to_log_in_again(&sender.caller, &upstream).await,
        };
        let advice =
            link.map(|url| format!(" If {} has ended the login, open {url} to log in again.", upstream.id));
        let advice = advice.unwrap_or_default();
        match checked {
            Ok(_) => {
                let text =
                    format!("The user has logged in at {}. List the tools again.{advice}", upstream.id);
                Ok(tool_text(&text, false))
            }
            Err(error) => {
                let mut error = upstream_failure(&error, upstream.id.as_str(), sender.session.as_deref());
                if !advice.is_empty() {
                    error.message += &format!(".{advice}");
                }
                Err(error)
            }
        }
    }

    /// Asks as for a further scope, which leaves the stored login as it is.
    async fn link_to_log_in_again(&self, caller: &CallerInfo, upstream: &Arc<Upstream>) -> Option<String> {
        upstream.handling.oauth.as_ref().filter(|oauth| oauth.flow == Flow::Login)?;
        let token = self.token(caller, upstream, None).await.ok()?;
        let challenge = Challenge { header: String::new(), token, lacks_scope: true, is_repeated: false };
        match self.token(caller, upstream, Some(challenge)).await {
            Err(UpstreamError::LoginRequired { url }) => Some(url),
            _ => None,
        }
    }
}

/// Whether this may be how an upstream turns away those who have not logged in.
fn may_be_refusal(error: &UpstreamError) -> bool {
    matches!(
        error,
        UpstreamError::Status { status: 400..=404, .. }
            | UpstreamError::Refused { .. }
            | UpstreamError::Redirected { .. }
            | UpstreamError::NotMcp { .. }
            | UpstreamError::BackingOff { .. }
    )
}
