//! Components keep users' text as text, and figures read as expected.

use maud::{Render as _, html};
use only1mcp_design::{Card, Empty, Field, Stat, Table, Tone, format, icons};

const HOSTILE: &str = "\"><script>alert(1)</script>";

#[test]
fn every_component_escapes_its_text() {
    let mut table = Table::new(HOSTILE).column(HOSTILE);
    table.push([html! { (HOSTILE) }]);
    let field =
        |field: Field| field.value(HOSTILE).hint(HOSTILE).error(HOSTILE).placeholder(HOSTILE).render();
    let rendered = [
        table.render(),
        Card::new(HOSTILE).note(HOSTILE).body(HOSTILE).render(),
        Empty::new(icons::LuInfo, HOSTILE, HOSTILE).render(),
        field(Field::text(HOSTILE, HOSTILE).suggestions([HOSTILE.to_owned()])),
        field(Field::text_area(HOSTILE, HOSTILE, 3)),
        field(Field::select(HOSTILE, HOSTILE, [(HOSTILE, HOSTILE)])),
        only1mcp_design::stats([Stat::new(HOSTILE, HOSTILE).note(Tone::Info, HOSTILE)]),
        only1mcp_design::badge(Tone::Info, HOSTILE),
        only1mcp_design::code_block(HOSTILE, HOSTILE),
        only1mcp_design::dialog(HOSTILE, HOSTILE, HOSTILE),
        only1mcp_design::diff(HOSTILE, "", HOSTILE),
    ];
    for markup in rendered {
        assert!(markup.0.contains("&lt;script&gt;") && !markup.0.contains("<script"), "{}", markup.0);
    }
}

#[test]
fn a_diff_marks_changed_lines_and_reveals_hidden_characters() {
    let diff = only1mcp_design::diff("Changes", "a\nb\n", "a\nb\u{202e}\n").0;
    assert!(diff.contains("<span>  a</span><del>- b</del><ins>+ b"), "{diff}");
    assert!(!diff.contains('\u{202e}'));
}

#[test]
fn figures_are_rounded_for_reading() {
    assert_eq!(format::quantity(1_200, "call", "calls"), "1,200 calls");
    assert_eq!(
        [format::percent(1, 8), format::percent(1, 9_999), format::percent(0, 0)],
        ["12.5%", "<0.1%", "–"]
    );
    assert_eq!([format::bytes(1_023), format::bytes(3 << 29)], ["1023 B", "1.5 GiB"]);
    assert_eq!(
        [999, 1_250, 90_000, 259_199_000].map(format::duration),
        ["999 ms", "1.2 s", "1 min", "3 days"]
    );
    assert!(format::relative(0, 300_000).0.contains(">5 min ago<"));
    assert!(format::relative(300_000, 0).0.contains(">in 5 min<"));
}
