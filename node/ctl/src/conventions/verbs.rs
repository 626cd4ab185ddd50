//! Gives every kind of record the same verbs.

use clap::{Arg, Command, Subcommand as _};

use crate::records::Verb;

const PROVIDER_EXAMPLE: &str = "Example:
  only1mcp ctl provider create -f company.yaml
A file for OpenID Connect:
  providers:
    - id: company
      issuer: https://sso.example.com
      client_id: only1mcp
      client_secret: ${COMPANY_SECRET}
      address: https://mcp.example.com   # the gateway, as browsers reach it
      roles: {engineering: developer}    # group: role";

/// The verbs in the order of the help, with their aliases. An alias never sounds more harmless than its verb.
const VERBS: [(&str, Option<&str>); 6] = [
    ("create", Some("add")),
    ("set", Some("put")),
    ("list", None),
    ("show", Some("get")),
    ("edit", None),
    ("delete", Some("remove")),
];

/// Each group that manages a kind of record: its path, the kind, and the verbs that it takes from [`Verb`].
const GROUPS: [(&str, &str, &[&str]); 31] = [
    ("alert", "alert", &["create", "edit", "delete"]),
    ("budget", "budget", &["edit"]),
    ("budget override", "budget_override", &["show", "edit"]),
    ("compliance evidence", "evidence_document", &["show", "edit"]),
    ("compliance incident", "incident", &["edit"]),
    ("compliance review", "access_review", &["show", "edit", "delete"]),
    ("cost attribution", "attribution", &["show", "edit"]),
    ("dashboard", "dashboard", &["create", "edit", "delete"]),
    ("decoy", "decoy", &["create", "show", "edit", "delete"]),
    ("deny", "deny", &["show", "edit"]),
    ("flow label", "tool_label", &["show", "edit"]),
    ("grant", "grant", &["show", "edit"]),
    ("group", "group", &["edit"]),
    ("inspection", "inspection_rule", &["show", "edit"]),
    ("inspection exemption", "inspection_exemption", &["show", "edit", "delete"]),
    ("key", "api_key", &["show"]),
    ("model alias", "model_alias", &["show", "edit", "delete"]),
    ("model provider", "upstream", &["show", "edit"]),
    ("price", "price", &["edit"]),
    ("price discount", "discount", &["edit"]),
    ("price metering", "metering", &["edit"]),
    ("price rate", "exchange_rate", &[]),
    ("principal", "principal", &["edit"]),
    ("provider", "provider", &["create", "list", "show", "edit", "delete"]),
    ("restriction", "restriction", &["show", "edit"]),
    ("role", "role", &["edit"]),
    ("schedule", "schedule", &["edit", "delete"]),
    ("sink", "sink", &["create", "edit", "delete"]),
    ("tenant", "tenant", &["edit"]),
    ("upstream", "upstream", &["edit"]),
    ("webhook", "webhook", &["edit"]),
];

/// Adds the generic verbs and the aliases, if the command at `path` manages a kind of record.
pub(super) fn complete(path: &str, mut group: Command) -> Command {
    let Some((_, kind, generic)) = GROUPS.iter().find(|(known, ..)| *known == path) else { return group };
    let noun = match *kind {
        _ if path == "model provider" => path.to_owned(),
        "provider" => "identity provider".to_owned(),
        "deny" | "metering" => format!("{kind} rule"),
        _ => kind.replace("api_", "API ").replace('_', " "),
    };
    let all = Verb::augment_subcommands(Command::new("verbs"));
    for verb in all.get_subcommands().filter(|verb| generic.contains(&verb.get_name())) {
        let about = verb.get_about().map(ToString::to_string).unwrap_or_default();
        let mut verb = verb.clone().about(about.replace("record", &noun));
        if path == "provider" && verb.get_name() == "create" {
            verb = verb.after_help(PROVIDER_EXAMPLE);
        }
        group = group.subcommand(verb);
    }
    let aliases =
        VERBS.map(|(verb, alias)| (verb, alias.filter(|alias| group.find_subcommand(alias).is_none())));
    let mut last = VERBS.len();
    group.mut_subcommands(|command| {
        match aliases.into_iter().enumerate().find(|(_, (verb, _))| *verb == command.get_name()) {
            Some((position, (_, alias))) => command.display_order(position).visible_aliases(alias),
            None => {
                last += 1;
                command.display_order(last)
            }
        }
    })
}

/// Returns the kind of record, if the command at `path` is a generic verb.
pub(super) fn generic_kind(path: &str) -> Option<&'static str> {
    let (group, verb) = path.rsplit_once(' ')?;
    GROUPS
        .iter()
        .find(|(known, _, generic)| *known == group && generic.contains(&verb))
        .map(|(_, kind, _)| *kind)
}

/// Turns `set` into `create` by fixing `--if-revision` at 0, so that the server refuses to overwrite a record.
pub(crate) fn create_only(if_revision: Arg) -> Arg {
    let only_zero = |text: &str| match text {
        "0" => Ok(0_u64),
        _ => Err("a new record has no revision: use `set` to change an existing one"),
    };
    if_revision.default_value("0").value_parser(only_zero).hide(true)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn generic_verbs_suit_their_kinds() {
        for (group, kind, generic) in GROUPS {
            let kind = only1mcp_files::kind_named(kind).unwrap();
            assert!(kind.is_in_files() || generic == ["show"], "{group}");
            assert!(generic.iter().all(|verb| Verb::has_subcommand(verb)), "{group}");
        }
    }
}
