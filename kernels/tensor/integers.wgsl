// SPDX-License-Identifier: AGPL-3.0-or-later
// integers.wgsl - the operators and helpers of elementwise_list.h for 64-bit integers, as in map_integer_helpers.h.

alias T = vec2<u32>;

fn pack(a: T) -> Bits { return a; }
fn unpack(a: Bits) -> T { return a; }
fn truth(condition: bool) -> T { return T(u32(condition), 0u); }
fn number(value: i32) -> T { return widen(bitcast<u32>(value)); }
fn lowest() -> T { return T(0u, SIGN_BIT); }
fn highest() -> T { return T(0xffffffffu, ~SIGN_BIT); }

fn is_nan(a: T) -> bool { return false; }
fn is_inf(a: T) -> bool { return false; }
fn has_sign_bit(a: T) -> bool { return a.y >= SIGN_BIT; }
fn is_equal(a: T, b: T) -> bool { return a.x == b.x && a.y == b.y; }
fn is_below(a: T, b: T) -> bool { return a.y < b.y || (a.y == b.y && a.x < b.x); } // as unsigned numbers
fn is_less(a: T, b: T) -> bool { return is_below(T(a.x, a.y ^ SIGN_BIT), T(b.x, b.y ^ SIGN_BIT)); }
fn is_at_most(a: T, b: T) -> bool { return !is_less(b, a); }

fn negative(a: T) -> T { return wide_negative(a); }
fn plus(a: T, b: T) -> T { return wide_sum(a, b); }
fn minus(a: T, b: T) -> T { return wide_sum(a, wide_negative(b)); }
fn times(a: T, b: T) -> T { return wide_product(a, b); }
fn bits_not(a: T) -> T { return T(~a.x, ~a.y); }
fn bits_and(a: T, b: T) -> T { return a & b; }
fn bits_or(a: T, b: T) -> T { return a | b; }
fn bits_xor(a: T, b: T) -> T { return a ^ b; }

fn fn_conj(a: T) -> T { return a; }
fn fn_floor(a: T) -> T { return a; }
fn fn_trunc(a: T) -> T { return a; }
fn fn_round(a: T) -> T { return a; }
fn fn_abs(a: T) -> T { return negative_if(a, has_sign_bit(a)); }
fn fn_cube(a: T) -> T { return times(times(a, a), a); }

struct Division {
    quotient: T,
    remainder: T,
}

// Unsigned division of values of at most 2^63. It uses binary long division, unless both fit in 32 bits. Division by 0 gives 0, remainder
// 0.
fn divide_sizes(a: T, b: T) -> Division {
    if ((b.x | b.y) == 0u) {
        return Division(b, b);
    }
    if ((a.y | b.y) == 0u) {
        return Division(T(a.x / b.x, 0u), T(a.x % b.x, 0u));
    }
    var quotient = a;
    var rest = T(0u, 0u);
    for (var bit = 0u; bit < 64u; bit++) {
        rest = wide_left(rest, 1u) | T(quotient.y >> 31u, 0u);
        quotient = wide_left(quotient, 1u);
        if (!is_below(rest, b)) {
            rest = minus(rest, b);
            quotient.x |= 1u;
        }
    }
    return Division(quotient, rest);
}

fn fn_divide(a: T, b: T) -> T {
    return negative_if(divide_sizes(fn_abs(a), fn_abs(b)).quotient, has_sign_bit(a) != has_sign_bit(b));
}

fn fn_fmod(a: T, b: T) -> T {
    return negative_if(divide_sizes(fn_abs(a), fn_abs(b)).remainder, has_sign_bit(a));
}

fn fn_shift_left(a: T, count: T) -> T {
    return select(T(0u, 0u), wide_left(a, count.x & 63u), is_below(count, number(64)));
}

fn fn_shift_right(a: T, count: T) -> T {
    let fill = T(0u - (a.y >> 31u));
    return wide_right(a ^ fill, select(63u, count.x, is_below(count, number(64)))) ^ fill;
}

fn fn_pow(a: T, power: T) -> T {
    if (has_sign_bit(power) && !is_equal(fn_abs(a), number(1))) {
        return number(0);
    }
    var result = number(1);
    var square = a;
    for (var rest = power; (rest.x | rest.y) != 0u; rest = wide_right(rest, 1u)) {
        result = select(result, times(result, square), (rest.x & 1u) != 0u);
        square = times(square, square);
    }
    return result;
}
