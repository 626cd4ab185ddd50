//! The formats of credentials in HTTP headers and commands.

use only1mcp_domain::model::Detector;

use super::checks::{is_encoded_login, is_literal_password, is_random_token, is_token};
use super::format::{Format, Start};

/// Case is ignored in what precedes the value.
macro_rules! credential {
    ($detector:ident, $keywords:expr, $before:expr, $value:expr, $check:expr) => {
        Format {
            detector: Detector::$detector,
            kind: Detector::$detector.name(),
            keywords: &$keywords,
            pattern: concat!("(?i:", $before, ")(?<secret>", $value, ")"),
            start: Start::Label("authorization|[a-z-]{1,24}(?:key|token)"),
            check: $check,
        }
    };
}

/// What separates a header's name from its value in a dump, a map or a call.
macro_rules! colon {
    () => {
        r#"(?:["'`]\]?)?[ \t]{0,32}(?:=>|[:=,>| ])[ \t]{0,32}\[?["'`]?"#
    };
}

/// Source: RFC 9110, section 11.2, with the separators that some vendors add.
macro_rules! token {
    () => {
        r"[\w~+/%-]+(?:[.:|!][\w~+/%-]+)*=*"
    };
}

pub(super) const FORMATS: &[Format] = &[
    credential!(
        AuthorizationHeader,
        ["authorization"],
        concat!(
            "authorization",
            colon!(),
            r#"(?:basic|bearer|bot|dpop|negotiate|ntlm|oauth|splunk|ssws|[a-z-]{0,16}(?:key|token)) {1,4}(?:token="?)?"#
        ),
        token!(),
        is_token
    ),
    credential!(
        AuthorizationHeader,
        ["authorization"],
        r#"authorization["']?: ?\[?["']?"#,
        token!(),
        is_random_token
    ),
    credential!(AuthorizationHeader, ["bearer "], "bearer ", token!(), is_random_token),
    credential!(
        AuthorizationHeader,
        [
            "x-api",
            "x-auth-",
            "x-access-",
            "x-goog-api-",
            "x-vault-",
            "x-amz-security-",
            "private-token",
            "ocp-apim-"
        ],
        concat!(
            "(?:x-(?:api|auth|access|goog-api|vault|amz-security)|private|ocp-apim-subscription)-?(?:key|token)",
            colon!()
        ),
        token!(),
        is_token
    ),
    credential!(
        AuthorizationHeader,
        ["-u ", "--user "],
        r#"(?:-u|--user) ["']?[\w.@+-]{1,64}:"#,
        r#"/?[^\s"'`/][^\s"'`]*"#,
        is_token
    ),
    credential!(
        AssignedSecret,
        ["mysql", "mariadb"],
        r#"(?:mysql|mariadb)[a-z-]{0,8}(?: [^\s|;&]{1,64}){0,8}? (?-i:-p)["']?"#,
        r#"[^\s"'`]*[^\s"'`;]"#,
        is_literal_password
    ),
    credential!(
        AssignedSecret,
        ["sshpass ", "docker login "],
        r#"(?:sshpass|docker login)(?: [^\s|;&]{1,64}){0,4}? -p ?["']?"#,
        r#"[^\s"'`]*[^\s"'`;]"#,
        is_literal_password
    ),
    credential!(AssignedSecret, ["identified by '"], "identified by '", r"[^\s']+", is_token),
    // The configuration of Docker, npm and Yarn.
    Format {
        start: Start::Token,
        ..credential!(
            AssignedSecret,
            ["auth", "npmauthident"],
            concat!("(?:auth|npmauthident)", colon!()),
            "[A-Za-z0-9+/]{10,}={0,2}",
            is_encoded_login
        )
    },
    // A `.pgpass` file.
    Format {
        start: Start::AfterHost,
        ..credential!(
            AssignedSecret,
            [":543", ":6432:", ":6543:", ":*:"],
            r":(?:\d{4}|\*):(?:[a-z_*][\w.@-]{0,62}:){2}",
            r#"[^\s"']+"#,
            is_token
        )
    },
    // A `.netrc` file.
    credential!(
        AssignedSecret,
        ["machine "],
        r#"machine \S{1,255}\s{1,16}(?:(?:login|account|port)\s{1,16}\S{1,64}\s{1,16}){0,3}password[ \t]{1,16}"?"#,
        r#"[^\s"]+"#,
        is_token
    ),
    credential!(AssignedSecret, ["login "], r"login \S{1,64}\s{1,16}password ", r#"[^\s"]+"#, is_token),
];
