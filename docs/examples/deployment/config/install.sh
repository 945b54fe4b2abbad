# Creates the application's user, installs the secrets, and restarts the application if it is already installed.
set -eu
. ./settings.sh

data=/var/lib/${NAME:?}
mkdir -p "$data"
# Another user could not write the existing files, and the check would not notice.
owner=$(stat -L -c %U "$data")
if [ "$owner" != root ] && [ "$owner" != "$APP_USER" ]; then
    echo "$data belongs to $owner, but APP_USER is $APP_USER" >&2
    exit 1
fi
id "$APP_USER" > /dev/null 2>&1 || useradd --system --home-dir "$data" "$APP_USER"
chown "$APP_USER" "$data"
install run "/usr/local/bin/$NAME-run"

# add_variable NAME VALUE: quotes the value so that both sh and systemd read it as text.
add_variable() {
    printf '\n%s="%s"\n' "$1" "$(printf '%s' "$2" | sed 's/["$`\\]/\\&/g')" >> "/etc/$NAME.env.new"
}

install -m 600 secrets.env "/etc/$NAME.env.new"
# Add values that differ between servers here. Each tag has a variable too, such as $SERF_TAG_ROLE.
add_variable NODE_NAME "$SERF_SELF_NAME"
if [ -n "${QUEUE:-}" ]; then echo "QUEUE_URL='http://127.0.0.1:7374/v1/event/$QUEUE'" >> "/etc/$NAME.env.new"; fi
mv "/etc/$NAME.env.new" "/etc/$NAME.env"

if [ -e "/srv/$NAME" ]; then
    sleep "$DRAIN_SECONDS"
    systemctl restart "$NAME"
fi
if [ -n "${QUEUE:-}" ]; then sh queue.sh; fi
