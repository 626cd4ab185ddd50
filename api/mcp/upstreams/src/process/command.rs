//! Starts the process of a stdio upstream, and explains why it cannot be started.

use std::ffi::{OsStr, OsString};
use std::path::Path;
use std::process::Stdio;
use std::sync::Arc;

use only1mcp_domain::model::{Transport, Upstream};
use only1mcp_sandbox::ChildStatus;
use tokio::process::{Child, Command};

use crate::error::UpstreamError;
use crate::ports::Confinement;

/// The variables that a process gets from the node's environment. It gets no others, because they may hold secrets.
const ENVIRONMENT: [&str; 6] = ["PATH", "HOME", "LANG", "TMPDIR", "TZ", "USER"];
/// The longest executable name that an error shows in full.
const NAME_CHARS_MAX: usize = 128;

/// Starts the upstream's process.
/// Errors: there is no such executable, or it cannot be started.
pub(super) fn start(
    upstream: &Upstream,
    confined: Option<&Confinement>,
) -> Result<(Child, Option<Arc<ChildStatus>>), UpstreamError> {
    let Transport::Stdio { command: program, args, env } = &upstream.transport else {
        return Err(UpstreamError::Connect { why: "it is not a stdio upstream" });
    };
    let path = env.get("PATH").map(OsString::from).or_else(|| std::env::var_os("PATH"));
    if !program_exists(program, path.as_deref()) {
        return Err(UpstreamError::Program { why: missing_program_text(program), stderr: None });
    }
    let mut child = match confined {
        None => Command::new(program),
        Some(confined) => {
            let mut child = Command::new(&confined.program);
            child.args(&confined.args).arg("--").arg(program);
            child
        }
    };
    child.args(args).env_clear();
    child.envs(ENVIRONMENT.iter().filter_map(|name| Some((name, std::env::var_os(name)?))));
    // Programs disagree on whether `https_proxy` or `HTTPS_PROXY` wins, so the upstream's replaces both.
    let is_replaced = |name: &str| {
        name.to_ascii_lowercase().ends_with("_proxy") && env.keys().any(|own| own.eq_ignore_ascii_case(name))
    };
    let of_node = confined.into_iter().flat_map(|confined| confined.variables.clone());
    child.envs(of_node.filter(|(name, _)| !is_replaced(name)));
    for (name, value) in env {
        // Neither the loader's variables nor test settings may affect the process that sets up the sandbox.
        let is_deferred = name.starts_with("LD_") || name.starts_with("ONLY1MCP_TEST_");
        let prefix = if confined.is_some() && is_deferred { Confinement::DEFERRED_PREFIX } else { "" };
        child.env(format!("{prefix}{name}"), value);
    }
    child.stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::piped());
    // Its own process group, so that processes that it starts end with it.
    child.process_group(0);
    let started = match confined {
        None => child.spawn().map(|child| (child, None)),
        Some(confined) => {
            let name = format!("upstream {}/{}", upstream.tenant, upstream.id);
            confined.children.start(name, &mut child).map(|(child, status)| (child, Some(status)))
        }
    };
    started.map_err(|error| {
        tracing::warn!(upstream = %upstream.id, %error, "cannot start an upstream's process");
        let why = match error.kind() {
            std::io::ErrorKind::OutOfMemory => {
                "NODE_MEMORY_LOW: the node has too little free memory for another process; try again later"
                    .to_owned()
            }
            kind => format!("its program {} cannot be started: {kind}", quoted(program)),
        };
        UpstreamError::Program { why, stderr: None }
    })
}

/// Returns the upstream with the node's secrets among its variables, so that they are redacted like its own.
pub(super) fn with_node_secrets(upstream: &Upstream, confined: Option<&Confinement>) -> Upstream {
    let mut upstream = upstream.clone();
    if let (Transport::Stdio { env, .. }, Some(confined)) = (&mut upstream.transport, confined) {
        env.extend(confined.secrets.iter().map(|secret| (secret.clone(), secret.clone())));
    }
    upstream
}

/// Whether the executable exists. Checked here, because a confined process is started by a wrapper, which always
/// exists.
fn program_exists(program: &str, path: Option<&OsStr>) -> bool {
    if program.contains('/') {
        return Path::new(program).exists();
    }
    // Without `PATH` the system uses its default.
    path.is_none_or(|path| std::env::split_paths(path).any(|directory| directory.join(program).is_file()))
}

fn missing_program_text(program: &str) -> String {
    match program.split_whitespace().next() {
        // The words after the first may be secret, as arguments are.
        Some(first) if first.len() < program.trim().len() => format!(
            "its command is one quoted word that begins with {}: there is no program with that whole name. Give {} as \
             the command and each argument separately",
            quoted(first),
            quoted(first)
        ),
        Some(_) | None => format!("there is no program {} on this node", quoted(program)),
    }
}

fn quoted(program: &str) -> String {
    format!("{:?}", program.chars().take(NAME_CHARS_MAX).collect::<String>())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::fixtures::upstream;

    #[test]
    fn programs_are_found_by_path_or_name() {
        assert!(program_exists("/bin/sh", None) && program_exists("sh", Some(OsStr::new("/no/such:/bin"))));
        assert!(program_exists("sh", None));
        assert!(!program_exists("/no/such", None) && !program_exists("sh", Some(OsStr::new("/no/such"))));
    }

    #[tokio::test]
    async fn loader_variables_do_not_reach_the_confining_process() {
        let env = [("LD_LIBRARY_PATH", "/srv/lib"), ("TOKEN", "kept")]
            .map(|(name, value)| (name.to_owned(), value.to_owned()));
        let transport = Transport::Stdio { command: "/bin/sh".into(), args: Vec::new(), env: env.into() };
        let script = "echo \"$LD_LIBRARY_PATH,$ONLY1MCP_DEFERRED_LD_LIBRARY_PATH,$TOKEN\"";
        let confined = Confinement {
            program: "/bin/sh".into(),
            args: vec!["-c".into(), script.into()],
            ..Confinement::default()
        };
        let (child, _) = start(&upstream(transport), Some(&confined)).unwrap();
        assert_eq!(child.wait_with_output().await.unwrap().stdout, b",/srv/lib,kept\n");
    }

    #[test]
    fn errors_omit_arguments_in_a_quoted_command() {
        let why = missing_program_text("npx -y foo --token=hush");
        assert!(why.contains("\"npx\"") && why.contains("one quoted word") && !why.contains("hush"), "{why}");
        assert_eq!(missing_program_text("npx"), "there is no program \"npx\" on this node");
    }
}
