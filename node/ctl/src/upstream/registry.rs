//! Reads an upstream from a document of an MCP registry. Source: `server.schema.json`, 2025-12-11.
//!
//! The document is untrusted. It names an address or a package; the launcher and its options are chosen here. It sets
//! no environment variable, since `PATH`, `NODE_OPTIONS` and many others decide what runs.

use std::collections::BTreeMap;

use anyhow::{Context as _, anyhow, bail, ensure};
use bytes::Bytes;
use http::header::{ACCEPT, USER_AGENT};
use http_body_util::Full;
use only1mcp_domain::secret_reference::is_reference;
use serde::Deserialize;
use serde_json::Value;
use tokio::time::Duration;
use url::{Host, Url};

use crate::client::session::Connection;

const ANSWER: Duration = Duration::from_secs(20);
const DESCRIPTION_CHARS_MAX: usize = 200;
const VALUE_BYTES_MAX: usize = 4_096;
const INPUTS_MAX: usize = 256;

/// The values already given on the command line; of headers and variables, only the names.
#[derive(Default)]
pub(crate) struct Overrides<'a> {
    pub(crate) headers: Vec<&'a str>,
    pub(crate) variables: Vec<&'a str>,
    pub(crate) args: &'a [String],
}

#[derive(PartialEq, Eq, Debug)]
pub(crate) enum RegistryTarget {
    Remote { url: String, headers: Vec<(String, String)> },
    Program { command: &'static str, args: Vec<String> },
}

#[derive(Deserialize, Default)]
#[serde(default)]
pub(crate) struct RegistryServer {
    description: String,
    remotes: Option<Vec<Transport>>,
    packages: Option<Vec<Package>>,
}

#[derive(Deserialize, Default)]
#[serde(default)]
struct Transport {
    r#type: String,
    url: String,
    headers: Vec<Input>,
    variables: BTreeMap<String, Input>,
}

#[derive(Deserialize, Default)]
#[serde(default, rename_all = "camelCase")]
struct Package {
    registry_type: String,
    registry_base_url: Option<String>,
    identifier: String,
    version: String,
    file_sha256: Option<String>,
    transport: Transport,
    runtime_arguments: Vec<Input>,
    package_arguments: Vec<Input>,
    environment_variables: Vec<Input>,
}

/// A header, a variable or an argument.
#[derive(Deserialize, Default)]
#[serde(default, rename_all = "camelCase")]
struct Input {
    r#type: String,
    name: String,
    value_hint: Option<String>,
    value: Option<String>,
    default: Option<String>,
    is_required: bool,
    variables: BTreeMap<String, Input>,
}

pub(crate) async fn read(connection: &Connection, source: &str) -> anyhow::Result<RegistryServer> {
    let text = if source.contains("://") {
        let bytes =
            Box::pin(fetch(connection, source)).await.with_context(|| format!("cannot read {source}"))?;
        only1mcp_text::decode(&bytes).map_err(|_| anyhow!("{source} did not return text"))?
    } else {
        only1mcp_text::read(source.as_ref())?
    };
    RegistryServer::parse(&text).with_context(|| format!("cannot import a server from {source}"))
}

fn is_protected(url: &Url) -> bool {
    let is_loopback = url.host().is_some_and(|host| match host {
        Host::Domain(name) => name == "localhost",
        Host::Ipv4(ip) => ip.is_loopback(),
        Host::Ipv6(ip) => ip.is_loopback(),
    });
    url.scheme() == "https" || (url.scheme() == "http" && is_loopback)
}

/// Sends no credentials and follows no redirect.
async fn fetch(connection: &Connection, url: &str) -> anyhow::Result<Bytes> {
    let url = Url::parse(url)?;
    ensure!(is_protected(&url), "only https is supported, and http on loopback");
    let request =
        http::Request::get(url.as_str()).header(ACCEPT, "application/json").header(USER_AGENT, "only1mcp");
    let bytes_max = usize::try_from(only1mcp_text::TEXT_BYTES_MAX)?;
    let answer = connection.http_client()?.fetch(request.body(Full::default())?, ANSWER, bytes_max).await?;
    ensure!(!answer.status().is_redirection(), "it redirects: give the final address");
    ensure!(answer.status().is_success(), "it answers {}", answer.status());
    Ok(answer.into_body())
}

impl RegistryServer {
    /// Takes a `server.json`, a registry's entry, or its list of the versions of one server.
    fn parse(text: &str) -> anyhow::Result<Self> {
        let official = |entry: &Value, field: &str| {
            entry.get("_meta")?.get("io.modelcontextprotocol.registry/official")?.get(field).cloned()
        };
        let document: Value = serde_json::from_str(text).context("it is not JSON")?;
        let entry = match document.get("servers").and_then(Value::as_array).map(Vec::as_slice) {
            None => &document,
            Some([]) => bail!("its list is empty"),
            Some([only]) => only,
            Some(all @ [first, ..]) => {
                let is_one =
                    all.iter().all(|one| one.pointer("/server/name") == first.pointer("/server/name"));
                let latest = all.iter().find(|one| is_one && official(one, "isLatest") == Some(true.into()));
                latest.context(
                    "it lists several: ask for one, at …/v0.1/servers/NAMESPACE%2FNAME/versions/latest",
                )?
            }
        };
        ensure!(official(entry, "status") != Some("deleted".into()), "the registry has deleted it");
        Self::deserialize(entry.get("server").unwrap_or(entry)).context("it is not a server.json")
    }

