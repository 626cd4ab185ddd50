//! Finds the agents that a command visibly starts: by itself, through a launcher such as `npx`, or in a shell script.

use std::io::Read as _;
use std::path::Path;
use std::process::Command;

use crate::connect::{Agent, on_path};

const SHELLS: [&str; 7] = ["sh", "bash", "dash", "zsh", "cmd", "powershell", "pwsh"];
/// Programs and words of the shell that run one of their arguments.
const LAUNCHERS: [&str; 11] =
    ["env", "exec", "nohup", "nice", "setsid", "time", "timeout", "node", "npx", "bunx", "pnpm"];
const SCRIPT_BYTES_MAX: u64 = 64 << 10;
const DEPTH_MAX: usize = 4;

pub(super) struct Launch {
    pub(super) agent: Agent,
    pub(super) arguments: Vec<String>,
}

pub(super) fn find(command: &Command) -> Vec<Launch> {
    let words = [command.get_program()].into_iter().chain(command.get_args());
    in_command(&words.map(|word| word.to_string_lossy().into_owned()).collect::<Vec<_>>(), 0)
}

fn in_command(words: &[String], depth: usize) -> Vec<Launch> {
    // Options, numbers and assignments belong to a launcher.
    let is_skipped = |word: &String| {
        word.eq_ignore_ascii_case("/c")
            || word.starts_with(|first: char| first == '-' || first.is_ascii_digit())
            || (!word.contains(' ') && (word.contains('=') || LAUNCHERS.contains(&stem(word).as_str())))
    };
    let start = words.iter().position(|word| !is_skipped(word)).filter(|_| depth <= DEPTH_MAX);
    let Some((program, arguments)) = start.and_then(|start| words.get(start..)?.split_first()) else {
        return Vec::new();
    };
    // The argument of `sh -c`, unless it is a file.
    let is_text = depth > 0 && program.contains(char::is_whitespace) && !Path::new(program).is_file();
    let name = if is_text { String::new() } else { stem(program) };
    let package = name.trim_end_matches("-cli").trim_end_matches("-ai");
    if let Some(agent) = Agent::ALL.into_iter().find(|agent| [agent.program(), agent.id()].contains(&package))
    {
        return vec![Launch { agent, arguments: arguments.to_vec() }];
    }
    if SHELLS.contains(&name.as_str()) {
        return in_command(arguments, depth + 1);
    }
    let script = if is_text { program.clone() } else { read_script(program).unwrap_or_default() };
    let lines = script.replace("\\\n", " ");
    let mut found = Vec::new();
    // An indented line may be a branch that is not taken.
    let certain = lines.lines().filter(|line| is_text || !line.starts_with([' ', '\t']));
    for line in certain.filter_map(|line| shlex::split(&line.replace(';', " ; "))) {
        let passed_on =
            |word: String| if ["$@", "$*", "%*"].contains(&&*word) { arguments.to_vec() } else { vec![word] };
        let line: Vec<String> = line.into_iter().flat_map(passed_on).collect();
        let commands = line.split(|word| [";", "&&", "||", "|", "&"].contains(&word.as_str()));
        found.extend(commands.flat_map(|words| in_command(words, depth + 1)));
    }
    found
}

/// Returns the name of a program or a package, without its directory, extension and version.
fn stem(word: &str) -> String {
    let name = word.rsplit(['/', '\\']).next().unwrap_or(word).to_lowercase();
    let name = name.split('@').next().unwrap_or_default();
    name.trim_end_matches(".exe").trim_end_matches(".cmd").to_owned()
}

fn read_script(program: &str) -> Option<String> {
    let file = Some(Path::new(program).to_owned())
        .filter(|file| file.is_file())
        .or_else(|| on_path(program).next())?;
    let mut text = String::new();
    std::fs::File::open(&file).ok()?.take(SCRIPT_BYTES_MAX).read_to_string(&mut text).ok()?;
    let has_shell = text.lines().next()?.split(['/', ' ']).any(|word| SHELLS.contains(&word));
    let is_script =
        file.extension().is_some_and(|end| ["sh", "cmd", "bat", "ps1"].iter().any(|one| end == *one));
    (has_shell || is_script).then_some(text)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn launched(line: &str) -> String {
        let found = in_command(&shlex::split(line).unwrap(), 0);
        found
            .iter()
            .map(|one| format!("{} {}", one.agent.id(), one.arguments.join(" ")))
            .collect::<Vec<_>>()
            .join("; ")
    }

    #[test]
    fn agents_are_found_behind_launchers_and_in_scripts() {
        let directory = tempfile::tempdir().unwrap();
        let script = directory.path().join("task");
        std::fs::write(&script, "#!/bin/sh\n# Not gemini.\nif false; then\n  gemini\nfi\ncd src && exec /opt/claude \\\n -p \"$@\"\n").unwrap();
        for (line, expected) in [
            ("/usr/bin/claude --bg 'ask gemini'", "claude-code --bg ask gemini"),
            ("'C:\\Program Files\\npm\\codex.CMD' exec", "codex exec"),
            ("env A=1 timeout 60 npx -y @google/gemini-cli@latest -p x", "gemini -p x"),
            ("bash -lc 'A=1 codex exec x; /opt/opencode run'", "codex exec x; opencode run"),
            ("cmd /c claude --bg", "claude-code --bg"),
            (&format!("'{}' --bg", script.display()), "claude-code -p --bg"),
            ("python agent.py --provider gemini", ""),
            ("sh -c 'echo claude'", ""),
            ("sh -c 'cat notes/codex.md'", ""),
            ("node gemini.js", ""),
            ("./code.sh", ""),
        ] {
            assert_eq!(launched(line), expected, "{line}");
        }
    }
}
