//! Chooses among a person's models, and among the names that the gateway accepts for each. Clients select their tools
//! and settings by the name.

use std::cmp::Reverse;

use serde_json::Value;

use crate::own::fields::{items, number, text};

const FABLE: &str = "ANTHROPIC_DEFAULT_FABLE_MODEL";
/// Each family of Claude Code with its variable, and the families that stand in for it.
const FAMILIES: [(&str, &[&str]); 4] = [
    ("ANTHROPIC_DEFAULT_OPUS_MODEL", &["opus", "sonnet"]),
    ("ANTHROPIC_DEFAULT_SONNET_MODEL", &["sonnet", "opus"]),
    (FABLE, &["fable"]),
    ("ANTHROPIC_DEFAULT_HAIKU_MODEL", &["haiku", "sonnet"]),
];
/// Words in the names of models that providers list, but that cannot drive an agent.
const UNSUITABLE: [&str; 10] =
    ["embed", "whisper", "tts", "transcribe", "audio", "realtime", "image", "dall-e", "sora", "moderation"];
/// The names that make a good default, best first.
const PREFERRED: [&str; 5] = ["opus", "sonnet", "fable", "gpt-", "haiku"];
/// These are weaker or costlier than the model whose name they extend.
const VARIANTS: [&str; 6] = ["-mini", "-nano", "-luna", "-pro", "-chat", "-search"];

/// A model or alias that a person may use.
#[derive(Clone, Default, Debug)]
pub struct Model {
    /// `PROVIDER__NAME`, or an alias.
    pub name: String,
    /// For an alias: the model that is tried first.
    pub target: Option<String>,
    pub apis: Vec<String>,
    pub context_tokens_max: Option<u64>,
    pub output_tokens_max: Option<u64>,
    /// Whether a call would be refused now.
    pub is_refused: bool,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum ModelClient {
    ClaudeCode,
    Codex,
    OpenAiSdk,
    AnthropicSdk,
}

impl Model {
    /// Reads a `ListOwnModelsResponse`. Names are pasted into shells, so none has a character that ends a quoted string.
    pub fn all_of(response: &Value) -> Vec<Self> {
        let read = |model: &Value| Self {
            name: text(model, "name").to_owned(),
            target: Some(text(model, "targets/0").to_owned()).filter(|target| !target.is_empty()),
            apis: items(model, "apis").iter().filter_map(Value::as_str).map(str::to_owned).collect(),
            context_tokens_max: number(model, "contextTokensMax").filter(|tokens| *tokens > 0),
            output_tokens_max: number(model, "outputTokensMax").filter(|tokens| *tokens > 0),
            is_refused: text(model, "outlook/status") == "REFUSED",
        };
        let is_plain =
            |name: &str| name.chars().all(|one| one.is_ascii_alphanumeric() || "-_.@:+/".contains(one));
        let all = items(response, "models").iter().map(read);
        all.filter(|model| is_plain(&model.name) && is_plain(model.declared())).collect()
    }

    fn provider_and_name(&self) -> (&str, &str) {
        let item = self.target.as_ref().unwrap_or(&self.name);
        item.split_once("__").unwrap_or(("", item))
    }

    /// The name by which clients know the model.
    pub(super) fn declared(&self) -> &str {
        self.provider_and_name().1
    }

    pub(super) fn serves(&self, api: &str) -> bool {
        self.apis.iter().any(|own| own == api)
    }

    /// Returns `[4, 5]` for `claude-haiku-4-5-20251001`.
    pub(super) fn version(&self) -> Vec<u8> {
        let parts = self.declared().split(['-', '.']).map(|part| part.parse().ok());
        parts.skip_while(Option::is_none).map_while(|part| part).collect()
    }

    /// An alias may lead anywhere, so it is a default only if it has the name of its model or family.
    fn rank(&self) -> impl Ord {
        let name = self.declared();
        let is_expected = self.target.is_none() || name == self.name || family_of(name) == Some(&self.name);
        let family = PREFERRED.iter().rev().position(|word| name.contains(word));
        let is_variant = VARIANTS.iter().any(|word| name.contains(word));
        (
            is_expected,
            !self.is_refused,
            family,
            !is_variant,
            self.version(),
            Reverse(name.len()),
            self.target.is_some(),
        )
    }
}

/// Returns the word by which Claude Code knows a model.
pub(super) fn family_of(name: &str) -> Option<&'static str> {
    FAMILIES.iter().filter_map(|(_, families)| families.first().copied()).find(|family| name.contains(family))
}

