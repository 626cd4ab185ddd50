//! The steps of a session, and what is expected of them during and after a fault.

use std::time::Duration;

use axum::Router;
use serde_json::{Value, json};
use tokio::time::{sleep, timeout};

use super::client::{Client, Problem};
use super::faults::{Fault, Point, Transport};
use super::login;
use super::server::{LOG_LEVEL, SESSIONLESS};
use super::upstream::Upstream;

/// The upstream's call timeout. The client waits longer, for answers and for notifications.
pub const CALL_TIMEOUT_MS: u64 = 60_000;
const PATIENCE: Duration = Duration::from_secs(90);
const PATIENCE_IN_REAL_TIME: Duration = Duration::from_secs(20);
const PAUSE: Duration = Duration::from_millis(50);
/// Later problems of a case mostly follow from the first.
const PROBLEMS_MAX: usize = 2;
const LOST_SUBSCRIPTION: &str = "subscribe again";
const RESOURCE: &str = "up+file:///a";

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Step {
    Connect,
    /// The method, and the member of its result.
    List(&'static str, &'static str),
    /// The client sends nothing. After a fault here, the next step is the first to meet its effects.
    Idle(&'static str),
    ListChange,
    Read,
    Prompt,
    Complete,
    Subscribe,
    Update,
    SetLevel,
    Call(&'static str),
}

const PLAIN_CALL: Step = Step::Call("progress");
const TOOLS: Step = Step::List("tools/list", "tools");

/// Until `Read`, the lists come from a shared listing connection.
const STEPS: [Step; 22] = [
    Step::Connect,
    TOOLS,
    Step::Idle("a list"),
    Step::List("prompts/list", "prompts"),
    Step::List("resources/list", "resources"),
    Step::List("resources/templates/list", "resourceTemplates"),
    Step::Idle("a list change"),
    Step::ListChange,
    Step::Read,
    Step::Prompt,
    Step::Complete,
    Step::Idle("subscribing"),
    Step::Subscribe,
    Step::Idle("an update"),
    Step::Update,
    Step::ListChange,
    Step::SetLevel,
    Step::Call("echo"),
    Step::Call("progress"),
    Step::Idle("a task"),
    Step::Call("job"),
    Step::Call("ask"),
];

pub struct Session {
    client: Client,
    router: Router,
    upstream: Upstream,
    transport: Transport,
    /// The steps that have succeeded.
    done: Vec<Step>,
    /// Marks what the current step causes.
    ticket: u32,
}

impl Session {
    pub fn new(router: Router, version: &'static str, upstream: Upstream, transport: Transport) -> Self {
        Self {
            client: Client::new(router.clone(), version),
            router,
            upstream,
            transport,
            done: Vec::new(),
            ticket: 0,
        }
    }

    /// Runs the steps up to the fault, checks what the client had set up by then, and runs all steps again. Returns what
    /// went wrong.
    pub async fn run(&mut self, plan: Option<&(Point, Fault)>) -> Vec<String> {
        let (mut steps, mut problems) = (STEPS.into_iter().filter(possible(self.transport)), Vec::new());
        let (fault, hit) = loop {
            let Some(step) = steps.next() else { return problems };
            let result = self.perform(step).await;
            let plan = plan.filter(|_| self.upstream.state().has_failed);
            match (result, plan) {
                (Ok(()), _) => {}
                (Err(problem), None) => return vec![format!("before the fault, {step:?}: {problem}")],
                (Err(Problem::Reported(_)), Some((point, fault))) if self.may_fail(step, point, *fault) => {}
                (Err(Problem::Silence(_)), Some((_, fault))) if fault.is_long() => {}
                (Err(problem), Some(_)) => problems.push(format!("during {step:?}: {problem}")),
            }
            if let Some((_, fault)) = plan {
                break (*fault, step);
            }
        };
        self.upstream.recovered().await;
        // After a long failure, the gateway may back off for a while.
        sleep(if fault.is_long() { PATIENCE } else { PAUSE / 10 }).await;
        let mut first = steps.next().filter(|_| matches!(hit, Step::Idle(_)));
        match fault {
            Fault::ResourceGone => {
                return match self.notified("a message about the lost subscription", LOST_SUBSCRIPTION).await {
                    Ok(()) | Err(Problem::MustReconnect) => problems,
                    Err(problem) => vec![problem.to_string()],
                };
            }
            Fault::LoginRevoked | Fault::LoginExpired => {
                let result = self.perform(PLAIN_CALL).await;
                if !matches!(result, Err(Problem::MustLogIn)) {
                    problems.push(format!("no link to log in: {result:?}"));
                }
                login::log_in(login::SECOND_LOGIN);
                first = Some(PLAIN_CALL);
            }
            // The gateway decides by its last list whether to ask for a task, and the tools of 2026-07-28 do not say.
            Fault::OtherEra if self.client.version == SESSIONLESS && first == Some(Step::Call("job")) => {
                first = Some(PLAIN_CALL);
            }
            _ => {}
        }
        // A process that has ended changes no list, so only a subscription or a request starts the next one.
        if self.transport == Transport::Stdio
            && fault.downtime().is_some()
            && !self.done.contains(&Step::Subscribe)
        {
            first = first.filter(|step| *step != Step::ListChange).or(Some(TOOLS));
        }
        for step in self.steps_after_fault(first) {
            if let Err(problem) = self.perform(step).await {
                problems.push(format!("afterwards {step:?}: {problem}"));
            }
            if problems.len() >= PROBLEMS_MAX {
                break;
            }
        }
        problems
    }

    /// What the client has set up is checked before any request that would repair the connection or set it up again.
    fn steps_after_fault(&self, first: Option<Step>) -> Vec<Step> {
        let lasting = [
            (Step::Subscribe, Step::Update),
            (TOOLS, Step::ListChange),
            (Step::SetLevel, Step::Call("echo")),
        ];
        let checks =
            lasting.into_iter().filter(|(setup, _)| self.done.contains(setup)).map(|(_, check)| check);
        let again = STEPS.into_iter().filter(|step| !matches!(step, Step::Connect | Step::Idle(_)));
        first.into_iter().chain(checks).chain(again).filter(possible(self.transport)).collect()
    }

    /// Whether the step during which the fault came may end with an error.
    fn may_fail(&self, step: Step, point: &Point, fault: Fault) -> bool {
        let (server, ticket) = (&self.upstream.state().server, self.ticket());
        let is_lost =
            server.executed.contains(&(ticket.clone(), false)) && !server.tasks.contains_key(&ticket);
        if fault.concerns_token() {
            return is_lost && server.version != SESSIONLESS;
        }
        let may_be_in_transit = step == Step::Read && !point.is_awaited(self.transport);
        fault.is_long()
            || !point.is_safe_to_repeat()
            || (fault.downtime().is_some() && (is_lost || may_be_in_transit))
    }

    /// A client that is asked to reconnect does so once, and sets up again what it had.
    async fn perform(&mut self, step: Step) -> Result<(), Problem> {
        let mut result = self.attempt(step).await;
        if matches!(result, Err(Problem::MustReconnect)) {
            self.client.closed.cancel();
            self.client = Client::new(self.router.clone(), self.client.version);
            let done = std::mem::take(&mut self.done);
            for setup in [Step::Connect, TOOLS, Step::Subscribe, Step::SetLevel] {
                if done.contains(&setup) {
                    self.attempt(setup).await?;
                }
            }
            result = self.attempt(step).await;
        }
        result
    }

    async fn attempt(&mut self, step: Step) -> Result<(), Problem> {
        self.ticket += 1;
        let result = timeout(3 * self.patience(), Box::pin(self.step(step))).await;
        result.map_err(|_| Problem::Wrong("no answer".to_owned()))??;
        self.done.push(step);
        Ok(())
    }

    fn patience(&self) -> Duration {
        if self.transport == Transport::Stdio { PATIENCE_IN_REAL_TIME } else { PATIENCE }
    }

    fn ticket(&self) -> String {
        format!("ticket-{}-", self.ticket)
    }

    async fn step(&mut self, step: Step) -> Result<(), Problem> {
        let is_sessionless = self.client.version == SESSIONLESS;
        let (method, params) = match step {
            Step::Connect => return self.client.connect().await,
            Step::List(method, member) => return self.list(method, member).await.map(drop),
            Step::Idle(before) => {
                sleep(PAUSE).await;
                self.upstream.idle(before);
                sleep(PAUSE).await;
                return Ok(());
            }
            Step::ListChange => return self.list_change().await,
            Step::Update => return self.update().await,
            Step::Call(tool) => return self.call(tool).await,
            Step::Subscribe if is_sessionless => {
                return self.client.listen(json!({"resourceSubscriptions": [RESOURCE]})).await;
            }
            Step::Subscribe => {
                return self.client.ask("resources/subscribe", json!({"uri": RESOURCE})).await.map(drop);
            }
            Step::SetLevel if is_sessionless => return Ok(()),
            Step::SetLevel => {
                return self.client.ask("logging/setLevel", json!({"level": "info"})).await.map(drop);
            }
            Step::Read => ("resources/read", json!({"uri": RESOURCE})),
            Step::Prompt => ("prompts/get", json!({"name": "up__a"})),
            Step::Complete => (
                "completion/complete",
                json!({"ref": {"type": "ref/prompt", "name": "up__a"}, "argument": {"name": "x", "value": ""}}),
            ),
        };
        expect(&self.client.ask(method, params).await?, "expected")
    }

    async fn list(&self, method: &str, member: &str) -> Result<Value, Problem> {
        let result = self.client.ask(method, json!({})).await?;
        if let Some(unavailable) = result["_meta"].get("only1mcp/unavailable") {
            return Err(Problem::Reported(unavailable[0]["error"].to_string()));
        }
        let second_page = if member == "tools" { "up__revision-" } else { "b\"" };
        expect(&result[member], second_page).map(|()| result)
    }

    /// The upstream announces the change only once, perhaps while the gateway is not listening. The client lists only
    /// when it is notified, and must end up with the new list.
    async fn list_change(&self) -> Result<(), Problem> {
        self.client.inbox.send_modify(|inbox| inbox.notifications.clear());
        self.upstream.state().server.change_tools();
        let newest = format!("up__revision-{}\"", self.upstream.state().server.revision);
        loop {
            if let Err(problem) =
                self.notified("a change that was announced once", "tools/list_changed").await
            {
                self.upstream.state().server.change_tools();
                self.notified("any list change", "tools/list_changed").await?;
                return Err(problem);
            }
            if expect(&self.list("tools/list", "tools").await?, &newest).is_ok() {
                return Ok(());
            }
        }
    }

    /// The upstream updates the resource until the client hears of it.
    async fn update(&self) -> Result<(), Problem> {
        let ticket = self.ticket();
        let updating = async {
            loop {
                self.upstream.state().server.update_resource(&ticket);
                sleep(4 * PAUSE).await;
            }
        };
        tokio::select! {
            result = self.notified("resource updates", &ticket) => result,
            never = updating => never,
        }
    }

    async fn call(&self, tool: &str) -> Result<(), Problem> {
        let (ticket, is_sessionless) = (self.ticket(), self.client.version == SESSIONLESS);
        let mut params = json!({"name": format!("up__{tool}"), "arguments": {"ticket": ticket}});
        match tool {
            "echo" if is_sessionless => params["_meta"][LOG_LEVEL] = json!("info"),
            "progress" => params["_meta"]["progressToken"] = json!("mine"),
            "job" if !is_sessionless => params["task"] = json!({"ttl": 600_000}),
            _ => {}
        }
        let mut result = self.client.ask("tools/call", params).await?;
        if let Some(id) = result.get("task").unwrap_or(&result).get("taskId") {
            let task = json!({"taskId": id});
            result = loop {
                let polled = self.client.ask("tasks/get", task.clone()).await?;
                match polled["status"].as_str() {
                    Some("working") => sleep(PAUSE).await,
                    Some("completed") if is_sessionless => break polled["result"].clone(),
                    Some("completed") => break self.client.ask("tasks/result", task).await?,
                    _ => return Err(Problem::Reported(polled.to_string())),
                }
            };
        }
        expect(&result["content"], &ticket)?;
        match tool {
            "echo" => self.notified("the call's log message", &ticket).await,
            "progress" => self.notified("the call's progress", &ticket).await,
            _ => Ok(()),
        }
    }

    /// Waits for a notification that contains `text`, and empties the inbox.
    async fn notified(&self, what: &'static str, text: &str) -> Result<(), Problem> {
        let mut inbox = self.client.inbox.subscribe();
        let has_come = |all: &[Value]| all.iter().any(|one| one.to_string().contains(text));
        let waiting = inbox.wait_for(|inbox| inbox.must_reconnect || has_come(&inbox.notifications));
        let must_reconnect = timeout(self.patience(), waiting)
            .await
            .map_err(|_| Problem::Silence(what))?
            .unwrap()
            .must_reconnect;
        self.client.inbox.send_modify(|inbox| inbox.notifications.clear());
        if must_reconnect { Err(Problem::MustReconnect) } else { Ok(()) }
    }
}

fn possible(transport: Transport) -> impl Fn(&Step) -> bool {
    move |step| {
        let needs_session = matches!(
            step,
            Step::ListChange
                | Step::Subscribe
                | Step::Update
                | Step::SetLevel
                | Step::Call("echo" | "ask")
                | Step::Idle("a list change" | "subscribing" | "an update")
        );
        !needs_session || transport != Transport::Stateless
    }
}

fn expect(result: &Value, text: &str) -> Result<(), Problem> {
    if result.to_string().contains(text) {
        Ok(())
    } else {
        Err(Problem::Wrong(format!("no {text} in {result}")))
    }
}
