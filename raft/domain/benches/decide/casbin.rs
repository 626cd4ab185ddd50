//! The same world for `casbin`: a line for each permission and deny; grants and inheritance as links between roles.
//! The matcher asks first what is cheapest.

use std::pin::pin;
use std::task::{Context, Poll, Waker};
use std::time::{Duration, Instant};

use casbin::rhai::{Dynamic, Map};
use casbin::{CoreApi as _, DefaultModel, Enforcer, MgmtApi as _};

use crate::facts::{self, Fact};
use crate::measured::Measured;
use crate::world::{Question, Role, World};

/// Its functions are asynchronous for the sake of files and databases. In memory they never wait.
fn at_once<T>(future: impl Future<Output = T>) -> T {
    match pin!(future).poll(&mut Context::from_waker(Waker::noop())) {
        Poll::Ready(value) => value,
        Poll::Pending => unreachable!("casbin waits for something"),
    }
}

/// Time to load the policy, and the answers' times.
pub fn measure(world: &World, questions: &[Question]) -> (Duration, Measured) {
    let start = Instant::now();
    let model = at_once(DefaultModel::from_str(&model(world))).unwrap();
    let mut enforcer = at_once(Enforcer::new(model, ())).unwrap();
    assert!(at_once(enforcer.add_policies(lines(world))).unwrap());
    assert!(at_once(enforcer.add_grouping_policies(links(world))).unwrap());
    let build = start.elapsed();
    let requests = questions.iter().map(|question| request(question, world.has_conditions));
    (build, Measured::within(facts::TIME, requests, |request| enforcer.enforce(request.clone()).unwrap()))
}

fn model(world: &World) -> String {
    let conditions = format!(
        " && (p.eft == \"deny\" && {} || p.eft == \"allow\" && keyMatch(r.tool, \"up*\") \
         && keyMatch(r.facts.path, \"/invoices/*\") && {})",
        facts::of_denies("r.facts"),
        facts::of_roles("r.facts"),
    );
    format!(
        "[request_definition]\nr = who, tool, facts\n[policy_definition]\np = role, tool, eft\n\
         [role_definition]\ng = _, _\n\
         [policy_effect]\ne = some(where (p.eft == allow)) && !some(where (p.eft == deny))\n\
         [matchers]\nm = keyMatch(r.tool, p.tool) && g(r.who, p.role){}\n",
        if world.has_conditions { conditions.as_str() } else { "" }
    )
}

fn distinct(mut lines: Vec<Vec<String>>) -> Vec<Vec<String>> {
    lines.sort();
    lines.dedup();
    lines
}

fn lines(world: &World) -> Vec<Vec<String>> {
    let allows = world.roles.iter().flat_map(|Role { id, tools, pattern, .. }| {
        tools.iter().chain([pattern]).map(|tool| vec![id.to_string(), tool.clone(), "allow".to_owned()])
    });
    let denies =
        world.denies.iter().map(|(tool, role)| vec![role.to_string(), tool.clone(), "deny".to_owned()]);
    distinct(allows.chain(denies).collect())
}

fn links(world: &World) -> Vec<Vec<String>> {
    let inherits = |role: &Role| Some(vec![role.id.to_string(), role.parent.as_ref()?.to_string()]);
    let grants = world.persons.iter().flat_map(|(id, held)| {
        held.iter().map(|role| vec![id.to_string(), world.roles[*role].id.to_string()])
    });
    distinct(world.roles.iter().filter_map(inherits).chain(grants).collect())
}

fn request(question: &Question, has_conditions: bool) -> Vec<Dynamic> {
    let facts = facts::facts(&question.circumstances).into_iter().filter(|_| has_conditions);
    let facts: Map = facts
        .map(|(name, fact)| match fact {
            Fact::Text(text) => (name.into(), text.into()),
            Fact::Number(number) => (name.into(), number.into()),
            Fact::Flag(flag) => (name.into(), flag.into()),
        })
        .collect();
    vec![question.principal.to_string().into(), question.item.clone().into(), facts.into()]
}
