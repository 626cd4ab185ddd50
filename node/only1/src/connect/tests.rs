//! Edits files as people save them, and maps models as tenants have them.

use std::fs;
use std::path::PathBuf;

use serde_json::{Value, json};
use tempfile::TempDir;

use super::journal::Journal;
use super::{Agent, Model, ModelClient, Setup, read_settings};

/// `NAME` or `ALIAS=TARGET`. The provider `a` serves Anthropic's API, `local` all, and the others OpenAI's.
fn models(list: &str) -> Vec<Model> {
    let model = |word: &str| {
        let (name, target) = word.split_once('=').map_or((word, None), |(name, target)| (name, Some(target)));
        let apis: &[&str] = match target.unwrap_or(name).split("__").next() {
            Some("a") => &["messages"],
            Some("local") => &["chat", "responses", "messages"],
            _ => &["chat", "responses"],
        };
        json!({"name": name, "targets": Vec::from_iter(target), "apis": apis, "contextTokensMax": "8192"})
    };
    Model::all_of(&json!({"models": Vec::from_iter(list.split(' ').map(model))}))
}

const ALL: &str = "smart=a__claude-opus-4-5 coder=o__gpt-5 a__claude-opus-4-5 a__claude-opus-4-10 a__claude-opus-4-20250514 \
    a__claude-sonnet-4-5 a__claude-3-5-haiku a__claude-haiku-4-5-20251001 local__qwen o__gpt-4o o__gpt-5-2025-08-07 o__gpt-5 \
    o__gpt-5.5-pro o__gpt-5.5 o__gpt-6-mini o__gpt-image-7 o__text-embedding-3 o__gpt-4 z__gpt-4";

fn setup(list: &str) -> Setup {
    let (address, program) = ("https://g/t/acme".to_owned(), vec!["/my bin/only1".to_owned()]);
    Setup { address, program, models: models(list), ..Setup::default() }
}

struct File {
    home: TempDir,
    path: PathBuf,
}

impl File {
    fn new(name: &str, text: Option<&str>) -> Self {
        let home = tempfile::tempdir().unwrap();
        let path = home.path().join(name);
        text.map(|text| fs::write(&path, text)).transpose().unwrap();
        Self { home, path }
    }

    /// Returns the description of the change. `None` undoes.
    fn apply(&self, patch: Option<&Value>) -> anyhow::Result<Vec<String>> {
        let mut journal = Journal::open(&self.home.path().join("own"))?;
        let patches = Vec::from_iter(patch.map(|patch| (self.path.clone(), patch.clone())));
        let changes = journal.plan(Agent::Codex, &patches)?;
        changes.iter().try_for_each(|change| journal.apply(change))?;
        Ok(changes.into_iter().flat_map(|change| change.lines).collect())
    }

    fn text(&self) -> String {
        fs::read_to_string(&self.path).unwrap()
    }
}

const JSON: &str = "// Mine\n{\n\t\"z\": 1.50, // why\n\t\"env\": {\n\t\t\"ANTHROPIC_API_KEY\": \"hush\",\n\t\t\"OTHER\": \"hush\",\n\t},\n}\n";
const TOML: &str = "# Mine\nmodel_provider = 'own' # why\nz = 1.50\n\n[mcp_servers.only1mcp]\nhttp_headers = { Authorization = \"hush\" }\n\n[[hooks]]\nrun = \"hush\"\n";

fn patch_for(name: &str) -> Value {
    let setup = setup(ALL);
    if name.ends_with("json") {
        return setup.models(Agent::ClaudeCode, &Value::Null).unwrap();
    }
    let patches =
        vec![((), setup.tools(Agent::Codex)), ((), setup.models(Agent::Codex, &Value::Null).unwrap())];
    super::command::by_file(patches).remove(0).1
}

