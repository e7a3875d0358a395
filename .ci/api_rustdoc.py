"""Turns rustdoc's JSON of a workspace into promises: lines that look like Rust, each for the path of an item."""

import json
import re
import sys
from collections import defaultdict
from collections.abc import Iterable, Iterator
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from api_listing import Promise

# These crates promise only what another crate exports from them.
INNER_CRATE = re.compile(r"(containers|harness|plan)/[^/]+/src/lib\.rs")
# Programs for a stable Rust cannot name these.
UNSTABLE_TRAITS = {"Freeze", "StructuralPartialEq", "TrivialClone", "UnsafeUnpin"}
AUTO_TRAITS = ["RefUnwindSafe", "Send", "Sync", "Unpin", "UnwindSafe"]
# Several modules of the standard library have these names.
AMBIGUOUS = {"Entry", "Error", "IntoIter", "Iter", "Ordering", "Result", "SocketAddr", "Weak", "Write"}
NAMESPACES = {"function": "value", "constant": "value", "static": "value", "macro": "macro"}


@dataclass(eq=False)
class Item:
    crate: Crate
    data: dict[str, Any]

    @property
    def name(self) -> str:
        return str(self.data["name"])

    @property
    def kind(self) -> str:
        return str(next(iter(self.data["inner"])))

    @property
    def inner(self) -> Any:
        return self.data["inner"][self.kind]

    @property
    def is_visible(self) -> bool:
        # Variants, their fields and the items of traits have the visibility `default`.
        return self.data["visibility"] in ("public", "default")

    @property
    def is_hidden(self) -> bool:
        return {"other": "#[doc(hidden)]"} in self.data["attrs"]

    @property
    def is_exhaustive(self) -> bool:
        return "non_exhaustive" not in self.data["attrs"]

    def children(self, ids: list[int]) -> list[Item]:
        return [self.crate.items[child] for child in ids]


class Crate:
    def __init__(self, file: Path) -> None:
        data = json.loads(file.read_bytes())
        self.items = {int(key): Item(self, item) for key, item in data["index"].items() if not is_blanket_copy(item)}
        # The kind of each item that the crate names, followed by the path of its definition.
        self.places = {int(key): (place["kind"], *place["path"]) for key, place in data["paths"].items()}
        self.root = self.items[data["root"]]


def is_blanket_copy(item: dict[str, Any]) -> bool:
    """rustdoc repeats each `impl<T> Trait for T` for each type."""
    return bool(item["inner"].get("impl", {}).get("blanket_impl"))


def ids_in(value: Any) -> Iterator[int]:
    if isinstance(value, dict):
        if "id" in value:
            yield value["id"]
        yield from ids_in(list(value.values()))
    elif isinstance(value, list):
        for element in value:
            yield from ids_in(element)


@dataclass
class Export:
    path: str
    item: Item
    is_hidden: bool


