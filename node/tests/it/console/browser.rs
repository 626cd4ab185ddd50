//! A browser without scripts: it keeps cookies, follows redirects and sends forms.

use std::collections::BTreeMap;

use http_body_util::BodyExt as _;
use hyper::Method;

use crate::cluster::Cluster;
use crate::http::{self, Answer};

#[derive(Clone)]
pub struct Browser {
    /// The node that gets requests for paths.
    pub site: String,
    pub cookies: BTreeMap<String, String>,
    /// The CSRF token of the last page.
    pub token: String,
}

/// Returns the texts that follow each `start`, up to the next quote.
pub fn values<'t>(html: &'t str, start: &'t str) -> impl Iterator<Item = String> + 't {
    html.split(start).skip(1).map(|rest| rest.split('"').next().unwrap().replace("&amp;", "&"))
}

pub fn header<'a>(answer: &'a Answer, name: &str) -> &'a str {
    answer.headers.get(name).map_or("", |value| value.to_str().unwrap())
}

pub fn is_page(answer: &Answer) -> bool {
    header(answer, "content-type").starts_with("text/html")
        && header(answer, "content-disposition").is_empty()
}

/// Checks the security headers, and that a page has no inline script or style.
#[track_caller]
pub fn assert_hardened(answer: &Answer, what: &str) {
    let policy = header(answer, "content-security-policy");
    let is_strict = ["default-src 'none'", "frame-ancestors 'none'", "form-action 'self'", "base-uri 'none'"]
        .iter()
        .all(|directive| policy.contains(directive));
    assert!(is_strict && !policy.contains("unsafe"), "{what}: {policy}");
    for (name, value) in [("x-frame-options", "DENY"), ("x-content-type-options", "nosniff")] {
        assert_eq!(header(answer, name), value, "{what}");
    }
    assert!(["no-store", "no-cache"].contains(&header(answer, "cache-control")), "{what} can be cached");
    let html = if is_page(answer) { answer.text() } else { String::new() };
    for tag in html.split('<').skip(1).map(|rest| rest.split('>').next().unwrap()) {
        // Quotes in values are escaped, so every other part is a name.
        let mut names = tag.split('"').step_by(2).flat_map(str::split_whitespace);
        let is_inline = names.any(|name| name == "style" || name == "style=" || name.starts_with("on"));
        let is_script = tag.starts_with("script") && !tag.contains("src=\"/console/-/assets/");
        assert!(!is_inline && !is_script && !tag.contains("=\"javascript:"), "{what} has <{tag}>");
    }
}

impl Browser {
    pub fn new(cluster: &Cluster) -> Self {
        Self { site: cluster.http_url(1), cookies: BTreeMap::new(), token: String::new() }
    }

    /// Returns a browser that has logged in with the key.
    pub async fn with_key(cluster: &Cluster, key: &str) -> Self {
        let mut browser = Self::new(cluster);
        browser.get("/console/-/login").await;
        let answer = browser.post("/console/-/login", &format!("key={key}"), &[]).await;
        assert_eq!(answer.status, 303, "{}", answer.text());
        // Even an error page has the logout form, and so the token.
        assert_eq!(browser.get(&format!("{}absent", header(&answer, "location"))).await.status, 404);
        browser
    }

    /// Follows the first provider's link on a login page, and chooses a person of `dev`'s example company.
    pub async fn log_in_as(&mut self, login_page: &Answer, person: &str) -> (String, Answer) {
        let html = login_page.text();
        let link = values(&html, "href=\"").find(|link| link.contains("/-/provider?"));
        let (people, _) = self.follow(&link.unwrap_or_else(|| panic!("no provider in {html}"))).await;
        self.follow(&format!("{people}&person={person}")).await
    }

    pub fn cookie_header(&self) -> String {
        self.cookies.iter().map(|(name, value)| format!("{name}={value}; ")).collect()
    }

    /// The body of a stream is not read.
    pub async fn send(&mut self, method: Method, url: &str, headers: &[(&str, &str)], body: &str) -> Answer {
        let url = if url.starts_with('/') { format!("{}{url}", self.site) } else { url.to_owned() };
        let cookie = self.cookie_header();
        let headers = [&[("cookie", cookie.as_str())], headers].concat();
        let (head, body) = http::open(method, &url, &headers, body.to_owned()).await.unwrap().into_parts();
        let mut answer =
            Answer { status: head.status.as_u16(), headers: head.headers, body: Default::default() };
        if !answer.is_stream() {
            answer.body = body.collect().await.unwrap_or_else(|error| panic!("{url}: {error}")).to_bytes();
        }
        for cookie in answer.headers.get_all("set-cookie") {
            let (name, value) = cookie.to_str().unwrap().split(';').next().unwrap().split_once('=').unwrap();
            self.cookies.insert(name.to_owned(), value.to_owned());
        }
        self.cookies.retain(|_, value| !value.is_empty());
        if let Some(token) = values(&answer.text(), "name=\"_csrf\" value=\"").next() {
            self.token = token;
        }
        answer
    }

    pub async fn get(&mut self, url: &str) -> Answer {
        self.send(Method::GET, url, &[], "").await
    }

    /// Sends a form with the last page's token.
    pub async fn post(&mut self, url: &str, form: &str, headers: &[(&str, &str)]) -> Answer {
        self.send(Method::POST, url, headers, &format!("_csrf={}&{form}", self.token)).await
    }

    /// Returns the last URL of a chain of redirects, and its response.
    pub async fn follow(&mut self, url: &str) -> (String, Answer) {
        let mut url = url.to_owned();
        for _ in 0..10 {
            let answer = self.get(&url).await;
            match header(&answer, "location").to_owned() {
                next if next.is_empty() => return (url, answer),
                next => url = next,
            }
        }
        panic!("too many redirects, the last to {url}");
    }
}
