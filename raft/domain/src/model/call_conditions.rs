//! Conditions on a call: its destination, its tool's annotations and its arguments.

use std::sync::{Arc, OnceLock};

use regex_lite::{Regex, RegexBuilder};

use crate::agent::AgentId;
use crate::ids::{RecordId, UpstreamId};
use crate::limits;
use crate::model::{FlowLabels, Glob, named};

/// The environment of an upstream or a project. The default is production.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Default)]
pub enum Environment {
    Development,
    Staging,
    #[default]
    Production,
}

impl Environment {
    pub const ALL: [Self; 3] = [Self::Development, Self::Staging, Self::Production];

    pub fn name(self) -> &'static str {
        match self {
            Self::Development => "development",
            Self::Staging => "staging",
            Self::Production => "production",
        }
    }

    pub fn named(name: &str) -> Option<Self> {
        Self::ALL.into_iter().find(|environment| environment.name() == name)
    }
}

/// All conditions that are set must hold. An empty list is no condition.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct CallConditions {
    pub upstreams: Vec<UpstreamId>,
    /// Virtual servers.
    pub servers: Vec<RecordId>,
    /// To allow a call, those of its upstream and of its project must both be named. For a rule to apply, one is enough.
    pub environments: Vec<Environment>,
    pub read_only: Option<bool>,
    pub destructive: Option<bool>,
    pub open_world: Option<bool>,
    pub arguments: Vec<ArgumentCondition>,
    /// The item has one of these labels. This condition and the next are for rules only, since release 24.
    pub labels: FlowLabels,
    /// The caller's key is exposed to all of these.
    pub exposed_to: FlowLabels,
    /// An agent acts, and matches one of these.
    pub agents: Vec<Glob>,
    /// No agent acts that matches one of these.
    pub except_agents: Vec<Glob>,
}

impl CallConditions {
    /// `None` if no condition is set.
    pub fn shared(self) -> Option<Arc<Self>> {
        (self != Self::default()).then(|| Arc::new(self))
    }

    /// The lowest feature level that supports them.
    pub fn since_level(&self) -> u32 {
        let own = if self.concerns_agents() {
            limits::release_35::INFRASTRUCTURE
        } else if self.concerns_flow() {
            limits::release_24::PROTECTION
        } else {
            limits::RELEASE_17
        };
        self.arguments.iter().map(ArgumentCondition::since_level).fold(own, u32::max)
    }

    pub fn concerns_agents(&self) -> bool {
        !self.agents.is_empty() || !self.except_agents.is_empty()
    }

    /// Whether the conditions on agents hold. `None`: the principal calls directly.
    pub fn hold_for_agent(&self, agent: Option<&AgentId>) -> bool {
        let is_among =
            |patterns: &[Glob]| agent.is_some_and(|agent| patterns.iter().any(|one| agent.matches(one)));
        (self.agents.is_empty() || is_among(&self.agents)) && !is_among(&self.except_agents)
    }

    pub fn concerns_flow(&self) -> bool {
        !self.labels.is_empty() || !self.exposed_to.is_empty()
    }

    pub fn asks_for_hints(&self) -> bool {
        self.read_only.is_some() || self.destructive.is_some() || self.open_world.is_some()
    }
}

/// Tests of one field of the arguments. All that are set must hold.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct ArgumentCondition {
    /// The items that it concerns; `None`: all.
    pub tools: Option<Glob>,
    /// A step `*` selects all elements of a list or members of an object.
    /// Source: RFC 6901.
    pub pointer: String,
    /// Compared with a string as text, with a number by value, and with a boolean as `true` or `false`.
    pub equals: Option<String>,
    pub one_of: Vec<String>,
    pub prefix: Option<String>,
    /// Decimal numbers; both are included.
    pub min: Option<String>,
    pub max: Option<String>,
    /// Characters of a string, or elements of a list; both are included.
    pub length_min: Option<u64>,
    pub length_max: Option<u64>,
    /// Must match the whole string.
    pub pattern: Option<Pattern>,
    /// Holds where the tests do not. A field that cannot be read refuses anyway.
    pub not: bool,
    /// A directory that contains the path, once `.` and `..` are resolved.
    pub within: Option<String>,
    /// The URL's host is one of these: names, `*.domain`, IP addresses or CIDR ranges.
    pub hosts: Vec<String>,
    /// How many of the values that `*` selects must match. `None` is the strict choice: every one to allow a call, and
    /// any one for a rule to apply.
    pub elements: Option<Quantifier>,
    /// The result for a field that is absent or null. `None`: the call is refused.
    pub if_absent: Option<IfAbsent>,
}

named! {
    Quantifier {
        Every = "every",
        Any = "any",
    }
}

named! {
    IfAbsent {
        Match = "match",
        NoMatch = "no_match",
    }
}