/// The models that one client can use.
pub(super) struct Choice<'a> {
    /// Empty if the person's models are unknown.
    pub(super) models: Vec<&'a Model>,
}

impl<'a> Choice<'a> {
    pub(super) fn new(known: &'a [Model], can_use: impl Fn(&Model) -> bool) -> Self {
        Self { models: known.iter().filter(|model| can_use(model)).collect() }
    }

    /// Returns the best model for an agent among those that match.
    pub(super) fn best(&self, matches: impl Fn(&Model) -> bool) -> Option<&'a Model> {
        self.for_agents().filter(|model| matches(model)).rev().max_by_key(|model| model.rank())
    }

    pub(super) fn for_agents(&self) -> impl DoubleEndedIterator<Item = &'a Model> {
        let is_suitable = |model: &&Model| !UNSUITABLE.iter().any(|word| model.declared().contains(word));
        self.models.iter().copied().filter(is_suitable)
    }

    /// Finds a model by any name that the gateway accepts, or by its family.
    pub(super) fn find(&self, name: &str) -> Option<&'a Model> {
        let first =
            |matches: &dyn Fn(&Model) -> bool| self.models.iter().copied().find(|model| matches(model));
        let is_declared = |model: &Model| {
            let (provider, own) = model.provider_and_name();
            let name = name.strip_prefix(provider).and_then(|rest| rest.strip_prefix('/')).unwrap_or(name);
            let is_dated = |date: &str| date.len() == "-20251001".len() && date.starts_with("-20");
            model.target.is_none()
                && own.strip_prefix(name).is_some_and(|rest| rest.is_empty() || is_dated(rest))
        };
        first(&|model| model.name == name)
            .or_else(|| first(&is_declared))
            .or_else(|| first(&|model| name.split_once('@').is_some_and(|(_, alias)| model.name == alias)))
            .or_else(|| self.best(|model| family_of(model.declared()) == Some(name)))
    }

    /// Returns the form of a name that `client` recognizes best among those that mean the same model.
    pub(super) fn name_for(&self, client: ModelClient, name: &str) -> String {
        let is_agent = matches!(client, ModelClient::ClaudeCode | ModelClient::Codex);
        let is_only = |own: &str| {
            let is_same =
                |other: &&&Model| other.name.split_once("__").map_or(&*other.name, |(_, own)| own) == own;
            self.models.iter().filter(is_same).map(|other| &other.name).eq([name])
        };
        match (self.find(name), name.split_once("__")) {
            (Some(alias), _) if alias.target.is_some() && is_agent && alias.name != alias.declared() => {
                format!("{}@{}", alias.declared().split('@').next().unwrap_or_default(), alias.name)
            }
            (_, Some((_, own))) if client != ModelClient::Codex && is_only(own) => own.to_owned(),
            (_, Some((provider, own))) => format!("{provider}/{own}"),
            _ => name.to_owned(),
        }
    }

    /// Returns the model of a family that goes with `main`. It is of the same provider, so that prompts go nowhere else.
    pub(super) fn beside(&self, main: &'a Model, family: &str) -> Option<&'a Model> {
        let matches = |model: &Model| {
            model.provider_and_name().0 == main.provider_and_name().0 && model.declared().contains(family)
        };
        Some(main)
            .filter(|main| matches(main))
            .or_else(|| self.best(matches).filter(|one| main.is_refused || !one.is_refused))
    }

    /// Returns the variables that give every family of Claude Code, and so its background tasks and subagents, a model.
    pub(super) fn claude_variables(&self, main: &'a Model) -> Vec<(&'static str, String)> {
        let families = FAMILIES.iter().filter_map(|(variable, families)| {
            // Claude Code would tell a substitute that it is Fable, and needs none for itself.
            let substitute = Some(main).filter(|_| *variable != FABLE);
            let model = families.iter().find_map(|family| self.beside(main, family)).or(substitute)?;
            Some((*variable, self.name_for(ModelClient::ClaudeCode, &model.name)))
        });
        let limits = [
            ("CLAUDE_CODE_MAX_CONTEXT_TOKENS", main.context_tokens_max),
            ("CLAUDE_CODE_MAX_OUTPUT_TOKENS", main.output_tokens_max),
        ];
        // Claude Code assumes a large model behind a name that it does not know.
        let limits = limits.into_iter().filter(|_| !main.declared().contains("claude"));
        families
            .chain(limits.filter_map(|(variable, tokens)| Some((variable, tokens?.to_string()))))
            .collect()
    }
}
