//! `WhoCan` and `WhatCan`: evaluates one request for each principal or each known tool. Results are paginated.

use std::sync::Arc;

use only1mcp_domain::decide::{self, Ability, AccessPeriod, Action, Answer, Request};
use only1mcp_domain::ids::{PrincipalId, TenantId};
use only1mcp_domain::time::TimestampMs;
use only1mcp_domain::{hex, limits};
use only1mcp_proto::admin as pb;
use pb::who_can_response::Entry;
use prost::Message;

use super::admission::Admission;
use super::listed_tools::{ToolListing, of_unpinned_upstreams};
use super::question::{AccessQuery, check_past};
use super::verdicts::{annotations_from, path_to_wire};
use crate::background::in_background;
use crate::call::AdminCall;
use crate::core::Core;
use crate::error::AdminError;
use crate::page::{Cursor, filter_digest, page_size};
use crate::ports::View;

/// The principals that one page of a span looks at.
const SPAN_LOOKED_AT_MAX: usize = 1_000;
/// A page is cut after the row that exceeds this size. Clients accept 4 MiB.
const PAGE_BYTES: usize = 1 << 20;
const PERMISSIONS_MAX: usize = 1_000;

pub(crate) async fn who_can(
    core: &Core,
    call: &AdminCall,
    message: pb::WhoCanRequest,
) -> Result<pb::WhoCanResponse, AdminError> {
    let pb::WhoCanRequest { consistency, question, page_size, page_token, from_ms, to_ms } = message;
    let mut question = question.unwrap_or_default();
    let tenant = call.tenant(&question.tenant)?;
    let present = core.read(call, consistency, &tenant).await?;
    if !question.principal.is_empty() || !question.key_id.is_empty() {
        return Err(AdminError::invalid(
            "question",
            "must not name a principal or a key, because this query covers all principals",
        ));
    }
    if question.principal_tenant.is_empty() {
        question.principal_tenant = tenant.to_string();
    }
    let filter = [hex::encode(&question.encode_to_vec()), format!("{from_ms}-{to_ms}")];
    let span = span(&question, from_ms, to_ms, &present)?;
    let asked = AccessQuery::parse(core, call, question)?.with_action()?;
    asked.authorize_for_others(core, call, &present)?;
    let admission = Admission::of(core, call, &present, &asked);
    let page = SurveyPage::start(core, call, present, page_size, &page_token, &filter)?;
    let work = move |is_wanted: &dyn Fn() -> bool| {
        let view = page.view(&asked);
        let after: Option<PrincipalId> = page.after.as_deref().and_then(|id| PrincipalId::new(id).ok());
        let (entries, last, annotations) = match span {
            Some((from, to)) => {
                let rewind = asked.rewind(&view, from, to)?;
                let mut ids = decide::principals_during(&rewind, &asked.principal_tenant, after.as_ref());
                ids.truncate(SPAN_LOOKED_AT_MAX + 1);
                let looked_at = ids.get(..SPAN_LOOKED_AT_MAX).unwrap_or(&ids);
                let found = asked.put(&view, |request| {
                    let request = opened(&asked, request);
                    decide::could_during(&view.policy, rewind, &request, looked_at, from..to, is_wanted)
                });
                let mut found = found.ok_or(AdminError::PeriodTooLong)?;
                let (entries, last) =
                    page.fill(ids, SPAN_LOOKED_AT_MAX, |id| Some(entry(id, &found.remove(id)?)));
                (entries, last, "")
            }
            None => at_one_moment(&page, &asked.moment(&view)?, &asked, &admission, after.as_ref()),
        };
        Ok((page, entries, last, annotations))
    };
    let (page, entries, last, annotations) = in_background(call, work).await?;
    Ok(pb::WhoCanResponse {
        read: core.read_info(&page.first),
        entries,
        next_page_token: page.token(core, last),
        annotations_from: annotations.to_owned(),
    })
}

fn span(
    question: &pb::Question,
    from_ms: u64,
    to_ms: u64,
    present: &View,
) -> Result<Option<(TimestampMs, TimestampMs)>, AdminError> {
    if from_ms == 0 {
        return if to_ms == 0 { Ok(None) } else { Err(AdminError::invalid("from_ms", "is missing")) };
    }
    if question.at_ms != 0 || question.as_of_ms != 0 {
        return Err(AdminError::invalid("from_ms", "a time range cannot be combined with at_ms or as_of_ms"));
    }
    if to_ms != 0 && to_ms <= from_ms {
        return Err(AdminError::invalid("to_ms", "is not after from_ms"));
    }
    let from = TimestampMs(from_ms);
    check_past("from_ms", from, present)?;
    // The present belongs to a span without an end.
    let end = present.now.max(present.state.log_time).max(from).plus_ms(1);
    Ok(Some((from, if to_ms == 0 { end } else { end.min(TimestampMs(to_ms)) })))
}

