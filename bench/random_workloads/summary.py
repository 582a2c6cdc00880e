# SPDX-License-Identifier: AGPL-3.0-or-later
"""The Markdown report: a histogram of the speedups, their breakdown, and the kinds of call in which a peer is faster."""
from __future__ import annotations

import bisect
import itertools
import math
import statistics
from collections import Counter, defaultdict
from collections.abc import Callable, Sequence

from report import Cell, geometric_mean, number, print_table

from random_workloads.measure import OURS, Outcome

SPEEDUP_EDGES = [0.25, 0.5, 1, 2, 4, 8, 16, 32]
SIZE_EDGES = [3000, 100_000]
BAR_WIDTH = 30
LONG_CALL_SECONDS = 100e-6
SLOW_CALL_SECONDS, MAX_LOSS = 1e-3, 1.5  # calls that take longer and lose by more are all named
MIN_LOSSES, MAX_KINDS = 3, 12  # of the kinds that are named


def range_names(edges: Sequence[float]) -> list[str]:
    return [f"under {edges[0]:,}", *(f"{low:,} to {high:,}" for low, high in itertools.pairwise(edges)), f"{edges[-1]:,} or more"]


def size_class(outcome: Outcome) -> str:
    return f"{range_names(SIZE_EDGES)[bisect.bisect(SIZE_EDGES, outcome.elements)]} elements"


def labels(outcome: Outcome) -> list[str]:
    return [value if trait in ("call", "container", "dtype", "shape") else f"{trait}={value}" for trait, value in outcome.traits.items()]


def share_below(outcomes: Sequence[Outcome], speedup: float) -> float:
    return sum(outcome.speedup < speedup for outcome in outcomes) / len(outcomes)


def mean_speedup(outcomes: Sequence[Outcome]) -> float:
    return geometric_mean(outcome.speedup for outcome in outcomes)


def standard_error(outcomes: Sequence[Outcome]) -> float:
    """Return how much the geometric mean varies between seeds, by the delta method. It needs at least two outcomes."""
    deviation = statistics.stdev(math.log(outcome.speedup) for outcome in outcomes)
    return mean_speedup(outcomes) * deviation / math.sqrt(len(outcomes))


def print_histogram(outcomes: Sequence[Outcome]) -> None:
    counts = Counter(bisect.bisect(SPEEDUP_EDGES, outcome.speedup) for outcome in outcomes)
    scale = BAR_WIDTH / max(counts.values())
    print_table(["Speedup", "Calls", "Histogram"],
                ([name, counts[i], "█" * round(counts[i] * scale)] for i, name in enumerate(range_names(SPEEDUP_EDGES))))


def print_breakdown(title: str, outcomes: Sequence[Outcome], group_of: Callable[[Outcome], str]) -> None:
    groups = defaultdict(list)
    for outcome in outcomes:
        groups[group_of(outcome)].append(outcome)
    rows: list[list[Cell]] = []
    for name, members in sorted(groups.items(), key=lambda group: mean_speedup(group[1])):
        speedups = [member.speedup for member in members]
        rows.append([name, len(members), sum(speedup < 1 for speedup in speedups), mean_speedup(members), min(speedups)])
    print_table([title, "Calls", "Slower", "Mean speedup", "Worst"], rows)


def print_flag(outcomes: Sequence[Outcome]) -> None:
    """Compare the calls under --accelerate with the same calls without it, by library and size."""
    groups = defaultdict(list)
    for outcome in sorted(outcomes, key=lambda outcome: (outcome.traits["call"], outcome.elements)):
        if outcome.flag_speedup:
            groups[f"{outcome.traits['call']}, {size_class(outcome)}"].append(outcome.flag_speedup)

    rows: list[list[Cell]] = [[name, len(speedups), sum(speedup < 1 for speedup in speedups), geometric_mean(speedups), min(speedups)]
                              for name, speedups in groups.items()]
    if rows:
        print_table(["With the flag, against the same call without it", "Calls", "Slower", "Mean speedup", "Worst"], rows)


