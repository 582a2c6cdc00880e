/* SPDX-License-Identifier: AGPL-3.0-or-later */
/* table_constancy.c - whether a table says the same for a whole range of columns and k. */
#include "table/table.h"

static int has_edge_in_list(const st_table *table, const st_band_list *list, const st_rank_request *least, const st_rank_request *most) {
    const st_band *band = table->bands + list->first, *end = band + list->count;
    for (; band < end && band->cols_min <= most->cols; band++) {
        if (!st_area_cuts(band->cols_min, band->cols_max, band->k_min, band->k_max, least, most)) continue;
        const st_table_entry *entry = &table->entries[band->entry];
        if (st_rows_within(st_table_rows_of(least), entry->rows_min, entry->rows_max)) return 1;
    }
    return 0;
}

static int has_edge_at_place(const st_table *table, int32_t place, const st_rank_request *least, const st_rank_request *most) {
    for (int32_t i = table->directory[place]; i < table->directory[place + 1]; i++) {
        const st_band_group *group = &table->groups[i];
        if (group->threads != 0 && group->threads != least->threads) continue;
        for (int32_t list = group->first; list < group->first + group->count; list++)
            if (has_edge_in_list(table, &table->lists[list], least, most)) return 1;
    }
    return 0;
}

int st_table_is_constant(const st_table_view *view, const st_rank_request *least, const st_rank_request *most, const st_device_caps *caps) {
    const int32_t kinds[2] = {least->kind, 0}, bits[2] = {8 * (int32_t)st_dtype_size(least->dtype), 0};
    if (view->table == NULL) return 1;
    for (int i = 0; i < 2; i++)
        for (int j = 0; j < 2; j++)
            if (has_edge_at_place(view->table, st_table_place(caps->subgroup, kinds[i], bits[j]), least, most)) return 0;
    return 1;
}
