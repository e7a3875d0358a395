"""Builds the manual with mdBook, and fails if the site has a broken link. Usage: build_site.py MDBOOK FOLDER

The pages link to examples and source files outside of `docs`. So the site has the layout of the repository, and a copy of
each linked file.
"""

import html
import os
import re
import shutil
import subprocess
import sys
import tempfile
from functools import cache
from html.parser import HTMLParser
from pathlib import Path
from urllib.parse import quote, unquote, urlsplit

PROJECT = Path(__file__).resolve().parent.parent
LINK = re.compile(r"(?<=\]\()[^)]+")


class Page(HTMLParser):
    def __init__(self) -> None:
        super().__init__()
        self.links: list[str] = []
        self.anchors: set[str] = set()

    def handle_starttag(self, tag: str, attrs: list[tuple[str, str | None]]) -> None:
        for name, value in attrs:
            if value and name in ("href", "src"):
                self.links.append(value)
            elif value and name == "id":
                self.anchors.add(value)


@cache
def parsed(file: Path) -> Page:
    page = Page()
    page.feed(file.read_text(encoding="utf-8"))
    return page


def copy_file(name: Path, folder: Path) -> None:
    (folder / name).parent.mkdir(parents=True, exist_ok=True)
    shutil.copyfile(PROJECT / name, folder / name)


def copy_linked(name: Path, site: Path) -> None:
    """A directory gets a list of its files, because a web server may not make one."""
    source = PROJECT / name
    if source.is_file():
        copy_file(name, site)
    elif source.is_dir():
        items = []
        for file in sorted(it.relative_to(source) for it in source.rglob("*") if it.is_file()):
            copy_file(name / file, site)
            items.append(f'<li><a href="{quote(str(file))}">{html.escape(str(file))}</a></li>')
        (site / name / "index.html").write_text(f"<!doctype html><ul>{''.join(items)}</ul>", encoding="utf-8")


def build(mdbook: str, site: Path) -> list[Path]:
    """Returns the built pages."""
    contents = (PROJECT / "docs/SUMMARY.md").read_text(encoding="utf-8")
    contents = LINK.sub(lambda link: os.path.normpath(f"docs/{link[0]}"), contents)
    pages = [Path(link) for link in LINK.findall(contents)]
    with tempfile.TemporaryDirectory() as book:
        for page in pages:
            copy_file(page, Path(book, "src"))
        Path(book, "src/SUMMARY.md").write_text(contents, encoding="utf-8")
        shutil.copy(PROJECT / "docs/book.toml", book)
        subprocess.run([mdbook, "build", book, "--dest-dir", site], check=True)
    return [site / page.with_suffix(".html") for page in pages]


def main() -> None:
    site = Path(sys.argv[2]).resolve()
    broken = []
    for page in build(sys.argv[1], site):
        for link in map(urlsplit, parsed(page).links):
            if link.scheme:
                continue
            target = (page.parent / unquote(link.path)).resolve() if link.path else page
            copy_linked(target.relative_to(site), site)
            if not target.exists() or (link.fragment and unquote(link.fragment) not in parsed(target).anchors):
                broken.append(f"{page.relative_to(site)}: {link.geturl()}")
    if broken:
        sys.exit("\n".join(["These links are broken. Each linked page has to be in docs/SUMMARY.md.", *broken]))


if __name__ == "__main__":
    main()
