//! Follows an answer and collects its usage. Of an ordinary chunk, only the delta is parsed.

use std::sync::LazyLock;

use memchr::memmem::Finder;

use super::TokenUsage;
use super::counts::Counts;
use super::estimate::OutputEstimate;
use crate::json::Value;
use crate::{Endpoint, ModelRequest, Searches, SseEvent, Tier};

static DELTA: LazyLock<Finder<'static>> = LazyLock::new(|| Finder::new("\"delta\""));
static USAGE: LazyLock<Finder<'static>> = LazyLock::new(|| Finder::new("\"usage\""));
static ERROR: LazyLock<Finder<'static>> = LazyLock::new(|| Finder::new("\"error\""));

const MODEL_BYTES_MAX: usize = 128;
/// The estimate for the result of a tool that the provider runs.
const TOOL_RESULT_TOKENS: u64 = 8_192;

/// Anthropic does not bill a refusal before any output if it has one of these categories, or none.
/// Source: Anthropic, "Refusals and fallback pricing".
const UNBILLED_REFUSALS: [&str; 3] = ["cryptanalysis", "cyber", "general_harms"];

/// Events that do not show that the model has read the request.
const STATUS_EVENTS: &[&[u8]] = &[
    b"",
    b"ping",
    b"keepalive",
    b"error",
    b"response.queued",
    b"response.created",
    b"response.in_progress",
    b"response.failed",
];

/// What an event means for the stream.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum EventKind {
    Forward,
    /// The usage chunk, which only the gateway asked for.
    Withhold,
    /// The regular end.
    Last,
    /// The provider's error, which is forwarded too.
    Error,
}

/// Collects the usage of one answer, in constant memory.
#[derive(Clone, Debug)]
pub struct UsageReader {
    endpoint: Endpoint,
    wants_usage: bool,
    input_estimate: u64,
    output_estimate: OutputEstimate,
    /// The current output item is already in the estimate.
    is_item_counted: bool,
    output_max: u64,
    /// The part of the estimate that is neither reasoning nor its summary.
    answer_tokens: u64,
    /// The current content block is reasoning.
    is_thinking: bool,
    blocks: u64,
    has_content: bool,
    is_unbilled_refusal: bool,
    searches_seen: u64,
    provider_calls_seen: u64,
    container_gb: u64,
    /// The ids that the request refers to, if it may start a container.
    referenced: Vec<String>,
    has_started_container: bool,
    reported: Counts,
    iterations: Vec<TokenUsage>,
    /// No output has followed the last report.
    report_is_current: bool,
    /// The provider has stopped generating.
    output_is_complete: bool,
    tier: Tier,
    model: Option<String>,
    /// The provider has begun an answer or reported usage.
    started: bool,
    ended: bool,
    failed: bool,
}

impl UsageReader {
    pub fn new(request: &ModelRequest) -> Self {
        Self::continuing(request, None)
    }

    /// `stored_tokens`: the size of the stored response that the request continues, if it is known.
    pub fn continuing(request: &ModelRequest, stored_tokens: Option<u64>) -> Self {
        let added = request.added_tokens_estimate(stored_tokens);
        let referenced = request.item_ids.iter().filter(|id| id.is_reference && request.container_gb > 0);
        Self {
            endpoint: request.endpoint,
            wants_usage: request.wants_usage,
            input_estimate: request.input_tokens_estimate().saturating_add(added),
            provider_calls_seen: 0,
            container_gb: request.container_gb,
            referenced: referenced.map(|id| id.provider_id.clone()).collect(),
            has_started_container: false,
            is_item_counted: false,
            answer_tokens: 0,
            is_thinking: false,
            blocks: 0,
            has_content: false,
            is_unbilled_refusal: false,
            output_estimate: OutputEstimate::default(),
            output_max: request.output_limit.map_or(u64::MAX, |limit| limit.saturating_mul(request.choices)),
            // A chat completion does not report its search.
            searches_seen: u64::from(
                request.endpoint == Endpoint::Chat && request.searches != Searches::None,
            ),
            reported: Counts::default(),
            iterations: Vec::new(),
            report_is_current: false,
            output_is_complete: false,
            tier: Tier::default(),
            model: None,
            started: false,
            ended: false,
            failed: false,
        }
    }

