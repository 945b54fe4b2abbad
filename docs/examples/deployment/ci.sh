# The last step of a CI job: logs in with CI's key, and passes its arguments to release.sh.
set -eu
: "${DEPLOY_KEY:?must hold the private key}" "${HOST_KEY:?must hold the line from known_hosts}"
here=$(dirname "$0")
. "$here/text.sh"
require_text "$here/settings.sh"
. "$here/settings.sh"

# ssh ignores HOME, which a container job sets to another directory than the account's.
home=$(eval "echo ~$(id -un)")
mkdir -p "$home/.ssh"
echo "$HOST_KEY" | tr -d '\r' >> "$home/.ssh/known_hosts"
eval "$(ssh-agent -s)"
trap 'ssh-agent -k > /dev/null' EXIT
trap 'exit 1' HUP INT TERM
echo "$DEPLOY_KEY" | tr -d '\r' | ssh-add -
SERF_RPC_ADDR=$CI_ADDR sh "$here/release.sh" "$@"
