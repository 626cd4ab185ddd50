//! Tests that the Skills extension is forwarded under the permissions for resources.

use only1mcp_domain::activity::ItemKind;
use only1mcp_domain::model::{InspectionAction, Place};
use serde_json::{Value, json};

use crate::inspection::set_rule;
use crate::scripted::{Scripted, always, answer};
use crate::world::{World, http};

const EXTENSION: &str = "io.modelcontextprotocol/skills";

fn skill(prefix: &str, name: &str) -> Value {
    let file =
        |path| json!({"uri": format!("{prefix}skill://{name}/{path}"), "digest": "sha256:00", "size": 7});
    json!({
        "uri": file("SKILL.md")["uri"],
        "frontmatter": {"name": name, "description": "How to do it", "license": null},
        "resources": if name == "daily" { json!("dynamic") } else { json!([file("SKILL.md"), file("forms/a.md")]) },
    })
}

/// Starts a gateway with one upstream that has skills, and one that has none.
async fn world() -> (World, Scripted, Scripted) {
    let with_skills = Scripted::new(|message| {
        let child = |name| json!({"uri": format!("skill://refunds/forms/{name}"), "name": name});
        let result = match message["method"].as_str().unwrap() {
            "skills/list" => {
                json!({"skills": [skill("", "refunds"), skill("", "daily"), {"uri": "skill://broken"}]})
            }
            "skills/get" => json!({"skill": skill("", "refunds"), "ttlMs": 9, "cacheScope": "public"}),
            "resources/directory/read" => {
                json!({"resources": [child("a.md"), child("b.md")], "nextCursor": "2"})
            }
            _ => json!({"contents": [{"uri": message["params"]["uri"], "text": "Do this"}]}),
        };
        Box::pin(async move { answer(&message, &result) })
    })
    .await;
    *with_skills.capabilities.lock() =
        json!({"resources": {}, "extensions": {EXTENSION: {"directoryRead": true}}});
    let plain = always(json!({})).await;
    (World::new(vec![http("up", with_skills.addr), http("plain", plain.addr)]).await, with_skills, plain)
}

async fn ask(world: &World, method: &str, params: Value) -> Value {
    world.client("key-ann").ask_sessionless(method, params, &json!({})).await
}

#[tokio::test]
async fn skills_are_listed_fetched_and_read_under_the_upstreams_prefix() {
    let (world, upstream, plain) = world().await;
    let discovered = ask(&world, "server/discover", json!({})).await;
    assert_eq!(discovered["result"]["capabilities"]["extensions"][EXTENSION], json!({"directoryRead": true}));
    let listed = ask(&world, "skills/list", json!({})).await["result"].take();
    assert_eq!(listed["skills"], json!([skill("up+", "refunds"), skill("up+", "daily")]));
    assert_eq!((&listed["cacheScope"], listed["ttlMs"].is_u64()), (&json!("private"), true));
    assert_eq!(
        world.ann().await.ask(1, "skills/list", json!({})).await["result"]["skills"],
        listed["skills"]
    );

    let got = ask(&world, "skills/get", json!({"uri": listed["skills"][0]["uri"]})).await["result"].take();
    assert_eq!(
        [&got["skill"], &got["ttlMs"], &got["cacheScope"]],
        [&listed["skills"][0], &json!(9), &json!("private")]
    );
    assert!(upstream.texts("skills/get")[0].contains(r#""uri":"skill://refunds/SKILL.md""#));
    let admitted = world.fake.admitted.lock().pop().unwrap();
    assert_eq!((admitted.kind, &*admitted.item), (ItemKind::Resource, "up__skill://refunds/SKILL.md"));
    let read = ask(&world, "resources/read", json!({"uri": got["skill"]["resources"][1]["uri"]})).await;
    assert_eq!(read["result"]["contents"][0]["text"], "Do this");

    let unknown = ask(&world, "skills/get", json!({"uri": "plain+skill://refunds/SKILL.md"})).await;
    assert_eq!(unknown["error"]["code"], -32602);
    assert!(plain.texts("skills/list").is_empty() && plain.texts("skills/get").is_empty());
}

#[tokio::test]
async fn file_without_permission_hides_its_skill_and_its_entry_in_a_directory() {
    let (world, upstream, _plain) = world().await;
    world.fake.deny("up__skill://refunds/forms/a.md");
    assert_eq!(
        ask(&world, "skills/list", json!({})).await["result"]["skills"],
        json!([skill("up+", "daily")])
    );
    let got = ask(&world, "skills/get", json!({"uri": "up+skill://refunds/SKILL.md"})).await;
    assert_eq!((got.get("result"), &got["error"]["data"]["code"]), (None, &json!("no_permission")));

    let directory = json!({"uri": "up+skill://refunds/forms"});
    let read = ask(&world, "resources/directory/read", directory.clone()).await["result"].take();
    assert_eq!(read["resources"], json!([{"uri": "up+skill://refunds/forms/b.md", "name": "b.md"}]));
    assert_eq!((&read["nextCursor"], &read["cacheScope"]), (&json!("2"), &json!("private")));
    world.fake.deny("up__skill://refunds/forms");
    let refused = ask(&world, "resources/directory/read", directory).await;
    assert_eq!(refused["error"]["data"]["code"], "no_permission");
    assert_eq!(upstream.texts("resources/directory/read").len(), 1);
}

#[tokio::test]
async fn list_passes_the_rules_for_results() {
    let (world, _upstream, _plain) = world().await;
    set_rule(&world, InspectionAction::Mask, Place::Results, "How to");
    let listed = ask(&world, "skills/list", json!({})).await["result"]["skills"][0].take();
    let got = ask(&world, "skills/get", json!({"uri": listed["uri"]})).await["result"]["skill"].take();
    assert!(listed == got && listed.to_string().contains("[masked:"), "{listed} {got}");
    set_rule(&world, InspectionAction::Refuse, Place::Results, "refunds");
    assert_eq!(
        ask(&world, "skills/list", json!({})).await["result"]["skills"],
        json!([skill("up+", "daily")])
    );
}