impl ArgumentCondition {
    pub fn has_wildcard(&self) -> bool {
        self.pointer.split('/').any(|step| step == "*")
    }

    /// The lowest feature level that supports it.
    pub fn since_level(&self) -> u32 {
        let has_location = self.within.is_some() || !self.hosts.is_empty();
        if has_location || self.elements.is_some() || self.if_absent.is_some() {
            limits::release_24::INTEROP
        } else {
            limits::RELEASE_17
        }
    }
}

/// Explains why `prefix` is unsafe here, if the prefix or the field looks like a path or a URL.
pub fn prefix_warning(pointer: &str, prefix: &str) -> Option<String> {
    let field = pointer.trim_end_matches("/*").rsplit('/').next().unwrap_or_default().to_lowercase();
    let is_path_field =
        ["path", "paths", "dir", "directory", "folder"].iter().any(|end| field.ends_with(end));
    let is_path = prefix.starts_with(['/', '~']) || prefix.starts_with("./") || prefix.contains('\\');
    match prefix.split_once("://") {
        Some((scheme, rest)) if scheme != "file" => (!rest.is_empty() && !rest.contains('/')).then(|| {
            format!("`prefix` on {pointer} also matches {prefix}.other.example: use `hosts` to test a URL's host")
        }),
        scheme => (scheme.is_some() || is_path || is_path_field || prefix.get(1..3) == Some(":/")).then(|| {
            format!("`prefix` on {pointer} compares text, so `..` can leave {prefix}: use `within` to test a directory")
        }),
    }
}

impl std::fmt::Display for ArgumentCondition {
    /// As `/path starts with "/srv/" and has a length of at most 80`.
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        let tests = [
            self.equals.as_ref().map(|value| format!("is {value:?}")),
            (!self.one_of.is_empty()).then(|| format!("is one of {:?}", self.one_of)),
            self.prefix.as_ref().map(|prefix| format!("starts with {prefix:?}")),
            self.within.as_ref().map(|directory| format!("is inside {directory:?}")),
            (!self.hosts.is_empty()).then(|| format!("has the host {}", self.hosts.join(" or "))),
            self.min.as_ref().map(|min| format!("is at least {min}")),
            self.max.as_ref().map(|max| format!("is at most {max}")),
            self.length_min.map(|min| format!("has a length of at least {min}")),
            self.length_max.map(|max| format!("has a length of at most {max}")),
            self.pattern.as_ref().map(|pattern| format!("matches {:?}", pattern.as_str())),
        ];
        let tests = tests.into_iter().flatten().collect::<Vec<_>>().join(" and ");
        if let Some(quantifier) = self.elements {
            write!(f, "for {} element, ", quantifier.name())?;
        }
        if self.not {
            write!(f, "not ({} {tests})", self.pointer)?;
        } else {
            write!(f, "{} {tests}", self.pointer)?;
        }
        if self.if_absent == Some(IfAbsent::Match) { f.write_str(" or is absent") } else { Ok(()) }
    }
}

/// A regular expression, compiled when it is first used. `apply` never compiles one: what compiles may differ between
/// versions, so the proposer checks that, and a node that cannot compile it refuses.
#[derive(Clone)]
pub struct Pattern(Arc<(String, OnceLock<Result<Regex, String>>)>);

impl Pattern {
    pub fn new(text: impl Into<String>) -> Self {
        Self(Arc::new((text.into(), OnceLock::new())))
    }

    pub fn as_str(&self) -> &str {
        &self.0.0
    }

    /// Errors: why it does not compile.
    pub fn check(&self) -> Result<(), String> {
        self.compiled().map(drop).map_err(|why| format!("{:?} is no pattern: {why}", self.as_str()))
    }

    /// Whether it matches all of `text`, in time linear in that. `None` if it does not compile.
    pub fn matches(&self, text: &str) -> Option<bool> {
        self.compiled().ok().map(|regex| regex.is_match(text))
    }

    fn compiled(&self) -> Result<&Regex, &String> {
        let build = |text: &str| {
            // With a dot that stops at line ends, a second line would avoid `.*DROP.*`.
            let mut builder = RegexBuilder::new(text);
            builder.dot_matches_new_line(true).size_limit(limits::PATTERN_COMPILED_BYTES_MAX);
            builder.build().map_err(|error| error.to_string())
        };
        // By itself first, so that `a)|(b` cannot leave the anchors.
        let whole = || build(self.as_str()).and_then(|_| build(&format!(r"\A(?:{})\z", self.as_str())));
        self.0.1.get_or_init(whole).as_ref()
    }
}

impl PartialEq for Pattern {
    fn eq(&self, other: &Self) -> bool {
        self.as_str() == other.as_str()
    }
}

impl Eq for Pattern {}

impl std::fmt::Debug for Pattern {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        self.as_str().fmt(f)
    }
}
