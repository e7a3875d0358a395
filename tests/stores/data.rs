//! Executes the operations of all workloads in memory.

use serde_json::{Value, json};
use std::{collections::BTreeMap, time::Duration};
use whitewater_engine::client::{DataType, OperationKind};
use whitewater_model::{history::Invocation, outcome::Completion};

/// How long a queue hides an item after its delivery.
const HIDDEN: Duration = Duration::from_secs(3);

pub struct Rules {
    pub kind: OperationKind,
    pub now: Duration,
    /// Whether the condition of a request is checked.
    pub refuses: bool,
    /// The greatest number of changes or messages in an answer.
    pub page: usize,
    pub repeats: u32,
    pub lease_grace: Duration,
    pub revives_leases: bool,
}

#[derive(Clone, Default)]
pub struct Data {
    objects: BTreeMap<String, Object>,
    changes: Vec<Value>,
    last_id: u64,
}

/// The state of a key. Each workload uses only some of the fields.
#[derive(Clone, Default)]
struct Object {
    value: Value,
    sum: i64,
    elements: Vec<Value>,
    queue: Vec<Item>,
    is_locked: bool,
    lease_end: Duration,
    /// The answer to each command of a session.
    answers: BTreeMap<String, i64>,
}

#[derive(Clone)]
struct Item {
    value: Value,
    hidden_until: Duration,
    removals: u32,
}

fn text(value: &Value) -> &str {
    value.as_str().expect("a text")
}

fn number(value: &Value) -> i64 {
    value.as_i64().expect("a number")
}

impl Data {
    pub fn execute(&mut self, Invocation { f, value }: &Invocation, rules: &Rules) -> Completion {
        let result = match (rules.kind.data(), f.as_str()) {
            (DataType::Echo, _) => value.clone(),
            (DataType::UniqueIds, _) | (DataType::SessionCounter, "open") => {
                self.last_id += 1;
                self.last_id.into()
            }
            (DataType::Bank(accounts), _) => self.bank(f, value, accounts, rules),
            (DataType::Log, _) => self.log(f, value, rules),
            (DataType::ListAppend | DataType::RwRegister | DataType::RegisterGroup, _) => {
                let step = |step: &Value| json!([step[0], step[1], self.step(step, rules)]);
                value.as_array().expect("steps").iter().map(step).collect()
            }
            (_, "watch") => {
                self.changes.iter().skip(number(&value["after"]) as usize).take(rules.page).cloned().collect()
            }
            _ if rules.kind == OperationKind::Watch => {
                self.changes.push(json!([self.changes.len() + 1, value[0], value[1]]));
                value.clone()
            }
            _ => {
                let object = self.object(text(&value[0]));
                if rules.refuses && !object.allows(f, &value[1], rules) {
                    return Completion::mismatch(value.clone(), object.value.clone());
                }
                json!([value[0], object.execute(f, &value[1], rules)])
            }
        };
        Completion::ok(result)
    }

    fn object(&mut self, key: &str) -> &mut Object {
        self.objects.entry(key.to_owned()).or_default()
    }

    fn step(&mut self, step: &Value, rules: &Rules) -> Value {
        if let Some(keys) = step[1]["keys"].as_array() {
            let rows = keys.iter().map(text).map(|key| (key, self.object(key).elements.clone()));
            return rows.filter(|(_, list)| list.len() as i64 >= number(&step[1]["length"])).collect();
        }
        let object = self.object(text(&step[1]));
        match text(&step[0]) {
            "exists" => json!(!object.elements.is_empty()),
            "delete" => json!(!std::mem::take(&mut object.elements).is_empty()),
            function => object.execute(function, &step[2], rules),
        }
    }

    fn bank(&mut self, function: &str, value: &Value, accounts: &[&str], rules: &Rules) -> Value {
        match function {
            "open" => {
                for (account, balance) in value.as_object().expect("balances") {
                    if !rules.refuses || !self.objects.contains_key(account) {
                        self.object(account).sum = number(balance);
                    }
                }
            }
            "transfer" => {
                self.object(text(&value["from"])).sum -= number(&value["amount"]);
                self.object(text(&value["to"])).sum += number(&value["amount"]);
            }
            _ => return accounts.iter().map(|name| (*name, self.objects.get(*name).map_or(0, |it| it.sum))).collect(),
        }
        value.clone()
    }

