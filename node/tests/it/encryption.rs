//! Encryption at rest on real nodes: disks, backups and logs reveal no secrets, and a node without its keys waits for
//! them.

use std::path::Path;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use only1mcp_keys::{KeyFile, KeyRing};
use only1mcp_keys_test_support::moto::{Fault, Moto, Proxy, REGION};
use only1mcp_storage::DataDirectory;
use serde_json::json;

use crate::cluster::{Cluster, eventually, run, run_in};
use crate::joining::{prepare, token};

/// The planted texts, each with a description for failures.
struct PlantedTexts(Vec<(&'static str, Vec<u8>)>);

impl PlantedTexts {
    fn found_in(&self, content: &[u8]) -> Vec<&'static str> {
        let shows = |word: &[u8]| memchr::memmem::find(content, word).is_some();
        self.0.iter().filter(|(_, word)| shows(word)).map(|(what, _)| *what).collect()
    }
}

fn every_file(directory: &Path, each: &mut dyn FnMut(&Path, &[u8])) {
    for entry in std::fs::read_dir(directory).unwrap() {
        let entry = entry.unwrap();
        let (path, kind) = (entry.path(), entry.file_type().unwrap());
        if kind.is_dir() {
            every_file(&path, each);
        } else if kind.is_file() {
            each(&path, &std::fs::read(&path).unwrap());
        }
    }
}

/// The secret part of an API key, which only its holder knows.
fn secret_of(key: &str) -> String {
    key[key.len() - 40..].to_owned()
}

/// Small segments, so that the audit trail is sealed into some.
const SMALL: [(&str, &str); 1] = [("ONLY1MCP_TEST_SEGMENT_EVENTS", "8")];

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn extended_node_files_contain_no_secrets_in_plaintext() {
    let mut cluster = Cluster::start_in(91, &[], &SMALL).await;
    let mut planted = PlantedTexts(Vec::new());
    let mut plant = |what, word: &str| planted.0.push((what, word.as_bytes().to_vec()));
    let person = "wilhelmina.plantedid@example.org";
    plant("principal id", person);
    plant("e-mail address", "planted.mail@example.com");
    plant("name of a person", "Wilhelmina Plantedname");
    plant("upstream secret", "planted-upstream-secret-7f3a");
    plant("arguments of a call", "planted-argument-51c9");
    plant("description of a role", "planted-description-of-a-role");
    plant("the operator's key", &secret_of(&cluster.root_key()));
    plant("a developer's key", &secret_of(&cluster.key("developer")));
    let acme = |args: &[&str]| {
        [args, &["--tenant", "acme"]].concat().iter().map(|a| (*a).to_owned()).collect::<Vec<_>>()
    };
    let ctl = async |args: Vec<String>| {
        let args: Vec<&str> = args.iter().map(String::as_str).collect();
        cluster.ctl(1, &args).await
    };
    let names = ["--display-name", "Wilhelmina Plantedname", "--email", "planted.mail@example.com"];
    ctl(acme(&[["principal", "create", person].as_slice(), &names].concat())).await;
    ctl(acme(&["grant", "create", "--principal", person, "--role", "developer", "--wait"])).await;
    let made = ctl(acme(&["key", "create", "--principal", person, "--wait"])).await;
    let key = made["key"].as_str().or(made["secret"].as_str()).unwrap_or_else(|| panic!("{made}")).to_owned();
    plant("a made key", &secret_of(&key));
    let header = ["--header", "authorization=planted-upstream-secret-7f3a"];
    ctl(acme(&[["upstream", "add", "far", "--url", "http://127.0.0.1:9/mcp"].as_slice(), &header].concat()))
        .await;
    let hook = ctl(acme(&["webhook", "set", "hook", "--url", "http://127.0.0.1:9/hook"])).await;
    let hook = hook["secret"].as_str().unwrap_or_else(|| panic!("{hook}")).to_owned();
    let hook = hook.strip_prefix("whsec_").unwrap();
    plant("a webhook's secret", hook);
    planted.0.push(("a webhook's secret, decoded", STANDARD.decode(hook).unwrap()));
    for number in 1..=3 {
        let mut client = cluster.client(number, &key).await;
        for _ in 0..20 {
            let answer = client.call("demo__echo", json!({"text": "planted-argument-51c9"})).await;
            assert!(answer.receipt().is_some(), "{answer:?}");
        }
        client.call("demo__admin_only", json!({"text": "planted-argument-51c9"})).await;
    }
    // Rotate the data key during calls. Older data must still open at the next start.
    let config = cluster.path("node-2.yaml");
    let (done, output) = run(&["keys", "rotate", "--config", config.to_str().unwrap()]).await;
    assert!(done && output.contains("data key 4 is now active"), "{output}");
    eventually("rows and segments are encrypted with the new key", async || {
        let (done, output) = run(&["keys", "show", "--config", config.to_str().unwrap()]).await;
        assert!(done && output.contains("data key 1: opens"), "{output}");
        output.contains("idle; since startup 1 rounds") && !output.contains(" 0 bytes re-encrypted")
    })
    .await;
    let query = ["audit", "query", "--all-tenants", "--kind", "ConfigurationChange"];
    eventually("the chain records the new key", async || {
        let events = cluster.ctl(1, &query).await.to_string();
        events.contains("node.keys") && events.contains("data key 4 seals from now on")
    })
    .await;
    let mut client = cluster.client(2, &key).await;
    for _ in 0..20 {
        let answer = client.call("demo__echo", json!({"text": "planted-argument-51c9"})).await;
        assert!(answer.receipt().is_some(), "{answer:?}");
    }
    replace_key_encryption_key(&cluster).await;
    // Backups reveal no planted text either.
    let backups = cluster.path("backups");
    let to = ["backup", "create", "--to", backups.to_str().unwrap()];
    let refused = cluster.try_ctl(1, &cluster.root_key(), &to).await.unwrap_err();
    assert!(refused.contains("--plaintext"), "{refused}");
    cluster.ctl(1, &[&to[..], &["--keys", config.to_str().unwrap()]].concat()).await;
    let segments = |directory: &Path| std::fs::read_dir(directory).map_or(0, Iterator::count);
    assert!(segments(&cluster.path("node-1/segments")) > 3, "the trail is sealed into segments");
    every_file(&backups, &mut |path, content| {
        let found = planted.found_in(content);
        assert!(found.is_empty(), "{} shows: {found:?}", path.display());
    });
    let clear =
        cluster.try_ctl(1, &cluster.root_key(), &[&to[..], &["--plaintext"]].concat()).await.unwrap_err();
    assert!(clear.contains("are encrypted"), "{clear}");
    // A key that protects backups cannot be removed.
    let file = cluster.path("keys/node-2.json");
    let old = current_key(&file);
    let (done, output) = run(&["keys", "add", "--file", file.to_str().unwrap()]).await;
    assert!(done, "{output}");
    let (done, output) = run(&["keys", "rewrap", "--config", config.to_str().unwrap()]).await;
    assert!(done, "{output}");
    let remove = ["keys", "remove", "--file", file.to_str().unwrap(), "--key", &old, "--config"];
    let remove = [&remove[..], &[config.to_str().unwrap(), "--backups", backups.to_str().unwrap()]].concat();
    let (done, output) = run(&remove).await;
    assert!(!done && output.contains("KEY_IN_USE") && output.contains("of the backups in"), "{output}");
    // Nodes are killed or ended in order, so that unsynced data is missing on some disks and present on others.
    cluster.kill(2);
    // The key file is missing at first, as on a disk that is mounted late.
    let away = cluster.path("keys/away.json");
    std::fs::rename(&file, &away).unwrap();
    cluster.spawn_in(2, &SMALL);
    eventually("node 2 reports that it is sealed", async || {
        let answer = crate::http::get(&format!("{}/health", cluster.http_url(2)), None).await;
        answer.is_ok_and(|answer| {
            answer.text().contains("sealed") && answer.text().contains("the file does not exist")
        })
    })
    .await;
    std::fs::rename(&away, &file).unwrap();
    cluster.wait_ready(2).await;
    cluster.kill(3);
    cluster.kill(1);
    cluster.end(2).await;
    for number in 1..=3 {
        planted.0.extend(keys_of(&cluster, number).await);
    }
    let (mut files, mut bytes) = (0, 0);
    for number in 1..=3 {
        let directory = cluster.path(&format!("node-{number}"));
        assert!(directory.join("key-ring").is_file());
        every_file(&directory, &mut |path, content| {
            files += 1;
            bytes += content.len();
            let found = planted.found_in(content);
            assert!(found.is_empty(), "{} shows: {found:?}", path.display());
        });
        let log = cluster.log(&format!("node-{number}.log"));
        // Logs may contain ids, but no personal data and no secrets.
        let secrets = [
            "e-mail address",
            "name of a person",
            "a webhook's secret, decoded",
            "upstream secret",
            "the operator's key",
            "a developer's key",
            "a made key",
            "a webhook's secret",
            "a key of the ring",
            "a key of the ring, base64",
            "a key of the ring, hexadecimal",
        ];
        let leaked: Vec<_> =
            planted.found_in(log.as_bytes()).into_iter().filter(|what| secrets.contains(what)).collect();
        assert!(leaked.is_empty(), "the log of node {number} shows: {leaked:?}");
        let keys = std::fs::read_to_string(cluster.path(&format!("keys/node-{number}.json"))).unwrap();
        let own = keys.split('"').find(|word| word.len() == 44).unwrap();
        assert!(!log.contains(own), "the log of node {number} shows its key");
    }
    assert!(files > 30 && bytes > 200_000, "{files} files of {bytes} bytes were looked at");

    // `doctor` needs the keys, and says so without them.
    let (directory, config) = (cluster.path("node-1"), cluster.path("node-1.yaml"));
    let (directory, config) = (directory.to_str().unwrap(), config.to_str().unwrap());
    let (sound, output) = run(&["doctor", directory, "--config", config]).await;
    assert!(
        sound && output.contains("The directory is sound.") && output.contains("its key ring opens"),
        "{output}"
    );
    let keys = cluster.path("keys/node-1.json");
    let (sound, output) = run(&["doctor", directory, "--keys", keys.to_str().unwrap()]).await;
    assert!(sound, "{output}");
    let (sound, output) = run(&["doctor", directory]).await;
    assert!(!sound && output.contains("--config"), "{output}");
    let others = cluster.path("keys/node-2.json");
    let (sound, output) = run(&["doctor", directory, "--keys", others.to_str().unwrap()]).await;
    assert!(!sound && output.contains("holds no key"), "{output}");

    // Rewrap the node's keys with a new key-encryption key.
    let (done, output) = run(&["keys", "add", "--file", keys.to_str().unwrap()]).await;
    assert!(done, "{output}");
    let (done, output) = run(&["keys", "rewrap", "--config", config]).await;
    assert!(done, "{output}");
    // A missing key that is in use is named in the log.
    let (kept, none) = (std::fs::read_to_string(&keys).unwrap(), cluster.path("keys/none.json"));
    let (done, output) = run(&["keys", "init", "--file", none.to_str().unwrap()]).await;
    assert!(done && output.contains("keys: { file: "), "{output}");
    std::fs::copy(&none, &keys).unwrap();
    cluster.spawn(1);
    eventually("node 1 says which key it lacks", async || {
        let log = cluster.log("node-1.log");
        log.contains("KEY_MISSING") && log.contains("which wraps data key 1, the key for names")
    })
    .await;
    cluster.kill(1);
    std::fs::write(&keys, kept).unwrap();
    // An encrypted directory opens neither with a plaintext configuration nor without its key ring.
    let text = std::fs::read_to_string(config).unwrap();
    std::fs::write(config, text.replace("keys:\n  file: keys/node-1.json", "keys:\n  plaintext: true"))
        .unwrap();
    assert_ne!(std::fs::read_to_string(config).unwrap(), text);
    cluster.spawn(1);
    assert_eq!(cluster.exit_code(1).await, Some(1));
    assert!(cluster.log("node-1.log").contains("the data directory is encrypted"));
    std::fs::write(config, &text).unwrap();
    let ring = Path::new(directory).join("key-ring");
    let kept = std::fs::read(&ring).unwrap();
    std::fs::remove_file(&ring).unwrap();
    cluster.spawn(1);
    assert_eq!(cluster.exit_code(1).await, Some(1));
    assert!(cluster.log("node-1.log").contains("has lost its file `key-ring`"));
    std::fs::write(&ring, kept).unwrap();
    cluster.spawn(1);
    cluster.spawn(2);
    cluster.wait_ready(1).await;
    cluster.wait_ready(2).await;
}

/// The id of a key file's current key.
fn current_key(file: &Path) -> String {
    KeyFile::open(file).unwrap().current()
}

/// Every key in the key ring of a stopped node: raw, in base64 and in hexadecimal.
async fn keys_of(cluster: &Cluster, number: usize) -> Vec<(&'static str, Vec<u8>)> {
    let directory = DataDirectory::existing(cluster.path(&format!("node-{number}"))).unwrap();
    let file = KeyFile::open(&cluster.path(&format!("keys/node-{number}.json"))).unwrap();
    let keys = KeyRing::read(&directory).unwrap().unwrap().open(&file).await.unwrap();
    let all: Vec<_> = keys.data.values().chain(keys.generations.values()).chain([&keys.names]).collect();
    assert!(all.len() >= 3, "a data key, one for names, and a generation");
    let forms = all.into_iter().flat_map(|key| {
        let hex: String = key.bytes().iter().map(|byte| format!("{byte:02x}")).collect();
        [
            ("a key of the ring", key.bytes().to_vec()),
            ("a key of the ring, base64", STANDARD.encode(key.bytes()).into_bytes()),
            ("a key of the ring, hexadecimal", hex.into_bytes()),
        ]
    });
    forms.collect()
}

/// Replaces the key-encryption key of node 2. The old one can be removed only when another wraps everything.
async fn replace_key_encryption_key(cluster: &Cluster) {
    let (file, config) = (cluster.path("keys/node-2.json"), cluster.path("node-2.yaml"));
    let (file_text, config) = (file.to_str().unwrap(), config.to_str().unwrap());
    let old = current_key(&file);
    let (done, output) = run(&["keys", "show", "--config", config]).await;
    assert!(
        done && output.contains(&format!("key-encryption key {old}: wraps data key 1, the key for names")),
        "{output}"
    );
    assert!(output.contains(": wraps generation 1"), "a generation has a key of its own: {output}");
    let remove = ["keys", "remove", "--file", file_text, "--key", &old, "--config", config];
    let (done, output) = run(&remove).await;
    assert!(!done && output.contains("KEY_IN_USE"), "it wraps: {output}");
    let (done, output) = run(&["keys", "add", "--file", file_text]).await;
    assert!(done, "{output}");
    let (done, output) = run(&remove).await;
    assert!(!done && output.contains("KEY_IN_USE") && output.contains("data key 1"), "{output}");
    let (done, output) = run(&["keys", "rewrap", "--config", config]).await;
    assert!(done, "{output}");
    let (done, output) = run(&remove).await;
    assert!(done, "{output}");
    let (done, output) = run(&["keys", "show", "--config", config]).await;
    assert!(done && !output.contains(&old) && output.contains(&current_key(&file)), "{output}");
}

/// Backs up into an S3-compatible store and restores from it, with the AWS KMS key of node 4's configuration.
async fn back_up_to_s3_and_restore(cluster: &Cluster, moto: &Moto, keys: &[(&str, &str)]) {
    let endpoint = format!("http://127.0.0.1:{}", moto.port);
    let store = [
        ("AWS_ENDPOINT_URL", "http://127.0.0.1:9"),
        ("AWS_ENDPOINT_URL_S3", endpoint.as_str()),
        ("AWS_ALLOW_HTTP", "true"),
        ("AWS_REGION", REGION),
    ];
    let environment = [keys, &store].concat();
    let config = cluster.path("node-4.yaml");
    let at = "s3://backups/acme/daily";
    let create = ["backup", "create", "--to", at, "--keys", config.to_str().unwrap()];
    let key = cluster.root_key();
    let none = cluster.try_ctl_in(1, &key, &create, &environment).await.unwrap_err();
    assert!(none.contains("NoSuchBucket") || none.contains("no such bucket"), "{none}");
    let made = crate::http::send(hyper::Method::PUT, &format!("{endpoint}/backups"), &[], "").await.unwrap();
    assert_eq!(made.status, 200, "{}", made.text());
    let first = cluster.try_ctl_in(1, &key, &create, &environment).await.unwrap();
    let mut client = cluster.client(1, &cluster.key("developer")).await;
    client.call("demo__echo", json!({"text": "x"})).await;
    let second = cluster.try_ctl_in(1, &key, &create, &environment).await.unwrap();
    assert!(second["log_index"].as_u64() > first["log_index"].as_u64(), "{first} {second}");
    let (listed, output) =
        run_in(&["ctl", "--output", "json", "backup", "list", "--from", at], &environment).await;
    let all: serde_json::Value = serde_json::from_str(&output).unwrap();
    assert!(listed && all.as_array().unwrap().len() == 2, "{output}");
    let verify = ["ctl", "backup", "verify", "--from", at];
    let (valid, output) = run_in(&verify, &environment).await;
    assert!(!valid && output.contains("--keys"), "{output}");
    let (valid, output) =
        run_in(&[&verify[..], &["--keys", config.to_str().unwrap()]].concat(), &environment).await;
    assert!(valid, "{output}");
    // An AWS profile alone is enough for the bucket and for KMS.
    let (profiles, program) = (cluster.path("profiles"), cluster.path("credentials.sh"));
    let given = r#"{"Version":1,"AccessKeyId":"AKIATEST","SecretAccessKey":"s"}"#;
    std::fs::write(&program, format!("echo '{given}'\n")).unwrap();
    let profile = format!(
        "[profile backups]\nregion = {REGION}\ncredential_process = sh {}\nservices = own\n\
         [services own]\ns3 =\n  endpoint_url = {endpoint}\n",
        program.display()
    );
    std::fs::write(&profiles, profile).unwrap();
    let by_profile = [
        ("AWS_PROFILE", "backups"),
        ("AWS_CONFIG_FILE", profiles.to_str().unwrap()),
        ("AWS_ACCESS_KEY_ID", ""),
        ("AWS_EC2_METADATA_DISABLED", "true"),
        ("AWS_ALLOW_HTTP", "true"),
    ];
    let (valid, output) =
        run_in(&[&verify[..], &["--keys", config.to_str().unwrap()]].concat(), &by_profile).await;
    assert!(valid, "{output}");
    // Restore to a new node whose configuration names the same KMS key.
    let text = std::fs::read_to_string(&config).unwrap();
    let fresh = cluster.path("fresh.yaml");
    std::fs::write(&fresh, text.replace("data-4", "fresh")).unwrap();
    let restore = ["restore", "--from", at, "--config", fresh.to_str().unwrap()];
    let (restored, output) = run_in(&restore, &environment).await;
    assert!(restored, "{output}");
    let directory = cluster.path("fresh");
    let doctor = ["doctor", directory.to_str().unwrap(), "--config", fresh.to_str().unwrap()];
    let (sound, output) = run_in(&doctor, &environment).await;
    assert!(sound, "{output}");
}

/// Changes the election times while node 4 cannot reach its KMS. The node keeps running with the old times, and
/// restarts with the new ones when it can get its keys.
async fn change_times_without_kms(cluster: &Cluster, kms: &Proxy) {
    let times = ["--heartbeat-ms", "120", "--election-ms-min", "600", "--election-ms-max", "1200"];
    cluster.ctl(1, &[&["cluster", "settings", "set"][..], &times].concat()).await;
    let timed = async |wanted: [bool; 4]| {
        let status = cluster.try_ctl(1, &cluster.root_key(), &["cluster", "status"]).await;
        status.is_ok_and(|status| {
            let members = status["members"].as_array().unwrap();
            members.iter().map(|member| member["timed"] == true).eq(wanted)
        })
    };
    eventually("all others run with the new times", async || timed([true, true, true, false]).await).await;
    let log = || cluster.log("node-4.log");
    eventually("node 4 logs that it waits for its keys", async || log().contains("TIMES_WAIT_FOR_KEYS"))
        .await;
    let mut client = cluster.client(4, &cluster.key("developer")).await;
    assert!(client.call("demo__echo", json!({"text": "x"})).await.receipt().is_some(), "the node must serve");
    kms.set(Fault::None);
    eventually("node 4 runs with the new times, too", async || timed([true; 4]).await).await;
    cluster.wait_ready(4).await;
}

/// A node with AWS KMS waits sealed until KMS answers. Then it runs on without KMS until its next start.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn extended_node_waits_sealed_for_kms_then_runs_without_it() {
    let mut cluster = Cluster::start(92).await;
    let moto = Moto::start().await;
    let kms = Proxy::start(&moto).await;
    let arn = moto.key(REGION).await;
    prepare(&cluster, 4, "node-4", "pki", &token(&cluster).await).await;
    let config = cluster.path("node-4.yaml");
    let text = std::fs::read_to_string(&config).unwrap();
    let place = format!("{{ key_id: '{arn}', region: {REGION}, endpoint: 'http://127.0.0.1:{}' }}", kms.port);
    let own = text.replace("keys: { file: keys/node-1.json }", &format!("keys: {{ aws_kms: {place} }}"));
    assert_ne!(own, text);
    std::fs::write(&config, own).unwrap();
    let environment = [("AWS_ACCESS_KEY_ID", "AKIATEST"), ("AWS_SECRET_ACCESS_KEY", "planted-aws-secret-9d")];
    let is_sealed = async |cluster: &Cluster, why: &str| {
        let answer = crate::http::get(&format!("{}/health", cluster.http_url(4)), None).await;
        answer.is_ok_and(|answer| {
            answer.status == 503 && answer.text().contains("sealed") && answer.text().contains(why)
        })
    };
    kms.set(Fault::Answers(400, "DisabledException"));
    cluster.spawn_in(4, &environment);
    eventually("node 4 reports that it is sealed", async || is_sealed(&cluster, "DisabledException").await)
        .await;
    assert_eq!(cluster.get(4, "/health/live", None).await.status, 200);
    assert_eq!(cluster.get(4, "/health/ready", None).await.status, 503);
    assert!(!cluster.path("data-4/key-ring").exists(), "the node must not create its files");
    kms.set(Fault::None);
    cluster.wait_ready(4).await;

    back_up_to_s3_and_restore(&cluster, &moto, &environment).await;

    // KMS becomes unreachable, and the node serves on.
    kms.set(Fault::Drops);
    let asked = *kms.asked.lock();
    let mut client = cluster.client(4, &cluster.key("developer")).await;
    for _ in 0..50 {
        assert!(client.call("demo__echo", json!({"text": "x"})).await.receipt().is_some());
    }
    assert_eq!(*kms.asked.lock(), asked, "calls must not use KMS");
    change_times_without_kms(&cluster, &kms).await;
    kms.set(Fault::Drops);

    // The node restarts without KMS: it waits sealed, and the others serve.
    cluster.kill(4);
    cluster.spawn_in(4, &environment);
    eventually("node 4 is sealed again", async || is_sealed(&cluster, "cannot be reached").await).await;
    assert_eq!(cluster.get(4, "/health/live", None).await.status, 200);
    let mut other = cluster.client(1, &cluster.key("developer")).await;
    assert!(other.call("demo__echo", json!({"text": "x"})).await.receipt().is_some());
    kms.set(Fault::None);
    cluster.wait_ready(4).await;
    let log = cluster.log("node-4.log");
    assert!(log.contains("KEYS_UNAVAILABLE") && log.contains("KEYS_REFUSED"), "{log}");
    assert!(!log.contains("planted-aws-secret-9d"), "the log shows the credentials");
}
