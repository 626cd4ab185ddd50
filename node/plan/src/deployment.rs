//! The schema of `ha-deployment.yaml`. Unknown fields are errors, except in sections that are not used.

use std::collections::BTreeMap;

use serde::de::IgnoredAny;
use serde::{Deserialize, Serialize};

#[derive(Deserialize)]
#[serde(deny_unknown_fields, expecting = "a file that begins with `high_availability:`")]
pub struct File {
    pub high_availability: Deployment,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Deployment {
    pub topology: Topology,
    #[serde(default)]
    pub load_balancing: LoadBalancing,
    #[serde(default, rename = "database")]
    _database: IgnoredAny,
    #[serde(default, rename = "cache")]
    _cache: IgnoredAny,
    pub storage: Option<Storage>,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Topology {
    pub regions: Vec<Region>,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Region {
    pub name: String,
    #[serde(default)]
    pub primary: bool,
    pub availability_zones: Vec<BTreeMap<String, ZoneSpec>>,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields, expecting = "`nodes` and `role`, indented beneath the zone's name")]
pub struct ZoneSpec {
    pub nodes: u16,
    #[serde(default)]
    pub role: Role,
}

#[derive(Clone, Copy, Default, PartialEq, Eq, Deserialize, Serialize)]
#[serde(rename_all = "snake_case")]
pub enum Role {
    #[default]
    Active,
    Standby,
}

#[derive(Default, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct LoadBalancing {
    pub external: Option<External>,
    pub internal: Option<Internal>,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub struct External {
    #[serde(rename = "type")]
    pub kind: String,
    #[serde(default)]
    pub health_check: HealthCheck,
}

#[derive(Clone, Deserialize, Serialize)]
#[serde(deny_unknown_fields, default)]
pub struct HealthCheck {
    pub path: String,
    pub interval: Seconds,
    pub timeout: Seconds,
    pub healthy_threshold: u64,
    pub unhealthy_threshold: u64,
}

impl Default for HealthCheck {
    fn default() -> Self {
        Self {
            path: "/health/ready".to_owned(),
            interval: Whole(5),
            timeout: Whole(2),
            healthy_threshold: 2,
            unhealthy_threshold: 3,
        }
    }
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Internal {
    #[serde(rename = "type")]
    pub kind: String,
    #[serde(default)]
    pub algorithm: Algorithm,
    #[serde(default)]
    pub session_affinity: bool,
}

#[derive(Clone, Copy, Default, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Algorithm {
    #[default]
    LeastConnections,
    RoundRobin,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Storage {
    #[serde(rename = "type")]
    pub kind: String,
    #[serde(default)]
    pub replication: Replication,
    #[serde(default)]
    pub encryption: Encryption,
    #[serde(default)]
    pub versioning: bool,
    #[serde(default)]
    pub lifecycle: Vec<BTreeMap<Stage, Days>>,
}

#[derive(Clone, Copy, Default, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Replication {
    #[default]
    None,
    CrossRegion,
}

#[derive(Clone, Copy, Default, PartialEq, Eq, Deserialize, Serialize)]
#[serde(rename_all = "snake_case")]
pub enum Encryption {
    #[default]
    S3,
    Kms,
}

/// Deserialized with the file's field names, serialized with those of a sink.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Deserialize, Serialize)]
pub enum Stage {
    #[serde(rename(deserialize = "transition_to_ia", serialize = "infrequent_after_days"))]
    Infrequent,
    #[serde(rename(deserialize = "transition_to_glacier", serialize = "glacier_after_days"))]
    Glacier,
    #[serde(rename(deserialize = "expiration", serialize = "retention_days"))]
    Expired,
}

/// A duration that is a whole number of a unit, and not zero.
#[derive(Clone, Copy, Deserialize, Serialize)]
#[serde(try_from = "String")]
pub struct Whole<const UNIT_MS: u64>(pub u64);
pub type Seconds = Whole<1_000>;
pub type Days = Whole<86_400_000>;

impl<const UNIT_MS: u64> TryFrom<String> for Whole<UNIT_MS> {
    type Error = String;

    fn try_from(text: String) -> Result<Self, String> {
        let ms = only1mcp_files::values::duration(&text)?;
        let unit = only1mcp_files::values::exact_duration_text(UNIT_MS);
        let fits = ms.is_multiple_of(UNIT_MS) && (1..=36_500).contains(&(ms / UNIT_MS));
        need(fits, &format!("{text:?} has to be {unit} times a whole number from 1 to 36500"))?;
        Ok(Self(ms / UNIT_MS))
    }
}

impl LoadBalancing {
    pub fn check(&self) -> Result<(), String> {
        let known = self.internal.as_ref().is_none_or(|internal| internal.kind == "haproxy");
        need(known, "load_balancing.internal.type: write haproxy, or leave `internal` out")?;
        let Some(External { kind, health_check }) = &self.external else { return Ok(()) };
        need(kind == "aws_alb", "load_balancing.external.type: write aws_alb, or leave `external` out")?;
        health_check.check().map_err(|problem| format!("load_balancing.external.health_check.{problem}"))
    }
}

impl HealthCheck {
    /// The bounds are those of an Application Load Balancer.
    fn check(&self) -> Result<(), String> {
        let reports_readiness = ["/health", "/health/ready"].contains(&self.path.as_str());
        need(
            reports_readiness,
            "path: write /health or /health/ready; no other path reports whether a node accepts calls",
        )?;
        need((5..=300).contains(&self.interval.0), "interval: write 5s to 300s")?;
        let fits = (2..=120).contains(&self.timeout.0) && self.timeout.0 < self.interval.0;
        need(fits, "timeout: write 2s to 120s, and less than the interval")?;
        need((2..=10).contains(&self.healthy_threshold), "healthy_threshold: write 2 to 10")?;
        need((2..=10).contains(&self.unhealthy_threshold), "unhealthy_threshold: write 2 to 10")
    }

    /// The longest time that an unresponsive node stays in a load balancer.
    pub fn notices_within_s(&self) -> u64 {
        self.unhealthy_threshold * (self.interval.0 + self.timeout.0)
    }
}

impl Storage {
    pub fn check(&self, regions: usize) -> Result<(), String> {
        need(self.kind == "s3", "storage.type: write s3, or leave `storage` out")?;
        need(
            self.replication == Replication::None || (regions > 1 && self.versioning),
            "storage.replication: cross-region needs a second region and `versioning: true`; or write none",
        )?;
        let days = self.days();
        need(
            days.len() == self.lifecycle.iter().flatten().count() && days.values().is_sorted_by(|a, b| a < b),
            "storage.lifecycle: give each step once, and transition_to_ia < transition_to_glacier < expiration",
        )
    }

    pub fn days(&self) -> BTreeMap<Stage, u64> {
        self.lifecycle.iter().flatten().map(|(stage, days)| (*stage, days.0)).collect()
    }
}

pub fn need(holds: bool, problem: &str) -> Result<(), String> {
    if holds { Ok(()) } else { Err(problem.to_owned()) }
}

/// Whether a name can be part of a host name. Such a name is safe in paths and in HAProxy's configuration, too.
pub fn is_label(text: &str) -> bool {
    let is_plain = |byte: u8| byte.is_ascii_lowercase() || byte.is_ascii_digit();
    text.len() <= 63 && text.split('-').all(|word| !word.is_empty() && word.bytes().all(is_plain))
}
