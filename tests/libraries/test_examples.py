# SPDX-License-Identifier: AGPL-3.0-or-later
"""The documented examples of the supported packages for pretrained models give PyTorch's numbers. `pytest -s` shows the differences."""
import pytest

numpy = pytest.importorskip("numpy")
environments = pytest.importorskip("environments")

PINNED = {requirement.partition("==")[0]: requirement for requirement in environments.EXTRA}
# For each package: its program, and what PyTorch needs besides to write the checkpoints.
PROGRAMS = {"easyocr": ["run_easyocr"], "flair": ["run_flair"], "geoopt": ["run_geoopt"], "gliner": ["run_gliner"],
            "keybert": ["run_keybert"], "open-clip-torch": ["run_open_clip"],
            "openai-whisper": ["run_whisper", "huggingface-hub", "safetensors"], "peft": ["run_peft"],
            "sentence-transformers": ["run_sentence_transformers"], "stanza": ["run_stanza"], "ultralytics": ["run_ultralytics"]}


def assert_same(found, expected):
    """Arrays agree within 1e-4, and all else is equal. Empty or constant results would prove nothing."""
    assert found.keys() == expected.keys()
    arrays = [name for name in expected if isinstance(expected[name], numpy.ndarray)]
    for name in arrays:
        assert (found[name].shape, found[name].dtype) == (expected[name].shape, expected[name].dtype), name
        assert expected[name].size == 1 or numpy.ptp(expected[name]) > 0.01, name
    differences = {name: float(abs(found[name] - expected[name]).max()) for name in arrays}
    print(*(f"\n{name}: {each:.1e} in values up to {abs(expected[name]).max():.3g}" for name, each in differences.items()))
    # GPT-2's logits are near -100, where float32 has steps of 8e-6.
    assert arrays and all(each <= (2e-4 if name == "gpt2" else 1e-4) for name, each in differences.items()), differences
    for name in expected.keys() - arrays:
        assert expected[name] and found[name] == expected[name], name


@pytest.mark.parametrize("package", PROGRAMS)
def test_package(package, results_of):
    program, *to_create = PROGRAMS[package]
    assert_same(*results_of(program, PINNED.get(package, package), to_create=to_create))


@pytest.mark.parametrize("version", [pytest.param(environments.OLDER_TRANSFORMERS[0], id="oldest"), *environments.OLDER_TRANSFORMERS[1:],
                                     pytest.param(None, id="newest")])
def test_transformers(version, results_of):
    assert_same(*results_of("run_transformers", f"transformers=={version}" if version else "transformers"))
