/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* site_packages.h - lets the CLI find files that pip installed, without starting Python. */
#ifndef ST_GPU_SITE_PACKAGES_H
#define ST_GPU_SITE_PACKAGES_H

#include <limits.h>

/* Returns nonzero to end the search. */
typedef int st_site_packages_visitor(const char *path, void *user);

/*
 * Calls `visit` for each copy of `file`, a path such as "wgpu/resources/wgpu.h": first in the Python environment whose scripts directory
 * contains the CLI, then in the absolute directories of PYTHONPATH. Returns whether `visit` ended the search.
 * Finds nothing in any other program: Python has its own import path, and C programs load only what they ask for.
 */
int st_site_packages_search(const char *file, st_site_packages_visitor *visit, void *user);

#ifdef _WIN32
/* Finds a DLL beside the program, or in an absolute directory of PATH. Returns 0 if there is none. */
int st_find_dll(const char *name, char path[PATH_MAX]);
#endif

#endif
