//! The formats of keys and tokens. Vendors lengthen their keys, so most patterns only set a least length.

use only1mcp_domain::model::Detector;

use super::checks::{always, has_key_material, is_aws_secret, is_key, is_url_password};
use super::format::{Format, Start};

/// The format of a vendor's keys, from the prefixes that the vendor documents.
macro_rules! vendor {
    ($name:literal, $keywords:expr, $pattern:expr) => {
        Format {
            detector: Detector::VendorKey,
            kind: concat!("vendor_key.", $name),
            keywords: &$keywords,
            pattern: $pattern,
            start: Start::Token,
            check: is_key,
        }
    };
}

pub(super) const AWS: &str = "vendor_key.aws";

pub(super) const FORMATS: &[Format] = &[
    vendor!("age", ["age-secret-key-1"], r"AGE-SECRET-KEY-1[A-Z0-9]{58,}"),
    vendor!("anthropic", ["sk-ant-"], r"sk-ant-[a-z]{3,8}\d\d-[\w-]{40,}"),
    vendor!("atlassian", ["atatt3", "atctt3"], r"AT[AC]TT3[\w=-]{100,}"),
    vendor!("aws", ["akia", "asia"], r"A[KS]IA[A-Z2-7]{16}"),
    Format {
        start: Start::Label("secret.?access.?key"),
        ..vendor!(
            "aws",
            ["secret_access_key", "secretaccesskey", "secret access key", "secret-access-key"],
            r#"(?i:secret[_ -]?access[_ -]?key)(?: \[None\])?["'`\] \t:=>|*,]{1,64}(?<secret>[A-Za-z0-9+/]{40})"#
        )
    },
    Format {
        start: Start::Label("secret.?key|aws_?secret"),
        check: is_aws_secret,
        ..vendor!(
            "aws",
            ["secret_key", "secretkey", "secret key", "secret-key", "secret.key", "aws_secret", "awssecret"],
            r#"(?i:secret[_ .-]?key|aws_?secret)["'`\] \t:=>|*,]{1,64}(?<secret>[A-Za-z0-9+/]{40,}=*)"#
        )
    },
    Format {
        start: Start::Label("session_?token"),
        ..vendor!(
            "aws",
            ["session_token", "sessiontoken"],
            r#"(?i:session_?token)["'` \t:=>|]{1,64}(?<secret>[FI][Qw]o[A-Za-z0-9+/]{100,}=*)"#
        )
    },
    vendor!(
        "azure",
        ["accountkey=", "sharedaccesskey="],
        r"(?i:Account|SharedAccess)[Kk]ey=(?<secret>[A-Za-z0-9+/]{42,}={0,2})"
    ),
    vendor!("databricks", ["dapi"], r"dapi[0-9a-f]{32}(?:-\d)?"),
    vendor!("digitalocean", ["dop_v1_", "doo_v1_", "dor_v1_"], r"do[por]_v1_[0-9a-f]{64,}"),
    vendor!("docker", ["dckr_"], r"dckr_[po]at_[\w-]{27,}"),
    vendor!(
        "github",
        ["ghp_", "gho_", "ghu_", "ghs_", "ghr_", "github_pat_"],
        r"gh[pousr]_\w{36,}|github_pat_\w{70,}"
    ),
    vendor!(
        "gitlab",
        ["glpat-", "gldt-", "glrt-", "glptt-", "gloas-", "glcbt-", "glagent-"],
        r"gl(?:pat|dt|rt|ptt|oas|cbt|agent)-[\w-]{20,}(?:\.[0-9a-z]{2}\.[0-9a-z]{9})?"
    ),
    vendor!(
        "google",
        ["aiza", "gocspx-", "ya29."],
        r"AIza[\w-]{35}|GOCSPX-[\w-]{28,}|ya29\.[\w.-]{50,}[\w-]"
    ),
    vendor!("grafana", ["glsa_", "glc_"], r"glsa_\w{41,}|glc_[A-Za-z0-9+/]{60,}={0,2}"),
    vendor!("groq", ["gsk_"], r"gsk_[A-Za-z0-9]{48,}"),
    vendor!("huggingface", ["hf_"], r"hf_[A-Za-z0-9]{34,}"),
    vendor!("linear", ["lin_api_", "lin_oauth_"], r"lin_(?:api|oauth)_[A-Za-z0-9]{40,}"),
    vendor!("notion", ["ntn_"], r"ntn_[A-Za-z0-9]{40,}"),
    vendor!("npm", ["npm_"], r"npm_[A-Za-z0-9]{36,}"),
    vendor!("onepassword", ["ops_eyj"], r"ops_eyJ[\w+/-]{100,}={0,2}"),
    vendor!("openai", ["sk-"], r"sk-(?:(?:proj|svcacct|admin)-[\w-]{40,}|[A-Za-z0-9]{32,})"),
    vendor!("openrouter", ["sk-or-"], r"sk-or-v1-[0-9a-f]{64,}"),
    vendor!("perplexity", ["pplx-"], r"pplx-[A-Za-z0-9]{48,}"),
    vendor!("pypi", ["pypi-age"], r"pypi-AgE[\w-]{80,}"),
    vendor!("sendgrid", ["sg."], r"SG\.[\w-]{22}\.[\w-]{43,}"),
    vendor!("sentry", ["sntrys_", "sntryu_"], r"sntry[su]_[\w+/=]{60,}"),
    vendor!("shopify", ["shpat_", "shpca_", "shppa_", "shpss_"], r"shp(?:at|ca|pa|ss)_[0-9a-fA-F]{32,}"),
    vendor!(
        "slack",
        ["xox", "xapp-", "hooks.slack.com/"],
        r"(?:xox[abcepr]|xapp)-\d[A-Za-z0-9-]{30,}|hooks\.slack\.com/[a-z]{8,9}/[A-Za-z0-9/]{40,}"
    ),
    vendor!(
        "stripe",
        ["sk_live_", "sk_test_", "rk_live_", "rk_test_"],
        r"[sr]k_(?:live|test)_[A-Za-z0-9]{24,}"
    ),
    vendor!("supabase", ["sbp_", "sb_secret_"], r"sbp_[0-9a-f]{40,}|sb_secret_[\w-]{30,}"),
    vendor!("tailscale", ["tskey-"], r"tskey-[a-z]{3,8}-[A-Za-z0-9]{8,24}-[A-Za-z0-9]{20,}"),
    vendor!("vault", ["hvs.", "hvb.", "hvr."], r"hv[sbr]\.[\w-]{24,}"),
    // Source: Standard Webhooks. Stripe and the gateway's own webhooks use this prefix.
    vendor!("webhook", ["whsec_"], r"whsec_[A-Za-z0-9+/]{32,}={0,2}"),
    vendor!("xai", ["xai-"], r"xai-[A-Za-z0-9]{70,}"),
    Format {
        detector: Detector::PrivateKey,
        kind: Detector::PrivateKey.name(),
        keywords: &["-----begin "],
        // Up to the footer, or else as far as a truncated key goes. Lines may start as in a diff or a quotation.
        pattern: concat!(
            r"-----BEGIN [A-Z0-9 ]{0,24}PRIVATE KEY(?: BLOCK)?-----",
            r"(?:(?:-{0,2}[^-])*-{5,7}END [A-Z0-9 ]{0,24}PRIVATE KEY(?: BLOCK)?-----",
            r"|(?:\s+\+?[A-Za-z-]+: [!-~]+)*(?:(?:\s+[-+>#]{1,2})*\s*[A-Za-z0-9+/=]{16,})+)"
        ),
        start: Start::Anywhere,
        check: has_key_material,
    },
    Format {
        detector: Detector::PrivateKey,
        kind: Detector::PrivateKey.name(),
        keywords: &["-----end "],
        pattern: r"-----END [A-Z0-9 ]{0,24}PRIVATE KEY-----",
        start: Start::Footer,
        check: always,
    },
    Format {
        detector: Detector::GatewayKey,
        kind: Detector::GatewayKey.name(),
        keywords: &["o1_k", "o1j_j"],
        pattern: r"o1(?:_k|j_j)[0-9a-f]{16}_[\w-]{43,}",
        start: Start::Anywhere,
        check: always,
    },
    Format {
        detector: Detector::Jwt,
        kind: Detector::Jwt.name(),
        keywords: &["eyj"],
        // A header alone matches too, so that a long run of base64url is read once.
        pattern: r"eyJ[\w-]{10,}(?:\.eyJ[\w-]{10,}\.[\w-]{20,})?",
        start: Start::Token,
        check: |token| token.contains(&b'.'),
    },
    Format {
        detector: Detector::UrlPassword,
        kind: Detector::UrlPassword.name(),
        keywords: &["://"],
        // People do not encode passwords. One continues after an `@`, unless a host and a separator follow that.
        pattern: concat!(
            r"://[\w.%+~@$!*{}\\\x80-\xff-]*:(?<secret>",
            r#"[^\s/"`@]*(?:@(?:[^\s/"`@,;?|'<(]*|[^\s/"`@.:]*))*|[\w+/=-]+"#,
            r")@[\w\[$/{%<]\w*"
        ),
        start: Start::Anywhere,
        check: is_url_password,
    },
];
