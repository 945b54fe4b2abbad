# What happens to a fleet over the years.

say "The service"
for host in $members; do
    check 'the agent is encrypted, and starts at boot' 'serf info | grep "encrypted = true" && systemctl is-enabled serf'
done
locally 'commands run as root' '[ "$(serf run -- id -un | grep -c "| root$")" = 4 ]'
host=laptop
check 'no ssh client remains' '! pgrep -x ssh'
host=web1
await 'no helper remains' '! pgrep -f "[d]ial-stdio"'

say "A reboot"
host=web2
before=$(inside 'cat /proc/sys/kernel/random/boot_id')
inside 'systemctl reboot' || :
await 'it has booted again' "[ \"\$(cat /proc/sys/kernel/random/boot_id)\" != $before ]"
serves v1 web2
deploy

say "A power cut"
for server in $members; do power_off "$server"; done
locally 'a deploy fails meanwhile' '! serf run -- true'
for server in web4 web3 web2 web1; do switch_on "$server"; done
for server in $members; do booted "$server"; done
deploy

say "The setup again"
host=web1
keys=$(inside 'cat /var/lib/serf/keyring.json')
follow README.md servers
[ "$keys" = "$(inside 'cat /var/lib/serf/keyring.json')" ] || fail 'the key has changed'
deploy

say "A new key"
locally 'the key is rotated' 'serf keys -rotate'
for host in $members; do
    [ "$keys" != "$(inside 'cat /var/lib/serf/keyring.json')" ] || fail 'it has the old key'
done
deploy

say "An upgrade"
before=$(for server in $members; do property "$server" InvocationID; done)
echo >>"$home/out/serf"
follow docs/upgrade.md upgrade
for host in $members; do
    check 'the new program runs' "[ \$(wc -c </proc/\$(systemctl show -P MainPID serf)/exe) = $(wc -c <"$home/out/serf") ]"
    case $before in *"$(property "$host" InvocationID)"*) fail 'the agent has not restarted' ;; esac
done
deploy

say "A reset"
locally 'a node is reset' 'ssh web2 sudo serf reset -yes'
host=web2
check 'no agent runs there' '! pgrep -x serf'
forget web2
deploy
join web2
serves "v$version" web2
deploy
