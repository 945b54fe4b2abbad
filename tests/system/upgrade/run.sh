#!/bin/sh
# run.sh PROGRAM LAST OUTDATED: runs the scenarios with the last release and an outdated one, as a user other than root.
set -eu

# That user may not be able to read the source tree.
work=$(mktemp -d)
here=$(dirname "$0")
cp "$here"/*.py "$here/../harness.py" "$work"
cp "$1" "$work/new"
cp "$2" "$work/old"
cp "$3" "$work/outdated"
chmod a+rx "$work"/*

user=
if [ "$(id -u)" = 0 ]; then
    if chown 65534:65534 "$work" 2>/dev/null; then
        # The PATH of root may lead into its home directory.
        user='setpriv --reuid=65534 --regid=65534 --clear-groups env PATH=/usr/local/bin:/usr/bin:/bin'
    else
        # This is the root of a user namespace, which has no other users.
        user='unshare --map-user=65534 --map-group=65534'
    fi
fi

status=0
for script in scenario.py invites.py tokens.py kept.py names.py delays.py keys.py default_store.py; do
    # Unquoted on purpose, for word splitting.
    (cd "$work" && HOME=$work $user python3 -Bu $script old new) || status=1
done

# `serf install` looks for this directory.
(cd "$work" && HOME=$work unshare --mount sh -c 'mount -t tmpfs none /run && mkdir -p /run/systemd/system && exec "$@"' \
    sh $user python3 -Bu rollouts.py old new) || status=1
(cd "$work" && HOME=$work $user python3 -Bu outdated.py outdated new) || status=1

if [ $status = 0 ]; then
    rm -rf "$work"
else
    echo "The ledgers, logs and stores are in $work" >&2
fi
exit $status
