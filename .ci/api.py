"""Compares the documented API of two versions, each a folder with rustdoc's JSON. `.ci/api` runs it.

cargo-semver-checks 0.51 does not do this job. It allows new public fields in a struct that has a hidden one, as `Test`
does. It also compares no types, and follows no re-export into another crate.

This comparison does not see behaviour, the values of constants, the rules of macros, Cargo's features, the versions
of dependencies, or whether a returned future is `Send`. It knows a type of the workspace only by its name, so that the
type can move. It refuses each change of a signature, even one that only makes it more general.
"""

import gc
import json
import sys
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path
from typing import Any

# A part of the API, such as `struct harness::test::Test`, and the facts about it that must not change.
Promise = tuple[str, Any]

REQUIRED = "the list of required items"
# Programs for a stable Rust cannot name these.
UNSTABLE_TRAITS = {"Freeze", "StructuralPartialEq", "TrivialClone", "UnsafeUnpin"}


@dataclass
class Item:
    crate: dict[str, Any]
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
    def is_documented(self) -> bool:
        return self.is_visible and {"other": "#[doc(hidden)]"} not in self.data["attrs"]

    @property
    def is_exhaustive(self) -> bool:
        return "non_exhaustive" not in self.data["attrs"]

    def path_of(self, other: int) -> tuple[str, ...]:
        """Returns the path at which the item with this id is defined."""
        return tuple(self.crate["paths"][str(other)]["path"])

    def children(self, ids: list[int]) -> list["Item"]:
        return [Item(self.crate, self.crate["index"][str(child)]) for child in ids]


