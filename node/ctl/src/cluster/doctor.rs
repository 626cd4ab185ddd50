//! `only1mcp doctor` of a running cluster: asks one node for the members, and each member for its metrics. Neither needs
//! a quorum.

use std::collections::BTreeSet;
use std::pin::Pin;
use std::process::ExitCode;

use anyhow::Context as _;
use futures_util::future::join_all;
use only1mcp_client::doctor::{
    Findings, Member, MetricsUnread, check, left_out_subject, upstreams_with_left_out_items,
};
use only1mcp_proto::admin as pb;
use tokio::time::timeout;

use super::findings::{self, exit_code, in_words};
use super::probe;
use crate::client::session::{Connection, Session};
use crate::client::wrong_port;
use crate::error;
use crate::output::{Output, line};

const NO_ANSWER: &str = "a node that is sealed, or starts without a quorum, has no admin port yet: use --endpoint \
                         with other members, or with its HTTP port, which reports what it is waiting for";

impl Connection {
    /// Examines the cluster, and prints one page. Exit codes: 0 nothing is wrong now, 1 something is, 2 the cluster or
    /// a part of it was not examined.
    pub fn examine_cluster(&self, as_json: bool) -> Pin<Box<dyn Future<Output = ExitCode> + '_>> {
        Box::pin(async move {
            let printed = examine_with_items(self).await.and_then(|found| {
                line(&if as_json { format!("{:#}", findings::as_json(&found)) } else { in_words(&found) })?;
                Ok(exit_code(&found))
            });
            let failure = match printed {
                Ok(code) => return ExitCode::from(code),
                Err(failure) => failure,
            };
            error::print(&failure);
            if let Some(hint) = wrong_port::hint(self, &failure).await {
                eprintln!("  hint: {hint}");
            } else if failure.chain().any(|cause| cause.is::<tonic::transport::Error>()) {
                eprintln!("  hint: {NO_ANSWER}");
            }
            ExitCode::from(2)
        })
    }

    fn only(&self, endpoint: &str) -> Self {
        Self { endpoint: vec![endpoint.to_owned()], ..self.clone() }
    }
}

async fn within<T>(
    connection: &Connection,
    work: impl Future<Output = anyhow::Result<T>>,
) -> anyhow::Result<T> {
    timeout(connection.request_timeout(), work).await.context("no answer within --timeout")?
}

/// Adds the names of the items that clients cannot get. Metrics and support bundles omit them, because they may be
/// personal data.
async fn examine_with_items(connection: &Connection) -> anyhow::Result<Findings> {
    let mut upstreams = BTreeSet::new();
    let mut found =
        examine(connection, &mut |_, members| upstreams = upstreams_with_left_out_items(members)).await?;
    let asked = upstreams.iter().map(|(tenant, upstream)| {
        let (tenant, upstream) = (tenant.clone(), upstream.clone());
        within(connection, async {
            let request = pb::GetUpstreamRequest { tenant, upstream, all_nodes: true, ..Default::default() };
            let answer = Session::open(connection, Output::Table).await?.call_once(request).await?;
            Ok(answer.record.and_then(|record| record.health).unwrap_or_default().left_out)
        })
    });
    for (upstream, items) in upstreams.iter().zip(join_all(asked).await) {
        for item in items.unwrap_or_else(|error| vec![format!("their names could not be read: {error}")]) {
            found.note(&left_out_subject(upstream), format!("left out: {}", only1mcp_text::visible(&item)));
        }
    }
    Ok(found)
}

/// `observe` receives what the findings are based on, if an admin port answers.
pub(super) async fn examine(
    connection: &Connection,
    observe: &mut dyn FnMut(&pb::StatusResponse, &[Member<'_>]),
) -> anyhow::Result<Findings> {
    let endpoints = connection.endpoints();
    let asked = join_all(endpoints.iter().map(async |endpoint| {
        let session = Session::open(&connection.only(endpoint), Output::Table).await?;
        let status = async { Ok(session.call_once(pb::StatusRequest {}).await?) };
        anyhow::Ok((endpoint, within(connection, status).await?))
    }));
    let (answers, failures): (Vec<_>, Vec<_>) = asked.await.into_iter().partition(Result::is_ok);
    let answers: Vec<_> = answers.into_iter().flatten().collect();
    let reached =
        |status: &pb::StatusResponse| status.members.iter().filter(|member| member.reachable()).count();
    let Some((_, status)) = answers.iter().rev().max_by_key(|(_, status)| reached(status)) else {
        // A node's refusal says more than another's silence.
        let failure =
            failures.into_iter().filter_map(Result::err).max_by_key(anyhow::Error::is::<tonic::Status>);
        let failure = failure.context("no endpoint was given")?;
        return waiting(connection).await.ok_or(failure);
    };
    let members = status.members.iter().filter(|member| member.role != "removed");
    let members = join_all(members.map(async |member| {
        // An address that was given works also through a tunnel.
        let given =
            answers.iter().find(|(_, own)| own.node == member.id && own.cluster_id == status.cluster_id);
        let endpoint =
            given.map_or_else(|| format!("https://{}", member.admin_address), |(at, _)| (*at).clone());
        let metrics = within(connection, probe::read_metrics(&connection.only(&endpoint))).await;
        let advice = "add an --endpoint at which its admin port is reachable from here";
        let metrics = metrics.map_err(|why| MetricsUnread { why: why.to_string(), advice });
        let is_ready = metrics.as_ref().is_ok_and(|metrics| metrics.value("ready") == Some(1.0));
        let http = format!("https://{}", member.http_address);
        let why_not = if is_ready { None } else { probe::why_not_ready(connection, &http).await };
        Member { status: member, metrics, why_not }
    }));
    let members = members.await;
    observe(status, &members);
    Ok(check(status, &members))
}

/// Reports the endpoints that are HTTP ports of nodes that are not ready; `None` if there are none.
async fn waiting(connection: &Connection) -> Option<Findings> {
    let endpoints = connection.endpoints();
    let reasons = join_all(endpoints.iter().map(|endpoint| probe::why_not_ready(connection, endpoint))).await;
    let mut found =
        Findings::new("no admin port answers; this is the status that each node reports".to_owned());
    for (endpoint, why) in endpoints.iter().zip(reasons) {
        if let Some(why) = why {
            let advice =
                "start a majority of the voters, and give a sealed node its keys; its log has details";
            let advice = only1mcp_client::doctor::log_damage_advice(&why).unwrap_or(advice);
            found.wrong("NodeNotReady", endpoint, format!("not ready: {why}"), advice);
        }
    }
    (exit_code(&found) != 0).then_some(found)
}
