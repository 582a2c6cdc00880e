# SPDX-License-Identifier: AGPL-3.0-or-later
"""Selection on partitioned data: the tasks that Dask and Spark run, and PartialQuantile."""
