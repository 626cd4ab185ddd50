//! Verbs, time flags and the default tenant, against a real node.

use serde_json::Value;

use super::{admin, text, typed};
use crate::cluster::Cluster;

/// An operator's shell, in which `ONLY1MCP_TENANT` is set.
struct Shell<'a> {
    cluster: &'a Cluster,
    tenant: &'a str,
    editor: &'a str,
}

impl Shell<'_> {
    /// Returns standard output as JSON, and standard error.
    async fn run(&self, line: &str, succeeds: bool) -> (Value, String) {
        let endpoint = admin(self.cluster, 1);
        let variables =
            [("ONLY1MCP_ENDPOINT", &*endpoint), ("ONLY1MCP_TENANT", self.tenant), ("VISUAL", self.editor)];
        let args: Vec<_> = line.split(' ').chain(["-o", "json"]).collect();
        let output = typed(self.cluster, &args, &variables).await;
        assert_eq!(output.status.success(), succeeds, "{line}: {}", text(&output.stderr));
        (serde_json::from_slice(&output.stdout).unwrap_or_default(), text(&output.stderr))
    }

    async fn ok(&self, line: &str) -> Value {
        self.run(line, true).await.0
    }

    async fn fails(&self, line: &str, expected: &str) {
        let (_, error) = self.run(line, false).await;
        assert!(error.contains(expected), "{line}: {error}");
    }

    fn file(&self, name: &str, content: &str) -> String {
        std::fs::write(self.cluster.path(name), content).unwrap();
        self.cluster.path(name).display().to_string()
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn extended_conventions_hold_on_a_cluster() {
    let cluster = Cluster::start_at(19_200, &["--nodes", "1"], &[]).await;
    let shell = Shell { cluster: &cluster, tenant: "acme", editor: "true" };
    Box::pin(verbs(&shell)).await;
    Box::pin(groups_in_files(&shell)).await;
    Box::pin(default_tenant(&shell)).await;
    Box::pin(unintended_records(&shell)).await;
    Box::pin(time_flags(&shell)).await;
}

async fn verbs(shell: &Shell<'_>) {
    let decoy = shell.file("decoy.yaml", "decoys: [{id: x, tool: demo__salaries, description: Salaries.}]");
    let alert = shell.file("alert.yaml", "alerts: [{id: x, watch: decoy}]");
    shell.fails(&format!("sink create -f {decoy}"), "only new sinks").await;
    let (decoy, alert) = (format!("-f {decoy}"), format!("-f {alert}"));
    for (group, args) in [
        ("role", "x --permission ServerView"),
        ("group", "x"),
        ("deny", "x --tools a__* --everyone"),
        ("restriction", "x --tools a__*"),
        ("inspection", "x --action refuse --pattern a"),
        ("flow label", "x --tools a__* --labels private"),
        ("budget", "x --amount 1calls --per-period day"),
        ("price", "x --tools a__* --line call=1"),
        ("price discount", "x --commitment 0.9"),
        ("schedule", "x --report statements --frequency monthly"),
        ("compliance review", "x --reviewer admin"),
        ("decoy", decoy.as_str()),
        ("alert", alert.as_str()),
    ] {
        shell.ok(&format!("{group} create {args}")).await;
        shell.fails(&format!("{group} add {args}"), "already exists").await;
        for verb in ["list", "show x", "edit x"] {
            shell.ok(&format!("{group} {verb}")).await;
        }
        shell.fails(&format!("{group} remove x"), "pass --tenant acme").await;
        shell.ok(&format!("{group} delete x --tenant acme")).await;
        // The past usage of a deleted budget can still be shown.
        shell.run(&format!("{group} get x"), group == "budget").await;
    }
    shell.fails("role create x --if-revision 5", "use `set`").await;
    shell.fails("tenant delete acme", "ctl tenant close acme").await;
    shell.ok("approval reject --help").await;
    shell.ok("approval get --help").await;
    assert!(shell.run("export --kind role", true).await.1.contains("always prints YAML"));
    assert_eq!(shell.ok("get alert-instances").await, shell.ok("get matters").await);
}

async fn groups_in_files(shell: &Shell<'_>) {
    shell.ok("group create Crew --no-provider --allow demo__echo --add-member viewer").await;
    shell.ok("group update crew --rename Staff").await;
    let endpoint = admin(shell.cluster, 1);
    let args = ["export", "--tenant", "acme", "--kind", "group", "--kind", "role", "--kind", "grant"];
    let exported = text(&typed(shell.cluster, &args, &[("ONLY1MCP_ENDPOINT", &*endpoint)]).await.stdout);
    assert_eq!(
        exported.matches("group-crew").count(),
        1,
        "the role and its grant are part of the group: {exported}"
    );
    let before = shell.ok("group show Staff").await["record"].clone();
    assert_eq!((&before["tools"][0], &before["members"][0]), (&"demo__echo".into(), &"viewer".into()));

    shell.ok("group delete Staff --tenant acme").await;
    shell.fails("role show group-crew", "group-crew").await;
    shell.ok(&format!("apply --yes -f {}", shell.file("groups.yaml", &exported))).await;
    assert_eq!(shell.ok("group show crew").await["record"], before);
    shell.ok("group delete crew --tenant acme").await;
}

async fn default_tenant(shell: &Shell<'_>) {
    let blank = Shell { tenant: " ", ..*shell };
    assert!(shell.run("role put y", true).await.1.contains("using tenant acme"));
    assert_eq!(shell.run("role put y --tenant system", true).await.1, "");
    assert_eq!(shell.ok("get role y").await["tenant"], "acme");
    assert_eq!(shell.ok("get role y --tenant system").await["tenant"], "system");
    assert_eq!(blank.ok("get role y").await["tenant"], "system");

    shell.ok("price rate set EUR 1.1").await;
    for line in ["get tenants", "get exchange-rates", "tenant show", "audit query --all-tenants --to-index 5"]
    {
        assert_eq!(shell.ok(line).await, blank.ok(line).await, "{line}");
    }
    for line in ["delete role y", "apply -f none --source s --prune", "subject erase viewer"] {
        shell.fails(line, "pass --tenant acme").await;
    }
    let invalid = Shell { tenant: "*", ..*shell };
    invalid.fails("audit query", "not a valid tenant id").await;
    invalid.ok("audit query --tenant acme").await;
}

async fn unintended_records(shell: &Shell<'_>) {
    shell.ok("role create first --permission ServerView").await;
    shell.ok("role create second").await;
    shell.ok("role create first --tenant system").await;
    shell.fails("role create first", "error: the record already exists").await;
    for editor in ["sed -i s/first/second/", "sed -i s/acme/system/"] {
        Shell { editor, ..*shell }.fails("role edit first", "would overwrite another record").await;
    }
    Shell { editor: "sed -i s/ServerView/GlobalRead/", ..*shell }.ok("role edit first").await;

    let role = shell.file("role.yaml", "{tenant: system, roles: [{id: first}]}");
    let (_, notes) = shell.run(&format!("apply -f {role}"), true).await;
    assert!(notes.contains("(system) takes precedence over acme") && !notes.contains("using"), "{notes}");
    shell.fails(&format!("sink create -f {role}"), "only new sinks").await;
    let alert = shell.file("alert.yaml", "{tenant: system, alerts: [{id: x, watch: decoy}]}");
    shell.fails(&format!("alert create -f {alert} --tenant acme"), "names tenant system, not acme").await;

    shell.fails("role delete first --tenant=", "pass --tenant acme").await;
    Shell { tenant: "", ..*shell }.ok("role delete first --tenant=").await;
}

async fn time_flags(shell: &Shell<'_>) {
    for (flags, has_events) in [
        ("--period 1d", true),
        ("--since 1d", true),
        ("--from yesterday", true),
        ("--to yesterday", false),
        ("--period 2020", false),
        ("--until 1d", false),
    ] {
        let events = shell.ok(&format!("audit query {flags}")).await;
        assert_eq!(events.get(0).is_some(), has_events, "{flags}");
    }
    for command in [
        "audit story --principal admin",
        "inspection findings",
        "policy observed",
        "compliance undeclared",
        "compliance incident investigate",
        "cost report --by tool",
        "cost export",
    ] {
        shell.ok(&format!("{command} --period last-quarter..=today")).await;
        shell.ok(&format!("{command} --from 2d --to 1d")).await;
        shell.fails(&format!("{command} --period today --to 1d"), "cannot be used with").await;
    }
    shell.ok("statement preview --period this-month").await;
    shell.ok("traffic --period 7d").await;
    shell.fails("traffic --period today", "for '--period").await;
    shell.fails("traffic --from 36h", "whole days").await;
    shell.fails("compliance export --framework soc2 --from 2026-04-02 --to 2026-04-01", "before --to").await;
}
