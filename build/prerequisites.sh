#!/bin/sh
# Makes sure that what a step needs is there: prerequisites.sh aot|test|lint|peer|browser|partition|firewall|shells|recipes|tools|brokers|ansible|model|client|wine|arm64|deb|dist
#
#   aot        the C compiler that links the program (LINKER), and the static C library, OpenSSL and libsodium
#   test       what the tests need besides the SDK
#   lint       ShellCheck, pyflakes and mypy
#   peer       HashiCorp Serf, for the tests in mixed clusters
#   browser    Chromium, for the tests of the dashboard
#   partition  what makes network namespaces, for the tests that partition a network
#   firewall   nft and conntrack, for the tests with firewall rules and NAT
#   shells     the shells besides bash that the program writes completion for, and Ruby and curl for the manual
#   recipes    HAProxy, dnsmasq, Prometheus, promtool, dig, jq and curl, for the tests of docs/recipes.md
#   tools      the other programs that single tests need, such as strace, nginx and Node.js
#   brokers    NATS, and Valkey or Redis, for the benchmark
#   ansible    Ansible, sshd and curl, for the benchmark of a deploy
#   model      spin and gcc, for the model of `serf once`
#   client     sshd, Python and curl, for the tests of the portable client
#   wine       Wine, for the test of the client for Windows
#   arm64      qemu-user, unless this machine runs arm64 programs itself
#   deb        what builds the Debian package
#   dist       what `aot` needs for both architectures, `deb`, and zip
#
# Prints nothing if nothing is missing. Installs Debian packages where that is possible without a question
# (root, or sudo that asks for no password); otherwise names what is missing and exits with code 1.
# For `dist` and for another architecture it asks first, and installs nothing without a terminal: the libraries of two
# architectures must have the same version, so apt may upgrade those of this machine.
set -eu

step=${1:-}
linker=${LINKER:-gcc}
peer=${SERF_PEER:-/usr/bin/serf}
browser=${SERF_BROWSER:-/usr/bin/chromium}
packages=

need() {
    packages="$packages $1"
}

