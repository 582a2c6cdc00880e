#!/bin/sh
# SPDX-License-Identifier: AGPL-3.0-or-later
# The former name of "get_library.sh jansson", for build scripts that still use it.
#     tools/get_jansson.sh FOLDER
exec sh "$(dirname "$0")/get_library.sh" jansson "$@"
