//! `commands.md`: the usage and summary of each command, from the clap tree.

use clap::builder::StyledStr;
use clap::{Command, CommandFactory as _};

use super::check_or_write;

/// Everything after this line is generated.
const MARKER: &str = "<!-- `cargo xtask docs` generates the rest of this page from the `--help` texts. -->\n";

#[test]
fn command_reference_is_current() {
    let mut roots = [only1::cli::Cli::command(), only1mcp_node::cli::command()];
    roots.iter_mut().for_each(Command::build);
    check_or_write("deploy/manual/reference/commands.md", |page| {
        let (introduction, _) = page.split_once(MARKER).expect("the page has lost its marker");
        let mut text = format!("{introduction}{MARKER}");
        roots.iter().for_each(|root| section(root, root.get_name(), &mut text));
        text
    });
}

/// Writes the commands directly below `group`, then a section for each nested group.
fn section(group: &Command, path: &str, text: &mut String) {
    let level = if path.contains(' ') { "###" } else { "##" };
    *text += &format!("\n{level} {path}\n\n");
    let visible = group.get_subcommands().filter(|sub| !sub.is_hide_set() && sub.get_name() != "help");
    let (groups, commands): (Vec<_>, Vec<_>) = visible.partition(|sub| sub.has_subcommands());
    for command in commands {
        *text += &format!("- `{}`: {}\n", usage(command), first_sentence(command.get_about()));
    }
    for nested in groups {
        let path = format!("{path} {}", nested.get_name());
        section(nested, path.trim_start_matches("only1mcp "), text);
    }
}

/// The command's name and required arguments, without its parents.
fn usage(command: &Command) -> String {
    let usage = command.clone().render_usage().to_string();
    let parents = command.get_bin_name().unwrap().split(' ').count() - 1;
    let words = usage.lines().next().unwrap().trim_start_matches("Usage:").split_whitespace();
    words.filter(|word| *word != "[OPTIONS]").skip(parents).collect::<Vec<_>>().join(" ")
}

fn first_sentence(help: Option<&StyledStr>) -> String {
    let text = help.map(ToString::to_string).unwrap_or_default().replace('\n', " ");
    format!("{}.", text.split(". ").next().unwrap().trim_end_matches('.'))
}