#[test]
fn a_change_keeps_the_rest_shows_no_secret_and_is_undone_exactly() {
    for (name, plain) in [("a.json", JSON), ("a.toml", TOML)] {
        let windows = format!("\u{feff}{}", plain.replace('\n', "\r\n"));
        for text in [plain, &windows, plain.trim_end()] {
            let (file, patch) = (File::new(name, Some(text)), patch_for(name));
            let lines = file.apply(Some(&patch)).unwrap().join("\n");
            assert!(lines.contains("= (your value)") && !lines.contains("hush"), "{lines}");
            let written = file.text();
            assert!(written.starts_with(text.split("Mine").next().unwrap()), "{written}");
            assert!(
                ["1.50", "why", "https://g/t/acme"].iter().all(|kept| written.contains(kept)),
                "{written}"
            );
            assert_eq!(written.matches("hush").count(), 1, "{written}");
            assert_eq!(written.matches('\n').count() == written.matches("\r\n").count(), text == windows);

            assert_eq!((file.apply(Some(&patch)).unwrap(), file.text()), (Vec::new(), written));
            assert!(!file.apply(None).unwrap().join("\n").contains("hush"));
            assert_eq!(file.text(), text);
            assert!(!file.home.path().join("own/connect.json").exists());
        }
    }
}

#[test]
fn undo_keeps_later_edits_also_across_another_connect() {
    for connects_again in [false, true] {
        let (file, patch) =
            (File::new("a.toml", Some("model = \"o3\"\nweb_search = \"live\"\n")), patch_for("toml"));
        file.apply(Some(&patch)).unwrap();
        let edited = file.text().replace("o/gpt-5.5", "mine");
        let added =
            "[mcp_servers.only1mcp.tools.x]\napproval_mode = \"approve\"\n[mcp_servers.own]\nurl = \"u\"\n";
        fs::write(&file.path, format!("{edited}{added}")).unwrap();
        if connects_again {
            file.apply(Some(&patch)).unwrap();
            assert!(file.text().contains(added));
        }
        file.apply(None).unwrap();
        let expected = json!({"model": "mine", "web_search": "live", "mcp_servers": {"own": {"url": "u"}}});
        assert_eq!(read_settings(&file.path).unwrap(), expected);
    }
}

