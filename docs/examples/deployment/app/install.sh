# Replaces the code and the unit, and restarts the application. It works on an empty server, and over any version.
set -eu
. ./settings.sh

code=/srv/${NAME:?}
rm -rf "$code.new" "$code.old"
sh unpack.sh "$code.new"
printf 'exec env %s\n' "$START" > "$code.new/.start"

sleep "$DRAIN_SECONDS"
if [ -e "$code" ]; then mv "$code" "$code.old"; fi
mv "$code.new" "$code"
install -m 644 app.service "/etc/systemd/system/$NAME.service"
systemctl daemon-reload
systemctl enable "$NAME"
systemctl restart "$NAME"
