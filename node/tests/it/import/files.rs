//! What an import says and refuses, which needs no cluster.

use only1mcp_domain::limits;
use serde_json::{Value, json};

use super::{Desk, sample, text};
use crate::cluster::BINARY;

pub(super) fn left(records: &Value) -> Vec<&str> {
    let all = records["x-import"]["not_taken_over"].as_array().unwrap();
    all.iter().map(|one| one["field"].as_str().unwrap()).collect()
}

fn ids(records: &Value) -> Vec<&str> {
    records["upstreams"].as_array().unwrap().iter().map(|one| one["id"].as_str().unwrap()).collect()
}

fn servers(servers: Value) -> String {
    json!({"mcpServers": servers}).to_string()
}

#[test]
fn what_is_not_taken_over_is_named() {
    let desk = Desk::new();
    for (product, fields) in [
        ("claude", &["primaryApiKey", "mcpServers.socket", "projects./home/ada/shop.allowedTools"][..]),
        ("claude", &["mcpServers.bridged.args[5] (--allow-http)"]),
        ("cursor", &["mcpServers.cursor-web.autoApprove", "mcpServers.cursor-login.auth.CLIENT_SECRET"]),
        ("vscode", &["servers.vscode-boxed.sandboxEnabled", "servers.vscode-boxed.envFile"]),
        ("litellm", &["model_list[0].litellm_params.rpm"]),
        ("litellm", &["general_settings.master_key", "mcp_servers.lite_few.allowed_tools"]),
        // Without a tenant, a restriction would not bind everybody who gets the upstream.
        ("litellm", &["mcp_servers.lite_team.access_groups"]),
        ("agentgateway", &["binds[0].listeners[0].routes[1].policies.mcpAuthorization", "mcp.targets[1]"]),
        ("contextforge", &["entities.tools[0](weather)", "entities.servers[0](Help Desk).tool_ids.weather"]),
    ] {
        let records = desk.records(product, sample(product));
        let shown = desk.import(product, sample(product), &[]);
        for field in fields {
            assert!(left(&records).contains(field), "{product}: {field} is not in {:?}", left(&records));
            assert!(text(&shown.stdout).contains(field) && text(&shown.stderr).contains(field), "{field}");
        }
    }
}

#[test]
fn rules_from_afar_switch_servers_off() {
    let desk = Desk::new();
    let target = "{targets: [{name: a, stdio: {cmd: cat}}]}";
    let rule = "{authorization: {rules: ['false']}}";
    let lite = "mcp_servers: {a: {transport: stdio, command: cat}}";
    for (product, content, is_on) in [
        ("agentgateway", format!("mcp: {target}\ngateways: {{default: {{port: 1}}}}"), true),
        ("agentgateway", format!("mcp: {target}\ngateways: {{default: {rule}}}"), false),
        ("agentgateway", format!("mcp: {target}\npolicies: [{{policy: {rule}}}]"), false),
        ("agentgateway", format!("backends: [{{mcp: {target}}}]\nroutes: [{{policies: {rule}}}]"), false),
        (
            "agentgateway",
            format!("routes: [{{matches: [{{headers: [x]}}], backends: [{{mcp: {target}}}]}}]"),
            false,
        ),
        ("litellm", format!("{lite}\nguardrails: [{{litellm_params: {{mode: pre_call}}}}]"), true),
        ("litellm", format!("{lite}\nguardrails: [{{litellm_params: {{mode: pre_mcp_call}}}}]"), false),
        ("claude", servers(json!({"a": {"command": "cat", "tools": []}})), false),
        (
            "claude",
            servers(json!({"a": {"command": "mcp-remote", "args": ["http://h", "--ignore-tool", "d*"]}})),
            false,
        ),
    ] {
        assert_eq!(desk.records(product, &content)["upstreams"][0]["enabled"] != false, is_on, "{content}");
    }
}

