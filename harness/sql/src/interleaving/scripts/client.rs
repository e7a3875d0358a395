//! Runs one script, as a client of pgbench does. An error ends the script, and rolls its transaction back.

use super::{
    expression::Scope,
    lexer::{Mistake, is_in_name},
    script::{Instruction, Role, Script, Statement},
};
use crate::{
    interleaving::{grammar::ErrorKind, judge::Answer, plan::ROLLBACK},
    wire::Reply,
};

pub struct Client<'a> {
    /// The instructions that are left in the script, and in each branch that has begun.
    blocks: Vec<&'a [Instruction]>,
    scope: Scope,
    /// The statement that it sends next, or whose answer it awaits. Its variables are filled in.
    pub next: Option<Statement>,
    /// The number of answers before the transaction that is open.
    transaction: Option<usize>,
    pub result: ClientResult,
}

#[derive(Clone, Debug, Default)]
pub struct ClientResult {
    /// The answers that count, each with its line. Those of a transaction that was rolled back promise nothing.
    pub answers: Vec<(usize, Reply)>,
    /// With the kind of the server's error, if it was one.
    pub failure: Option<(Mistake, Option<ErrorKind>)>,
    /// Those of all statements that it has sent.
    pub lines: Vec<usize>,
    pub transactions: u32,
    pub has_drawn: bool,
}

impl<'a> Client<'a> {
    pub fn new(script: &'a Script, number: usize, swaps_draws: bool) -> Client<'a> {
        let variables = [("client_id", number), ("scale", 1), ("random_seed", 0), ("default_seed", 0)];
        let variables = variables.into_iter().map(|(name, value)| (name.to_owned(), value.to_string())).collect();
        let scope = Scope { variables, swaps_draws, draws: 0 };
        let mut client = Client {
            blocks: vec![&script.body],
            scope,
            next: None,
            transaction: None,
            result: ClientResult::default(),
        };
        client.go_on(0);
        client
    }

    pub fn note(&mut self, answer: &Answer) {
        let Statement { line, role, .. } = self.next.take().expect("it awaits an answer");
        if self.result.failure.is_some() {
            return;
        }
        self.result.lines.push(line);
        match (answer, role) {
            (Answer::Done(_) | Answer::RolledBack, Role::Rollback) => self.undo(),
            (Answer::Done(_), Role::Begin) => {
                self.result.transactions += 1;
                self.transaction.get_or_insert(self.result.answers.len());
            }
            (Answer::Done(_), Role::Commit) => self.transaction = None,
            (Answer::Done(reply), role) => {
                self.result.transactions += u32::from(self.transaction.is_none());
                self.result.answers.push((line, reply.clone()));
                if let Err(error) = self.set_variables(reply, &role) {
                    return self.fail((line, error), None);
                }
            }
            (failed, _) => return self.fail((line, failed.to_string()), failed.error()),
        }
        self.go_on(line);
    }

    fn set_variables(&mut self, reply: &Reply, role: &Role) -> Result<(), String> {
        let Role::Sets { prefix, needs_one_row } = role else { return Ok(()) };
        if *needs_one_row && reply.rows().len() != 1 {
            return Err(format!("\\gset needs one row, and has got {}", reply.rows().len()));
        }
        for (column, value) in reply.columns.iter().zip(reply.rows().last().into_iter().flatten()) {
            self.scope.variables.insert(format!("{prefix}{column}"), value.clone());
        }
        Ok(())
    }

    fn undo(&mut self) {
        if let Some(count) = self.transaction.take() {
            self.result.answers.truncate(count);
        }
    }

    fn fail(&mut self, mistake: Mistake, kind: Option<ErrorKind>) {
        let rollback = Statement { line: mistake.0, sql: ROLLBACK.to_owned(), role: Role::Rollback };
        self.next = self.transaction.map(|_| rollback);
        self.undo();
        self.result.failure = Some((mistake, kind));
    }

    /// Goes on after the statement in this line.
    fn go_on(&mut self, line: usize) {
        match self.next_statement() {
            Ok(None) if self.transaction.is_some() => {
                self.fail((line, "the script ends after this line, in the middle of a transaction".to_owned()), None);
            }
            Ok(next) => self.next = next,
            Err(mistake) => self.fail(mistake, None),
        }
        self.result.has_drawn = self.scope.draws > 0;
    }

    fn next_statement(&mut self) -> Result<Option<Statement>, Mistake> {
        while let Some(block) = self.blocks.last_mut() {
            match block.split_off_first() {
                None => _ = self.blocks.pop(),
                Some(Instruction::Sql(statement)) => {
                    return Ok(Some(Statement { sql: self.filled(&statement.sql), ..statement.clone() }));
                }
                Some(Instruction::Set { line, name, value }) => {
                    let value = value.value(&mut self.scope).map_err(|error| (*line, error))?;
                    self.scope.variables.insert(name.clone(), value.to_string());
                }
                Some(Instruction::If(branches)) => {
                    for branch in branches {
                        let value = branch.condition.as_ref().map(|it| it.value(&mut self.scope)).transpose();
                        if value.map_err(|error| (branch.line, error))?.is_none_or(|it| it.is_true()) {
                            self.blocks.push(&branch.body);
                            break;
                        }
                    }
                }
            }
        }
        Ok(None)
    }

    /// As pgbench does, it replaces each known `:name` by its value, also within quotes, and leaves a cast such as `::int`.
    fn filled(&self, sql: &str) -> String {
        let (mut filled, mut rest) = (String::new(), sql);
        while let Some((before, after)) = rest.split_once(':') {
            filled += before;
            let name = &after[..after.len() - after.trim_start_matches(is_in_name).len()];
            let (text, length) = match self.scope.variables.get(name) {
                Some(value) => (value.as_str(), name.len()),
                None if after.starts_with(':') => ("::", 1),
                None => (":", 0),
            };
            filled += text;
            rest = &after[length..];
        }
        filled + rest
    }
}