    /// Raises the estimate of the input.
    pub fn with_more_input(self, tokens: u64) -> Self {
        Self { input_estimate: self.input_estimate.saturating_add(tokens), ..self }
    }

    /// Reads the next event of a stream.
    pub fn event(&mut self, event: &SseEvent) -> EventKind {
        let (data, before) = (event.data(), self.output_estimate.tokens());
        let kind = if self.endpoint == Endpoint::Chat {
            self.chat_chunk(&data)
        } else {
            let data = Value::root(&data);
            let name = event.name().filter(|name| *name != "message").map(str::as_bytes);
            self.named_event(name.or_else(|| data.get("type")?.unquoted()).unwrap_or_default(), data)
        };
        if !self.is_thinking {
            self.answer_tokens += self.output_estimate.tokens() - before;
        }
        self.output_is_complete |= kind == EventKind::Last;
        self.ended |= matches!(kind, EventKind::Last | EventKind::Error);
        self.failed |= kind == EventKind::Error;
        kind
    }

    /// Reads a whole answer with a status of 2xx.
    pub fn body(&mut self, body: &[u8]) {
        self.answer(Value::root(body));
        self.ended = true;
    }

    /// The usage so far. An error in place of an answer uses nothing.
    pub fn usage(&self) -> TokenUsage {
        if self.endpoint.counts() || (self.failed && !self.started) {
            return TokenUsage { is_rejected: self.failed, ..TokenUsage::default() };
        }
        if self.is_unbilled_refusal && !self.has_content && self.reported.output.unwrap_or(0) == 0 {
            return TokenUsage { is_rejected: true, model: self.model.clone(), ..TokenUsage::default() };
        }
        let mut counts = self.reported;
        let is_final = self.is_final();
        let estimated = !is_final || counts.input.is_none();
        if estimated {
            counts.input = Some(self.estimated_input());
        }
        counts.searches.get_or_insert(self.searches_seen);
        if !is_final {
            counts.output = counts.output.max(Some(self.output_estimate.tokens().min(self.output_max)));
            counts.searches = counts.searches.max(Some(self.searches_seen));
        }
        let mut usage = counts.disjoint(self.endpoint.dialect());
        usage.is_rejected = self.failed && usage == TokenUsage::default();
        usage.container_gb = if self.has_started_container { self.container_gb } else { 0 };
        usage.iterations.clone_from(&self.iterations);
        TokenUsage { tier: self.tier.clone(), model: self.model.clone(), estimated, ..usage }
    }

    /// Whether the provider has ended the answer, regularly or with an error.
    pub fn ended(&self) -> bool {
        self.ended
    }

    /// Whether a stream has carried generated output.
    pub fn has_output(&self) -> bool {
        self.output_estimate.tokens() > 0
    }

    /// An estimate of the output so far that is neither reasoning nor its summary.
    pub fn answer_tokens(&self) -> u64 {
        self.answer_tokens
    }

    /// The content blocks or output items that a stream has begun.
    pub fn blocks(&self) -> u64 {
        self.blocks
    }

    /// Whether the provider has reported its input, and run no tool that adds to it.
    pub fn knows_input(&self) -> bool {
        self.reported.disjoint(self.endpoint.dialect()).input_total() > 0 && self.provider_calls_seen == 0
    }

    /// Whether an error followed the status 200.
    pub fn failed(&self) -> bool {
        self.failed
    }

    fn estimated_input(&self) -> u64 {
        // Some servers open a stream with zeros as placeholders.
        let has_input = self.reported.disjoint(self.endpoint.dialect()).input_total() > 0;
        let results = self.provider_calls_seen.saturating_mul(TOOL_RESULT_TOKENS);
        let first = self.reported.input.filter(|_| has_input).unwrap_or(self.input_estimate);
        first.saturating_add(results)
    }

    fn is_final(&self) -> bool {
        self.report_is_current && self.output_is_complete
    }

