//! An MCP server of either era, without its transport. It is as strict about handshakes and versions as the SDKs are.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::{Value, json};
use tokio::sync::mpsc::UnboundedSender;

pub const OLDER: &str = "2025-06-18";
pub const SESSIONS: &str = "2025-11-25";
pub const SESSIONLESS: &str = "2026-07-28";
pub const TASKS: &str = "io.modelcontextprotocol/tasks";
pub const VERSION: &str = "io.modelcontextprotocol/protocolVersion";
pub const CAPABILITIES: &str = "io.modelcontextprotocol/clientCapabilities";
pub const LOG_LEVEL: &str = "io.modelcontextprotocol/logLevel";
const SUBSCRIPTION: &str = "io.modelcontextprotocol/subscriptionId";
const RESOURCE: &str = "file:///a";

/// Where the messages for one response or connection go. `Null` breaks the connection.
pub type Sink = UnboundedSender<Value>;

#[derive(Default)]
pub struct Session {
    pub stream: Option<Sink>,
    /// The token with which it was opened.
    pub token: u32,
    is_initialized: bool,
    is_subscribed: bool,
    has_log_level: bool,
}

#[derive(Default)]
pub struct Server {
    pub version: &'static str,
    pub is_stateless: bool,
    pub sessions: BTreeMap<String, Session>,
    /// The open `subscriptions/listen` requests.
    listeners: Vec<(Value, Sink)>,
    /// The calls that wait for input, by their ticket.
    asking: BTreeMap<String, (Value, Sink)>,
    /// The number of polls of each task. A task's id is the ticket of its call.
    pub tasks: BTreeMap<String, u32>,
    /// Part of a tool's name, so that a list shows how old it is.
    pub revision: u32,
    /// The `ticket` argument of each call that has run, and whether it came with input.
    pub executed: BTreeSet<(String, bool)>,
    pub is_resource_gone: bool,
    /// What the gateway must never do.
    pub violations: Vec<String>,
}

impl Server {
    pub fn restart(&mut self, version: &'static str, keeps_tasks: bool) {
        self.tasks.retain(|_, _| keeps_tasks);
        self.version = version;
        self.sessions.clear();
        self.listeners.clear();
        self.asking.clear();
    }

    /// Takes the streams that wait for changes.
    pub fn take_streams(&mut self) -> Vec<Sink> {
        let of_sessions = self.sessions.values_mut().filter_map(|session| session.stream.take());
        of_sessions.chain(self.listeners.drain(..).map(|(_, sink)| sink)).collect()
    }

    pub fn change_tools(&mut self) {
        self.revision += 1;
        self.announce("notifications/tools/list_changed", json!({}), "toolsListChanged", |_| true);
    }

    pub fn update_resource(&self, ticket: &str) {
        let params = json!({"uri": RESOURCE, "_meta": {"ticket": ticket}});
        let method = "notifications/resources/updated";
        self.announce(method, params, "resourceSubscriptions", |session| session.is_subscribed);
    }

    fn announce(&self, method: &str, mut params: Value, filter: &str, wants: fn(&Session) -> bool) {
        for stream in self.sessions.values().filter(|one| wants(one)).filter_map(|one| one.stream.as_ref()) {
            notify(stream, method, &params);
        }
        for (request, sink) in &self.listeners {
            if request["params"]["notifications"].get(filter).is_some_and(|asked| *asked != false) {
                params["_meta"][SUBSCRIPTION] = request["id"].clone();
                notify(sink, method, &params);
            }
        }
    }

    pub fn handle(&mut self, session: &str, message: &Value, to: &Sink) {
        match (message["method"].as_str(), message.get("id")) {
            (Some("notifications/initialized"), _) => self.session(session).is_initialized = true,
            (Some(method), Some(_)) => {
                drop(self.answer(session, method, message, to).map(|one| to.send(one)))
            }
            (None, Some(id)) => {
                if let Some((call, sink)) = id.as_str().and_then(|ticket| self.asking.remove(ticket)) {
                    let _ = sink.send(self.result(&call, text(&message["result"]["content"]["ticket"])));
                }
            }
            _ => {}
        }
    }

    fn session(&mut self, id: &str) -> &mut Session {
        self.sessions.entry(id.to_owned()).or_default()
    }

