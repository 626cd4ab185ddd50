//! Comparisons on one node: lists beside nginx, and calls with and without an audit sink.

use std::net::SocketAddr;
use std::sync::atomic::Ordering;

use super::{Gateway, Run, production};
use crate::common::cluster::{Cluster, Encryption};
use crate::common::load::{LIST, Target};
use crate::common::nginx::Nginx;
use crate::common::temp_dir;

const UPSTREAMS: usize = 50;
const SINK_CLIENTS: usize = 32;

impl Run {
    /// One client lists the tools of 50 upstreams. nginx forwards its request to one.
    pub(super) async fn compare_lists(&mut self, echo: SocketAddr) {
        let (directory, mut builds) = (temp_dir(), Vec::new());
        let nginx = Nginx::start(directory.path(), echo).await;
        for (program, label) in self.builds() {
            let directory = temp_dir();
            let cluster = Cluster::start_with(&program, directory.path(), 1, echo, 1, Encryption::On).await;
            cluster.set_limits();
            cluster.ctl(&["upstream", "remove", "demo"]);
            for number in 1..UPSTREAMS {
                cluster.ctl(&[
                    "upstream",
                    "add",
                    &format!("up{number}"),
                    "--url",
                    &format!("http://{echo}/mcp"),
                ]);
            }
            builds.push((format!("a list{label}"), cluster, directory));
        }
        let targets = vec![Target::new(nginx.address, LIST)];
        let mut gateways =
            vec![Gateway { route: "nginx's list", targets, pids: vec![nginx.pid()], cluster: None }];
        gateways.extend(builds.iter().map(|(route, cluster, _)| {
            let targets = vec![Target { tool: LIST, ..cluster.targets[0].clone() }];
            Gateway { route, targets, pids: cluster.pids(), cluster: Some(cluster) }
        }));
        self.compare(&gateways, &[1]).await;
    }

    /// A sink sends once a second, so rounds should last several.
    pub(super) async fn compare_sink(&mut self, echo: SocketAddr) {
        let directories = [temp_dir(), temp_dir()];
        let plain = production::start(directories[0].path(), echo, SINK_CLIENTS, &self.args).await;
        let sending = production::start(directories[1].path(), echo, SINK_CLIENTS, &self.args).await;
        let received_bytes = production::attach_sink(&sending, directories[1].path()).await;
        let gateways = [("no sink", &plain), ("an OTLP sink", &sending)].map(|(route, cluster)| Gateway {
            route,
            targets: cluster.targets.clone(),
            pids: cluster.pids(),
            cluster: Some(cluster),
        });
        self.compare(&gateways, &[SINK_CLIENTS]).await;
        assert!(received_bytes.load(Ordering::Relaxed) > 0, "the sink received nothing");
    }
}
