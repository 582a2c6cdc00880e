/* SPDX-License-Identifier: AGPL-3.0-or-later */
/*
 * struct_compat.h - ABI compatibility with callers built against earlier releases, whose structs are shorter.
 *
 * A public struct may grow only if the library never accesses it beyond its struct_size. Such structs are listed here with the last field
 * of their first release, which gives their minimum size. A new field must:
 *   - come last and increase sizeof. If the struct has tail padding, the field needs a larger type or must start after the padding.
 *   - keep the old behavior when it is 0, because it reads as 0 for older callers.
 *
 * All other public structs never grow; a new feature gets a new struct and function. These are the structs that the library fills without
 * knowing their size (those of _init functions, st_plan, st_survey_finding, st_json_writer), those embedded in other structs or arrays
 * (st_choice, st_device_caps, st_view, st_table_finding, st_plan_family), and those without a struct_size. tests/released enforces both
 * rules.
 */
#ifndef ST_BASE_STRUCT_COMPAT_H
#define ST_BASE_STRUCT_COMPAT_H

#include <stddef.h>
#include <stdint.h>

#include "spiraltorch/status.h"

#define ST_LAST_st_agent_info refused
#define ST_LAST_st_apply release
#define ST_LAST_st_array_info elements
#define ST_LAST_st_array_options cols
#define ST_LAST_st_backend memory
#define ST_LAST_st_backend_memory view
#define ST_LAST_st_band_buffers capacity
#define ST_LAST_st_band_places capacity
#define ST_LAST_st_bilevel_report states
#define ST_LAST_st_causal_report failed
#define ST_LAST_st_causal_seen message
#define ST_LAST_st_context_options wgpu_library
#define ST_LAST_st_delimited_block records
#define ST_LAST_st_delimited_info line_end
#define ST_LAST_st_delimited_options by
#define ST_LAST_st_device_info caps
#define ST_LAST_st_embedding_quality cycle
#define ST_LAST_st_fractal_counts resident
#define ST_LAST_st_gpu_merge_buffers indices
#define ST_LAST_st_gpu_merge_request indices_block
#define ST_LAST_st_host warn
#define ST_LAST_st_index_info cols
#define ST_LAST_st_index_options checks
#define ST_LAST_st_index_search_options leave_out_ends
#define ST_LAST_st_index_vectors replaces
#define ST_LAST_st_json_parser release
#define ST_LAST_st_key_column validity_offset
#define ST_LAST_st_logit_changes penalties
#define ST_LAST_st_memory_buffers indices_stride
#define ST_LAST_st_merge_request indices
#define ST_LAST_st_mesh_options longest_delay
#define ST_LAST_st_nearest_options leave_out_ends
#define ST_LAST_st_neighbour_info residual
#define ST_LAST_st_plan_place identity
#define ST_LAST_st_quantile_stream_options user
#define ST_LAST_st_race_calls measure
#define ST_LAST_st_race_options limit_ns
#define ST_LAST_st_race_result measurements
#define ST_LAST_st_rank_arrays lengths
#define ST_LAST_st_rank_buffers workspace_size
#define ST_LAST_st_ranking_lists rows
#define ST_LAST_st_rule_fit length
#define ST_LAST_st_rule_fit_options show
#define ST_LAST_st_rules_cost rules
#define ST_LAST_st_sharing_options share
#define ST_LAST_st_sketch_info nans
#define ST_LAST_st_solving residual
#define ST_LAST_st_spiralk_counts penalties
#define ST_LAST_st_spiralk_error excerpt
#define ST_LAST_st_spiralk_facts is_int
#define ST_LAST_st_survey_device kernel_hash
#define ST_LAST_st_survey_installed left_out
#define ST_LAST_st_survey_model predict
#define ST_LAST_st_survey_options most_bytes
#define ST_LAST_st_table_entry trusted
#define ST_LAST_st_table_problem field
#define ST_LAST_st_text_block labels
#define ST_LAST_st_text_options line_limit
#define ST_LAST_st_trace reason
#define ST_LAST_st_tuner_options wrong

/* The minimum valid struct_size: the end of the last field in the struct's first release. */
#define ST_LEAST_SIZE(type) (uint32_t)(offsetof(type, ST_LAST_##type) + sizeof(((const type *)0)->ST_LAST_##type))

/* Returns ST_E_ARGUMENT if given->struct_size is invalid. `name` is used in the error message. */
#define ST_SIZED_CHECK(type, given, name) st_sized_check(given, ST_LEAST_SIZE(type), sizeof(type), name, #type)

/* Checks the size and copies the caller's struct to *own, zeroing the missing fields. Writes nothing on failure. */
#define ST_SIZED_READ(type, own, given, name) st_sized_read(own, given, ST_LEAST_SIZE(type), sizeof(type), name, #type)

/* Copies *own to the caller's validated struct, up to its struct_size, which is preserved. */
#define ST_SIZED_WRITE(type, given, own) st_sized_write(given, own, sizeof(type))

st_status st_sized_check(const void *given, uint32_t least, uint32_t size, const char *name, const char *type);
st_status st_sized_read(void *own, const void *given, uint32_t least, uint32_t size, const char *name, const char *type);
void st_sized_write(void *given, const void *own, uint32_t size);

#endif
