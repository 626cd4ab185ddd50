//! Probes the listed peers, and decides from their responses whether to join, bootstrap or wait.

use std::sync::Arc;

use hyper_util::rt::TokioIo;
use only1mcp_proto::peer::listed_client::ListedClient;
use only1mcp_proto::peer::{SurveyRequest, SurveyResponse};
use only1mcp_tls::tls::{CertificateStore, ExpectedPeer, NodeConnector};
use tokio::time::{Duration, timeout};
use tonic::transport::{Channel, Endpoint};

const CONNECT_MS_MAX: u64 = 2_000;
const ANSWER_TIMEOUT: Duration = Duration::from_secs(3);

/// A peer's response, or why there is none.
pub(super) type PeerAnswer = Result<SurveyResponse, String>;

#[derive(PartialEq, Debug)]
pub(super) enum SurveyVerdict {
    /// The addresses of members.
    Join(Vec<String>),
    /// There was a moment at which no listed peer had any data.
    AllEmpty,
    /// Until what.
    Wait(String),
}

/// Returns a client with a connection of its own, so that a host name is looked up again each time.
pub(super) fn client(
    cert_store: &Arc<CertificateStore>,
    address: &str,
    expect: ExpectedPeer,
) -> ListedClient<Channel> {
    let target =
        Arc::new((NodeConnector::new(cert_store.clone(), CONNECT_MS_MAX), address.to_owned(), expect));
    let connect = tower::service_fn(move |_| {
        let target = target.clone();
        async move {
            let (connector, address, expect) = &*target;
            connector.connect(address, expect).await.map(TokioIo::new)
        }
    });
    ListedClient::new(Endpoint::from_static("http://peer.only1mcp").connect_with_connector_lazy(connect))
}

pub(super) async fn ask(
    cert_store: &Arc<CertificateStore>,
    address: &str,
    expect: ExpectedPeer,
) -> PeerAnswer {
    let answer = timeout(ANSWER_TIMEOUT, client(cert_store, address, expect).survey(SurveyRequest {})).await;
    let answer = answer.map_err(|_| "no answer in time".to_owned())?;
    answer.map(tonic::Response::into_inner).map_err(|status| match status.code() {
        tonic::Code::Unimplemented => "it runs without a list of peers".to_owned(),
        _ => status.message().to_owned(),
    })
}

/// Evaluates one response from each of `peers`, together with those of the round `before`.
///
/// One round proves nothing: a peer that was empty may have joined another, which then lost its disk and reports
/// empty too. But a process never becomes empty again, so two identical rounds prove that all were empty at once.
/// INVARIANT: P6
pub(super) fn judge(peers: &[String], before: &[PeerAnswer], answers: &[PeerAnswer]) -> SurveyVerdict {
    let all = || peers.iter().zip(answers);
    let members = all().filter(|(_, answer)| answer.as_ref().is_ok_and(|answer| answer.is_member));
    let members: Vec<String> = members.map(|(peer, _)| peer.clone()).collect();
    if !members.is_empty() {
        return SurveyVerdict::Join(members);
    }
    let missing =
        all().find_map(|(peer, answer)| answer.as_ref().err().map(|why| format!("{peer} answers: {why}")));
    let unfit = all().find_map(|(peer, answer)| match answer {
        Ok(answer) if answer.peers != peers => {
            Some(format!("{peer} has the same list of peers, in the same order"))
        }
        Ok(answer) if !answer.is_empty => {
            Some(format!("a member answers: {peer} has been in a cluster, so no new one is formed"))
        }
        Ok(_) | Err(_) => None,
    });
    match missing.or(unfit) {
        Some(until) => SurveyVerdict::Wait(until),
        None if before == answers => SurveyVerdict::AllEmpty,
        None => SurveyVerdict::Wait("all peers confirm that they are empty".to_owned()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_same_empty_processes_twice_form_a_cluster() {
        let peers = ["a:1".to_owned(), "b:1".to_owned()];
        let empty =
            SurveyResponse { is_member: false, is_empty: true, attempt: "1".into(), peers: peers.to_vec() };
        let kinds = [
            Ok(empty.clone()),
            Ok(SurveyResponse { attempt: "restarted".into(), ..empty.clone() }),
            Ok(SurveyResponse { is_empty: false, ..empty.clone() }),
            Ok(SurveyResponse { peers: peers.iter().rev().cloned().collect(), ..empty.clone() }),
            Err("refused".to_owned()),
            Ok(SurveyResponse { is_empty: false, is_member: true, ..empty.clone() }),
        ];
        for (first, before) in kinds.iter().enumerate() {
            for (second, now) in kinds.iter().enumerate() {
                let verdict =
                    judge(&peers, &[Ok(empty.clone()), before.clone()], &[Ok(empty.clone()), now.clone()]);
                assert_eq!(
                    verdict == SurveyVerdict::AllEmpty,
                    first == second && first < 2,
                    "{first} {second}"
                );
                assert_eq!(verdict == SurveyVerdict::Join(vec![peers[1].clone()]), second == 5);
            }
        }
    }
}
