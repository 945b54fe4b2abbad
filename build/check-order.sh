#!/bin/sh
# check-order.sh LIST SYMBOLS: fails if more than 5 % of the functions in LIST are not in the program whose debug file is
# SYMBOLS. The compiler ignores unknown names, so a stale list shows only as a higher memory use. Some names always differ,
# between processors and between releases of the SDK.
set -eu

readelf -sW "$2" 2>/dev/null | awk -v list="$1" '
    { known[$NF] = 1 }
    END {
        while ((getline name <list) > 0) {
            count++
            unknown += !(name in known)
        }
        if (count == 0 || unknown * 20 > count) {
            printf "%s is stale: %d of its %d functions are not in the program. Run `make order`.\n", list, unknown, count >"/dev/stderr"
            exit 1
        }
        printf "%s: %d of %d functions are in the program\n", list, count - unknown, count
    }'