    fn chat_chunk(&mut self, data: &[u8]) -> EventKind {
        if data.trim_ascii() == b"[DONE]" {
            return EventKind::Last;
        }
        // The first chunks are read for the tier, which a cut stream needs too.
        let is_first = self.output_estimate.tokens() == 0;
        if !self.deltas(data) && is_bare_error(Value::root(data)) {
            return EventKind::Error;
        }
        if !is_first && Value::search(data, &USAGE).chain(Value::search(data, &ERROR)).next().is_none() {
            return EventKind::Forward;
        }
        let [usage, tier, error, choices, model] =
            Value::root(data).pick(["usage", "service_tier", "error", "choices", "model"]);
        self.name_model(model);
        self.report(usage, tier);
        let choice = choices.and_then(|choices| choices.items().next());
        self.started |= self.output_estimate.tokens() > 0 || (choice.is_some() && error.is_none());
        if usage.is_some() {
            // Some servers report usage in every chunk, or in the last one with content.
            let is_opening = !self.has_output() && self.reported.input.max(self.reported.output) == Some(0);
            self.output_is_complete = choice.map_or(!is_opening, |one| one.get("finish_reason").is_some());
        }
        if error.is_some() {
            EventKind::Error
        } else if usage.is_some() && choice.is_none() && !self.wants_usage {
            EventKind::Withhold
        } else {
            EventKind::Forward
        }
    }

    /// An event of the Messages or the Responses API.
    fn named_event(&mut self, name: &[u8], data: Value<'_>) -> EventKind {
        if !name.ends_with(b"delta") && is_bare_error(data) {
            return EventKind::Error;
        }
        self.started |= !STATUS_EVENTS.contains(&name);
        self.blocks += u64::from(matches!(name, b"content_block_start" | b"response.output_item.added"));
        if self.endpoint == Endpoint::Responses {
            self.is_thinking = name.starts_with(b"response.reasoning");
        }
        match name {
            b"message_start" => {
                self.name_model(data.get("message").and_then(|message| message.get("model")));
                self.report(data.get("message").and_then(|message| message.get("usage")), None)
            }
            b"message_delta" => {
                self.report(data.get("usage"), None);
                self.is_unbilled_refusal = data.get("delta").is_some_and(is_unbilled_refusal);
                self.output_is_complete = true;
            }
            b"message_stop" => return EventKind::Last,
            b"content_block_start" | b"response.output_item.done" => {
                let [block, item] = data.pick(["content_block", "item"]);
                self.searches_seen += u64::from(block.or(item).is_some_and(is_search));
                self.provider_calls_seen += u64::from(block.or(item).is_some_and(is_provider_call));
                self.has_started_container |= item.is_some_and(|item| self.starts_container(item));
                if let Some(block) = block {
                    (self.has_content, self.is_thinking) = (true, block.has("type", "thinking"));
                    self.is_item_counted = false;
                    self.output_without_deltas(block.pick(["text", "thinking", "input"]));
                }
                self.output_without_deltas([item.filter(|item| !is_provider_call(*item))]);
                self.is_item_counted = false;
            }
            b"response.created" => {
                self.name_model(data.get("response").and_then(|response| response.get("model")));
                self.report(None, data.get("response").and_then(|response| response.get("service_tier")))
            }
            b"response.completed" | b"response.incomplete" | b"response.failed" => {
                if let Some(response) = data.get("response") {
                    self.answer(response);
                }
                return if name == b"response.failed" { EventKind::Error } else { EventKind::Last };
            }
            b"error" => return EventKind::Error,
            b"" if data.get("error").is_some() => return EventKind::Error,
            _ if name.ends_with(b"delta") => {
                self.is_item_counted |= self.deltas(data.raw());
            }
            _ if name.ends_with(b".done") => {
                self.output_without_deltas(data.pick(["text", "arguments", "part"]))
            }
            _ => {}
        }
        EventKind::Forward
    }

