#!/bin/sh
# lint-scripts.sh: checks shell scripts with ShellCheck, Python with pyflakes, and typed Python with mypy.
# build/unlinted.txt lists the scripts of release 1.21, which are exempt. Unlike the Git history, a list is also in a
# shallow clone and in an archive of the source.
set -eu

cd "$(dirname "$0")/.."

# scripts EXTENSION INTERPRETER: prints the scripts that have the extension, or name the interpreter in their first line.
scripts() {
    find . \( -name .git -o -path ./out -o -path ./artifacts -o -name TestResults \) -prune -o \
        -type f -name "*.$1" -print -o \
        -type f ! -name '*.*' -exec awk "FNR == 1 && /^#!.*[ \\/]$2( |\$)/ { print FILENAME }" {} + |
        cut -c 3- | grep -vxFf build/unlinted.txt | sort
}

status=0
scripts sh '(ba|da)?sh' | xargs -rd '\n' shellcheck --external-sources --source-path=SCRIPTDIR || status=1
scripts py 'python3?' | xargs -rd '\n' "$(command -v pyflakes3 || echo pyflakes)" || status=1
# One at a time, because scripts may have equal names. They may call the exempt modules, which have no types. In tests/,
# only the episodes must have types.
scripts py 'python3?' | awk '!/^tests\// || /^tests\/system\/episodes\//' | MYPYPATH=tests/system xargs -rd '\n' -n 1 \
    mypy --strict --follow-imports=silent --allow-untyped-calls --no-error-summary --cache-dir=artifacts/mypy || status=1
exit "$status"
