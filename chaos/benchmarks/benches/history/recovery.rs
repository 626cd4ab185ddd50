//! Measures the recovery point and the recovery time after the loss of all nodes.
//!
//! A node takes a backup every minute while a client writes. It is killed just before the next backup is due, and its
//! disk is deleted. The writes that the restored cluster lacks give the recovery point.

use std::path::Path;
use std::process::Command;
use std::thread::sleep;
use std::time::{Duration, Instant};

use only1mcp_company::history::figures::Figures;
use only1mcp_company::history::filled::History;
use only1mcp_company::history::server::Server;
use only1mcp_company::{Site, Workload};

const SCHEDULE: &str = "backup: { to: backups, keys_file: backup-keys.yaml, interval_minutes: 1, \
                        key_table: { to: key-table, recovery: public.pem } }\n";
const RESTORE: &str =
    "restore --from backups --config node-1.yaml --key-table key-table --recovery-private private.pem";
const AGE: &str = "only1mcp_backup_recovery_point_age_seconds";
const KILL_AT_AGE_SECONDS: f64 = 58.0;
const WRITE_PAUSE: Duration = Duration::from_millis(500);

pub fn run(program: &Path, directory: &Path, cache: Option<&Path>, workload: Workload, days: u64) -> Figures {
    let History { site, filled, .. } = History::prepare(directory, cache, workload, days);
    let mut figures = Figures::default();
    let mut add = |name: &str, value: f64| figures.add(name, "", Ok(value));
    let start = |number| Server::start(program, &site, number, &filled.operator_key).unwrap();
    add("calls", filled.calls as f64);
    schedule_backups(program, &site);

    let (mut server, began) = (start(1), Instant::now());
    // The key table is written last.
    server.wait_until("the first backup", |_| site.root().join("key-table").exists()).unwrap();
    add("first backup and its verification, s", began.elapsed().as_secs_f64());
    // The node records the backup after that.
    sleep(4 * WRITE_PAUSE);
    let mut writes = Vec::new();
    let mut write = || {
        server
            .ctl(&format!("principal create marker-{} --kind service --tenant system", writes.len()))
            .unwrap();
        writes.push(Instant::now());
        sleep(WRITE_PAUSE);
        server.metric(AGE).unwrap_or(0.0)
    };
    // The age falls with each backup. The interval after the first one is not typical, so the next is measured.
    let (mut age, mut peaks) = (0.0, Vec::new());
    while peaks.len() < 2 || age < KILL_AT_AGE_SECONDS {
        let before = std::mem::replace(&mut age, write());
        if age + 1.0 < before {
            peaks.push(before);
        }
        assert_eq!(server.metric("only1mcp_backup_failures"), Some(0.0));
    }
    assert!(Command::new("kill").args(["-KILL", &server.pid().to_string()]).status().unwrap().success());
    let lost_at = Instant::now();
    drop(server);
    std::fs::remove_dir_all(site.root().join("node-1")).unwrap();

    let began = Instant::now();
    execute(program, &site, RESTORE);
    add("recovery time: restored, s", began.elapsed().as_secs_f64());
    let mut server = start(1);
    add("  the first node is ready, s", began.elapsed().as_secs_f64());
    let mut joiners = [2, 3].map(|number| {
        site.add_node(number).unwrap();
        let token = server.ctl("cluster join-token").unwrap();
        std::fs::write(site.root().join(format!("node-{number}.token")), token["token"].as_str().unwrap())
            .unwrap();
        start(number)
    });
    server.wait_until("three nodes vote", |server| voters(server) == 3).unwrap();
    add("  three nodes vote, s", began.elapsed().as_secs_f64());
    for joiner in &mut joiners {
        joiner
            .wait_until("it has all segments", |it| it.metric("only1mcp_audit_segments_lacking") == Some(0.0))
            .unwrap();
    }
    add("  all three have the whole history, s", began.elapsed().as_secs_f64());

    let numbers: Vec<usize> = (0..writes.len()).collect();
    let kept = numbers.partition_point(|number| {
        server.ctl(&format!("principal show marker-{number} --tenant system")).is_ok()
    });
    add(
        "recovery point: age of the newest write that survived, s",
        (lost_at - writes[kept - 1]).as_secs_f64(),
    );
    add("  highest age that the node reported, s", peaks[1]);
    assert_eq!(server.ctl("audit verify").unwrap()["valid"], true);
    figures
}

fn schedule_backups(program: &Path, site: &Site) {
    execute(program, site, "keys init --file backup.keys");
    execute(program, site, "keys recovery-init --private private.pem --public public.pem");
    std::fs::write(site.root().join("backup-keys.yaml"), "keys: { file: backup.keys }").unwrap();
    let config = std::fs::read_to_string(site.config_file(1)).unwrap();
    std::fs::write(site.config_file(1), config + SCHEDULE).unwrap();
}

fn execute(program: &Path, site: &Site, line: &str) {
    let output = Command::new(program).args(line.split(' ')).current_dir(site.root()).output().unwrap();
    assert!(output.status.success(), "{line}: {}", String::from_utf8_lossy(&output.stderr));
}

fn voters(server: &Server<'_>) -> usize {
    let status = server.ctl("cluster status").unwrap_or_default();
    status["members"].as_array().into_iter().flatten().filter(|member| member["role"] == "voter").count()
}
