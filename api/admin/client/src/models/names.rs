//! Chooses among the names that the gateway accepts for a model. Clients select tools and settings by the name.

use only1mcp_domain::decide::split_item;
use only1mcp_proto::admin::OwnModel;

use super::ModelClient;

/// A model as the user has named it.
#[derive(Clone, Copy)]
pub(super) struct Chosen<'a> {
    pub(super) name: &'a str,
    /// The models that the user can call. Empty if they are unknown.
    pub(super) known: &'a [OwnModel],
}

impl<'a> Chosen<'a> {
    /// Returns the form that `client` recognizes best among those that mean the same model.
    pub(super) fn name_for(self, client: ModelClient) -> String {
        match split_item(self.name) {
            Some((_, name)) if client != ModelClient::Codex && self.is_only(name) => name.to_owned(),
            Some((provider, name)) => format!("{provider}/{name}"),
            None => self.name.to_owned(),
        }
    }

    /// Returns the model's own name, if `client` cannot find it in the name that it is given.
    pub(super) fn hidden_from(self, client: ModelClient) -> Option<&'a str> {
        let ((_, own), given) = (self.target()?, self.name_for(client));
        let is_found = match client {
            ModelClient::ClaudeCode | ModelClient::Codex => {
                given.split_once('/').map_or(given.as_str(), |(_, name)| name) == own
            }
            ModelClient::OpenAiSdk | ModelClient::AnthropicSdk => given == own,
        };
        (!is_found).then_some(own)
    }

    /// Returns Claude Code's model for background tasks: the newest Haiku of the same provider, so that prompts go nowhere
    /// else. `None` leaves the choice to Claude Code.
    pub(super) fn background(self) -> Option<&'a str> {
        let provider = self.target().map(|(provider, _)| provider);
        if !self.known_names().filter_map(split_item).any(|(at, _)| Some(at) == provider) {
            return (!self.name.contains("claude")).then_some(self.name);
        }
        let is_small = |item: &&str| {
            split_item(item).is_some_and(|(at, name)| Some(at) == provider && name.contains("haiku"))
        };
        Some(self.known_names().filter(is_small).max().unwrap_or(self.name))
    }

    /// Returns the provider and the declared name of the model that is tried first.
    fn target(self) -> Option<(&'a str, &'a str)> {
        let alias = self.known.iter().find(|one| one.name == self.name).and_then(|one| one.targets.first());
        let mut items = self.known_names().filter_map(split_item);
        split_item(alias.map_or(self.name, String::as_str))
            .or_else(|| items.find(|item| item.1 == self.name || self.name.split_once('/') == Some(*item)))
    }

    /// Whether `name` alone resolves to the chosen model and to no other.
    fn is_only(self, name: &str) -> bool {
        let same =
            self.known_names().filter(|other| split_item(other).map_or(*other, |(_, own)| own) == name);
        same.eq([self.name])
    }

    fn known_names(self) -> impl Iterator<Item = &'a str> {
        self.known.iter().map(|one| one.name.as_str())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use ModelClient::{ClaudeCode, Codex, OpenAiSdk};

    fn known() -> Vec<OwnModel> {
        let items =
            "a__claude-opus-5 a__claude-3-haiku a__claude-haiku-4-5 local__qwen o__gpt-5 o__gpt-4 z__gpt-4";
        let model = |name: &str| OwnModel { name: name.to_owned(), ..OwnModel::default() };
        let alias = OwnModel { targets: vec!["a__claude-opus-5".to_owned()], ..model("smart") };
        items.split(' ').map(model).chain([alias]).collect()
    }

    #[test]
    fn a_client_gets_the_name_that_it_recognizes_or_a_warning() {
        for (client, name, printed, hidden) in [
            (Codex, "o__gpt-5", "o/gpt-5", None),
            (Codex, "gpt-5", "gpt-5", None),
            (OpenAiSdk, "o__gpt-5", "gpt-5", None),
            (OpenAiSdk, "o__gpt-4", "o/gpt-4", Some("gpt-4")),
            (ClaudeCode, "a__claude-opus-5", "claude-opus-5", None),
            (ClaudeCode, "smart", "smart", Some("claude-opus-5")),
        ] {
            let chosen = Chosen { name, known: &known() };
            assert_eq!((chosen.name_for(client).as_str(), chosen.hidden_from(client)), (printed, hidden));
        }
        assert_eq!(Chosen { name: "o__gpt-5", known: &[] }.name_for(OpenAiSdk), "o/gpt-5");
    }

    #[test]
    fn background_tasks_use_the_small_model_of_the_same_provider() {
        for name in ["a__claude-opus-5", "a/claude-opus-5", "claude-opus-5", "smart"] {
            assert_eq!(Chosen { name, known: &known() }.background(), Some("a__claude-haiku-4-5"), "{name}");
        }
        assert_eq!(Chosen { name: "local__qwen", known: &known() }.background(), Some("local__qwen"));
        assert_eq!(Chosen { name: "local__qwen", known: &[] }.background(), Some("local__qwen"));
        assert_eq!(Chosen { name: "b__claude-opus-5", known: &known() }.background(), None);
        assert_eq!(Chosen { name: "a__claude-opus-5", known: &[] }.background(), None);
    }
}
