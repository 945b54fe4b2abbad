# Replaces the code and the unit, and restarts the application, its worker and its watchdog.
# It works on an empty server, and over any version.
set -eu
. ./settings.sh
. ./worker.sh

code=/srv/${NAME:?}
watchdog=/etc/systemd/system/$NAME-watchdog.service
rm -rf "$code.new" "$code.old"
sh unpack.sh "$code.new"
printf 'exec env %s\n' "$START" > "$code.new/.start"
if [ -n "${QUEUE:-}" ]; then prepare_worker "$code.new"; fi

sleep "$DRAIN_SECONDS"
stop_worker
if [ -e "$code" ]; then mv "$code" "$code.old"; fi
mv "$code.new" "$code"
install -m 644 app.service "/etc/systemd/system/$NAME.service"
if [ "${WATCHDOG:-no}" = yes ]; then
    install -m 644 settings.sh "$code/.settings"
    install -m 644 watchdog.sh "$code/.watchdog"
    install -m 644 watchdog.service "$watchdog"
elif [ -e "$watchdog" ]; then
    systemctl stop "$NAME-watchdog"
    rm "$watchdog"
fi
systemctl daemon-reload
systemctl enable "$NAME"
systemctl restart "$NAME"
if [ -n "${QUEUE:-}" ]; then start_worker; fi
