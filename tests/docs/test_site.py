# SPDX-License-Identifier: AGPL-3.0-or-later
"""The documentation site builds without warnings, its links work, and its reference is complete. The site is left in build/site."""
import functools
import html
import json
import re
import subprocess
import sys
from types import SimpleNamespace
from urllib.parse import unquote

import pytest
from project_paths import PROGRAM, ROOT

pytest.importorskip("material", reason="needs mkdocs-material (tools/get_python_peers.sh)")

HEADERS = sorted([*ROOT.glob("include/**/*.h"), *ROOT.glob("mpi/include/**/*.h")])
OLD_MODULES = {"spiraltorch.planning", "spiraltorch.statistics", "spiraltorch.tuning", "spiraltorch.wgpu_native"}


@pytest.fixture(scope="module")
def site():
    done = subprocess.run([sys.executable, "-m", "mkdocs", "build", "--strict"], cwd=ROOT, capture_output=True, text=True)
    assert done.returncode == 0, done.stderr
    return ROOT / "build/site"


@functools.cache
def article(page):
    return re.search(r"<article.*</article>", page.read_text(encoding="utf-8"), re.S)[0]


@functools.cache
def anchors(page):
    return set(re.findall(r' id="([^"]+)"', article(page)))


def text(page):
    return html.unescape(re.sub(r"<[^>]*>", "", article(page)))


def words(source):
    return set(re.findall(r"\w+", source.lower()))


def test_every_page_is_published(site):
    pages = [page.relative_to(ROOT / "docs") for page in ROOT.glob("docs/**/*.md")]
    assert [page for page in pages if not (site / str(page.with_suffix(".html")).replace("README", "index")).is_file()] == []


def test_the_next_links_follow_the_guide(site):
    listed = re.findall(r"\]\(guide/([\w-]+)\.md\)", (ROOT / "docs/index.md").read_text(encoding="utf-8"))
    pages = [(site / f"guide/{name}.html").read_text(encoding="utf-8") for name in listed[:-1]]
    assert len(listed) > 10
    assert [re.search(r'<link rel="next" href="([^"]+)\.html"', page)[1] for page in pages] == listed[1:]


def test_links_and_images_resolve(site):
    """MkDocs checks Markdown links only. This also covers raw HTML, such as the cross-references in C comments."""
    broken = []
    for page in site.rglob("*.html"):
        for link in set(re.findall(r'<\w+ [^>]*?(?:href|src|srcset)="(?!\w+:)([^"]+)"', article(page))):
            name, _, anchor = unquote(link).partition("#")
            target = (page.parent / name).resolve() if name else page
            if not target.is_file() or (anchor and anchor not in anchors(target)):
                broken.append(f"{page.relative_to(site)}: {link}")
    assert broken == []


def test_every_header_and_c_function_is_in_the_reference(site):
    found = set()
    for header in HEADERS:
        code = re.sub(r"/\*.*?\*/", "", header.read_text(encoding="utf-8"), flags=re.S)
        functions = set(re.findall(r"^ST_API\b[^;]*?\b(st_\w+)\s*\(", code, re.M))
        assert f'href="{header.stem}_h.html"' in article(site / "reference/c/index.html")
        assert functions - anchors(site / f"reference/c/{header.stem}_h.html") == set()
        found |= functions
    assert {"st_topk", "st_mpi_rank"} <= found


def test_no_comment_is_lost(site):
    pages = {header: f"c/{header.stem}_h" for header in HEADERS}
    pages |= {path: f"javascript/{path.name.removesuffix('.d.ts')}" for path in ROOT.glob("web/src/*.d.ts")}
    for source, page in pages.items():
        comments = re.findall(r"/\*(?! SPDX| clang-format).*?\*/", source.read_text(encoding="utf-8"), re.S)
        assert words(" ".join(comments)) - words(text(site / f"reference/{page}.html")) == set(), source


def test_every_javascript_export_is_in_the_reference(site):
    for source in ROOT.glob("web/src/*.d.ts"):
        exports = set(re.findall(r"^export \w+ (\w+)", source.read_text(encoding="utf-8"), re.M))
        assert exports and exports <= anchors(site / f"reference/javascript/{source.name.removesuffix('.d.ts')}.html")
    assert "SpiralTorch.topk" in anchors(site / "reference/javascript/spiraltorch.html")


