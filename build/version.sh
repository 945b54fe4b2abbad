#!/bin/sh
# version.sh: the version of the program that this tree builds, on standard output. Any two builds compare correctly for
# apt, for NuGet and in `serf members -detailed`, whose three numbers have room for 127 each:
#
#   1.8.51            commit 851: the last one that changed the program
#   1.8.51.3600       the same with changes that are not committed, the latest an hour after the commit
#   1.11.68.20261222  without the history, as in an unpacked archive or a shallow clone: the date of the latest change
#
# The property Version in Directory.Build.props has the first number, and all three of a build without the history.
# Raise it with new messages between members: other nodes decide by the version whether they may send them.
set -eu

cd "$(dirname "$0")/.."
least=$(sed -n 's:.*<Version>\([0-9]*\.[0-9]*\.[0-9]*\).*</Version>.*:\1:p' Directory.Build.props)
major=${least%%.*}
program='src build dist rd.xml Makefile Directory.Build.props Directory.Build.targets Directory.Packages.props'

# Root may build what belongs to somebody else.
history() {
    GIT_OPTIONAL_LOCKS=0 git -c safe.directory='*' "$@"
}

# latest: when the latest of the files on standard input was changed, in seconds since 1970
latest() {
    tr '\n' '\0' | xargs -0r stat -c %Y | sort -n | tail -n 1
}

# shellcheck disable=SC2086
if [ "$(history rev-parse --show-prefix --is-shallow-repository 2>/dev/null | tr '\n' ' ')" != ' false ' ]; then
    echo "$least.$(date -u -d "@$(find $program -type f | latest)" +%Y%m%d)"
    exit
fi

# shellcheck disable=SC2086
commit=$(history log -1 --format=%H -- $program)
count=$(history rev-list --count "$commit")
version=$major.$((count / 100)).$((count % 100))
# shellcheck disable=SC2086
changed=$(history diff --name-only --diff-filter=d HEAD -- $program | latest)
if [ -n "$changed" ]; then
    since=$((changed - $(history log -1 --format=%ct "$commit")))
    version=$version.$((since > 0 ? since : 1))
fi
echo "$version"
