//! The style sheet, the scripts and the icon. Their URLs contain a digest, so browsers keep them until an upgrade.

use std::sync::LazyLock;

use axum::response::{IntoResponse as _, Response};
use http::header::{CACHE_CONTROL, CONTENT_TYPE};
use only1mcp_domain::hex;
use sha2::{Digest as _, Sha256};

use crate::dispatch::ROOT;
use crate::params::{Params, with_query};

/// The modules that every page loads, by name.
pub(crate) const SCRIPTS: &[(&str, &str)] = &[
    ("console.js", include_str!("../assets/console.js")),
    ("drafts.js", include_str!("../assets/drafts.js")),
    ("session.js", include_str!("../assets/session.js")),
    ("list.js", include_str!("../assets/list.js")),
    ("precheck.js", include_str!("../assets/precheck.js")),
    ("sso.js", include_str!("../assets/sso.js")),
    ("zone.js", include_str!("../assets/zone.js")),
];
const FAVICON: &str = include_str!("../assets/favicon.svg");
const CSS: &str = "text/css; charset=utf-8";

static STYLES: LazyLock<String> = LazyLock::new(|| {
    [
        only1mcp_design::STYLES,
        only1mcp_dashboards::STYLES,
        include_str!("../assets/layout.css"),
        include_str!("../assets/pages.css"),
        include_str!("../assets/servers.css"),
        include_str!("../assets/tools.css"),
        include_str!("../assets/sso.css"),
        include_str!("../assets/forms.css"),
    ]
    .concat()
});

static VERSION: LazyLock<String> = LazyLock::new(|| {
    let digest = Sha256::new().chain_update(&*STYLES).chain_update(FAVICON);
    let digest = SCRIPTS.iter().fold(digest, |digest, (_, script)| digest.chain_update(script)).finalize();
    hex::prefix(&digest, 6)
});

pub(crate) fn url(name: &str, query: &[(&str, &str)]) -> String {
    let query = query.iter().copied().chain([("v", VERSION.as_str())]);
    with_query(&format!("{ROOT}/-/assets/{name}"), query)
}

pub(crate) fn serve(name: &str, query: &Params) -> Option<Response> {
    let (content_type, body) = match name {
        "console.css" => (CSS, STYLES.clone()),
        "accent.css" => (CSS, only1mcp_design::accent_styles(query.get("color"))),
        "favicon.svg" => ("image/svg+xml", FAVICON.to_owned()),
        _ => {
            ("text/javascript; charset=utf-8", SCRIPTS.iter().find(|(known, _)| *known == name)?.1.to_owned())
        }
    };
    // During a rolling upgrade, the page may have come from a node with other assets.
    let caching = if query.get("v") == *VERSION { "public, max-age=31536000, immutable" } else { "no-store" };
    Some(([(CONTENT_TYPE, content_type), (CACHE_CONTROL, caching)], body).into_response())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_script_is_small_and_builds_no_markup_from_text() {
        let script: String = SCRIPTS.iter().map(|(_, script)| *script).collect();
        assert!(script.len() < 50_000);
        for sink in ["innerHTML", "outerHTML", "insertAdjacentHTML", "document.write", "eval("] {
            assert!(!script.contains(sink), "{sink}");
        }
    }
}
