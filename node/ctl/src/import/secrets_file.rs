//! `--secrets FILE`: the only place where an import writes secrets, and where it asks for those that it cannot know.

use std::fs::OpenOptions;
use std::io::{IsTerminal as _, Write as _};
use std::os::unix::fs::OpenOptionsExt as _;
use std::path::Path;

use anyhow::{Context as _, anyhow, ensure};
use only1mcp_client::import::{Origin, Variables, printable};
use rustix::termios::{LocalModes, OptionalActions, tcgetattr, tcsetattr};

/// Writes a new file that only its owner can read, and returns what to do next.
pub(super) fn write(path: &Path, variables: &mut Variables) -> anyhow::Result<String> {
    let name = path.display();
    // Fails early, before the user types any secrets. `create_new` below is what protects the file.
    ensure!(
        !path.exists(),
        "{name} already exists: remove it, or name another file (IMPORT_SECRETS_UNWRITTEN)"
    );
    let (mut text, mut missing) = (String::new(), 0);
    for variable in &mut variables.all {
        if variable.origin == Origin::Asked && std::io::stdin().is_terminal() {
            let answer = ask(&printable(&variable.what)).context("cannot prompt on the terminal")?;
            variable.origin = if answer.is_empty() { Origin::Asked } else { Origin::Known(answer) };
        }
        match &variable.origin {
            Origin::Known(value) => {
                text += &format!("export {}='{}'\n", variable.name, value.replace('\'', "'\\''"))
            }
            Origin::Asked => {
                text += &format!("# {}\n# export {}=''\n", printable(&variable.what), variable.name);
                missing += 1;
            }
            Origin::Environment => {}
        }
    }
    let file = OpenOptions::new().write(true).create_new(true).mode(0o600).open(path);
    file.and_then(|mut file| file.write_all(text.as_bytes()))
        .map_err(|error| anyhow!("cannot write {name}: {error} (IMPORT_SECRETS_UNWRITTEN)"))?;
    let fill =
        if missing == 0 { String::new() } else { format!(" fill in the {missing} that {name} lacks,") };
    // Without a `/`, a shell would search its PATH.
    let sourced = Path::new(".").join(path);
    Ok(format!(
        "the secrets are in {name}; delete it when they are applied\nnext: review the records,{fill} then `(. {} && \
         only1mcp ctl apply -f FILE)`",
        sourced.display()
    ))
}

/// Reads a line without showing it.
fn ask(what: &str) -> std::io::Result<String> {
    let input = std::io::stdin();
    let before = tcgetattr(&input)?;
    let mut hidden = before.clone();
    hidden.local_modes.remove(LocalModes::ECHO);
    tcsetattr(&input, OptionalActions::Now, &hidden)?;
    eprint!("{what} (not shown; Enter skips): ");
    let mut answer = String::new();
    let read = input.read_line(&mut answer);
    tcsetattr(&input, OptionalActions::Now, &before)?;
    eprintln!();
    read.map(|_| answer.trim().to_owned())
}