#[test]
fn secrets_are_found_in_arguments_and_addresses() {
    let hidden = [
        "--token=hush",
        "PASSWORD=hush",
        "postgres://app:hush@db/shop",
        "Server=db;Password=hush",
        "Authorization: Bearer hush",
        r#"{"a":"hush"}"#,
        "hush0123456789abcdef",
        "sk-hush",
        "--dsn=${DSN:-hush}",
        "--db=mysql://app:hush@db",
        "-p",
        "hush",
    ];
    let plain = [
        "-y",
        "@modelcontextprotocol/server-filesystem@2025.1.14",
        "/srv/docs",
        "--port=80",
        "ghcr.io/a/b:1",
    ];
    let content = servers(json!({
        "a": {"command": "npx", "args": ([&plain[..], &hidden].concat()), "env": {"X": "hush", "Y": "${Y:-hush}"}},
        "b": {"url": "https://h.example/s/hush0123456789abcdef/mcp?a=hush&b=hush=", "description": "use sk-hush"},
    }));
    let records = Desk::new().records("claude", content);
    assert_eq!(
        records["upstreams"][0]["transport"]["stdio"]["args"].as_array().unwrap()[..plain.len()],
        plain
    );
    let address = "https://h.example/s/${MCP_B_ADDRESS}/mcp?a=${MCP_B_ADDRESS_2}&b=${MCP_B_ADDRESS_3}";
    assert_eq!(records["upstreams"][1]["transport"]["http"], address);
}

#[test]
fn names_become_distinct_ids_and_end_no_comment() {
    let long = "x".repeat(limits::SLUG_BYTES_MAX);
    let names = ["My DB", "my_db", "my-db", "日本語", "a\nroles: [{id: z}]", &long, &format!("{long}y")];
    let content = servers(names.iter().map(|name| ((*name).to_owned(), json!({"command": "cat"}))).collect());
    let desk = Desk::new();
    let cut = format!("{}-2", &long[2..]);
    assert_eq!(
        ids(&desk.records("claude", &content)),
        ["my-db-2", "my-db-3", "my-db", "server", "a-roles-id-z", &long, &cut]
    );
    assert!(!text(&desk.import("claude", &content, &[]).stdout).contains("\nroles"));
}

#[test]
fn a_server_that_cannot_be_applied_is_left_out_alone() {
    let args = |count, bytes| json!({"command": "cat", "args": vec!["-".repeat(bytes); count]});
    let content = servers(json!({
        "most": args(limits::UPSTREAM_ARGS_MAX, limits::ARGUMENT_BYTES_MAX),
        "many": args(limits::UPSTREAM_ARGS_MAX + 1, 1),
        "long": args(1, limits::ARGUMENT_BYTES_MAX + 1),
        "typed": {"command": "cat", "args": "hush"},
        "pipe": {"url": "unix:///run/hush.sock"},
        "twice": {"url": "http://h", "headers": {"A": "hush", "a": "hush"}},
        "ours": {"url": "http://h", "headers": {"A": "${ONLY1MCP_KEY}"}},
    }));
    let desk = Desk::new();
    let records = desk.records("claude", content);
    assert_eq!((ids(&records), left(&records).len()), (vec!["most"], 6));

    let too_many =
        (0..=limits::UPSTREAMS_PER_TENANT_MAX).map(|n| (format!("s{n}"), json!({"command": "cat"})));
    let records = desk.records("claude", servers(too_many.collect()));
    assert_eq!((ids(&records).len(), left(&records).len()), (limits::UPSTREAMS_PER_TENANT_MAX, 1));
}

