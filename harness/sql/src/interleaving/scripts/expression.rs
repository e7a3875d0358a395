//! The expressions of `\set` and `\if`, with the operators of pgbench and its usual functions.

use super::lexer::is_in_name;
use std::{collections::BTreeMap, fmt};

/// Deeper nesting would overflow the stack.
const DEPTH_MAX: usize = 100;
/// The operators with two operands, from the weakest binding to the strongest. `NOT` comes after `AND`.
const LEVELS: [&[&str]; 5] =
    [&["or"], &["and"], &["=", "<>", "!=", "<=", ">=", "<", ">"], &["+", "-"], &["*", "/", "%"]];
const LEVEL_OF_NOT: usize = 2;
/// The functions, each with the least and the greatest number of its arguments.
const FUNCTIONS: [(&str, usize, usize); 10] = [
    ("abs", 1, 1),
    ("double", 1, 1),
    ("greatest", 1, 16),
    ("int", 1, 1),
    ("least", 1, 16),
    ("mod", 2, 2),
    ("random", 2, 2),
    ("random_exponential", 3, 3),
    ("random_gaussian", 3, 3),
    ("random_zipfian", 3, 3),
];

#[derive(Clone, Copy, Debug, PartialEq)]
pub enum Value {
    Null,
    Bool(bool),
    Int(i64),
    Double(f64),
}

#[derive(Clone, Debug, PartialEq)]
pub enum Expression {
    Value(Value),
    Variable(String),
    /// An operator or a function. The arguments of `case` are pairs of a condition and a result, and then the last result.
    Call(&'static str, Vec<Expression>),
}

/// The variables of a client, and the choices for its random numbers.
#[derive(Clone, Debug, Default)]
pub struct Scope {
    pub variables: BTreeMap<String, String>,
    /// Whether each two draws in a row are swapped.
    pub swaps_draws: bool,
    pub draws: u32,
}

impl Value {
    pub fn parse(text: &str) -> Option<Value> {
        match text.to_ascii_lowercase().as_str() {
            "null" => Some(Value::Null),
            "t" | "true" | "on" | "yes" => Some(Value::Bool(true)),
            "f" | "false" | "off" | "no" => Some(Value::Bool(false)),
            _ => text.parse().map(Value::Int).ok().or(text
                .parse()
                .ok()
                .filter(|it: &f64| it.is_finite())
                .map(Value::Double)),
        }
    }

    pub fn is_true(self) -> bool {
        !matches!(self, Value::Null | Value::Bool(false)) && self.number() != Ok(0.0)
    }

    fn number(self) -> Result<f64, String> {
        match self {
            Value::Int(number) => Ok(number as f64),
            Value::Double(number) => Ok(number),
            other => Err(format!("{other} is no number")),
        }
    }
}

impl fmt::Display for Value {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Value::Null => f.write_str("NULL"),
            Value::Bool(value) => value.fmt(f),
            Value::Int(number) => number.fmt(f),
            Value::Double(number) => number.fmt(f),
        }
    }
}

fn words(text: &str) -> Vec<&str> {
    let (mut words, mut rest) = (Vec::new(), text.trim_start());
    while let Some(first) = rest.chars().next() {
        let after_first = &rest[first.len_utf8()..];
        let length = if is_in_name(first) || ":.".contains(first) {
            rest.len() - after_first.trim_start_matches(|it| is_in_name(it) || it == '.').len()
        } else if LEVELS[LEVEL_OF_NOT].contains(&rest.get(..2).unwrap_or_default()) {
            2
        } else {
            first.len_utf8()
        };
        words.push(&rest[..length]);
        rest = rest[length..].trim_start();
    }
    words
}

struct Parser<'a> {
    /// The next one is the last.
    words: Vec<&'a str>,
    depth: usize,
}

