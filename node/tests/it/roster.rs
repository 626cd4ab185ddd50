//! People and attributions from spreadsheets.

use serde_json::{Value, json};

use crate::cluster::Cluster;

async fn import(cluster: &Cluster, command: &str, content: &[u8]) -> Result<Value, String> {
    let file = cluster.path("sheet.csv");
    std::fs::write(&file, content).unwrap();
    let args: Vec<&str> = command.split(' ').chain([file.to_str().unwrap()]).collect();
    cluster.try_ctl(1, &cluster.key("admin"), &args).await
}

async fn attributions(cluster: &Cluster) -> Vec<String> {
    let listed = cluster.ctl(1, &["cost", "attribution", "list", "--tenant", "acme"]).await;
    let row =
        |one: &Value| format!("{} {}", one["cost_center"].as_str().unwrap(), one["team"].as_str().unwrap());
    let mut rows: Vec<String> = listed.as_array().unwrap().iter().map(row).collect();
    rows.sort();
    rows
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn extended_sheets_are_previewed_and_merged_with_what_is_stored() {
    let cluster = Cluster::start_with(41, &["--nodes", "1"]).await;
    let changes = async |command: &str, content: &[u8]| {
        import(&cluster, command, content).await.unwrap()["changes"].as_array().unwrap().len()
    };
    let staff = "E-Mail,Name,Cost Center,Team,Desk\nann@example.com,\"Müller, Ann\",4711,search,1\nbob@example.com,Bob,,,2\n";
    let preview = import(&cluster, "principal import --dry-run", staff.as_bytes()).await.unwrap();
    assert_eq!(preview["warnings"], json!(["these columns are not imported: \"Desk\""]));
    assert!(attributions(&cluster).await.is_empty());
    assert_eq!(changes("principal import", staff.as_bytes()).await, 3);

    let german =
        b"sep=;\r\nE-Mail;Name;Cost Center;Team;\r\nAnn@Example.com;M\xfcller, Ann; 4711;search;\r\n;;;;\r\n";
    let unicode =
        "\u{feff}email\tname\r\nann@example.com\tMüller, Ann".encode_utf16().flat_map(u16::to_le_bytes);
    for same in [german.to_vec(), unicode.collect(), format!("\u{feff}{staff}").into_bytes()] {
        assert_eq!(changes("principal import", &same).await, 0);
    }

    let moves = b"email,group,cost center,team\nann@example.com,,4800,\nbob@example.com,,,ads\n,Support Staff,4900,-\n";
    assert_eq!(changes("cost attribution import", moves).await, 3);
    assert_eq!(attributions(&cluster).await, [" ads", "4800 search", "4900 "]);
    for (content, problem) in [
        ("email,team\nann@example.com,a\nANN@example.com,b\n", "line 3 names the same as line 2"),
        ("email,team\nann@example.com,a\nnobody@example.com,b\n", "sheet.csv:3"),
        ("email,team\nann@example.com,a,b\n", "line 2 has more cells"),
        ("email,team\nann@example.com,\"a\nbob@example.com,b\n", "not closed"),
        ("email,name\nann@example.com,Ann\n", "no column cost center or team"),
        ("email,team\nann@example.com,#N/A\n", "line 2 has #N/A"),
        ("email,cost center\nann@example.com,4.71123E+11\n", "format its column as text"),
        ("PK\x03\x04", "workbook"),
        ("", "none of the columns"),
    ] {
        let error = import(&cluster, "cost attribution import", content.as_bytes()).await.unwrap_err();
        assert!(error.contains(problem), "{content}: {error}");
    }
    assert_eq!(attributions(&cluster).await, [" ads", "4800 search", "4900 "]);

    assert_eq!(changes("cost attribution import", b"group,cost center\nops,0800").await, 1);
    assert_eq!(changes("cost attribution import", b"group,cost center\nops,800").await, 0);

    let many: String = (0..2_500).map(|number| format!("p{number}@example.com,c{}\n", number % 7)).collect();
    cluster.ctl_text("tenant update acme --quota max_users=unlimited").await;
    assert_eq!(changes("principal import", format!("email,cost centre\n{many}").as_bytes()).await, 5_000);
}
