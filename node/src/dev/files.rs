//! The files that the nodes of a new development cluster start with: certificates, key files, configurations.

use std::net::{IpAddr, Ipv4Addr};
use std::path::Path;

use only1mcp_domain::time::TimestampMs;
use only1mcp_keys::KeyFile;
use only1mcp_storage::atomic_file;

use crate::config::NodeConfig;
use crate::dev::plan::{self, Plan};
use crate::{pki, print};

const CERTIFICATE_DAYS: u32 = 365;

/// Creates missing files. Files left by an earlier start that formed no cluster are reused, or renamed if incomplete;
/// nothing is deleted.
pub fn make(dir: &Path, plan: &Plan) -> anyhow::Result<()> {
    let names: Vec<String> = (1..=plan.nodes).map(|number| format!("node-{number}")).collect();
    certificates(dir, &names)?;
    let keys = dir.join("keys");
    std::fs::create_dir_all(&keys)?;
    for name in &names {
        let path = keys.join(format!("{name}.json"));
        // An existing key file is kept, because the node's data directory may be encrypted with it.
        if std::fs::metadata(&path).map_or(0, |found| found.len()) == 0 {
            KeyFile::create(&path)?;
        }
    }
    for number in 1..=plan.nodes {
        std::fs::write(plan::config(dir, number), configuration(plan, number)?)?;
    }
    Ok(())
}

/// Moves the console to the HTTP port in configurations that an earlier version wrote.
pub fn add_console(dir: &Path, plan: &Plan) -> anyhow::Result<()> {
    for path in (1..=plan.nodes).map(|number| plan::config(dir, number)) {
        if NodeConfig::read(&path)?.console.is_none() {
            let text = std::fs::read_to_string(&path)?;
            std::fs::write(&path, format!("{}\nconsole:\n  port: http\n", text.trim_end()))?;
        }
    }
    Ok(())
}

/// Renames a directory that an interrupted start left incomplete.
pub fn set_aside(dir: &Path, name: &str) -> anyhow::Result<()> {
    let path = dir.join(name);
    let aside =
        (1..).map(|number| dir.join(format!("{name}-incomplete-{number}"))).find(|aside| !aside.exists());
    if let Some(aside) = aside {
        print::progress(format!("{} is incomplete: it is now {}", path.display(), aside.display()));
        atomic_file::rename(&path, &aside)?;
    }
    Ok(())
}

/// A CA for this cluster alone, and a certificate for each node.
fn certificates(dir: &Path, names: &[String]) -> anyhow::Result<()> {
    let validity = pki::Validity::new(TimestampMs(crate::host::HostClock.now_ms()), CERTIFICATE_DAYS)?;
    let path = dir.join("pki");
    let is_whole = [pki::CA_BUNDLE_FILE, pki::CA_KEY_FILE].iter().all(|file| path.join(file).exists());
    if path.exists() && !is_whole {
        set_aside(dir, "pki")?;
    }
    let directory = pki::PkiDirectory::new(&path);
    if !path.exists() {
        directory.save_authority(&pki::Authority::create(validity)?, pki::Overwrite::Refuse)?;
    }
    let authority = directory.authority()?;
    for name in names {
        if path.join(format!("{name}.pem")).exists() {
            continue;
        }
        let subject = pki::NodeSubject {
            name: name.clone(),
            dns: vec!["localhost".to_owned()],
            ips: vec![IpAddr::V4(Ipv4Addr::LOCALHOST)],
        };
        // The key is written first, so a key without its certificate was never used.
        pki::PkiDirectory::save_issued(
            &path,
            name,
            &authority.issue_node(&subject, validity)?,
            pki::Overwrite::Replace,
        )?;
    }
    Ok(())
}

fn configuration(plan: &Plan, number: u16) -> anyhow::Result<String> {
    let ports = plan.ports;
    let name = format!("node-{number}");
    let zone = format!("zone-{}", char::from(b'a' + u8::try_from(number.saturating_sub(1) % 3)?));
    let join = if number == 1 {
        String::new()
    } else {
        format!("join: {{ peers: ['127.0.0.1:{}'], token_file: join-{number}.token }}\n", ports.peer(1)?)
    };
    let keys = if plan.plaintext { "plaintext: true".to_owned() } else { format!("file: keys/{name}.json") };
    let text = format!(
        "name: {name}\n\
         data_dir: {name}\n\
         region: local\n\
         zone: {zone}\n\
         peer: {{ listen: '127.0.0.1:{}', tls: {{ cert: pki/{name}.pem, key: pki/{name}-key.pem, ca: pki/ca.pem }} }}\n\
         admin: {{ listen: '127.0.0.1:{}', tls: {{ cert: pki/{name}.pem, key: pki/{name}-key.pem, ca: pki/ca.pem }} }}\n\
         http: {{ listen: '127.0.0.1:{}' }}\n\
         console: {{ port: http }}\n\
         keys: {{ {keys} }}\n\
         form: {{ cluster_name: dev }}\n\
         shutdown_ms: 3000\n\
         {join}",
        ports.peer(number)?,
        ports.admin(number)?,
        ports.http(number)?,
    );
    // Written from `NodeConfig` with every default, so that each field can be changed in place.
    let mut config: NodeConfig = only1mcp_yaml::from_str(&text).map_err(anyhow::Error::msg)?;
    // Below the value from which each node would reserve disk space.
    config.disk_low_bytes = 100 << 20;
    Ok(serde_norway::to_string(&config)?)
}
