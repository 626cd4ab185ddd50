//! Passwords and tokens that only a name identifies.

use only1mcp_detectors::{DetectorSet, mask};
use only1mcp_domain::model::Detector;
use only1mcp_domain_test_support::secrets::{ASSIGNMENTS, Generator, HEADERS};

use crate::{all_detectors, assert_clean, found, shown};

#[test]
fn credentials_are_found_whole_and_only_by_their_own_group() {
    let (set, token) = (all_detectors(), Generator(1).text(32));
    let others = DetectorSet::new(&Detector::select("secrets"), &[], &[]).unwrap();
    for (kind, forms, values) in [
        ("assigned_secret", &ASSIGNMENTS[..], &[&token, "Harbor2031!", "q7(Lm#2x$Vb", "MyPassw0rd"][..]),
        ("authorization_header", &HEADERS, &[&token, "3f2b8c1e-7a4d-4e9b-b6c5-0d1e2f3a4b5c"]),
    ] {
        for (form, value) in forms.iter().flat_map(|form| values.iter().map(move |value| (form, value))) {
            let text = form.replace('§', value);
            assert_eq!(found(&set, &text), [format!("{kind} {value}")], "{text}");
            assert_clean(&others, &[&text]);
            assert_clean(&set, &[&mask(&text, &set.find(&text))]);
        }
    }
}

#[test]
fn defaults_changes_and_rare_quotes_are_read() {
    let set = all_detectors();
    for form in [
        "variable \"db_password\" {\n  type = string\n  default = \"§\"\n}",
        "~ password = \"§\" -> \"§\"",
        "const password = process.env.DB_PASSWORD || '§';",
        "os.getenv('DB_PASSWORD') or '§'",
        "DB_PASSWORD ?= §",
        "password = \"\"\"§\"\"\"",
        "args:\n  - --password\n  - §\n",
        "export DB_PASSWORD=§; ./run",
        "export DB_PASSWORD=§;./run",
        "DB_PASSWORD=§;make all",
        "DB_PASSWORD=§&&make\n",
        "DB_PASSWORD=§||exit 1",
        "mysql -p§; ./run",
    ] {
        assert_eq!(
            found(&set, &form.replace('§', "Harbor2031")),
            vec!["assigned_secret Harbor2031"; form.matches('§').count()],
            "{form}"
        );
    }
    assert_eq!(found(&set, "password: 'ab3''Harbor2031'"), ["assigned_secret ab3''Harbor2031"]);
}

#[test]
fn passwords_may_contain_shell_operators() {
    for value in ["Harbor2&&make", "Harbor2031&&x7Q", "Harbor2031;blue"] {
        assert_eq!(
            found(&all_detectors(), &format!("DB_PASSWORD={value}")),
            [format!("assigned_secret {value}")]
        );
    }
}

#[test]
fn accessibility_snapshots_label_their_values() {
    for form in [
        "- generic [ref=e2]:\n  - text: Password\n  - textbox \"Password\" [active] [ref=e3]: §\n  - button \"Log in\"",
        "- textbox \"Password:\" [ref=e3]: \"§\"",
        "- text: Password\n- textbox [ref=e3]: §",
        "- textbox \"New password\" [ref=e3]:\n  - /placeholder: 8 or more\n  - text: §",
        "- term [ref=e2]: API key\n- definition [ref=e3]: §",
        "- row \"DB_PASSWORD §\" [ref=e3]:\n  - cell \"DB_PASSWORD\" [ref=e4]\n  - cell \"§\" [ref=e5]",
        "- row:\n  - columnheader \"Password\"\n  - columnheader \"Order\"\n- row \"§ A7b3c9d1\":\n  - cell \"§\"\n  - cell \"A7b3c9d1\"",
    ] {
        let text = format!("### Page\n```yaml\n{}\n```", form.replace('§', "q7Lm2x!Vb9Rt"));
        let expected = vec!["assigned_secret q7Lm2x!Vb9Rt"; form.matches('§').count()];
        assert_eq!(found(&all_detectors(), &text), expected, "{form}");
    }
}

#[test]
fn no_detector_matches_a_placeholder() {
    let set = all_detectors();
    for form in
        ASSIGNMENTS.iter().chain(&HEADERS).chain(&["redis://ann:§@cache", "§ 078051120", "§: Harbor2031"])
    {
        for kind in Detector::ALL.iter().map(|one| one.name()).chain(["pattern.12", "vendor_key.onepassword"])
        {
            assert_clean(&set, &[&form.replace('§', &format!("[masked:{kind}]"))]);
        }
    }
}

#[test]
fn code_samples_and_cursors_are_no_credentials() {
    let token = Generator(1).text(32);
    assert_clean(
        &all_detectors(),
        &[
            "password = request.form['password']\npassword: Option<Vec<u8>>,\nself.password = password2",
            "DB_PASSWORD=${DB_PASSWORD}\nAPI_KEY=your-api-key\nTOKEN=<token>\nDB_PASS=changeme\nSECRET=\nA=12345678",
            "PWD=/home/ann\nPASSWORD_FILE=/run/db1\nMAX_TOKENS=1000000\nPROJECT_KEY=PLATFORM",
            r#"{"password": "Enter your password", "token": "identifier"}"#,
            "--- PASS: TestSha256 (0.01s)\nFailed password for root from 10.0.0.1",
            "Authorization: Bearer $TOKEN\nAuthorization: Bearer YOUR_TOKEN\nAuthorization: Basic authentication",
            "def sign(key, private_key: Ed25519PrivateKey):\nhttps://ann:a%20secret@crm.example",
            "Field,Type\npassword,varchar(255)",
            r#"{"@inquirer/password": "4.0.10-beta.1"}"#,
            "args:\n  - --password\n  - --port=5432",
            "variable \"password\" {}\nvariable \"zone\" { default = \"europe-west1\" }",
            "Field | Type\npassword | varchar(255)",
            "tls:\n  secret: tls-cert-2026\ndb:\n  secret: shop-db-v2",
            "docker run -u 1000:1000 app",
            "<input\n  type={shown ? \"text\" : \"password\"}\n  className={cn(\n    \"h-9 w-full px-3\",\n  )}\n/>",
            "<Field\n  type=\"password\"\n  value={s3Config?.accessKey ?? \"\"}\n/>",
            "return Bucket{\n\tAccessKeySecret: cfg.S3Config.AccessKeySecret,\n}",
            "return &Reply{\n\tAccessToken: &v1pb.AccessToken{\n\t\tName: name,\n\t},\n}",
            r#"{"mailApiKey": "Mail-API-Schlüssel"}"#,
            &format!(r#"{{"nextPageToken": "{token}", "public_key": "{token}", "key": "{token}"}}"#),
        ],
    );
}

#[test]
fn member_name_is_a_label_and_a_format_keeps_its_kind() {
    let (set, token) = (all_detectors(), Generator(1).text(20_000));
    for (field, before, kind) in
        [("apiKey", "", "assigned_secret"), ("Authorization", "Bearer ", "authorization_header")]
    {
        let text = format!("{before}{token}");
        assert_eq!(shown(&text, &set.find_in_field(field, &text)), [format!("{kind} {token}")]);
    }
    for before in ["GITHUB_TOKEN=", "Authorization: Bearer "] {
        assert_eq!(found(&set, &format!("{before}ghp_{token}")), [format!("vendor_key.github ghp_{token}")]);
    }
}
