//! The Decisions service: answers what the evaluator would decide, now or at a past moment, without making a call.

mod listed_tools;
mod question;
pub(crate) mod surveys;
mod verdicts;

use only1mcp_proto::admin as pb;

use self::question::AccessQuery;
use crate::background::in_background;
use crate::call::AdminCall;
use crate::core::Core;
use crate::error::AdminError;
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
    let verdict = if asked.is_quick() {
        verdicts::check(&view, &asked)
    } else {
        in_background(call, move |_| Ok(verdicts::check(&asked.moment(&view)?, &asked))).await?
    };
    Ok(pb::CheckResponse { read, verdict: Some(verdict) })
}

pub(crate) async fn explain(
    core: &Core,
    call: &AdminCall,
    message: pb::ExplainRequest,
) -> Result<pb::ExplainResponse, AdminError> {
    let (view, asked) = open_question(core, call, message.consistency, message.question).await?;
    let read = core.read_info(&view);
    let answer = in_background(call, move |_| Ok(verdicts::explain(&asked.moment(&view)?, &asked)));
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
    let mut all = Vec::new();
    for (position, question) in message.questions.into_iter().enumerate() {
        let parsed = AccessQuery::parse(core, call, question).and_then(AccessQuery::with_action);
        let asked = parsed.map_err(|error| at_position(position, error))?;
        asked.authorize(core, call, &view).map_err(|error| at_position(position, error))?;
        all.push(asked);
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
