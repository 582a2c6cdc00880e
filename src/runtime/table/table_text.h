/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* table_text.h - a table as JSON, into a page or a file. */
#ifndef ST_PLAN_TABLE_TEXT_H
#define ST_PLAN_TABLE_TEXT_H

#include "table/table.h"
#include "table/text_page.h"

/* What lies beside the installed table: the findings that entries were made from. */
#define ST_FINDINGS_FILE "tuner.findings"

/* Marks that mean something in the installed table alone: none, every entry trusted, or those that its entries have. */
enum { ST_MARKS_NONE = 0, ST_MARKS_TRUST = 1, ST_MARKS_OWN = 2 };

/* Appends the table. */
st_status st_table_write(const st_table *table, int marks, st_text_page *page);

/* The same into a file, whole or not at all. ST_E_IO, ST_E_MEMORY. */
st_status st_table_save(const st_table *table, int marks, const char *path);

/* The same as the installed table; what lies beside it stays. Errors as st_table_install. */
st_status st_table_put_installed(const st_table *table, int marks);

/*
 * Has this process alone change the installed table and what lies beside it, until st_lock_give(*lock). Waits for others that do; a
 * system that has no such locks goes without. ST_E_STATE: another kept it for a minute.
 */
st_status st_table_lock_installed(int *lock);

/* The same for the table at `path`, which need not exist. For the installed table, it is the same lock. */
st_status st_table_lock_file(const char *path, int *lock);

#endif
