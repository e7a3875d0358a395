//! The user's own transactions, with `--transactions`.

use super::{assert_exit, folder, latest, results, run_once, stderr, stdout};
use std::{fs, path::Path, process::Output};

const TABLE: &str = "CREATE TABLE test (id int PRIMARY KEY, value int); INSERT INTO test VALUES (1, 10), (2, 20);";
const POSTGRES: &str = "postgres --variant read-committed";
const MYSQL: &str = "mysql --variant read-uncommitted";
const COMMITTED: Option<&str> = Some("READ COMMITTED");
const REPEATABLE: Option<&str> = Some("REPEATABLE READ");
const SERIALIZABLE: Option<&str> = Some("SERIALIZABLE");

/// In PostgreSQL and in MySQL.
type Levels = [Option<&'static str>; 2];

fn test(system: &str, files: &[(&str, &str)], out: &Path) -> Output {
    let scripts = out.join("scripts");
    fs::create_dir_all(&scripts).expect("a folder");
    files.iter().for_each(|(name, text)| fs::write(scripts.join(name), text).expect("a file"));
    let patience = "--operation-timeout 10s --recovery 2m --rate 20";
    run_once(&format!("test --system {system} --transactions {} {patience}", scripts.display()), out)
}

fn summaries(out: &Path) -> Vec<String> {
    let results = results(&latest(out));
    let violations = results["checkers"]["integrity"]["violations"].as_array().into_iter().flatten();
    violations.map(|it| it["summary"].as_str().expect("a summary").to_owned()).collect()
}

/// The anomalies of Martin Kleppmann's Hermitage, each with its two transactions. The levels are the first ones that prevent it
/// according to Hermitage's table, in PostgreSQL and in MySQL. `None` is the lowest level of that server.
const HERMITAGE: [(&str, [&str; 2], Levels); 12] = [
    ("G0", ["{set 1 11} {set 2 21} COMMIT;", "{set 1 12} {set 2 22} COMMIT;"], [None, None]),
    ("G1a", ["{set 1 101} ROLLBACK;", "{get 1} COMMIT;"], [None, COMMITTED]),
    ("G1b", ["{set 1 101} {set 1 11} COMMIT;", "{get 1} COMMIT;"], [None, COMMITTED]),
    (
        "G1c",
        ["{set 1 11} {get 2} {only 22} COMMIT; {end}", "{set 2 22} {get 1} {only 11} COMMIT; {end}"],
        [None, COMMITTED],
    ),
    ("OTV", ["{set 1 11} {set 2 19} COMMIT;", "{get 1} {only 11} {get 2} COMMIT; {end}"], [None, COMMITTED]),
    (
        "PMP",
        [
            "INSERT INTO test VALUES (3, 30); COMMIT;",
            "SELECT * FROM test WHERE value = 30; SELECT * FROM test WHERE value % 3 = 0; COMMIT;",
        ],
        [REPEATABLE, REPEATABLE],
    ),
    (
        "PMP with a write",
        [
            "UPDATE test SET value = value + 10; COMMIT;",
            "SELECT * FROM test WHERE value = 20; DELETE FROM test WHERE value = 20; COMMIT;",
        ],
        [REPEATABLE, SERIALIZABLE],
    ),
    ("P4", ["{get 1} {set 1 :value+1} COMMIT;", "{get 1} {set 1 :value+1} COMMIT;"], [REPEATABLE, SERIALIZABLE]),
    ("G-single", ["{set 1 12} {set 2 18} COMMIT;", "{get 1} {get 2} COMMIT;"], [REPEATABLE, REPEATABLE]),
    (
        "G-single with a write",
        ["{set 1 12} {set 2 18} COMMIT;", "{get 1} DELETE FROM test WHERE value = 20; COMMIT;"],
        [REPEATABLE, SERIALIZABLE],
    ),
    ("G2-item", ["{get 2} {set 1 11} COMMIT;", "{get 1} {set 2 21} COMMIT;"], [SERIALIZABLE, SERIALIZABLE]),
    (
        "G2",
        [
            "SELECT * FROM test WHERE value % 3 = 0; INSERT INTO test VALUES (3, 30); COMMIT;",
            "SELECT * FROM test WHERE value % 3 = 0; INSERT INTO test VALUES (4, 42); COMMIT;",
        ],
        [SERIALIZABLE, SERIALIZABLE],
    ),
];

/// Replaces the words in braces. A transaction with `only` commits only if it has read that value.
fn expanded(short: &str) -> String {
    let part = |part: &str| match Vec::from_iter(part.split(' '))[..] {
        ["set", id, value] => format!("UPDATE test SET value = {value} WHERE id = {id};\n"),
        ["get", id] => format!("SELECT value FROM test WHERE id = {id} \\gset\n"),
        ["only", value] => format!("\\if :value = {value}\n"),
        ["end"] => "\\else\nROLLBACK;\n\\endif\n".to_owned(),
        _ => part.replace(';', ";\n"),
    };
    short.split(['{', '}']).map(part).collect()
}

fn assert_agrees_with_hermitage(system: &str, column: usize) {
    for (name, transactions, levels) in HERMITAGE {
        let [a, b] = transactions.map(expanded);
        let (out, script) = (folder(), format!("BEGIN;\n\\if :client_id = 0\n{a}\\else\n{b}\\endif\n"));
        let output = test(system, &[("schema.sql", TABLE), ("pair.sql", &script)], out.path());
        assert_exit(&output, i32::from(levels[column].is_some()));
        let found = summaries(out.path());
        let level = found.first().map(|summary| summary.rsplit("it disappears at ").next().expect("a level"));
        assert_eq!(level, levels[column], "{name}");
    }
}

#[test]
#[ignore = "needs a sandbox and PostgreSQL"]
fn the_anomalies_of_postgres_are_those_of_hermitage() {
    assert_agrees_with_hermitage(POSTGRES, 0);
}

#[test]
#[ignore = "needs a sandbox and MariaDB"]
fn the_anomalies_of_mariadb_are_those_of_hermitage() {
    assert_agrees_with_hermitage(MYSQL, 1);
}

#[test]
#[ignore = "needs a sandbox, PostgreSQL and MariaDB"]
fn sequences_and_clocks_cause_no_alarm() {
    for (system, last) in [(POSTGRES, "lastval()"), ("mysql --variant read-committed", "LAST_INSERT_ID()")] {
        let schema = "CREATE TABLE a (id serial, at timestamp(0)); CREATE TABLE b (parent bigint, n int);";
        let script = format!(
            "BEGIN; INSERT INTO a (at) VALUES (now()); INSERT INTO a (at) VALUES (now());\n\
             SELECT {last} AS id \\gset\nINSERT INTO b VALUES (:id, :client_id); COMMIT;"
        );
        let out = folder();
        let output = test(system, &[("schema.sql", schema), ("add.sql", &script)], out.path());
        assert_exit(&output, 0);
        assert!(stdout(&output).contains("not compared"), "{}", stdout(&output));
    }
}

#[test]
#[ignore = "needs a sandbox and PostgreSQL"]
fn a_choice_by_chance_is_no_race() {
    let out = folder();
    let script = "BEGIN; SELECT 1 + floor(random() * 2) AS id \\gset\n\
        UPDATE test SET value = value + 1 WHERE id = :id;\n\\if :id > 2\nSELECT 1;\n\\endif\nCOMMIT;";
    let output = test(POSTGRES, &[("schema.sql", TABLE), ("shard.sql", script)], out.path());
    assert_exit(&output, 0);
    let words = Vec::from_iter(stdout(&output).split_whitespace().map(str::to_owned)).join(" ");
    assert!(words.contains("shard.sql never reached line 4;") && words.contains("no invariant.sql"), "{words}");
}

#[test]
#[ignore = "needs a sandbox and PostgreSQL"]
fn a_lost_time_and_a_refused_answer_are_violations() {
    let schema = "CREATE TABLE t (id int, shipped timestamptz); INSERT INTO t VALUES (1, NULL);";
    let save = "BEGIN; SELECT quote_nullable(shipped) AS old FROM t \\gset\nUPDATE t SET shipped = :old; COMMIT;";
    let ship = "UPDATE t SET shipped = now();";
    let create = "SELECT count(*) AS n FROM t WHERE id = 2 \\gset\n\\if :n = 0\nINSERT INTO t VALUES (2);\n\\endif\n\
        SELECT id FROM t WHERE id = 2 \\gset";
    for scripts in [&[("save.sql", save), ("ship.sql", ship)][..], &[("create.sql", create)]] {
        assert_exit(&test(POSTGRES, &[&[("schema.sql", schema)], scripts].concat(), folder().path()), 1);
    }
}

#[test]
#[ignore = "needs a sandbox and PostgreSQL"]
fn a_broken_invariant_goes_first_and_a_missing_transaction_is_named() {
    let take = "SELECT sum(value) AS total FROM test \\gset\n\\if :total >= 20\n\
        UPDATE test SET value = value - 20 WHERE id = 1 + :client_id;\n\\endif\n";
    let invariant = ("invariant.sql", "SELECT sum(value) FROM test HAVING sum(value) < 0");
    for (script, said) in
        [(format!("BEGIN;\n{take}COMMIT;"), "it disappears at SERIALIZABLE"), (take.to_owned(), "no isolation level")]
    {
        let out = folder();
        assert_exit(&test(POSTGRES, &[("schema.sql", TABLE), invariant, ("take.sql", &script)], out.path()), 1);
        let found = summaries(out.path());
        assert!(
            matches!(&found[..], [only] if only.contains("break the invariant") && only.contains(said)),
            "{found:?}"
        );
    }
}

#[test]
#[ignore = "needs a sandbox and PostgreSQL"]
fn a_mistake_names_its_file_and_line() {
    for (schema, script, said) in [
        (TABLE, "BEGIN;\nSELEC 1;\nCOMMIT;", "a.sql, line 2"),
        (TABLE, "BEGIN;\nSELECT 1;", "in the middle of a transaction"),
        (&format!("{TABLE}\n\nINSERT INTO other VALUES (1);"), "SELECT 1", "schema.sql, line 3"),
    ] {
        let output = test(POSTGRES, &[("schema.sql", schema), ("a.sql", script)], folder().path());
        assert_exit(&output, 254);
        let words = Vec::from_iter(stderr(&output).split_whitespace().map(str::to_owned)).join(" ");
        assert!(words.contains(said), "{words}");
    }
}
