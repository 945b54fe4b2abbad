#!/bin/sh
# version.sh [time]: prints the version of the program that this tree builds, such as 1.18.0.220406400. With `time`, it
# prints the time of the source's last change, in seconds since 1970.
#
# The first three numbers are the release: the Version property in Directory.Build.props, in every copy of the source.
# The fourth is the time of the last change, in seconds since 2020, because NuGet allows only 31 bits. It orders the
# builds of one release in apt and NuGet, and has no effect on what the program does.
set -eu

cd "$(dirname "$0")/.."
program='src build dist rd.xml Makefile Directory.Build.props Directory.Build.targets Directory.Packages.props'
year_2020=1577836800
number_max=2147483647

# Root may be building a clone that belongs to another user.
repository() {
    GIT_OPTIONAL_LOCKS=0 git -c safe.directory='*' -c log.showSignature=false "$@"
}

# modified: prints the modification time of each existing file in the null-separated list on stdin
modified() {
    xargs -0r stat -c %Y 2>/dev/null || :
}

# Uses only the newest commit, which a shallow clone also has. `git archive` gives its time to all files.
# shellcheck disable=SC2086
change_times() {
    if [ -e .git ] && commit=$(repository log -1 --format=%ct 2>/dev/null); then
        echo "$commit"
        if [ -n "$(repository status --porcelain -- $program)" ]; then
            echo $((commit + 1))
            repository diff -z --name-only HEAD -- $program | modified
            repository ls-files -z --others --exclude-standard -- $program | modified
        fi
    else
        find $program -type f -print0 | modified
    fi
}

changed=$(change_times | sort -n | tail -n 1)
if [ "${1:-}" = time ]; then
    echo "$changed"
    exit
fi

release=$(sed -n 's:.*<Version>\([0-9]\{1,\}\.[0-9]\{1,\}\.[0-9]\{1,\}\)</Version>.*:\1:p' Directory.Build.props)
if [ -z "$release" ]; then
    echo "Version in Directory.Build.props must be three numbers, such as 1.18.0." >&2
    exit 1
fi
build=$((changed - year_2020))
echo "$release.$((build < 1 ? 1 : build > number_max ? number_max : build))"
