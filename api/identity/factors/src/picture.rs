//! Renders the QR code for an authenticator app inline, so that the secret is never served at a URL.

use qrcodegen::{QrCode, QrCodeEcc};

/// Longer names make the code too dense for a phone camera.
const NAME_BYTES_MAX: usize = 64;
/// The quiet zone that scanners need, in modules.
const MARGIN: i32 = 4;
const SQUARE_PIXELS: i32 = 4;

pub(crate) fn for_app(secret: &str, issuer: &str, account: &str) -> String {
    let (issuer, account) = (escaped(issuer), escaped(account));
    let url = if issuer.is_empty() {
        format!("otpauth://totp/{account}?secret={secret}")
    } else {
        format!("otpauth://totp/{issuer}:{account}?secret={secret}&issuer={issuer}")
    };
    // With the names cut it always fits.
    QrCode::encode_text(&url, QrCodeEcc::Medium).map(|code| drawn(&code)).unwrap_or_default()
}

fn escaped(name: &str) -> String {
    // Apps split at a colon even if it is escaped, and show a plus as a plus.
    let name = name.split_at(name.floor_char_boundary(NAME_BYTES_MAX)).0.replace(':', " ");
    url::form_urlencoded::byte_serialize(name.trim().as_bytes()).collect::<String>().replace('+', "%20")
}

fn drawn(code: &QrCode) -> String {
    let side = code.size() + 2 * MARGIN;
    let pixels = side * SQUARE_PIXELS;
    let mut path = String::new();
    for y in 0..side {
        for x in (0..side).filter(|x| code.get_module(x - MARGIN, y - MARGIN)) {
            path.push_str(&format!("M{x} {y}h1v1h-1z"));
        }
    }
    format!(
        "<svg role=\"img\" aria-label=\"QR code for your authenticator app\" viewBox=\"0 0 {side} {side}\" \
         width=\"{pixels}\" height=\"{pixels}\" shape-rendering=\"crispEdges\">\
         <rect width=\"{side}\" height=\"{side}\" fill=\"#fff\"/><path fill=\"#000\" d=\"{path}\"/></svg>"
    )
}
