#!/bin/sh
# licenses.sh COMPONENTS: prints the licenses of the program and its libraries. The file COMPONENTS is the output of
# build/components.sh.
set -eu

awk -v components="$1" '
    $0 == "@COMPONENTS@" {
        while ((getline line <components) > 0) {
            split(line, part, " ")
            printf "  %s %s (%s)\n", part[1], part[2], part[4]
        }
        next
    }
    { print }' "$(dirname "$0")/../dist/licenses"