    /// `None` if the answer comes later.
    fn answer(&mut self, session: &str, method: &str, request: &Value, to: &Sink) -> Option<Value> {
        let (params, is_sessionless) = (&request["params"], self.version == SESSIONLESS);
        if is_sessionless && params["_meta"][VERSION] != SESSIONLESS {
            return Some(unsupported_version(request));
        }
        if !is_sessionless
            && !self.is_stateless
            && !matches!(method, "initialize" | "ping")
            && !self.session(session).is_initialized
        {
            return Some(error(request, -32602, "the session is not initialized"));
        }
        if self.is_resource_gone && params.to_string().contains(RESOURCE) {
            return Some(error(request, -32602, "no such resource"));
        }
        let notifies = !self.is_stateless;
        let capabilities = json!({
            "tools": {"listChanged": notifies},
            "prompts": {"listChanged": notifies},
            "resources": {"listChanged": notifies, "subscribe": notifies},
            "completions": {},
            "logging": {},
        });
        let result = match (method, is_sessionless) {
            ("initialize", false) => json!({
                "protocolVersion": self.version,
                "capabilities": capabilities,
                "serverInfo": {"name": "faulty", "version": "1"},
            }),
            ("server/discover", true) => {
                json!({"supportedVersions": [SESSIONLESS], "capabilities": capabilities})
            }
            ("ping", false) => json!({}),
            ("logging/setLevel", false) => {
                self.session(session).has_log_level = true;
                json!({})
            }
            ("resources/subscribe" | "resources/unsubscribe", false) => {
                self.session(session).is_subscribed = method == "resources/subscribe";
                json!({})
            }
            ("subscriptions/listen", true) => {
                let agreed =
                    json!({"notifications": params["notifications"], "_meta": {SUBSCRIPTION: request["id"]}});
                notify(to, "notifications/subscriptions/acknowledged", &agreed);
                self.listeners.push((request.clone(), to.clone()));
                return None;
            }
            ("tools/list", _) => page(params, "tools", self.tools()),
            ("prompts/list", _) => page(params, "prompts", named(|name| json!({"name": name}))),
            ("resources/list", _) => page(
                params,
                "resources",
                named(|name| json!({"name": name, "uri": format!("file:///{name}")})),
            ),
            ("resources/templates/list", _) => {
                let template =
                    |name: &str| json!({"name": name, "uriTemplate": format!("file:///{name}/{{x}}")});
                page(params, "resourceTemplates", named(template))
            }
            ("resources/read", _) => json!({"contents": [{"uri": RESOURCE, "text": "expected"}]}),
            ("prompts/get", _) => {
                json!({"messages": [{"role": "user", "content": {"type": "text", "text": "expected"}}]})
            }
            ("completion/complete", _) => json!({"completion": {"values": ["expected"]}}),
            ("tools/call", _) => return self.call(session, request, to),
            ("tasks/get" | "tasks/result" | "tasks/cancel", _) => {
                return Some(self.follow_up(method, request));
            }
            _ => return Some(error(request, -32601, "method not found")),
        };
        Some(self.result(request, result))
    }

    fn tools(&self) -> Vec<Value> {
        let newest = format!("revision-{}", self.revision);
        let tool = |name: &str| {
            let mut tool = json!({"name": name, "inputSchema": {"type": "object"}});
            if name == "job" && self.version == SESSIONS {
                tool["execution"] = json!({"taskSupport": "required"});
            }
            tool
        };
        ["echo", "progress", "job", "ask", &newest].map(tool).into()
    }

