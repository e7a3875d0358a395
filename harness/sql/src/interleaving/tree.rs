//! The choices by which a piece of SQL follows from the grammar. A reduction changes them, so each result is valid SQL.

use super::{
    grammar::{Alternative, Grammar, Names, TABLES, Trait, rule_of},
    plan::PLACEHOLDERS,
};
use crate::{selection::Rng, template::fill};
use rand::seq::IndexedRandom;

#[derive(Clone, Debug)]
pub struct Tree {
    rule: &'static [Alternative],
    choice: usize,
    /// One for each hole of the chosen alternative.
    children: Vec<Tree>,
}

/// The parts of a grammar that new cases may use.
pub struct Offer {
    pub grammar: &'static Grammar,
    /// The probes that the server has accepted.
    pub abilities: Names,
    /// The constructs and traits that are left out.
    pub omitted: Names,
}

impl Offer {
    pub fn has(&self, name: Option<&str>, needs: Option<&str>) -> bool {
        name.is_none_or(|name| !self.omitted.contains(name)) && needs.is_none_or(|it| self.abilities.contains(it))
    }
}

impl Tree {
    pub fn draw(offer: &Offer, rule: &str, rng: &mut Rng) -> Tree {
        let rule = &offer.grammar.rules[rule][..];
        let is_offered = |choice: &usize| offer.has(rule[*choice].name.as_deref(), rule[*choice].needs.as_deref());
        let choices = Vec::from_iter((0..rule.len()).filter(is_offered));
        let choice = choices.choose_weighted(rng, |choice| rule[*choice].weight.unwrap_or(1));
        let choice = *choice.expect("the first alternative of each rule has no name, and needs nothing");
        let children = rule[choice].holes.iter().map(|hole| Tree::draw(offer, rule_of(hole), rng)).collect();
        Tree { rule, choice, children }
    }

    /// Returns an alternative whose holes have the spare trees of their rules, or else the simplest ones.
    fn with_choice(grammar: &'static Grammar, rule: &'static [Alternative], choice: usize, spare: &[Tree]) -> Tree {
        let mut spare = spare.to_vec();
        let mut children = Vec::new();
        for hole in &rule[choice].holes {
            let needed = &grammar.rules[rule_of(hole)][..];
            children.push(match spare.iter().position(|tree| std::ptr::eq(tree.rule, needed)) {
                Some(position) => spare.remove(position),
                None => Tree::with_choice(grammar, needed, 0, &[]),
            });
        }
        Tree { rule, choice, children }
    }

    fn alternative(&self) -> &'static Alternative {
        &self.rule[self.choice]
    }

    pub fn alternatives(&self) -> Vec<&'static Alternative> {
        let mut all = vec![self.alternative()];
        all.extend(self.children.iter().flat_map(Tree::alternatives));
        all
    }

    /// Returns the trees in which one choice is an earlier one, the largest changes first. None has a new construct, because
    /// that could lead to another bug.
    pub fn simpler(&self, grammar: &'static Grammar) -> Vec<Tree> {
        let brings_no_construct = |choice: &usize| {
            let name = &self.rule[*choice].name;
            name.is_none() || *name == self.alternative().name
        };
        let earlier = (0..self.choice).filter(brings_no_construct);
        let mut all =
            Vec::from_iter(earlier.map(|choice| Tree::with_choice(grammar, self.rule, choice, &self.children)));
        for (position, child) in self.children.iter().enumerate() {
            for simpler in child.simpler(grammar) {
                let mut tree = self.clone();
                tree.children[position] = simpler;
                all.push(tree);
            }
        }
        all
    }

    /// Returns the text of each step.
    pub fn steps(&self, traits: &[&'static Trait]) -> Vec<String> {
        let tidy = |step: &str| Vec::from_iter(step.split_whitespace()).join(" ").replace(" )", ")");
        self.text(traits, &[]).split(';').map(tidy).collect()
    }

    fn text(&self, traits: &[&'static Trait], words: &[String]) -> String {
        let Alternative { sql, forms, .. } = self.alternative();
        let template = traits.iter().find_map(|it| forms.get(&it.name)).unwrap_or(sql);
        with_words(fill(template, &|hole| self.filling(hole, traits, words)), words)
    }

    /// Returns the text of a placeholder, or of a word that one passes on.
    fn filling(&self, hole: &str, traits: &[&'static Trait], words: &[String]) -> String {
        if let Some(table) = TABLES.iter().position(|name| *name == hole) {
            return PLACEHOLDERS[table].to_owned();
        }
        let Some(position) = self.alternative().holes.iter().position(|known| known == hole) else {
            assert!(!hole.contains(' '), "a form has the placeholder `{hole}`, which its alternative lacks");
            return with_words(hole.to_owned(), words);
        };
        let passed = Vec::from_iter(hole.split(' ').skip(1).map(|word| self.filling(word, traits, words)));
        self.children[position].text(traits, &passed)
    }
}

fn with_words(mut text: String, words: &[String]) -> String {
    for (placeholder, word) in ["$1", "$2"].into_iter().zip(words) {
        if text.contains(placeholder) {
            text = text.replace(placeholder, word);
        }
    }
    text
}
