//! Dispatches each message of a client: to a list, a call, an upstream, or an answer by the gateway.

use std::sync::Arc;

use futures_util::future::join_all;
use http::StatusCode;
use only1mcp_domain::model::{SessionMode, Upstream};
use only1mcp_mcp_protocol::json::{
    CANCELLED, Kind, Message, RawObject, RequestId, RpcError, code, notification, object_response, response,
    string_of, tool_text,
};
use only1mcp_mcp_protocol::{LOG_IN, LOG_LEVELS, ListKind, Method, Target, forwarded};
use only1mcp_mcp_runtime::{Config, Lifecycle, ms};
use only1mcp_mcp_sessions::{SessionStore, UpstreamPool, server_request_number};
use serde_json::value::RawValue;
use tokio::time::timeout;

use crate::call::CallRunner;
use crate::catalog::{CALL_TOOL, Catalog, FIND_TOOLS};
use crate::ports::{CallerInfo, SessionControl, UpstreamDirectory};
use crate::request::{Reply, Sender};
use crate::shared::Shared;
use crate::tasks::{TaskCall, TaskHandler, TaskRequest};
use crate::waiting::{Questions, own_question};

fn is_per_session(upstream: &Upstream) -> bool {
    upstream.session_mode == SessionMode::PerSession
}

/// Routes the messages of clients.
pub(crate) struct Dispatcher {
    config: Arc<Config>,
    lifecycle: Arc<Lifecycle>,
    session_control: Arc<dyn SessionControl>,
    directory: Arc<dyn UpstreamDirectory>,
    store: Arc<SessionStore>,
    pool: Arc<UpstreamPool>,
    catalog: Arc<Catalog>,
    questions: Arc<Questions>,
    runner: Arc<CallRunner>,
    tasks: Arc<TaskHandler>,
}

impl Dispatcher {
    pub(crate) fn new(
        shared: &Shared,
        catalog: &Arc<Catalog>,
        questions: &Arc<Questions>,
        runner: &Arc<CallRunner>,
        tasks: &Arc<TaskHandler>,
    ) -> Arc<Self> {
        Arc::new(Self {
            config: shared.config.clone(),
            lifecycle: shared.lifecycle.clone(),
            session_control: shared.session_control.clone(),
            directory: shared.directory.clone(),
            store: shared.store.clone(),
            pool: shared.pool.clone(),
            catalog: catalog.clone(),
            questions: questions.clone(),
            runner: runner.clone(),
            tasks: tasks.clone(),
        })
    }

    /// Whether only the session's home can handle the message.
    pub(crate) fn needs_home(&self, caller: &CallerInfo, message: &Message) -> bool {
        match &message.kind {
            Kind::Response { .. } => own_question(message).is_none(),
            Kind::Notification { method } => match method.as_str() {
                "notifications/progress" => true,
                // Needs no session state. A cancellation concerns the node that runs the request.
                "notifications/initialized" | CANCELLED => false,
                // Only the home has the upstreams' sessions.
                _ => self.has_session_upstreams(caller),
            },
            Kind::Request { method, .. } => {
                let params = message.object.inner("params");
                let concerns_task = method.starts_with("tasks/")
                    || params.is_some_and(|params| params.source("task").is_some());
                if concerns_task || matches!(method.as_str(), "logging/setLevel" | "subscriptions/listen") {
                    return true;
                }
                let searches =
                    params.is_some_and(|params| self.catalog.is_own_tool(caller, method, params, FIND_TOOLS));
                if ListKind::of_method(method).is_some() || method == "server/discover" || searches {
                    return self.has_session_upstreams(caller);
                }
                let target = Method::of(method).and_then(|method| {
                    Target::read(method, message.params()?, caller.server.as_deref()).ok()
                });
                target.is_some_and(|target| {
                    match target.upstream.as_ref().and_then(|id| self.directory.upstream(&caller.tenant, id))
                    {
                        Some(upstream) => is_per_session(&upstream),
                        // It may be an alias, or an item of an app, which only the lists show.
                        None => {
                            (target.method == Method::CallTool || target.is_bare_uri())
                                && self.has_session_upstreams(caller)
                        }
                    }
                })
            }
        }
    }

    fn has_session_upstreams(&self, caller: &CallerInfo) -> bool {
        self.directory.upstreams(&caller.tenant).iter().any(|upstream| is_per_session(upstream))
    }

