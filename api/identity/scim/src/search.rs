//! Lists and searches while reading as few records as it can, since each user has to be decrypted.
//! Source: RFC 7644, 3.4.2 and 3.4.3.

use serde_json::Value;
use tokio::task::yield_now;

use crate::answer::{Problem, list};
use crate::filter::Filter;
use crate::grammar;
use crate::schema::Kind;
use crate::store::Store;
use crate::values::{get, number};
use crate::view::View;

pub(crate) const PAGE_MAX: usize = 200;

pub(crate) async fn search(
    store: &dyn Store,
    base: &str,
    kinds: &[Kind],
    asked: &Value,
) -> Result<Value, Problem> {
    let start = number(asked, "startIndex")?.unwrap_or(1).max(1);
    let count = number(asked, "count")?.unwrap_or(PAGE_MAX).min(PAGE_MAX);
    let text = filter_text(kinds, asked)?;
    let (mut page, mut total) = (Vec::new(), 0);
    for &kind in kinds {
        let view = View::new(store, base, kind, asked)?;
        let filter = text.map(|text| grammar::parse(text, &|name| kind.resolve(name))).transpose()?;
        let filter = filter.map(|(filter, _)| filter);
        for id in candidates(store, kind, filter.as_ref()) {
            let mut found = None;
            if let Some(filter) = &filter {
                yield_now().await;
                found = view.read(&id, filter.reads("members"))?.filter(|resource| filter.matches(resource));
                if found.is_none() {
                    continue;
                }
            }
            total += 1;
            if total >= start && total - start < count {
                yield_now().await;
                match (kind, found) {
                    (Kind::User, Some(user)) => page.push(view.narrow(user)),
                    // A group may have been read without its members.
                    _ => page.extend(view.show(&id)?),
                }
            }
        }
    }
    Ok(list(&page, start, total))
}

/// Errors: the filter names an attribute that is not stored. An empty result would make the directory create
/// duplicates.
fn filter_text<'a>(kinds: &[Kind], asked: &'a Value) -> Result<Option<&'a str>, Problem> {
    let Some(text) = get(asked, "filter").filter(|text| !text.is_null()) else { return Ok(None) };
    let text = text.as_str().ok_or_else(|| Problem::filter("a filter must be a string"))?;
    match grammar::parse(text, &|name| kinds.iter().find_map(|kind| kind.resolve(name)))? {
        (_, Some(unknown)) => Err(Problem::filter(format!("the attribute {unknown} is not supported"))),
        (_, None) => Ok(Some(text)),
    }
}

/// Sorted, so that pagination is consistent across nodes.
fn candidates(store: &dyn Store, kind: Kind, filter: Option<&Filter>) -> Vec<String> {
    let pinned = |names: &[&str]| filter?.pinned(names);
    let mut ids = match (kind, pinned(&["id"]), pinned(&["userName", "externalId"])) {
        (_, Some(ids), _) => ids.into_iter().map(str::to_owned).collect(),
        (Kind::User, _, Some(names)) => names.into_iter().flat_map(|name| store.users_named(name)).collect(),
        (Kind::User, ..) => store.user_ids(),
        (Kind::Group, ..) => store.group_ids(),
    };
    ids.sort_unstable();
    ids.dedup();
    ids
}
