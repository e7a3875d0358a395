//! SQL databases with the built-in client. An installed server may have races of its own, so a test that demands a valid run
//! has one client, or few features.

use super::{assert_exit, folder, latest, results, run, run_once, schedule, simulate, stderr, stdout};
use serde_json::Value;
use std::{collections::BTreeSet, fs, path::Path};
use whitewater_model::{
    features,
    store::{RunDir, Sender, Statement},
};
use whitewater_plan::{Options, system_file};
use whitewater_systems::described::databases::BuiltInFile;

/// On a busy machine, a server may stand still for seconds.
const PATIENT: &str = "--operation-timeout 10s --recovery 2m --seed 1";

/// Writes a changed copy of a built-in file, and returns the options for it.
fn changed(name: &str, folder: &Path, change: impl Fn(&str) -> String) -> String {
    let file = folder.join("changed.toml");
    fs::write(&file, change(BuiltInFile::find(name).expect("a built-in file").text)).expect("a file");
    let program = whitewater_plan::registry::system(name).expect("a system").spec().programs[0];
    let path = program.path(&Default::default()).expect("an installed server");
    format!("--system {} --binary {}={}", file.display(), program.name, path.display())
}

fn statements(out: &Path) -> String {
    fs::read_to_string(RunDir::new(latest(out)).statements()).expect("the statements")
}

fn count_of(situation: &str, results: &Value) -> u64 {
    let found = results["coverage"].as_array().expect("a list").iter().find(|it| it["name"] == situation);
    found.and_then(|it| it["count"].as_u64()).expect(situation)
}

/// Runs all features of a system but these, in as few runs as they allow. Returns the errors before the loads.
fn errors_of_probes(system: &str, left_out: &[&str]) -> BTreeSet<String> {
    let test = whitewater_plan::test(&Options::parse(system).expect("options")).expect("a test");
    let offered = system_file::profile(&test).expect("a profile").features;
    let mut runs = Vec::<Vec<String>>::new();
    for name in
        offered.iter().filter(|it| !it.is_alone() && !left_out.contains(&it.name)).map(|it| vec![it.name.to_owned()])
    {
        match runs.iter_mut().find(|others| features::named(&offered, &[&others[..], &name].concat()).is_ok()) {
            Some(others) => others.extend(name),
            None => runs.push(name),
        }
    }
    let mut errors = BTreeSet::new();
    for names in runs {
        let out = folder();
        let load = format!("--features {} --concurrency 1 --nemesis none --time-limit 3s", names.join(","));
        assert_exit(&run(&format!("test {system} {load} {PATIENT}"), out.path()), 0);
        let statements = statements(out.path());
        let probes = statements.lines().filter_map(Statement::parse).filter(|it| it.sent_ns == 0);
        errors
            .extend(probes.filter(|it| it.answer.starts_with("ERROR")).map(|it| format!("{}: {}", it.sql, it.answer)));
    }
    errors
}

#[test]
#[ignore = "needs a sandbox and PostgreSQL"]
fn postgres_accepts_each_feature() {
    let errors = errors_of_probes("--system postgres --variant serializable", &["large-table", "medium-table"]);
    assert_eq!(errors, BTreeSet::new());
}

#[test]
#[ignore = "needs a sandbox and MariaDB"]
fn mariadb_accepts_each_feature_but_two_indexes_of_mysql() {
    let mut errors =
        errors_of_probes("--system mysql --variant read-committed", &["large-table", "medium-table", "virtual-index"]);
    // The first job finds no remains to remove.
    errors.retain(|error| !error.contains("ERROR 1091"));
    assert!(errors.iter().filter_map(|error| error.split(' ').nth(2)).eq(["ww_functional", "ww_tags"]), "{errors:#?}");
}

