# SPDX-License-Identifier: AGPL-3.0-or-later
"""Trains a small UNet with diffusers, saves it, loads it through accelerate's init_empty_weights, and samples from it.

    python train_with_diffusers.py FOLDER

It writes a dict of arrays to FOLDER/results.pickle, and the pipeline to FOLDER/pipeline.
"""
import pickle
import sys
from pathlib import Path

import accelerate
import numpy
import torch
from diffusers import DDIMPipeline, DDPMPipeline, DDPMScheduler, UNet2DModel
from diffusers.optimization import get_cosine_schedule_with_warmup
from diffusers.training_utils import EMAModel

FOLDER = Path(sys.argv[1])

torch.manual_seed(0)
model = UNet2DModel(sample_size=8, in_channels=1, out_channels=1, layers_per_block=1, block_out_channels=(8, 16), norm_num_groups=4,
                    down_block_types=("DownBlock2D", "AttnDownBlock2D"), up_block_types=("AttnUpBlock2D", "UpBlock2D"))
scheduler = DDPMScheduler(50, beta_schedule="squaredcos_cap_v2")
optimizer = torch.optim.AdamW(model.parameters(), 2e-3)
schedule, average = get_cosine_schedule_with_warmup(optimizer, 2, 30), EMAModel(model.parameters())
images, losses = torch.linspace(-1, 1, 8).expand(8, 1, 8, 8), []
for _ in range(20):
    noise, steps = torch.randn(images.shape), torch.randint(0, 50, (8,))
    loss = torch.nn.functional.mse_loss(model(scheduler.add_noise(images, noise, steps), steps).sample, noise)
    optimizer.zero_grad()
    loss.backward()
    torch.nn.utils.clip_grad_norm_(model.parameters(), 1)
    optimizer.step()
    schedule.step()
    average.step(model.parameters())
    losses.append(loss.item())

average.copy_to(model.parameters())
DDPMPipeline(model, scheduler).save_pretrained(FOLDER / "pipeline")
samples = [kind.from_pretrained(FOLDER / "pipeline")(2, generator=torch.Generator().manual_seed(1), num_inference_steps=5,
                                                     output_type="np").images
           for kind in (DDPMPipeline, DDIMPipeline)]
with accelerate.init_empty_weights():
    is_meta = [each.is_meta for each in UNet2DModel.from_config(model.config).parameters()]

results = {"losses": losses, "samples": samples, "is_meta": is_meta}
(FOLDER / "results.pickle").write_bytes(pickle.dumps({name: numpy.array(value) for name, value in results.items()}))
