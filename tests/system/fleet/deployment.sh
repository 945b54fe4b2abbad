# Sourced by run.sh: the workstation's copy of docs/examples/deployment, and what stands in for CI and cron.
# run.sh shares its variables with this file, and the systems expand what is in single quotes.
# shellcheck shell=sh disable=SC2016,SC2034,SC2154

example=$parts/../../../docs/examples/deployment

copy_example() {
    mkdir -p "$home/docs/examples" "$home/dist"
    cp -r "$example" "$home/docs/examples"
    cp "$parts/../../../dist/serf-alerts.yml" "$home/dist"
    follow docs/guide.md copy
    adapt DOMAIN=lb1 UPTIME_SECONDS=0
}

# adapt NAME=VALUE...: changes settings of the copy.
adapt() {
    printf '%s\n' "$@" >>"$home/deploy/settings.sh"
}

# start_ids UNIT: prints an ID for each web server, which changes when the unit starts.
start_ids() (
    for host in $members; do inside "systemctl show -P InvocationID $1"; done
)

# nginx_lists NAME USED BACKUPS: waits until the list on lb1 has these numbers of servers.
nginx_lists() (
    host=lb1
    list=/etc/nginx/conf.d/$1.conf
    await "nginx uses $2 servers, and avoids $3" "[ \$(grep -c ':[0-9]*;' $list) = $2 ] && [ \$(grep -c backup $list) = $3 ]"
)

add_ci_login() {
    host=web1
    check 'admin exists' 'useradd -m admin && mkdir ~admin/.ssh && echo "admin ALL=(ALL) NOPASSWD: ALL" >/etc/sudoers.d/admin'
    block docs/guide.md authorized_keys | sed "s|ssh-ed25519 .*|$(cat "$home/ci.pub")|" \
        >"$directory/web1/home/admin/.ssh/authorized_keys"
}

# run_ci_job VERSION UMASK: runs the job in a fresh checkout, as a new user who has only its variables.
run_ci_job() {
    block docs/guide.md ci-job >"$home/job.sh"
    host=laptop
    check "CI deploys $1" "version=$1 user=runner$2 mask=$2"'
        useradd -m $user && cd /home/$user && umask $mask &&
        cp -r ~anna/job.sh ~anna/deploy ~anna/build ~anna/out . && chown -R $user . &&
        runuser -u $user -- env -i PATH="$PWD/out:/usr/bin" HOME="$PWD" VERSION=$version DEPLOY_KEY="$(cat ~anna/ci)" \
            HOST_KEY="web1 $(ssh-keyscan -t ed25519 web1 | cut -d" " -f2-)" sh job.sh </dev/null'
}

# start_cron_job NAME: starts the installed line on each web server, without waiting for its time.
start_cron_job() {
    for host in $members; do
        check 'the job starts' "file=/etc/cron.d/$1"'
            export $(grep ^PATH= $file)
            sh -c "$(sed -n "s/^[0-5][0-9] [0-2][0-9] [*] [*] [*]  root  //p" $file)" || [ $? = 3 ]'
    done
}

# add_cron SERVER: the systems reach no mirror, so the download runs outside.
add_cron() {
    host=$1
    cp "$base/etc/apt/sources.list" "$directory/$host/etc/apt"
    chroot "$directory/$host" sh -ec 'apt-get clean; apt-get update -qq
        apt-get install -y -qq --no-install-recommends --download-only cron' >&2
    check 'cron runs' 'cd /var/cache/apt/archives && dpkg -i cron-daemon-common*.deb && dpkg -i *.deb &&
        : >/etc/apt/sources.list && systemctl is-active cron'
    # cron compares the time of /etc/cron.d in whole seconds, so it would miss a file added in the second of its start.
    sleep 1
}

# await_cron WHAT COMMANDS: as `await`, for the result of a job that starts once a minute.
await_cron() (
    seconds_max=150
    await "$@"
)
