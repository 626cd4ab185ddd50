//! The files of a plan: for nodes, the chart, AWS and the archive.

use std::collections::BTreeMap;

use serde_json::{Value, json};

use crate::deployment::{Encryption, Replication, Role, Storage};
use crate::haproxy;
use crate::plan::{ADMIN_PORT, HTTP_PORT, Node, PEER_PORT, Plan};
use crate::voters::count;

pub const JOIN_SECRET: &str = "/etc/only1mcp/join.secret";
pub const KEY_FILE: &str = "/var/lib/only1mcp-keys/node.keys";
pub const ADMINISTRATOR_KEY: &str = "/var/lib/only1mcp-keys/administrator.key";
pub const CERTIFICATES: &str = "/run/only1mcp/pki";
/// A minute above the `idle_timeout` of the load balancer in `deploy/terraform`. If a node closed first, clients could get 502.
const IDLE_TIMEOUT_MS: u64 = 3_660_000;

/// File contents by relative path.
pub type Files = BTreeMap<String, String>;
type Written<T = String> = Result<T, serde_norway::Error>;

pub fn of(plan: &Plan<'_>) -> Written<Files> {
    let (mut files, balancing) = (Files::new(), &plan.deployment.load_balancing);
    for node in &plan.nodes {
        files.insert(format!("nodes/{}.yaml", node.name), configuration(plan, node, false)?);
    }
    for region in &plan.regions {
        files.insert(format!("helm/{region}.yaml"), values(plan, region)?);
        if let Some(internal) = &balancing.internal {
            files.insert(format!("haproxy/{region}.cfg"), haproxy::configuration(plan, internal, region));
        }
    }
    if balancing.external.is_some() {
        files.insert("aws/health-check.json".to_owned(), format!("{:#}\n", target_group(plan)));
    }
    if let Some(storage) = &plan.deployment.storage {
        files.insert("archive.yaml".to_owned(), archive(plan, storage)?);
    }
    files.insert("aws/terraform.tfvars.json".to_owned(), format!("{:#}\n", variables(plan)?));
    Ok(files)
}

fn yaml(comment: &str, value: &Value) -> Written {
    Ok(format!("# {}\n{}", comment.replace('\n', "\n# "), serde_norway::to_string(value)?))
}

/// Conditionally adds the fields of `more`.
fn with(mut object: Value, is_wanted: bool, more: Value) -> Value {
    if let (true, Some(fields), Value::Object(more)) = (is_wanted, object.as_object_mut(), more) {
        fields.extend(more);
    }
    object
}

fn kms_key(plan: &Plan<'_>, region: &str) -> Value {
    json!({ "key_id": format!("alias/{}", plan.args.name), "region": region })
}

pub(crate) const VAULT_TOKEN: &str = "/etc/only1mcp/vault/token";
pub(crate) const PIN_FILE: &str = "/etc/only1mcp/hsm/pin";

/// Returns the section `keys:` for `--vault` or `--pkcs11`.
fn key_service(plan: &Plan<'_>, auth: &Value) -> Option<Value> {
    let name = &plan.args.name;
    if let Some(address) = &plan.args.vault {
        return Some(json!({ "vault": { "address": address, "key": name, "auth": auth } }));
    }
    let library = plan.args.pkcs11.as_ref()?;
    Some(json!({ "pkcs11": { "library": library, "token": name, "pin_file": PIN_FILE, "key": name } }))
}

fn configuration(plan: &Plan<'_>, node: &Node<'_>, by_terraform: bool) -> Written {
    let port =
        |port| json!({ "listen": format!("0.0.0.0:{port}"), "advertise": format!("{}:{port}", node.host) });
    let peers: Vec<String> = plan.nodes.iter().map(|node| format!("{}:{PEER_PORT}", node.host)).collect();
    let far = json!({ "heartbeat_ms": 300, "election_ms_min": 1500, "election_ms_max": 3000 });
    let keys = if by_terraform || plan.args.aws_kms {
        json!({ "aws_kms": kms_key(plan, node.region), "cluster": plan.args.name })
    } else {
        key_service(plan, &json!({ "token_file": VAULT_TOKEN }))
            .unwrap_or_else(|| json!({ "file": KEY_FILE }))
    };
    // Terraform gets the proxies as a variable, because it adds its own.
    let proxies = json!({ "trusted_proxies": { "x_forwarded_for": plan.args.trusted_proxies } });
    let http = with(port(HTTP_PORT), !by_terraform && !plan.args.trusted_proxies.is_empty(), proxies);
    let fields = json!({
        "name": node.name,
        "region": node.region,
        "zone": node.zone,
        // A volume may be mounted above it, whose root has lost+found.
        "data_dir": "/var/lib/only1mcp/data",
        "http": with(http, by_terraform, json!({ "idle_timeout_ms": IDLE_TIMEOUT_MS })),
        "peer": port(PEER_PORT),
        "admin": port(ADMIN_PORT),
        "console": { "port": plan.args.console },
        "keys": keys,
        "form": with(json!({ "cluster_name": plan.args.name }), plan.is_far(), far),
        "cluster": {
            "voter": node.voter,
            "secret_file": JOIN_SECRET,
            "certificate_dir": CERTIFICATES,
            "administrator_key_file": ADMINISTRATOR_KEY,
            "peers": peers,
        },
    });
    yaml(&format!("/etc/only1mcp/node.yaml of {}, by `only1mcp plan`.", node.host), &fields)
}