class Workspace:
    def __init__(self, folder: Path) -> None:
        self.crates = {file.stem: Crate(file) for file in sorted(folder.glob("*.json"))}
        if not self.crates:
            sys.exit(f"{folder} has no JSON of rustdoc")
        items = [item for crate in self.crates.values() for item in crate.items.values() if item.data["crate_id"] == 0]
        self.definitions = {item.crate.places.get(item.data["id"]): item for item in items}

        self.exports: list[Export] = []
        for name, crate in self.crates.items():
            if not INNER_CRATE.fullmatch(crate.root.data["span"]["filename"]):
                self.exports += self.walk(Export(name, crate.root, crate.root.is_hidden), [])
        self.exports.sort(key=lambda export: (export.is_hidden, len(export.path), export.path))
        self.documented = {export.item for export in self.exports if not export.is_hidden}
        # Signatures name each item by the first of its paths.
        self.names = {export.item: export.path for export in reversed(self.exports)}

        self.impls: dict[Item, list[Item]] = defaultdict(list)
        # Each `impl<T: Bound> Trait`, by its bound.
        self.blanket_impls: dict[Item, list[Item]] = defaultdict(list)
        for item in items:
            if item.kind == "impl" and (named := self.named_by(item)):
                self.impls[named[0]].append(item)
                if named[0].kind == "trait" and item.inner["trait"] and (bound := self.only_bound(item)):
                    self.blanket_impls[bound].append(item)

    def only_bound(self, impl: Item) -> Item | None:
        match impl.inner["generics"]:
            case {"params": [{"kind": {"type": {"bounds": bounds}}}], "where_predicates": []}:
                required = [bound for bound in bounds if bound.get("trait_bound", {}).get("modifier") != "maybe"]
                if len(required) == 1 and "trait_bound" in required[0]:
                    return self.find(impl.crate, required[0]["trait_bound"]["trait"]["id"])
        return None

    def find(self, crate: Crate, key: int) -> Item | None:
        """Returns the item with this id, unless it belongs to a dependency."""
        if key in crate.items and crate.items[key].data["crate_id"] == 0:
            return crate.items[key]
        place = crate.places[key]
        return self.definitions[place] if place[1] in self.crates else None

    def named_by(self, impl: Item) -> list[Item]:
        keys = list(ids_in([impl.inner["for"], impl.inner["trait"]]))
        # A type in the body of a function has no place, and no program can name it.
        if any(key not in impl.crate.places and key not in impl.crate.items for key in keys):
            return []
        return [item for key in keys if (item := self.find(impl.crate, key))]

    def walk(self, export: Export, parents: list[Item]) -> Iterator[Export]:
        yield export
        if export.item.kind == "module" and export.item not in parents:
            for (name, _), (item, is_hidden) in self.members(export.item, []).items():
                member = Export(f"{export.path}::{name}", item, export.is_hidden or is_hidden)
                yield from self.walk(member, [*parents, export.item])

    def members(self, module: Item, importers: list[Item]) -> dict[tuple[str, str], tuple[Item, bool]]:
        """Returns the public items of a module by their name and namespace, and whether they are hidden there."""
        named = {}
        from_globs: dict[tuple[str, str], tuple[Item, bool]] = {}
        for item in module.children(module.inner["items"]):
            name, target = item.name, item
            if item.kind == "use":
                name = item.inner["name"]
                if item.is_visible:
                    target = self.find(item.crate, item.inner["id"]) or item
            if item.kind != "use" or not item.inner["is_glob"]:
                named[name, NAMESPACES.get(target.kind, "type")] = target, item.is_hidden or target.is_hidden
            elif target.kind == "module":
                if target in importers:
                    continue
                for key, (member, is_hidden) in self.members(target, [*importers, module]).items():
                    if key not in from_globs or from_globs[key][1]:
                        from_globs[key] = member, is_hidden or item.is_hidden
            elif item.is_visible:
                sys.exit(f"`pub use {item.inner['source']}::*` cannot be compared; name the items")
        return {key: member for key, member in (from_globs | named).items() if member[0].is_visible}

    def promises(self, *, with_hidden: bool) -> set[Promise]:
        exports = [export for export in self.exports if with_hidden or not export.is_hidden]
        items = {export.item for export in exports}
        lines = {item: list(Lines(self, item, with_hidden).of_item(item, "")) for item in items}
        return {Promise(export.path, line) for export in exports for line in lines[export.item]}

    def type_names(self) -> dict[str, str]:
        """Returns the name that signatures use for each public path of a type or trait."""
        return {export.path: self.names[export.item] for export in self.exports if export.item.kind not in NAMESPACES}


def enclosed(before: str, parts: Iterable[str], after: str = "", separator: str = ", ") -> str:
    text = separator.join(parts)
    return f"{before}{text}{after}" if text else ""


def keyword(word: str, is_present: bool) -> str:
    return f"{word} " if is_present else ""