impl Parser<'_> {
    fn take(&mut self, word: &str) -> bool {
        self.words.pop_if(|next| next.eq_ignore_ascii_case(word)).is_some()
    }

    fn expect(&mut self, word: &str) -> Result<(), String> {
        if self.take(word) { Ok(()) } else { Err(format!("`{word}` is missing")) }
    }

    fn nested(&mut self, parse: impl FnOnce(&mut Self) -> Result<Expression, String>) -> Result<Expression, String> {
        self.depth += 1;
        if self.depth > DEPTH_MAX {
            return Err(format!("an expression may have at most {DEPTH_MAX} operators and brackets"));
        }
        parse(self)
    }

    fn level(&mut self, level: usize) -> Result<Expression, String> {
        let Some(operators) = LEVELS.get(level) else { return self.operand() };
        if level == LEVEL_OF_NOT && self.take("not") {
            return Ok(Expression::Call("not", vec![self.nested(|it| it.level(level))?]));
        }
        let mut left = self.level(level + 1)?;
        while let Some(operator) = operators.iter().find(|operator| self.take(operator)) {
            left = Expression::Call(operator, vec![left, self.nested(|it| it.level(level + 1))?]);
        }
        if level == LEVEL_OF_NOT && self.take("is") {
            let is_negated = self.take("not");
            let test = Expression::Call("is", vec![left, self.nested(Parser::operand)?]);
            left = if is_negated { Expression::Call("not", vec![test]) } else { test };
        }
        Ok(left)
    }

    fn whole(&mut self) -> Result<Expression, String> {
        self.nested(|it| it.level(0))
    }

    fn operand(&mut self) -> Result<Expression, String> {
        let word = self.words.pop().ok_or("the expression ends too early")?;
        if let Some(name) = word.strip_prefix(':').filter(|name| !name.is_empty()) {
            return Ok(Expression::Variable(name.to_owned()));
        }
        if let Some(value) = Value::parse(word) {
            return Ok(Expression::Value(value));
        }
        match word.to_ascii_lowercase().as_str() {
            "(" => self.whole().and_then(|inner| self.expect(")").map(|()| inner)),
            "-" => Ok(Expression::Call("-", vec![Expression::Value(Value::Int(0)), self.nested(Parser::operand)?])),
            "case" => self.case(),
            name => self.function(name),
        }
    }

    fn case(&mut self) -> Result<Expression, String> {
        let mut parts = Vec::new();
        while self.take("when") {
            parts.push(self.whole()?);
            self.expect("then")?;
            parts.push(self.whole()?);
        }
        parts.push(if self.take("else") { self.whole()? } else { Expression::Value(Value::Null) });
        self.expect("end").map(|()| Expression::Call("case", parts))
    }

    fn function(&mut self, word: &str) -> Result<Expression, String> {
        let Some((name, least, most)) = FUNCTIONS.into_iter().find(|(name, ..)| *name == word) else {
            let known = FUNCTIONS.map(|(name, ..)| name).join(", ");
            return Err(format!("`{word}` is no number, variable or function; the functions are {known}"));
        };
        self.expect("(")?;
        let mut arguments = vec![self.whole()?];
        while self.take(",") {
            arguments.push(self.whole()?);
        }
        self.expect(")")?;
        if !(least..=most).contains(&arguments.len()) {
            return Err(format!("{name} cannot have {} arguments", arguments.len()));
        }
        Ok(Expression::Call(name, arguments))
    }
}

impl Expression {
    pub fn parse(text: &str) -> Result<Expression, String> {
        let mut parser = Parser { words: words(text).into_iter().rev().collect(), depth: 0 };
        let expression = parser.whole()?;
        parser.words.last().map_or(Ok(expression), |word| Err(format!("`{word}` does not belong to the expression")))
    }

    pub fn value(&self, scope: &mut Scope) -> Result<Value, String> {
        match self {
            Expression::Value(value) => Ok(*value),
            Expression::Variable(name) => {
                let text = scope.variables.get(name).ok_or_else(|| format!("the variable {name} is not set"))?;
                Value::parse(text)
                    .ok_or_else(|| format!("the variable {name} is `{text}`, which is no number or truth value"))
            }
            Expression::Call("case", parts) => {
                let (pairs, [last]) = parts.as_chunks::<2>() else { unreachable!("a case has a last result") };
                for [condition, result] in pairs {
                    if condition.value(scope)?.is_true() {
                        return result.value(scope);
                    }
                }
                last.value(scope)
            }
            Expression::Call(name @ ("and" | "or"), operands) => match operands[0].value(scope)? {
                Value::Null => Ok(Value::Null),
                first if first.is_true() == (*name == "or") => Ok(Value::Bool(first.is_true())),
                _ => operands[1].value(scope).map(|it| if it == Value::Null { it } else { Value::Bool(it.is_true()) }),
            },
            Expression::Call(name, arguments) => {
                let values = arguments.iter().map(|it| it.value(scope)).collect::<Result<Vec<_>, _>>()?;
                call(name, &values, scope)
            }
        }
    }
}