def losing_kinds(outcomes: Sequence[Outcome]) -> list[tuple[str, list[Outcome]]]:
    """Return the kinds of call that best explain the losses, each with its calls that no earlier kind has.

    A kind is a function or a container, with at most one more trait. Its score is its number of losses times their share of its calls.
    """
    kinds = defaultdict(set)
    for i, outcome in enumerate(outcomes):
        subjects = [outcome.traits[trait] for trait in ("call", "container") if trait in outcome.traits]
        for subject in subjects:
            kinds[subject].add(i)
            for label in [size_class(outcome), *labels(outcome)]:
                if label != subject:
                    kinds[f"{subject}, {label}"].add(i)
    losses = {i for i, outcome in enumerate(outcomes) if outcome.speedup < 1}
    found: list[tuple[str, list[Outcome]]] = []
    while len(found) < MAX_KINDS:
        scores = {kind: len(calls & losses) ** 2 / len(calls) for kind, calls in kinds.items() if len(calls & losses) >= MIN_LOSSES}
        if not scores:
            break
        worst = max(scores, key=scores.__getitem__)
        covered = kinds.pop(worst)
        found.append((worst, [outcomes[i] for i in sorted(covered)]))
        for calls in kinds.values():
            calls -= covered
    return found


def print_losing_kinds(outcomes: Sequence[Outcome]) -> None:
    rows: list[list[Cell]] = []
    for kind, members in losing_kinds(outcomes):
        losses = [member for member in members if member.speedup < 1]
        winner = Counter(loss.best_peer for loss in losses).most_common(1)[0][0]
        rows.append([kind, len(members), len(losses), mean_speedup(losses), f"`{winner}`"])
    if rows:
        print_table(["Kind of call that loses", "Calls", "Slower", "Their mean speedup", "Usual winner"], rows)


def print_worst(outcomes: Sequence[Outcome], count: int) -> None:
    worst = sorted(outcomes, key=lambda outcome: outcome.speedup)[:count]
    print_table(["Case", "Worst calls", "Time (µs)", "Speedup", "Best peer"],
                ([str(each.number), ", ".join(labels(each)), 1e6 * each.seconds[OURS], each.speedup, f"`{each.best_peer}`"]
                 for each in worst))


def print_cold_and_long(outcomes: Sequence[Outcome]) -> None:
    sentences = [f"With cold caches, the mean is {number(geometric_mean(outcome.cold_speedup for outcome in outcomes))}."]
    if long_calls := [outcome for outcome in outcomes if outcome.seconds[OURS] > LONG_CALL_SECONDS]:
        worst = min(long_calls, key=lambda outcome: outcome.speedup)
        sentences.append(f"Among the {len(long_calls):,} calls that take over {1e6 * LONG_CALL_SECONDS:.0f} µs, the worst speedup is "
                         f"{number(worst.speedup)} (case {worst.number}).")
    losses = [str(each.number) for each in outcomes if each.seconds[OURS] > SLOW_CALL_SECONDS and each.speedup < 1 / MAX_LOSS]
    cases = ", ".join(losses) or "none"
    sentences.append(f"Calls of over {1e3 * SLOW_CALL_SECONDS:.0f} ms that lose by more than {MAX_LOSS} times: {cases}.")
    print(*sentences, end="\n\n")


def print_report(outcomes: Sequence[Outcome], worst: int) -> None:
    error = f", with a standard error of {standard_error(outcomes):.2f}" if len(outcomes) > 1 else ""
    # The README quotes the first paragraph, so it must make sense by itself.
    print(f"On {len(outcomes):,} calls drawn at random, the geometric mean speedup is **{number(mean_speedup(outcomes))}**{error}.\n\n"
          f"**A peer is faster on {share_below(outcomes, 1):.1%}** of them. "
          f"Including those, {share_below(outcomes, 2):.1%} have a speedup under 2.\n")
    print_cold_and_long(outcomes)
    print_histogram(outcomes)
    print_losing_kinds(outcomes)
    print_breakdown("Size", outcomes, size_class)
    print_breakdown("Function", outcomes, lambda outcome: outcome.traits["call"])
    print_flag(outcomes)
    print_worst(outcomes, worst)
