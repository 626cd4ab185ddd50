//! Arguments for conditions on calls, which roles, grants, tenants, denies and restrictions share, and how they are printed.

use clap::Args;
use only1mcp_domain::model::prefix_warning;
use only1mcp_proto::model as m;
use serde_json::{Value, json};

use crate::flow::{LABELS, SOURCES};

const HINTS: [&str; 3] = ["readOnlyHint", "destructiveHint", "openWorldHint"];

#[derive(Args, Debug, Clone)]
#[command(next_help_heading = "Conditions on calls")]
pub(crate) struct CallArgs {
    /// Only calls to this upstream. May be repeated.
    #[arg(long, value_name = "UPSTREAM")]
    if_upstream: Vec<String>,
    /// Only calls through this virtual server. May be repeated.
    #[arg(long, value_name = "SERVER")]
    if_server: Vec<String>,
    /// Only calls in this environment: that of the upstream, and of the project. May be repeated.
    #[arg(long, value_name = "ENVIRONMENT", value_parser = ["development", "staging", "production"])]
    if_environment: Vec<String>,
    /// Only tools with this annotation: readOnlyHint, destructiveHint or openWorldHint, such as readOnlyHint=true.
    #[arg(long, value_name = "HINT=BOOL", value_parser = annotation)]
    if_annotation: Vec<(&'static str, bool)>,
    /// Only calls with a matching argument, as "[TOOLS] POINTER [every|any] [if-absent=match|no_match] [not] TEST
    /// VALUE". A call that lacks the field is refused, unless if-absent is given. May be repeated; all must hold.
    ///
    /// Examples: "/env equals staging", "/env in dev,test", "files__* /paths/* within /srv", "/amount range 0..500",
    /// "/url host example.com,*.example.com", "/force if-absent=no_match equals true", "/id prefix eu-", "/ids length ..10",
    /// "/branch not pattern main|release-.*". A pattern must match the whole text.
    #[arg(long, value_name = "CONDITION", value_parser = argument)]
    if_argument: Vec<m::ArgumentCondition>,
    /// Only tools with one of these labels: see `ctl flow label`. For denies and restrictions.
    #[arg(long, value_name = "LABELS", value_delimiter = ',', value_parser = LABELS)]
    if_label: Vec<String>,
    /// Only once the caller's key or login has read content with all of these labels. For denies and restrictions.
    #[arg(long, value_name = "LABELS", value_delimiter = ',', value_parser = SOURCES)]
    if_exposed_to: Vec<String>,
    /// Only if an agent that matches one of these patterns acts for the caller; '*' is any agent.
    #[arg(long, value_name = "PATTERNS", value_delimiter = ',')]
    if_agent: Vec<String>,
    /// Only if no agent that matches one of these patterns acts for the caller.
    #[arg(long, value_name = "PATTERNS", value_delimiter = ',')]
    if_not_agent: Vec<String>,
}

impl CallArgs {
    pub(crate) fn message(&self) -> Option<Box<m::CallConditions>> {
        let prefixes = self.if_argument.iter().filter(|one| one.within.is_none() && one.hosts.is_empty());
        for warning in prefixes.filter_map(|one| prefix_warning(&one.pointer, one.prefix.as_ref()?)) {
            eprintln!("warning: {warning}");
        }
        let hint =
            |name| self.if_annotation.iter().rfind(|(named, _)| *named == name).map(|(_, value)| *value);
        let [read_only, destructive, open_world] = HINTS.map(hint);
        let conditions = m::CallConditions {
            upstreams: self.if_upstream.clone(),
            servers: self.if_server.clone(),
            environments: self.if_environment.clone(),
            read_only,
            destructive,
            open_world,
            arguments: self.if_argument.clone(),
            labels: self.if_label.clone(),
            exposed_to: self.if_exposed_to.clone(),
            agents: self.if_agent.clone(),
            except_agents: self.if_not_agent.clone(),
        };
        (conditions != m::CallConditions::default()).then(|| Box::new(conditions))
    }
}

fn annotation(text: &str) -> Result<(&'static str, bool), String> {
    let (name, value) = text.split_once('=').unwrap_or((text, "true"));
    let name = HINTS.into_iter().find(|known| known.eq_ignore_ascii_case(name));
    let name = name.ok_or_else(|| format!("the annotations are {}", HINTS.join(", ")))?;
    Ok((name, value.parse().map_err(|_| format!("write {name}=true or {name}=false"))?))
}

fn argument(text: &str) -> Result<m::ArgumentCondition, String> {
    const FORM: &str = "write \"[TOOLS] POINTER [not] TEST VALUE\", as \"/path within /srv\"";
    fn word(text: &str) -> Result<(&str, &str), String> {
        text.trim_start().split_once(' ').ok_or_else(|| FORM.to_owned())
    }
    let (tools, rest) = if text.starts_with('/') {
        (None, text)
    } else {
        word(text).map(|(tools, rest)| (Some(tools), rest))?
    };
    let (pointer, rest) = word(rest).ok().filter(|(pointer, _)| pointer.starts_with('/')).ok_or(FORM)?;
    let (elements, rest) = match word(rest)? {
        (quantifier @ ("every" | "any"), rest) => (Some(quantifier.to_owned()), rest),
        _ => (None, rest),
    };
    let (if_absent, rest) = match word(rest)? {
        (option, rest) if let Some(result) = option.strip_prefix("if-absent=") => {
            (Some(result.to_owned()), rest)
        }
        _ => (None, rest),
    };
    let negated = rest.trim_start().strip_prefix("not ");
    let (test, value) = word(negated.unwrap_or(rest))?;
    let mut condition = m::ArgumentCondition {
        tools: tools.map(str::to_owned),
        pointer: pointer.to_owned(),
        not: negated.is_some(),
        elements,
        if_absent,
        ..Default::default()
    };
    let ends = || {
        let (from, to) = value.split_once("..").ok_or("write FROM..TO; one end may be omitted")?;
        Ok::<_, String>([from, to].map(|end| Some(end.trim().to_owned()).filter(|end| !end.is_empty())))
    };
    let length = |end: Option<String>| {
        end.map(|end| end.parse().map_err(|_| format!("{end:?} is not a valid length"))).transpose()
    };
    match test {
        "equals" => condition.equals = Some(value.to_owned()),
        "in" => condition.one_of = value.split(',').map(|one| one.trim().to_owned()).collect(),
        "prefix" => condition.prefix = Some(value.to_owned()),
        "within" => condition.within = Some(value.to_owned()),
        "host" | "hosts" => condition.hosts = value.split(',').map(|one| one.trim().to_owned()).collect(),
        "pattern" => condition.pattern = Some(value.to_owned()),
        "range" => [condition.min, condition.max] = ends()?,
        "length" => {
            let [from, to] = ends()?;
            (condition.length_min, condition.length_max) = (length(from)?, length(to)?);
        }
        _ => {
            return Err(format!(
                "{test:?} is not one of equals, in, prefix, within, host, range, length, pattern"
            ));
        }
    }
    Ok(condition)
}

fn argument_text(one: &m::ArgumentCondition) -> String {
    fn between<T: ToString>(name: &str, from: Option<T>, to: Option<T>) -> Option<String> {
        let end = |end: Option<T>| end.map(|end| end.to_string()).unwrap_or_default();
        (from.is_some() || to.is_some()).then(|| format!("{name} {}..{}", end(from), end(to)))
    }
    let tests = [
        one.equals.as_ref().map(|value| format!("equals {value}")),
        (!one.one_of.is_empty()).then(|| format!("in {}", one.one_of.join(","))),
        one.prefix.as_ref().map(|prefix| format!("prefix {prefix}")),
        one.within.as_ref().map(|directory| format!("within {directory}")),
        (!one.hosts.is_empty()).then(|| format!("host {}", one.hosts.join(","))),
        between("range", one.min.as_ref(), one.max.as_ref()),
        between("length", one.length_min, one.length_max),
        one.pattern.as_ref().map(|pattern| format!("pattern {pattern}")),
    ];
    let tools = one.tools.as_ref().map(|tools| format!("{tools} ")).unwrap_or_default();
    let tests = tests.into_iter().flatten().collect::<Vec<_>>().join(" and ");
    let if_absent = one.if_absent.as_ref().map(|result| format!("if-absent={result}"));
    let words = [one.elements.clone(), if_absent, one.not.then(|| "not".to_owned()), Some(tests)];
    format!("{tools}{} {}", one.pointer, words.into_iter().flatten().collect::<Vec<_>>().join(" "))
}

/// Returns a line for each condition, in the words of the options.
pub(crate) fn to_json(conditions: Option<&m::CallConditions>) -> Value {
    let Some(of) = conditions else { return json!([]) };
    let lists = [
        ("upstream", &of.upstreams),
        ("server", &of.servers),
        ("environment", &of.environments),
        ("label", &of.labels),
        ("exposed-to", &of.exposed_to),
        ("agent", &of.agents),
        ("not-agent", &of.except_agents),
    ];
    let lists = lists
        .into_iter()
        .filter(|(_, list)| !list.is_empty())
        .map(|(name, list)| format!("{name} {}", list.join(",")));
    let hints = HINTS.into_iter().zip([of.read_only, of.destructive, of.open_world]);
    let hints = hints.filter_map(|(name, value)| Some(format!("{name}={}", value?)));
    lists.chain(hints).chain(of.arguments.iter().map(argument_text)).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn conditions_are_printed_as_they_are_written() {
        for text in
            ["/a equals b c", "x__* /a/b not in c,d", "/n range -1.5..", "/s length 1..8", "/s pattern a|b"]
        {
            assert_eq!(argument_text(&argument(text).unwrap()), text);
        }
        for text in [
            "/paths/* every if-absent=match not within /srv/my files",
            "web__* /url host example.com,*.example.com",
            "/force if-absent=no_match equals true",
        ] {
            assert_eq!(argument_text(&argument(text).unwrap()), text);
        }
        for bad in ["", "/a", "/a equals", "path prefix /srv/", "/a like b", "/n range 5", "/s length a..b"] {
            assert!(argument(bad).is_err(), "{bad}");
        }
    }
}