    /// Some servers send an item's content only in the event that opens or ends it.
    fn output_without_deltas<const N: usize>(&mut self, members: [Option<Value<'_>>; N]) {
        if let Some(output) = members.into_iter().flatten().next().filter(|_| !self.is_item_counted) {
            self.is_item_counted = self.output_estimate.add(output);
            self.report_is_current &= !self.is_item_counted;
        }
    }

    /// Returns whether there are any.
    fn deltas(&mut self, data: &[u8]) -> bool {
        let mut has_any = false;
        for delta in Value::search(data, &DELTA) {
            self.report_is_current &= !self.output_estimate.add(delta);
            has_any = true;
        }
        has_any
    }

    fn answer(&mut self, answer: Value<'_>) {
        let [usage, tier, error, choices, output, content, model] =
            answer.pick(["usage", "service_tier", "error", "choices", "output", "content", "model"]);
        self.name_model(model);
        self.report(usage, tier);
        self.output_is_complete = true;
        self.failed |= error.is_some();
        let Some(output) = choices.or(output).or(content) else {
            self.failed |= usage.is_none() && is_bare_error(answer);
            return;
        };
        self.has_content |= output.items().next().is_some();
        self.started |= self.has_content;
        self.is_unbilled_refusal =
            self.endpoint == Endpoint::Messages && !self.has_content && is_unbilled_refusal(answer);
        self.searches_seen =
            self.searches_seen.max(output.items().filter(|item| is_search(*item)).count() as u64);
        let calls = output.items().filter(|item| is_provider_call(*item)).count() as u64;
        self.provider_calls_seen = self.provider_calls_seen.max(calls);
        self.has_started_container |= output.items().any(|item| self.starts_container(item));
        if !self.is_final() && self.output_estimate.tokens() == 0 {
            self.output_estimate.add(output);
        }
    }

    /// Whether an output item ran in a container that the request does not name.
    fn starts_container(&self, item: Value<'_>) -> bool {
        let id = || item.get("environment").unwrap_or(item).get("container_id");
        self.container_gb > 0 && id().is_some_and(|id| !self.referenced.iter().any(|known| id.is(known)))
    }

    /// Cost records cannot be erased, so anything but a plain name is ignored.
    fn name_model(&mut self, model: Option<Value<'_>>) {
        if let Some(name) = model.and_then(|model| model.as_str())
            && (1..=MODEL_BYTES_MAX).contains(&name.len())
            && name.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"-_.:/@".contains(&byte))
        {
            self.model = Some(name.into_owned());
        }
    }

    fn report(&mut self, usage: Option<Value<'_>>, tier: Option<Value<'_>>) {
        if let Some(tier) = tier {
            self.tier.set("service_tier", tier);
        }
        let Some(usage) = usage else { return };
        let counts = Counts::read(self.endpoint, usage);
        self.started |= counts.input.or(counts.output).is_some();
        self.report_is_current |= counts.output.is_some();
        self.reported = self.reported.replaced_by(counts);
        if let Some(iterations) = Counts::iterations(self.endpoint, usage) {
            self.iterations = iterations;
        }
        for name in Tier::FIELDS {
            if let Some(value) = usage.get(name) {
                self.tier.set(name, value);
            }
        }
    }
}

/// Whether it is an error without an `error` member, as vLLM and FastAPI send them.
fn is_bare_error(message: Value<'_>) -> bool {
    let [object, detail, kind, choices, usage] =
        message.pick(["object", "detail", "type", "choices", "usage"]);
    choices.or(usage).is_none()
        && match object {
            Some(object) => object.as_str().is_some_and(|name| name == "error"),
            None => detail.is_some() && kind.is_none(),
        }
}

fn is_unbilled_refusal(message: Value<'_>) -> bool {
    let category = || message.get("stop_details")?.get("category");
    message.has("stop_reason", "refusal")
        && category().is_none_or(|category| UNBILLED_REFUSALS.iter().any(|name| category.is(name)))
}

/// Whether an output item is a call of a tool that the provider runs, whose result becomes input.
fn is_provider_call(item: Value<'_>) -> bool {
    let kinds = ["server_tool_use", "mcp_tool_use", "web_search_call", "code_interpreter_call", "mcp_call"];
    item.get("type").is_some_and(|kind| kinds.iter().any(|name| kind.is(name)))
}

/// Whether an output item is a web search. Opening or reading a page that was found is not one.
fn is_search(item: Value<'_>) -> bool {
    if item.has("type", "web_search_call") {
        return !item.has("status", "failed")
            && item.get("action").is_none_or(|action| action.has("type", "search"));
    }
    item.has("type", "server_tool_use") && item.has("name", "web_search")
}