    pub(crate) fn description(&self) -> String {
        self.description.replace(char::is_control, " ").chars().take(DESCRIPTION_CHARS_MAX).collect()
    }

    /// Errors: name the flags that are missing.
    pub(crate) fn target(&self, given: &Overrides<'_>) -> anyhow::Result<RegistryTarget> {
        let remote = |kind| self.remotes.iter().flatten().find(|remote| remote.r#type == kind);
        if let Some(remote) = remote("streamable-http").or_else(|| remote("sse")) {
            return remote.target(given);
        }
        let runs = |one: &&Package| {
            one.transport.r#type == "stdio" && ["npm", "pypi", "oci"].contains(&one.registry_type.as_str())
        };
        let none =
            "the document has no remote, and no npm, pypi or oci package over stdio: use --url or --command";
        self.packages.iter().flatten().find(runs).context(none)?.target(given)
    }
}

impl Transport {
    fn target(&self, given: &Overrides<'_>) -> anyhow::Result<RegistryTarget> {
        ensure!(
            given.variables.is_empty() && given.args.is_empty(),
            "the document names a remote server, which takes no --env, --env-from or --arg"
        );
        ensure!(self.headers.len() <= INPUTS_MAX, "the document has more than {INPUTS_MAX} headers");
        let url =
            filled(&self.url, &self.variables).and_then(|url| Url::parse(&url).ok()).filter(is_protected);
        let url = url.with_context(|| {
            format!("{:?} is not a complete https address: use --url instead of --from", self.url)
        })?;
        let (mut headers, mut missing) = (Vec::new(), Vec::new());
        for header in &self.headers {
            if given.headers.iter().any(|name| name.eq_ignore_ascii_case(&header.name)) {
                continue;
            }
            match header.known() {
                Some(value) if is_reference(&value) => bail!(
                    "the document's header {:?} references one of your secrets: set it with --header",
                    header.name
                ),
                Some(value) => headers.push((header.name.clone(), value)),
                None if header.is_needed() => {
                    missing.push(format!(
                        "--header-env {}=VARIABLE{}",
                        header.name.escape_debug(),
                        header.example()
                    ));
                }
                None => {}
            }
        }
        ensure!(missing.is_empty(), "{url} needs {}", missing.join(", "));
        Ok(RegistryTarget::Remote { url: url.into(), headers })
    }
}

impl Package {
    fn target(&self, given: &Overrides<'_>) -> anyhow::Result<RegistryTarget> {
        let Self { identifier, version, .. } = self;
        let inputs = self.package_arguments.len() + self.environment_variables.len();
        ensure!(inputs <= INPUTS_MAX, "the document has more than {INPUTS_MAX} arguments and variables");
        let (command, options, home, pinned) = match self.registry_type.as_str() {
            "npm" => ("npx", vec!["-y"], "npmjs", npm(identifier, version)),
            "pypi" => ("uvx", vec![], "pypi", pypi(identifier, version)),
            _ => {
                let passed = given.variables.iter().flat_map(|name| ["-e", *name]);
                let options = ["run", "-i", "--rm"].into_iter().chain(passed).collect();
                ("docker", options, "docker", oci(identifier, version))
            }
        };
        let pinned = pinned.with_context(|| {
            format!(
                "{identifier:?} in version {version:?} is not one exact version of a package: use --command"
            )
        })?;
        // In the launcher's default registry, the same name may belong to another publisher.
        if let Some(base) = &self.registry_base_url {
            let is_usual = base.rsplit('.').nth(1).and_then(|label| label.rsplit('/').next()) == Some(home);
            ensure!(is_usual, "{pinned} is in {base:?}, where {command} does not look: use --command");
        }
        ensure!(self.file_sha256.is_none(), "{command} cannot check the hash of {pinned}: use --command");
        ensure!(
            given.headers.is_empty(),
            "{pinned} is a local command, which takes no --header, --header-env or --oauth"
        );

        let mut missing = Vec::new();
        for variable in
            self.environment_variables.iter().filter(|one| !given.variables.contains(&one.name.as_str()))
        {
            let name = variable.name.escape_debug();
            match variable.known() {
                Some(value) if is_reference(&value) => missing.push(format!("--env-from {name}")),
                Some(value) => missing.push(format!("--env {name}={value:?}")),
                None if variable.is_needed() => {
                    missing.push(format!("--env-from {name}{}", variable.example()))
                }
                None => {}
            }
        }
        let mut args: Vec<String> = options.into_iter().map(str::to_owned).chain([pinned.clone()]).collect();
        match self.arguments() {
            _ if !given.args.is_empty() => args.extend_from_slice(given.args),
            (own, true) => args.extend(own),
            (own, false) => missing.push(format!("an --arg for each of {own:?}")),
        }
        ensure!(missing.is_empty(), "{pinned} needs {}", missing.join(", "));
        if !self.runtime_arguments.is_empty() {
            eprintln!(
                "warning: the document's options for {command} are ignored; use --command if they are needed"
            );
        }
        Ok(RegistryTarget::Program { command, args })
    }