    fn log(&mut self, function: &str, value: &Value, rules: &Rules) -> Value {
        match function {
            "send" => {
                let messages = &mut self.object(text(&value[0])).elements;
                messages.push(json!([messages.len(), value[1]]));
                json!([value[0], messages.last()])
            }
            "poll" => {
                let poll = |(key, from): (&String, &Value)| {
                    let messages = self.object(key).elements.iter().skip(number(from) as usize);
                    (key.clone(), Value::from_iter(messages.take(rules.page).cloned()))
                };
                value.as_object().expect("offsets").iter().map(poll).collect()
            }
            "commit_offsets" => {
                for (key, offset) in value.as_object().expect("offsets") {
                    self.object(key).value = offset.clone();
                }
                value.clone()
            }
            _ => value
                .as_array()
                .expect("keys")
                .iter()
                .map(text)
                .map(|key| (key, self.object(key).value.clone()))
                .collect(),
        }
    }
}

impl Object {
    fn allows(&self, function: &str, argument: &Value, rules: &Rules) -> bool {
        match function {
            "cas" => self.value == argument[0],
            "acquire" => !self.is_locked,
            "release" => self.is_locked,
            "grant" => self.lease_end <= rules.now,
            "renew" => self.value == argument[0] && (rules.now < self.lease_end || rules.revives_leases),
            _ => true,
        }
    }

    fn execute(&mut self, function: &str, argument: &Value, rules: &Rules) -> Value {
        match function {
            "read" | "r" => return self.read(rules),
            "write" | "w" | "delete" => self.value = argument.clone(),
            "cas" => self.value = argument[1].clone(),
            "add" if matches!(rules.kind.data(), DataType::Sum { .. }) => self.sum += number(argument),
            "add" | "append" | "broadcast" => self.elements.push(argument.clone()),
            "remove" => self.elements.retain(|element| element != argument),
            "add-and-get" => {
                self.sum += number(argument);
                return json!([argument, self.sum]);
            }
            "increment"
                if rules.refuses
                    && let Some(sum) = self.answers.get(&argument.to_string()) =>
            {
                return json!(sum);
            }
            "increment" | "draw" => {
                self.sum += 1;
                self.answers.insert(argument.to_string(), self.sum);
                return self.sum.into();
            }
            "acquire" | "release" => self.is_locked = function == "acquire",
            "grant" | "renew" => {
                self.value = argument[0].clone();
                self.lease_end = rules.now + Duration::from_millis(number(&argument[1]) as u64) + rules.lease_grace;
            }
            "enqueue" | "submit" => {
                self.queue.push(Item { value: argument.clone(), hidden_until: rules.now, removals: 0 })
            }
            "take" => return self.take(rules),
            "ack" => self.remove_item(argument, rules),
            "dequeue" => {
                let element = self.take(rules);
                self.remove_item(&element, rules);
                return element;
            }
            _ => panic!("the store lacks `{function}`"),
        }
        argument.clone()
    }

    fn read(&self, rules: &Rules) -> Value {
        match rules.kind.data() {
            _ if rules.kind == OperationKind::Lease && self.lease_end <= rules.now => Value::Null,
            DataType::Register | DataType::RwRegister | DataType::RegisterGroup => self.value.clone(),
            DataType::Counter | DataType::SessionCounter | DataType::Sum { .. } => self.sum.into(),
            _ => json!(self.elements),
        }
    }

    fn take(&mut self, rules: &Rules) -> Value {
        let Some(item) = self.queue.iter_mut().find(|item| item.hidden_until <= rules.now) else { return Value::Null };
        item.hidden_until = rules.now + HIDDEN;
        item.value.clone()
    }

    fn remove_item(&mut self, value: &Value, rules: &Rules) {
        if let Some(item) = self.queue.iter_mut().find(|item| item.value == *value) {
            item.removals += 1;
        }
        self.queue.retain(|item| item.removals <= rules.repeats);
    }
}
