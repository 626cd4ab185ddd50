//! `only1 login` and `only1 logout`.

use clap::Args;
use serde_json::json;

use super::saved::{Audience, SavedLogin};
use super::{browser, device};
use crate::output::{Printer, warn};
use crate::{Address, Failure, Gateway, Options, enclosing_run, value_of};

#[derive(Args, Debug)]
pub struct LoginArgs {
    /// The address that your administrator gave you, such as `https://mcp.example.com/t/acme`. By default that of
    /// your latest login.
    address: Option<Address>,
    /// Confirm a code in a browser on any machine. Over SSH and without a display, `only1` does this by itself.
    #[arg(long)]
    device: bool,
    /// Only print the address to open.
    #[arg(long)]
    no_browser: bool,
}

/// `endpoints`: the admin addresses that may get a token for administration.
pub fn login(
    options: &Options,
    printer: &Printer,
    args: &LoginArgs,
    audience: Audience,
    endpoints: Vec<String>,
) -> anyhow::Result<()> {
    refuse_in_run()?;
    let given = args.address.as_ref().or(options.url.as_ref());
    let earlier = SavedLogin::find(given);
    let ca = options.ca.clone().or_else(|| earlier.as_ref().ok()?.ca.clone().filter(|file| file.exists()));
    let gateway =
        Gateway::new(given.cloned().map_or_else(|| earlier.map(|saved| saved.issuer), Ok)?, ca.as_deref())?;
    let address = &gateway.address;
    let resource = audience.resource(address);
    let is_device = args.device || (audience == Audience::Calls && !has_browser());
    let (client_id, tokens) = match is_device.then(|| device::log_in(&gateway, printer, &resource)) {
        Some(outcome) if args.device || !outcome.as_ref().is_err_and(device::is_unavailable) => outcome?,
        _ => browser::log_in(&gateway, printer, &resource, !args.no_browser)?,
    };
    SavedLogin::create(&gateway, client_id, endpoints, &tokens, audience)?;
    let next = match audience {
        Audience::Calls => "Next, run `only1 connect` to set up your agents.",
        Audience::Administration => {
            "`only1mcp ctl` uses this login where no key is given; `ctl logout` revokes it."
        }
    };
    printer.done(&format!("You are logged in at {address}. {next}"), &json!({"gateway": address}))
}

/// Whether a browser that this process opens can come back to it. Remote editors set `BROWSER`, and forward the port.
fn has_browser() -> bool {
    let is_any_set = |names: &[&str]| names.iter().any(|name| value_of(name).is_some());
    let has_display = cfg!(any(windows, target_os = "macos")) || is_any_set(&["DISPLAY", "WAYLAND_DISPLAY"]);
    is_any_set(&["BROWSER"]) || (has_display && !is_any_set(&["SSH_CONNECTION", "SSH_TTY"]))
}

fn refuse_in_run() -> Result<(), Failure> {
    match enclosing_run()? {
        Some(_) => {
            Err(Failure::new("IN_RUN", "this process is in a run, which cannot use or change your login"))
        }
        None => Ok(()),
    }
}

/// Ends the login on every node, and deletes it.
pub fn logout(options: &Options, printer: &Printer) -> anyhow::Result<()> {
    refuse_in_run()?;
    let saved = SavedLogin::find(options.url.as_ref())?;
    let revoked = saved.log_out(options.ca.as_deref())?;
    if let Err(failure) = &revoked {
        warn([&format!("the login is deleted here, but lasts at the gateway until it expires: {failure}")]);
    }
    let record = json!({"gateway": saved.issuer, "revoked": revoked.is_ok()});
    printer.done(&format!("You are logged out of {}.", saved.issuer), &record)
}
