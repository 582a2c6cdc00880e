# SPDX-License-Identifier: AGPL-3.0-or-later
"""The networks of examples/python/train_experts.py and train_autoencoder.py, and their conventional PyTorch equivalents.

Used by training.py and by tests of the first losses. Each function in MODELS takes the library, spiraltorch or torch. It returns a
module and step(pictures, labels), which runs one training step and returns the loss.
"""
from __future__ import annotations

import pathlib
import sys
import typing

sys.path.append(str(pathlib.Path(__file__).resolve().parents[2] / "examples/python"))

PIXELS, CLASSES, EXPERTS, PICKED, HIDDEN = 784, 10, 16, 2, 32
FEATURES, CHOSEN = 8192, 32
Model = typing.Tuple[typing.Any, typing.Callable[[typing.Any, typing.Any], float]]


def _usual_experts(torch: typing.Any) -> typing.Any:
    nn = torch.nn

    class Network(nn.Module):  # type: ignore[misc, name-defined]
        """Each expert is a module, which looks at the rows that the gate gave it."""

        def __init__(self) -> None:
            super().__init__()
            self.gate = nn.Linear(PIXELS, EXPERTS)
            self.experts = nn.ModuleList(
                nn.Sequential(nn.Linear(PIXELS, HIDDEN), nn.ReLU(), nn.Linear(HIDDEN, CLASSES)) for _ in range(EXPERTS))

        def forward(self, images: typing.Any) -> typing.Any:
            scores = self.gate(images)
            best, picked = torch.topk(scores, PICKED)
            weights = best.softmax(1)
            answer = images.new_zeros(len(images), CLASSES)
            for number, expert in enumerate(self.experts):
                rows, places = (picked == number).nonzero(as_tuple=True)
                answer = answer.index_add(0, rows, weights[rows, places, None] * expert(images[rows]))
            share = torch.bincount(picked.flatten(), minlength=EXPERTS) / picked.numel()
            return answer, EXPERTS * (share * scores.softmax(1).mean(0)).sum()

        def load(self, state: typing.Mapping[str, typing.Any]) -> None:
            """Takes over the example's parameters, where all experts are in one tensor."""
            parts = {name: torch.tensor(state[name]) for name in ("gate.weight", "gate.bias")}
            for number in range(EXPERTS):
                for place, layer in ((0, "wide"), (2, "narrow")):
                    for name in ("weight", "bias"):
                        parts[f"experts.{number}.{place}.{name}"] = torch.tensor(state[f"{layer}.{name}"][number])
            self.load_state_dict(parts)

    return Network()


def adam(torch: typing.Any, model: typing.Any, lr: float = 1e-3) -> typing.Any:
    """Return the library's fastest Adam. PyTorch has a fused one for CPUs since 2.4, and SpiralTorch's is always fused."""
    options = {"fused": True} if torch.__name__ == "torch" and torch.__version__ >= "2.4" else {}
    return torch.optim.Adam(model.parameters(), lr=lr, **options)


def experts(torch: typing.Any) -> Model:
    """2 of 16 experts, with Adam."""
    import train_experts

    model = train_experts.Network() if torch.__name__ == "spiraltorch" else _usual_experts(torch)
    optimiser = adam(torch, model, 2e-3)

    def step(images: typing.Any, labels: typing.Any) -> float:
        answer, unevenness = model(images)
        loss = torch.nn.functional.cross_entropy(answer, labels)
        optimiser.zero_grad()
        (loss + 0.01 * unevenness).backward()
        optimiser.step()
        return float(loss.item())

    return model, step


def _usual_autoencoder(torch: typing.Any, by_rows: bool) -> typing.Any:
    nn = torch.nn

    class Autoencoder(nn.Module):  # type: ignore[misc, name-defined]
        """All features have a score, and those that are not among the largest become 0."""

        def __init__(self) -> None:
            super().__init__()
            sought = nn.functional.normalize(torch.randn(FEATURES, PIXELS))
            self.encoder, self.decoder = nn.Parameter(sought), nn.Parameter(sought.clone())
            self.bias, self.middle = nn.Parameter(torch.zeros(FEATURES)), nn.Parameter(torch.zeros(PIXELS))

        def forward(self, images: typing.Any) -> typing.Any:
            scores = nn.functional.linear(images - self.middle, self.encoder, self.bias)
            strengths, chosen = torch.topk(scores, CHOSEN)
            if by_rows:
                drawn = nn.functional.embedding_bag(chosen, self.decoder, mode="sum", per_sample_weights=strengths.relu())
            else:
                drawn = torch.zeros_like(scores).scatter(1, chosen, strengths.relu()) @ self.decoder
            return drawn + self.middle

        def load(self, state: typing.Mapping[str, typing.Any]) -> None:
            self.load_state_dict({name: torch.tensor(each) for name, each in state.items()})

    return Autoencoder()


def autoencoder(torch: typing.Any, by_rows: bool = False) -> Model:
    """32 of 8,192 features, with plain descent. by_rows: PyTorch draws by embedding_bag, in place of a product with many zeros."""
    import train_autoencoder

    model = train_autoencoder.Autoencoder() if torch.__name__ == "spiraltorch" else _usual_autoencoder(torch, by_rows)
    optimiser = torch.optim.SGD(model.parameters(), lr=20)

    def step(images: typing.Any, labels: typing.Any) -> float:
        loss = torch.nn.functional.mse_loss(model(images), images)
        optimiser.zero_grad()
        loss.backward()
        optimiser.step()
        return float(loss.item())

    return model, step


MODELS: dict[str, typing.Callable[[typing.Any], Model]] = {
    "experts": experts, "autoencoder": autoencoder, "autoencoder by rows": lambda torch: autoencoder(torch, True),
}
