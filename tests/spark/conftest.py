# SPDX-License-Identifier: AGPL-3.0-or-later
"""Spark sessions whose servers all listen on the loopback interface. ST_TEST_SPARK names an environment of tools/get_clusters.sh."""
import contextlib
import os
import socket
import sys
from pathlib import Path

import pytest

if "ST_TEST_SPARK" in os.environ:
    for folder in map(str, Path(os.environ["ST_TEST_SPARK"]).glob("lib/python*/site-packages")):
        sys.path.insert(0, folder)
        os.environ["PYTHONPATH"] = os.pathsep.join(filter(None, [folder, os.environ.get("PYTHONPATH")]))

OPTIONS = {"spark.driver.host": "127.0.0.1", "spark.driver.bindAddress": "127.0.0.1", "spark.ui.enabled": "false",
           "spark.master.rest.enabled": "false", "spark.connect.grpc.binding.address": "127.0.0.1",
           "spark.ui.showConsoleProgress": "false", "spark.sql.shuffle.partitions": "5", "spark.sql.session.timeZone": "Asia/Tokyo",
           "spark.driver.memory": "512m", "spark.driver.maxResultSize": "4m",
           "spark.driver.extraJavaOptions": "-XX:TieredStopAtLevel=1", "spark.executor.extraJavaOptions": "-XX:TieredStopAtLevel=1"}


def import_pyspark():
    return pytest.importorskip("pyspark", reason="pyspark is not installed (sh tools/get_clusters.sh)")


@contextlib.contextmanager
def session_on(master, folder, options):
    pyspark = import_pyspark()
    with pytest.MonkeyPatch.context() as patch:
        patch.setenv("PYSPARK_PYTHON", sys.executable)
        patch.setenv("SPARK_LOCAL_IP", "127.0.0.1")  # for the master, the workers, their web pages and the block managers
        patch.setenv("SPARK_SCALA_VERSION", "2.13")
        (folder / "jars").symlink_to(Path(pyspark.__file__).parent / "jars")
        for name in ("bin", "python"):
            (folder / name).symlink_to(Path(pyspark.__file__).parent / name)
        patch.setenv("SPARK_HOME", str(folder))  # where workers write their logs
        options = {**OPTIONS, "spark.sql.warehouse.dir": str(folder / "warehouse"), **options}
        with pyspark.sql.SparkSession.builder.master(master).config(map=options).getOrCreate() as session:
            session.sparkContext.setLogLevel("OFF")
            yield session


@pytest.fixture(scope="module")
def classic(tmp_path_factory):
    """A local session, whose JVM is also a Spark Connect server."""
    with socket.create_server(("127.0.0.1", 0)) as probe:
        port = probe.getsockname()[1]
    options = {"spark.plugins": "org.apache.spark.sql.connect.SparkConnectPlugin", "spark.connect.grpc.binding.port": str(port)}
    with session_on("local[2]", tmp_path_factory.mktemp("spark"), options) as session:
        yield session


@pytest.fixture
def connect(classic, monkeypatch):
    remote = pytest.importorskip("pyspark.sql.connect.session", reason="Spark Connect's packages are not installed")
    monkeypatch.setenv("SPARK_CONNECT_MODE_ENABLED", "1")
    session = remote.SparkSession(f"sc://127.0.0.1:{classic.conf.get('spark.connect.grpc.binding.port')}")
    remote.SparkSession._set_default_and_active_session(session)
    yield session
    session.stop()


@pytest.fixture(scope="module")
def cluster(tmp_path_factory):
    """A master, and two workers with an executor process each."""
    options = {"spark.executor.memory": "600m", "spark.executorEnv.SPARK_LOCAL_IP": "127.0.0.1",
               "spark.plugins": "", "spark.shuffle.io.retryWait": "100ms"}
    with session_on("local-cluster[2,1,600]", tmp_path_factory.mktemp("spark"), options) as session:
        yield session
