//! Defaults and wording of restrictions and prices in the generated editor.

use only1mcp_files::editor::Draft;

use crate::records::{Custom, Wording};

pub(crate) const RESTRICTION_EDITOR: Custom = Custom {
    defaults: |_, draft| {
        if !draft.has_input("allowed_roles") {
            draft.set("everyone", "true");
        }
    },
    wording: restriction_wording,
    complete: |draft| {
        if draft.has_input("allowed_roles") {
            draft.remove("everyone");
        }
    },
    ..Custom::NONE
};

pub(crate) const PRICE_EDITOR: Custom = Custom {
    defaults: |_, draft| {
        if draft.text("subject") == "tools" && !draft.has_input("lines") && !draft.has_input("free") {
            draft.set("lines.0.meter", "call");
        }
    },
    wording: price_wording,
    complete: complete_price,
    ..Custom::NONE
};

fn restriction_wording(_: &Draft, path: &str) -> Wording {
    let hint = match path {
        "everyone" => Some(
            "Everyone who has access keeps it. Allowed roles, if you add any, replace this. With neither, nobody can call the tools.",
        ),
        "allowed_roles" => Some("Reserves the tools for members of these roles."),
        "approvers" => {
            Some("Who decides if approval is required. Empty: administrators and others who assign roles.")
        }
        _ => None,
    };
    Wording { hint, is_main: path == "approvers", ..Wording::default() }
}

fn price_wording(draft: &Draft, path: &str) -> Wording {
    let is_per_call = |line: &str| {
        draft.text(&format!("{line}.meter")) == "call"
            && ["", "0", "1"].contains(&draft.text(&format!("{line}.unit")))
    };
    match path.strip_suffix(".price").is_some_and(is_per_call) {
        true => Wording {
            label: Some("Price per call"),
            hint: Some("In US dollars, unless you choose a currency. Enter 0 for free calls."),
            ..Wording::default()
        },
        false => Wording::default(),
    }
}

/// The first line was not the person's choice. It is dropped if they priced something else, and 0 makes calls free.
fn complete_price(draft: &mut Draft) {
    if draft.text("lines.0.meter") != "call" {
        return;
    }
    let (amount, has_others) =
        (draft.text("lines.0.price"), draft.rows("lines").len() > 1 || draft.has_input("free"));
    if amount.is_empty() && has_others {
        draft.remove("lines.0");
    } else if super::prices::parse(amount).is_ok_and(|amount| amount == "0") && !has_others {
        draft.remove("lines.0");
        let row = draft.add_row("free");
        draft.set(&row, "call");
    }
}
