# SPDX-License-Identifier: AGPL-3.0-or-later
"""The documentation's example for Spark, in local mode on the loopback interface. tools/get_clusters.sh installs PySpark."""
import sys

import numpy as np
import pytest
from doc_examples import page_examples

import spiraltorch as st


def test_the_pages_example(monkeypatch):
    pyspark = pytest.importorskip("pyspark", reason="pyspark is not installed")
    monkeypatch.setenv("PYSPARK_PYTHON", sys.executable)
    monkeypatch.setenv("SPARK_LOCAL_IP", "127.0.0.1")
    names = {}
    exec(next(block.text for block in page_examples("spark") if "mapPartitions" in block.text), names)
    whole = np.sin(np.arange(10_000.0))
    options = [("spark.driver.host", "127.0.0.1"), ("spark.driver.bindAddress", "127.0.0.1"), ("spark.ui.enabled", "false")]
    with pyspark.SparkContext("local[1]", conf=pyspark.SparkConf().setAll(options)) as spark:
        assert names["quantile"](spark.parallelize(whole.tolist(), 3), 0.99) == st.quantile(whole, 0.99)
