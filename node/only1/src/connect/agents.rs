//! The known agents, and where each keeps its settings.

use std::path::{Path, PathBuf};

use clap::ValueEnum;

use crate::value_of;

pub(super) const SYSTEMS: [&str; 3] = ["Linux", "macOS", "Windows"];
/// One value for each of [`SYSTEMS`].
pub(super) type PerSystem = [&'static str; 3];

pub(super) fn here([linux, macos, windows]: PerSystem) -> &'static str {
    match std::env::consts::OS {
        "macos" => macos,
        "windows" => windows,
        _ => linux,
    }
}

#[derive(ValueEnum, Clone, Copy, PartialEq, Eq, Debug)]
pub enum Agent {
    #[value(alias = "claude")]
    ClaudeCode,
    Codex,
    Opencode,
    #[value(alias = "gemini-cli")]
    Gemini,
    Cursor,
    #[value(alias = "vs-code", alias = "code")]
    Vscode,
}

pub(super) struct Row {
    id: &'static str,
    title: &'static str,
    program: &'static str,
    /// The variables that move its directory, each with the path below its value. The first that is set counts.
    variables: &'static [(PerSystem, &'static str)],
    /// Its directory below the home directory.
    pub(super) directory: PerSystem,
    /// The file with its MCP servers: the first of these that exists, or else the last.
    pub(super) tools: &'static [&'static str],
    /// The directory of its settings for all users, if it has one.
    pub(super) managed: Option<PerSystem>,
    /// The files there for tools and for models.
    pub(super) managed_files: [&'static str; 2],
    /// The files of a project that take precedence over the person's.
    pub(super) project_files: &'static [&'static str],
    /// JSON pointers to lists that turn off whatever they do not name.
    pub(super) allow_lists: &'static [&'static str],
    pub(super) next_step: &'static str,
}

const CLAUDE_DIRECTORY: &str = "CLAUDE_CONFIG_DIR";

const CLAUDE_CODE: Row = Row {
    id: "claude-code",
    title: "Claude Code",
    program: "claude",
    variables: &[([CLAUDE_DIRECTORY; 3], "")],
    directory: [".claude"; 3],
    tools: &[".claude.json"],
    managed: Some([
        "/etc/claude-code",
        "/Library/Application Support/ClaudeCode",
        "C:/Program Files/ClaudeCode",
    ]),
    managed_files: ["managed-mcp.json", "managed-settings.json"],
    project_files: &[".claude/settings.json", ".claude/settings.local.json", ".mcp.json"],
    allow_lists: &[],
    next_step: "Start `claude`.",
};

const CODEX: Row = Row {
    id: "codex",
    title: "Codex",
    program: "codex",
    variables: &[(["CODEX_HOME"; 3], "")],
    directory: [".codex"; 3],
    tools: &["config.toml"],
    managed: Some(["/etc/codex", "/etc/codex", "C:/ProgramData/OpenAI/Codex"]),
    managed_files: ["config.toml"; 2],
    project_files: &[".codex/config.toml"],
    allow_lists: &[],
    next_step: "Start `codex`.",
};

const OPENCODE: Row = Row {
    id: "opencode",
    title: "opencode",
    program: "opencode",
    variables: &[(["OPENCODE_CONFIG_DIR"; 3], ""), (["XDG_CONFIG_HOME"; 3], "opencode")],
    directory: [".config/opencode"; 3],
    tools: &["opencode.jsonc", "opencode.json"],
    managed: Some(["/etc/opencode", "/Library/Application Support/opencode", "C:/ProgramData/opencode"]),
    managed_files: ["opencode.json"; 2],
    project_files: &["opencode.json", "opencode.jsonc"],
    allow_lists: &["/enabled_providers"],
    next_step: "Start `opencode`.",
};

const GEMINI: Row = Row {
    id: "gemini",
    title: "Gemini CLI",
    program: "gemini",
    variables: &[(["GEMINI_CLI_HOME"; 3], ".gemini")],
    directory: [".gemini"; 3],
    tools: &["settings.json"],
    managed: Some(["/etc/gemini-cli", "/Library/Application Support/GeminiCli", "C:/ProgramData/gemini-cli"]),
    managed_files: ["settings.json"; 2],
    project_files: &[".gemini/settings.json"],
    allow_lists: &["/mcp/allowed"],
    next_step: "Start `gemini` in a folder that you trust. Its model calls do not go through the gateway.",
};

