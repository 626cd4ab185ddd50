//! The files and summaries of cost reports, queries and dashboards.

use jiff::tz::TimeZone;
use only1mcp_cluster::{FileReceiver, ReportAnswer, ReportFile};
use only1mcp_dashboards::{Column, DashboardView, QueryResult, WidgetView};
use only1mcp_domain::model::{Frequency, WidgetType};
use only1mcp_proto::admin as pb;
use only1mcp_reports::{
    CostReport, Parts, Period, QueryFiles, dashboard_report, dimensions, query_parameters,
};

#[derive(Default)]
struct Files(Vec<(String, String)>);

impl FileReceiver for Files {
    fn receive(&mut self, file: ReportFile) -> ReportAnswer<'_, ()> {
        self.0.push((file.name, String::from_utf8(file.content).unwrap()));
        Box::pin(async { Ok(()) })
    }
}

#[tokio::test]
async fn long_table_is_split_between_lines_and_each_part_has_the_header() {
    for (lines, expected) in
        [(0, "t.csv h\n"), (2, "t.csv h\n0\n1\n"), (3, "t.csv h\n0\n1\nt-part2.csv h\n2\n")]
    {
        let mut files = Files::default();
        let mut parts = Parts::new(&mut files, "t".into(), "csv", "h\n".into()).with_part_bytes(6);
        for line in 0..lines {
            parts.content().extend(format!("{line}\n").bytes());
            parts.send_if_full().await.unwrap();
        }
        parts.finish().await.unwrap();
        assert_eq!(files.0.iter().map(|(name, text)| format!("{name} {text}")).collect::<String>(), expected);
    }
}

#[test]
fn cost_report_is_exact_in_the_file_and_rounded_in_the_summary() {
    let group = |key: &str, cost: &str| pb::CostGroup {
        key: key.into(),
        records: 2,
        cost: cost.into(),
        corrected: "0".into(),
        units: vec![pb::CostUnits { meter: "call".into(), units: 2 }],
        ..Default::default()
    };
    let response = pb::ReportCostsResponse {
        groups: vec![group("=cmd()\nx", "1234.567"), group("", "0.000000000001")],
        rest: Some(group("", "1")),
        rest_groups: 7,
        total: Some(group("", "1235.567000000001")),
        ..Default::default()
    };
    let by = ["cost-center".to_owned()];
    let report = CostReport { by: &by, zone: &TimeZone::UTC, response: &response };
    let text = String::from_utf8(report.file("r").content).unwrap();
    let (header, rows) = text.split_once('\n').unwrap();
    assert!(header.starts_with("cost_center,records,cost_usd,corrected_usd,uncached_input,"), "{header}");
    assert_eq!(
        rows.replace(",0,0,0,0,0,0,2,0,0,0,0,0,0,0,0,0,0,0", ""),
        "\"'=cmd()\nx\",2,1234.567\n,2,0.000000000001\n7 others,2,1\n"
    );
    assert_eq!(
        report.summary(),
        "Total: $1,235.57\nCost records: 2\n\nBy cost center:\n  =cmd()\\u000ax: $1,234.57\n  (none): <$0.000001\n  and 7 more\n"
    );
    let mut searched = response.clone();
    searched.rest.as_mut().unwrap().units.push(pb::CostUnits { meter: "search".into(), units: 3 });
    let wider = String::from_utf8(CostReport { response: &searched, ..report }.file("r").content).unwrap();
    assert!(wider.starts_with(&format!("{header},cache_write_1h,search\n")) && wider.ends_with(",0,3\n"));
}

#[test]
fn cost_report_shows_shares_and_never_a_plain_zero_for_unpriced_usage() {
    let share =
        |basis: &str, calls, cost: &str| pb::CostShare { basis: basis.into(), calls, cost: cost.into() };
    let shares = [share("reported", 1, "1"), share("hold", 2, "4"), share("unpriced", 3, "0")];
    let group = |key: &str, cost: &str, shares: &[pb::CostShare]| pb::CostGroup {
        key: key.into(),
        cost: cost.into(),
        shares: shares.to_vec(),
        ..Default::default()
    };
    let response = pb::ReportCostsResponse {
        groups: vec![group("old", "5", &shares[..2]), group("new", "0", &shares[2..])],
        total: Some(group("", "5", &shares)),
        ..Default::default()
    };
    let by = ["model".to_owned()];
    let report = CostReport { by: &by, zone: &TimeZone::UTC, response: &response };
    let summary = report.summary();
    for line in [
        "Total: $5.00 + unpriced",
        "Basis: reported $1.00 (1 call), hold $4.00 (2 calls), unpriced (3 calls)",
        "  new: unpriced",
    ] {
        assert!(summary.lines().any(|found| found == line), "{summary}");
    }
    let text = String::from_utf8(report.file("r").content).unwrap();
    let ends = [",hold_usd,hold_calls,unpriced_charged_usd,unpriced_calls", ",1,1,0,0,4,2,0,0", ",0,0,0,3"];
    assert!(text.lines().zip(ends).all(|(line, end)| line.ends_with(end)), "{text}");
}