fn call(name: &str, values: &[Value], scope: &mut Scope) -> Result<Value, String> {
    use Value::{Bool, Double, Int, Null};
    match (name, values) {
        ("is", [one, other]) => Ok(Bool(one == other)),
        _ if values.contains(&Null) => Ok(Null),
        ("not", [value]) => Ok(Bool(!value.is_true())),
        ("abs", [Int(number)]) => Ok(Int(number.saturating_abs())),
        ("abs", [value]) => Ok(Double(value.number()?.abs())),
        ("double", [value]) => value.number().map(Double),
        ("int", [value]) => value.number().map(|number| Int(number.round() as i64)),
        ("least" | "greatest", [first, rest @ ..]) => rest.iter().try_fold(*first, |best, next| {
            Ok(if (next.number()? < best.number()?) == (name == "least") { *next } else { best })
        }),
        (_, [low, high, ..]) if name.starts_with("random") => scope.draw(low.number()? as i64, high.number()? as i64),
        (_, [one, other]) => operation(name, *one, *other),
        _ => unreachable!("the parser has counted the arguments of {name}"),
    }
}

fn operation(operator: &str, one: Value, other: Value) -> Result<Value, String> {
    let order = match (one, other) {
        (Value::Int(one), Value::Int(other)) => one.cmp(&other),
        (Value::Bool(one), Value::Bool(other)) => one.cmp(&other),
        _ => (one.number()? + 0.0).total_cmp(&(other.number()? + 0.0)),
    };
    let result = match (operator, one, other) {
        ("=", ..) => Some(Value::Bool(order.is_eq())),
        ("<>" | "!=", ..) => Some(Value::Bool(order.is_ne())),
        ("<", ..) => Some(Value::Bool(order.is_lt())),
        ("<=", ..) => Some(Value::Bool(order.is_le())),
        (">", ..) => Some(Value::Bool(order.is_gt())),
        (">=", ..) => Some(Value::Bool(order.is_ge())),
        ("+", Value::Int(one), Value::Int(other)) => one.checked_add(other).map(Value::Int),
        ("-", Value::Int(one), Value::Int(other)) => one.checked_sub(other).map(Value::Int),
        ("*", Value::Int(one), Value::Int(other)) => one.checked_mul(other).map(Value::Int),
        ("/", Value::Int(one), Value::Int(other)) => one.checked_div(other).map(Value::Int),
        ("%" | "mod", Value::Int(one), Value::Int(other)) => one.checked_rem(other).map(Value::Int),
        ("+", ..) => Some(Value::Double(one.number()? + other.number()?)),
        ("-", ..) => Some(Value::Double(one.number()? - other.number()?)),
        ("*", ..) => Some(Value::Double(one.number()? * other.number()?)),
        ("/", ..) => Some(one.number()? / other.number()?).filter(|it| it.is_finite()).map(Value::Double),
        _ => None,
    };
    result.ok_or_else(|| format!("{one} {operator} {other} has no result"))
}

impl Scope {
    /// Two clients conflict only if they draw the same numbers. So the first draw is the least value, and each later one is one
    /// more than the last.
    fn draw(&mut self, low: i64, high: i64) -> Result<Value, String> {
        let count = high.checked_sub(low).and_then(|span| span.checked_add(1)).filter(|count| *count > 0);
        let count = count.ok_or_else(|| format!("no number can be drawn from {low} to {high}"))?;
        self.draws += 1;
        Ok(Value::Int(low + i64::from((self.draws - 1) ^ u32::from(self.swaps_draws)) % count))
    }
}
