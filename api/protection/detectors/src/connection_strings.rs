//! Finds the passwords in the connection strings of databases, whatever their setting is called.

use only1mcp_domain::redact::CredentialName;

pub(crate) fn passwords(text: &str) -> impl Iterator<Item = &str> {
    let assigned = text.match_indices('=').filter_map(|(at, _)| assigned_at(text, at));
    text.split_whitespace().filter_map(before_host).chain(assigned)
}

/// Reads `USER:PASSWORD@HOST`, as in Go's drivers and in URLs without escapes, and Oracle's `USER/PASSWORD@HOST`.
fn before_host(word: &str) -> Option<&str> {
    let (login, host) = word.rsplit_once('@')?;
    let (login, separators) = match login.split_once("://") {
        Some((_, login)) => (login, &[':'][..]),
        None if login.starts_with("jdbc:") => (login.splitn(4, ':').last()?, &['/'][..]),
        None => (login, &[':', '/'][..]),
    };
    let (user, password) = login.split_once(separators)?;
    let is_user = !user.is_empty() && user != "mailto" && !user.contains(['@', '/', '=']);
    let is_port = password.split_once('/').is_some_and(|(port, _)| port.parse::<u16>().is_ok());
    // Such as `owner/some-tool@v2` or `registry/image@sha256:…`.
    let is_package = login.get(user.len()..)?.starts_with('/')
        && (host.starts_with("sha256:")
            || password.contains('/')
            || (password.contains('-') && !password.contains(char::is_uppercase)));
    (is_user && user != password && !is_port && !is_package).then(|| password.trim_matches('"'))
}

/// Reads `password=VALUE` around the `=` at `at`. libpq separates settings by spaces; ADO.NET, ODBC and JDBC by `;`.
fn assigned_at(text: &str, at: usize) -> Option<&str> {
    let name = text.get(..at)?.trim_end().rsplit(|c: char| !c.is_ascii_alphanumeric() && c != '_').next()?;
    CredentialName::of(name).filter(|class| *class == CredentialName::Password)?;
    let value = text.get(at + 1..)?.trim_start();
    let quoted = |(open, close): (char, char)| value.strip_prefix(open)?.split(close).next();
    let unquoted =
        || if text.contains(';') { value.split(';').next() } else { value.split_whitespace().next() };
    [('\'', '\''), ('"', '"'), ('{', '}')].into_iter().find_map(quoted).or_else(unquoted).map(str::trim_end)
}
