# SPDX-License-Identifier: AGPL-3.0-or-later
"""embed: tables of any form become places, with the names as they stand, and places tell who is near whom."""
import math
import os

import pytest
from cli_program import error, run

QUICK = ("--epochs", 60, "--dim", 2)


def tree(depth=4, name="n"):
    """Pairs of a child and its parent, two children to each."""
    if depth == 0:
        return []
    return [pair for side in "ab" for pair in [(name + side, name), *tree(depth - 1, name + side)]]


def table(pairs, separator="\t"):
    return "".join(f"{child}{separator}{parent}\n" for child, parent in pairs)


def places(text):
    return {name: [float(number) for number in numbers] for name, *numbers in (line.split("\t") for line in text.splitlines())}


def distance(a, b):
    def square(v):
        return sum(x * x for x in v)

    return math.acosh(1 + 2 * square([x - y for x, y in zip(a, b, strict=True)]) / (1 - square(a)) / (1 - square(b)))


def test_a_tree_and_its_neighbours(tmp_path):
    (tmp_path / "pairs.tsv").write_text(table(tree()))
    out = tmp_path / "places.tsv"
    done = run("embed", "--epochs", 300, tmp_path / "pairs.tsv", "-o", out, check=0)
    assert done.out == "" and "31 nodes, 98 node-ancestor pairs, 300 epochs" in done.err
    found = places(out.read_text())
    assert set(found) == {name for pair in tree() for name in pair}
    assert all(len(place) == 5 and sum(x * x for x in place) < 1 for place in found.values())
    near = [line.split("\t") for line in run("embed", "--near", "na", "-k", 3, out, check=0).out.splitlines()]
    by_distance = sorted((distance(found["na"], place), name) for name, place in found.items() if name != "na")
    assert [name for name, _ in near] == [name for _, name in by_distance[:3]]
    assert [float(text) for _, text in near] == pytest.approx([far for far, _ in by_distance[:3]], rel=1e-4)
    assert all(name.startswith("na") or name == "n" for name, _ in near)

    # The same table gives the same bytes, whatever the number of threads.
    again = run("embed", "--epochs", 300, "--threads", 3, "-q", "-", input=table(tree()), check=0)
    assert again.err == "" and again.stdout == out.read_bytes()


@pytest.mark.parametrize(("text", "options", "names", "says"), [
    ("child,parent\ncat,pet\ndog,pet\n", (), ["cat", "pet", "dog"], None),
    ("cat,pet\ndog,pet\n", (), ["cat", "pet", "dog"], None),
    ("cat,pet\nrose,plant\n", (), ["cat", "pet", "rose", "plant"], None),
    ("this,that\ncat,pet\ndog,pet\n", (), ["cat", "pet", "dog"], "--header no"),
    ("this,that\ncat,pet\ndog,pet\n", ("--header", "no"), ["this", "that", "cat", "pet", "dog"], None),
    ("cat,pet\ndog,pet\n", ("--header", "yes"), ["dog", "pet"], None),
    ("id;name;parent id\n7;cat;9\n8;dog;9\n", ("--child", "id", "--parent", "parent id"), ["7", "9", "8"], None),
    ("a sea cow\t animal \n\"x \"\"y\"\"\"\tanimal\n", (), ["a sea cow", "animal", 'x "y"'], None),
    ("NA\tnone\n1.50\tnone\n", (), ["NA", "none", "1.50"], None),
    ("cat pet\ndog pet\n", (), ["cat", "pet", "dog"], None),
])
def test_tables_of_any_form(text, options, names, says):
    done = run("embed", *QUICK, *options, input=text, check=0)
    assert list(places(done.out)) == names
    assert (says is None) == ("taken" not in done.err) and (says or "") in done.err


def test_parents_by_number():
    """A chart from a spreadsheet, where a person's superior is an ID."""
    text = "ID;Name;Boss\r\n1;Ada;\r\n2;Bob;1\r\n3;Eve;1\r\n4;Tom;2\r\n"
    assert "if they are IDs" in run("embed", *QUICK, "--child", "Name", "--parent", "Boss", input=text, check=0).err
    done = run("embed", *QUICK, "--child", "ID", "--parent", "Boss", input=text, check=0)
    assert "IDs" not in done.err and sorted(places(done.out)) == ["1", "2", "3", "4"]


def test_parents_that_come_first(tmp_path):
    done = run("embed", *QUICK, input="Parent,Child\npet,cat\nanimal,pet\n", check=0)
    assert '"Parent" was taken as the parents\' column' in done.err
    turned = run("embed", *QUICK, "-q", input="pet,cat\nanimal,pet\n", check=0)
    assert done.out != turned.out and list(places(done.out)) == list(places(turned.out))


def test_what_is_left_out_is_said():
    text = table([*tree(3), ("root", "root"), ("n", ""), ("", "n"), (" ", "n")])
    done = run("embed", *QUICK, input=text, check=0)
    assert "left out: 3 lines without both names" in done.err and "left out: 1 pair of a node with itself" in done.err
    assert list(places(done.out)) == list(places(run("embed", *QUICK, input=table(tree(3)), check=0).out))


def test_a_circle_is_named_and_placed():
    done = run("embed", *QUICK, input=table([*tree(2), ("x", "y"), ("y", "z"), ("z", "x")]), check=0)
    assert "3 nodes form a cycle: " in done.err
    (line,) = [line for line in done.err.splitlines() if "cycle" in line]
    members = line.partition("cycle: ")[2].partition(";")[0].split(" -> ")
    assert len(members) == 4 and members[0] == members[3] and set(members) == {"x", "y", "z"}
    assert {"x", "y", "z"} < set(places(done.out))


