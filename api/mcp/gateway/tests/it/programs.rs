//! Tests of programs as upstreams: output that is no message, errors at the start, and slow starts.

use std::collections::BTreeMap;
use std::time::Duration;

use only1mcp_domain::model::{HomeMode, Sandbox, Transport, Upstream};
use only1mcp_gateway::Health;
use serde_json::{Value, json};

use crate::world::{World, until, upstream};

/// A server as a shell script. It runs `first`, then answers requests. `on_call` handles calls, and answers them with
/// `answer TEXT`.
pub fn program(first: &str, on_call: &str) -> Upstream {
    let hello = json!({"protocolVersion": "2025-11-25", "capabilities": {"tools": {}},
        "serverInfo": {"name": "sh", "version": "1"}});
    let tools = json!({"tools": [{"name": "t", "inputSchema": {"type": "object"}}]});
    let script = format!(
        r#"reply() {{ printf '{{"jsonrpc":"2.0","id":%s,"result":%s}}\n' "$id" "$1"; }}
answer() {{ reply '{{"content":[{{"type":"text","text":"'"$1"'"}}]}}'; }}
{first}
while read -r line; do
  id=${{line#*'"id":'}}; id=${{id%%,*}}
  case $line in
    *'"initialize"'*) reply '{hello}' ;;
    *'"tools/list"'*) reply '{tools}' ;;
    *'"tools/call"'*) {on_call} ;;
  esac
done"#
    );
    command("sh", &["-c", &script])
}

fn command(command: &str, args: &[&str]) -> Upstream {
    let env = BTreeMap::from([("API_KEY".to_owned(), "hush-hush".to_owned())]);
    let args = args.iter().map(|arg| (*arg).to_owned()).collect();
    upstream("up", Transport::Stdio { command: command.to_owned(), args, env })
}

/// Returns the error of the first unavailable upstream in a list.
async fn unavailable(world: &World) -> String {
    let listed = world.ann().await.ask(1, "tools/list", json!({})).await;
    listed["result"]["_meta"]["only1mcp/unavailable"][0]["error"].as_str().unwrap_or_default().to_owned()
}

pub fn text(answer: &Value) -> &str {
    answer["result"]["content"][0]["text"].as_str().unwrap_or_else(|| panic!("{answer}"))
}

#[tokio::test]
async fn output_that_is_no_message_is_skipped() {
    for junk in [
        r"echo 'Server is listening'",
        r"printf 'D\351marrage\n'",
        r"printf '\357\273\277'",
        r"printf '\377\376\0\0\n\r\n'",
        r"head -c 5000 /dev/zero | tr '\0' x; echo",
        r#"echo '{"level":"info","id":2,"msg":"started"}'"#,
        r"echo '[1,{}]'",
    ] {
        let up = program(junk, &format!("{junk}; answer $$"));
        let world = World::with(1, vec![up], |config| config.upstream_message_bytes_max = 2_000).await;
        let client = world.ann().await;
        let (first, second) =
            (client.call(1, "up__t", json!({})).await, client.call(2, "up__t", json!({})).await);
        assert_eq!(text(&first), text(&second), "{junk}: the process was restarted");
        world.shutdown().await;
    }
}

