//! Evidence packs as the manual describes them: exported by `ctl` and by the console, and verified without a server.

use std::path::Path;

use serde_json::{Value, json};

use crate::cluster::{Cluster, run};
use crate::console::browser::Browser;
use crate::peers::peer;

/// It has the test's events even if a month ends meanwhile.
const PERIOD: &str = "last-month..this-month";
const FRAMEWORK: &str = "
dashboards:
  - id: held-roles
    params: {who: developer}
    widgets: [{id: query, type: table, query: 'SELECT role FROM grants WHERE user_id = $who'}]
frameworks:
  - {id: soc2, queries: [held-roles]}
";

fn path(cluster: &Cluster, name: &str) -> String {
    cluster.path(name).display().to_string()
}

/// Exports a pack of the tenant acme, and returns its directory and its manifest.
async fn export(cluster: &Cluster, framework: &str) -> (String, Value) {
    let directory = path(cluster, framework);
    let args = [
        "compliance",
        "export",
        "--tenant",
        "acme",
        "--framework",
        framework,
        "--period",
        PERIOD,
        "--dir",
        &directory,
    ];
    let manifest = cluster.ctl(1, &args).await["manifest"].clone();
    (directory, manifest)
}

async fn succeed(program: &Path, directory: &Path, args: &[&str]) -> String {
    let output =
        tokio::process::Command::new(program).args(args).current_dir(directory).output().await.unwrap();
    let text = String::from_utf8_lossy(&[output.stdout, output.stderr].concat()).into_owned();
    assert!(output.status.success(), "{args:?}: {text}");
    text
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn extended_pack_is_verified_offline_and_refused_after_tampering() {
    let cluster = Cluster::start_with(95, &["--nodes", "1"]).await;
    let mut client = cluster.client(1, &cluster.key("developer")).await;
    client.call_until_sealed("demo__echo", json!({"text": "x"})).await;
    let file = path(&cluster, "framework.yaml");
    std::fs::write(&file, FRAMEWORK).unwrap();
    cluster.try_ctl(1, &cluster.key("admin"), &["apply", "-f", &file, "--wait"]).await.unwrap();
    let (keys, trail) = (path(&cluster, "keys.json"), path(&cluster, "audit.jsonl"));
    let (early, (pack, manifest)) = (path(&cluster, "early.jsonl"), export(&cluster, "soc2").await);
    cluster.ctl(1, &["audit", "keys", "--file", &keys]).await;
    cluster.ctl(1, &["audit", "export", "--tenant", "acme", "--file", &trail]).await;

    let read = |name: &str| std::fs::read_to_string(Path::new(&pack).join(name)).unwrap();
    assert!(read("events-calls.csv").contains(",developer,"), "{manifest}");
    assert!(read("records-roles.csv").contains("auditor,Compliance Auditor"), "{manifest}");
    assert!(read("records-grants.csv").contains(",developer,"), "{manifest}");
    assert!(read("report-held-roles.csv").contains("\ndeveloper\n"), "{manifest}");
    assert!(read("report.html").contains("CC6.1") && !read("report.html").contains("compliant"));
    assert!(std::fs::read(Path::new(&pack).join("report.pdf")).unwrap().starts_with(b"%PDF"));
    let table = manifest["tables"]
        .as_array()
        .unwrap()
        .iter()
        .find(|table| table["name"] == "events-permissions")
        .unwrap();
    let rows = cluster.ctl(1, &["sql", "--tenant", "acme", table["query"].as_str().unwrap()]).await;
    assert_eq!(table["rows"], rows.as_array().unwrap().len(), "{table}");

    let (is_valid, output) =
        run(&["audit", "verify", "--pack", &pack, "--keys", &keys, "--file", &trail]).await;
    assert!(is_valid && output.contains("none was dropped, added or changed"), "{output}");
    cluster.ctl(1, &["audit", "export", "--tenant", "acme", "--to-index", "5", "--file", &early]).await;
    let (is_valid, output) =
        run(&["audit", "verify", "--pack", &pack, "--keys", &keys, "--file", &early]).await;
    assert!(!is_valid && output.contains("TRUNCATED"), "{output}");
    std::fs::write(
        Path::new(&pack).join("events-calls.csv"),
        read("events-calls.csv").replace("developer", "viewer"),
    )
    .unwrap();
    let (is_valid, output) = run(&["audit", "verify", "--pack", &pack, "--keys", &keys]).await;
    assert!(!is_valid && output.contains("events-calls.csv was changed"), "{output}");

    let root = cluster.root_key();
    for (key, framework, period, refusal) in [
        (&cluster.key("developer"), "soc2", PERIOD, "NO_PERMISSION"),
        (&root, "pci", PERIOD, "iso27001"),
        (&root, "soc2", "2999", "has not begun"),
    ] {
        let args = ["compliance", "export", "--tenant", "acme", "--framework", framework, "--period", period];
        let error = cluster.try_ctl(1, key, &args).await.unwrap_err();
        assert!(error.contains(refusal), "{error}");
    }

    let mut browser = Browser::with_key(&cluster, &cluster.key("admin")).await;
    let form = format!("framework=hipaa&period={PERIOD}&without_calls=true");
    let answer = browser.post("/console/acme/compliance/packs/download", &form, &[]).await;
    assert_eq!(answer.status, 200, "{}", answer.text());
    std::fs::write(cluster.path("pack.zip"), &answer.body).unwrap();
    succeed(Path::new("python3"), &cluster.path(""), &["-m", "zipfile", "--extract", "pack.zip", "unpacked"])
        .await;
    let unpacked = std::fs::read_dir(cluster.path("unpacked")).unwrap().next().unwrap().unwrap().path();
    let (is_valid, output) =
        run(&["audit", "verify", "--pack", unpacked.to_str().unwrap(), "--keys", &keys]).await;
    assert!(is_valid && output.contains("the hipaa pack of tenant acme"), "{output}");
    assert!(!unpacked.join("events-calls.csv").exists());
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn extended_oscal_documents_pass_compliance_trestle() {
    let cluster = Cluster::start_with(96, &["--nodes", "1"]).await;
    let (trestle, workspace) = (peer("trestle"), cluster.path("trestle"));
    std::fs::create_dir(&workspace).unwrap();
    succeed(&trestle, &workspace, &["init", "--local"]).await;
    for framework in ["soc2", "iso27001", "hipaa", "gdpr", "iso42001", "eu-ai-act"] {
        let (pack, _) = export(&cluster, framework).await;
        for (model, directory) in
            [("component-definition", "component-definitions"), ("assessment-results", "assessment-results")]
        {
            let text = std::fs::read_to_string(format!("{pack}/oscal-{model}.json")).unwrap();
            let file = format!("{directory}/{framework}/{model}.json");
            std::fs::create_dir_all(workspace.join(directory).join(framework)).unwrap();
            std::fs::write(workspace.join(&file), &text).unwrap();
            succeed(&trestle, &workspace, &["validate", "-f", &file]).await;

            // trestle accepts other versions, and only warns of links without a target.
            let document: Value = serde_json::from_str(&text).unwrap();
            assert_eq!(document[model]["metadata"]["oscal-version"], "1.2.1");
            let resources = document[model]["back-matter"]["resources"].as_array().unwrap();
            for link in text.split("\"#").skip(1).filter_map(|rest| rest.split('"').next()) {
                assert!(resources.iter().any(|resource| resource["uuid"] == link), "{file}: {link}");
            }
        }
    }
}
