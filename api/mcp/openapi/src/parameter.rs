//! Turns the parameters of an operation into arguments of its tool.

use http::HeaderName;
use serde_json::{Map, Value, json};

use crate::document::{DESCRIPTION_BYTES_MAX, at, cut, follow, items, members, text};
use crate::errors::Reason;
use crate::field_names::FieldNames;
use crate::names;
use crate::operation::Source;
use crate::path::{Template, variable_name};
use crate::reserved::Reserved;
use crate::schema::Schemas;
use crate::style::Style;

pub(crate) const PARAMETERS_MAX: usize = 256;

#[derive(Debug)]
pub(crate) struct Parameter {
    pub argument: String,
    /// The name without its descriptive suffix. The input schema does not list it.
    pub basic_name: Option<String>,
    pub name: String,
    pub place: Place,
    pub style: Style,
    pub required: bool,
    /// The properties that become query fields of their own. `None` if it takes no object that is exploded.
    pub members: Option<FieldNames>,
}

#[derive(Debug, PartialEq)]
pub(crate) enum Place {
    Path,
    Query,
    Header(HeaderName),
}

/// A parameter as the document has it.
#[derive(Clone, Copy)]
pub(crate) struct Declared<'n, 'a> {
    pub place: &'n str,
    pub name: &'n str,
    pub value: &'a Value,
}

/// The parameters that a caller may set, and their schemas by argument name.
pub(crate) fn read<'a>(
    root: &'a Value,
    source: &Source<'a>,
    path: &Template,
    has_body: bool,
    reserved: &Reserved,
    schemas: &mut Schemas<'a>,
) -> Result<(Vec<Parameter>, Map<String, Value>), Reason> {
    let in_query = |variable: &str| path.query_variables.iter().find(|(_, name)| name == variable);
    let query_variables = path.query_variables.iter().map(|(_, name)| name.as_str());
    let variables: Vec<&str> = path.variables().chain(query_variables).collect();
    let all = declared(root, source, &variables, schemas)?;
    let mut offered = Vec::new();
    for mut one in all.iter().copied() {
        let mut required = at(one.value, "required") == true;
        if let Some((key, _)) = in_query(one.name).filter(|_| one.place == "path") {
            if all.iter().any(|other| other.place == "query" && other.name == key) {
                continue;
            }
            (one.place, one.name) = ("query", key);
        }
        let place = match one.place {
            "path" if variables.iter().any(|name| variable_name(name) == variable_name(one.name)) => {
                Place::Path
            }
            "query" if !reserved.query(one.name) && !path.fixes(one.name) => Place::Query,
            "header" if !reserved.header(one.name) => {
                Place::Header(one.name.parse().map_err(|_| "a header's name is not valid")?)
            }
            "path" | "query" | "header" | "cookie" => continue,
            _ => return Err("a parameter is not in the path, the query, a header or a cookie"),
        };
        required |= place == Place::Path;
        offered.push((one, place, required));
    }
    let wanted: Vec<_> = offered.iter().map(|(one, ..)| (one.place, one.name)).collect();
    let (mut parameters, mut properties) = (Vec::new(), Map::new());
    for ((one, place, required), (argument, basic_name)) in
        offered.into_iter().zip(names::of_arguments(&wanted, has_body))
    {
        let holder = members(at(one.value, "content")).next().map_or(one.value, |(_, content)| content);
        let schema =
            holder.get("schema").map_or(Ok(json!({"type": "string"})), |one| schemas.convert(one, 0))?;
        let mut schema = described(schema, one.value, schemas)?;
        if basic_name.is_some() || !one.name.is_ascii() {
            schema.entry("title").or_insert_with(|| one.name.into());
        }
        properties.insert(argument.clone(), schema.into());
        let style = Style::read(one.value, place == Place::Query)?;
        let name = if place == Place::Path { variable_name(one.name) } else { one.name }.to_owned();
        let members = match (&place, style) {
            (Place::Query, Style::Exploded) => properties_of(root, at(holder, "schema"), schemas)?,
            _ => None,
        };
        parameters.push(Parameter { argument, basic_name, name, place, style, required, members });
    }
    Ok((parameters, properties))
}

/// `None` if the schema's type excludes objects.
fn properties_of(
    root: &Value,
    schema: &Value,
    schemas: &mut Schemas<'_>,
) -> Result<Option<FieldNames>, Reason> {
    let schema = follow(root, schema).unwrap_or(schema);
    let types = at(schema, "type");
    if !(types.is_null() || types == "object" || items(types).iter().any(|one| one == "object")) {
        return Ok(None);
    }
    let names = || members(at(schema, "properties")).map(|(name, _)| name);
    names().try_for_each(|name| schemas.spend(name.len()))?;
    Ok(Some(FieldNames::new(names())))
}

/// The path's variables, declared or not, then the path item's parameters, then the operation's. A later
/// declaration replaces an earlier one.
pub(crate) fn declared<'a: 'n, 'n>(
    root: &'a Value,
    source: &Source<'a>,
    variables: &[&'n str],
    schemas: &mut Schemas<'a>,
) -> Result<Vec<Declared<'n, 'a>>, Reason> {
    let implied = variables.iter().map(|name| Ok(Declared { place: "path", name, value: &Value::Null }));
    let written =
        [source.item, source.operation].into_iter().flat_map(|owner| items(at(owner, "parameters")));
    let written = written.map(|one| {
        follow(root, one).map(|value| Declared { place: text(value, "in"), name: text(value, "name"), value })
    });
    let mut all: Vec<Declared<'n, 'a>> = Vec::new();
    for one in implied.chain(written) {
        let one = one?;
        schemas.spend(one.place.len() + one.name.len())?;
        let is_same = |other: &str| match one.place {
            "header" => other.eq_ignore_ascii_case(one.name),
            "path" => variable_name(other) == variable_name(one.name),
            _ => other == one.name,
        };
        match all.iter_mut().find(|other| other.place == one.place && is_same(other.name)) {
            Some(earlier) if one.place == "path" => earlier.value = one.value,
            Some(earlier) => *earlier = one,
            None => all.push(one),
        }
        if all.len() > PARAMETERS_MAX {
            return Err("it has more than 256 parameters");
        }
    }
    Ok(all)
}

/// The schema with the description of its parameter or body.
pub(crate) fn described(
    schema: Value,
    declared: &Value,
    schemas: &mut Schemas<'_>,
) -> Result<Map<String, Value>, Reason> {
    // MCP wants an object for each property, where JSON Schema allows a boolean too.
    let mut schema = match schema {
        Value::Object(schema) => schema,
        boolean => Map::from_iter([("allOf".to_owned(), json!([boolean]))]),
    };
    let description = cut(text(declared, "description"), DESCRIPTION_BYTES_MAX);
    if !description.is_empty() {
        schemas.spend(description.len())?;
        schema.insert("description".into(), description.into());
    }
    Ok(schema)
}