# has_library libssl.so: the file itself, or one with a version after its name
has_library() {
    for directory in /lib /lib64 /usr/lib /usr/lib64 /usr/local/lib /lib/*-linux-gnu* /usr/lib/*-linux-gnu*; do
        for file in "$directory/$1" "$directory/$1".*; do
            if [ -e "$file" ]; then
                return 0
            fi
        done
    done
    return 1
}

links_static_cipher() {
    printf '#include <openssl/aes.h>\nint main(void) { return AES_encrypt == 0; }\n' |
        "$linker" -x c -w -static -o "$1" - -lcrypto -lm -lpthread -ldl 2>/dev/null
}

links_static_sodium() {
    printf '#include <sodium.h>\nint main(void) { return sodium_version_string() == 0; }\n' |
        "$linker" -x c -w -static -o "$1" - -lsodium 2>/dev/null
}

check_sdk() {
    if ! command -v dotnet >/dev/null 2>&1 || ! dotnet --list-sdks 2>/dev/null | grep -q '^1[0-9]\.'; then
        echo "The .NET SDK 10 is missing: https://dotnet.microsoft.com/download/dotnet/10.0" >&2
        echo "Put its directory on PATH, then run make again." >&2
        exit 1
    fi
}

# The SDK restores packages over TLS, and the tests use the system's AES-GCM.
check_tls() {
    if ! has_library libssl.so; then
        need libssl3
    fi
    if [ -z "${SSL_CERT_FILE:-}${SSL_CERT_DIR:-}" ] && [ ! -e /etc/ssl/certs/ca-certificates.crt ] &&
        [ ! -e /etc/pki/tls/certs/ca-bundle.crt ] && [ ! -e /etc/ssl/cert.pem ]; then
        need ca-certificates
    fi
}

# The tests load libsodium.so, and only the development package has that name.
check_sodium() {
    for directory in /lib /lib64 /usr/lib /usr/lib64 /usr/local/lib "/usr/lib/$(uname -m)-linux-gnu"; do
        if [ -e "$directory/libsodium.so" ]; then
            return
        fi
    done
    need libsodium-dev
}

check_linker() {
    sodium=libsodium-dev
    case $linker in
    *-linux-gnu-gcc)
        # For another processor than this machine's: Debian's cross compiler, and that processor's libraries.
        case $linker in
        aarch64*) foreign=arm64 ;;
        *) foreign=amd64 ;;
        esac
        compiler=gcc-${linker%-gcc}
        compiler=$(echo "$compiler" | tr _ -)
        library=libssl-dev:$foreign
        sodium=libsodium-dev:$foreign
        headers="libc6-dev-$foreign-cross libc6-dev:$foreign"
        ;;
    gcc | clang)
        compiler=$linker
        library=libssl-dev
        headers=libc6-dev
        ;;
    *)
        command -v "$linker" >/dev/null 2>&1 || {
            echo "The linker driver '$linker' (variable LINKER) is missing." >&2
            exit 1
        }
        compiler=
        library=libssl-dev
        headers=libc6-dev
        ;;
    esac
    if ! command -v "$linker" >/dev/null 2>&1; then
        need "$compiler"
        need "$headers"
        need "$library"
        need "$sodium"
        return
    fi
    probe=$(mktemp)
    if ! links_static_cipher "$probe"; then
        need "$headers"
        need "$library"
    fi
    if ! links_static_sodium "$probe"; then
        need "$sodium"
    fi
    rm -f "$probe"
}

check_namespaces() {
    if ! command -v ip >/dev/null 2>&1 && [ ! -x /usr/sbin/ip ] && [ ! -x /sbin/ip ]; then
        need iproute2
    fi
    if ! command -v unshare >/dev/null 2>&1 || ! command -v nsenter >/dev/null 2>&1; then
        need util-linux
    fi
}

check_firewall() {
    need_commands nft:nftables conntrack:conntrack
}

check_shells() {
    for program in zsh fish ruby curl; do
        if ! command -v "$program" >/dev/null 2>&1; then
            need "$program"
        fi
    done
}

check_recipes() {
    need_commands haproxy:haproxy dnsmasq:dnsmasq-base prometheus:prometheus promtool:promtool \
        dig:bind9-dnsutils jq:jq curl:curl pgrep:procps
}

# need_commands COMMAND:PACKAGE...
need_commands() {
    for command; do
        if ! PATH=$PATH:/usr/sbin:/sbin command -v "${command%:*}" >/dev/null 2>&1; then
            need "${command#*:}"
        fi
    done
}

check_packaging() {
    for command in dpkg-deb:dpkg gzip:gzip readelf:binutils; do
        if ! command -v "${command%:*}" >/dev/null 2>&1; then
            need "${command#*:}"
        fi
    done
}

as_root() {
    if [ "$(id -u)" = 0 ]; then
        "$@"
    else
        sudo -n "$@"
    fi
}

can_install() {
    command -v apt-get >/dev/null 2>&1 || return 1
    [ "$(id -u)" = 0 ] || { command -v sudo >/dev/null 2>&1 && sudo -n true 2>/dev/null; }
}

is_permitted() {
    if [ "$step" != dist ] && [ -z "${foreign:-}" ]; then
        return 0
    fi
    [ -t 0 ] && [ -t 2 ] || return 1
    echo "The build needs these packages:$packages" >&2
    [ -z "$(new_architecture)" ] || echo "Installing them adds the architecture $foreign to dpkg." >&2
    printf "apt may also upgrade this machine's libraries, including the C library. Install them? [y/N] " >&2
    read -r answer || return 1
    case $answer in
    y | Y | yes) ;;
    *) return 1 ;;
    esac
}

# Prints the architecture that dpkg must learn for the missing packages, if there is one.
new_architecture() {
    case "$packages " in
    *":${foreign:-none} "*)
        { dpkg --print-architecture && dpkg --print-foreign-architectures; } 2>/dev/null | grep -qx "$foreign" ||
            echo "$foreign"
        ;;
    esac
}

install() {
    echo "Installing$packages" >&2
    [ -z "$(new_architecture)" ] || as_root dpkg --add-architecture "$foreign"
    # Lists that cannot be refreshed may still do.
    as_root apt-get update -qq >&2 || :
    # Debian 13 and Ubuntu 24.04 renamed this one.
    case " $packages " in
    *" libssl3 "*)
        if ! apt-cache show libssl3 >/dev/null 2>&1; then
            packages=$(echo "$packages" | sed 's/libssl3/libssl3t64/')
        fi
        ;;
    esac
    # Before Debian 13, promtool is part of the package prometheus.
    case " $packages " in
    *" promtool "*)
        if ! apt-cache show promtool 2>/dev/null | grep -q .; then
            packages=$(echo "$packages" | sed 's/promtool/prometheus/')
        fi
        ;;
    esac
    # shellcheck disable=SC2086
    if [ "$step" = peer ] || [ "$step" = recipes ] || [ "$step" = tools ] || [ "$step" = brokers ] ||
        [ "$step" = client ]; then
        without_services apt_install $packages
        # These packages enable a service at boot. The tests only need the programs.
        for package in $packages; do
            case $package in
            serf | haproxy | prometheus | nats-server | redis-server)
                as_root systemctl disable "$package.service" >/dev/null 2>&1 || :
                ;;
            openssh-server) as_root systemctl disable ssh.service ssh.socket >/dev/null 2>&1 || : ;;
            nginx-light) as_root systemctl disable nginx.service >/dev/null 2>&1 || : ;;
            esac
        done
    else
        apt_install $packages
    fi
}

apt_install() {
    as_root env DEBIAN_FRONTEND=noninteractive apt-get install -y -qq --no-install-recommends "$@" >&2
}

# Debian's way to say that an installation must not start what it installs.
without_services() {
    policy=/usr/sbin/policy-rc.d
    if [ -e "$policy" ]; then
        "$@"
        return
    fi
    printf '#!/bin/sh\nexit 101\n' | as_root tee "$policy" >/dev/null
    as_root chmod 755 "$policy"
    result=0
    "$@" || result=$?
    as_root rm -f "$policy"
    return "$result"
}

check() {
    packages=
    case $step in
    aot)
        check_tls
        check_linker
        ;;
    test)
        check_tls
        check_sodium
        ;;
    lint)
        need_commands shellcheck:shellcheck mypy:mypy
        command -v pyflakes >/dev/null 2>&1 || need_commands pyflakes3:pyflakes3
        ;;
    peer)
        if [ ! -x "$peer" ]; then
            need serf
        fi
        ;;
    browser)
        if [ ! -x "$browser" ]; then
            need chromium
        fi
        ;;
    partition)
        check_namespaces
        ;;
    firewall)
        check_firewall
        ;;
    shells)
        check_shells
        ;;
    recipes)
        check_recipes
        ;;
    tools)
        need_commands strace:strace nginx:nginx-light node:nodejs npm:npm python3:python3 git:git script:bsdutils \
            ssh-agent:openssh-client systemd-analyze:systemd deb-systemd-helper:init-system-helpers \
            sshd:openssh-server sudo:sudo ps:procps
        ;;
    brokers)
        need_commands nats-server:nats-server ssh-agent:openssh-client gcc:gcc
        command -v valkey-server >/dev/null 2>&1 || need_commands redis-server:redis-server
        ;;
    ansible)
        check_namespaces
        need_commands ansible-playbook:ansible-core ssh-agent:openssh-client sshd:openssh-server python3:python3 curl:curl
        ;;
    model)
        need_commands spin:spin gcc:gcc
        ;;
    client)
        check_namespaces
        need_commands ssh-agent:openssh-client sshd:openssh-server python3:python3 curl:curl pgrep:procps sudo:sudo \
            script:bsdutils strace:strace zsh:zsh fish:fish
        ;;
    wine)
        need_commands wine:wine zip:zip unzip:unzip
        command -v wine >/dev/null 2>&1 || need wine64
        ;;
    arm64)
        check_namespaces
        need_commands readelf:binutils
        if [ "$(uname -m)" != aarch64 ] && ! command -v qemu-aarch64-static >/dev/null 2>&1; then
            need_commands qemu-aarch64:qemu-user
        fi
        ;;
    deb)
        check_packaging
        ;;
    dist)
        check_tls
        check_packaging
        need_commands zip:zip
        linker=gcc
        check_linker
        linker=aarch64-linux-gnu-gcc
        [ "$(uname -m)" != aarch64 ] || linker=x86_64-linux-gnu-gcc
        check_linker
        ;;
    *)
        echo "usage: prerequisites.sh aot|test|lint|peer|browser|partition|firewall|shells|recipes|tools|brokers|ansible|model|client|wine|arm64|deb|dist" >&2
        exit 2
        ;;
    esac
}

if [ "$step" = aot ] || [ "$step" = test ] || [ "$step" = dist ]; then
    check_sdk
fi
check
if [ -z "$packages" ]; then
    exit 0
fi
if ! can_install || ! is_permitted || ! install; then
    echo "Missing packages:$packages" >&2
    before=
    [ -z "$(new_architecture)" ] || before="sudo dpkg --add-architecture $foreign && sudo apt-get update && "
    echo "On Debian or Ubuntu: ${before}sudo apt-get install$packages" >&2
    echo "Elsewhere: the equivalent packages (a C compiler with the static C library, OpenSSL 3, libsodium)." >&2
    exit 1
fi
check
if [ -n "$packages" ]; then
    echo "Still missing after the installation:$packages" >&2
    exit 1
fi
