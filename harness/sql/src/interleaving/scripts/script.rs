//! Reads the files of an application: its schema, its invariant and its scripts.

use super::{
    expression::Expression,
    lexer::{Mistake, Token, is_in_name, tokens},
};
use crate::Dialect;
use std::collections::{BTreeMap, BTreeSet};

pub const SCHEMA: &str = "schema.sql";
pub const INVARIANT: &str = "invariant.sql";
/// The greatest number of orders of two scripts, if no statement waits. Two with eight statements each have 12,870.
const ORDERS_MAX: u64 = 20_000;
const NESTING_MAX: usize = 30;

pub struct Application {
    pub schema: Vec<Statement>,
    /// Queries that return the rows which must not exist.
    pub invariant: Vec<Statement>,
    pub scripts: Vec<Script>,
}

#[derive(Clone, Debug, PartialEq)]
pub struct Statement {
    pub line: usize,
    pub sql: String,
    pub role: Role,
}

#[derive(Clone, Debug, PartialEq)]
pub enum Role {
    Begin,
    Commit,
    Rollback,
    Plain,
    /// The columns of its row become variables with this prefix. `\gset` needs exactly one row, and `\aset` takes the last.
    Sets {
        prefix: String,
        needs_one_row: bool,
    },
}

#[derive(Debug, PartialEq)]
pub enum Instruction {
    Sql(Statement),
    Set {
        line: usize,
        name: String,
        value: Expression,
    },
    /// The first branch whose condition is true runs. `\else` has none.
    If(Vec<Branch>),
}

#[derive(Debug, PartialEq)]
pub struct Branch {
    pub line: usize,
    pub condition: Option<Expression>,
    pub body: Vec<Instruction>,
}

#[derive(Debug, PartialEq)]
pub struct Script {
    /// That of its file.
    pub name: String,
    pub body: Vec<Instruction>,
}

pub fn in_file(name: &str, (line, text): Mistake) -> String {
    format!("{name}, line {line}: {text}")
}

impl Application {
    /// Takes the text of each file by its name.
    pub fn parse(files: &BTreeMap<String, String>, dialect: Dialect) -> Result<Application, String> {
        let plain = |name| {
            statements(files.get(name).map_or("", String::as_str), dialect).map_err(|mistake| in_file(name, mistake))
        };
        let (schema, invariant) = (plain(SCHEMA)?, plain(INVARIANT)?);
        let mut scripts = Vec::new();
        for (name, text) in files.iter().filter(|(name, _)| ![SCHEMA, INVARIANT].contains(&name.as_str())) {
            scripts.push(Script::parse(name, text, dialect)?);
        }
        if schema.is_empty() || scripts.is_empty() {
            return Err(format!(
                "the folder needs {SCHEMA} with the tables and their rows, and a .sql file for each script"
            ));
        }
        Ok(Application { schema, invariant, scripts })
    }
}

fn statements(text: &str, dialect: Dialect) -> Result<Vec<Statement>, Mistake> {
    let mut statements = Vec::new();
    for (line, token) in tokens(text, dialect)? {
        match token {
            Token::Sql(sql) => statements.push(Statement { line, sql, role: Role::Plain }),
            // pg_dump writes these for psql.
            Token::Command { text, .. } if text.starts_with("restrict ") || text.starts_with("unrestrict ") => {}
            Token::Command { text, .. } => {
                return Err((line, format!("this file can have only SQL, and not `\\{text}`")));
            }
        }
    }
    Ok(statements)
}

fn role_of(sql: &str) -> Role {
    let lower = sql.to_ascii_lowercase();
    let words = Vec::from_iter(lower.split_whitespace());
    match words[..] {
        ["begin", ..] | ["start", "transaction", ..] => Role::Begin,
        ["commit" | "end", ..] => Role::Commit,
        ["rollback" | "abort", ..] if !words.contains(&"to") => Role::Rollback,
        _ => Role::Plain,
    }
}

/// The instructions so far, and the branches of each `\if` that has not ended.
#[derive(Default)]
struct Blocks {
    body: Vec<Instruction>,
    open: Vec<Vec<Branch>>,
}

impl Blocks {
    fn innermost(&mut self) -> &mut Vec<Instruction> {
        self.open.last_mut().and_then(|branches| branches.last_mut()).map_or(&mut self.body, |branch| &mut branch.body)
    }

