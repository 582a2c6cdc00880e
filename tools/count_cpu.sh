#!/bin/sh
# SPDX-License-Identifier: AGPL-3.0-or-later
# count_cpu.sh FILE COMMAND... - runs the command, and writes its CPU time to FILE in the format of the shell's `times`. Processes count
# if the command has waited for them. The exit status is the command's, even if FILE cannot be written.
cpu_time_file=$1
shift
"$@"
command_status=$?
{ command times >"$cpu_time_file"; } 2>/dev/null
exit "$command_status"
