#!/bin/sh
# check-binary.sh FILE: prints the size of FILE, and checks that it is a static executable whose encryption works with
# and without hardware acceleration. An executable for another architecture runs under qemu-user. That for x86-64 may
# have 18 MB.
set -eu

file=$1

if readelf -l "$file" | grep -q INTERP || readelf -d "$file" | grep -q NEEDED; then
    echo "$file is not static:" >&2
    readelf -d "$file" | grep NEEDED >&2 || readelf -l "$file" | grep interpreter >&2
    exit 1
fi

size=$(wc -c <"$file")

# The variable that masks CPU features in OpenSSL, and its values: all features; no AES; no features.
case $(readelf -h "$file" | sed -n 's/ *Machine: *//p') in
*X86-64*)
    machine=x86_64
    if [ "$size" -gt 18000000 ]; then
        echo "$file has $size bytes, and the limit is 18 MB" >&2
        exit 1
    fi
    variable=OPENSSL_ia32cap
    values='~0x200000000000000 ~0x200020200000000'
    ;;
*AArch64*)
    machine=aarch64
    variable=OPENSSL_armcap
    values='1 0'
    ;;
*)
    echo "$file: unknown processor" >&2
    exit 1
    ;;
esac
runner=
if [ "$machine" != "$(uname -m)" ]; then
    runner=$(command -v "qemu-$machine-static" || command -v "qemu-$machine" || :)
    if [ -z "$runner" ]; then
        echo "$file: static, $size bytes, for $machine; not run, for want of qemu-user-static"
        exit 0
    fi
fi

# opens KEY PACKET WORD: checks that the packet, encrypted with KEY by HashiCorp Serf, decodes as a ping of the node
# WORD, and that decryption fails with a different last byte.
opens() {
    if ! echo "$2" | $runner "$file" decode -key "$1" | grep -q "\"$3\""; then
        echo "$file does not open a sealed packet (key $1, processor ${value:-as it is})" >&2
        exit 1
    fi

    if echo "${2%??}00" | $runner "$file" decode -key "$1" | grep -q "\"$3\""; then
        echo "$file opens a sealed packet that was changed" >&2
        exit 1
    fi
}

for value in '' $values; do
    [ -z "$value" ] || export "$variable=$value"
    opens xrEUwLsOzTvcLGHHQieSfQ== \
        01260a2bee3b90511b34aba2aa442ac1055f0d9af0fd030ad735b8fea460b2751dde2f65d49d73ed1c0d6439bc79334b38a965eb35ff wfie5f
    opens CL5irvTPiI5XPAHON/yMh1zfmkokaikb \
        010123d047f13f2da720be5230576dfb63c6395f2753432e6169481873859e02810d755853549351c5db1c39af3d09a2b222485f g.5nfg
    opens K+0MiXW3d3AuiYlIfufw4yb39MOWxaOVzCmtHJXjGHA= \
        011538d49d14b5cd0a0731386f5ac06c3cda2a8a46dedf3c10e2f09f98c7df25a7162a5502349a988d8f09b79078e6e29c1ff56c461333d6 rnv6.l
done

echo "$file: static, $size bytes, opens sealed packets"
