#!/bin/sh
# linked-files.sh: lists the system's archives and start files that the C compiler LINKER links into the program.
# The linker itself is asked, because an archive such as libm.a may be a script that names others.
set -eu

directory=$(mktemp -d)
trap 'rm -rf "$directory"' EXIT

# The same search path and libraries as in static-link.targets.
case $LINKER in
*-linux-gnu-gcc) set -- "-B/usr/lib/$(basename "$LINKER" -gcc)/" ;;
*) set -- ;;
esac
echo 'int main(void) { return 0; }' | "$LINKER" -x c -c -o "$directory/main.o" -
"$LINKER" "$@" -static -Wl,--trace -o "$directory/main" "$directory/main.o" \
    -Wl,-u,AES_encrypt,-u,sodium_version_string,-u,pow -lcrypto -lsodium -lm -ldl -lrt -pthread >"$directory/trace"
# Some linkers print ARCHIVE(MEMBER), and old ones (ARCHIVE)MEMBER.
sed -n 's:^(\{0,1\}\(/[^()]*\).*:\1:p' "$directory/trace" | grep -vxF "$directory/main.o" |
    xargs -d '\n' realpath | LC_ALL=C sort -u
