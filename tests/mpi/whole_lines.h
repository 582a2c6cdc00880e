/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* whole_lines.h - output of several processes that is mixed by lines, and not within them. */
#ifndef WHOLE_LINES_H
#define WHOLE_LINES_H

#include <stdio.h>

/* MPICH's MPI_Init leaves stdout a buffer of one byte, which setvbuf keeps unless it is given another. */
static inline void write_whole_lines(void) {
    static char buffer[BUFSIZ];
    setvbuf(stdout, buffer, _IOLBF, sizeof buffer);
}

#endif