@dataclass
class Syntax:
    """Writes types as Rust does. `owner` is written as `Self`, and a type without a public path as `_::Name`."""

    workspace: Workspace
    crate: Crate
    owner: Item

    def path(self, path: Any) -> str:
        arguments = self.arguments(path.get("args"))
        if item := self.workspace.find(self.crate, path["id"]):
            if item.kind == "type_alias" and not item.inner["generics"]["params"]:
                return Syntax(self.workspace, item.crate, self.owner).type(item.inner["type"])
            if item is self.owner and item.kind != "trait":
                return f"Self{arguments}"
            return self.workspace.names.get(item, f"_::{item.name}") + arguments
        _, *parts = self.crate.places[path["id"]]
        # The standard library and serde define items in private modules, which change with their versions.
        if parts[0] in ("alloc", "core", "std", "serde", "serde_core"):
            is_ambiguous = parts[-1] in AMBIGUOUS and parts[1] != "result"
            parts = [parts[1], parts[-1]] if is_ambiguous else parts[-1:]
        return "::".join(parts) + arguments

    def arguments(self, arguments: Any) -> str:
        if not arguments:
            return ""
        if call := arguments.get("parenthesized"):
            return self.call(map(self.type, call["inputs"]), call["output"])
        parts = [self.type(argument) for argument in arguments["angle_bracketed"]["args"]]
        for constraint in arguments["angle_bracketed"]["constraints"]:
            if term := constraint["binding"].get("equality"):
                parts.append(f"{constraint['name']} = {self.type(term)}")
            else:
                parts.append(constraint["name"] + self.bounds(constraint["binding"]["constraint"]))
        return enclosed("<", (part for part in parts if part != "'_"), ">")

    def call(self, inputs: Iterable[str], output: Any) -> str:
        return f"({', '.join(inputs)})" + (f" -> {self.type(output)}" if output else "")

    def type(self, value: Any) -> str:
        """Also writes a generic argument or a bound."""
        [(kind, inner)] = value.items()
        match kind:
            case "generic" | "lifetime" | "outlives" | "param" | "primitive":
                return str(inner)
            case "type":
                return self.type(inner)
            case "const":
                return str(inner["expr"])
            case "resolved_path":
                return self.path(inner)
            case "tuple":
                return f"({', '.join(map(self.type, inner))}{',' if len(inner) == 1 else ''})"
            case "slice":
                return f"[{self.type(inner)}]"
            case "array":
                return f"[{self.type(inner['type'])}; {inner['len']}]"
            case "borrowed_ref":
                lifetime = keyword(inner["lifetime"], inner["lifetime"] is not None)
                return f"&{lifetime}{keyword('mut', inner['is_mutable'])}{self.type(inner['type'])}"
            case "raw_pointer":
                return f"*{'mut' if inner['is_mutable'] else 'const'} {self.type(inner['type'])}"
            case "impl_trait":
                return self.bounds(inner, "impl ")
            case "dyn_trait":
                lifetimes = [inner["lifetime"]] if inner["lifetime"] else []
                return "dyn " + " + ".join([*map(self.trait, inner["traits"]), *lifetimes])
            case "trait_bound":
                return ("?" if inner["modifier"] == "maybe" else "") + self.trait(inner)
            case "use":
                return f"use<{', '.join(map(self.type, inner))}>"
            case "function_pointer":
                return f"{self.binder(inner)}{self.qualifiers(inner)}fn{self.signature(inner)}"
            case "qualified_path":
                return f"<{self.type(inner['self_type'])}>::{inner['name']}{self.arguments(inner['args'])}"
        sys.exit(f"a type of the kind {kind} cannot be compared; add it to {__file__}")

    def binder(self, value: Any) -> str:
        return enclosed("for<", (parameter["name"] for parameter in value["generic_params"]), "> ")

    def trait(self, bound: Any) -> str:
        return self.binder(bound) + self.path(bound["trait"])

    def bounds(self, bounds: Any, before: str = ": ") -> str:
        return enclosed(before, sorted(map(self.type, bounds)), separator=" + ")

    def qualifiers(self, function: Any) -> str:
        header = function["header"]
        abi = "" if header["abi"] == "Rust" else f'extern "{next(iter(header["abi"]))}" '
        return keyword("async", header["is_async"]) + keyword("unsafe", header["is_unsafe"]) + abi

    def signature(self, function: Any) -> str:
        inputs = []
        for name, value in function["sig"]["inputs"]:
            text = self.type(value)
            if name == "self":
                text = text.replace("Self", "self") if text.endswith("Self") else f"self: {text}"
            inputs.append(text)
        return self.call(inputs, function["sig"]["output"])

    def generic(self, item: Item, rest: str = "") -> str:
        """Returns `<PARAMETERS>REST where CONDITIONS`."""
        parameters = []
        for parameter in item.inner["generics"]["params"]:
            name = parameter["name"]
            match parameter["kind"]:
                case {"lifetime": {"outlives": lifetimes}}:
                    parameters.append(name + enclosed(": ", lifetimes, separator=" + "))
                case {"type": {"is_synthetic": False, "bounds": bounds, "default": default}}:
                    parameters.append(name + self.bounds(bounds) + (f" = {self.type(default)}" if default else ""))
                case {"const": {"type": value, "default": default}}:
                    parameters.append(f"const {name}: {self.type(value)}" + (f" = {default}" if default else ""))
        conditions = []
        for predicate in item.inner["generics"]["where_predicates"]:
            if bound := predicate.get("bound_predicate"):
                conditions.append(self.binder(bound) + self.type(bound["type"]) + self.bounds(bound["bounds"]))
            else:
                bound = predicate["lifetime_predicate"]
                conditions.append(f"{bound['lifetime']}: {' + '.join(bound['outlives'])}")
        return enclosed("<", parameters, ">") + rest + enclosed(" where ", sorted(conditions))


