# SPDX-License-Identifier: AGPL-3.0-or-later
"""MkDocs hooks: add the generated reference and the pages outside docs/, order the navigation as docs/index.md does, and resolve links.

Pages are written for reading in the repository, so their links are relative paths. On the site, a link to a header or a .d.ts file leads to
its reference page. A link to any other source file leads to ST_DOCS_REPOSITORY_URL, or becomes plain text if that is not set.
"""
import logging
import os
import posixpath
import re
from collections.abc import Iterable
from pathlib import Path
from typing import Any

from declarations import c_pages, javascript_pages
from introspection import cli_pages, python_pages
from mkdocs.config.defaults import MkDocsConfig
from mkdocs.exceptions import PluginError
from mkdocs.structure.files import File, Files
from mkdocs.structure.pages import Page
from prose import ReferencePage, inline

ROOT = Path(__file__).resolve().parents[2]
BUILD = Path(os.environ.get("ST_BUILD") or ROOT / "build/release").resolve()
INTRODUCTIONS = "docs/reference/index.md"
# Folders in the order of the navigation. Other folders follow them.
SECTIONS = {"guide": "Guide", "reference": "Reference", "python": "Python", "c": "C", "javascript": "JavaScript", "cli": "Command line",
            "tuning": "Planning", "ml": "Tensors", "benchmarks": "Benchmarks", "internals": "Internals", "project": "Project"}
# Folders that the navigation shows inside another.
PARENTS = {"tuning": "reference/", "ml": "reference/"}
SEARCH_BOOST = {"guide": 2, "benchmarks": 0.3}
# Pages outside docs/, in addition to the *.md files of the root.
OUTSIDE = {"README.md": "project/overview.md", "bench/README.md": "project/bench.md", "web/README.md": "project/npm.md",
           "examples/README.md": "project/examples.md", "examples/original_design.md": "project/original-design.md",
           "tests/opinfo/README.md": "ml/operators.md", "tests/huggingface/README.md": "ml/transformers-architectures.md"}
# Navigation titles of the pages whose heading is just the project's name.
TITLES = {"index.md": "Home", "project/overview.md": "Overview", "project/npm.md": "The npm package"}
CODE_OR_LINK = re.compile(r"^ *(`{3,}).*?^ *\1$|`[^`\n]*`|(?P<image>!?)\[(?P<text>(?:`[^`\n]*`|[^\[\]`])*)\]\((?P<target>[^)\s]+)\)",
                          re.M | re.S)

log = logging.getLogger("mkdocs.hooks")
site_paths: dict[str, str] = {}  # path in the repository: path on the site
origins: dict[str, str] = {}  # path of a page on the site: the file in the repository that its links are relative to


def add_reference(folder: str, pages: Iterable[ReferencePage], files: Files, config: MkDocsConfig) -> list[Any]:
    """Adds the pages and their index, which opens with the matching section of INTRODUCTIONS. Returns their navigation entries."""
    base, title = f"reference/{folder}", SECTIONS[folder]
    introduction = re.search(rf"^## {title}\n(.*?)(?=^## |\Z)", (ROOT / INTRODUCTIONS).read_text(encoding="utf-8"), re.M | re.S)
    if not introduction:
        raise PluginError(f'{INTRODUCTIONS} needs a section "## {title}"')
    rows, aliases, navigation = [], [], []
    for page in pages:
        if not page.name:
            aliases.append(f"- `{page.title}`: {page.summary}")
            continue
        path = f"{base}/{page.name}.md"
        files.append(File.generated(config, path, content=f"# {page.title}\n\n{page.body}\n"))
        navigation.append({re.sub(r"^spiraltorch[. ](?!js|h$|\()", "", page.title): path})
        cell = inline(page.summary, {}).replace("*", "&#42;").replace("|", "&#124;")
        rows.append(f"| [{page.title}]({page.name}.md) | {cell} |")
        if page.source:
            site_paths[page.source] = path
    index = [f"# {title} reference", resolve_links(introduction[1], INTRODUCTIONS, f"{base}/index.md", config),
             "\n".join(["| page | contents |", "|---|---|", *rows])]
    if aliases:
        index += ["## Other import paths", "These modules export names that are documented on the pages above.", "\n".join(aliases)]
    files.append(File.generated(config, f"{base}/index.md", content="\n\n".join(index)))
    return [f"{base}/index.md", *navigation]


def reading_order() -> list[str]:
    """The site's pages in the order of their links in the table of contents."""
    links = re.findall(r"\]\(([^)#]+\.md)", (ROOT / "docs/index.md").read_text(encoding="utf-8"))
    return ["index.md", *(site_paths.get(posixpath.normpath(f"docs/{link}"), link) for link in links)]


