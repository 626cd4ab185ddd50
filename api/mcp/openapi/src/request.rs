//! Arguments come from a model, so each goes only to the place that the document gave it.

use std::collections::{BTreeMap, BTreeSet};

use http::header::{ACCEPT, ACCEPT_ENCODING, CONTENT_LENGTH, CONTENT_TYPE};
use http::{HeaderValue, Method, Request};

use crate::argument::Argument;
use crate::document::cut;
use crate::errors::{CallError, Reason};
use crate::field_names::{FieldNames, SETS_OTHER_FIELD};
use crate::operation::Operation;
use crate::parameter::{Parameter, Place};
use crate::path::{Template, query_key};
use crate::reserved::{Reserved, among, fold};
use crate::routing::{self, stays};
use crate::servers::Base;
use crate::style::{Style, decode, escape, field};

const URL_BYTES_MAX: usize = 16 << 10;

pub(crate) fn build(
    operation: &Operation,
    paths: &[Template],
    reserved: &Reserved,
    Base { url: base, mut query }: Base,
    arguments: &Argument,
) -> Result<Request<Vec<u8>>, CallError> {
    check_names(operation, arguments)?;
    let base_fields = query.len();
    let mut fixed: BTreeSet<_> = query.iter().map(|field| fold(&query_key(field))).collect();
    query.extend(operation.path.query.iter().filter(|field| !among(&fixed, &query_key(field))).cloned());
    fixed.extend(operation.path.query.iter().map(|field| fold(&query_key(field))));
    let mut request = with_body(operation, arguments)?;
    let mut variables = BTreeMap::new();
    for parameter in &operation.parameters {
        let Parameter { argument, name, place, style, .. } = parameter;
        let refuse = |advice| refused(argument, advice);
        // The base URL's value takes precedence over the call's.
        if *place == Place::Query && among(&fixed, name) {
            continue;
        }
        let Some(value) = given(parameter, arguments)? else { continue };
        match place {
            Place::Path => {
                let text = style.joined(value, escape);
                if text.len() > URL_BYTES_MAX {
                    return Err(CallError::TooLong);
                }
                variables
                    .insert(name.as_str(), path_value(text, operation.path.is_multi(name)).map_err(refuse)?);
            }
            Place::Query => {
                let mut pairs = Vec::new();
                style.pairs(name, value, &mut pairs).map_err(refuse)?;
                if pairs.iter().any(|(key, _)| key != name && (reserved.query(key) || among(&fixed, key))) {
                    return Err(refuse("leave out the keys that the gateway sets"));
                }
                check_keys(operation, parameter, value, &pairs).map_err(refuse)?;
                query.extend(pairs.iter().map(field));
            }
            Place::Header(header) => {
                let text = style.joined(value, str::to_owned).parse();
                request.headers_mut().insert(header, text.map_err(|_| refuse("give one line of text"))?);
            }
        }
    }
    let segments = operation.path.fill(&variables);
    let separator = if query.is_empty() { "" } else { "?" };
    let url = format!("{base}/{}{separator}{}", segments.join("/"), query.join("&"));
    if url.len() > URL_BYTES_MAX {
        return Err(CallError::TooLong);
    }
    routing::check(&operation.path, &segments, query.get(base_fields..).unwrap_or_default(), paths)?;
    *request.uri_mut() = url.parse().map_err(|_| CallError::BaseUrl)?;
    Ok(request)
}

fn given<'a>(parameter: &Parameter, arguments: &'a Argument) -> Result<Option<&'a Argument>, CallError> {
    match arguments.get(&parameter.argument) {
        None if parameter.required => Err(CallError::Missing(parameter.argument.clone())),
        value => Ok(value),
    }
}

/// Checks that the keys of a query parameter's value set no field that has another name in the input schema.
fn check_keys(
    operation: &Operation,
    parameter: &Parameter,
    value: &Argument,
    pairs: &[(String, String)],
) -> Result<(), Reason> {
    if let (Style::Exploded, Some(members)) = (parameter.style, value.members()) {
        let own = parameter.members.as_ref().ok_or("give a value of the type that the input schema has")?;
        let all = || operation.parameters.iter().filter_map(|one| one.members.as_ref());
        // The URL could not hold them, and each is compared with every parameter.
        if members.len() > URL_BYTES_MAX {
            return Err("give fewer keys");
        }
        if members.iter().any(|(key, _)| !own.contains(key) && all().any(|one| one.resembling(key).is_some()))
        {
            return Err(SETS_OTHER_FIELD);
        }
    }
    if pairs.iter().all(|(key, _)| *key == parameter.name) {
        return Ok(());
    }
    let declared = FieldNames::new(operation.parameters.iter().map(|one| &one.name));
    pairs.iter().try_for_each(|(key, _)| declared.check(&parameter.name, key))
}

/// Checks an encoded value, and restores its slashes if the variable spans segments.
fn path_value(encoded: String, is_multi: bool) -> Result<String, Reason> {
    // Twice, for a proxy and a server that each decode.
    let decoded = decode(&decode(&encoded));
    let mut segments = decoded.split('/').filter(|segment| !segment.is_empty()).peekable();
    if segments.peek().is_none() || !segments.all(stays) {
        return Err("give a value that is not empty and has no backslash and no segment `.` or `..`");
    }
    if !is_multi {
        return Ok(encoded);
    }
    if decoded.starts_with('/') || decoded.contains("//") {
        return Err("give a relative path without empty segments");
    }
    Ok(encoded.replace("%2F", "/"))
}

fn check_names(operation: &Operation, arguments: &Argument) -> Result<(), CallError> {
    let members = match arguments {
        Argument::Null => &[],
        other => other.members().ok_or(CallError::NotAnObject)?,
    };
    let is_known = |name: &String| {
        (name == "body" && operation.body.is_some())
            || operation.parameters.iter().any(|one| one.argument == *name)
    };
    let Some((name, _)) = members.iter().find(|(name, _)| !is_known(name)) else { return Ok(()) };
    Err(match operation.parameters.iter().find(|one| one.basic_name.as_ref() == Some(name)) {
        Some(meant) => refused(&meant.argument, "give it under this name only"),
        None => CallError::UnknownArgument(cut(name, 128).to_owned()),
    })
}

fn with_body(operation: &Operation, arguments: &Argument) -> Result<Request<Vec<u8>>, CallError> {
    let mut request = Request::new(Vec::new());
    *request.method_mut() = operation.method.clone();
    request.headers_mut().insert(ACCEPT, HeaderValue::from_static("application/json, */*;q=0.8"));
    // Without this header a server may choose any coding.
    request.headers_mut().insert(ACCEPT_ENCODING, HeaderValue::from_static("identity"));
    match (&operation.body, arguments.get("body")) {
        (Some(body), None) if body.required => return Err(CallError::Missing("body".into())),
        (None, _) | (_, None) => {}
        (Some(body), Some(value)) => {
            let (content_type, bytes) = body.write(value).map_err(|advice| refused("body", advice))?;
            *request.body_mut() = bytes;
            request.headers_mut().insert(CONTENT_TYPE, content_type);
        }
    }
    // Some servers answer 411 without it.
    if request.body().is_empty() && matches!(operation.method, Method::POST | Method::PUT | Method::PATCH) {
        request.headers_mut().insert(CONTENT_LENGTH, HeaderValue::from_static("0"));
    }
    Ok(request)
}

fn refused(name: &str, advice: Reason) -> CallError {
    CallError::Argument { name: name.to_owned(), advice }
}
