//! The agent that acts for a principal: the actor or OAuth client of the caller's token.

use std::fmt;
use std::sync::Arc;

use crate::hash::sha256;
use crate::ids::IdError;
use crate::limits::{LABEL_BYTES_MAX, release_35};
use crate::model::{ApiKey, Glob};
use crate::state::State;

/// The detail of an event that names the agent.
pub const AGENT_DETAIL: &str = "agent";
/// The prefix of clients that no issuer vouches for.
const SELF_REGISTERED: &str = "self-registered:";
/// The prefix of agents that only the `User-Agent` header names.
const SELF_DECLARED: &str = "self-declared:";
/// How the `User-Agent` of each known agent begins. A fixed list keeps free text out of cost records.
const KNOWN_AGENTS: [(&str, &[&str]); 6] = [
    ("claude-code", &["claude-cli/", "claude-code/"]),
    ("codex", &["codex_", "codex-", "codex/", "codex "]),
    ("opencode", &["opencode/"]),
    ("gemini", &["geminicli", "gemini-cli"]),
    ("cursor", &["cursor/"]),
    ("vscode", &["visual studio code", "vscode/", "githubcopilotchat/"]),
];
const DIGEST_DIGITS: usize = 32;

/// The name of an agent. It has no `*`, so as a pattern it matches only itself.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct AgentId(Arc<str>);

fn is_forbidden(c: char) -> bool {
    c.is_control() || c == '*'
}

impl AgentId {
    pub fn new(text: impl AsRef<str>) -> Result<Self, IdError> {
        let (kind, text) = ("agent", text.as_ref());
        if text.is_empty() {
            return Err(IdError::Empty { kind });
        }
        if text.len() > LABEL_BYTES_MAX {
            return Err(IdError::TooLong { kind, len: text.len(), max: LABEL_BYTES_MAX });
        }
        match text.chars().find(|c| is_forbidden(*c)) {
            Some(found) => {
                Err(IdError::BadCharacter { kind, found, allowed: "all but '*' and control characters" })
            }
            None => Ok(Self(text.into())),
        }
    }

    /// The agent that an issuer names. An invalid name is shortened and gets a digest, so that agents stay distinct.
    pub fn named(name: &str) -> Self {
        Self::new(name).unwrap_or_else(|_| {
            let mut start = name.replace(is_forbidden, "_");
            start.truncate(start.floor_char_boundary(LABEL_BYTES_MAX - DIGEST_DIGITS - 1));
            let digest = sha256(&[name.as_bytes()]).to_string();
            Self(format!("{start}~{digest:.DIGEST_DIGITS$}").into())
        })
    }

    /// A public OAuth client, whose id anybody can use.
    pub fn self_registered(client: &str) -> Self {
        Self::named(&format!("{SELF_REGISTERED}{client}"))
    }

    /// The known agent that a `User-Agent` header names. Anybody can send one, so it only labels costs.
    pub fn self_declared(user_agent: &str) -> Option<Self> {
        let begins =
            |start: &&str| user_agent.get(..start.len()).is_some_and(|sent| sent.eq_ignore_ascii_case(start));
        let (name, _) = KNOWN_AGENTS.iter().find(|(_, starts)| starts.iter().any(begins))?;
        Some(Self(format!("{SELF_DECLARED}{name}").into()))
    }

    pub fn is_self_registered(text: &str) -> bool {
        text.starts_with(SELF_REGISTERED)
    }

    pub fn as_str(&self) -> &str {
        &self.0
    }

    /// A self-registered client chooses the end of its name, so only `*` and patterns with its prefix match it.
    pub fn matches(&self, pattern: &Glob) -> bool {
        let is_eligible = !Self::is_self_registered(&self.0)
            || pattern.as_str() == "*"
            || pattern.as_str().starts_with(SELF_REGISTERED.trim_end_matches(':'));
        is_eligible && pattern.matches(&self.0)
    }
}

impl AsRef<str> for AgentId {
    fn as_ref(&self) -> &str {
        &self.0
    }
}

impl fmt::Display for AgentId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0)
    }
}

impl ApiKey {
    /// The agent of every request with this key. Without one, each token may name its own.
    pub fn agent(&self) -> Option<&AgentId> {
        self.login.as_ref().map_or_else(|| self.run()?.agent.as_ref(), |login| login.agent.as_ref())
    }

    /// Returns the name to show for `agent`, if this is a login of that self-registered client. `reveal` decrypts it.
    pub fn name_of_agent(&self, agent: &str, reveal: impl FnOnce(&str) -> String) -> Option<String> {
        let login =
            self.login.as_ref().filter(|login| login.agent.as_ref().is_some_and(|own| &*own.0 == agent))?;
        AgentId::is_self_registered(agent).then(|| format!("{} (self-registered)", reveal(&login.client)))
    }
}

impl State {
    /// Whether nodes may name agents in entries and session ids. Older versions would drop or reject them.
    pub fn records_agents(&self) -> bool {
        self.feature_level() >= release_35::INFRASTRUCTURE
    }
}
