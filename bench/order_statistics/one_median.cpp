// SPDX-License-Identifier: AGPL-3.0-or-later
// one_median.cpp - medians of short float arrays from C: st_median, a copy and std::nth_element, and one st_quantile call for all arrays.
//
//     c++ -O3 -march=native -Iinclude bench/order_statistics/one_median.cpp build/release/libspiraltorch.a -pthread -o one_median
//
// Every array has other random numbers. Prints the CPU time per array, as the best of interleaved runs.
#include <algorithm>
#include <cstdio>
#include <ctime>
#include <random>
#include <vector>

#include <spiraltorch/spiraltorch.h>

namespace {

constexpr int arrays = 8192, runs = 15;

void by_median(const float *x, int length, float *medians) {
    for (int i = 0; i < arrays; i++, x += length) medians[i] = static_cast<float>(st_median(ST_DTYPE_OF(x), x, length));
}

void by_nth_element(const float *x, int length, float *medians) {
    std::vector<float> copy(length);
    for (int i = 0; i < arrays; i++, x += length) {
        std::copy(x, x + length, copy.begin());
        std::nth_element(copy.begin(), copy.begin() + length / 2, copy.end());
        medians[i] = copy[length / 2];
    }
}

void by_batch(const float *x, int length, float *medians) { st_quantile(nullptr, ST_DTYPE_OF(x), x, arrays, length, 0.5, medians); }

double cpu_ns() {
    timespec now;
    clock_gettime(CLOCK_THREAD_CPUTIME_ID, &now);
    return static_cast<double>(now.tv_sec) * 1e9 + static_cast<double>(now.tv_nsec);
}

} // namespace

int main() {
    std::mt19937 random(1);
    std::normal_distribution<float> normal;
    std::puts("| Elements | `st_median` | Copy and `std::nth_element` | One `st_quantile` for all arrays |\n|---|---|---|---|");
    for (const int length : {9, 25, 101}) {
        std::vector<float> x(static_cast<size_t>(arrays) * length), medians[3];
        std::generate(x.begin(), x.end(), [&] { return normal(random); });
        double best[3] = {1e30, 1e30, 1e30};
        for (int run = 0; run < runs; run++) {
            int i = 0;
            for (const auto method : {by_median, by_nth_element, by_batch}) {
                medians[i].assign(arrays, 0);
                const double start = cpu_ns();
                method(x.data(), length, medians[i].data());
                best[i] = std::min(best[i], (cpu_ns() - start) / arrays);
                i++;
            }
        }
        if (medians[0] != medians[1] || medians[2] != medians[1]) {
            std::fprintf(stderr, "the medians of %d elements differ\n", length);
            return 1;
        }
        std::printf("| %d | %.0f ns | %.0f ns | %.1f ns |\n", length, best[0], best[1], best[2]);
    }
}