    pub(crate) async fn dispatch(self: &Arc<Self>, sender: &Sender, message: Message) -> Reply {
        let params = message.params();
        // What is no call is boxed, because each call would carry its size.
        match message.kind {
            Kind::Request { id, method } => self.handle_request(sender, id, &method, params).await,
            Kind::Notification { ref method } => {
                Box::pin(self.handle_notification(sender, &method.clone(), message)).await
            }
            Kind::Response { .. } if own_question(&message).is_some() => {
                self.questions.answer(sender.id, &message);
                Reply::Accepted
            }
            Kind::Response { id } => {
                if let (Some(session), Some(id)) = (&sender.session, id) {
                    let answer =
                        Box::pin(self.runner.checked_answer(&sender.caller, session, &id, message.object))
                            .await;
                    self.pool.forward_client_answer(session, &id, answer);
                }
                Reply::Accepted
            }
        }
    }

    async fn handle_request(
        self: &Arc<Self>,
        sender: &Sender,
        id: RequestId,
        method: &str,
        params: Option<RawObject>,
    ) -> Reply {
        let fail = |error: RpcError| Reply::Now(error.to_response(Some(&id.raw)));
        let Some(params) = params else {
            return fail(RpcError::new(code::INVALID_PARAMS, "params has a duplicate member"));
        };
        let done = |result: Result<Box<RawValue>, RpcError>| match result {
            Ok(result) => Reply::Now(response(&id.raw, result)),
            Err(error) => Reply::Now(error.to_response(Some(&id.raw))),
        };
        if let Some(kind) = ListKind::of_method(method) {
            let _awaited_at_shutdown = self.lifecycle.calls.token();
            let page = Box::pin(self.catalog.list(sender, kind, &params)).await;
            // Everything is filtered out for a caller who was revoked meanwhile, and its client would keep that list.
            let page =
                self.session_control.evaluate_session(&sender.caller).map_err(RpcError::reason).and(page);
            return page.map_or_else(fail, |page| Reply::Now(object_response(&id.raw, &page)));
        }
        match method {
            "ping" => done(Ok(RawObject::default().to_raw())),
            "logging/setLevel" => done(Box::pin(self.set_level(sender, &params)).await),
            "tasks/get" | "tasks/result" | "tasks/update" | "tasks/cancel" | "tasks/list" => {
                let (tasks, method) = (self.tasks.clone(), method.to_owned());
                self.runner.start(sender, &id, |sink, flight| {
                    tasks.answer_about_task(
                        TaskRequest { sender: sender.clone(), id: id.clone(), method, params, sink },
                        flight,
                    )
                })
            }
            _ if self.catalog.is_own_tool(&sender.caller, method, &params, FIND_TOOLS) => {
                done(Ok(Box::pin(self.catalog.find_tools(sender, &params)).await))
            }
            _ if self.catalog.is_own_tool(&sender.caller, method, &params, CALL_TOOL) => {
                done(Ok(tool_text("give the name of a tool that find_tools has found", true)))
            }
            "initialize" => fail(RpcError::new(code::INVALID_REQUEST, "the session is already initialized")),
            _ => match Method::of(method) {
                None => fail(RpcError::no_such_method(method)),
                Some(method) => match Target::read(method, params, sender.caller.server.as_deref()) {
                    Ok(target) if target.own_name == LOG_IN && method == Method::CallTool => {
                        done(Box::pin(self.catalog.log_in(sender, &target)).await)
                    }
                    Ok(mut target) => {
                        if self.catalog.needs_resolving(&sender.caller, &target) {
                            Box::pin(self.catalog.resolve_tool(sender, &mut target)).await;
                        }
                        if target.is_bare_uri() {
                            Box::pin(self.catalog.resolve_app_resource(sender, &mut target)).await;
                        }
                        self.start_call(sender, id, target)
                    }
                    Err(error) => fail(error),
                },
            },
        }
    }

    pub(crate) fn start_call(self: &Arc<Self>, sender: &Sender, id: RequestId, target: Target) -> Reply {
        if sender.is_sessionless
            || target.method != Method::CallTool
            || target.params.source("task").is_none()
        {
            return self.runner.start_call(sender, id, target, None);
        }
        self.runner.start(sender, &id.clone(), |sink, flight| {
            self.tasks.clone().run_task_call(TaskCall { sender: sender.clone(), id, target, sink }, flight)
        })
    }