/// One release for a region, so that one disruption budget covers its voters. The chart spreads them over the zones.
fn values(plan: &Plan<'_>, region: &str) -> Written {
    let domain = &plan.args.domain;
    let replicas = |region: &str| plan.nodes.iter().filter(|node| node.region == region).count();
    let mut peers = Vec::new();
    for release in &plan.regions {
        peers.extend((0..replicas(release)).map(|pod| format!("{release}-{pod}.{domain}:{PEER_PORT}")));
    }
    let zones: Vec<&str> =
        plan.zones.iter().filter(|zone| zone.region == region).map(|zone| zone.name).collect();
    let fields = json!({
        "clusterName": plan.args.name,
        "timing": plan.timing(),
        "region": region,
        "zones": zones,
        "console": { "port": plan.args.console },
        "replicas": replicas(region),
        "voters": count(&plan.zones, |zone| zone.region == region),
    });
    let fields = with(fields, plan.is_far(), json!({ "peerDomain": domain, "peers": peers }));
    let fields = with(fields, plan.args.aws_kms, json!({ "keys": { "awsKms": kms_key(plan, region) } }));
    let service = key_service(plan, &json!({ "kubernetes": { "role": plan.args.name } }));
    let fields = with(fields, service.is_some(), json!({ "keys": service }));
    let proxies = json!({ "trustedProxies": { "http": { "xForwardedFor": plan.args.trusted_proxies } } });
    let fields = with(fields, !plan.args.trusted_proxies.is_empty(), proxies);
    let mut comment = format!(
        "By `only1mcp plan`: helm install {region} deploy/helm/only1mcp -f {region}.yaml\n\
         The scheduler spreads voters evenly over the zones, and no pod is on standby."
    );
    if plan.is_far() {
        comment += "\nKeep that name of the release. Give all regions the same join secret, let the names below lead \
                    to the pods,\nand add the other regions' networks as networkPolicy.peers.";
    }
    yaml(&comment, &fields)
}

/// Shape: the input of `aws elbv2 modify-target-group`.
fn target_group(plan: &Plan<'_>) -> Value {
    let check = plan.health_check();
    json!({
        "HealthCheckProtocol": "HTTPS",
        "HealthCheckPort": "traffic-port",
        "HealthCheckPath": check.path,
        "HealthCheckIntervalSeconds": check.interval,
        "HealthCheckTimeoutSeconds": check.timeout,
        "HealthyThresholdCount": check.healthy_threshold,
        "UnhealthyThresholdCount": check.unhealthy_threshold,
        "Matcher": { "HttpCode": "200" },
    })
}

/// The bucket name is not generated here, because anyone could register a guessable name.
fn archive(plan: &Plan<'_>, storage: &Storage) -> Written {
    let sink = json!({
        "id": "archive",
        "type": "s3",
        "url": "s3://${ARCHIVE_BUCKET}",
        "region": plan.primary,
        "node_identity": true,
        "tenants": ["*"],
        "from_start": true,
        "replicated": storage.replication == Replication::CrossRegion,
        "encryption": storage.encryption,
    });
    let sink = with(sink, storage.encryption == Encryption::Kms, json!({ "kms_key": "${ARCHIVE_KEY}" }));
    yaml(
        "The archive of the audit trail, by `only1mcp plan`. Terraform's output `archive` has the variables.",
        &json!({ "sinks": [with(sink, true, json!(storage.days()))] }),
    )
}

/// Shape: `deploy/terraform/variables.tf`.
fn variables(plan: &Plan<'_>) -> Written<Value> {
    let mut regions = BTreeMap::<&str, BTreeMap<&str, Value>>::new();
    for node in &plan.nodes {
        let (standby, configuration) = (node.role == Role::Standby, configuration(plan, node, true)?);
        let fields = json!({ "zone": node.zone, "standby": standby, "configuration": configuration });
        regions.entry(node.region).or_default().insert(&node.name, fields);
    }
    let archive = plan.deployment.storage.as_ref().map(|storage| {
        let bucket = json!({
            "copy_region": plan.regions.get(1).filter(|_| storage.replication == Replication::CrossRegion),
            "kms": storage.encryption == Encryption::Kms,
            "versioning": storage.versioning,
        });
        with(bucket, true, json!(storage.days()))
    });
    Ok(json!({
        "name": plan.args.name,
        "domain": plan.args.domain,
        "primary_region": plan.primary,
        "health_check": plan.deployment.load_balancing.external.as_ref().map(|external| &external.health_check),
        "archive": archive,
        "trusted_proxies": plan.args.trusted_proxies,
        "nodes": regions,
    }))
}
