# SPDX-License-Identifier: AGPL-3.0-or-later
"""Learning rate schedulers and weight averaging, compared with PyTorch's."""
import copy

import numpy
import pytest

pytestmark = [pytest.mark.torch, pytest.mark.filterwarnings("ignore::UserWarning")]
theirs = pytest.importorskip("torch")
import spiraltorch as ours  # noqa: E402

SCHEDULERS = {
    "step": lambda s, o: s.StepLR(o, 3, 0.5),
    "multistep": lambda s, o: s.MultiStepLR(o, [0, 4, 4, 15], 0.5),
    "exponential": lambda s, o: s.ExponentialLR(o, 0.9),
    "constant": lambda s, o: s.ConstantLR(o, 0.25, 12),
    "linear": lambda s, o: s.LinearLR(o, 0.1, 0.8, 14),
    "polynomial": lambda s, o: s.PolynomialLR(o, 15, 2),
    "cosine": lambda s, o: s.CosineAnnealingLR(o, 7, 0.01),
    "lambda": lambda s, o: s.LambdaLR(o, [lambda epoch: epoch / 5, lambda epoch: 0.9**epoch]),
    "multiplicative": lambda s, o: s.MultiplicativeLR(o, lambda epoch: 1 - 1 / (epoch + 3)),
    "restarts": lambda s, o: s.CosineAnnealingWarmRestarts(o, 3, 2, 0.01),
    "equal restarts": lambda s, o: s.CosineAnnealingWarmRestarts(o, 4),
    "cyclic": lambda s, o: s.CyclicLR(o, 0.1, [0.5, 0.9], 3, 4, "triangular2"),
    "decaying cycles": lambda s, o: s.CyclicLR(o, 0.1, 0.5, 4, mode="exp_range", gamma=0.9, cycle_momentum=False),
    "one cycle": lambda s, o: s.OneCycleLR(o, [0.5, 0.9], 21),
    "three phases": lambda s, o: s.OneCycleLR(o, 0.5, epochs=3, steps_per_epoch=7, anneal_strategy="linear", three_phase=True),
    "plateau": lambda s, o: s.ReduceLROnPlateau(o, patience=1, factor=0.5, cooldown=1, min_lr=[0.02, 0]),
    "rising plateau": lambda s, o: s.ReduceLROnPlateau(o, "max", patience=2, threshold=0.2, threshold_mode="abs"),
    "warmup": lambda s, o: s.SequentialLR(o, [s.LinearLR(o, 0.1, 1, 4), s.CosineAnnealingLR(o, 9), s.ExponentialLR(o, 0.5)], [4, 13]),
    "chained": lambda s, o: s.ChainedScheduler([s.ConstantLR(o, 0.5, 3), s.ExponentialLR(o, 0.9), s.LinearLR(o)]),
}


def create(torch, make):
    groups = [{"params": [torch.ones(1, requires_grad=True)], "lr": lr} for lr in (0.1, 0.4)]
    return make(torch.optim.lr_scheduler, torch.optim.SGD(groups, 0.1, momentum=0.5))


def schedule(scheduler, epochs):
    rows = []
    for epoch in epochs:
        rows.append([group[name] for group in scheduler.optimizer.param_groups for name in ("lr", "momentum")])
        scheduler.step(*[1 + (epoch % 7) / 10] * hasattr(scheduler, "patience"))
    return numpy.array(rows)


@pytest.mark.parametrize("name", SCHEDULERS)
def test_schedules_are_pytorchs_and_resume(name, tmp_path):
    mine, reference = create(ours, SCHEDULERS[name]), create(theirs, SCHEDULERS[name])
    numpy.testing.assert_allclose(schedule(mine, range(10)), schedule(reference, range(10)), atol=1e-13)
    ours.save([mine.optimizer.state_dict(), mine.state_dict()], tmp_path / "states.pt")
    states = [ours.load(tmp_path / "states.pt"), copy.deepcopy([reference.optimizer.state_dict(), reference.state_dict()])]
    expected = schedule(reference, range(10, 20))
    for optimizer_state, state in states:
        resumed = create(ours, SCHEDULERS[name])
        resumed.optimizer.load_state_dict(optimizer_state)
        resumed.load_state_dict(state)
        numpy.testing.assert_allclose(schedule(resumed, range(10, 20)), expected, atol=1e-13)
        assert resumed.get_last_lr() == [group["lr"] for group in resumed.optimizer.param_groups]