@dataclass
class Lines:
    """Writes the promises of one item of a module. Only its members have a `name`, which begins with a space."""

    workspace: Workspace
    owner: Item
    with_hidden: bool

    def of_item(self, item: Item, name: str) -> Iterator[str]:
        syntax = Syntax(self.workspace, item.crate, self.owner)
        inner = item.inner
        match item.kind:
            case "module" | "macro":
                yield item.kind
            case "use":
                yield f"use {syntax.path(inner)}"
            case "struct":
                yield f"struct{syntax.generic(item)}"
                yield from self.of_fields(item, name)
            case "enum":
                yield f"enum{syntax.generic(item)}"
                variants = item.children(inner["variants"])
                if item.is_exhaustive:
                    yield f"all variants {names(variants)}"
                yield from self.of_members(variants)
            case "variant":
                if not item.is_exhaustive:
                    yield f"variant{name} {{..}}"
                yield from self.of_fields(item, name)
            case "struct_field":
                yield f"field{name}: {syntax.type(inner)}"
            case "trait":
                supertraits = syntax.bounds(inner["bounds"])
                yield f"{keyword('unsafe', inner['is_unsafe'])}trait{syntax.generic(item, supertraits)}"
                yield from self.of_trait(item)
            case "function":
                yield f"{syntax.qualifiers(inner)}fn{name}{syntax.generic(item, syntax.signature(inner))}"
                if inner["header"]["is_const"]:
                    yield f"const fn{name}"
            case "constant" | "assoc_const":
                yield f"const{name}: {syntax.type(inner['type'])}"
            case "static":
                yield f"static: {syntax.type(inner['type'])}"
            case "type_alias" | "assoc_type":
                value = f" = {syntax.type(inner['type'])}" if inner["type"] else ""
                yield f"type{name}{syntax.generic(item, syntax.bounds(inner.get('bounds', [])) + value)}"
            case _:
                sys.exit(f"the {item.kind} {item.name} cannot be compared; add its kind to {__file__}")
        if item.is_hidden and item.kind in ("struct", "enum"):
            # rustdoc does not work these out for such a type, so they are assumed.
            target = enclosed("<", (parameter["name"] for parameter in inner["generics"]["params"]), ">")
            for trait in AUTO_TRAITS:
                yield "impl" + syntax.generic(item, f" {trait} for Self{target}" if target else f" {trait}")
        for impl in self.workspace.impls.get(item, []):
            yield from self.of_impl(impl)
            if impl.inner["trait"]:
                yield from self.of_blanket_impls(impl)
                yield from self.of_deref(impl)

    def of_members(self, members: list[Item], prefix: str = " ") -> Iterator[str]:
        for member in members:
            if member.is_visible and (self.with_hidden or not member.is_hidden):
                yield from self.of_item(member, prefix + member.name)

    def of_fields(self, item: Item, name: str) -> Iterator[str]:
        match item.inner["kind"]:
            case {"tuple": ids} | {"plain": {"fields": ids}} | {"struct": {"fields": ids}}:
                fields = item.children(ids)
                shape = f" {names(fields)}"
            case _:
                fields = []
                shape = ""
        # A literal has to name the hidden fields, too.
        if item.is_exhaustive and all(field.is_visible for field in fields):
            yield f"variant{name}{shape}" if name else f"all fields{shape or ' (none)'}"
        yield from self.of_members(fields, f"{name}." if name else " ")

    def of_trait(self, item: Item) -> Iterator[str]:
        members = item.children(item.inner["items"])
        default = {"function": "has_body", "assoc_const": "value", "assoc_type": "type"}
        yield f"requires {names(member for member in members if not member.inner[default[member.kind]])}"
        if item.inner["is_dyn_compatible"]:
            yield "dyn compatible"
        yield from self.of_members(members)

    def of_impl(self, impl: Item) -> Iterator[str]:
        inner = impl.inner
        is_hidden = impl.is_hidden or not self.workspace.documented.issuperset(self.workspace.named_by(impl))
        if inner["is_negative"] or (is_hidden and not self.with_hidden):
            return
        syntax = Syntax(self.workspace, impl.crate, self.owner)
        members = impl.children(inner["items"])
        target = syntax.type(inner["for"])
        if not inner["trait"]:
            is_plain = re.fullmatch(r"Self(<'\w+(, '\w+)*>)?", target)
            context = "" if is_plain else f" in impl{syntax.generic(impl, f' {target}')}"
            yield from (line + context for line in self.of_members(members))
        elif (trait := syntax.path(inner["trait"])) not in UNSTABLE_TRAITS:
            types = sorted(self.of_members([member for member in members if member.kind == "assoc_type"]))
            head = f" {trait}" if target == "Self" else f" {trait} for {target}"
            line = f"impl{syntax.generic(impl, head)}{enclosed(' { ', types, ' }')}"
            yield "impl Deserialize" if line == "impl<'de> Deserialize<'de>" else line

    def of_blanket_impls(self, impl: Item) -> Iterator[str]:
        """From `impl A for X` and `impl<T: A> B for T` follows `impl B for X`. The same holds for `Arc<T>`."""
        bound = self.workspace.find(impl.crate, impl.inner["trait"]["id"])
        target = Syntax(self.workspace, impl.crate, self.owner).type(impl.inner["for"])
        if bound is None or bound is self.owner or impl.inner["generics"]["params"]:
            return
        for blanket in self.workspace.blanket_impls.get(bound, []):
            syntax = Syntax(self.workspace, blanket.crate, self.owner)
            [parameter] = blanket.inner["generics"]["params"]
            result = re.sub(rf"\b{parameter['name']}\b", target, syntax.type(blanket.inner["for"]))
            if self.with_hidden or self.workspace.documented.issuperset(self.workspace.named_by(blanket)):
                yield f"impl {syntax.path(blanket.inner['trait'])}" + ("" if result == "Self" else f" for {result}")

    def of_deref(self, impl: Item) -> Iterator[str]:
        """A wrapper of an inner crate's struct has its fields, and the methods that take a reference to it."""
        if impl.crate.places[impl.inner["trait"]["id"]][-1] != "Deref":
            return
        [target] = (member.inner["type"] for member in impl.children(impl.inner["items"]) if member.name == "Target")
        wrapped = self.workspace.find(impl.crate, target["resolved_path"]["id"]) if "resolved_path" in target else None
        if wrapped is None or wrapped in self.workspace.names:
            return
        own = {member.name for other in self.workspace.impls[self.owner] for member in other.children(other.inner["items"])}
        for line in Lines(self.workspace, wrapped, with_hidden=True).of_item(wrapped, ""):
            method = re.match(r"(?:async )?fn (\w+)[^(]*\(&(?:mut )?self", line)
            if line.startswith("field ") or (method and method[1] not in own):
                yield line


def names(items: Iterable[Item]) -> str:
    return "{" + ", ".join(sorted(item.name for item in items)) + "}"