class Workspace:
    def __init__(self, folder: Path) -> None:
        self.roots: dict[str, Item] = {}
        self.definitions: dict[tuple[str, ...], Item] = {}
        for file in sorted(folder.glob("*.json")):
            crate = json.loads(file.read_bytes())
            self.roots[file.stem] = Item(crate, crate["index"][str(crate["root"])])
            for key, place in crate["paths"].items():
                if place["crate_id"] == 0 and key in crate["index"]:
                    self.definitions[place["kind"], *place["path"]] = Item(crate, crate["index"][key])
        if not self.roots:
            sys.exit(f"{folder} has no JSON of rustdoc")
        self.documented = {path for root in self.roots.values() for path in self.definitions_in(root)}

    def promises(self) -> Iterator[Promise]:
        for name, root in self.roots.items():
            yield from self.of_item(name, root)

    def resolve(self, export: Item) -> Item:
        """Returns the item that a `pub use` names, or the `pub use` itself if the item belongs to a dependency."""
        key = str(export.inner["id"])
        if key in export.crate["index"]:
            return Item(export.crate, export.crate["index"][key])
        place = export.crate["paths"][key]
        if place["path"][0] not in self.roots:
            return export
        return self.definitions[place["kind"], *place["path"]]

    def members(self, module: Item) -> dict[tuple[str, str], Item]:
        """Returns the documented items of a module, by their name and kind."""
        named = {}
        from_globs = {}
        for item in module.children(module.inner["items"]):
            target = self.resolve(item) if item.kind == "use" and item.is_documented else item
            if item.kind != "use":
                named[item.name, item.kind] = item
            elif item.inner["is_glob"] and target.kind == "module":
                from_globs.update(self.members(target))
            else:
                named[item.inner["name"], target.kind] = target
        return {key: item for key, item in (from_globs | named).items() if item.is_documented}

    def definitions_in(self, module: Item) -> Iterator[tuple[str, ...]]:
        for item in self.members(module).values():
            if item.kind == "module":
                yield from self.definitions_in(item)
            elif item.kind != "use":
                yield item.path_of(item.data["id"])

    def is_internal(self, item: Item, value: Any) -> bool:
        """Returns whether a part of an item's JSON names a type or a trait that other programs may not use."""
        if isinstance(value, list):
            return any(self.is_internal(item, element) for element in value)
        if not isinstance(value, dict):
            return False
        if "id" in value:
            path = item.path_of(value["id"])
            if path[-1] in UNSTABLE_TRAITS or (path[0] in self.roots and path not in self.documented):
                return True
        return self.is_internal(item, list(value.values()))

    def normal(self, item: Item, value: Any) -> Any:
        """Returns a part of an item's JSON without the ids and spellings that differ between equal versions."""
        if isinstance(value, list):
            return [self.normal(item, element) for element in value]
        if not isinstance(value, dict):
            return value
        if "resolved_path" in value:
            return self.normal(item, value["resolved_path"])
        if "id" in value:
            path = item.path_of(value["id"])
            name = path[-1] if path[0] in self.roots else "::".join(path)
            arguments = self.normal(item, value.get("args"))
            return {name: arguments} if arguments else name
        return {key: self.normal(item, part) for key, part in value.items() if part}

    def of_item(self, path: str, item: Item) -> Iterator[Promise]:
        title = f"{item.kind} {path}"
        inner = item.inner
        match item.kind:
            case "module":
                yield title, None
                for (name, _), member in self.members(item).items():
                    yield from self.of_item(f"{path}::{name}", member)
            case "struct":
                yield title, self.normal(item, inner["generics"])
                yield from self.of_fields(path, item)
                yield from self.of_impls(path, item)
            case "enum":
                yield title, self.normal(item, inner["generics"])
                variants = item.children(inner["variants"])
                if item.is_exhaustive:
                    yield f"the complete list of variants of {path}", {variant.name for variant in variants}
                yield from self.of_children(path, variants)
                yield from self.of_impls(path, item)
            case "variant":
                yield title, None
                yield from self.of_fields(path, item)
            case "trait":
                yield title, self.normal(item, [inner["generics"], inner["bounds"], inner["is_unsafe"]])
                yield from self.of_trait(path, item)
            case "function":
                yield from self.of_function(path, item)
            case "constant" | "static" | "assoc_const":
                yield title, self.normal(item, inner["type"])
            case "struct_field" | "type_alias" | "assoc_type" | "use":
                yield title, self.normal(item, inner)
            case "macro":
                yield title, None
            case _:
                sys.exit(f"{title} cannot be compared; add its kind to {__file__}")

    def of_children(self, path: str, children: list[Item]) -> Iterator[Promise]:
        for child in children:
            if child.is_documented:
                yield from self.of_item(f"{path}::{child.name}", child)

    def of_fields(self, path: str, item: Item) -> Iterator[Promise]:
        match item.inner["kind"]:
            case {"tuple": ids} | {"plain": {"fields": ids}} | {"struct": {"fields": ids}}:
                fields = item.children(ids)
            case _:
                fields = []
        # A literal has to name the hidden fields, too.
        if item.is_exhaustive and all(field.is_visible for field in fields):
            yield f"the complete list of fields of {path}", {field.name for field in fields}
        yield from self.of_children(path, fields)

    def of_function(self, path: str, item: Item) -> Iterator[Promise]:
        signature = item.inner["sig"]
        header = dict(item.inner["header"])
        if header.pop("is_const"):
            yield f"const function {path}", None
        facts = {
            "is_method": any(name == "self" for name, _ in signature["inputs"]),
            "inputs": [input_type for _, input_type in signature["inputs"]],
            "output": signature["output"],
        }
        yield f"function {path}", self.normal(item, facts | header | item.inner["generics"])

    def of_trait(self, path: str, item: Item) -> Iterator[Promise]:
        members = item.children(item.inner["items"])
        default = {"function": "has_body", "assoc_const": "value", "assoc_type": "type"}
        required = {member.name for member in members if not member.inner[default[member.kind]]}
        yield f"{REQUIRED} of {path}", required
        if item.inner["is_dyn_compatible"]:
            yield f"dyn {path}", None
        yield from self.of_children(path, members)

    def of_impls(self, path: str, item: Item) -> Iterator[Promise]:
        for impl in item.children(item.inner["impls"]):
            inner = impl.inner
            if not impl.is_documented or inner["blanket_impl"] or inner["is_negative"]:
                continue
            members = impl.children(inner["items"])
            if not inner["trait"]:
                yield from self.of_children(path, members)
            elif not self.is_internal(impl, [inner["trait"], inner["for"]]):
                title = f"impl {self.normal(impl, inner['trait'])} for {self.normal(impl, inner['for'])} at {path}"
                types = {member.name: member.inner for member in members if member.kind == "assoc_type"}
                yield title, self.normal(impl, inner["generics"] | types)


def breaks(old: dict[str, Any], new: dict[str, Any]) -> Iterator[str]:
    for title, facts in old.items():
        if title not in new:
            yield f"{title} is now missing, hidden or private"
        elif isinstance(facts, set):
            if added := new[title] - facts:
                yield f"{title} has gained {', '.join(sorted(added))}"
            # A required item may get a default.
            if (removed := facts - new[title]) and not title.startswith(REQUIRED):
                yield f"{title} has lost {', '.join(sorted(removed))}"
        elif new[title] != facts:
            yield f"{title} has changed\n  from {facts}\n  to   {new[title]}"


def main() -> None:
    if len(sys.argv) != 3:
        sys.exit("usage: api.py OLD_FOLDER NEW_FOLDER")
    # The JSON has millions of objects and no cycles, so the collector would only cost time.
    gc.disable()
    old, new = (dict(Workspace(Path(folder)).promises()) for folder in sys.argv[1:])
    if found := list(breaks(old, new)):
        sys.exit("\n".join([*found, "These changes can break programs. See 'Change the library' in ARCHITECTURE.md."]))
    print(f"all {len(old)} parts of the documented API are unchanged")


if __name__ == "__main__":
    main()
