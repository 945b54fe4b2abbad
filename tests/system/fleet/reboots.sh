# Rollouts that wait for the machine.

check_app="-check='curl -fsS localhost:8080'"

say "Five servers reboot, with an application that starts slowly"
join_bare web5
deploy slow
before=$(boot_ids $members)
begin_load web1:8080 web2:8080 web3:8080 web4:8080 web5:8080
locally 'two reboot at a time, and the entry node' "$(block docs/guide.md patch | sed s/-batch=1/-batch=2/)"
cat "$directory/out"
have_rebooted "$before" $members
end_load
[ "$down" -le 2 ] || fail "$down servers were away at once"

say "A reboot that begins late"
before=$(boot_ids web2)
locally 'the rollout waits for it' "serf run -batch=1 -node=web2 -reboot $check_app -- \
    systemd-run --on-active=20 --timer-property=AccuracySec=1s systemctl reboot"
have_rebooted "$before" web2

say "A server that does not come back"
touch "$directory/web2.broken"
before=$(boot_ids web1 web3 web4 web5)
locally 'the rollout fails' '! serf run -batch=1 -reboot -check-timeout=20s -- reboot'
cat "$directory/out"
grep -q 'web2: failed' "$directory/out" || fail 'web2 is not named'
[ "$before" = "$(boot_ids web1 web3 web4 web5)" ] || fail 'another server has rebooted'
rm "$directory/web2.broken"
halted web2
switch_on web2
booted web2
locally 'it is a member again' 'serf wait -alive=5 -timeout=60s'

say "A release that fails to start"
before=$(for server in web1 web3 web4 web5; do property "$server" InvocationID; done)
cat >"$home/break.sh" <<'END'
mkdir -p /run/systemd/system/serf.service.d
printf '[Service]\nExecStartPre=false\n' >/run/systemd/system/serf.service.d/broken.conf
systemctl daemon-reload
systemctl restart --no-block serf
END
locally 'the rollout fails' '! serf run -batch=1 -restart -check-timeout=20s -file=break.sh -- sh break.sh'
cat "$directory/out"
[ "$before" = "$(for server in web1 web3 web4 web5; do property "$server" InvocationID; done)" ] ||
    fail 'another agent has restarted'
host=web2
check 'it is repaired' 'rm -r /run/systemd/system/serf.service.d; systemctl daemon-reload; systemctl restart serf'
deploy