fn at_one_moment(
    page: &SurveyPage,
    view: &View,
    asked: &AccessQuery,
    admission: &Admission,
    after: Option<&PrincipalId>,
) -> (Vec<Entry>, Option<String>, &'static str) {
    asked.put(view, |request| {
        let annotations = annotations_from(&view.state, &request);
        let request = decide::with_pinned_hints(&view.state, &opened(asked, request));
        let ids = view.state.principals_of(&asked.principal_tenant).map(|principal| &principal.id);
        let ids = ids.skip_while(|id| Some(*id) <= after);
        let (entries, last) = page.fill(ids, limits::PAGE_LOOKED_AT_MAX, |principal| {
            let request = Request { principal, ..request };
            let ability = decide::ability(&view.policy, &view.state, &request)?;
            let ability = Some(ability_to_wire(&ability, admission.of_row(asked, &request)));
            let periods = vec![pb::who_can_response::Period { from_ms: 0, to_ms: 0, ability }];
            Some(Entry { principal: principal.to_string(), periods })
        });
        (entries, last, annotations)
    })
}

pub(crate) async fn what_can(
    core: &Core,
    call: &AdminCall,
    message: pb::WhatCanRequest,
) -> Result<pb::WhatCanResponse, AdminError> {
    let pb::WhatCanRequest { consistency, question, page_size, page_token } = message;
    let question = question.unwrap_or_default();
    if question.action.is_some() || !question.arguments_json.is_empty() || question.annotations.is_some() {
        let problem =
            "must not name an action, arguments or annotations, because this query covers all tools";
        return Err(AdminError::invalid("question", problem));
    }
    let filter = [hex::encode(&question.encode_to_vec())];
    let asked = AccessQuery::parse(core, call, question)?;
    let present = core.read(call, consistency, &asked.tenant).await?;
    asked.authorize(core, call, &present)?;
    let admission = Admission::of(core, call, &present, &asked);
    let ToolListing { tools, failed } = of_unpinned_upstreams(core, call, &present, &asked).await;
    let page = SurveyPage::start(core, call, present, page_size, &page_token, &filter)?;
    let work = move |_: &dyn Fn() -> bool| {
        let view = asked.moment(&page.view(&asked))?;
        if !view.state.principals.contains_key(&(asked.principal_tenant.clone(), asked.principal.clone())) {
            return Err(AdminError::not_found_in("principal", (&asked.principal_tenant, &asked.principal)));
        }
        let (answer, last) = asked.put(&view, |request| {
            tools_of(&page, &view, &asked, &admission, &opened(&asked, request), tools)
        });
        Ok((page, answer, last))
    };
    let (page, answer, last) = in_background(call, work).await?;
    Ok(pb::WhatCanResponse {
        read: core.read_info(&page.first),
        next_page_token: page.token(core, last),
        upstreams_not_listed: failed,
        ..answer
    })
}

fn tools_of(
    page: &SurveyPage,
    view: &View,
    asked: &AccessQuery,
    admission: &Admission,
    request: &Request<'_>,
    listed: Vec<String>,
) -> (pb::WhatCanResponse, Option<String>) {
    let held = decide::held(&view.policy, &view.state, request);
    let mut names = decide::known_tools(&view.policy, &view.state, request, &held);
    names.extend(listed);
    let names = names.iter().skip_while(|name| Some(*name) <= page.after.as_ref());
    let (tools, last) = page.fill(names, limits::PAGE_LOOKED_AT_MAX, |name| {
        let request = Request { action: Action::Execute(name), ..*request };
        let request = decide::with_pinned_hints(&view.state, &request);
        let ability = decide::ability(&view.policy, &view.state, &request)?;
        Some(pb::what_can_response::Tool {
            name: (*name).clone(),
            ability: Some(ability_to_wire(&ability, admission.of_row(asked, &request))),
        })
    });
    let mut answer = pb::WhatCanResponse { tools, ..Default::default() };
    let mut bytes = 0;
    for one in held.into_iter().filter(|_| page.after.is_none()) {
        if answer.permissions.len() == PERMISSIONS_MAX || bytes > PAGE_BYTES {
            answer.permissions_left_out += 1;
            continue;
        }
        let (permission, path) = (one.permission.text(), Some(path_to_wire(&one.path)));
        let row = pb::what_can_response::Held { permission, path, conditions: one.conditions.to_vec() };
        bytes += row.encoded_len();
        answer.permissions.push(row);
    }
    (answer, last)
}

