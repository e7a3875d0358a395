//! Random input for the parsers.

use crate::Project;
use proptest::{collection::vec, prelude::*, sample::select};
use serde_json::{Value, json};

const EXPANSIONS: &[(&str, &str)] = &[
    ("$A-${A}", "1-1"),
    ("$$A $1 $é", "$A $1 $é"),
    ("${EMPTY-X}${EMPTY:-Y}", "Y"),
    ("${EMPTY+X}${EMPTY:+Y}${NO+Z}", "X"),
    ("${NO:-${NO-$A}}", "1"),
    ("${A:-${NO?}}${EMPTY?}", "1"),
    ("${NO:-{X}}", "{X}"),
];

const WORDS: &str = "services include extends volumes secrets networks depends_on environment env_file build healthcheck \
    test deploy scale links volumes_from extra_hosts x-whitewater node role ignore mounts source target type bind path a";

fn word() -> impl Strategy<Value = &'static str> {
    select(Vec::from_iter(WORDS.split(' ')))
}

fn value() -> impl Strategy<Value = Value> {
    let scalar = prop_oneof![Just(Value::Null), Just(json!(2)), word().prop_map(Value::from)];
    scalar.prop_recursive(3, 12, 3, |inner| {
        prop_oneof![
            vec(inner.clone(), 0..3).prop_map(Value::from),
            vec((word(), inner), 0..3).prop_map(Value::from_iter)
        ]
    })
}

fn with_command(command: Value) -> Project {
    Project::new(json!({"services": {"a": {"image": "i", "command": command}}}).to_string())
}

proptest! {
    #[test]
    fn references_keep_their_meaning_beside_each_other(parts in vec(select(EXPANSIONS), 0..6)) {
        let (text, expanded): (String, String) = parts.into_iter().unzip();
        let project = with_command(json!([text])).variable("A", "1").variable("EMPTY", "");
        prop_assert_eq!(&project.role("a")["command"], &json!([expanded]));
    }

    #[test]
    fn quoted_words_survive_an_env_file_and_a_command(words in vec("[né #;$'\"\\\\\n]{0,6}", 1..4)) {
        let quote = |text: &String| format!("{text:?}").replace('$', "\\$");
        let command = Vec::from_iter(words.iter().map(quote)).join(" ");
        let project = with_command(json!("$COMMAND")).file(".env", format!("COMMAND={}", quote(&command)));
        prop_assert_eq!(&project.role("a")["command"], &json!(words));
    }

    #[test]
    fn no_text_causes_a_panic(text in "[-aé1.${}:?=#&*!'\"\\\\ \n]{0,16}") {
        let _ = Project::new(&text).result();
        let _ = with_command(json!(text)).result();
        let _ = with_command(json!(["$A"])).file(".env", format!("A={text}")).result();
    }

    #[test]
    fn any_structure_is_refused_or_gives_toml(key in word(), value in value()) {
        let in_service = json!({"services": {"a": {"image": "i", key: value}}});
        let at_top = json!({"services": {"a": {"image": "i"}}, key: value});
        for document in [in_service, at_top, json!({"services": {"a": value}})] {
            if let Ok(translation) = Project::new(document.to_string()).result() {
                prop_assert!(translation.text.parse::<toml::Table>().is_ok());
            }
        }
    }
}
