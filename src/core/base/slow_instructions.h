/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* slow_instructions.h - instructions that some CPUs have but that kernels should avoid there. processor.c detects them. */
#ifndef ST_BASE_SLOW_INSTRUCTIONS_H
#define ST_BASE_SLOW_INSTRUCTIONS_H

/* Whether PDEP is microcoded, as on AMD before Zen 3, where it takes up to hundreds of cycles. Thread-safe. */
int st_has_slow_pdep(void);

#endif
