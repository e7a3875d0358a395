//! The order in which several violations are reported.

use super::script::*;

#[test]
fn the_earliest_violation_is_told_first_whatever_it_is() {
    let mut s = Script::new(3);
    s.elect(&["n1", "n2"], 1);
    s.append("n1", 1, 10);
    s.truncate("n1", 1);
    s.elect(&["n2", "n3"], 2);
    s.elect(&["n1", "n3"], 2);
    let result = s.check();
    let told: Vec<&str> = result.violations.iter().map(|violation| violation.property.as_str()).collect();
    assert_eq!(told, ["Leader Append-Only", "One Vote per Term", "Election Safety"], "{result:#?}");
    assert_eq!(
        result.summary,
        "Leader Append-Only (1), One Vote per Term (1), Election Safety (1) broken: n1 removed entries from index 1 on while it \
         was leader of term 1"
    );
}
