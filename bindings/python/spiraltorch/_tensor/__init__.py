# SPDX-License-Identifier: AGPL-3.0-or-later
"""spiraltorch.Tensor and the functions that create and combine tensors.

Tensor is built in four steps: base.py, methods.py, grad_methods.py and tensor.py. Nearly all its methods, and the functions in
functions.py, come from the table in the operators subpackage. The modules that these call come before the class, so at run time they know
it only as its base class. Import tensor.py before calling them: it registers the class with the engine.
"""