#[test]
fn files_are_read_as_editors_save_them() {
    let desk = Desk::new();
    for product in ["vscode", "litellm"] {
        let windows = format!("\u{feff}{}", sample(product).replace('\n', "\r\n"));
        let wide: Vec<u8> = windows.encode_utf16().flat_map(u16::to_le_bytes).collect();
        let expected = desk.records(product, sample(product));
        assert_eq!((&desk.records(product, windows), &desk.records(product, wide)), (&expected, &expected));
    }
    let workspace = format!(r#"{{"folders": [], "settings": {{"mcp": {}}}}}"#, sample("vscode"));
    assert_eq!(
        desk.records("vscode", workspace)["upstreams"],
        desk.records("vscode", sample("vscode"))["upstreams"]
    );
}

#[test]
fn wrong_files_are_refused_with_their_place() {
    let desk = Desk::new();
    desk.write("taken", "mine");
    let (claude, deep) = (sample("claude"), "[".repeat(10_000));
    for (product, content, more, parts) in [
        ("cursor", "{\n/* a\nb */ \"a\": hush}", &[][..], ["line 3", "IMPORT_UNREADABLE"]),
        ("cursor", r#"{"mcpServers": {"a": {}, "a": {}}}"#, &[], ["twice", "IMPORT_UNREADABLE"]),
        ("cursor", &deep, &[], ["line 1", "IMPORT_UNREADABLE"]),
        ("litellm", "a: [hush\nb: 1", &[], ["line 2", "IMPORT_UNREADABLE"]),
        ("litellm", &claude, &[], ["mcpServers", "IMPORT_EMPTY"]),
        ("claude", &claude, &["--secrets", "taken"], ["exists", "IMPORT_SECRETS_UNWRITTEN"]),
    ] {
        let refusal = desk.refusal(product, content, more);
        assert!(parts.iter().all(|part| refusal.contains(part)), "{refusal}");
    }
    assert_eq!(desk.read("taken"), "mine");
}

#[test]
fn plugin_files_list_servers_at_the_top() {
    let desk = Desk::new();
    let plugin =
        json!({"desk": {"type": "http", "url": "https://desk.example/mcp"}, "notes": {"command": "cat"}});
    let records = desk.records("claude", plugin.to_string());
    assert_eq!(ids(&records), ["desk", "notes"]);
    assert_eq!(records["upstreams"], desk.records("claude", servers(plugin))["upstreams"]);

    let settings = json!({"statusLine": {"type": "command", "command": "date"}});
    assert!(desk.refusal("claude", settings.to_string(), &[]).contains("IMPORT_EMPTY"));
    let editor = json!({"mcp": {"servers": {"a": {"command": "cat"}}}, "formatter": {"command": "fmt"}});
    assert_eq!(ids(&desk.records("vscode", editor.to_string())), ["a"]);
}

#[test]
fn litellm_oauth_without_a_flow_is_imported_switched_off() {
    let desk = Desk::new();
    let client = "client_id: c, client_secret: hush, token_url: 'https://id.example/token'";
    for (fields, flow) in [("", "authorization_code"), (client, "client_credentials")] {
        let file = |flow: &str| {
            format!(
                "mcp_servers: {{wiki: {{url: 'https://wiki.example/mcp', auth_type: oauth2, {flow} {fields}}}}}"
            )
        };
        let assumed = desk.records("litellm", file(""));
        let stated = desk.records("litellm", file(&format!("oauth2_flow: {flow},")));
        assert_eq!(assumed["upstreams"][0]["enabled"], false);
        assert_ne!(stated["upstreams"][0]["enabled"], false);
        assert!(stated["upstreams"][0]["oauth"].is_object(), "{stated}");
        assert_eq!(assumed["upstreams"][0]["oauth"], stated["upstreams"][0]["oauth"]);
        assert!(assumed["x-import"].to_string().contains(&format!("{flow} is assumed: add oauth2_flow")));
    }
}

#[test]
fn yaml_aliases_are_bounded() {
    let desk = Desk::new();
    let file = |times: usize| {
        let (value, aliases) = ("z".repeat(1 << 16), vec!["*a"; times].join(", "));
        format!("a: &a {value}\nb: [{aliases}]\nmcp_servers: {{c: {{transport: stdio, command: cat}}}}")
    };
    assert_eq!(ids(&desk.records("litellm", file(10))), ["c"]);
    for product in ["litellm", "agentgateway"] {
        assert!(desk.refusal(product, file(1_100), &[]).contains("YAML_TOO_LARGE"), "{product}");
    }
    let refusal = desk.refusal("litellm", r#"{"a": "x&y=*" "b": 1}"#, &[]);
    assert!(refusal.contains("not valid YAML or JSON") && refusal.contains("line 1"), "{refusal}");
}

/// Runs its arguments on a terminal, answers each question, and prints what the terminal showed.
const TERMINAL: &str = r#"
import os, pty, signal, sys
pid, terminal = pty.fork()
if pid == 0:
    os.execv(sys.argv[1], sys.argv[1:])
signal.alarm(90)
shown, answers, asked = b"", [b"hush-typed\n", b"\n", b"\n"], 0
try:
    while more := os.read(terminal, 4096):
        shown += more
        if shown.count(b"Enter skips): ") > asked:
            os.write(terminal, answers[asked])
            asked += 1
except OSError:
    pass
sys.stdout.buffer.write(shown)
"#;

#[test]
fn a_terminal_is_asked_for_what_is_encrypted() {
    let desk = Desk::new();
    desk.write("export.json", sample("contextforge"));
    let import = [BINARY, "ctl", "import", "contextforge", "export.json", "--secrets", "forge.env"];
    let output = desk.command("python3").args(["-c", TERMINAL]).args(import).output().unwrap();
    let (shown, secrets) = (text(&output.stdout), desk.read("forge.env"));
    assert!(shown.contains("forge-web: the token") && shown.contains("fill in the 2"), "{shown}");
    assert!(!shown.contains("hush"), "{shown}");
    assert!(secrets.starts_with("export MCP_FORGE_WEB_AUTHORIZATION='hush-typed'\n"), "{secrets}");
    assert!(secrets.contains("\n# export MCP_FORGE_KEYED_HEADER_VALUE=''\n"), "{secrets}");
}
