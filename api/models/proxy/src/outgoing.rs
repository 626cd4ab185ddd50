//! Builds the provider's request from the caller's.

use bytestring::ByteString;
use http::StatusCode;
use http::header::CONTENT_LENGTH;
use only1mcp_domain::decide::{ConditionResults, KeptArguments, Reason};
use only1mcp_domain::model::{ModelEndpoint, ModelPreset, Upstream};
use only1mcp_domain::secret_reference::HasSecrets as _;
use only1mcp_model_wire::{Endpoint, ModelRequest, Rewrite};

use crate::attempt::Attempt;
use crate::content::explain_placeholders;
use crate::headers;
use crate::ports::ProviderRequest;
use crate::refusal::Refusal;
use crate::watch::Interruption;

/// Raises an output limit of 0, which other servers than Anthropic's read as no limit. A limit of 1 fills their cache
/// too. INVARIANT: P1
pub(crate) fn raise_zero_limit(request: &mut ModelRequest, provider: &Upstream) {
    let preset = preset(provider);
    if request.output_limit == Some(0) && preset != ModelPreset::Anthropic && !preset.is_cloud() {
        request.output_limit = Some(1);
    }
}

fn preset(provider: &Upstream) -> ModelPreset {
    provider.model_provider().map(|provider| provider.preset).unwrap_or_default()
}

/// The provider's request and its size.
pub(crate) type SizedRequest = (ProviderRequest, u64);

pub(crate) struct Outgoing {
    pub(crate) request: SizedRequest,
    /// The request without the output limit that was added for a model whose own is not declared.
    pub(crate) without_limit: Option<Box<SizedRequest>>,
}

/// Whether an error says that the output limit is above the model's own. That one then keeps the call within its hold.
/// INVARIANT: P1
pub(crate) fn is_limit_too_high(status: StatusCode, body: &[u8]) -> bool {
    let text = String::from_utf8_lossy(body).to_lowercase();
    let has_any = |words: &[&str]| words.iter().any(|word| text.contains(word));
    matches!(status.as_u16(), 400 | 422)
        && has_any(&["max_tokens", "max_completion_tokens", "max_output_tokens", "maximum context length"])
        && has_any(&["too large", "at most", "less than", "maximum", "range", "exceed"])
}

impl Attempt<'_> {
    /// `masked`: the body, if inspection has changed it.
    pub(crate) fn prepare(
        &self,
        request: ModelRequest,
        masked: Option<ByteString>,
    ) -> Result<Outgoing, Interruption> {
        let request = match masked {
            Some(masked) => self.parse_masked(&request, explain_placeholders(masked))?,
            None => request,
        };
        let limit = self.limits.output.filter(|_| self.limits.is_lowered);
        let is_guess =
            limit.is_some() && request.output_limit.is_none() && self.target.model.output_tokens_max == 0;
        let without_limit = is_guess.then(|| self.with_limit(&request, None).map(Box::new)).transpose()?;
        Ok(Outgoing { request: self.with_limit(&request, limit)?, without_limit })
    }

    fn with_limit(
        &self,
        request: &ModelRequest,
        output_limit: Option<u64>,
    ) -> Result<SizedRequest, Interruption> {
        let (previous, preset) = (self.conversation.previous.as_ref(), preset(&self.provider));
        let pieces = request.rewrite(&Rewrite {
            model: self.target.model.provider_id(),
            output_limit,
            tool_call_limit: self.limits.tool_calls,
            previous_response_id: previous.map(|previous| previous.provider_id.as_str()),
            legacy_max_tokens: self.relies_on_limit()
                && !(matches!(preset, ModelPreset::OpenAi | ModelPreset::Azure) || preset.is_cloud()),
            vertex_version: (preset == ModelPreset::Vertex)
                .then(|| headers::vertex_version(&self.exchange.caller.headers)),
        });
        let bytes: u64 = pieces.iter().map(|piece| piece.len() as u64).sum();
        self.provider
            .ensure_resolved()
            .map_err(|_| self.failed("lacks a secret; ask an administrator to restore it"))?;
        let unusable = || self.failed("has an invalid URL or header; ask an administrator to correct it");
        let mut outgoing = self.head().ok_or_else(unusable)?.map(|()| pieces);
        let all = outgoing.headers_mut();
        all.insert(CONTENT_LENGTH, bytes.into());
        if let Some(span) = &self.observer.span {
            headers::set(all, "traceparent", &span.as_parent());
        }
        Ok((outgoing, bytes))
    }

    fn parse_masked(
        &self,
        original: &ModelRequest,
        masked: ByteString,
    ) -> Result<ModelRequest, Interruption> {
        let invalid = |problem: &dyn std::fmt::Display| {
            let why = format!("the request is not valid after masking: {problem}");
            Interruption::withheld(Refusal::because(Reason::ContentNotAllowed, &why))
        };
        let mut request =
            ModelRequest::parse(original.endpoint, masked.into_bytes()).map_err(|error| invalid(&error))?;
        // An item whose content is removed becomes a reference, which was neither checked nor held. INVARIANT: P7
        if request.has_references() && request.item_ids != original.item_ids {
            return Err(invalid(&"it refers to other stored items"));
        }
        raise_zero_limit(&mut request, &self.provider);
        Ok(request)
    }

    /// Whether a budget or a condition on arguments may depend on the provider's obeying the output limit.
    fn relies_on_limit(&self) -> bool {
        self.limits.output.is_some()
            || self.input.arguments != Some(KeptArguments::Results(ConditionResults::default()))
    }

    fn head(&self) -> Option<http::Request<()>> {
        let (exchange, model) = (self.exchange, self.target.model.provider_id());
        let endpoint = match exchange.endpoint {
            Endpoint::CountTokens => ModelEndpoint::CountTokens,
            Endpoint::Messages if self.is_stream => ModelEndpoint::StreamedMessages,
            _ => exchange.api().into(),
        };
        let mut head = headers::provider_request(&self.provider, endpoint, model, &exchange.caller.headers)?;
        if exchange.endpoint == Endpoint::InputTokens {
            let url = head.uri().to_string();
            let (responses, query) = url.split_at(url.find('?').unwrap_or(url.len()));
            *head.uri_mut() = format!("{responses}/input_tokens{query}").parse().ok()?;
        }
        if exchange.is_beta && head.uri().query().is_none() && !self.provider.has_preset(ModelPreset::Vertex)
        {
            *head.uri_mut() = format!("{}?beta=true", head.uri()).parse().ok()?;
        }
        Some(head)
    }
}
