//! Groups the commands of `ctl --help` under headings. clap supports only one heading for subcommands.

use clap::Command;

const HEADINGS: [(&str, &[&str]); 9] = [
    (
        "Everyday commands",
        &[
            "login",
            "whoami",
            "connect",
            "tools",
            "call",
            "upstream",
            "model",
            "group",
            "principal",
            "key",
            "approval",
            "budget",
            "cost",
            "audit",
        ],
    ),
    ("Logins and agents", &["logout", "token", "run", "runs"]),
    ("Configuration files", &["apply", "diff", "get", "edit", "delete", "export", "import", "schema"]),
    ("Access rules", &["role", "grant", "restriction", "deny", "break-glass", "decide", "policy"]),
    ("Protection", &["inspection", "flow", "decoy", "alert"]),
    ("Prices and reports", &["price", "statement", "traffic", "sql", "dashboard", "schedule"]),
    ("Connections to other systems", &["provider", "secret", "sink", "webhook"]),
    ("Compliance", &["recording", "compliance", "subject", "erasure"]),
    ("Operations", &["tenant", "cluster", "backup"]),
];

const CONVENTIONS: &str = "Conventions:
  Verbs   create, list, show, edit, delete. `create` never overwrites; `set` does.
  Time    --from and --to, or --period.
  Tenant  --tenant, else ONLY1MCP_TENANT, else your own. While the variable is
          set, destructive commands require --tenant.

Run `only1mcp ctl COMMAND --help` for details.";

pub(super) fn apply(ctl: Command) -> Command {
    let (header, literal) = (*ctl.get_styles().get_header(), *ctl.get_styles().get_literal());
    let mut template = String::from("{about-with-newline}\n{usage-heading} {usage}\n");
    for (heading, names) in HEADINGS {
        template += &format!("\n{header}{heading}:{header:#}\n");
        for name in names {
            let command = ctl.get_subcommands().find(|command| command.get_name() == *name);
            if let Some(about) = command.and_then(Command::get_about) {
                template += &format!("  {literal}{name:<11}{literal:#}  {}\n", about.ansi());
            }
        }
    }
    template += &format!("\n{header}Options:{header:#}\n{{options}}{{after-help}}");
    ctl.help_template(template).after_help(CONVENTIONS)
}
