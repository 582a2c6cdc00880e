#!/bin/sh
# SPDX-License-Identifier: AGPL-3.0-or-later
# get_library.sh - unpacks the source of a library that cross builds need into a directory after verifying its hash. The archive comes from
# Debian's source package through apt, or from JANSSON_ARCHIVE, HIREDIS_ARCHIVE or CMOCKA_ARCHIVE. The download is cached.
#     tools/get_library.sh jansson|hiredis|cmocka FOLDER
set -eu
name=$1
folder=$2
case $name in
jansson)
    version=2.14 variable=JANSSON_ARCHIVE archive=${JANSSON_ARCHIVE:-} header=src/jansson.h
    sha256=c739578bf6b764aa0752db9a2fdadcfe921c78f1228c7ec0bb47fa804c55d17b
    ;;
hiredis)
    version=0.14.1 variable=HIREDIS_ARCHIVE archive=${HIREDIS_ARCHIVE:-} header=hiredis.h
    sha256=2663b2aed9fd430507e30fc5e63274ee40cdd1a296026e22eafd7d99b01c8913
    ;;
cmocka)
    version=1.1.5 variable=CMOCKA_ARCHIVE archive=${CMOCKA_ARCHIVE:-} header=include/cmocka.h
    sha256=f0ccd8242d55e2fd74b16ba518359151f6f8383ff8aef4976e48393f77bba8b6
    ;;
*)
    echo "get_library.sh: $name is not jansson, hiredis or cmocka" >&2
    exit 2
    ;;
esac
[ ! -f "$folder/$header" ] || exit 0
cached=${XDG_CACHE_HOME:-$HOME/.cache}/spiraltorch/$name-$version.tar
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT

# Use private apt lists, because few systems have deb-src entries.
fetch() {
    mkdir -p "$work/lists/partial" "$work/parts"
    sed 's/^Types:.*/Types: deb-src/' /etc/apt/sources.list.d/debian.sources 2>/dev/null >"$work/parts/debian.sources" || true
    grep -sh '^deb .*debian' /etc/apt/sources.list | sed 's/^deb /deb-src /' >"$work/parts/debian.list" || true
    set -- -q -o Dir::State::Lists="$work/lists" -o Dir::Etc::SourceList=/dev/null -o Dir::Etc::SourceParts="$work/parts"
    if ! (apt-get "$@" update && cd "$work" && apt-get "$@" source --download-only "$name") >"$work/log" 2>&1; then
        cat "$work/log" >&2
        echo "get_library.sh: apt cannot fetch $name $version; name its source archive with $variable" >&2
        exit 1
    fi
    archive=$(find "$work" -maxdepth 1 -name "${name}_$version.orig.tar.*z*" ! -name '*.asc')
}
if [ -z "$archive" ] && echo "$sha256  $cached" | sha256sum -c --status 2>/dev/null; then archive=$cached; fi
[ -n "$archive" ] || fetch
echo "$sha256  $archive" | sha256sum -c --quiet || {
    echo "get_library.sh: $archive does not match the checksum of $name $version" >&2
    exit 1
}
mkdir -p "${cached%/*}"
[ "$archive" = "$cached" ] || cp "$archive" "$cached"
rm -rf "$folder"
mkdir -p "$folder"
tar -xf "$archive" -C "$folder" --strip-components=1