#[tokio::test]
async fn unreadable_answer_fails_only_its_own_call() {
    let long = r#"answer "$(head -c 3000 /dev/zero | tr '\0' x)""#;
    for (bad, expected) in [
        (long, "upstream up sent more than 2000 bytes in one message"),
        (r#"reply '{"content":[],"x":NaN}'"#, "upstream up broke the protocol (not JSON)"),
    ] {
        let up = program("", &format!("case $line in *bad*) {bad} ;; *) answer $$ ;; esac"));
        let world = World::with(1, vec![up], |config| config.upstream_message_bytes_max = 2_000).await;
        let client = world.ann().await;
        let first = client.call(1, "up__t", json!({})).await;
        assert_eq!(client.call(2, "up__t", json!({"a": "bad"})).await["error"]["message"], expected);
        assert_eq!(
            text(&first),
            text(&client.call(3, "up__t", json!({})).await),
            "the process was restarted"
        );
        world.shutdown().await;
    }
}

#[tokio::test]
async fn ids_and_tokens_returned_as_text_are_matched() {
    let progress = r#"printf '{"jsonrpc":"2.0","method":"notifications/progress","params":{"progressToken":"%s","progress":1}}\n' "$id""#;
    let world = World::new(vec![program("", &format!("{progress}; id=\"\\\"$id\\\"\"; answer ok"))]).await;
    let params = json!({"name": "up__t", "_meta": {"progressToken": "mine"}});
    let mut answer = world.ann().await.post(&crate::client::request(1, "tools/call", params)).await;
    assert_eq!(answer.message().await["params"]["progressToken"], "mine");
    assert_eq!(text(&answer.message().await), "ok");
    world.shutdown().await;
}

#[tokio::test]
async fn stderr_of_a_failed_start_is_shown_to_operators() {
    let words = r#"printf '\033[31mError\033[0m: key %s is not valid\n' "$API_KEY" >&2; exit 3"#;
    let world = World::new(vec![program(words, "")]).await;
    let ended = "cannot be reached (its process ended with exit status: 3";
    assert_eq!(unavailable(&world).await, format!("{ended})"), "callers see the program's output");
    let expected = format!("{ended}; it printed: Error: key [redacted] is not valid)");
    let health = world.gateway.upstream_health().remove(0).health;
    assert_eq!(health, Health::Failing { error: expected, failures: 1 });
    unavailable(&world).await;
    let held_back = unavailable(&world).await;
    assert!(held_back.contains("exit status: 3"), "missing while no start is tried: {held_back}");
    world.shutdown().await;
}

#[tokio::test]
async fn stderr_after_the_start_is_not_shown() {
    let world = World::new(vec![program("", "echo \"failed on $line\" >&2; exit 1")]).await;
    let client = world.ann().await;
    let answer = client.call(1, "up__t", json!({"a": "of-ann"})).await;
    let ended = "closed the connection (its process ended with exit status: 1)";
    assert_eq!(answer["error"]["message"], format!("upstream up {ended}"));
    let health = world.gateway.upstream_health().remove(0).health;
    assert_eq!(health, Health::Failing { error: ended.to_owned(), failures: 1 });
    world.shutdown().await;
}

#[tokio::test]
async fn error_names_a_missing_program() {
    for (name, expected) in [
        ("/no/such", "there is no program \"/no/such\" on this node"),
        ("no-such-program", "there is no program \"no-such-program\" on this node"),
        ("npx -y foo", "its command is one quoted word that begins with \"npx\""),
    ] {
        let world = World::new(vec![command(name, &[])]).await;
        let error = unavailable(&world).await;
        assert!(error.contains(expected), "{error}");
        world.shutdown().await;
    }
}

#[tokio::test]
async fn stderr_of_a_silent_program_is_shown() {
    let up = program("echo 'Server on port 3000' >&2; sleep 60", "");
    let world = World::with(1, vec![up], |config| {
        (config.process_start_ms_max, config.child_exit_ms) = (1_000, 100);
    })
    .await;
    unavailable(&world).await;
    let error =
        "cannot be reached (its process did not answer in time; it printed: Server on port 3000)".to_owned();
    let health = world.gateway.upstream_health().remove(0).health;
    assert_eq!(health, Health::Failing { error, failures: 1 });
    world.shutdown().await;
}

/// Launchers start so slowly when they download the server first.
#[tokio::test]
async fn slow_start_delays_a_list_briefly_and_continues() {
    let directory = std::env::temp_dir().join(format!("only1mcp-slow-{}", std::process::id()));
    std::fs::create_dir_all(&directory).unwrap();
    let (started, ready) = (directory.join("started"), directory.join("ready"));
    let wait =
        format!("echo x >> {}; while [ ! -e {} ]; do sleep 0.05; done", started.display(), ready.display());
    let world = World::with(1, vec![program(&wait, "answer ok")], |config| config.list_ms_max = 1_000).await;
    let client = world.ann().await;
    let mut stream = client.get().await;
    for id in 1..=2 {
        let listed = client.ask(id, "tools/list", json!({})).await;
        let error =
            listed["result"]["_meta"]["only1mcp/unavailable"][0]["error"].as_str().unwrap().to_owned();
        assert!(error.starts_with("is still starting"), "{error}");
    }
    until("the program", || started.exists()).await;
    std::fs::write(&ready, "").unwrap();
    assert_eq!(stream.message().await["method"], "notifications/tools/list_changed");
    assert_eq!(client.names("tools/list", "tools").await, ["up__t"]);
    assert_eq!(std::fs::read_to_string(&started).unwrap(), "x\n", "the program was started more than once");
    world.shutdown().await;
    std::fs::remove_dir_all(&directory).unwrap();
}

#[tokio::test]
async fn closed_session_ends_its_starting_program() {
    let directory = std::env::temp_dir().join(format!("only1mcp-left-{}", std::process::id()));
    std::fs::create_dir_all(&directory).unwrap();
    let pid = directory.join("pid");
    let start = format!("echo $$ > {}; sleep 60", pid.display());
    let world = World::with(1, vec![program(&start, "")], |config| {
        (config.list_ms_max, config.listing_idle_ms, config.child_exit_ms) = (100, 0, 100);
    })
    .await;
    let client = world.ann().await;
    client.ask(1, "tools/list", json!({})).await;
    let read = || std::fs::read_to_string(&pid).ok()?.trim().parse::<u32>().ok();
    until("the program", || read().is_some()).await;
    let process = std::path::PathBuf::from(format!("/proc/{}", read().unwrap()));
    client.send(http::Method::DELETE, "").await;
    until("its end", || !process.exists()).await;
    tokio::time::timeout(Duration::from_secs(10), world.shutdown()).await.unwrap();
    std::fs::remove_dir_all(&directory).unwrap();
}

#[tokio::test]
async fn process_ends_once_its_client_has_closed_the_stream_and_is_silent() {
    let mut up = program("", "answer $$");
    up.handling.sandbox = Some(Box::new(Sandbox { home: Some(HomeMode::PerNode), ..Sandbox::default() }));
    let world = World::with(1, vec![up], |config| config.client_gone_ms = 100).await;
    let client = world.ann().await;
    let pid = async || text(&client.call(1, "up__t", json!({})).await).to_owned();
    let (first, stream) = (pid().await, client.get().await);
    tokio::time::sleep(Duration::from_millis(300)).await;
    assert_eq!(pid().await, first);
    drop(stream);
    until("the process to end", || !std::path::Path::new("/proc").join(&first).exists()).await;
}
