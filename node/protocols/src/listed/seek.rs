//! Cluster discovery by an empty node, which also answers the probes of other empty nodes.

use std::sync::Arc;

use bytes::Bytes;
use futures_util::future::join_all;
use only1mcp_config::NodeConfig;
use only1mcp_proto::peer::listed_server::{Listed, ListedServer};
use only1mcp_proto::peer::{AdmitRequest, JoinResponse, SurveyRequest, SurveyResponse};
use only1mcp_tls::host::HostEntropy;
use only1mcp_tls::tls::{self, CertificateStore, ExpectedPeer};
use tokio::sync::watch;
use tokio::time::{Duration, sleep, timeout};
use tokio_util::sync::CancellationToken;
use tonic::service::Routes;
use tonic::{Request, Response, Status};

use super::survey::{self, SurveyVerdict};
use crate::listener::{accept_peers, listen};
use crate::members::identity::Identity;
use crate::members::{form, join};
use crate::phase::{Phase, SharedPhase};

const ROUND_PAUSE: Duration = Duration::from_millis(250);
const ADMIT_TIMEOUT: Duration = Duration::from_secs(20);
/// Retry interval and limit for binding the peer port while its first listener is closing.
const PORT_FREED: (usize, Duration) = (500, Duration::from_millis(10));

struct Seeker(watch::Receiver<SurveyResponse>);

#[tonic::async_trait]
impl Listed for Seeker {
    async fn survey(&self, _: Request<SurveyRequest>) -> Result<Response<SurveyResponse>, Status> {
        Ok(Response::new(self.0.borrow().clone()))
    }

    async fn admit(&self, _: Request<AdmitRequest>) -> Result<Response<JoinResponse>, Status> {
        Err(Status::unavailable("it is not a member itself"))
    }
}

fn new_attempt() -> Bytes {
    Bytes::copy_from_slice(&HostEntropy.bytes::<16>())
}

/// Returns once a member has admitted this node, or once it is to form the cluster.
pub async fn seek(
    config: &NodeConfig,
    peers: &[String],
    cert_store: &Arc<CertificateStore>,
    phase: &SharedPhase,
) -> anyhow::Result<Identity> {
    let own = watch::Sender::new(SurveyResponse {
        is_member: false,
        is_empty: true,
        attempt: new_attempt(),
        peers: peers.to_vec(),
    });
    let stop = CancellationToken::new();
    let stopping = stop.clone().drop_guard();
    let incoming = accept_peers(listen(config.peer.listen, "peer").await?, cert_store, &stop)?;
    let routes = Routes::new(ListedServer::new(Seeker(own.subscribe()))).into_axum_router();
    let limits = tls::HttpLimits { drain_ms_max: 1_000, ..tls::HttpLimits::default() };
    let serving = tokio::spawn(tls::serve_http(incoming, routes.into(), limits, stop));
    let identity = ask_around(config, peers, cert_store, &own, phase).await;
    own.send_modify(|own| own.is_empty = false);
    drop(stopping);
    serving.await?;
    let (attempts, pause) = PORT_FREED;
    for _ in 0..attempts {
        if listen(config.peer.listen, "peer").await.is_ok() {
            break;
        }
        sleep(pause).await;
    }
    Ok(identity)
}

async fn ask_around(
    config: &NodeConfig,
    peers: &[String],
    cert_store: &Arc<CertificateStore>,
    own: &watch::Sender<SurveyResponse>,
    phase: &SharedPhase,
) -> Identity {
    let (address, mut before, mut round) = (config.peer_address(), Vec::new(), 0_usize);
    loop {
        // The node probes itself too, to detect a second process with the same configuration.
        let ask = async |peer: &String| match survey::ask(cert_store, peer, ExpectedPeer::AnyNode).await {
            Ok(answer) if *peer == address && answer != *own.borrow() => {
                Err("another process has this node's address".to_owned())
            }
            answer => answer,
        };
        let answers = join_all(peers.iter().map(ask)).await;
        let until = match survey::judge(peers, &before, &answers) {
            SurveyVerdict::AllEmpty if config.is_first_peer() => return form::first_identity(config),
            SurveyVerdict::AllEmpty => "the first peer forms the cluster".to_owned(),
            SurveyVerdict::Wait(until) => until,
            SurveyVerdict::Join(members) => {
                // Round robin, because only some members may have the newest list or a quorum.
                let member = members.get(round % members.len()).map_or("", String::as_str);
                match ask_to_be_admitted(config, member, cert_store, own).await {
                    Ok(admitted) => return join::identity(admitted),
                    Err(why) => format!("a member admits it: {why}"),
                }
            }
        };
        let waiting = Phase::Waiting { until: until.clone() };
        if phase.get() != waiting {
            tracing::info!("not a member yet; waiting until {until}");
            phase.set(waiting);
        }
        (before, round) = (answers, round.wrapping_add(1));
        sleep(ROUND_PAUSE).await;
    }
}

async fn ask_to_be_admitted(
    config: &NodeConfig,
    member: &str,
    cert_store: &Arc<CertificateStore>,
    own: &watch::Sender<SurveyResponse>,
) -> Result<JoinResponse, String> {
    let attempt = new_attempt();
    own.send_modify(|own| (own.is_empty, own.attempt) = (false, attempt.clone()));
    let request = AdmitRequest { node: Some(join::request(config, String::new())), attempt };
    let answer =
        timeout(ADMIT_TIMEOUT, survey::client(cert_store, member, ExpectedPeer::AnyNode).admit(request))
            .await;
    let answer = answer.map_err(|_| format!("{member} did not answer in time"))?;
    answer.map(Response::into_inner).map_err(|status| status.message().to_owned())
}
