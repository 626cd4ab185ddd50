//! Applies the conventions to the command tree. Only the branch that is invoked is built, which keeps startup fast.

use clap::{Arg, ArgMatches, Command, Error, FromArgMatches, Subcommand};

use super::{default_tenant, verbs};

/// A group directly below `ctl`, whose commands are defined on first use. To inspect them, call `Command::build` first.
#[derive(Debug)]
pub(crate) struct Lazy<T>(pub(crate) T);

impl<T: Subcommand> Subcommand for Lazy<T> {
    fn augment_subcommands(group: Command) -> Command {
        group.defer(|group| apply("", T::augment_subcommands(group)))
    }

    fn augment_subcommands_for_update(group: Command) -> Command {
        Self::augment_subcommands(group)
    }

    fn has_subcommand(name: &str) -> bool {
        T::has_subcommand(name)
    }
}

impl<T: FromArgMatches> FromArgMatches for Lazy<T> {
    fn from_arg_matches(matches: &ArgMatches) -> Result<Self, Error> {
        T::from_arg_matches(matches).map(Self)
    }

    fn update_from_arg_matches(&mut self, matches: &ArgMatches) -> Result<(), Error> {
        Self::from_arg_matches(matches).map(|parsed| *self = parsed)
    }
}

/// Covers the commands directly below `ctl` that are not groups.
pub(super) fn apply_to_ungrouped(ctl: Command) -> Command {
    ctl.mut_subcommands(|command| {
        if command.is_subcommand_required_set() {
            command
        } else {
            command.defer(|command| apply("", command))
        }
    })
}

/// Returns the path of a command below `ctl`, such as `price rate set`.
pub(super) fn path(parent: &str, name: &str) -> String {
    if parent.is_empty() { name.to_owned() } else { format!("{parent} {name}") }
}

fn apply(parent: &str, command: Command) -> Command {
    let path = path(parent, command.get_name());
    verbs::complete(&path, command)
        .mut_args(|arg| default_tenant::apply(&path, hide_empty_default(arg)))
        .mut_subcommands(|child| apply(&path, child))
}

fn hide_empty_default(arg: Arg) -> Arg {
    if matches!(arg.get_default_values(), [value] if value.is_empty()) {
        arg.hide_default_value(true)
    } else {
        arg
    }
}