@pytest.mark.parametrize("name", ["step", "multistep", "exponential", "constant", "linear", "polynomial", "cosine", "lambda", "restarts"])
def test_going_to_an_epoch(name):
    mine, reference = create(ours, SCHEDULERS[name]), create(theirs, SCHEDULERS[name])
    for epoch in (5, 17, *[9.5] * (name == "restarts"), 2, None):
        mine.step(epoch)
        reference.step(epoch)
        assert mine.get_last_lr() == pytest.approx(reference.get_last_lr(), abs=1e-13)


@pytest.mark.parametrize("message, make", [
    ("lr_lambda: has 1 values", lambda s, o: s.LambdaLR(o, [abs])), ("total_steps", lambda s, o: s.OneCycleLR(o, 0.1)),
    ("total_steps is 2", lambda s, o: schedule(s.OneCycleLR(o, 0.1, 2), range(3))), ("mode", lambda s, o: s.ReduceLROnPlateau(o, "least")),
    ("milestones", lambda s, o: s.SequentialLR(o, [s.LinearLR(o)], [2])), ("T_max", lambda s, o: s.CosineAnnealingLR(o, 0)),
    ("no T_max", lambda s, o: s.CosineAnnealingLR(o, 3).load_state_dict(s.StepLR(o, 1).state_dict()))])
def test_invalid_arguments(message, make):
    with pytest.raises(ValueError, match=message):
        create(ours, make)


@pytest.mark.parametrize("options", [{}, {"avg_fn": lambda average, value, count: 0.75 * average + 0.25 * value}])
def test_weight_averaging(options):
    def average(torch):
        swa, model = torch.optim.swa_utils, torch.nn.BatchNorm1d(2)
        optimizer = torch.optim.SGD(model.parameters(), 0.3)
        averaged, scheduler = swa.AveragedModel(model, **options), swa.SWALR(optimizer, 0.05, 3)
        batches = [torch.arange(6.0).reshape(3, 2)**power for power in (1, 2, 0.5, 1, 2)]
        for batch in batches:
            optimizer.zero_grad()
            (model(batch) - 2).square().mean().backward()
            optimizer.step()
            scheduler.step()
            averaged.update_parameters(model)
        swa.update_bn(batches, averaged)
        return [*averaged.eval()(batches[0]).flatten().tolist(), int(averaged.n_averaged), averaged.module.momentum]

    assert average(ours) == pytest.approx(average(theirs), abs=1e-5)


@pytest.mark.skipif(theirs.__version__ < "2.16", reason="earlier releases of PyTorch may leave all submodules in training mode")
def test_update_bn_averages_all_calls_of_batch_norms_only():
    def statistics(torch):
        nn = torch.nn
        shared, frozen, instance = nn.BatchNorm1d(2), nn.BatchNorm1d(2), nn.InstanceNorm1d(2, track_running_stats=True)
        frozen.running_mean += 3
        frozen.track_running_stats = False
        foreign = nn.Identity()  # like torchvision's FrozenBatchNorm2d
        foreign.register_buffer("running_mean", torch.ones(2))
        shared.running_var *= float("nan")
        model = nn.Sequential(shared, nn.Tanh().eval(), shared, frozen, foreign, instance, nn.LazyBatchNorm1d())
        model[-1](torch.arange(8.0).reshape(4, 2))

        torch.optim.swa_utils.update_bn([torch.arange(24.0).reshape(3, 2, 4)**power for power in (1, 0.5, 1.5)], model)
        buffers = [number for name, x in model.named_buffers() if name != "5.num_batches_tracked" for number in x.flatten().tolist()]
        return [*buffers, shared.momentum, *(float(module.training) for module in model.modules())]

    assert statistics(ours) == pytest.approx(statistics(theirs), rel=1e-5, abs=1e-6)


def test_update_bn_keeps_a_batch_norm_that_stays_in_evaluation_mode():
    class Frozen(ours.nn.BatchNorm1d):
        def train(self, mode=True):
            return super().train(False)

    model = ours.nn.Sequential(Frozen(1, eps=0), ours.nn.LazyBatchNorm1d()).eval()
    model[0].running_mean.fill_(3)
    ours.optim.swa_utils.update_bn([ours.tensor([[4.0], [6.0]])], model)
    assert [norm.running_mean.item() for norm in model] == [3, 2] and not model[1].training
