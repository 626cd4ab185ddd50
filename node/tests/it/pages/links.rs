//! Links between pages: each leads to an existing page and heading.

use super::page::{Page, files, root};

/// The targets of the links in a line, without those in code font.
fn targets(line: &str) -> Vec<String> {
    let plain: String = line.split('`').step_by(2).collect();
    plain.split("](").skip(1).filter_map(|rest| Some(rest.split_once(')')?.0.to_owned())).collect()
}

fn is_external(target: &str) -> bool {
    ["https://", "http://", "mailto:"].iter().any(|scheme| target.starts_with(scheme))
}

/// Why the link `target` on `page` is broken, or `None`.
fn fault(page: &Page, target: &str) -> Option<String> {
    let (path, anchor) = target.split_once('#').unwrap_or((target, ""));
    let directory = root().join(&page.name).parent().unwrap().to_path_buf();
    let file = if path.is_empty() { root().join(&page.name) } else { directory.join(path) };
    if !file.exists() {
        return Some(format!("there is no {path}"));
    }
    let is_known = anchor.is_empty() || {
        let text = std::fs::read_to_string(&file).unwrap_or_default();
        Page::parse(path, &text).anchors().contains(anchor)
    };
    (!is_known).then(|| format!("it has no heading #{anchor}"))
}

#[test]
fn every_link_between_pages_has_a_target() {
    let mut broken = Vec::new();
    for page in Page::all().into_iter().chain([Page::read("deploy/CHANGELOG.md")]) {
        for (line, text) in &page.prose {
            let links = targets(text).into_iter().filter(|target| !is_external(target));
            let faults = links.filter_map(|target| Some((fault(&page, &target)?, target)));
            broken.extend(faults.map(|(why, target)| format!("{}:{line}: ({target}): {why}", page.name)));
        }
    }
    assert!(broken.is_empty(), "{}", broken.join("\n"));
}

#[test]
fn every_page_of_the_manual_is_in_the_index() {
    let index = Page::read("deploy/manual/README.md");
    let links = index.prose.iter().flat_map(|(_, line)| targets(line));
    let listed: Vec<_> =
        links.map(|link| format!("deploy/manual/{}", link.split('#').next().unwrap())).collect();
    let mut missing = files("deploy/manual", ".md");
    missing.retain(|name| *name != index.name && !listed.contains(name));
    assert!(missing.is_empty(), "{} does not list {missing:?}", index.name);
}

#[test]
fn links_are_found_outside_of_code_only() {
    assert_eq!(targets("a [b](c.md#d), `[x](y)` and [e `f`](g)"), ["c.md#d", "g"]);
}
