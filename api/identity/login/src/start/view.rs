//! The content of the page for developers.

use std::sync::Arc;

use maud::{Markup, html};
use only1mcp_design::{Tone, callout, code_block};

use super::clients::{Client, NOTICES};

pub(super) const TITLE: &str = "Connect your agents";
const FROM_SOURCE: &str = "cargo install --locked --path node/only1";

/// By the SDK's name. Inside `only1 run`, the variable holds the run's credential.
const SAMPLES: [(&str, &str); 3] = [
    (
        "OpenAI",
        r#"import os
from openai import OpenAI

url = "@ADDRESS@/v1"
client = OpenAI(base_url=url, api_key=os.environ["ONLY1MCP_KEY"])
messages = [{"role": "user", "content": "Hello"}]
answer = client.chat.completions.create(model="MODEL", messages=messages)
print(answer.choices[0].message.content)"#,
    ),
    (
        "Anthropic",
        r#"import os
from anthropic import Anthropic

url = "@ADDRESS@"
client = Anthropic(base_url=url, auth_token=os.environ["ONLY1MCP_KEY"])
messages = [{"role": "user", "content": "Hello"}]
answer = client.messages.create(model="MODEL", max_tokens=1024, messages=messages)
print(answer.content)"#,
    ),
    (
        "MCP",
        r#"import asyncio, os
from mcp import Client
from mcp.client.streamable_http import create_mcp_http_client, streamable_http_client

url = "@ADDRESS@/mcp"
headers = {"Authorization": "Bearer " + os.environ["ONLY1MCP_KEY"]}

async def main():
    async with create_mcp_http_client(headers=headers) as http:
        async with Client(streamable_http_client(url, http_client=http)) as client:
            print([tool.name for tool in (await client.list_tools()).tools])

asyncio.run(main())"#,
    ),
];

pub(super) struct Content<'a> {
    pub(super) address: &'a str,
    pub(super) can_log_in: bool,
    pub(super) clients: &'a [Arc<Client>],
}

impl Content<'_> {
    pub(super) fn render(&self) -> Markup {
        html! {
            p { "Three commands give Claude Code, Codex and other agents your tools and models." }
            div.start {
                section { h2 { "1. Install the client" } (self.install()) }
                @if self.can_log_in {
                    section { h2 { "2. Log in" } (code_block("Log in", &format!("only1 login {}", self.url("")))) }
                } @else {
                    section { h2 { "2. Set your API key" } (self.key()) }
                }
                section {
                    h2 { "3. Connect your agents" }
                    (code_block("Connect", "only1 connect"))
                    p.muted { "It finds your agents, and shows what it changes in their settings. Then start them as usual." }
                }
                section #sdks { h2 { "Use an SDK" } (self.samples()) }
                section #refused { h2 { "If a call is refused" } (self.remedies()) }
            }
        }
    }

    /// Returns a URL as one word for every shell. Some would expand the brackets of an IPv6 address.
    fn url(&self, path: &str) -> String {
        let quote = if self.address.contains('[') { "'" } else { "" };
        format!("{quote}{}{path}{quote}", self.address)
    }

    fn install(&self) -> Markup {
        // A script cannot change the PATH of the shell that starts it.
        let unix =
            format!(r#"curl -fsSL {} | sh && export PATH="$HOME/.local/bin:$PATH""#, self.url("/install.sh"));
        let windows = format!("irm {} | iex", self.url("/install.ps1"));
        let has = |system: &str| self.clients.iter().any(|client| client.name.contains(system));
        let systems = |wanted: &[(&str, &str)], has_client| {
            let names = wanted.iter().filter(|(_, system)| has(system) == has_client).map(|(name, _)| *name);
            names.collect::<Vec<_>>().join(", ")
        };
        let all @ [macos, linux, _] = [("macOS", "-macos-"), ("Linux", "-linux-"), ("Windows", "-windows-")];
        let missing = systems(&all, false);
        html! {
            @if has("-macos-") || has("-linux-") { (labeled(&systems(&[macos, linux], true), &unix)) }
            @if has("-windows-") { (labeled("Windows PowerShell", &windows)) }
            @if has("only1") {
                p.muted {
                    "It needs no administrator's rights, and verifies the " a href="clients/SHA256SUMS" { "checksum" }
                    ". Repeat it to upgrade. "
                    @if has(NOTICES) { a href={ "clients/" (NOTICES) } { "Third-party licenses" } }
                }
            }
            @if !missing.is_empty() {
                (labeled(&missing, FROM_SOURCE))
                p.muted { "This gateway has no prebuilt client for " (missing) ". Run this in a checkout of Only1MCP, with Rust installed." }
            }
        }
    }

    fn key(&self) -> Markup {
        let address = self.address;
        html! {
            (callout(Tone::Info, "This address has no browser login. Check its spelling, and ask an administrator for an API key."))
            (labeled("macOS, Linux", &format!("export ONLY1MCP_URL='{address}' ONLY1MCP_KEY='YOUR-KEY'")))
            (labeled("Windows PowerShell", &format!("$env:ONLY1MCP_URL = '{address}'; $env:ONLY1MCP_KEY = 'YOUR-KEY'")))
            p.muted { "Agents need these variables too, so start them from this shell." }
        }
    }

    fn samples(&self) -> Markup {
        html! {
            p {
                "Save a sample as " code { "app.py" } ", and replace " code { "MODEL" } " with a name from "
                code { "only1 models" } ". This gives it a credential with a budget of its own:"
            }
            (code_block("Run", "only1 run --budget 1USD -- python app.py"))
            p.muted {
                "Inside a run, the OpenAI and Anthropic clients also work without arguments. Outside one, the samples use your API key"
                @if self.can_log_in { ", or a token that lasts a few minutes: " code { "ONLY1MCP_KEY=$(only1 token) python app.py" } } @else { "." }
            }
            @for (name, sample) in SAMPLES {
                details name="sdk" open[name == "OpenAI"] {
                    summary { (name) }
                    (code_block(name, &sample.replace("@ADDRESS@", self.address)))
                }
            }
        }
    }

    fn remedies(&self) -> Markup {
        let credential = match self.can_log_in {
            true => "Who you are. If your login has ended, repeat step 2.",
            false => "Who you are. If your key is refused, ask for a new one.",
        };
        let commands = [
            ("status", credential),
            ("budget", "What is left of your limits, and when they reset."),
            ("models", "The models that you may use. After a change, repeat step 3."),
            ("tools", "The tools that you may call."),
        ];
        html! {
            dl.facts { @for (command, text) in commands { div { dt { code { "only1 " (command) } } dd { (text) } } } }
            p.muted {
                "For more of a budget, open the link in the refusal. For more access, send the whole message to the gateway's administrators. Its code, such as "
                code { "no_permission" } ", tells them why the call was refused."
            }
        }
    }
}

fn labeled(systems: &str, command: &str) -> Markup {
    html! { h3 { (systems) } (code_block(systems, command)) }
}
