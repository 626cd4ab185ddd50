//! `metrics.md`: names, types, labels and help texts, from the exposition of a running node. Notes are kept on the page.

use std::collections::BTreeMap;

use serde_json::json;

use super::{METRICS, check_or_write, table};
use crate::cluster::Cluster;

const BASE_PORT: u16 = 15_900;

#[derive(Default)]
struct Family {
    kind: String,
    help: String,
    /// `None` if the family has no samples, as when it only counts failures. The page's labels are then kept.
    labels: Option<Vec<String>>,
}

#[tokio::test]
async fn metric_reference_is_current() {
    let cluster = Cluster::start_at(BASE_PORT, &["--nodes", "1"], &[]).await;
    // Families that are labeled by tenant, tool or reason have no samples before the first call and refusal.
    let mut client = cluster.client(1, &cluster.key("developer")).await;
    assert!(client.call("demo__echo", json!({"text": "x"})).await.receipt().is_some());
    assert!(client.call("demo__admin_only", json!({})).await.refusal().is_some());
    let answer = cluster.get(1, "/metrics", Some(&cluster.root_key())).await;
    assert_eq!(answer.status, 200);
    let families = families(&answer.text());
    check_or_write(METRICS, |page| {
        table::update(page, "metric", &families.keys().cloned().collect(), |name, cells| {
            let family = &families[name];
            cells[0].clone_from(&family.kind);
            if let Some(labels) = &family.labels {
                cells[1] = labels.iter().map(|label| format!("`{label}`")).collect::<Vec<_>>().join(", ");
            }
            cells[2] = table::escape(&family.help);
        })
    });
}

fn families(exposition: &str) -> BTreeMap<String, Family> {
    let mut families = BTreeMap::<String, Family>::new();
    let mut current = "";
    for line in exposition.lines() {
        if let Some((name, help)) = line.strip_prefix("# HELP ").and_then(|rest| rest.split_once(' ')) {
            help.clone_into(&mut families.entry(name.to_owned()).or_default().help);
        } else if let Some((name, kind)) = line.strip_prefix("# TYPE ").and_then(|rest| rest.split_once(' '))
        {
            kind.clone_into(&mut families.entry(name.to_owned()).or_default().kind);
            current = name;
        } else {
            families.get_mut(current).unwrap().labels.get_or_insert_with(|| label_names(line));
        }
    }
    families
}

/// The label names of a sample, without a histogram's `le`.
fn label_names(sample: &str) -> Vec<String> {
    let pairs = sample.split_once('{').map_or("", |(_, pairs)| pairs);
    let names = pairs.split("\",").filter_map(|pair| Some(pair.split_once('=')?.0));
    names.filter(|name| *name != "le").map(str::to_owned).collect()
}

#[test]
fn families_are_read_from_an_exposition() {
    let found = families(
        "# HELP a Time taken.\n# TYPE a histogram\na_bucket{le=\"1\",x=\"p,q\",y=\"r\"} 1\n\
         # HELP b None yet.\n# TYPE b gauge\n",
    );
    assert_eq!((found["a"].kind.as_str(), found["a"].help.as_str()), ("histogram", "Time taken."));
    assert_eq!(found["a"].labels.as_deref().unwrap(), ["x", "y"]);
    assert_eq!(found["b"].labels, None);
}
