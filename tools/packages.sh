# SPDX-License-Identifier: AGPL-3.0-or-later
# packages.sh - sourced by quickstart.sh, test.sh and bench/compare.sh: installs the Debian packages that are missing, saying which.

# run_apt ARGUMENT...: runs apt-get with its output in $packages_log. Waits up to 15 minutes if another program holds one of apt's locks,
# as automatic updates do on a machine that has just started. apt's own DPkg::Lock::Timeout covers only dpkg's locks.
run_apt() {
    packages_deadline=$(($(date +%s) + 900))
    packages_is_waiting=
    until $packages_root env LC_ALL=C DEBIAN_FRONTEND=noninteractive apt-get -q "$@" >"$packages_log" 2>&1 </dev/null; do
        grep -q '^E: Could not get lock' "$packages_log" && [ "$(date +%s)" -lt "$packages_deadline" ] || return 1
        [ -n "$packages_is_waiting" ] || sed -n 's/^E: Could not get lock/Waiting up to 15 minutes for the lock/p' "$packages_log"
        packages_is_waiting=yes
        sleep 2
    done
}

# may_use_sudo: on a shared machine sudo is installed too, but would ask for a password and then report the attempt.
may_use_sudo() {
    command -v sudo >/dev/null 2>&1 || return 1
    case " $(id -Gn) " in *" sudo "* | *" admin "* | *" wheel "*) return 0 ;; esac
    sudo -n true 2>/dev/null
}

# need_packages PACKAGE...: 0 where all are there afterwards, 2 without the right to install them. Needs no network where none is missing.
need_packages() {
    if ! command -v dpkg-query >/dev/null 2>&1; then
        echo "This is not a Debian system. Please install the equivalents of: $*"
        return 0
    fi
    packages_missing=
    for package in "$@"; do
        case $(dpkg-query -W -f '${db:Status-Status}' "$package" 2>/dev/null) in
        installed) ;;
        *) packages_missing="$packages_missing $package" ;;
        esac
    done
    [ -n "$packages_missing" ] || return 0
    packages_root=
    if [ "$(id -u)" -ne 0 ]; then
        if ! may_use_sudo; then
            echo "Not installed, for lack of root: apt-get install$packages_missing"
            return 2
        fi
        packages_root="sudo"
    fi
    echo "Installing with apt:$packages_missing"
    packages_log=$(mktemp)
    # shellcheck disable=SC2086 # words on purpose
    if run_apt update && run_apt -y --no-install-recommends -o Dpkg::Use-Pty=0 --no-remove install $packages_missing; then
        rm -f "$packages_log"
        return 0
    fi
    cat "$packages_log"
    rm -f "$packages_log"
    echo "apt could not install:$packages_missing"
    return 1
}

# want_packages CONSEQUENCE PACKAGE...: installs optional packages if apt can. Otherwise the build goes on, and finds out what it can use.
want_packages() {
    packages_consequence=$1
    shift
    ! command -v dpkg-query >/dev/null 2>&1 || need_packages "$@" || echo "    $packages_consequence"
}
