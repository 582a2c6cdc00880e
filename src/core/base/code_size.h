/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* code_size.h - whether kernels leave out specializations that change only their speed. Browser modules have a download budget. */
#ifndef ST_BASE_CODE_SIZE_H
#define ST_BASE_CODE_SIZE_H

#ifdef __wasm__
enum { ST_SAVES_CODE = 1 };
#else
enum { ST_SAVES_CODE = 0 };
#endif

#endif