def navigation(places: dict[str, str], generated: dict[str, list[Any]], folder: str = "") -> list[Any]:
    """The index page of a folder, then its subfolders, then its other pages. `places` maps a place in the navigation to its page."""
    def position(name: str, order: list[str]) -> tuple[int, str]:
        return order.index(name) if name in order else len(order), name

    order = reading_order()
    names = {place.removeprefix(folder).partition("/")[0] for place in places if place.startswith(folder)}
    pages = sorted((places[folder + name] for name in names if name.endswith(".md")), key=lambda path: position(path, order))
    entries: list[Any] = [{TITLES[path]: path} if path in TITLES else path for path in pages]
    sections = [{SECTIONS.get(name, name.capitalize()): generated.get(folder + name) or navigation(places, generated, f"{folder}{name}/")}
                for name in sorted((name for name in names if not name.endswith(".md")), key=lambda name: position(name, list(SECTIONS)))]
    index = len(names & {"index.md", "README.md"})
    return entries[:index] + sections + entries[index:]


def resolve_links(markdown: str, origin: str, page: str, config: MkDocsConfig) -> str:
    """Rewrites the links of the repository's file `origin` for the site's `page`. A link to a missing file fails the strict build."""
    def replace(match: re.Match[str]) -> str:
        if not match["target"] or re.match(r"#|\w+:", match["target"]):
            return match[0]
        path, separator, anchor = match["target"].partition("#")
        path = posixpath.normpath(posixpath.join(posixpath.dirname(origin), path))
        on_site = site_paths.get(path) or site_paths.get(f"{path}/index.md") or site_paths.get(f"{path}/README.md")
        if on_site:
            target = posixpath.relpath(on_site, posixpath.dirname(page) or ".")
        elif not (ROOT / path).exists():
            log.warning("%s links to %s, which does not exist", origin, path)
            return match[0]
        elif config.repo_url:
            target = f"{config.repo_url.rstrip('/')}/{'raw' if match['image'] else 'blob'}/{config.extra['revision']}/{path}"
        else:
            return match["text"] if path.endswith(match["text"].strip("`/")) else f"{match['text']} (`{path}`)"
        return f"{match['image']}[{match['text']}]({target}{separator}{anchor})"

    return CODE_OR_LINK.sub(replace, markdown)


def from_github_markdown(markdown: str) -> str:
    """Adapts GitHub's dialect to Python-Markdown.

    The latter needs a blank line before a list or table, four spaces of indentation in a list item, and no escaped pipes in code spans.
    """
    lines = [""]
    fenced, padding = False, ""
    for line in markdown.splitlines():
        if not fenced:
            if item := re.match(r"(-|\d+\.) ", line):
                padding = " " * (4 - item.end())
            elif re.match(r"\S", line):
                padding = ""
            if re.match(r"- |1\. |\|", line) and re.match(r"(?!- |\d+\. )[^ |]", lines[-1]):
                lines.append("")
            if line.startswith("|"):
                line = re.sub(r"`[^`]*`", lambda code: code[0].replace("\\|", "|"), line)
        fenced ^= line.lstrip().startswith("```")
        lines.append(padding + line if line.startswith(" ") else line)
    return "\n".join(lines[1:])


def on_files(files: Files, config: MkDocsConfig) -> Files:
    if not (BUILD / "spiraltorch").is_file() or not (BUILD / "python/spiraltorch").is_dir():
        raise PluginError(f"{BUILD} must contain the CLI and the Python package. See CONTRIBUTING.md.")
    site_paths.update({f"docs/{file.src_uri}": file.src_uri for file in files
                       if file.src_dir == config.docs_dir and file.inclusion.is_included()})
    for source, path in ({page.name: f"project/{page.name.lower()}" for page in ROOT.glob("*.md")} | OUTSIDE).items():
        files.append(File.generated(config, path, abs_src_path=str(ROOT / source)))
        site_paths[source] = path
    origins.update({path: source for source, path in site_paths.items() if source.endswith(".md")})
    files.append(File.generated(config, "site.css", abs_src_path=str(Path(__file__).with_name("site.css"))))

    references = {"c": c_pages(ROOT), "javascript": javascript_pages(ROOT), "python": python_pages(BUILD), "cli": cli_pages(BUILD)}
    generated = {f"reference/{folder}": add_reference(folder, pages, files, config) for folder, pages in references.items()}
    paths = [file.src_uri for file in files.documentation_pages()]
    config.nav = navigation({PARENTS.get(path.partition("/")[0], "") + path: path for path in paths}, generated)
    return files


def on_page_markdown(markdown: str, page: Page, config: MkDocsConfig, files: Files) -> str:
    origin = origins.get(page.file.src_uri)
    if origin is None:
        return markdown
    page.meta["search"] = {"boost": SEARCH_BOOST.get(page.file.src_uri.partition("/")[0], 1)}
    markdown = resolve_links(markdown, origin, page.file.src_uri, config)
    if origin == INTRODUCTIONS:
        for folder, title in SECTIONS.items():
            markdown = markdown.replace(f"\n## {title}\n", f"\n## [{title}]({folder}/index.md)\n")
    return from_github_markdown(markdown)
