//! The manual names only what its readers have.

use super::page::Page;

/// Returns the pages and lines of the manual and the README whose lower-case text `matches`.
fn lines_where(matches: impl Fn(&str) -> bool) -> Vec<String> {
    let pages = Page::all().into_iter();
    let pages = pages.filter(|page| page.name.starts_with("deploy/manual") || page.name == "README.md");
    let lines = pages.flat_map(|page| page.prose.into_iter().map(move |line| (page.name.clone(), line)));
    let found = lines.filter(|(_, (_, text))| matches(&text.to_lowercase()));
    found.map(|(page, (line, _))| format!("{page}:{line}")).collect()
}

#[test]
fn only_the_upgrade_page_names_feature_levels() {
    let names_level =
        |text: &str| text.split("level ").skip(1).any(|rest| rest.starts_with(char::is_numeric));
    let (allowed, others): (Vec<_>, Vec<_>) =
        lines_where(names_level).into_iter().partition(|line| line.contains("operations/upgrades.md"));
    assert!(!allowed.is_empty());
    assert_eq!(others, [""; 0]);
}

#[test]
fn no_page_cites_the_specification() {
    assert_eq!(lines_where(|text| text.contains("the specification")), [""; 0]);
}
