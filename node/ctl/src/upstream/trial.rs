//! Tests a newly registered upstream, and formats the result as text or as structured output.

use std::io::IsTerminal as _;
use std::time::Duration;

use only1mcp_proto::admin as pb;
use serde_json::{Value, json};
use tokio::time::{Instant, interval};
use tonic::Request;

use crate::client::session::Session;
use crate::output::{line, printable};

/// The timeout when progress is shown interactively. The upstream's executable may have to be downloaded first.
const PATIENCE_AT_TERMINAL: Duration = Duration::from_secs(90);
/// The time limit for scripts, which see no progress and often have a time limit of a minute themselves.
const PATIENCE_OF_SCRIPT: Duration = Duration::from_secs(45);
/// The number of tools that the text names; the rest is only counted.
const NAMED_MAX: usize = 8;

/// The result of a trial. The upstream stays registered in any case.
pub(crate) enum Trial {
    Answered(pb::TryUpstreamResponse),
    /// The node could not be asked.
    Untried {
        why: String,
    },
}

pub(crate) async fn try_upstream(session: &Session, tenant: &str, id: &str) -> Trial {
    let shows = std::io::stderr().is_terminal();
    let patience = if shows { PATIENCE_AT_TERMINAL } else { PATIENCE_OF_SCRIPT };
    let mut request = Request::new(pb::TryUpstreamRequest {
        tenant: tenant.to_owned(),
        upstream: id.to_owned(),
        definition: None,
    });
    request.set_timeout(patience.max(session.timeout));
    let answer = session.call_once(request);
    tokio::pin!(answer);
    let (begun, mut seconds) = (Instant::now(), interval(Duration::from_secs(1)));
    let answer = loop {
        tokio::select! {
            answer = &mut answer => break answer,
            _ = seconds.tick(), if shows => eprint!("\rtrying {id} … {} s ", begun.elapsed().as_secs()),
        }
    };
    if shows {
        // Clears the line.
        eprint!("\r\u{1b}[K");
    }
    match answer {
        Ok(answer) => Trial::Answered(answer),
        Err(status) => Trial::Untried { why: status.message().to_owned() },
    }
}

impl Trial {
    pub(crate) fn record(&self) -> Value {
        match self {
            Self::Answered(answer) => json!({
                "works": answer.works,
                "tools": answer.works.then_some(answer.tools),
                "tool_names": answer.tool_names,
                "left_out": answer.left_out,
                "error": (!answer.works).then_some(&answer.error),
                "advice": (!answer.works).then_some(&answer.advice),
            }),
            Self::Untried { why } => json!({"works": null, "error": why}),
        }
    }

    pub(crate) fn print(&self) -> anyhow::Result<()> {
        line(&printable(&self.text()))
    }

    fn text(&self) -> String {
        let answer = match self {
            Self::Answered(answer) => answer,
            Self::Untried { why } => return format!("it was not tried: {why}"),
        };
        if !answer.works {
            return format!("it does not work yet: it {}\n  {}", answer.error, answer.advice);
        }
        let names: Vec<&str> = answer.tool_names.iter().take(NAMED_MAX).map(String::as_str).collect();
        let more = if names.len() < answer.tool_names.len() { ", …" } else { "" };
        let mut text = match answer.tools {
            0 => "it works, and has no tools".to_owned(),
            1 => format!("it works and has 1 tool: {}", names.join(", ")),
            count => format!("it works and has {count} tools: {}{more}", names.join(", ")),
        };
        for item in &answer.left_out {
            text.push_str(&format!("\n  not offered: {item}"));
        }
        text
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn works(count: usize) -> Trial {
        let tool_names: Vec<String> = (1..=count).map(|n| format!("t{n}")).collect();
        let tools = u32::try_from(count).unwrap();
        Trial::Answered(pb::TryUpstreamResponse { works: true, tools, tool_names, ..Default::default() })
    }

    #[test]
    fn tools_are_named_up_to_named_max() {
        assert_eq!(works(0).text(), "it works, and has no tools");
        assert_eq!(works(1).text(), "it works and has 1 tool: t1");
        assert!(works(NAMED_MAX).text().ends_with("t7, t8"));
        assert!(works(NAMED_MAX + 1).text().ends_with("t7, t8, …"));
    }

    #[test]
    fn failed_trial_prints_cause_and_advice() {
        let (error, advice) = ("cannot be reached (no connection)".to_owned(), "start it".to_owned());
        let failed = Trial::Answered(pb::TryUpstreamResponse { error, advice, ..Default::default() });
        assert_eq!(failed.text(), "it does not work yet: it cannot be reached (no connection)\n  start it");
        assert_eq!((&failed.record()["works"], &failed.record()["tools"]), (&json!(false), &Value::Null));
        let untried = Trial::Untried { why: "unknown method".to_owned() };
        assert_eq!(untried.text(), "it was not tried: unknown method");
    }
}
