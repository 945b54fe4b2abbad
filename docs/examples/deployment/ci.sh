# The last step of a CI job: logs in with CI's key, and passes its arguments to release.sh.
set -eu
: "${DEPLOY_KEY:?must hold the private key}" "${HOST_KEY:?must hold the line from known_hosts}"
here=$(dirname "$0")
. "$here/text.sh"
require_text "$here/settings.sh"
. "$here/settings.sh"

if ! account=$(id -un 2> /dev/null); then
    echo "ssh needs an account, but user ID $(id -u) has none. Run the job as a user from /etc/passwd" >&2
    exit 1
fi
# ssh ignores HOME, which a container job sets to another directory than the account's.
home=$(eval "echo ~$account")
if ! mkdir -p "$home/.ssh"; then
    echo "ssh reads the host's key from $home/.ssh. Give $account a home directory that it can write" >&2
    exit 1
fi
echo "$HOST_KEY" | tr -d '\r' >> "$home/.ssh/known_hosts"
# From OpenSSH 10.1, the socket would be under HOME, which may be read-only, or too long for a socket's path.
sockets=$(mktemp -d /tmp/ssh-XXXXXXXXXX)
eval "$(ssh-agent -s -a "$sockets/agent")"
trap 'ssh-agent -k > /dev/null; rm -rf "$sockets"' EXIT
trap 'exit 1' HUP INT TERM
echo "$DEPLOY_KEY" | tr -d '\r' | ssh-add -
SERF_RPC_ADDR=$CI_ADDR sh "$here/release.sh" "$@"