def test_all_nodes_on_cycles_are_counted():
    ring = [(f"n{node}", f"n{(node + step) % 9}") for node in range(9) for step in (1, -1)]
    done = run("embed", *QUICK, input=table([*ring, ("leaf", "n0"), ("n0", "root")]), check=0)
    assert "9 nodes are on cycles, such as n" in done.err and "rank and MAP leave out the pairs among them" in done.err
    failed = run("embed", *QUICK, input=table(ring), check=1)
    assert "every link is on a cycle" in failed.err and not failed.out


def test_held_out_pairs():
    assert "held-out" in run("embed", *QUICK, "--test", 0.2, input=table(tree()), check=0).err
    assert "held-out" not in run("embed", *QUICK, input=table(tree()), check=0).err


def test_word2vec(tmp_path):
    text = table([("sea cow", "animal"), ("sea_cow", "animal"), ("dog", "animal")])
    done = run("embed", *QUICK, "--format", "word2vec", input=text, check=0)
    first, *lines = done.out.splitlines()
    assert first == "4 2" and [line.split(" ")[0] for line in lines] == ["sea_cow", "animal", "sea_cow", "dog"]
    assert all(len(line.split(" ")) == 3 for line in lines)
    assert "1 name with spaces, written as _" in done.err and "1 of them became the same" in done.err


def test_names_of_any_kind_come_back(tmp_path):
    names = ["a\tb", "two\nlines", '"quoted"', 'in "the" middle', "größer", "#x", "7"]
    text = "".join(f'"{name}",top\n'.replace('"', '""').replace('""', '"', 1).replace('"",top', '",top') for name in names)
    out = tmp_path / "places.tsv"
    run("embed", *QUICK, "-o", out, input=text, check=0)
    for name in names:
        near = run("embed", "--near", name, "-k", 100, out, check=0).out
        assert near.count("\t") - near.count("a\tb\t") == 7


def test_pictures(tmp_path):
    """A disk in the middle of the paper, with colours on it."""
    image = pytest.importorskip("matplotlib.image")
    path = tmp_path / "map.png"
    text = table([*tree(), ("x", "y"), ("y", "x")])
    done = run("embed", "--epochs", 60, "-q", "--picture", path, "-o", tmp_path / "places.tsv", input=text)
    if "cannot draw plots" in done.err:
        pytest.skip("built without plot support")
    assert (done.returncode, done.err) == (0, "")
    pixels = image.imread(path)
    assert pixels.shape == (1200, 1200, 4) and len({tuple(pixel) for pixel in pixels[::7, ::7, :3].reshape(-1, 3)}) > 20
    assert pixels[5, 5, :3] == pytest.approx([0.985, 0.98, 0.965], abs=0.005)  # the paper
    first = path.read_bytes()
    run("embed", "--epochs", 60, "-q", "--dim", 2, "--picture", path, "-o", tmp_path / "places.tsv", input=text, check=0)
    assert path.read_bytes() == first
    assert "is a folder" in error("embed", "--picture", tmp_path, input=text, status=1)


def test_long_names_stay_inside_the_picture(tmp_path):
    image = pytest.importorskip("matplotlib.image")
    text = table([(f"src/algorithms/a_long_folder_name_{i}", "src") for i in range(12)])
    done = run("embed", "-q", "--picture", tmp_path / "map.png", "-o", tmp_path / "places.tsv", input=text)
    if "cannot draw plots" in done.err:
        pytest.skip("built without plot support")
    pixels = image.imread(tmp_path / "map.png")
    assert pixels[:, [0, -1]].min() > 0.9 and pixels[[0, -1]].min() > 0.9


def test_refusals(tmp_path):
    out = tmp_path / "places.tsv"
    out.write_text("as it was\n")
    three = "id,name,up\n1,a,\n2,b,1\n"
    assert 'has 3 columns, and begins with "id,name,up"' in error("embed", "-o", out, input=three, status=2)
    assert '--child: standard input has no column "nam"' in error("embed", "--child", "nam", "--parent", "up", input=three, status=2)
    assert '--parent: standard input has no column "u"' in error("embed", "--child", "name", "--parent", "u", input=three, status=2)
    assert "--parent: missing" in error("embed", "--child", "name", input=three, status=2)
    assert "--parent: there is no field 2" in error("embed", input="a\nb\n", status=2)
    assert "no pair of two names" in error("embed", input="a,a\nb,\n", status=1)
    assert "not a fraction" in error("embed", "--test", 1, input=three, status=2)
    assert out.read_text() == "as it was\n"
    assert "cannot be written" in error("embed", "-o", tmp_path / "none" / "x", input="a,b\n", status=1)
    assert "is a folder" in error("embed", "-o", tmp_path, input="a,b\n", status=1)
    out.write_text("dog\t0.1\t0.2\ncat\t0.1\t0.3\n")
    assert 'did you mean "dog"?' in error("embed", "--near", "dgo", out, status=2)
    out.write_text("dog\tanimal\n")
    assert "record 1: expected a name and 1 coordinates" in error("embed", "--near", "dog", out, status=1)
    assert "add --near" in error("embed", "-k", 3, out, status=2)
    assert os.listdir(tmp_path) == ["places.tsv"]