    /// Every tool returns its argument `ticket`.
    fn call(&mut self, session: &str, request: &Value, to: &Sink) -> Option<Value> {
        let (params, meta) = (&request["params"], &request["params"]["_meta"]);
        let (tool, ticket) = (params["name"].as_str().unwrap(), &params["arguments"]["ticket"]);
        let id = ticket.as_str().unwrap().to_owned();
        if tool == "job" && self.version == SESSIONS && params.get("task").is_none() {
            return Some(error(request, -32601, "the tool runs only as a task"));
        }
        if tool == "job"
            && self.version == SESSIONLESS
            && meta[CAPABILITIES]["extensions"].get(TASKS).is_none()
        {
            let mut refusal = error(request, -32021, "the tool runs only as a task");
            refusal["error"]["data"] = json!({"requiredCapabilities": {"extensions": {TASKS: {}}}});
            return Some(refusal);
        }
        self.execute(params);
        let schema = json!({"type": "object", "properties": {"ticket": {"type": "string"}}});
        let mut question =
            json!({"method": "elicitation/create", "params": {"message": ticket, "requestedSchema": schema}});
        let result = match (tool, self.version, params.get("inputResponses")) {
            ("echo", ..) => {
                if meta.get(LOG_LEVEL).is_some() || self.session(session).has_log_level {
                    notify(to, "notifications/message", &json!({"level": "error", "data": ticket}));
                }
                text(ticket)
            }
            ("progress", ..) => {
                let progress =
                    json!({"progressToken": meta["progressToken"], "progress": 1, "message": ticket});
                notify(to, "notifications/progress", &progress);
                text(ticket)
            }
            ("job", SESSIONS, _) => {
                self.tasks.insert(id, 0);
                json!({"task": task(ticket, "working")})
            }
            ("job", SESSIONLESS, _) => {
                self.tasks.insert(id, 0);
                let mut task = task(ticket, "working");
                task["resultType"] = json!("task");
                task
            }
            ("ask", SESSIONLESS, Some(input)) => text(&input["question"]["content"]["ticket"]),
            ("ask", SESSIONLESS, None) => {
                json!({"resultType": "input_required", "inputRequests": {"question": question}, "requestState": "s"})
            }
            ("ask", ..) => {
                (question["jsonrpc"], question["id"]) = (json!("2.0"), ticket.clone());
                let _ = to.send(question);
                self.asking.insert(id, (request.clone(), to.clone()));
                return None;
            }
            _ => text(ticket),
        };
        Some(self.result(request, result))
    }

    /// Records that a round of a call has run.
    pub fn execute(&mut self, params: &Value) {
        let ticket = params["arguments"]["ticket"].as_str().unwrap();
        if !self.executed.insert((ticket.to_owned(), params.get("inputResponses").is_some())) {
            self.violations.push(format!("the call of {} ran twice", params["name"]));
        }
    }

    /// A task is complete at its second poll.
    fn follow_up(&mut self, method: &str, request: &Value) -> Value {
        let id = &request["params"]["taskId"];
        let Some(polls) = self.tasks.get_mut(id.as_str().unwrap()) else {
            return error(request, -32602, "no such task");
        };
        *polls += 1;
        let result = match method {
            "tasks/cancel" => {
                self.violations.push("a healthy task was cancelled".to_owned());
                task(id, "cancelled")
            }
            "tasks/result" => text(id),
            _ if *polls < 2 => task(id, "working"),
            _ => {
                let mut task = task(id, "completed");
                if self.version == SESSIONLESS {
                    task["result"] = text(id);
                }
                task
            }
        };
        self.result(request, result)
    }

    fn result(&self, request: &Value, mut result: Value) -> Value {
        if self.version == SESSIONLESS && result.get("resultType").is_none() {
            result["resultType"] = json!("complete");
        }
        json!({"jsonrpc": "2.0", "id": request["id"], "result": result})
    }
}

pub fn error(request: &Value, code: i64, message: &str) -> Value {
    json!({"jsonrpc": "2.0", "id": request["id"], "error": {"code": code, "message": message}})
}

pub fn unsupported_version(request: &Value) -> Value {
    let mut refusal = error(request, -32022, "unsupported protocol version");
    refusal["error"]["data"] = json!({"supported": [SESSIONLESS], "requested": SESSIONS});
    refusal
}

fn notify(to: &Sink, method: &str, params: &Value) {
    let _ = to.send(json!({"jsonrpc": "2.0", "method": method, "params": params}));
}

fn text(text: &Value) -> Value {
    json!({"content": [{"type": "text", "text": text}]})
}

fn task(id: &Value, status: &str) -> Value {
    json!({"taskId": id, "status": status, "pollIntervalMs": 50})
}

fn named(item: impl Fn(&str) -> Value) -> Vec<Value> {
    vec![item("a"), item("b")]
}

/// The second page has the last item.
fn page(params: &Value, member: &str, mut items: Vec<Value>) -> Value {
    let last = items.pop();
    match params.get("cursor") {
        None => json!({member: items, "nextCursor": "page 2"}),
        Some(_) => json!({member: [last]}),
    }
}
