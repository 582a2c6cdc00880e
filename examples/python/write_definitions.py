# SPDX-License-Identifier: AGPL-3.0-or-later
"""Trains a small GPT on WordNet's definitions, then generates new ones. To run it in PyTorch, change only the imports.

    python write_definitions.py [STEPS]      (Debian: wordnet-base)
"""
import sys
import typing

import spiraltorch as torch
import spiraltorch.nn as nn
import spiraltorch.nn.functional as F
from spiraltorch import optim

POSITIONS, WIDTH, HEADS, LAYERS, BATCH = 64, 128, 4, 4, 12


def definitions() -> typing.Iterator[str]:
    """Lines such as "dog: a member of the genus Canis ..."."""
    with open("/usr/share/wordnet/data.noun", encoding="utf-8") as lines:
        for line in lines:
            if not line.startswith("  "):
                word, _, meaning = line.split()[4].replace("_", " "), *line.partition("| ")[1:]
                yield f"{word}: {meaning.partition('; ')[0].strip()}\n"


class Block(nn.Module):
    def __init__(self) -> None:
        super().__init__()
        self.ln1, self.ln2 = nn.LayerNorm(WIDTH), nn.LayerNorm(WIDTH)
        self.attention = nn.MultiheadAttention(WIDTH, HEADS, batch_first=True)
        self.wide, self.narrow = nn.Linear(WIDTH, 4 * WIDTH), nn.Linear(4 * WIDTH, WIDTH)

    def forward(self, x: torch.Tensor) -> torch.Tensor:
        h = self.ln1(x)
        unseen = torch.triu(torch.ones(x.shape[1], x.shape[1]), 1) > 0
        x = x + self.attention(h, h, h, attn_mask=unseen, need_weights=False)[0]
        result: torch.Tensor = x + self.narrow(F.gelu(self.wide(self.ln2(x))))
        return result


class GPT(nn.Module):
    def __init__(self, letters: int) -> None:
        super().__init__()
        self.letter, self.position = nn.Embedding(letters, WIDTH), nn.Embedding(POSITIONS, WIDTH)
        self.blocks = nn.Sequential(*[Block() for _ in range(LAYERS)])
        self.ln, self.head = nn.LayerNorm(WIDTH), nn.Linear(WIDTH, letters)

    def forward(self, x: torch.Tensor) -> torch.Tensor:
        result: torch.Tensor = self.head(self.ln(self.blocks(self.letter(x) + self.position(torch.arange(x.shape[1])))))
        return result


def batches(text: torch.Tensor, steps: int) -> typing.Iterator[typing.Tuple[torch.Tensor, torch.Tensor]]:
    for _ in range(steps):
        starts = torch.randint(0, len(text) - POSITIONS - 1, (BATCH,)).tolist()
        yield torch.stack([text[i:i + POSITIONS] for i in starts]), torch.stack([text[i + 1:i + POSITIONS + 1] for i in starts])


def train(model: nn.Module, text: torch.Tensor, steps: int) -> typing.Iterator[float]:
    """Yields the loss of each step."""
    optimiser = optim.AdamW(model.parameters(), lr=1e-3)
    for x, y in batches(text, steps):
        loss = F.cross_entropy(model(x).reshape(BATCH * POSITIONS, -1), y.reshape(-1))
        optimiser.zero_grad()
        loss.backward()
        optimiser.step()
        yield loss.item()


def write(model: nn.Module, text: torch.Tensor, letters: typing.List[str], count: int) -> str:
    """Goes on from a text, a letter at a time."""
    with torch.no_grad():
        for _ in range(count):
            scores = model(text[-POSITIONS:].reshape(1, -1))[:, -1]
            text = torch.cat([text, torch.multinomial(F.softmax(scores, dim=-1), 1).reshape(-1)])
    return "".join(letters[i] for i in text.tolist())


def main() -> None:
    steps = int(sys.argv[1]) if len(sys.argv) > 1 else 2000
    text = "".join(definitions())
    letters = sorted(set(text))
    numbers = {letter: i for i, letter in enumerate(letters)}
    data = torch.tensor([numbers[letter] for letter in text])
    torch.manual_seed(1)
    model = GPT(len(letters))
    for step, loss in enumerate(train(model, data, steps), 1):
        if step % 100 == 0 or step == steps:
            print(f"step {step}: {loss:.2f} nats per character", flush=True)
    print(write(model, torch.tensor([numbers["\n"]]), letters, 400))


if __name__ == "__main__":
    main()
