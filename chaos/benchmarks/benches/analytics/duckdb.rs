//! Exports the tables to an S3 server, and times DuckDB on local copies of the files.

use std::path::PathBuf;
use std::process::{Command, Stdio};
use std::time::{Duration, Instant};

use only1mcp_company::history::server::Server;
use only1mcp_company::{Site, TENANT};

use crate::common::{Guard, pick_ports, program};

pub struct Lake {
    url: String,
    files: PathBuf,
    _store: Guard,
}

impl Lake {
    /// Starts the S3 server, and creates a schedule that writes to it.
    pub fn start(server: &Server<'_>, site: &Site) -> Self {
        let port = pick_ports(1);
        let mut moto = Command::new(program("moto-server"));
        moto.args(["-H", "127.0.0.1", "-p", &port.to_string()]).stdout(Stdio::null()).stderr(Stdio::null());
        let lake = Self {
            url: format!("http://127.0.0.1:{port}"),
            files: site.root().join("lake"),
            _store: Guard::start(&mut moto),
        };
        while std::net::TcpStream::connect(("127.0.0.1", port)).is_err() {
            std::thread::sleep(Duration::from_millis(100));
        }
        lake.python(&["create"]);
        let records = format!(
            "sinks: [{{id: lake, type: s3, form: reports, url: 's3://lake', endpoint: '{}', user: bench, secret: bench}}]\n\
             schedules: [{{id: tables, report: tables, tables: [cost_records, calls, audit_log], frequency: daily, sinks: [lake]}}]\n",
            lake.url
        );
        std::fs::write(site.root().join("lake.yaml"), records).unwrap();
        server.ctl(&format!("apply --tenant {TENANT} -f lake.yaml")).unwrap();
        lake
    }

    /// Returns the time of the export.
    pub fn export(&self, server: &Server<'_>) -> Duration {
        let began = Instant::now();
        server.ctl(&format!("schedule run tables --tenant {TENANT} --period 40d")).unwrap();
        let elapsed = began.elapsed();
        self.python(&["download"]);
        elapsed
    }

    /// Returns the median time of a query in milliseconds, and the number of its rows.
    pub fn query(&self, query: &str) -> (f64, usize) {
        serde_json::from_slice(&self.python(&["query", query])).unwrap()
    }

    fn python(&self, args: &[&str]) -> Vec<u8> {
        let mut python = Command::new(program("lake-python"));
        python.args(["-c", include_str!("lake.py"), &self.url]).arg(&self.files).args(args);
        let output = python.env("AWS_EC2_METADATA_DISABLED", "true").output().unwrap();
        assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
        output.stdout
    }
}
