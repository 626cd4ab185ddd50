//! The tenant's color and logo on the login pages.

use http::StatusCode;
use only1mcp_domain::model::LoginPolicy;

use crate::browser::policy;
use crate::world::{ISSUER, SITE, World};

#[tokio::test]
async fn pages_load_the_color_and_the_logo_from_the_gateway() {
    let world = World::new();
    let logo = "data:image/svg+xml;base64,PHN2Zy8+".to_owned();
    world.cluster.put(LoginPolicy { colour: "#ffcc00".to_owned(), logo, ..policy() });
    let page = world.get(&format!("{ISSUER}/account"), "").await;
    assert!(!page.headers["content-security-policy"].to_str().unwrap().contains("unsafe"));
    assert!(!page.text.contains("<style") && !page.text.contains("data:"), "{}", page.text);
    let url =
        |start: &str| format!("{SITE}{}", page.text.split(start).nth(1).unwrap().split('"').next().unwrap());

    let styles = world.get(&url("rel=\"stylesheet\" href=\""), "").await;
    assert!(styles.text.contains("--accent:#ffcc00;--on-accent:#000000"));
    assert!(styles.headers["cache-control"].to_str().unwrap().contains("immutable"));

    let image = world.get(&url(" src=\""), "").await;
    assert_eq!(
        (image.text.as_str(), image.headers["content-type"].to_str().unwrap()),
        ("<svg/>", "image/svg+xml")
    );
    assert!(image.headers["content-security-policy"].to_str().unwrap().starts_with("sandbox;"));
    assert_eq!(world.get(&format!("{ISSUER}/assets/logo?v=guess"), "").await.status, StatusCode::NOT_FOUND);
}
