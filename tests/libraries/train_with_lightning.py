# SPDX-License-Identifier: AGPL-3.0-or-later
"""Trains a classifier with Lightning and torchmetrics: four epochs at once, and two epochs that are resumed from a checkpoint.

    python train_with_lightning.py FOLDER

It writes a dict of arrays to FOLDER/results.pickle, and the checkpoint to FOLDER/two.ckpt.
"""
import pickle
import sys
from pathlib import Path

import lightning
import numpy
import torch
import torchmetrics
from lightning.pytorch.callbacks import EarlyStopping, LearningRateMonitor, ModelCheckpoint
from lightning.pytorch.loggers import CSVLogger, TensorBoardLogger
from lightning.pytorch.utilities.model_summary import ModelSummary
from torch import nn
from torch.utils.data import DataLoader, TensorDataset

FOLDER = Path(sys.argv[1])


class Classifier(lightning.LightningModule):
    def __init__(self, width=16, lr=0.02):
        super().__init__()
        self.save_hyperparameters()
        self.example_input_array = torch.zeros(2, 1, 6, 6)
        self.features = nn.Sequential(nn.Conv2d(1, 4, 3, bias=False), nn.BatchNorm2d(4), nn.ReLU(), nn.Flatten())
        self.head = nn.Sequential(nn.Linear(64, width), nn.Tanh(), nn.Linear(width, 3))
        self.accuracy = torchmetrics.Accuracy("multiclass", num_classes=3)
        self.metrics = torchmetrics.MetricCollection({"f1": torchmetrics.F1Score("multiclass", num_classes=3, average="macro"),
                                                      "auroc": torchmetrics.AUROC("multiclass", num_classes=3)})
        self.losses = []

    def forward(self, x):
        return self.head(self.features(x))

    def training_step(self, batch, number):
        logits = self(batch[0])
        loss = nn.functional.cross_entropy(logits, batch[1])
        self.accuracy(logits, batch[1])
        self.log_dict({"loss": loss, "accuracy": self.accuracy}, on_epoch=True, prog_bar=True)
        self.losses.append(loss.item())
        return loss

    def validation_step(self, batch, number):
        self.metrics.update(self(batch[0]), batch[1])
        self.log_dict(self.metrics)

    def configure_optimizers(self):
        optimizer = torch.optim.AdamW(self.parameters(), self.hparams.lr)
        return [optimizer], [torch.optim.lr_scheduler.StepLR(optimizer, 1, 0.7)]


def loader(seed):
    x = torch.tensor(numpy.random.default_rng(seed).standard_normal((80, 1, 6, 6), "float32"))
    return DataLoader(TensorDataset(x, x.reshape(80, 3, 12).sum(2).argmax(1)), batch_size=16)


def fit(epochs, checkpoint=None):
    lightning.seed_everything(0)
    model = Classifier()
    trainer = lightning.Trainer(accelerator="cpu", max_epochs=epochs, gradient_clip_val=1, log_every_n_steps=1,
                                logger=[CSVLogger(FOLDER), TensorBoardLogger(FOLDER, "board")],
                                callbacks=[ModelCheckpoint(monitor="auroc", mode="max"), EarlyStopping("auroc", patience=9, mode="max"),
                                           LearningRateMonitor()])
    trainer.fit(model, loader(1), loader(2), ckpt_path=checkpoint)
    return trainer, model


_, whole = fit(4)
trainer, first = fit(2)
trainer.save_checkpoint(FOLDER / "two.ckpt")
trainer, second = fit(4, FOLDER / "two.ckpt")
best = Classifier.load_from_checkpoint(trainer.checkpoint_callback.best_model_path, map_location="cpu").eval()
results = {
    "losses": whole.losses, "resumed losses": first.losses + second.losses, "steps": trainer.global_step,
    "metrics": list(trainer.validate(second, loader(2))[0].values()), "logits": best(loader(2).dataset[:8][0]).tolist(),
    "flops": [ModelSummary(best).total_flops, *(sum(each.values()) for each in ModelSummary(best).flop_counts.values())],
}
(FOLDER / "results.pickle").write_bytes(pickle.dumps({name: numpy.array(value) for name, value in results.items()}))
