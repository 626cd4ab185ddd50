//! Walks the whole command tree, so that a new command cannot miss a convention.

use std::collections::BTreeSet;

use clap::{Arg, Command};

fn root() -> Command {
    let mut root = only1mcp_node::cli::command().disable_help_subcommand(true);
    root.build();
    root
}

/// Every command below `parent`, with its path, such as `ctl role list`.
fn walk(parent: &Command) -> Vec<(&str, &Command)> {
    let mut all = Vec::new();
    for command in parent.get_subcommands() {
        all.push((command.get_bin_name().unwrap().trim_start_matches("only1mcp "), command));
        all.extend(walk(command));
    }
    all
}

/// Finds an option by any of its spellings, without dashes.
fn flag<'a>(command: &'a Command, name: &str) -> Option<&'a Arg> {
    command.get_arguments().find(|arg| {
        arg.get_long() == Some(name)
            || arg.get_short().is_some_and(|short| name.chars().eq([short]))
            || arg.get_all_aliases().is_some_and(|aliases| aliases.contains(&name))
    })
}

#[test]
fn ctl_help_lists_each_command_once_under_a_heading() {
    let mut root = root();
    let ctl = root.find_subcommand_mut("ctl").unwrap();
    for help in [ctl.render_help().to_string(), ctl.render_long_help().to_string()] {
        let (commands, options) = help.split_once("\nOptions:\n").unwrap();
        assert!(options.contains("--endpoint") && options.contains("ONLY1MCP_TENANT"), "{options}");
        assert!(commands.lines().all(|line| line.len() <= 80), "clap does not wrap these lines:\n{commands}");
        let mut listed = Vec::new();
        for section in commands.split("\n\n").skip(2) {
            let (heading, rows) = section.split_once(":\n").unwrap();
            assert!(rows.lines().count() <= 15, "{heading} is too long");
            listed.extend(rows.lines().map(|row| row.split_whitespace().next().unwrap()));
        }
        let mut defined: Vec<_> = ctl.get_subcommands().map(Command::get_name).collect();
        listed.sort_unstable();
        defined.sort_unstable();
        assert_eq!(listed, defined);
    }
}

#[test]
fn everything_has_help_and_no_empty_default_is_shown() {
    for (path, command) in walk(&root()) {
        assert!(command.get_about().is_some(), "{path}");
        for arg in command.get_arguments() {
            let id = arg.get_id();
            assert!(arg.get_help().is_some(), "{path}: {id} has no help");
            let is_empty = arg.get_default_values().iter().any(|value| value.is_empty());
            assert!(!is_empty || arg.is_hide_default_value_set(), "{path}: {id} shows an empty default");
            assert_eq!(arg.get_long() == Some("output"), arg.get_short() == Some('o'), "{path}: {id}");
        }
    }
}

/// `released.txt` has the commands and options that the last release documents. Removing one needs an upgrade step in the
/// changelog.
#[test]
fn released_spellings_still_exist() {
    let root = root();
    for line in include_str!("released.txt").lines() {
        let mut command = &root;
        for word in line.split(' ') {
            if word.starts_with('-') {
                assert!(flag(command, word.trim_start_matches('-')).is_some(), "{word} of {line}");
            } else {
                command = command.find_subcommand(word).unwrap_or_else(|| panic!("{word} of {line}"));
            }
        }
    }
}

#[test]
fn every_kind_has_the_same_verbs() {
    for (path, group) in
        walk(&root()).into_iter().filter(|(_, group)| group.find_subcommand("list").is_some())
    {
        let expected: &[&str] = match path {
            // What these list is not a record that an administrator writes.
            "ctl"
            | "ctl approval"
            | "ctl backup"
            | "ctl compliance report"
            | "ctl flow"
            | "ctl group"
            | "ctl model"
            | "ctl runs"
            | "ctl secret"
            | "ctl statement" => continue,
            "ctl tenant" | "ctl compliance incident" => &["delete"],
            "ctl key" => &["edit"],
            "ctl price rate" => &["create", "edit"],
            _ => &[],
        };
        let verbs = ["create", "show", "edit", "delete"].into_iter();
        let missing: Vec<_> =
            verbs.filter(|verb| group.find_subcommand(verb).is_none_or(Command::is_hide_set)).collect();
        assert_eq!(missing, expected, "{path}");
        if let (Some(create), Some(_)) = (group.find_subcommand("create"), group.find_subcommand("set")) {
            let revision = &flag(create, "if-revision").unwrap().get_default_values()[0];
            assert_eq!(revision.to_str(), Some("0"), "{path} create would overwrite");
        }
    }
}

#[test]
fn no_alias_sounds_more_harmless_than_its_command() {
    for (path, command) in walk(&root()) {
        let allowed: &[&str] = match (path, command.get_name()) {
            ("ctl get", _) => &["list", "show"],
            // It was released as `add`.
            ("ctl compliance evidence set", _) => &["add", "put"],
            (_, "create" | "open") => &["add", "create"],
            (_, "refuse") => &["reject"],
            (_, "set") => &["put"],
            (_, "show") => &["get"],
            (_, "delete" | "revoke") => &["delete", "remove"],
            _ => &[],
        };
        assert!(command.get_all_aliases().all(|alias| allowed.contains(&alias)), "{path}");
    }
}

#[test]
fn every_time_range_has_the_same_flags() {
    const ALL: [&str; 5] = ["from", "since", "period", "to", "until"];
    for (path, command) in walk(&root()) {
        let is_location =
            |arg: &Arg| ["FILE", "PLACE"].iter().any(|name| arg.get_value_names().unwrap()[0].contains(name));
        let found: Vec<_> =
            ALL.into_iter().filter(|name| flag(command, name).is_some_and(|arg| !is_location(arg))).collect();
        let expected: &[&str] = match path {
            // A log index, a tier, a checkpoint, and a recurrence.
            "ctl cluster watch"
            | "ctl price create"
            | "ctl price set"
            | "ctl audit checkpoint"
            | "ctl audit verify"
            | "ctl schedule create" => continue,
            // Their RPCs take no end time.
            "ctl alert replay" | "ctl key revoke" | "ctl sink reconcile" => &ALL[..2],
            "ctl statement preview" => &["period"],
            "ctl traffic" => &ALL[..3],
            _ if found.is_empty() => continue,
            _ => &ALL,
        };
        assert_eq!(found, expected, "{path}");
    }
}

#[test]
fn default_tenant_reaches_no_destructive_or_cluster_wide_command() {
    let root = root();
    let (mut ignoring, mut refusing, mut using) = (BTreeSet::new(), BTreeSet::new(), BTreeSet::new());
    for (path, command) in walk(&root) {
        let Some(tenant) = flag(command, "tenant") else { continue };
        match tenant.get_help().unwrap().to_string() {
            help if help.ends_with("[env: ONLY1MCP_TENANT]") => using.insert(command.get_name()),
            help if help.ends_with("[required if ONLY1MCP_TENANT is set]") => {
                refusing.insert(command.get_name())
            }
            _ => ignoring.insert(path),
        };
    }
    assert!(using.is_disjoint(&refusing));
    assert_eq!(
        Vec::from_iter(ignoring),
        ["ctl cluster watch", "ctl import", "ctl tenant edit", "pki client"]
    );
    assert_eq!(
        Vec::from_iter(refusing).join(" "),
        "clear close correct delete disable erase force-close logout offboard reassign refund release reprice reset \
         restore revoke rotate sandbox tool-disable withdraw"
    );
}
