//! The same world for `cedar-policy`: a policy for each role and deny; grants and inheritance as parents of entities.

use std::collections::{HashMap, HashSet};
use std::time::{Duration, Instant};

use cedar_policy::{
    Authorizer, Context, Decision, Entities, Entity, EntityId, EntityTypeName, EntityUid, PolicySet, Request,
    RestrictedExpression,
};

use crate::facts::{self, Fact};
use crate::measured::Measured;
use crate::world::{Question, Role, World};

fn uid(kind: &str, id: &str) -> EntityUid {
    EntityUid::from_type_name_and_id(kind.parse::<EntityTypeName>().unwrap(), EntityId::new(id))
}

/// Time to parse policies and entities, and the answers' times.
pub fn measure(world: &World, questions: &[Question]) -> (Duration, Measured) {
    let start = Instant::now();
    let policies: PolicySet = policies(world).parse().unwrap();
    let entities = Entities::from_entities(entities(world, questions), None).unwrap();
    let build = start.elapsed();
    let authorizer = Authorizer::new();
    let measured = Measured::within(facts::TIME, questions.iter().map(request), |request| {
        let response = authorizer.is_authorized(request, &policies, &entities);
        assert!(response.diagnostics().errors().next().is_none());
        response.decision() == Decision::Allow
    });
    (build, measured)
}

fn policies(world: &World) -> String {
    let when =
        |clause: String| if world.has_conditions { format!("when {{ {clause} }}") } else { String::new() };
    let of_roles = when(format!(
        "resource.name like \"up*\" && context.path like \"/invoices/*\" && {}",
        facts::of_roles("context")
    ));
    let of_denies = when(facts::of_denies("context"));
    let permits = world.roles.iter().map(|Role { id, tools, pattern, .. }| {
        format!(
            "permit(principal in Role::\"{id}\", action == Action::\"execute\", resource) \
             when {{ {tools:?}.contains(resource.name) || resource.name like \"{pattern}\" }} {of_roles};\n"
        )
    });
    let forbids = world.denies.iter().map(|(tool, role)| {
        format!("forbid(principal in Role::\"{role}\", action, resource == Tool::\"{tool}\") {of_denies};\n")
    });
    permits.chain(forbids).collect()
}

fn request(question: &Question) -> Request {
    let pairs = facts::facts(&question.circumstances).into_iter().map(|(name, fact)| {
        let value = match fact {
            Fact::Text(text) => RestrictedExpression::new_string(text),
            Fact::Number(number) => RestrictedExpression::new_long(number.into()),
            Fact::Flag(flag) => RestrictedExpression::new_bool(flag),
        };
        (name.to_owned(), value)
    });
    let (user, tool) = (uid("User", question.principal.as_str()), uid("Tool", &question.item));
    Request::new(user, uid("Action", "execute"), tool, Context::from_pairs(pairs).unwrap(), None).unwrap()
}

fn entities(world: &World, questions: &[Question]) -> Vec<Entity> {
    let roles = world.roles.iter().map(|Role { id, parent, .. }| {
        let parents = parent.iter().map(|parent| uid("Role", parent.as_str())).collect();
        Entity::new_no_attrs(uid("Role", id.as_str()), parents)
    });
    let users = world.persons.iter().map(|(id, held)| {
        let held = held.iter().map(|role| uid("Role", world.roles[*role].id.as_str())).collect();
        Entity::new_no_attrs(uid("User", id.as_str()), held)
    });
    let names: HashSet<&str> = questions.iter().map(|question| question.item.as_str()).collect();
    let tools = names.into_iter().map(|name| {
        let attributes =
            HashMap::from([("name".to_owned(), RestrictedExpression::new_string(name.to_owned()))]);
        Entity::new(uid("Tool", name), attributes, HashSet::new()).unwrap()
    });
    roles.chain(users).chain(tools).collect()
}
