// SPDX-License-Identifier: AGPL-3.0-or-later
// expression.wgsl - the operators of elementwise_list.h that are the same for all types. WGSL cannot overload operators, so accel_expression.c
// turns each into a call.

fn pick(condition: bool, if_true: T, if_false: T) -> T { return select(if_false, if_true, condition); }
fn is_unequal(a: T, b: T) -> bool { return !is_equal(a, b); }
fn is_greater(a: T, b: T) -> bool { return is_less(b, a); }
fn is_at_least(a: T, b: T) -> bool { return is_at_most(b, a); }
fn both(a: bool, b: bool) -> bool { return a && b; }
fn either(a: bool, b: bool) -> bool { return a || b; }
fn differ(a: bool, b: bool) -> bool { return a != b; }
