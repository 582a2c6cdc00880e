/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* compiler_probe.c - compiles only with a supported compiler. st_compiler_check.cmake and tools/build_tools.sh try it. */
#if defined(__apple_build_version__) /* Apple's Clang has its own version numbers, so only the features below count */
#elif defined(__clang__) ? __clang_major__ < 22 : __GNUC__ < 16
#error "the compiler is too old"
#endif

enum status : unsigned char { SUCCESS };

int main(int, char **arguments) {
    constexpr double rate = 0.5;
    static_assert(sizeof(enum status) == 1);
    const bool is_valid = arguments != nullptr && rate > 0;
    return is_valid ? SUCCESS : 1;
}
