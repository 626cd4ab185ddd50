//! The Decisions service: answers what the evaluator would decide, now or at a past moment, without making a call.

mod listed_tools;
mod question;
mod surveys;
mod verdicts;

use std::sync::Arc;

use only1mcp_proto::admin as pb;
use only1mcp_proto::admin::decisions_server::Decisions;
use tonic::{Request, Response, Status};

use self::question::Asked;
use crate::background::in_background;
use crate::call::Call;
use crate::core::Core;
use crate::error::AdminError;
use crate::ports::View;

/// The most questions of one request.
const QUESTIONS_MAX: usize = 1_000;

pub(crate) struct DecisionsService(pub(crate) Arc<Core>);

impl DecisionsService {
    /// Parses a question about one action, and reads a state by which the caller is authorized to ask it.
    async fn open_question(
        &self,
        call: &Call,
        consistency: Option<pb::Consistency>,
        question: Option<pb::Question>,
    ) -> Result<(View, Asked), AdminError> {
        let asked = Asked::parse(&self.0, call, question.unwrap_or_default())?.with_action()?;
        let view = self.0.read(call, consistency, &asked.tenant).await?;
        asked.authorize(&self.0, call, &view)?;
        Ok((view, asked))
    }
}

impl Decisions for DecisionsService {
    async fn check(&self, request: Request<pb::CheckRequest>) -> Result<Response<pb::CheckResponse>, Status> {
        let (call, message) = self.0.open("Decisions/Check", request).await?;
        let (view, asked) = self.open_question(&call, message.consistency, message.question).await?;
        let read = self.0.read_info(&view);
        let verdict = if asked.is_quick() {
            verdicts::check(&view, &asked)
        } else {
            in_background(&call, move |_| Ok(verdicts::check(&asked.moment(&view)?, &asked))).await?
        };
        Ok(Response::new(pb::CheckResponse { read, verdict: Some(verdict) }))
    }

    async fn explain(
        &self,
        request: Request<pb::ExplainRequest>,
    ) -> Result<Response<pb::ExplainResponse>, Status> {
        let (call, message) = self.0.open("Decisions/Explain", request).await?;
        let (view, asked) = self.open_question(&call, message.consistency, message.question).await?;
        let read = self.0.read_info(&view);
        let answer = in_background(&call, move |_| Ok(verdicts::explain(&asked.moment(&view)?, &asked)));
        Ok(Response::new(pb::ExplainResponse { read, ..answer.await? }))
    }

    async fn check_many(
        &self,
        request: Request<pb::CheckManyRequest>,
    ) -> Result<Response<pb::CheckManyResponse>, Status> {
        let (call, message) = self.0.open("Decisions/CheckMany", request).await?;
        if message.questions.len() > QUESTIONS_MAX {
            return Err(AdminError::invalid("questions", format!("at most {QUESTIONS_MAX}")).into());
        }
        let view = self.0.read(&call, message.consistency, &call.identity.tenant).await?;
        let mut all = Vec::new();
        for (position, question) in message.questions.into_iter().enumerate() {
            let parsed = Asked::parse(&self.0, &call, question).and_then(Asked::with_action);
            let asked = parsed.map_err(|error| at_position(position, error))?;
            asked.authorize(&self.0, &call, &view).map_err(|error| at_position(position, error))?;
            all.push(asked);
        }
        let read = self.0.read_info(&view);
        let verdicts = in_background(&call, move |is_wanted| verdicts::check_all(&view, &all, is_wanted));
        Ok(Response::new(pb::CheckManyResponse { read, verdicts: verdicts.await? }))
    }

    async fn who_can(
        &self,
        request: Request<pb::WhoCanRequest>,
    ) -> Result<Response<pb::WhoCanResponse>, Status> {
        let (call, message) = self.0.open("Decisions/WhoCan", request).await?;
        Ok(Response::new(surveys::who_can(&self.0, &call, message).await?))
    }

    async fn what_can(
        &self,
        request: Request<pb::WhatCanRequest>,
    ) -> Result<Response<pb::WhatCanResponse>, Status> {
        let (call, message) = self.0.open("Decisions/WhatCan", request).await?;
        Ok(Response::new(surveys::what_can(&self.0, &call, message).await?))
    }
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