    fn add_command(&mut self, line: usize, text: &str, ends_sql: bool) -> Result<(), String> {
        let (word, rest) = text.split_once(char::is_whitespace).map_or((text, ""), |(word, rest)| (word, rest.trim()));
        let branch = |condition| Branch { line, condition, body: Vec::new() };
        match word.to_ascii_lowercase().as_str() {
            word @ ("gset" | "aset") => match self.innermost().last_mut() {
                Some(Instruction::Sql(statement)) if ends_sql && rest.chars().all(is_in_name) => {
                    statement.role = Role::Sets { prefix: rest.to_owned(), needs_one_row: word == "gset" };
                }
                _ => return Err(format!("\\{word} has to follow a query in the place of its semicolon")),
            },
            "set" => {
                let (name, value) =
                    rest.split_once(char::is_whitespace).ok_or("\\set needs a name and an expression")?;
                self.innermost().push(Instruction::Set {
                    line,
                    name: name.to_owned(),
                    value: Expression::parse(value)?,
                });
            }
            "if" if self.open.len() == NESTING_MAX => return Err(format!("\\if can be nested {NESTING_MAX} times")),
            "if" => self.open.push(vec![branch(Some(Expression::parse(rest)?))]),
            word @ ("elif" | "else") => {
                let has_no_else = |branches: &&mut Vec<Branch>| branches.iter().all(|it| it.condition.is_some());
                let branches = self.open.last_mut().filter(has_no_else).ok_or(format!("\\{word} has no \\if"))?;
                branches.push(branch(if word == "elif" { Some(Expression::parse(rest)?) } else { None }));
            }
            "endif" => {
                let branches = self.open.pop().ok_or("\\endif has no \\if")?;
                self.innermost().push(Instruction::If(branches));
            }
            // Each pause between two statements is tried anyway.
            "sleep" => {}
            _ => {
                let known = "\\set, \\gset, \\aset, \\if, \\elif, \\else, \\endif and \\sleep";
                return Err(format!("`\\{word}` is not supported; the commands are {known}"));
            }
        }
        Ok(())
    }
}

impl Script {
    pub fn parse(name: &str, text: &str, dialect: Dialect) -> Result<Script, String> {
        let body = instructions(text, dialect).map_err(|mistake| in_file(name, mistake))?;
        let steps = most_steps(&body);
        if steps == 0 {
            return Err(format!("{name} has no statement"));
        }
        // Each script also runs beside itself, so the longest one has the most orders.
        let orders =
            (1..=steps).try_fold(1, |orders, step| Some(orders * (steps + step) / step).filter(|it| *it <= ORDERS_MAX));
        if orders.is_none() {
            return Err(format!(
                "{name} runs up to {steps} statements besides BEGIN, so two of it would have more than the limit of {ORDERS_MAX} \
                 interleavings; shorten it to eight, for example by leaving out those that touch no shared row"
            ));
        }
        Ok(Script { name: name.to_owned(), body })
    }

    /// Returns the lines in which its statements begin.
    pub fn lines(&self) -> BTreeSet<usize> {
        let (mut lines, mut blocks) = (BTreeSet::new(), vec![&self.body]);
        while let Some(block) = blocks.pop() {
            for instruction in block {
                match instruction {
                    Instruction::Sql(statement) => _ = lines.insert(statement.line),
                    Instruction::Set { .. } => {}
                    Instruction::If(branches) => blocks.extend(branches.iter().map(|branch| &branch.body)),
                }
            }
        }
        lines
    }
}

fn instructions(text: &str, dialect: Dialect) -> Result<Vec<Instruction>, Mistake> {
    let mut blocks = Blocks::default();
    for (line, token) in tokens(text, dialect)? {
        match token {
            Token::Sql(sql) => blocks.innermost().push(Instruction::Sql(Statement { line, role: role_of(&sql), sql })),
            Token::Command { text, ends_sql } => blocks.add_command(line, &text, ends_sql).map_err(|it| (line, it))?,
        }
    }
    match blocks.open.last() {
        Some(branches) => Err((branches[0].line, "this \\if has no \\endif".to_owned())),
        None => Ok(blocks.body),
    }
}

fn most_steps(body: &[Instruction]) -> u64 {
    let steps = |instruction: &Instruction| match instruction {
        Instruction::Sql(statement) => u64::from(statement.role != Role::Begin),
        Instruction::Set { .. } => 0,
        Instruction::If(branches) => branches.iter().map(|branch| most_steps(&branch.body)).max().unwrap_or(0),
    };
    body.iter().map(steps).sum()
}