const CURSOR: Row = Row {
    id: "cursor",
    title: "Cursor",
    program: "cursor",
    variables: &[],
    directory: [".cursor"; 3],
    tools: &["mcp.json"],
    managed: None,
    managed_files: ["mcp.json"; 2],
    project_files: &[".cursor/mcp.json"],
    allow_lists: &[],
    next_step: "Restart Cursor. Its model calls do not go through the gateway.",
};

const VSCODE: Row = Row {
    id: "vscode",
    title: "VS Code",
    program: "code",
    variables: &[
        (["VSCODE_PORTABLE"; 3], "user-data/User"),
        (["VSCODE_APPDATA"; 3], "Code/User"),
        (["XDG_CONFIG_HOME", "", "APPDATA"], "Code/User"),
    ],
    directory: [".config/Code/User", "Library/Application Support/Code/User", "AppData/Roaming/Code/User"],
    tools: &["mcp.json"],
    managed: None,
    managed_files: ["mcp.json"; 2],
    project_files: &[".vscode/mcp.json"],
    allow_lists: &[],
    next_step: "Open the chat in VS Code, and trust the server. Its model calls do not go through the gateway.",
};

impl Agent {
    pub const ALL: [Self; 6] =
        [Self::ClaudeCode, Self::Codex, Self::Opencode, Self::Gemini, Self::Cursor, Self::Vscode];

    pub(super) fn row(self) -> &'static Row {
        match self {
            Self::ClaudeCode => &CLAUDE_CODE,
            Self::Codex => &CODEX,
            Self::Opencode => &OPENCODE,
            Self::Gemini => &GEMINI,
            Self::Cursor => &CURSOR,
            Self::Vscode => &VSCODE,
        }
    }

    /// The name on the command line.
    pub fn id(self) -> &'static str {
        self.row().id
    }

    pub fn title(self) -> &'static str {
        self.row().title
    }

    pub fn program(self) -> &'static str {
        self.row().program
    }

    /// Returns the directory of the person's settings; `None` without a home directory.
    pub fn directory(self) -> Option<PathBuf> {
        let moved = |&(name, below): &(PerSystem, &str)| Some(Path::new(&value_of(here(name))?).join(below));
        let usual = || Some(std::env::home_dir()?.join(here(self.row().directory)));
        std::path::absolute(self.row().variables.iter().find_map(moved).or_else(usual)?).ok()
    }

    pub fn tools_file(self) -> Option<PathBuf> {
        let is_beside = self == Self::ClaudeCode && value_of(CLAUDE_DIRECTORY).is_none();
        let directory = if is_beside { std::env::home_dir() } else { self.directory() }?;
        let mut files = self.row().tools.iter().map(|name| directory.join(name));
        files.clone().find(|file| file.exists()).or(files.next_back())
    }

    /// `None` if the agent cannot send its model calls to a gateway.
    pub fn models_file(self) -> Option<PathBuf> {
        match self {
            Self::ClaudeCode => Some(self.directory()?.join("settings.json")),
            Self::Codex | Self::Opencode => self.tools_file(),
            Self::Gemini | Self::Cursor | Self::Vscode => None,
        }
    }

    pub(crate) fn project_files(self) -> &'static [&'static str] {
        self.row().project_files
    }

    /// Returns the directory of its settings for all users of this machine.
    pub fn managed_directory(self) -> Option<&'static Path> {
        self.row().managed.map(|directory| Path::new(here(directory)))
    }

    /// An editor or an extension has no command on the `PATH`, and a new installation has no directory.
    pub(super) fn is_installed(self) -> bool {
        self.directory().is_some_and(|directory| directory.is_dir())
            || on_path(self.program()).next().is_some()
    }
}

/// Returns the files that a shell finds for a command.
pub(crate) fn on_path(program: &str) -> impl Iterator<Item = PathBuf> {
    let extensions: &[&str] = if cfg!(windows) { &["exe", "cmd"] } else { &[""] };
    let directories: Vec<_> = std::env::split_paths(&std::env::var_os("PATH").unwrap_or_default()).collect();
    let files =
        directories.into_iter().filter(|directory| directory.is_absolute()).flat_map(move |directory| {
            extensions.iter().map(move |extension| directory.join(program).with_extension(extension))
        });
    files.filter(|file| file.is_file())
}
