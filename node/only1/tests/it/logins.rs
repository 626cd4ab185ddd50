//! Which credential `only1 token` prints. No gateway answers, so a saved token counts as long as it has not expired.

use std::path::PathBuf;
use std::process::Command;

use serde_json::json;
use tempfile::TempDir;

/// Nothing listens on this port.
const TRIAL: &str = "http://127.0.0.1:1/t/trial";
const PRODUCTION: &str = "http://127.0.0.1:1/t/production";

struct Home(TempDir);

impl Home {
    fn new() -> Self {
        Self(tempfile::tempdir().unwrap())
    }

    fn file(&self, name: &str) -> PathBuf {
        std::fs::create_dir_all(self.0.path().join("only1mcp")).unwrap();
        self.0.path().join("only1mcp").join(name)
    }

    /// Saves a login in the format of 0.36.
    fn with_login(self, name: &str, issuer: &str, token: &str, renew_at: u64) -> Self {
        let login = json!({
            "endpoints": ["https://127.0.0.1:7402"], "issuer": issuer, "client_id": "c", "refresh_token": "r",
            "access_token": "admin", "good_until": u64::MAX, "ca": null, "call_token": token, "call_token_renew_at": renew_at,
        });
        std::fs::write(self.file(name), login.to_string()).unwrap();
        self
    }

    /// Returns the output, or the code of the error.
    fn run(&self, line: &str, variables: &[(&str, &str)]) -> Result<String, String> {
        let mut command = Command::new(env!("CARGO_BIN_EXE_only1"));
        // Sockets need `SystemRoot` on Windows.
        command
            .env_clear()
            .envs(std::env::vars_os().filter(|(name, _)| name.eq_ignore_ascii_case("SystemRoot")));
        command
            .current_dir(self.0.path())
            .env("XDG_CONFIG_HOME", self.0.path())
            .env("LOCALAPPDATA", self.0.path());
        let output = command.args(line.split(' ')).envs(variables.iter().copied()).output().unwrap();
        let text = |bytes| String::from_utf8(bytes).unwrap().trim().to_owned();
        match output.status.success() {
            true => Ok(text(output.stdout)),
            false => Err(text(output.stderr).rsplit('(').next().unwrap().trim_end_matches(')').to_owned()),
        }
    }
}

fn refused(code: &str) -> Result<String, String> {
    Err(code.to_owned())
}

#[test]
fn a_token_goes_only_to_its_own_gateway() {
    let home = Home::new().with_login("login.json", TRIAL, "t", u64::MAX);
    assert_eq!(home.run("token", &[]).unwrap(), "t");
    assert_eq!(home.run("token --headers", &[]).unwrap(), r#"{"Authorization":"Bearer t"}"#);
    assert_eq!(home.run(&format!("token --url {PRODUCTION}"), &[]), refused("NOT_LOGGED_IN"));
    assert_eq!(home.run("token", &[("CLAUDE_CODE_MCP_SERVER_URL", PRODUCTION)]), refused("NOT_LOGGED_IN"));
    let sent_to = |url| home.run(&format!("token --url {TRIAL} --sent-to BASE"), &[("BASE", url)]);
    assert_eq!(sent_to(TRIAL).unwrap(), "t");
    assert_eq!(sent_to("http://127.0.0.1:2"), refused("OTHER_GATEWAY"));

    // Agents do not pass the variables of a project on to their token command.
    let line = format!("token --url {TRIAL} --sent-to ANTHROPIC_BASE_URL");
    for (variables, expected) in [
        (json!({"ANTHROPIC_BASE_URL": TRIAL}), Ok("t".to_owned())),
        (json!({"ANTHROPIC_BASE_URL": PRODUCTION}), refused("OTHER_GATEWAY")),
        (json!({"ANTHROPIC_BASE_URL": ""}), refused("OTHER_GATEWAY")),
        (json!({"CLAUDE_CODE_USE_BEDROCK": "1"}), refused("OTHER_GATEWAY")),
    ] {
        std::fs::create_dir_all(home.0.path().join(".claude")).unwrap();
        std::fs::write(home.0.path().join(".claude/settings.json"), json!({"env": variables}).to_string())
            .unwrap();
        assert_eq!(home.run(&line, &[("ANTHROPIC_BASE_URL", TRIAL)]), expected, "{variables}");
    }

    let home = home.with_login("login-2.json", PRODUCTION, "p", u64::MAX);
    assert_eq!(home.run("token", &[]), refused("NO_ADDRESS"));
    assert_eq!(home.run("token", &[("ONLY1MCP_URL", TRIAL)]).unwrap(), "t");
    assert_eq!(home.run(&format!("token --url {PRODUCTION}/mcp"), &[]).unwrap(), "p");
}

#[test]
fn a_key_is_printed_only_for_the_gateway_that_the_environment_names() {
    let (line, key) = (format!("token --url {TRIAL}"), ("ONLY1MCP_KEY", "key"));
    assert_eq!(Home::new().run(&line, &[key, ("ONLY1MCP_URL", TRIAL)]).unwrap(), "key");
    assert_eq!(Home::new().run(&line, &[key, ("ONLY1MCP_URL", PRODUCTION)]), refused("NOT_LOGGED_IN"));
    assert_eq!(Home::new().run(&line, &[key]), refused("NOT_LOGGED_IN"));
    let home = Home::new().with_login("login.json", TRIAL, "t", u64::MAX);
    assert_eq!(home.run(&line, &[key, ("ONLY1MCP_URL", TRIAL)]).unwrap(), "key");
    assert_eq!(home.run(&line, &[key]).unwrap(), "t");
}

#[test]
fn a_run_never_gets_the_saved_login() {
    let home = Home::new().with_login("login.json", TRIAL, "t", u64::MAX);
    let run = [("ONLY1MCP_RUN", "k1"), ("ONLY1MCP_URL", PRODUCTION), ("ONLY1MCP_KEY", "run")];
    assert_eq!(home.run("token", &run).unwrap(), "run");
    assert_eq!(home.run(&format!("token --url {TRIAL}"), &run), refused("OTHER_GATEWAY"));
    assert_eq!(home.run("token", &run[..1]), refused("RUN_CREDENTIAL_MISSING"));
    assert_eq!(home.run("logout", &run), refused("IN_RUN"));
}

#[test]
fn an_unreachable_gateway_keeps_the_login_but_not_from_a_logout() {
    let home = Home::new().with_login("login.json", TRIAL, "expired", 0);
    assert_eq!(home.run("token", &[]), refused("UNREACHABLE"));
    assert!(home.file("login.json").exists());
    assert!(home.run("logout -o json", &[]).unwrap().contains(r#""revoked": false"#));
    assert_eq!(home.run("token", &[]), refused("NOT_LOGGED_IN"));
}

#[test]
fn a_damaged_login_does_not_affect_the_others() {
    let home = Home::new().with_login("login-1.json", TRIAL, "t", u64::MAX);
    std::fs::write(home.file("login-2.json"), "{").unwrap();
    assert_eq!(home.run("token", &[]).unwrap(), "t");
}