def test_every_public_python_module_and_name_is_in_the_reference(site):
    import spiraltorch

    folder, sources = site / "reference/python", ROOT / "bindings/python"
    modules = {".".join(path.relative_to(sources).with_suffix("").parts).removesuffix(".__init__")
               for path in sources.glob("spiraltorch/**/*.py")}
    public = {name for name in modules if "._" not in name} - OLD_MODULES
    assert "spiraltorch.nn.functional" in public
    assert set(re.findall(r">(spiraltorch[\w.]*)</(?:a></td>|code>:)", article(folder / "index.html"))) == public
    assert set(spiraltorch.__all__) - anchors(folder / "spiraltorch.html") == {"__version__", "kdsl"}
    assert {"Tensor", "Tensor.backward", "zeros"} <= anchors(folder / "tensors.html")
    assert {"Linear", "Module.state_dict"} <= anchors(folder / "spiraltorch.nn.html")


def test_only_methods_omit_self():
    import introspection

    def add(self, other: int, *, alpha=1, axis=...):
        pass

    assert introspection.signature(add) == "(self, other, *, alpha=1, axis=...)"
    assert introspection.signature(add, method=True) == "(other, *, alpha=1, axis=...)"


def test_every_command_is_in_the_reference(site):
    def help_text(*command):
        return subprocess.run([PROGRAM, *command, "--help"], capture_output=True, text=True, check=True).stdout.strip()

    commands = set(re.findall(r"^  ([a-z]+)  +\S", help_text(), re.M))
    assert {"topk", "quantile", "version"} <= commands
    for command in commands:
        assert help_text(command) in text(site / f"reference/cli/{command}.html")
    assert help_text("kdsl", "eval") in text(site / "reference/cli/kdsl.html")


def test_the_search_index_has_an_entry_for_a_function(site):
    entries = json.loads((site / "search/search_index.json").read_text(encoding="utf-8"))["docs"]
    titles = {entry["location"]: entry["title"] for entry in entries}
    assert "st_topk" in titles["reference/c/rank_h.html#st_topk"]
    assert "topk" in titles["reference/python/spiraltorch.html#topk"]


@pytest.mark.parametrize("repository, link, expected", [
    (None, "[the core](../../src/core)", "the core (`src/core`)"),
    (None, "[test.sh](../../test.sh)", "test.sh"),
    ("https://example.org/r/", "[the script](../../test.sh#L3)", "[the script](https://example.org/r/blob/v1/test.sh#L3)"),
    (None, "`a[i](../../test.sh)`", "`a[i](../../test.sh)`"),
])
def test_links_to_source_files(repository, link, expected):
    import hooks

    config = SimpleNamespace(repo_url=repository, extra={"revision": "v1"})
    assert hooks.resolve_links(link, "docs/guide/page.md", "guide/page.md", config) == expected


def test_a_link_to_a_missing_file_is_a_warning(caplog):
    import hooks

    hooks.resolve_links("[gone](../../gone.c)", "docs/guide/page.md", "guide/page.md", None)
    assert [(record.levelname, record.getMessage()) for record in caplog.records] == [
        ("WARNING", "docs/guide/page.md links to gone.c, which does not exist")]


def test_lists_and_tables_render_as_on_github():
    import hooks
    import markdown

    page = "Steps:\n1. First\n   - nested\n\nThen:\n| a |\n|---|\n| `x\\|y` |\n"
    rendered = markdown.markdown(hooks.from_github_markdown(page), extensions=["tables"]).replace("\n", "")
    assert "<ol><li>First<ul><li>nested</li></ul></li></ol>" in rendered
    assert "<td><code>x|y</code></td>" in rendered


def test_comments_are_plain_text():
    import prose

    comment = "Writes *a if a < b, and\nthen *b. See st_topk:\n\n    f(a);\n\nk: how many.\nout: the `result`,\n    or NULL."
    assert prose.render(comment, "c", {"st_topk": "rank_h.html#st_topk"}).split("\n\n") == [
        '<p>Writes *a if a &lt; b, and then *b. See <a href="rank_h.html#st_topk"><code>st_topk</code></a>:</p>',
        "````c\nf(a);\n````",
        '<p class="item"><b>k</b>: how many.</p>',
        '<p class="item"><b>out</b>: the <code>result</code>, or NULL.</p>']
