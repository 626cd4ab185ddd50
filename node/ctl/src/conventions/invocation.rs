//! The parsed command, with generic verbs and the default tenant resolved.

use clap::{ArgMatches, Error, FromArgMatches, Subcommand};

use super::default_tenant::DefaultTenant;
use super::{headings, tree, verbs};
use crate::args::Command;
use crate::records::Verb;

#[derive(Debug)]
pub(crate) struct Invocation {
    pub(crate) command: Command,
    /// `None` unless the command's tenant comes from the environment.
    pub(crate) default_tenant: Option<DefaultTenant>,
}

impl Subcommand for Invocation {
    fn augment_subcommands(ctl: clap::Command) -> clap::Command {
        headings::apply(tree::apply_to_ungrouped(Command::augment_subcommands(ctl)))
    }

    fn augment_subcommands_for_update(ctl: clap::Command) -> clap::Command {
        Self::augment_subcommands(ctl)
    }

    fn has_subcommand(name: &str) -> bool {
        Command::has_subcommand(name)
    }
}

impl FromArgMatches for Invocation {
    fn from_arg_matches(matches: &ArgMatches) -> Result<Self, Error> {
        let (mut path, mut group, mut leaf) = (String::new(), matches, matches);
        while let Some((name, child)) = leaf.subcommand() {
            (path, group, leaf) = (tree::path(&path, name), leaf, child);
        }
        let mut command = match verbs::generic_kind(&path) {
            Some(kind) => Command::Records(Verb::from_arg_matches(group)?.for_kind(kind)),
            None => Command::from_arg_matches(matches)?,
        };
        let mut default_tenant = DefaultTenant::used_by(&path, leaf);
        if default_tenant.is_some()
            && let Command::Records(records) = &mut command
            && let Some(tenant) = records.tenant_of_cluster_wide_kind()
        {
            tenant.clear();
            default_tenant = None;
        }
        Ok(Self { command, default_tenant })
    }

    fn update_from_arg_matches(&mut self, matches: &ArgMatches) -> Result<(), Error> {
        Self::from_arg_matches(matches).map(|parsed| *self = parsed)
    }
}
