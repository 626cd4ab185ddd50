//! Parses the metrics of a node.

use std::time::Duration;

/// A node's metrics, in Prometheus' text format.
pub struct Metrics(pub String);

pub struct Sample<'m> {
    labels: &'m str,
    pub value: f64,
}

impl<'m> Sample<'m> {
    /// No label of a node holds a comma or a quote.
    pub fn label(&self, name: &str) -> &'m str {
        let mut pairs = self.labels.split(',').filter_map(|pair| pair.split_once('='));
        pairs.find(|(known, _)| *known == name).map_or("", |(_, value)| value.trim_matches('"'))
    }
}

impl Metrics {
    /// `name` is without the prefix that all metrics have.
    pub fn samples(&self, name: &'static str) -> impl Iterator<Item = Sample<'_>> {
        self.0.lines().filter_map(move |line| {
            let (labels, value) = line.strip_prefix("only1mcp_")?.strip_prefix(name)?.rsplit_once(' ')?;
            let labels =
                if labels.is_empty() { labels } else { labels.strip_prefix('{')?.strip_suffix('}')? };
            Some(Sample { labels, value: value.parse().ok()? })
        })
    }

    pub fn value(&self, name: &'static str) -> Option<f64> {
        self.samples(name).next().map(|sample| sample.value)
    }
}

/// Why a member's metrics were not read, and what to do about it.
pub struct MetricsUnread {
    pub why: String,
    pub advice: &'static str,
}

/// Converts a metric in seconds. A negative value becomes 0.
pub fn milliseconds(seconds: f64) -> u64 {
    Duration::try_from_secs_f64(seconds).map_or(0, |time| u64::try_from(time.as_millis()).unwrap_or(u64::MAX))
}
