//! Other answers to HTTP requests, and the outcomes that drivers report.

use super::{SmallSystem, assert_has, machine};

const SERVER: &str = r#"
test.nodes = 1
node = { role = "web", dependency = true, command = ["python3", "-S", "web.py"], ready = "tcp:8080" }
"#;
const OPTIONS: &str = "--schedule faults.toml --time-limit 3s --concurrency 2 --rate 10";
const CURL: &str = "curl --noproxy '*' -fsS";

fn with_scripts(scripts: &[(&str, &str)]) -> SmallSystem {
    let system = machine(SERVER, scripts).file("web.py", include_str!("web.py"));
    let script = |text: &str| format!("#!/bin/bash\n{}\n", text.replace("curl", CURL));
    scripts.iter().fold(system, |system, (name, text)| system.file(&format!("c/{name}"), &script(text)))
}

fn at(request: &str, kind: &str) -> String {
    format!("nemesis = 'answer', kind = {kind}, at_message = 'clients sends `{request}`', start = 0, duration = '1s'")
}

const LASTING_500: &str = "'error-before', status = 500, requests = 'all'";

#[test]
#[ignore = "needs a sandbox and Python"]
fn each_answer_reaches_its_client_and_has_its_effect_in_real_runs_and_simulations() {
    let driver = r#"exec python3 "$WHITEWATER_SYSTEM/answered.py""#;
    let system = with_scripts(&[("singleton_driver_a", driver)]).file("answered.py", include_str!("answered.py"));
    let third = |fault: String| fault.replace("`',", "` 3 times',");
    let system = system.faults(&[
        &third(at("POST /before/*", "'error-before', status = 429, requests = 'one'")),
        &third(at("POST /after/*", "'error-after', status = '502', requests = 'one'")),
        &at("POST /reset/*", "'reset-after'"),
        // It has to leave the empty bodies, and their connection, as they are.
        &at("GET /*", "'cut-body'"),
        &at("POST /lake/* CompleteMultipartUpload", "'error-in-200'"),
        &at("GET /lake ListObjectsV2", "'short-page'"),
    ]);
    for mode in ["", "--deterministic"] {
        system.test(&format!("--schedule faults.toml --time-limit 5m --end-after-faults 1s {mode}"), 0);
        let faults = system.results()["faults"].as_array().expect("faults").clone();
        assert!(faults.iter().all(|fault| fault["evidence"]["numbers"]["requests"] == 1), "{faults:#?}");
        assert_eq!(faults[3]["parameters"]["message"], "clients sends `GET /large` to n1");
    }
}

#[test]
#[ignore = "needs a sandbox, Python and curl"]
fn a_driver_may_pass_on_the_error_that_it_was_told_and_no_other() {
    let with_driver = |text| with_scripts(&[("serial_driver_a", text)]).faults(&[&at("POST /*", LASTING_500)]);
    let said = with_driver("curl -X POST http://n1:8080/order").simulate(OPTIONS, 0);
    assert_has(&said, &["do not count if they name the error of a fault", "returned error: 500"]);
    let wrong = "curl -X POST http://n1:8080/order || { echo order 500 is lost; exit 1; }";
    let said = with_driver(wrong).simulate(OPTIONS, 1);
    assert_has(&said, &["order 500 is lost"]);
}