#[test]
#[ignore = "needs a sandbox and PostgreSQL"]
fn each_kind_of_damage_is_a_violation() {
    // PostgreSQL does not update an index that is not ready.
    const DAMAGE: &str = r#"
        [actions]
        damage = ["psql", "--host={host}", "--username=postgres", "--command", """
          LOCK ww_lists;
          DELETE FROM ww_lists WHERE id = -2;
          DROP TRIGGER ww_copy ON ww_lists;
          UPDATE pg_index SET indisready = false WHERE indrelid = 'ww_lists'::regclass;
          INSERT INTO ww_lists VALUES (900000, 900000, 1, ' 1');
          UPDATE pg_index SET indisready = true WHERE indrelid = 'ww_lists'::regclass;
          INSERT INTO ww_lists VALUES (900001, 900001, 1, ' 1');
          CREATE FUNCTION report() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN RAISE data_corrupted; END';
          CREATE TRIGGER report BEFORE UPDATE ON ww_lists FOR EACH ROW WHEN (new.id < 900000) EXECUTE FUNCTION report();
        """]"#;
    let out = folder();
    let system = changed("postgres", out.path(), |text| format!("{text}{DAMAGE}"));
    let faults = schedule(r#"{ nemesis = "action", target = "all", start = "1s", duration = "10ms" }"#, out.path());
    let features = "trigger,length-index,covering-index,partial-indexes,hash-index,gin-index,gist-index,spgist-index";
    let load = format!("--variant read-committed --features {features} --time-limit 2m --end-after-faults 3s");
    assert_exit(&run_once(&format!("test {system} {faults} {load} {PATIENT}"), out.path()), 1);

    let results = results(&latest(out.path()));
    let violations = results["checkers"]["integrity"]["violations"].as_array().expect("violations");
    let properties = BTreeSet::from_iter(violations.iter().filter_map(|it| it["property"].as_str()));
    assert_eq!(
        properties,
        ["Derived Columns", "Index Agreement", "Known Rows", "No Corruption", "Untouched Rows"].into()
    );
    assert!(violations.iter().filter(|it| it["property"] == "Index Agreement").count() > 1);
    let statements = statements(out.path());
    let audits = statements.lines().filter_map(Statement::parse).filter(|it| it.sender == Sender::Audit);
    let missing = BTreeSet::from_iter(audits.filter(|it| it.answer == "(900000, 1, 'table', 1)").map(|it| it.sql));
    assert_eq!(missing.len(), 9, "each index is read: {missing:#?}");
}

#[test]
#[ignore = "needs the simulator and PostgreSQL"]
fn a_server_that_mishandles_one_kind_of_statement_does_not_pass() {
    for (feature, event, body, code, said) in [
        ("bulk-update", "UPDATE", "IF new.id < 0 THEN new.n = 7; END IF; RETURN new", 1, "no statement has written"),
        ("bulk-delete", "INSERT", "IF new.id < 0 THEN RETURN NULL; END IF; RETURN new", 1, "has to change 4"),
        ("new-keys", "DELETE", "RAISE feature_not_supported", 4, "no deletion of a row succeeded"),
    ] {
        // The trigger spares the statements before the load.
        let row = if event == "DELETE" { "old" } else { "new" };
        let sql = format!(
            "CREATE FUNCTION harm() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN \
               IF NOT EXISTS (SELECT FROM ww_lists WHERE id > 0) THEN RETURN {row}; END IF; {body}; END $$; \
             CREATE FUNCTION attach() RETURNS event_trigger LANGUAGE plpgsql AS $$ BEGIN \
               CREATE TRIGGER harm BEFORE {event} ON ww_lists FOR EACH ROW EXECUTE FUNCTION harm(); END $$; \
             CREATE EVENT TRIGGER attach ON ddl_command_end WHEN TAG IN ('CREATE TABLE') EXECUTE FUNCTION attach()"
        );
        let setup = format!("[cluster]\nsetup = ['psql', '--host=n1', '--username=postgres', '--command', \"{sql}\"]");
        let out = folder();
        let system = changed("postgres", out.path(), |text| format!("{text}{setup}"));
        let load = format!("--variant read-committed --features {feature} --rate 200 --time-limit 4s --nemesis none");
        simulate(&format!("test {system} {load} --seed 1"), out.path(), code);
        let results = results(&latest(out.path()));
        assert!(results["reason"].to_string().contains(said), "{}", results["reason"]);
    }
}

#[test]
#[ignore = "needs a sandbox and PostgreSQL"]
fn an_audit_without_its_index_proves_nothing() {
    const DROP: &str = r#"
        [actions]
        drop = ["psql", "--host={host}", "--username=postgres", "--command", "DROP INDEX ww_code"]"#;
    let out = folder();
    let system = changed("postgres", out.path(), |text| format!("{text}{DROP}"));
    let faults = schedule(r#"{ nemesis = "action", target = "all", start = "1s", duration = "10ms" }"#, out.path());
    let load = "--variant read-committed --features none --time-limit 2m --end-after-faults 3s";
    let output = run_once(&format!("test {system} {faults} {load} {PATIENT}"), out.path());
    assert_exit(&output, 4);
    assert!(stdout(&output).contains("ww_code"), "{}", stdout(&output));
}

#[test]
#[ignore = "needs the simulator and PostgreSQL"]
fn write_skew_is_proved_with_its_statements() {
    let out = folder();
    let load = "--features pauses,two-phase,upsert --rate 600 --time-limit 2s --nemesis none --seed 1";
    let test = format!("test --system postgres --variant repeatable-read --consistency serializable {load}");
    assert!(stdout(&simulate(&test, out.path(), 1)).contains("proof.txt"));
    let proof = fs::read_to_string(RunDir::new(latest(out.path())).proof()).expect("a proof");
    for part in
        ["CREATE TABLE ww_lists", "== G2", "| T1 at n1", "| T2 at n1", "BEGIN ISOLATION LEVEL", "-- OK, 1 affected"]
    {
        assert!(proof.contains(part), "{part}: {proof}");
    }
    let results = results(&latest(out.path()));
    let violations = results["checkers"]["transactions"]["violations"].as_array().expect("violations");
    assert!(violations.iter().all(|it| it["property"].as_str().is_some_and(|name| name.starts_with("G2"))));
}

#[test]
#[ignore = "needs a sandbox and PostgreSQL"]
fn the_proof_of_a_wrong_row_has_its_writers() {
    const DROP: &str = r#"
        [actions]
        drop = ["psql", "--host={host}", "--username=postgres", "--command", "DROP TRIGGER ww_copy ON ww_lists"]"#;
    let out = folder();
    let system = changed("postgres", out.path(), |text| format!("{text}{DROP}"));
    let faults = schedule(r#"{ nemesis = "action", target = "all", start = "1s", duration = "10ms" }"#, out.path());
    let load = "--variant read-committed --features trigger --time-limit 2m --end-after-faults 3s";
    assert_exit(&run_once(&format!("test {system} {faults} {load} {PATIENT}"), out.path()), 1);
    let proof = fs::read_to_string(RunDir::new(latest(out.path())).proof()).expect("a proof");
    assert!(proof.contains("== Derived Columns") && proof.contains("| nearby: process"), "{proof}");
}

#[test]
#[ignore = "needs a sandbox and PostgreSQL"]
fn the_replicas_of_postgres_answer_reads_and_agree_after_a_crash_with_prepared_transactions() {
    for variant in ["standby", "logical-replica"] {
        let out = folder();
        let faults = schedule(r#"{ nemesis = "kill", target = "all", start = "2s", duration = "100ms" }"#, out.path());
        let load = "--features two-phase,pauses --consistency consistent-view --time-limit 3m --end-after-faults 3s";
        assert_exit(
            &run(&format!("test --system postgres --variant {variant} {faults} {load} {PATIENT}"), out.path()),
            0,
        );
        assert_replica_was_tested(out.path());
    }
}

#[test]
#[ignore = "needs the simulator and PostgreSQL"]
fn a_replica_that_lags_misses_a_limit_and_has_lost_no_commit() {
    const LAG: &str = r#"
        [actions]
        lag = ["psql", "--host={host}", "--username=postgres", "--command", "SELECT pg_wal_replay_pause() WHERE pg_is_in_recovery()"]"#;
    let out = folder();
    let system = changed("postgres", out.path(), |text| format!("{text}{LAG}"));
    let faults = schedule(r#"{ nemesis = "action", target = "all", start = "1s", duration = "10ms" }"#, out.path());
    let load = "--variant standby --consistency consistent-view --features none --rate 50 --time-limit 3s --seed 1";
    simulate(&format!("test {system} {faults} {load}"), out.path(), 3);
    let results = results(&latest(out.path()));
    assert!(results["reason"].as_str().is_some_and(|it| it.contains("still had different data")), "{results}");
}

#[test]
#[ignore = "needs the simulator and PostgreSQL"]
fn a_replica_that_misses_bulk_updates_or_loses_its_table_differs() {
    const IGNORE_UPDATES: &str = "
        CREATE FUNCTION keep() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN RETURN old; END';
        CREATE TRIGGER keep BEFORE UPDATE ON ww_lists FOR EACH ROW WHEN (old.id < 0) EXECUTE FUNCTION keep();
        ALTER TABLE ww_lists ENABLE REPLICA TRIGGER keep";
    for (damage, difference) in [(IGNORE_UPDATES, "filler rows"), ("DROP TABLE ww_lists", "no table ww_lists")] {
        let psql = "'psql', '--host=n2', '--username=postgres', '-c', 'SET default_transaction_read_only = off'";
        let action = format!("[actions]\ndamage = [{psql}, '-c', \"\"\"{damage}\"\"\"]");
        let out = folder();
        let system = changed("postgres", out.path(), |text| format!("{text}{action}"));
        let faults = schedule(r#"{ nemesis = "action", nodes = ["n2"], start = "1s", duration = "10ms" }"#, out.path());
        let load = "--variant logical-replica --features bulk-update --rate 20 --time-limit 4s --seed 1";
        simulate(&format!("test {system} {faults} {load}"), out.path(), 3);
        let results = results(&latest(out.path()));
        assert!(results["reason"].as_str().is_some_and(|it| it.contains(difference)), "{results}");
    }
}

#[test]
#[ignore = "needs the simulator, PostgreSQL and BusyBox"]
fn one_database_behind_a_proxy_keeps_its_promise_and_replicas_there_are_named_as_unread() {
    const PROXY: &str = r#"
        [roles.proxy]
        command = ["busybox", "nc", "-ll", "-p", "5432", "-e", "busybox", "nc", "n1", "5432"]
        clients = true"#;
    for (options, said) in [
        ("--variant repeatable-read --nemesis kill", "strong-snapshot-isolation"),
        ("--variant standby --nemesis none --time-limit 3s", "clients do not connect to n1 (node), n2 (node)"),
    ] {
        let out = folder();
        let system = changed("postgres", out.path(), |text| format!("{text}{PROXY}"));
        let load = "--features none --rate 20 --concurrency 2 --seed 1";
        let output = simulate(&format!("test {system} {options} {load}"), out.path(), 0);
        assert!(stdout(&output).contains(said), "{}", stdout(&output));
    }
}

#[test]
#[ignore = "needs the simulator and PostgreSQL"]
fn a_single_node_without_clients_is_named_as_unread() {
    const OTHER: &str = r#"
        [roles.standby]
        command = ["sleep", "999"]
        ready = "running""#;
    let out = folder();
    let system = changed("postgres", out.path(), |text| format!("{text}{OTHER}"));
    let load = "--variant repeatable-read --features none --nemesis none --time-limit 3s --rate 20 --seed 1";
    let output = simulate(&format!("test {system} {load}"), out.path(), 0);
    assert!(stdout(&output).contains("clients do not connect to n2"), "{}", stdout(&output));
}

fn assert_replica_was_tested(out: &Path) {
    let results = results(&latest(out));
    assert!(count_of("read at a replica", &results) > 0);
    assert_eq!(results["checkers"]["replicas"]["counts"]["nodes"], 2);
}

#[test]
#[ignore = "needs a sandbox and MariaDB"]
fn mariadb_takes_a_password_and_has_a_replica() {
    let out = folder();
    let system = changed("mysql", out.path(), |text| {
        let user = "CREATE DATABASE test;\nGRANT ALL ON test.* TO app IDENTIFIED BY 'sécret';";
        text.replace("CREATE DATABASE test;", user)
            .replace("user = \"whitewater\"", "user = 'app'\npassword = 'sécret'")
    });
    let load = "--variant replica --features upsert,functional-index --nemesis none --time-limit 3s";
    let output = run(&format!("test {system} {load} {PATIENT}"), out.path());
    assert_exit(&output, 0);
    assert!(stdout(&output).contains("the feature functional-index was not tested"), "{}", stdout(&output));
    assert_replica_was_tested(out.path());
}

#[test]
#[ignore = "needs a sandbox and PostgreSQL"]
fn a_wrong_password_is_a_mistake_of_the_user() {
    for (password, code) in [("right", 0), ("wrong", 254)] {
        let out = folder();
        let system = changed("postgres", out.path(), |text| {
            text.replace("--auth=trust", "--auth=scram-sha-256 --pwfile=\"$DATA/password\"")
                .replace("all all all trust", "all all all scram-sha-256")
                .replace("[node.files]", "[node.files]\npassword = 'right'")
                .replace("[client]", &format!("[client]\npassword = '{password}'"))
        });
        let load = "--variant read-committed --features none --nemesis none --time-limit 3s";
        let output = run(&format!("test {system} {load} {PATIENT}"), out.path());
        assert_exit(&output, code);
        assert_eq!(stderr(&output).contains("clients cannot log in"), code != 0);
    }
}

const CASES: &str = "--features interleavings --nemesis none --rate 20 --concurrency 1";

/// Runs interleavings on a PostgreSQL whose updates of these tables run this code, until the first violation.
fn first_failed_case(variant: &str, tables: &str, body: &str, out: &Path) -> Value {
    let sql = format!(
        "CREATE SEQUENCE numbers; \
         CREATE FUNCTION harm() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN {body}; RETURN new; END $$; \
         CREATE FUNCTION attach() RETURNS event_trigger LANGUAGE plpgsql AS $$ DECLARE name text; BEGIN \
           FOR name IN SELECT object_identity FROM pg_event_trigger_ddl_commands() \
             WHERE object_type = 'table' AND object_identity ~ 'ww_{tables}$' LOOP \
           EXECUTE 'CREATE TRIGGER harm BEFORE UPDATE ON ' || name || ' FOR EACH ROW EXECUTE FUNCTION harm()'; END LOOP; END $$; \
         CREATE EVENT TRIGGER attach ON ddl_command_end WHEN TAG IN ('CREATE TABLE') EXECUTE FUNCTION attach()"
    );
    let setup = format!("[cluster]\nsetup = ['psql', '--host=n1', '--username=postgres', '--command', \"{sql}\"]");
    let system = changed("postgres", out, |text| format!("{text}{setup}"));
    let load = format!("--variant {variant} {CASES} --time-limit 5m --fail-fast");
    assert_exit(&run_once(&format!("test {system} {load} {PATIENT}"), out), 1);
    results(&latest(out))["checkers"]["integrity"]["violations"][0].clone()
}

#[test]
#[ignore = "needs a sandbox and PostgreSQL"]
fn each_kind_of_failed_interleaving_is_reduced_to_one_update() {
    for (variant, tables, body, property) in [
        ("read-committed", "[tu][0-9]*[13579]", "RETURN NULL", "Twins Agree"),
        ("serializable", "[tu][0-9]+", "new.b = nextval('numbers')", "Serial Order"),
        ("repeatable-read", "[tu][0-9]+", "RAISE internal_error", "No Internal Error"),
        ("read-committed", "[tu][0-9]+", "PERFORM pg_terminate_backend(pg_backend_pid())", "No Crash"),
    ] {
        let out = folder();
        let violation = first_failed_case(variant, tables, body, out.path());
        assert_eq!(violation["property"], property, "{violation:#}");
        let cases = fs::read_dir(RunDir::new(latest(out.path())).cases()).expect("cases");
        let files = cases.map(|entry| entry.expect("a file").path());
        let spec = files.filter(|file| file.extension().is_some_and(|it| it == "spec")).min().expect("a spec");
        let spec = fs::read_to_string(spec).expect("a spec");
        let updates = spec.lines().filter(|line| line.starts_with("step") && line.contains(" SET "));
        assert_eq!(updates.count(), 1, "{spec}");
    }
}

#[test]
#[ignore = "needs a sandbox and PostgreSQL"]
fn a_statement_that_computes_forever_hangs() {
    let violation = first_failed_case("read-committed", "[tu][0-9]+", "LOOP END LOOP", folder().path());
    assert_eq!(violation["property"], "No Hang");
}

#[test]
#[ignore = "needs the simulator and MariaDB"]
fn the_interleavings_of_mariadb_are_valid() {
    for variant in ["serializable", "read-committed"] {
        let out = folder();
        simulate(&format!("test --system mysql --variant {variant} {CASES} --time-limit 3s --seed 1"), out.path(), 0);
        assert!(count_of("feature `interleavings`", &results(&latest(out.path()))) > 10);
    }
}

#[test]
#[ignore = "needs the simulator and PostgreSQL"]
fn a_warning_is_a_violation_only_if_it_is_about_data() {
    for (code, exit) in [("XX001", 1), ("XX002", 0)] {
        let sql = format!(
            "CREATE FUNCTION tell() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN \
               RAISE WARNING 'a page' USING ERRCODE = '{code}'; RETURN new; END $$; \
             CREATE FUNCTION attach() RETURNS event_trigger LANGUAGE plpgsql AS $$ BEGIN \
               CREATE TRIGGER tell BEFORE UPDATE ON ww_lists FOR EACH ROW EXECUTE FUNCTION tell(); END $$; \
             CREATE EVENT TRIGGER attach ON ddl_command_end WHEN TAG IN ('CREATE TABLE') EXECUTE FUNCTION attach()"
        );
        let setup = format!("[cluster]\nsetup = ['psql', '--host=n1', '--username=postgres', '--command', \"{sql}\"]");
        let out = folder();
        let system = changed("postgres", out.path(), |text| format!("{text}{setup}"));
        let load = "--variant read-committed --features none --rate 50 --time-limit 1s --nemesis none --seed 1";
        let output = simulate(&format!("test {system} {load}"), out.path(), exit);
        assert!(stdout(&output).contains(code), "{}", stdout(&output));
    }
}

#[test]
#[ignore = "needs a sandbox and PostgreSQL"]
fn a_stored_case_passes_after_a_conflict_and_is_undecided_after_a_refusal() {
    let case = |sql: &str| {
        format!(
            "'''[[twins]]\ncreate = ['CREATE TABLE ww_t (k int)']\nclear = []\nfill = ['INSERT INTO ww_t VALUES (1)']\n\
             begin = ['BEGIN ISOLATION LEVEL SERIALIZABLE']\ndump = 'SELECT * FROM ww_t'\n\
             steps = [{{ session = 0, sql = '{sql}' }}, {{ session = 1, sql = '{sql}' }}, \
             {{ session = 0, sql = 'COMMIT' }}, {{ session = 1, sql = 'COMMIT' }}]\n'''"
        )
    };
    let [conflict, refused] = ["UPDATE ww_t SET k = k + 1", "SELEC 1"].map(case);
    for (cases, exit) in [(conflict.clone(), 0), (format!("{conflict}, {refused}"), 2)] {
        let out = folder();
        let file = out.path().join("cases.toml");
        fs::write(&file, format!("sql_cases = [{cases}]")).expect("a file");
        let load = "--variant serializable --features none --nemesis none --concurrency 1 --rate 20 --time-limit 1s";
        let words = format!("test --system postgres {load} --config {} {PATIENT}", file.display());
        assert_exit(&run_once(&words, out.path()), exit);
    }
}

#[test]
#[ignore = "needs a sandbox and PostgreSQL"]
fn write_skew_is_reproduced_as_a_spec() {
    let out = folder();
    let load = "--variant repeatable-read --consistency serializable --features pauses --nemesis none --concurrency 2";
    assert_exit(
        &run_once(&format!("test --system postgres {load} --rate 300 --time-limit 5s {PATIENT}"), out.path()),
        1,
    );
    let run = latest(out.path());
    let violations = results(&run)["checkers"]["transactions"]["violations"].to_string();
    let (_, file) = violations.split_once("got the same answers: see ").expect(&violations);
    let spec = fs::read_to_string(run.join(file.split_once(".\"").expect("a sentence").0)).expect("a spec");
    assert_eq!(spec.matches("{ COMMIT; }  # OK").count(), 2, "{spec}");
}