/// Leaves open what the question does not say.
fn opened<'r>(asked: &AccessQuery, mut request: Request<'r>) -> Request<'r> {
    request.context.call.unknown = asked.open;
    request.context.call.exposure = request.context.call.exposure.filter(|_| asked.has_exposure());
    request.context.ip = request.context.ip.filter(|_| !asked.open.ip);
    request
}

fn entry(principal: &PrincipalId, periods: &[AccessPeriod]) -> Entry {
    let period = |period: &AccessPeriod| pb::who_can_response::Period {
        from_ms: period.from.0,
        to_ms: period.to.0,
        ability: Some(ability_to_wire(&period.ability, None)),
    };
    Entry { principal: principal.to_string(), periods: periods.iter().map(period).collect() }
}

fn ability_to_wire(ability: &Ability, outlook: Option<pb::Outlook>) -> pb::Ability {
    let answer = match ability.answer {
        Answer::Yes => pb::ability::Answer::Yes,
        Answer::Conditional => pb::ability::Answer::Conditional,
        Answer::WithApproval => pb::ability::Answer::WithApproval,
    };
    pb::Ability {
        answer: answer.into(),
        outlook,
        path: Some(path_to_wire(&ability.path)),
        conditions: ability.conditions.clone(),
        approval_rules: ability.approvals.iter().map(ToString::to_string).collect(),
    }
}

/// A requested page of a survey.
struct SurveyPage {
    /// The state that the first page was read from, with the policy of the present.
    first: View,
    is_older: bool,
    after: Option<String>,
    size: usize,
    filter: [u8; 16],
}

impl SurveyPage {
    fn start(
        core: &Core,
        call: &AdminCall,
        present: View,
        size: u32,
        token: &str,
        filter: &[String],
    ) -> Result<Self, AdminError> {
        let filter = filter_digest(call, &filter.iter().map(String::as_str).collect::<Vec<_>>());
        let mut page = Self { first: present, is_older: false, after: None, size: page_size(size)?, filter };
        if !token.is_empty() {
            let cursor = Cursor::open(token, &page.first, filter)?;
            page.is_older = !call.newest_pages && page.first.state.last_applied != cursor.log_index;
            if page.is_older {
                page.first.state = core.pins.find(cursor.log_index).ok_or(AdminError::PageTokenStale)?;
            }
            page.after = Some(cursor.after);
        }
        Ok(page)
    }

    /// Returns the state of the first page with its own policy.
    fn view(&self, asked: &AccessQuery) -> View {
        if !self.is_older {
            return self.first.clone();
        }
        let mut tenants = vec![asked.tenant.clone(), asked.principal_tenant.clone(), TenantId::system()];
        tenants.sort();
        tenants.dedup();
        let policy = Arc::new(self.first.policy.rebuild(&self.first.state, Some(&tenants)));
        View { policy, ..self.first.clone() }
    }

    /// Returns the rows of `keys` until the page is full, and the last key that was looked at if more follow.
    fn fill<K: ToString, R: Message>(
        &self,
        keys: impl IntoIterator<Item = K>,
        looked_at_max: usize,
        mut row_of: impl FnMut(&K) -> Option<R>,
    ) -> (Vec<R>, Option<String>) {
        let (mut rows, mut bytes, mut last) = (Vec::new(), 0, None::<K>);
        for (looked_at, key) in keys.into_iter().enumerate() {
            if looked_at == looked_at_max || rows.len() == self.size || bytes > PAGE_BYTES {
                return (rows, last.map(|key| key.to_string()));
            }
            if let Some(row) = row_of(&key) {
                bytes += row.encoded_len();
                rows.push(row);
            }
            last = Some(key);
        }
        (rows, None)
    }

    fn token(&self, core: &Core, last: Option<String>) -> String {
        let Some(after) = last else { return String::new() };
        core.pins.keep(&self.first.state);
        let cursor = Cursor { log_index: self.first.state.last_applied, after };
        cursor.seal(&self.first, self.filter).unwrap_or_default()
    }
}