#[test]
#[ignore = "needs a sandbox, Python and curl"]
fn a_failed_check_that_quotes_a_told_error_is_undecided_unless_it_is_expected() {
    let junit =
        r#"<testsuite><testcase name=\"t\"><failure message=\"AssertionError: lost, $error\"/></testcase></testsuite>"#;
    for report in [
        "echo AssertionError: lost, $error".to_owned(),
        "echo FAIL: lost, $error".to_owned(),
        "echo Failed: lost, $error".to_owned(),
        format!(r#"echo "{junit}" >"$WHITEWATER_JUNIT""#),
    ] {
        let driver = format!("error=$(curl -X POST http://n1:8080/order 2>&1) || {{ {report}; exit 1; }}");
        let system = with_scripts(&[("serial_driver_a", &driver)]).faults(&[&at("POST /*", LASTING_500)]);
        assert_has(&system.simulate(OPTIONS, 2), &["quotes the error of a fault"]);
        let listed = "commands.expected = ['lost, ']\ntest.nodes = 1";
        system.replace("system.toml", "test.nodes = 1", listed).simulate(OPTIONS, 0);
    }
}

#[test]
#[ignore = "needs a sandbox, Python and curl"]
fn an_error_that_one_driver_was_told_excuses_no_other_one() {
    let other = "sleep 2; echo HTTP Error 500; exit 1";
    let scripts = [("parallel_driver_a", "curl -X POST http://n1:8080/order"), ("parallel_driver_b", other)];
    let system = with_scripts(&scripts).faults(&[&at("POST /*", &LASTING_500.replace("all", "one"))]);
    let said = system.simulate("--schedule faults.toml --time-limit 1s --concurrency 8 --rate 30", 1);
    assert_has(&said, &["parallel_driver_b"]);
}

#[test]
#[ignore = "needs a sandbox, Python and curl"]
fn a_request_that_came_in_time_is_hit_although_its_answer_is_late() {
    let fault = "nemesis = 'answer', kind = 'reset-after', start = 0, duration = '1s'";
    let driver = "curl http://n1:8080/slow; [ $? = 56 ]";
    with_scripts(&[("singleton_driver_a", driver)])
        .faults(&[fault])
        .simulate("--schedule faults.toml --time-limit 5s", 0);
}

#[test]
#[ignore = "needs a sandbox, Python and curl"]
fn a_check_gets_the_real_answer_while_a_driver_gets_errors() {
    let request = "curl http://n1:8080/count";
    let system = with_scripts(&[("parallel_driver_a", request), ("anytime_a", request)]);
    let system = system.faults(&[&at("GET /count", LASTING_500)]);
    for mode in ["", "--deterministic"] {
        system.test(&format!("--schedule faults.toml --time-limit 2m --end-after-faults 1s --rate 30 {mode}"), 0);
    }
}

#[test]
#[ignore = "needs a sandbox, Python and curl"]
fn a_search_finds_a_repeated_write_and_names_its_request() {
    let driver = r#"url=http://n1:8080/orders/$WHITEWATER_SEED
status=$(curl -o /dev/null -w '%{http_code}' -X POST $url)
[ $status != 500 ] || curl -X POST $url; true"#;
    let check = r#"[ "$(curl http://n1:8080/most)" -le 1 ] || { echo an order is stored twice; exit 1; }"#;
    let system = with_scripts(&[("serial_driver_a", driver), ("eventually_a", check)]);
    let said = system.run("search --system system.toml --deterministic --jobs 1 --trials 8 --seed 1", 1);
    assert_has(&said, &["stored twice", "answer error-after 500, as clients sends `POST /orders/*` to n1"]);
    let report = std::fs::read_to_string(system.folder().join("runs/search/report.html")).expect("a report");
    assert_has(&report, &["Answers to requests", "error-after 502 for all retries"]);
    let said = system.run("explain runs/search/findings/1/run", 0);
    assert_has(&said, &["which did not read it", "got `HTTP/1.1 500 Internal Server Error` from the fault instead"]);
}

#[test]
#[ignore = "needs a sandbox, Python and curl"]
fn a_fault_records_the_call_that_its_driver_had_open() {
    let driver = r#"name=order-$WHITEWATER_SEED url=http://n1:8080/orders/$WHITEWATER_SEED
echo unknown $name >>"$WHITEWATER_OUTCOMES"
if curl -X POST $url; then word=success; elif [ $? = 56 ]; then word=refusal; else word=unknown; fi
echo $word $name >>"$WHITEWATER_OUTCOMES""#;
    let check = r#"! sed -n 's/^refusal \(.*\)/\1 was refused, and is stored/p' "$WHITEWATER_OUTCOMES" | grep -m1 ."#;
    let system = with_scripts(&[("serial_driver_a", driver), ("eventually_a", check)]);
    let system = system.faults(&[&at("POST /orders/*", "'reset-after'").replace("`',", "` 3 times',")]);
    for mode in ["", "--deterministic"] {
        let said = system.test(&format!("--schedule faults.toml --time-limit 2m --end-after-faults 1s {mode}"), 1);
        let call = system.results()["faults"][0]["parameters"]["open_call"].as_str().expect("a call").to_owned();
        assert_has(&said, &[&format!("{call} was refused, and is stored")]);
    }
    // The first attempt to shrink the finding has only the fault during that call.
    system.run("search --system system.toml --deterministic --jobs 1 --trials 2 --seed 1", 1);
    let trials = std::fs::read_to_string(system.folder().join("runs/search/trials.jsonl")).expect("the trials");
    let faults = trials.lines().map(|line| serde_json::from_str::<serde_json::Value>(line).expect("JSON"));
    let mut failed = faults.filter(|trial| trial["exit_code"] == 1).map(|trial| trial["faults"].clone());
    assert_eq!(failed.nth(1), Some(serde_json::json!(["answer reset-after"])), "{trials}");
}

#[test]
#[ignore = "needs a sandbox, Python and curl"]
fn traffic_that_is_not_http_1_gets_no_answers_and_the_result_says_so() {
    for (request, note) in [
        ("curl -m 1 https://n1:8080/", "use an `http://` address"),
        ("curl -m 1 --http2-prior-knowledge http://n1:8080/", "let its client use HTTP/1.1"),
        ("curl -m 1 -H 'Content-Length: x' http://n1:8080/", "malformed HTTP passed unchanged"),
    ] {
        let system = with_scripts(&[("serial_driver_a", &format!("{request}; true"))]);
        assert_has(&system.simulate("--nemesis answer --time-limit 3s --nemesis-interval 3s", 4), &[note]);
    }
    let system = with_scripts(&[("serial_driver_a", "curl -m 1 https://n1:8080/; true")]);
    let said = system.run("search --system system.toml --deterministic --jobs 1 --trials 2 --seed 1", 4);
    assert_has(&said, &["between clients and web, traffic under TLS got no error answers"]);
}

#[test]
#[ignore = "needs a sandbox and Python"]
fn a_fault_that_no_request_can_get_is_refused() {
    let system = with_scripts(&[("serial_driver_a", "")]).faults(&[&at("POST orders", "'reset-after'")]);
    assert_has(&system.test(OPTIONS, 254), &["has to name a request"]);
    let system = system.replace("system.toml", "dependency = true, ", "");
    assert_has(&system.test("--nemesis answer", 254), &["no role has `dependency = true`"]);
}

#[test]
#[ignore = "needs a sandbox and Python"]
fn a_check_learns_the_outcomes_and_a_driver_without_a_success_proves_nothing() {
    let calm = "--nemesis none --time-limit 1s";
    let reporting = |lines: &str| {
        let driver = format!("printf '{lines}' >>\"$WHITEWATER_OUTCOMES\"");
        let check = r#"printf 'success a\nunknown b\nrefusal c\n' | cmp - "$WHITEWATER_OUTCOMES" || ! grep success "$WHITEWATER_OUTCOMES""#;
        with_scripts(&[("serial_driver_a", &driver), ("eventually_a", check)])
    };
    reporting(r"unknown c\nrefusal c\nunknown b\nunknown a\nsuccess a").simulate(calm, 0);
    reporting(r"success a\n").simulate(calm, 1);
    reporting(r"unknown a\n").simulate(calm, 4);
    assert_has(&reporting(r"ok a\n").simulate(calm, 2), &["wrote `ok a`"]);
    let system = with_scripts(&[("serial_driver_a", ""), ("anytime_a", r#"echo success a >>"$WHITEWATER_OUTCOMES""#)]);
    assert_has(&system.simulate(calm, 2), &["which a check can only read"]);
}
