use super::*;
use crate::testing::{Mistake, accepts_correct_and_rejects, run};
use whitewater_model::history::pair;

#[test]
fn correct_rows_are_right_and_others_are_not() {
    use Mistake::{Denies, Doubles, Loses, Restores, Splits, Stale};
    accepts_correct_and_rejects(&Rows, &[Stale, Loses, Doubles, Restores, Denies, Splits]);
}

#[test]
fn most_steps_append_or_read_and_a_quarter_of_the_transactions_only_read() {
    let operations = &pair(run(&Rows, Mistake::None, 1)).expect("a history")[..2_800];
    let steps = || operations.iter().flat_map(|it| it.output.as_array().into_iter().flatten());
    let count = |function: &str| steps().filter(|step| step[0] == function).count();
    assert!(4 * (count("append") + count("r")) > 3 * steps().count());
    assert!(count("select") > 100 && count("exists") > 20);
    assert!(steps().filter(|step| step[0] == "delete" && step[2] == true).count() >= 3);
    assert!((550..850).contains(&operations.iter().filter(|it| it.only_reads()).count()));
}

#[test]
fn a_row_is_deleted_only_after_its_last_append_and_a_whole_read() {
    let mut table = Table::default();
    let stage = |table: &mut Table| table.touch_target().map(|(_, stage)| stage);
    table.begin_append("k1");
    table.retire("k1");
    assert_eq!(stage(&mut table), None);
    table.end_append("k1", true);
    table.was_read("k1", 0);
    assert_eq!(stage(&mut table), Some(Stage::Unread));
    table.was_read("k1", 1);
    assert_eq!(stage(&mut table), Some(Stage::Deletable));
}