    async fn handle_notification(self: &Arc<Self>, sender: &Sender, method: &str, message: Message) -> Reply {
        let params = match forwarded::notification_params(&message) {
            Ok(params) => params,
            Err(error) => return Reply::Refused(StatusCode::BAD_REQUEST, error),
        };
        match method {
            CANCELLED => {
                if let Some(id) = params.get("requestId").and_then(RequestId::of) {
                    self.store.flights.cancel(sender.id, &id, params.get("reason").map(ToOwned::to_owned));
                }
            }
            "notifications/progress" => {
                let token = params.get("progressToken").and_then(server_request_number);
                let server_request = sender
                    .session
                    .as_ref()
                    .zip(token)
                    .and_then(|(session, n)| session.server_request_progress(n));
                let Some((connection, token)) = server_request else { return Reply::Accepted };
                let params = params.with("progressToken", token);
                // Awaited, so that progress stays in order and does not arrive after the client's answer.
                if let Some(connection) = connection.upgrade() {
                    let _ = connection.send(&notification(method, Some(params.to_raw()))).await;
                }
            }
            // The gateway itself has sent this notification to each upstream.
            "notifications/initialized" => {}
            _ => {
                let params = message.object.source("params").map(|_| params.to_raw());
                return self.forward_notification(sender, method, &notification(method, params)).await;
            }
        }
        Reply::Accepted
    }

    /// Forwards a notification that has no meaning for the gateway. It names no item that policy could judge. So it
    /// goes only to open connections of this session on which a call of the client was admitted under the current
    /// policy. No connection is opened for it. A shared upstream never gets it, since it could not tell which client
    /// sent it (P7).
    ///
    /// Changed roots are forwarded to every upstream of the session, because each of them learned the client's roots
    /// when it was connected.
    async fn forward_notification(
        self: &Arc<Self>,
        sender: &Sender,
        method: &str,
        object: &RawObject,
    ) -> Reply {
        let Some(session) = &sender.session else { return Reply::Accepted };
        let bytes_max = self.config.notification_bytes_max;
        if object.to_raw().get().len() > bytes_max {
            let why = format!("a notification must be at most {bytes_max} bytes long");
            return Reply::Refused(StatusCode::PAYLOAD_TOO_LARGE, RpcError::new(code::INVALID_REQUEST, why));
        }
        let per_second_max = self.config.notifications_per_second_max;
        if !session.allow_notification(per_second_max) {
            let error = RpcError::overloaded("notifications_per_second", per_second_max as usize);
            return Reply::Refused(StatusCode::TOO_MANY_REQUESTS, error);
        }
        let (policy_version, to_all) =
            (session.policy_version(), method == "notifications/roots/list_changed");
        let slots =
            session.slots().into_iter().filter(|slot| to_all || slot.has_admission_under(policy_version));
        let sends = slots.filter(|slot| slot.is_connected()).map(|slot| async move {
            if let Err(error) = self.pool.notify(&slot, session, object).await {
                tracing::debug!(upstream = %slot.state.upstream.id, %error, "an upstream did not accept a notification");
            }
        });
        // Awaited, so that notifications stay in order and arrive before the client's next request.
        let _ = timeout(ms(self.config.notify_ms_max), join_all(sends)).await;
        Reply::Accepted
    }

    pub(crate) async fn set_level(
        &self,
        sender: &Sender,
        params: &RawObject,
    ) -> Result<Box<RawValue>, RpcError> {
        let level = params
            .get("level")
            .filter(|level| string_of(level).is_some_and(|level| LOG_LEVELS.contains(&level.as_str())));
        let level = level.ok_or_else(|| RpcError::new(code::INVALID_PARAMS, "level is not a log level"))?;
        if let Some(session) = &sender.session {
            session.set_log_level(level.to_owned());
            self.store.session_changed(session).await;
            let open: Vec<_> = session.slots().iter().filter_map(|slot| slot.open_connection()).collect();
            join_all(open.iter().map(|connection| connection.set_log_level(level.to_owned()))).await;
        }
        Ok(RawObject::default().to_raw())
    }
}
