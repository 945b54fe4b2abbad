#!/bin/sh
# version.sh: prints the version of the program that this tree builds. Any two versions sort correctly in apt, in NuGet
# and in `serf members -detailed`, where each of the three numbers is limited to 127:
#
#   1.8.51            commit 851: the last one that changed the program
#   1.8.51.3600       the same with uncommitted changes, the latest made an hour after the commit
#   1.11.68.20261222  without Git history, as in an unpacked archive or a shallow clone: the date of the latest change
#
# The Version property in Directory.Build.props supplies the first number, or all three if there is no Git history.
# Raise it when you add messages between members: nodes use the version to decide whether they may send them.
set -eu

cd "$(dirname "$0")/.."
least=$(sed -n 's:.*<Version>\([0-9]*\.[0-9]*\.[0-9]*\).*</Version>.*:\1:p' Directory.Build.props)
major=${least%%.*}
program='src build dist rd.xml Makefile Directory.Build.props Directory.Build.targets Directory.Packages.props'

# Root may be building a clone that belongs to another user.
history() {
    GIT_OPTIONAL_LOCKS=0 git -c safe.directory='*' "$@"
}

# latest: prints the newest modification time of the files listed on stdin, in seconds since 1970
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
