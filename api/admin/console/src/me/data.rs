//! The download of the caller's own data.

use maud::html;
use only1mcp_design::Card;
use only1mcp_proto::admin as pb;

use crate::compliance::privacy::export;
use crate::context::Context;
use crate::page::Page;
use crate::reply::Outcome;
use crate::widgets::ctl_command;

pub(super) fn show(ctx: &Context) -> Outcome {
    let content = html! {
        div.stack {
            p {
                "The file has your details, roles, keys and logins, the profile from your identity provider, your calls with "
                "their outcomes and costs, and the recorded arguments of your calls. It also says how long they are kept."
            }
            p.muted {
                "It leaves out secrets, other people's data, the results of recorded calls, and security monitoring. Ask an "
                "administrator for the last two. The download is recorded in the audit trail."
            }
            (ctx.post_form("me/data", export::fields(ctx)))
            (ctl_command(&["subject", "export", "--me", "--html", "personal-data.html"]))
        }
    };
    Page::new("My data")
        .description("Download what the gateway holds about you.")
        .add(Card::new("").body(content))
        .reply()
}

pub(super) async fn download(ctx: &Context) -> Outcome {
    let json = export::wants_json(ctx);
    let request = pb::ExportOwnDataRequest { consistency: ctx.admin.consistency(), json, html: !json };
    export::download(ctx.admin.call(request).await?, json)
}
