# Events and a .NET application on the cluster that the README leaves, where names need a signature.

# Builds Program.cs from the library's packages, as the recipe's application.
build_application() (
    root=$(realpath "$parts/../../..")
    [ -n "${PACKAGES:-}" ] || make -C "$root" packages >/dev/null
    set -- "${PACKAGES:-$root/out/packages}"
    . "$root/tests/system/packages/environment.sh"
    dotnet new web -o myapp --no-restore --no-update-check >/dev/null
    cp "$parts/Program.cs" myapp
    dotnet add myapp package Serf.Native.Hosting --version '*' --no-restore >/dev/null
    dotnet build myapp -o "$home/build" --nologo -v quiet -p:NuGetAudit=false -p:InvariantGlobalization=true
    sed -i 's|^ExecStart=.*|ExecStart=/opt/dotnet/dotnet /srv/myapp/myapp.dll --urls=http://*:8080 --Serf:Agent=local|' \
        "$home/build/myapp.service"
    sed -i 's/^DynamicUser=.*/User=webapp/' "$home/build/myapp.service"
)

add_runtime() {
    chroot "$directory/$1" useradd --system webapp
    runtime=$(dirname "$(realpath "$(command -v dotnet)")")
    mkdir "$directory/$1/opt/dotnet"
    cp -a "$runtime/dotnet" "$runtime/host" "$runtime/shared" "$directory/$1/opt/dotnet"
}

# sends_job SERVER...: its application sends a job, and gets the result from any instance.
sends_job() {
    for host; do
        await 'its application sends a job, and one receives it' \
            'curl -fsS localhost:8080/send/myapp.mail | grep -x "Succeeded: letter from myapp, not as root"'
    done
}

start_over

say "An open name"
locally 'the name is open, and has workers' 'serf run -- serf init -allow-unsigned=queue -add-handler=one:queue,retries:10=cat'
host=web2
follow docs/recipes.md close
check 'it has an HTTP port' 'serf init -http-addr=127.0.0.1:7374 && serf wait -alive=4'
check 'a closed name fails, and names the way out' "! $(block docs/recipes.md send) 2>/tmp/out && grep -e -allow-unsigned /tmp/out"
check 'HTTP refuses it too' "$(block docs/recipes.md post) 2>&1 | grep 'error: 403'"
follow docs/recipes.md open
count_jobs='serf history -name=queue | grep -c "by web.: ok"'
before=$(inside "$count_jobs || :")
check 'root sends an item' "$(block docs/recipes.md send)"
check 'another user sends one' "runuser -u anna -- $(block docs/recipes.md post)"
await 'both have run' "[ \$($count_jobs) = $((before + 2)) ]"

say "An event"
locally 'the handler is deployed' "serf deploy handlers v1 -- \"serf init -event-handler='user:notice=cat >>/var/log/notice'\""
host=web2
check 'without a key it fails, and names the way out' \
    '! serf event -coalesce=false notice lost >/tmp/out 2>&1 && grep SERF_SIGN /tmp/out && ! serf history | grep lost'
locally 'with the key in ssh-agent it is sent' 'serf event -coalesce=false notice item'
for host in $members; do await 'the handler has run' '[ "$(cat /var/log/notice)" = item ]'; done

say "An application"
build_application
for server in $members; do add_runtime "$server"; done
deploy
follow docs/recipes.md access
sends_job $members
host=web1
check 'it sends no other name' 'curl -fsS localhost:8080/send/notice | grep "^SignatureNeeded: .*not among the signers"'
locally 'its key runs no command' '! serf run -sign=myapp.key -- true'
said 'not in run_signers'
locally 'its key deploys nothing' '! serf deploy -sign=myapp.key other v1 -- true'
said 'not in run_signers'
check 'other users get neither its key nor the socket' \
    'su anna -c "! cat /etc/myapp.key && ! serf members -rpc-addr=unix:///run/serf/serf.sock"'

say "cron sends with the key"
add_cron web1
count_jobs='serf history -name=myapp.mail | grep -c "by web.: ok"'
before=$(inside "$count_jobs || :")
block docs/recipes.md signed.cron | sed 's/^0/*/; s|$| >/dev/null 2>>/tmp/warnings|' >"$directory/web1/etc/cron.d/digest"
await_cron 'its job has run' "[ \$($count_jobs) -gt $before ]"
check 'it has printed no warning' 'rm /etc/cron.d/digest && cat /tmp/warnings && [ ! -s /tmp/warnings ]'

say "People come and go"
locally 'bob has a key' 'ssh-keygen -q -t ed25519 -N "" -C bob@laptop -f bob
    ssh-agent -a bob.sock >/dev/null; SSH_AUTH_SOCK=bob.sock ssh-add bob'
follow docs/security.md person
locally "bob may send the application's jobs" 'SSH_AUTH_SOCK=bob.sock serf event -wait myapp.mail letter'
said 'letter from bob'
follow docs/security.md leaver
locally 'bob is removed' 'serf deploy -file=team team v2 -- serf init -only-signers=team'
locally 'he may not send them any more' '! SSH_AUTH_SOCK=bob.sock serf event -sign=ssh-agent myapp.mail letter'
said 'not among the signers'
sends_job web2

say "A new server, and a reboot"
add_server web5
add_runtime web5
join web5
for name in app signers access team; do all_have $name $members; done
sends_job web5
power_off web2
switch_on web2
booted web2
sends_job web2
