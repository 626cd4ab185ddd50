//! Finds one URL for each route of the console and each set of query parameters.

use std::collections::{BTreeSet, VecDeque};

/// The pages to which only forms lead.
const SEARCHES: [&str; 8] = [
    "search?q=item",
    "people?q=0042",
    "people?role=developer",
    "records/grant?q=nothing",
    "me/tools?q=report",
    "audit?principal=visitor",
    "access?tool=wiki-1__get_item",
    "upstreams?attention=true",
];

pub struct Crawl {
    root: String,
    seen: BTreeSet<String>,
    /// Names of pages, and their URLs.
    queue: VecDeque<(String, String)>,
}

impl Crawl {
    pub fn new(tenant: &str) -> Self {
        Self { root: format!("/console/{tenant}/"), seen: BTreeSet::new(), queue: VecDeque::new() }
    }

    /// Begins at the overview, whose menu leads everywhere else.
    pub fn start(&mut self) {
        self.seen.insert("overview".to_owned());
        self.queue.push_back(("overview".to_owned(), format!("{}overview", self.root)));
        SEARCHES.into_iter().for_each(|path| self.add(format!("{}{path}", self.root), ""));
    }

    fn add(&mut self, url: String, suffix: &str) {
        let Some(name) = url.strip_prefix(&self.root).and_then(name) else { return };
        let name = name + suffix;
        if self.seen.insert(name.clone()) {
            self.queue.push_back((name, url));
        }
    }

    pub fn next_page(&mut self) -> Option<(String, String)> {
        self.queue.pop_front()
    }

    pub fn add_links(&mut self, html: &str) {
        for (attribute, suffix) in [(" href=\"", ""), (" data-load=\"", " (part)")] {
            for url in html.split(attribute).skip(1).filter_map(|rest| rest.split(['"', '#']).next()) {
                self.add(url.replace("&amp;", "&"), suffix);
            }
        }
    }
}

/// Returns the route of a URL, the names of its first two query parameters, and the part that it loads. `None` for
/// downloads.
fn name(url: &str) -> Option<String> {
    let (path, query) = url.split_once('?').unwrap_or((url, ""));
    let matches = |pattern: &&str| {
        pattern.split('/').count() == path.split('/').count()
            && pattern
                .split('/')
                .zip(path.split('/'))
                .all(|(part, given)| part.starts_with('{') || part == given)
    };
    let routes = only1mcp_console::routes().filter(|route| route.method == "GET").map(|route| route.path);
    let route = routes.filter(matches).min_by_key(|pattern| pattern.matches('{').count())?;
    if ["csv", "download", "export", "proof", "chain/"].iter().any(|word| route.contains(word)) {
        return None;
    }
    // Each kind of record is a page of its own.
    let route = if route == "records/{kind}" { path } else { route };
    let names: BTreeSet<&str> = query
        .split('&')
        .filter_map(|pair| Some(pair.split_once('=')?.0))
        .filter(|name| *name != "_fragment")
        .take(2)
        .collect();
    let part = query.split('&').find_map(|pair| pair.strip_prefix("_fragment="));
    Some([route].into_iter().chain(names).chain(part).collect::<Vec<_>>().join(" "))
}
