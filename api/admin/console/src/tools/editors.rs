//! Defaults and wording of restrictions and prices in the generated editor.

use only1mcp_domain::price::Meter;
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
    if path.ends_with(".unit") {
        let hint = Some("How many units the price is for. Empty: a million tokens, or one of anything else.");
        return Wording { hint, ..Wording::default() };
    }
    match path.strip_suffix(".price").is_some_and(is_per_call) {
        true => Wording {
            label: Some("Price per call"),
            hint: Some("In US dollars, unless you choose a currency. Enter 0 for free calls."),
            ..Wording::default()
        },
        false => Wording::default(),
    }
}

/// Tokens are priced by the million, as providers list them.
fn complete_price(draft: &mut Draft) {
    let of_tokens = draft.iter().filter(|(_, text)| Meter::parse(text.trim()).is_some_and(Meter::is_token));
    let units = Vec::from_iter(
        of_tokens.filter_map(|(path, _)| Some(format!("{}.unit", path.strip_suffix(".meter")?))),
    );
    for unit in units {
        if draft.text(&unit).is_empty() {
            draft.set(&unit, "1000000");
        }
    }
    // The first line was not the person's choice. It is dropped if they priced something else, and 0 makes calls free.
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

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn tokens_without_a_unit_are_priced_by_the_million() {
        let lines = [
            ("lines.0", "output", ""),
            ("lines.1", "cache_read", "1"),
            ("lines.2", "search", ""),
            ("variants.0.lines.0", "output", ""),
        ];
        let mut draft = Draft::default();
        for (line, meter, unit) in lines {
            draft.set(&format!("{line}.meter"), meter);
            draft.set(&format!("{line}.unit"), unit);
        }
        complete_price(&mut draft);
        assert_eq!(
            lines.map(|(line, ..)| draft.text(&format!("{line}.unit"))),
            ["1000000", "1", "", "1000000"]
        );
    }
}
