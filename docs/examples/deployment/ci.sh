# The last step of a CI job: logs in with CI's key, and passes its arguments to release.sh.
set -eu
: "${DEPLOY_KEY:?must hold the private key}" "${HOST_KEY:?must hold the line from known_hosts}"
here=$(dirname "$0")
. "$here/settings.sh"

mkdir -p ~/.ssh
echo "$HOST_KEY" >> ~/.ssh/known_hosts
eval "$(ssh-agent -s)"
trap 'ssh-agent -k > /dev/null' EXIT
trap 'exit 1' HUP INT TERM
echo "$DEPLOY_KEY" | ssh-add -
SERF_RPC_ADDR=$CI_ADDR sh "$here/release.sh" "$@"
