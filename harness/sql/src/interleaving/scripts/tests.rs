use super::{
    client::Client,
    compare::{Mask, Place, Run},
    expression::{Expression, Scope},
    lexer::{Token, tokens},
    orders::{ChosenOrder, Orders},
    script::Script,
};
use crate::{
    Dialect,
    interleaving::{
        judge::{Answer, Sent},
        sessions::Order,
    },
    wire::Reply,
};
use proptest::{prelude::*, test_runner::RngSeed};
use std::collections::BTreeSet;

fn script(text: &str) -> Result<Script, String> {
    Script::parse("a.sql", text, Dialect::Postgres)
}

fn reply(columns: &[&str], rows: &[&[&str]]) -> Reply {
    let strings = |words: &[&str]| Vec::from_iter(words.iter().map(ToString::to_string));
    Reply { rows: Some(rows.iter().map(|row| strings(row)).collect()), count: None, columns: strings(columns) }
}

/// Returns the statements of a script whose queries all return this value as `n`.
fn statements(text: &str, value: &str) -> Vec<String> {
    let script = script(text).unwrap();
    let (mut client, mut all) = (Client::new(&script, 1, false), Vec::new());
    while let Some(statement) = client.next.clone() {
        all.push(statement.sql);
        client.note(&Answer::Done(reply(&["n"], &[&[value]])));
    }
    all
}

#[test]
fn a_script_follows_its_answers() {
    let text = "\\set id random(7, 9) + \\\n :client_id -- a comment\r\nBEGIN;\nSELECT n::int FROM t WHERE id = :id \\gset p_\n\
        \\if :p_n > 1\n UPDATE t SET s = ':p_n;:x' /* ; */;\n\\elif :p_n IS NULL\n SELECT $a$;$a$;\n\\else\n DELETE FROM t\n\\endif\nEND";
    for (value, last) in [("2", "UPDATE t SET s = '2;:x'"), ("NULL", "SELECT $a$;$a$"), ("0", "DELETE FROM t")] {
        assert_eq!(statements(text, value), ["BEGIN", "SELECT n::int FROM t WHERE id = 8", last, "END"]);
    }
    assert_eq!(statements(text, "text").last().unwrap(), "ROLLBACK");
}

#[test]
fn a_mistake_names_its_line_or_the_limit() {
    for (text, said) in [
        ("SELECT 1;\n\nSELECT 'a;\n", "line 3: this quote has no end"),
        ("SELECT 1;\n\\gset", "line 2: \\gset has to follow"),
        ("SELECT 1;\n\\if 1\n\\else\n\\elif 2\n\\endif", "line 4: \\elif has no"),
        ("\n\\if 1\nSELECT 1;", "line 2: this \\if has no"),
        ("/*\n*/\\set a 1 +", "line 2: the expression ends too early"),
        ("\nCOPY t FROM stdin;\nO'Brien\n", "line 2: COPY FROM stdin"),
        ("\\shell ls", "line 1: `\\shell` is not supported"),
        (&format!("\\set a {}1", "(".repeat(9999)), "at most 100"),
        (&"SELECT 1;".repeat(9), "limit of 20000"),
    ] {
        let error = script(text).unwrap_err();
        assert!(error.contains(said), "{error}");
    }
    assert!(script(&format!("BEGIN; {}", "SELECT 1;".repeat(8))).is_ok());
}

#[test]
fn expressions_have_the_values_that_pgbench_gives_them() {
    for (text, value) in [
        ("1 + 2 * -3 % 4", "-1"),
        ("7 / 2 + 7 / 2.0", "6.5"),
        ("NOT 1 = 2 AND (null IS NULL OR 1 / 0)", "true"),
        ("CASE WHEN 0 THEN 1 WHEN 2 >= 2 THEN least(5, 3, 4) END", "3"),
        ("greatest(abs(-2), int(1.6)) <> 2", "false"),
        ("NULL + 1", "NULL"),
        ("random(1, 9) * 10 + random(1, 9)", "12"),
    ] {
        assert_eq!(Expression::parse(text).unwrap().value(&mut Scope::default()).unwrap().to_string(), value, "{text}");
    }
}

#[test]
fn each_order_of_two_scripts_runs_once() {
    let script = script("BEGIN; SELECT 1; SELECT 2; COMMIT").unwrap();
    let (mut orders, mut seen) = (Orders::new(), Vec::new());
    while let Some(choices) = orders.next() {
        let mut order = ChosenOrder::new([0, 1].map(|it| Some(Client::new(&script, it, false))), &choices);
        let mut sessions = Vec::new();
        while order.has_next([true; 3]) {
            let (_, step) = order.next([true; 3]);
            sessions.push(step.session);
            order.note(&mut Sent {
                step,
                answer: Answer::Done(Reply::default()),
                has_waited: false,
                answered_after: 0,
            });
        }
        orders.note(&choices, &order.made);
        seen.push(sessions);
    }
    // Three steps of each session can be mixed in 20 ways.
    assert_eq!((seen.len(), BTreeSet::from_iter(&seen).len()), (20, 20));
}

#[test]
fn only_a_column_that_differs_between_serial_runs_is_not_compared() {
    let run = |rows: &[&[&str]]| Run { tables: [("t".to_owned(), reply(&["id", "n"], rows))].into(), ..Run::default() };
    let (serial, mut mask) = (run(&[&["1", "5"], &["2", "6"]]), Mask::default());
    let swapped = run(&[&["1", "6"], &["2", "5"]]);
    assert_eq!(mask.differences(&swapped, &serial), [Place::Table("t".to_owned())]);
    mask.learn(&serial, &run(&[&["1002", "6"], &["1001", "5"]]));
    assert_eq!(mask.differences(&swapped, &serial), []);
    assert_ne!(mask.differences(&run(&[&["1", "5"], &["2", "5"]]), &serial), []);
}

proptest! {
    #![proptest_config(ProptestConfig { rng_seed: RngSeed::Fixed(1), ..ProptestConfig::default() })]
    #[test]
    fn a_semicolon_in_quotes_or_comments_ends_no_statement(inner in "[a-zé; \"$-]{0,9}", end in "\n|\r\n") {
        let sql = format!("SELECT '{inner}', $q${}$q$", inner.replace('$', ""));
        let found = tokens(&format!("-- {inner}{end}{sql} /* {inner} */;{end}END"), Dialect::Postgres).unwrap();
        prop_assert_eq!(found, [(2, Token::Sql(sql)), (3, Token::Sql("END".to_owned()))]);
    }

    #[test]
    fn any_text_is_a_script_or_a_mistake(text in r"(\\(set a|if|elif|else|endif|gset)|[ \n;'$:(),*/é<=.-]|:a|1|random|case|when|not|is){0,24}") {
        match script(&format!("{text}\nSELECT 1")) {
            Ok(script) => {
                let client = Client::new(&script, 0, true);
                prop_assert!(client.next.is_none() || client.result.failure.is_none());
            }
            Err(error) => prop_assert!(error.starts_with("a.sql")),
        }
    }
}
