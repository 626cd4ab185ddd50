//! The commands in ```console blocks, checked with the binary's command-line parser.

use clap::builder::ValueParser;
use clap::error::ErrorKind;

use super::page::{Block, Page};

/// The operators that end a shell command.
const ENDS: [&str; 8] = ["|", ";", "&&", "||", ">", ">>", "<", "&"];

/// The command-line parser, which accepts any text as a value, because pages shorten keys and ids.
fn program() -> clap::Command {
    fn any_value(command: clap::Command) -> clap::Command {
        let any = |arg: clap::Arg| {
            if arg.get_action().takes_values() { arg.value_parser(ValueParser::os_string()) } else { arg }
        };
        command.mut_args(any).mut_subcommands(any_value)
    }
    let mut root = only1mcp_node::cli::command();
    root.build();
    any_value(root)
}

/// The commands of a block, each with its line number. A trailing backslash continues the command.
pub fn commands(block: &Block) -> Vec<(usize, String)> {
    let mut found: Vec<(usize, String)> = Vec::new();
    let mut goes_on = false;
    for (line, text) in (block.line + 1..).zip(block.text.lines()) {
        let (part, more) = text.strip_suffix('\\').map_or((text, false), |part| (part, true));
        match part.strip_prefix("$ ") {
            Some(command) if !goes_on => found.push((line, command.to_owned())),
            _ if goes_on => found.last_mut().unwrap().1 += part,
            _ => continue,
        }
        goes_on = more;
    }
    found
}

/// The words of a shell line without quotes, up to a comment.
fn words(line: &str) -> Vec<String> {
    let (mut words, mut word, mut quote) = (Vec::new(), None::<String>, None);
    for c in line.chars() {
        match (quote, c) {
            (Some(open), _) if c == open => quote = None,
            (Some(_), _) => word.get_or_insert_default().push(c),
            (None, '\'' | '"') => {
                quote = Some(c);
                word.get_or_insert_default();
            }
            (None, ' ') => words.extend(word.take()),
            (None, '#') if word.is_none() => break,
            (None, _) => word.get_or_insert_default().push(c),
        }
    }
    words.extend(word);
    words
}

/// The arguments of each call of the binary in a shell line, beginning with its name.
pub fn calls(line: &str) -> Vec<Vec<String>> {
    let words = words(line);
    let parts = words.split(|word| ENDS.contains(&word.as_str()));
    let call = |part: &[String]| {
        // Skip the variables before the command.
        let name = part.iter().position(|word| !word.contains('='))?;
        let part = part.get(name..)?;
        match part.first()?.as_str() {
            "cargo" if part.get(1)? == "run" => {
                let own = part.iter().position(|word| word == "--")?;
                let is_other = part[..own].iter().any(|word| word == "-p");
                (!is_other).then(|| [&["only1mcp".to_owned()], &part[own + 1..]].concat())
            }
            name => (name.rsplit('/').next() == Some("only1mcp")).then(|| part.to_vec()),
        }
    };
    parts.filter_map(call).collect()
}

#[test]
fn every_documented_command_is_valid() {
    let mut program = program();
    let mut wrong = Vec::new();
    for page in Page::all() {
        for block in page.blocks.iter().filter(|block| block.kind == "console") {
            for (line, command) in commands(block) {
                for call in calls(&command) {
                    let Err(error) = program.try_get_matches_from_mut(&call) else { continue };
                    if !matches!(error.kind(), ErrorKind::DisplayHelp | ErrorKind::DisplayVersion) {
                        wrong.push(format!("{}:{line}: {}\n{error}", page.name, call.join(" ")));
                    }
                }
            }
        }
    }
    assert!(wrong.is_empty(), "{}", wrong.join("\n"));
}

#[test]
fn program_calls_are_found_in_shell_lines() {
    assert_eq!(calls("A=1 only1mcp ctl whoami | jq .id # who"), [["only1mcp", "ctl", "whoami"]]);
    assert_eq!(calls("cargo run --release -- dev --dir 'a b'"), [["only1mcp", "dev", "--dir", "a b"]]);
    assert!(calls("cargo xtask test && echo \"only1mcp x\"").is_empty());
    assert!(calls("cargo run -p only1mcp-chaos --bin fuzz -- --reproduce 7").is_empty());
    let wrong = ["only1mcp", "ctl", "whoami", "--nobody"];
    assert!(program().try_get_matches_from(wrong).is_err());
}
