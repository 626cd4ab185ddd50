//! The Decisions service: answers what the evaluator would decide, now or at a past moment, without making a call.

mod admission;
mod listed_tools;
mod past_call;
mod question;
pub(crate) mod surveys;
pub(crate) mod unpriced;
mod verdicts;

use std::sync::Arc;

use only1mcp_proto::admin as pb;

use self::admission::Admission;
use self::question::AccessQuery;
use crate::background::in_background;
use crate::call::AdminCall;
use crate::core::Core;
use crate::error::AdminError;
use crate::outlook::{Reader, preview};
use crate::ports::View;

/// The most questions of one request.
const QUESTIONS_MAX: usize = 1_000;

/// Parses a question about one action, and reads a state by which the caller is authorized to ask it.
async fn open_question(
    core: &Core,
    call: &AdminCall,
    consistency: Option<pb::Consistency>,
    question: Option<pb::Question>,
) -> Result<(View, AccessQuery), AdminError> {
    let asked = AccessQuery::parse(core, call, question.unwrap_or_default())?.with_action()?;
    let view = core.read(call, consistency, &asked.tenant).await?;
    asked.authorize(core, call, &view)?;
    Ok((view, asked))
}

pub(crate) async fn check(
    core: &Core,
    call: &AdminCall,
    message: pb::CheckRequest,
) -> Result<pb::CheckResponse, AdminError> {
    let (view, asked) = open_question(core, call, message.consistency, message.question).await?;
    let read = core.read_info(&view);
    let admission = message.with_outlook.then(|| Admission::of(core, call, &view, &asked));
    let verdict = if asked.is_quick() && admission.is_none() {
        verdicts::check(&view, &asked, None)
    } else {
        in_background(call, move |_| Ok(verdicts::check(&asked.moment(&view)?, &asked, admission.as_ref())))
            .await?
    };
    Ok(pb::CheckResponse { read, verdict: Some(verdict) })
}

pub(crate) async fn explain(
    core: &Core,
    call: &AdminCall,
    message: pb::ExplainRequest,
) -> Result<pb::ExplainResponse, AdminError> {
    match message.event_index {
        0 => explain_question(core, call, message.consistency, message.question).await,
        _ => Box::pin(past_call::explain(core, call, message)).await,
    }
}

async fn explain_question(
    core: &Core,
    call: &AdminCall,
    consistency: Option<pb::Consistency>,
    question: Option<pb::Question>,
) -> Result<pb::ExplainResponse, AdminError> {
    let (view, asked) = open_question(core, call, consistency, question).await?;
    let (read, admission) = (core.read_info(&view), Admission::of(core, call, &view, &asked));
    let answer =
        in_background(call, move |_| Ok(verdicts::explain(&asked.moment(&view)?, &asked, &admission)));
    Ok(pb::ExplainResponse { read, ..answer.await? })
}

pub(crate) async fn check_many(
    core: &Core,
    call: &AdminCall,
    message: pb::CheckManyRequest,
) -> Result<pb::CheckManyResponse, AdminError> {
    if message.questions.len() > QUESTIONS_MAX {
        return Err(AdminError::invalid("questions", format!("at most {QUESTIONS_MAX}")));
    }
    let view = core.read(call, message.consistency, &call.identity.tenant).await?;
    let preview = message.with_outlook.then(|| Arc::new(preview(core, &view)));
    let mut all = Vec::new();
    for (position, question) in message.questions.into_iter().enumerate() {
        let parsed = AccessQuery::parse(core, call, question).and_then(AccessQuery::with_action);
        let asked = parsed.map_err(|error| at_position(position, error))?;
        asked.authorize(core, call, &view).map_err(|error| at_position(position, error))?;
        let admission = preview
            .clone()
            .map(|preview| Admission { preview, reader: Reader::of(core, call, &view, &asked.tenant) });
        all.push((asked, admission));
    }
    let read = core.read_info(&view);
    let verdicts = in_background(call, move |is_wanted| verdicts::check_all(&view, &all, is_wanted));
    Ok(pb::CheckManyResponse { read, verdicts: verdicts.await? })
}

/// Says in which of many questions a field is wrong.
fn at_position(position: usize, error: AdminError) -> AdminError {
    match error {
        AdminError::Invalid { field, problem } => {
            let field = field.strip_prefix("question.").unwrap_or(&field);
            AdminError::invalid(format!("questions[{position}].{field}"), problem)
        }
        other => other,
    }
}