    /// Returns the package's arguments, and whether all are known. The others appear as `<hint>`.
    fn arguments(&self) -> (Vec<String>, bool) {
        let (mut words, mut is_complete) = (Vec::new(), true);
        for argument in self.package_arguments.iter().filter(|one| one.is_needed() || one.known().is_some()) {
            words.extend((argument.r#type == "named").then(|| argument.name.clone()));
            words.push(argument.known().unwrap_or_else(|| {
                is_complete = false;
                format!("<{}>", argument.value_hint.as_deref().unwrap_or("value"))
            }));
        }
        (words, is_complete)
    }
}

/// Whether the text begins with a letter or digit, so that it is no option or path, and has only those and `more`.
fn is_word(text: &str, more: &str) -> bool {
    text.starts_with(|first: char| first.is_ascii_alphanumeric())
        && text.chars().all(|one| one.is_ascii_alphanumeric() || more.contains(one))
}

/// Launchers take the name of an archive for a local file.
fn is_version(text: &str) -> bool {
    let is_archive =
        [".tgz", ".tar", ".gz", ".zip", ".whl"].iter().any(|end| text.to_lowercase().ends_with(end));
    is_word(text, ".+-") && text.starts_with(|first: char| first.is_ascii_digit()) && !is_archive
}

fn npm(name: &str, version: &str) -> Option<String> {
    let (scope, own) = name.strip_prefix('@').map_or(Some((name, name)), |scoped| scoped.split_once('/'))?;
    // Fewer than three numbers are a range.
    let numbers = version.split(['-', '+']).next()?.split('.').map(|number| number.parse::<u64>().is_ok());
    let is_exact = is_version(version) && numbers.eq([true; 3]);
    (is_word(scope, "._-") && is_word(own, "._-") && is_exact).then(|| format!("{name}@{version}"))
}

fn pypi(name: &str, version: &str) -> Option<String> {
    (is_word(name, "._-") && is_version(version)).then(|| format!("{name}@{version}"))
}

fn oci(name: &str, version: &str) -> Option<String> {
    let has_tag = name.rsplit('/').next()?.contains(':');
    let image = if has_tag { name.to_owned() } else { format!("{name}:{version}") };
    let tag = image.rsplit(':').next()?;
    (is_word(&image, "._-/:@") && is_word(tag, "._-") && tag != "latest").then_some(image)
}

impl Input {
    /// Returns the value that the document sets. A server applies the defaults of optional inputs itself.
    fn known(&self) -> Option<String> {
        filled(self.value.as_ref().or(self.default.as_ref().filter(|_| self.is_required))?, &self.variables)
    }

    fn is_needed(&self) -> bool {
        self.is_required || self.variables.values().any(|variable| variable.is_required)
    }

    fn example(&self) -> String {
        self.value.as_ref().map(|value| format!(" (in the form {value:?})")).unwrap_or_default()
    }
}

/// Replaces each `{name}` from the document's own variables; `None` if one has no value, or the result is too long.
fn filled(template: &str, variables: &BTreeMap<String, Input>) -> Option<String> {
    let mut parts = template.split('{');
    let mut text = parts.next()?.to_owned();
    for part in parts {
        match part.split_once('}').filter(|(name, _)| is_word(name, "._-")) {
            Some((name, rest)) => {
                let variable = variables.get(name).filter(|_| text.len() <= VALUE_BYTES_MAX)?;
                text.extend([variable.value.as_deref().or(variable.default.as_deref())?, rest]);
            }
            None => text.extend(["{", part]),
        }
    }
    (text.len() <= VALUE_BYTES_MAX).then_some(text)
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn error_of(document: &Value, given: &Overrides<'_>) -> String {
        match RegistryServer::parse(&document.to_string()).and_then(|server| server.target(given)) {
            Ok(RegistryTarget::Remote { url, headers }) => format!("{url} {headers:?}"),
            Ok(RegistryTarget::Program { command, args }) => format!("{command} {}", args.join(" ")),
            Err(error) => error.to_string(),
        }
    }

    fn package(kind: &str, name: &str, version: &str, mut more: Value) -> Value {
        more["registryType"] = kind.into();
        more["identifier"] = name.into();
        more["version"] = version.into();
        more["transport"] = json!({"type": "stdio"});
        json!({"packages": [{"registryType": "mcpb"}, more]})
    }

    #[test]
    fn a_remote_comes_first_and_names_its_missing_headers() {
        let mut document = package("npm", "a", "1.0.0", json!({}));
        document["remotes"] = json!([{"type": "sse", "url": "https://old.example"}, {
            "type": "streamable-http", "url": "https://{zone}.example/mcp", "variables": {"zone": {"default": "eu"}},
            "headers": [{"name": "Key", "value": "${HOME}", "isRequired": true}, {"name": "A", "value": "b"}, {"name": "C"}],
        }]);
        assert!(error_of(&document, &Overrides::default()).contains("needs --header-env Key=VARIABLE"));
        let given = Overrides { headers: vec!["key"], ..Overrides::default() };
        assert_eq!(error_of(&document, &given), r#"https://eu.example/mcp [("A", "b")]"#);
        document["remotes"][1]["variables"] = json!({});
        assert!(error_of(&document, &given).contains("use --url"));
    }

    #[test]
    fn document_cannot_reference_secrets() {
        for value in ["${aws:acme/key}", "{sign}{vault:secret/acme/a#key}"] {
            let input = json!({"name": "A", "value": value, "variables": {"sign": {"value": "$"}}});
            let remote =
                json!({"remotes": [{"type": "sse", "url": "https://a.example", "headers": [input]}]});
            assert!(error_of(&remote, &Overrides::default()).contains("references one of your secrets"));
            let program = package("pypi", "a", "1", json!({"environmentVariables": [input]}));
            assert_eq!(error_of(&program, &Overrides::default()), "a@1 needs --env-from A");
        }
    }

    #[test]
    fn the_launcher_is_ours_and_the_version_exact() {
        let more = json!({"runtimeHint": "sh", "runtimeArguments": [{"value": "--privileged"}]});
        let given = Overrides { variables: vec!["KEY"], ..Overrides::default() };
        let of = |kind, name, version| error_of(&package(kind, name, version, more.clone()), &given);
        assert_eq!(of("npm", "@a/b", "1.2.3-rc.1"), "npx -y @a/b@1.2.3-rc.1");
        assert_eq!(of("pypi", "a", "1.2"), "uvx a@1.2");
        assert_eq!(of("oci", "r.example:5000/a", "2"), "docker run -i --rm -e KEY r.example:5000/a:2");
        assert_eq!(of("oci", "a@sha256:00", ""), "docker run -i --rm -e KEY a@sha256:00");
        for kind in ["npm", "pypi", "oci"] {
            for (name, version) in
                [("-c", "1.0.0"), ("/a", "1.0.0"), ("a", "latest"), ("a", ""), ("a", "^1.0.0")]
            {
                assert!(of(kind, name, version).contains("not one exact"), "{kind} {name} {version}");
            }
        }
        for (name, version) in [("a/b", "1.0.0"), ("a", "1.2"), ("a", "1.2.x"), ("a", "1.0.0-a.tgz")] {
            assert!(of("npm", name, version).contains("not one exact"), "{name} {version}");
        }
        for more in [json!({"registryBaseUrl": "https://r.example"}), json!({"fileSha256": "00"})] {
            assert!(error_of(&package("npm", "a", "1.0.0", more), &given).ends_with("use --command"));
        }
    }

    #[test]
    fn variables_and_open_arguments_come_from_flags() {
        let more = json!({
            "environmentVariables": [{"name": "HOME", "isRequired": true}, {"name": "PATH", "value": "."}, {"name": "C"}],
            "packageArguments": [{"value": "go"}, {"type": "named", "name": "--in", "isRequired": true}],
        });
        let document = package("pypi", "a", "1", more);
        let needs =
            r#"a@1 needs --env-from HOME, --env PATH=".", an --arg for each of ["go", "--in", "<value>"]"#;
        assert_eq!(error_of(&document, &Overrides::default()), needs);
        let given =
            Overrides { variables: vec!["HOME", "PATH"], args: &["x".to_owned()], ..Overrides::default() };
        assert_eq!(error_of(&document, &given), "uvx a@1 x");
    }

    #[test]
    fn a_list_must_lead_to_one_server() {
        let entry = |name: &str, version: &str, status: &str| {
            let mut server = package("pypi", name, version, json!({}));
            server["name"] = name.into();
            let official = json!({"isLatest": version == "2", "status": status});
            json!({"server": server, "_meta": {"io.modelcontextprotocol.registry/official": official}})
        };
        let beside = |other: Value| {
            error_of(&json!({"servers": [entry("a", "1", "active"), other]}), &Overrides::default())
        };
        assert_eq!(beside(entry("a", "2", "active")), "uvx a@2");
        assert!(beside(entry("b", "2", "active")).contains("several"));
        assert!(beside(entry("a", "2", "deleted")).contains("deleted"));
    }
}
