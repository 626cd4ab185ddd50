//! Derives the accent tokens from a tenant's color, so that text stays readable whatever the color is.
//! Source: WCAG 2, "relative luminance" and "contrast ratio".

type Rgb = [u8; 3];

/// WCAG's level AA is 4.5. The margin covers tinted backgrounds.
const CONTRAST_MIN: f64 = 5.8;
const WHITE: Rgb = [255; 3];
const BLACK: Rgb = [0; 3];
/// `--surface` of the dark theme.
const DARK_SURFACE: Rgb = [0x16, 0x19, 0x20];

/// Returns a style sheet that sets the accent to `color`, given as `#1f5fbf`. Any other text gives an empty one.
pub fn accent_styles(color: &str) -> String {
    let Some(color) = parse(color) else { return String::new() };
    let on_accent = if contrast(color, WHITE) >= contrast(color, BLACK) { WHITE } else { BLACK };
    format!(
        ":root{{--accent:{};--on-accent:{};--accent-text:light-dark({},{})}}",
        hex(color),
        hex(on_accent),
        hex(readable(color, WHITE, BLACK)),
        hex(readable(color, DARK_SURFACE, WHITE)),
    )
}

fn parse(color: &str) -> Option<Rgb> {
    let digits =
        color.strip_prefix('#').filter(|d| d.len() == 6 && d.bytes().all(|b| b.is_ascii_hexdigit()))?;
    let [_, rgb @ ..] = u32::from_str_radix(digits, 16).ok()?.to_be_bytes();
    Some(rgb)
}

fn hex([red, green, blue]: Rgb) -> String {
    format!("#{red:02x}{green:02x}{blue:02x}")
}

/// Mixes `color` with as little of `toward` as makes it readable on `background`.
fn readable(color: Rgb, background: Rgb, toward: Rgb) -> Rgb {
    let mix = |percent: u16| {
        let mut mixed = color;
        for (channel, target) in mixed.iter_mut().zip(toward) {
            let value = (u16::from(*channel) * (100 - percent) + u16::from(target) * percent) / 100;
            *channel = u8::try_from(value).unwrap_or(u8::MAX);
        }
        mixed
    };
    (0..100).map(mix).find(|mixed| contrast(*mixed, background) >= CONTRAST_MIN).unwrap_or(toward)
}

fn contrast(one: Rgb, other: Rgb) -> f64 {
    let (one, other) = (luminance(one) + 0.05, luminance(other) + 0.05);
    one.max(other) / one.min(other)
}

fn luminance(color: Rgb) -> f64 {
    let [red, green, blue] = color.map(|channel| match f64::from(channel) / 255.0 {
        value if value <= 0.04045 => value / 12.92,
        value => ((value + 0.055) / 1.055).powf(2.4),
    });
    0.2126 * red + 0.7152 * green + 0.0722 * blue
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn links_are_readable_in_both_themes_for_any_color() {
        for color in ["#ffff00", "#000000", "#ffffff", "#1f5fbf", "#808080"] {
            let color = parse(color).unwrap();
            assert!(contrast(readable(color, WHITE, BLACK), WHITE) >= 4.5);
            assert!(contrast(readable(color, DARK_SURFACE, WHITE), DARK_SURFACE) >= 4.5);
        }
        assert!(accent_styles("#ffff00").contains("--accent:#ffff00;--on-accent:#000000"));
    }

    #[test]
    fn text_that_is_no_color_sets_nothing() {
        for text in ["", "red", "#fff", "#+12345", "#123456}body{display:none"] {
            assert_eq!(accent_styles(text), "");
        }
    }
}