#[test]
fn cost_report_has_a_column_for_each_dimension() {
    let sums = pb::CostGroup { records: 1, cost: "2".into(), corrected: "0".into(), ..Default::default() };
    let then_keys = vec![String::new(), "86400000".into()];
    let response = pb::ReportCostsResponse {
        groups: vec![pb::CostGroup { key: "a,b".into(), then_keys, ..sums.clone() }],
        rest: Some(sums),
        rest_groups: 3,
        too_many_groups: true,
        ..Default::default()
    };
    let by = ["team", "tag:cost-type", "day"].map(str::to_owned);
    let report = CostReport { by: &by, zone: &TimeZone::UTC, response: &response };
    let text = String::from_utf8(report.file("r").content).unwrap();
    let starts = ["team,tag:cost-type,day,records,", "\"a,b\",,1970-01-02,1,2,", "3 others,,,1,2,"];
    assert_eq!(text.lines().count(), starts.len());
    assert!(text.lines().zip(starts).all(|(line, start)| line.starts_with(start)), "{text}");
    let summary = report.summary();
    assert!(
        summary.contains("By team / tag:cost-type / day:\n  a,b / (none) / 1970-01-02: $2.00\n"),
        "{summary}"
    );
    assert!(summary.contains("too many groups"), "{summary}");
}

#[test]
fn dimensions_have_the_names_of_the_command_line() {
    let parse = |names: &str| dimensions(&names.split(',').map(str::to_owned).collect::<Vec<_>>());
    let parsed = parse("cost-center,tag:env").unwrap();
    assert_eq!(
        parsed.iter().map(|one| (one.by(), one.tag.as_str())).collect::<Vec<_>>(),
        [(pb::CostDimension::CostCenter, ""), (pb::CostDimension::Tag, "env")]
    );
    for wrong in ["", "tag", "tag:", "unspecified", "team,color"] {
        assert!(parse(wrong).unwrap_err().contains("principal, project"), "{wrong}");
    }
    assert_eq!(parse("cost-center,cost_center").unwrap_err(), "names cost_center twice");
    let eight = "team,tool,model,day,project,principal,tag:a,tag:b";
    assert_eq!(parse(eight).unwrap().len(), 8);
    assert_eq!(parse(&format!("{eight},kind")).unwrap_err(), "has more than 8 dimensions");
}

#[tokio::test]
async fn query_rows_keep_text_as_text_and_numbers_exact() {
    let columns = [("name", "text"), ("cost", "numeric")]
        .map(|(name, of)| Column { name: name.into(), r#type: of.into() });
    for (format, expected) in [
        ("csv", "name,cost\n'+1,-0.10\n,\n"),
        ("jsonl", "{\"name\":\"+1\",\"cost\":\"-0.10\"}\n{\"name\":null,\"cost\":null}\n"),
    ] {
        let mut files = Files::default();
        let mut query = QueryFiles::new(&mut files, "q".into(), format, &columns);
        query.row(vec![Some("+1".into()), Some("-0.10".into())]).await.unwrap();
        query.row(vec![None, None]).await.unwrap();
        assert_eq!(query.finish().await.unwrap(), "Rows: 2\n");
        assert_eq!(files.0, [(format!("q.{format}"), expected.to_owned())]);
    }
}

#[tokio::test]
async fn dashboard_is_sent_unless_every_widget_has_failed() {
    let widget = |result| WidgetView { id: "w".into(), title: "W".into(), kind: WidgetType::Table, result };
    let widgets = vec![widget(Err("busy".into()))];
    let mut view = DashboardView {
        title: "D".into(),
        tenant: "acme".into(),
        at_ms: 0,
        params: Default::default(),
        widgets,
    };
    let mut files = Files::default();
    assert_eq!(dashboard_report(&view, "d", &mut files).await.unwrap_err().message, "busy");
    view.widgets.push(widget(Ok(QueryResult::default())));
    assert_eq!(dashboard_report(&view, "d", &mut files).await.unwrap(), "W: could not be loaded\n");
    assert_eq!(files.0, [("d.html".to_owned(), view.page())]);
}

#[test]
fn queries_get_the_period_of_their_run() {
    let mut schedule = crate::calendar::schedule(Frequency::Daily, "", "", "");
    schedule.params.insert("team".into(), "search".into());
    let all = query_parameters(&schedule, Period { from_ms: 0, to_ms: 86_400_000 });
    let all: Vec<String> = all.iter().map(|(name, value)| format!("{name}={value}")).collect();
    assert_eq!(
        all,
        ["period_end=1970-01-02T00:00:00.000Z", "period_start=1970-01-01T00:00:00.000Z", "team=search"]
    );
}
