/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* setjmp.h - empty. Tests include it for cmocka, but WASI's needs exception handling, and the cmocka.h in this folder never jumps. */
