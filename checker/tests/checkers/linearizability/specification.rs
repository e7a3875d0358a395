//! A model of the caller's own, compared with a search through all orders.

use crate::scaled;
use rand::RngExt;
use std::time::Duration;
use whitewater_checker::{Budget, Call, Specification, Verdict, check, judge::is_judged, seed::rng};

#[derive(Clone, Copy, Debug)]
enum Input {
    Push(u8),
    Pop,
    Peek,
}

struct Stack {
    knows_reads: bool,
}

fn execute(stack: &mut Vec<u8>, input: Input) -> Option<u8> {
    match input {
        Input::Push(element) => {
            stack.push(element);
            None
        }
        Input::Pop => stack.pop(),
        Input::Peek => stack.last().copied(),
    }
}

impl Specification for Stack {
    type State = Vec<u8>;
    type Input = Input;
    type Output = Option<u8>;

    fn initial(&self) -> Vec<u8> {
        Vec::new()
    }

    fn step(&self, stack: &Vec<u8>, input: &Input, output: Option<&Option<u8>>) -> Option<Vec<u8>> {
        let mut stack = stack.clone();
        let answer = execute(&mut stack, *input);
        output.is_none_or(|output| *output == answer).then_some(stack)
    }

    fn is_read(&self, input: &Input) -> bool {
        self.knows_reads && matches!(input, Input::Peek)
    }
}

type History = Vec<Call<Input, Option<u8>>>;

fn ms(time: u64) -> Duration {
    Duration::from_millis(time)
}

/// Returns a correct history, in which some operations have no answer, and some of these no effect.
fn history(seed: u64, length: u64, unanswered: f64) -> History {
    let (mut random, mut stack) = (rng(seed, "stack"), Vec::new());
    let call = |place: u64| {
        let input = [Input::Push(random.random_range(1..4)), Input::Pop, Input::Peek][random.random_range(0..3)];
        let (start, end) = (ms(place + random.random_range(0..4)), ms(place + random.random_range(3..6)));
        if !random.random_bool(unanswered) {
            return Call::answered(place, start..end, input, execute(&mut stack, input));
        }
        if random.random_bool(0.5) {
            execute(&mut stack, input);
        }
        Call::unanswered(place, start, input)
    };
    (0..length).map(call).collect()
}

fn has_order(stack: &[u8], left: &History) -> bool {
    let can_begin = |place: usize| {
        let (mut rest, mut stack) = (left.clone(), stack.to_vec());
        let call = rest.remove(place);
        let answer = execute(&mut stack, call.input);
        !rest.iter().any(|other| other.answer.is_some_and(|(end, _)| end < call.start))
            && call.answer.is_none_or(|(_, output)| output == answer)
            && has_order(&stack, &rest)
    };
    left.iter().all(|call| call.answer.is_none()) || (0..left.len()).any(can_begin)
}

#[test]
fn verdicts_agree_with_a_search_through_all_orders() {
    let mut invalid = 0;
    for seed in 0..scaled(3000) {
        let mut calls = history(seed, 2 + seed % 7, 0.2);
        if let Some((_, output)) = &mut calls[seed as usize % 2].answer {
            *output = Some((seed % 4) as u8).filter(|element| *element > 0);
        }
        calls.rotate_left(1);
        let expected = if has_order(&[], &calls) { Verdict::Valid } else { Verdict::Invalid };
        for knows_reads in [false, true] {
            let result = check(&Stack { knows_reads }, &calls, Budget::default());
            assert_eq!(result.verdict, expected, "{calls:?}: {}", result.summary);
            assert!(result.violations.iter().all(|violation| !violation.explanation.is_empty()));
        }
        invalid += u32::from(expected == Verdict::Invalid);
    }
    assert!((scaled(500)..scaled(2500)).contains(&invalid), "{invalid} histories were invalid");
}

#[test]
fn an_invented_element_is_found_at_the_end_of_a_long_history() {
    let (stack, mut calls) = (Stack { knows_reads: true }, history(1, 300, 0.0));
    assert_eq!(check(&stack, &calls, Budget::default()).verdict, Verdict::Valid);
    calls.push(Call::answered(7, ms(400)..ms(401), Input::Peek, Some(9)));
    let result = check(&stack, &calls, Budget::default());
    assert_eq!(result.verdict, Verdict::Invalid, "{}", result.summary);
    assert!(
        result.summary.contains("process 7 got an impossible answer from the object at 0.401 s: Peek → Some(9)"),
        "{}",
        result.summary
    );
}

#[test]
fn histories_that_show_nothing_or_cannot_be_are_not_called_valid() {
    let judged = |call| check(&Stack { knows_reads: false }, &[call], Budget::default());
    assert!(!is_judged(&judged(Call::unanswered(1, ms(1), Input::Pop))));
    let backwards = judged(Call::answered(1, ms(2)..ms(1), Input::Pop, None));
    assert_eq!((backwards.verdict, &*backwards.summary), (Verdict::Unknown, "process 1's Pop ends before it begins"));
}