#[test]
fn settings_that_are_no_longer_needed_are_undone() {
    let file = File::new("a.json", Some(r#"{"model": "own"}"#));
    file.apply(Some(
        &json!({"model": "a", "provider": {"only1mcp": {"models": {"a": {"id": 1}, "b": {"id": 2}}}}}),
    ))
    .unwrap();
    file.apply(Some(&json!({"provider": {"only1mcp": {"models": {"b": {"id": 2}}}}}))).unwrap();
    let expected = json!({"model": "own", "provider": {"only1mcp": {"models": {"b": {"id": 2}}}}});
    assert_eq!(read_settings(&file.path).unwrap(), expected);
}

#[test]
fn a_missing_or_empty_file_is_so_again_after_undo() {
    for (name, patch) in [
        ("a.json", patch_for("json")),
        ("a.toml", patch_for("toml")),
        (".env", json!({"A": "b"})),
        ("a.js", json!("c")),
    ] {
        for text in [None, Some(""), Some("\n")] {
            let file = File::new(name, text);
            assert!(!file.apply(Some(&patch)).unwrap().is_empty());
            file.apply(None).unwrap();
            assert_eq!(fs::read_to_string(&file.path).ok().as_deref(), text, "{name}");
        }
    }
}

#[test]
fn a_file_that_is_not_understood_is_left_alone() {
    for (name, text, why) in [
        ("a.json", "{\n\"key\": hush\n}", "not valid JSON at line 2"),
        ("a.json", "[]", "not a JSON object"),
        ("a.json", r#"{"env": "hush"}"#, "cannot set env."),
        ("a.json", r#"{"env": {}, "env": {}}"#, "cannot set env."),
        ("a.toml", "a = 1\nkey = hush\n", "not valid TOML at line 2"),
        ("a.toml", "mcp_servers = 1", "cannot set mcp_servers."),
    ] {
        let file = File::new(name, Some(text));
        let error = format!("{:#}", file.apply(Some(&patch_for(name))).unwrap_err());
        assert!(error.contains(why) && !error.contains("hush"), "{error}");
        assert_eq!(file.text(), text);
    }
}

#[test]
fn inline_and_dotted_tables_are_extended() {
    for text in ["mcp_servers = { own = { url = \"u\" } }\n", "mcp_servers.own.url = \"u\"\n"] {
        let file = File::new("a.toml", Some(text));
        file.apply(Some(&patch_for("toml"))).unwrap();
        let servers = &read_settings(&file.path).unwrap()["mcp_servers"];
        assert_eq!([&servers["own"]["url"], &servers["only1mcp"]["url"]], ["u", "https://g/t/acme/mcp"]);
    }
}

#[cfg(unix)]
#[test]
fn links_and_permissions_stay() {
    use std::os::unix::fs::{PermissionsExt as _, symlink};
    let file = File::new("a.json", None);
    let (target, mode) = (file.home.path().join("dotfile"), fs::Permissions::from_mode);
    fs::write(&target, "{}").unwrap();
    symlink("dotfile", &file.path).unwrap();
    fs::set_permissions(&target, mode(0o444)).unwrap();
    assert!(file.apply(Some(&json!({"a": 1}))).unwrap_err().to_string().contains("read-only"));
    fs::set_permissions(&target, mode(0o640)).unwrap();
    file.apply(Some(&json!({"a": 1}))).unwrap();
    assert!(file.path.is_symlink() && file.text().contains("\"a\": 1"));
    let mode_of = |path: PathBuf| path.metadata().unwrap().permissions().mode() & 0o777;
    assert_eq!([mode_of(target), mode_of(file.home.path().join("own/connect.json"))], [0o640, 0o600]);
}

#[test]
fn the_token_command_survives_spaces_in_each_shell() {
    let helper =
        |setup: Setup| setup.tools(Agent::ClaudeCode)["mcpServers"]["only1mcp"]["headersHelper"].clone();
    assert_eq!(helper(setup(ALL)), "'/my bin/only1' token --url https://g/t/acme --headers");
    let windows =
        Setup { program: vec![r"C:\My Bin\only1.exe".to_owned()], is_for_windows: true, ..setup(ALL) };
    assert_eq!(helper(windows), r#""C:/My Bin/only1.exe" token --url "https://g/t/acme" --headers"#);
}

#[test]
fn every_family_of_claude_code_has_a_model_that_the_person_may_use() {
    let (sonnet, haiku, smart) = ("claude-sonnet-4-5", "claude-haiku-4-5-20251001", "claude-opus-4-5@smart");
    for (list, own, model, families) in [
        (ALL, None, None, ["claude-opus-4-10", sonnet, haiku]),
        (ALL, Some("opus[1m]"), Some("opus[1m]"), ["claude-opus-4-10", sonnet, haiku]),
        (ALL, Some("claude-haiku-4-5"), Some("claude-haiku-4-5"), ["claude-opus-4-10", sonnet, haiku]),
        (ALL, Some("smart"), Some(smart), [smart, sonnet, haiku]),
        (ALL, Some(smart), Some(smart), [smart, sonnet, haiku]),
        (ALL, Some("qwen"), Some("qwen"), ["qwen"; 3]),
        ("a__claude-sonnet-4-5", None, Some("sonnet"), [sonnet; 3]),
        ("a__claude-sonnet-4-5", Some("opus"), Some("sonnet"), [sonnet; 3]),
        ("sonnet=a__claude-sonnet-5 a__claude-sonnet-5", None, Some("sonnet"), ["claude-sonnet-5@sonnet"; 3]),
    ] {
        let settings = setup(list).models(Agent::ClaudeCode, &json!({"model": own})).unwrap();
        let mapped = ["OPUS", "SONNET", "HAIKU"]
            .map(|one| settings["env"][format!("ANTHROPIC_DEFAULT_{one}_MODEL")].clone());
        assert_eq!((settings["model"].as_str(), json!(mapped)), (model, json!(families)), "{own:?}");
        assert!(settings["env"]["ANTHROPIC_DEFAULT_FABLE_MODEL"].is_null());
        assert_eq!(settings["env"]["CLAUDE_CODE_MAX_CONTEXT_TOKENS"].is_string(), own == Some("qwen"));
    }
    assert_eq!(setup("o__gpt-5").models(Agent::ClaudeCode, &Value::Null), None);
}

#[test]
fn settings_for_another_provider_are_overridden() {
    let env = json!({"ANTHROPIC_MODEL": "arn:own", "ANTHROPIC_CUSTOM_HEADERS": "X-Api-Key: hush", "CLAUDE_CODE_USE_VERTEX": "1"});
    let file =
        File::new("a.json", Some(&json!({"env": env, "modelOverrides": {"a": "arn:own"}}).to_string()));
    for is_first in [true, false] {
        let patch = setup(ALL).models(Agent::ClaudeCode, &read_settings(&file.path).unwrap());
        assert_eq!(file.apply(patch.as_ref()).unwrap().is_empty(), !is_first);
        assert!(["arn:own", "hush", "\"1\""].iter().all(|own| !file.text().contains(own)), "{}", file.text());
    }
}

#[test]
fn codex_and_opencode_start_with_a_model_that_the_person_may_use() {
    for (agent, own, expected) in [
        (Agent::Codex, None, "o/gpt-5.5"),
        (Agent::Codex, Some("o3"), "o/gpt-5.5"),
        (Agent::Codex, Some("gpt-5"), "gpt-5"),
        (Agent::Codex, Some("coder"), "gpt-5@coder"),
        (Agent::Opencode, None, "only1mcp/a__claude-opus-4-10"),
        (Agent::Opencode, Some("openai/gpt-5"), "only1mcp/o__gpt-5"),
    ] {
        assert_eq!(setup(ALL).models(agent, &json!({"model": own})).unwrap()["model"], expected);
    }
    let own =
        json!({"agent": {"build": {"model": "openai/gpt-5"}, "plan": {"model": "other/x"}, "docs": {}}});
    assert_eq!(
        setup(ALL).models(Agent::Opencode, &own).unwrap()["agent"],
        json!({"build": {"model": "only1mcp/o__gpt-5"}, "plan": {"model": "only1mcp/a__claude-opus-4-10"}})
    );
    let mut refused = setup("o__gpt-5 o__gpt-6");
    refused.models[1].is_refused = true;
    assert_eq!(refused.models(Agent::Codex, &Value::Null).unwrap()["model"], "o/gpt-5");
    assert_eq!(setup("a__claude-sonnet-5 o__text-embedding-3").models(Agent::Codex, &Value::Null), None);
}

#[test]
fn a_snippet_has_the_name_that_its_client_recognizes_or_a_warning() {
    for (client, name, printed, warns) in [
        (ModelClient::Codex, "o__gpt-5", "model = \"o/gpt-5\"", false),
        (ModelClient::Codex, "coder", "model = \"gpt-5@coder\"", false),
        (ModelClient::OpenAiSdk, "o__gpt-5", "model=\"gpt-5\"", false),
        (ModelClient::OpenAiSdk, "o__gpt-4", "model=\"o/gpt-4\"", true),
        (ModelClient::OpenAiSdk, "coder", "model=\"coder\"", true),
        (ModelClient::ClaudeCode, "local__qwen", "HAIKU_MODEL='qwen'", false),
        (ModelClient::ClaudeCode, "other__qwen", "HAIKU_MODEL='other/qwen'", false),
    ] {
        let block = client.block("https://g", Some(name), &models(ALL));
        assert!(block.contains(printed), "{block}");
        assert_eq!(client.advice(Some(name), &models(ALL)).contains("If possible"), warns, "{name}");
    }
}
