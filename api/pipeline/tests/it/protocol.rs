//! A line protocol. A request is one JSON value. The upstream replies with any number of lines `PART json`, and then
//! `DONE json`, `ERROR json`, or `LATER json` for a result that is fetched afterwards.

use std::future::pending;
use std::sync::Arc;

use only1mcp_domain::activity::{CallOutcome, ItemKind};
use only1mcp_domain::decide::{Hints, Reason};
use only1mcp_domain::hash::Sha3;
use only1mcp_domain::model::{Mask, Place, Tags, Upstream};
use only1mcp_inspection::Schema;
use only1mcp_pipeline::held::{Final, Held, Interim};
use only1mcp_pipeline::ports::Refused;
use only1mcp_pipeline::{
    Admitted, Answer, AnswerFormat, Call, CallInspection, Failure, InterimFormat, Masked, NotAdmitted,
    Protocol, SendPermit, Withheld,
};
use only1mcp_pipeline_test_support::node::{ITEM, Node, caller, upstream};
use tokio::time::{Duration, sleep};

/// One call, and the upstream's script for it.
#[derive(Default)]
pub struct Lines {
    pub request: &'static str,
    pub reply: &'static str,
    pub takes: Duration,
    pub is_draining: bool,
    pub has_changed: bool,
    pub gives_up: bool,
}

enum Received {
    Part(Held<String, Interim>),
    Last(Held<String, Final>),
}

impl Lines {
    /// Returns the last line for the client. Earlier lines go to the node's log.
    pub async fn serve(&self, node: &Node) -> String {
        let (pipeline, caller, upstream) = (node.pipeline(), caller(), upstream());
        let (arguments, tags) = (self.request.into(), Tags::default());
        let call = Call {
            caller: &caller,
            kind: if node.is_model_provider { ItemKind::Model } else { ItemKind::Tool },
            item: ITEM,
            upstream: Some(&upstream.id),
            arguments: &arguments,
            argument_digest: Sha3::digest(self.request),
            tags: &tags,
            purpose: "",
            model: None,
        };
        let ended = match pipeline.admit(node, self, &call).await {
            Ok(accepted) => self.exchange(node, &call, accepted.admitted).await,
            Err(NotAdmitted::Refused(refused) | NotAdmitted::Abandoned(_, refused)) => {
                Err(Failure::Refused(refused))
            }
            Err(NotAdmitted::NeedsApproval(needed)) => {
                needed.park(node, &call).await.unwrap();
                Err(Failure::Refused(needed.refused))
            }
        };
        match ended {
            Ok(Reply { verb, json }) => format!("{verb} {json}"),
            Err(Failure::Error(Error(why), _)) => format!("FAILED {why}"),
            Err(Failure::Refused(refused)) => format!("REFUSED {:?}", refused.reason),
        }
    }

    async fn exchange(
        &self,
        node: &Node,
        call: &Call<'_, '_>,
        admitted: Admitted<'_>,
    ) -> Result<Reply, Failure<Error>> {
        let last = async {
            let (request, _) = call.arguments_after(admitted.handle().inspection());
            let dispatchable = admitted.dispatchable().await?;
            let permit = dispatchable.permit(request.len() as u64).await;
            for received in self.send(permit, node, &request).await {
                match received {
                    Received::Last(held) => return Ok(Some(held)),
                    Received::Part(held) => {
                        if let Some(part) = admitted.handle().release_interim(&mut Format, held).await? {
                            node.log(format!("client gets {part}"));
                        }
                    }
                }
            }
            Ok::<_, Refused>(None)
        }
        .await;
        match last {
            Ok(Some(held)) => Ok(admitted.release(&Format, held, self.takes).await?.answer),
            Ok(None) => Err(admitted.fail(CallOutcome::UpstreamFailed, Error("closed")).await),
            Err(refused) => {
                admitted.stop(CallOutcome::Withheld).await;
                Err(Failure::Refused(refused))
            }
        }
    }

    /// The transport.
    async fn send(&self, _: SendPermit<'_>, node: &Node, request: &str) -> Vec<Received> {
        node.log(format!("upstream gets {request}"));
        sleep(self.takes).await;
        let hold = |line: &str| match line.strip_prefix("PART ") {
            Some(json) => Received::Part(Held::new(json.to_owned())),
            None => Received::Last(Held::new(line.to_owned())),
        };
        self.reply.lines().map(hold).collect()
    }
}

impl Protocol for Lines {
    fn is_draining(&self) -> bool {
        self.is_draining
    }

    async fn awaits_pin_approval(&self, _: &Arc<Upstream>) -> bool {
        self.has_changed
    }

    async fn hints(&self, _: &Arc<Upstream>) -> Option<Hints> {
        None
    }

    async fn input_schema(&self, _: &Arc<Upstream>, _: bool) -> Result<Option<Arc<Schema>>, &'static str> {
        Ok(None)
    }

    fn protected_values(&self) -> Option<only1mcp_pipeline::FindProtected> {
        None
    }

    fn inspected_uri(&self) -> Option<Box<str>> {
        None
    }

    fn earlier_changes(&self) -> Option<&only1mcp_pipeline::ArgumentChanges> {
        None
    }

    fn policy_version(&self) -> u64 {
        0
    }

    async fn abandoned(&self) -> Reason {
        if self.gives_up { Reason::Withdrawn } else { pending().await }
    }
}

struct Reply {
    verb: String,
    json: String,
}

impl Answer for Reply {
    fn outcome(&self) -> CallOutcome {
        if self.verb == "ERROR" { CallOutcome::UpstreamError } else { CallOutcome::Success }
    }

    fn work(&self) -> only1mcp_pipeline::Work {
        only1mcp_pipeline::Work::Ran
    }

    fn error_data(&self) -> Option<String> {
        None
    }

    fn is_deferred(&self) -> bool {
        self.verb == "LATER"
    }

    fn body(&self) -> &str {
        &self.json
    }

    fn tokens(&self) -> u64 {
        only1mcp_pipeline::estimate_tokens(self.body())
    }

    fn with_body(&self, json: String) -> Option<Self> {
        Some(Self { verb: self.verb.clone(), json })
    }

    fn extensions(&self) -> Option<String> {
        None
    }

    fn with_extensions(&self, _: String) -> Option<Self> {
        None
    }
}

struct Error(&'static str);

impl From<Withheld> for Error {
    fn from(_: Withheld) -> Self {
        Self("withheld")
    }
}

/// Under a mask, it withholds everything.
struct Format;

impl AnswerFormat for Format {
    type Message = String;
    type Answer = Reply;
    type Error = Error;

    fn read(&self, line: String) -> Result<Reply, Error> {
        let (verb, json) = line.split_once(' ').ok_or(Error("invalid"))?;
        Ok(Reply { verb: verb.to_owned(), json: json.to_owned() })
    }

    async fn mask(&self, _: &[Arc<Mask>], _: &Reply) -> Masked<Reply, Error> {
        Masked { answer: Err(Error("masked")), taken_out: vec![("all".to_owned(), 1)], not_checked: None }
    }
}

impl InterimFormat for Format {
    type Message = String;

    async fn filter(&mut self, masks: &[Arc<Mask>], json: String) -> Option<String> {
        masks.is_empty().then_some(json)
    }

    fn contents(&self, json: &String) -> Vec<String> {
        vec![json.clone()]
    }

    async fn withhold(&mut self, _: String) {}

    async fn inspect(&mut self, inspection: &CallInspection, json: String) -> Option<String> {
        let masked = inspection.pass(Place::Progress, &json, Some).await.ok()?;
        Some(masked.unwrap_or(json))
    }
}
