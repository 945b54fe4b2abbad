# The guide's patch command where needrestart restarts services by itself, as on Ubuntu.

say "A server with needrestart, and an update of the C library"

# The servers reach no mirror, so web2 gets a repository of its own.
cp -a "$base" "$directory/fetch"
chroot "$directory/fetch" sh -ec 'apt-get clean; apt-get update -qq
    apt-get install -y -qq --no-install-recommends --download-only needrestart
    cd /tmp; apt-get download -qq libc6 2>/dev/null; dpkg-deb -R libc6_*.deb libc6' >&2
updates=$directory/web2/srv/updates
mkdir "$updates"
cp "$directory"/fetch/var/cache/apt/archives/*.deb "$updates"
echo 'deb [trusted=yes] file:/srv/updates ./' >"$directory/web2/etc/apt/sources.list"
host=web2
check 'needrestart is installed' 'dpkg -i /srv/updates/*.deb'
echo "\$nrconf{restart} = 'a';" >"$directory/web2/etc/needrestart/conf.d/automatic.conf"

# Offers the C library under a higher version, and patches web2.
patch_web2() {
    control=$directory/fetch/tmp/libc6/DEBIAN/control
    sed -i '/^Version:/s/$/+1/' "$control"
    dpkg-deb -Znone -b "$directory/fetch/tmp/libc6" "$updates/libc6.deb" >/dev/null
    {
        cat "$control"
        echo 'Filename: ./libc6.deb'
        echo "Size: $(stat -c %s "$updates/libc6.deb")"
        echo "SHA256: $(sha256sum <"$updates/libc6.deb" | cut -d ' ' -f 1)"
    } >"$updates/Packages"
    before=$(boot_ids web2)
    locally 'the patch command ends' "$(block docs/guide.md patch | sed 's/-batch=1/& -node=web2 -timeout=5m/')"
    grep systemctl "$directory/out" || :
    for expression; do said "$expression"; done
    have_rebooted "$before" web2
    check 'the package is upgraded whole' "[ -z \"\$(dpkg --audit)\" ] &&
        dpkg -s libc6 | grep -Fx '$(grep ^Version: "$control")'"
}

# needrestart names a deferred restart on a line of its own.
patch_web2 'systemctl restart .*ssh.service' 'systemctl restart serf.service$'

say "needrestart restarts the agent too"
check 'the exemption is removed' 'mv /etc/needrestart/conf.d/serf.conf /root'
patch_web2 'systemctl restart .*serf.service.* ssh.service' 'Ended systemctl'

say "A deploy that restarts the agent, and waits for that"
before=$(property web2 InvocationID)
locally 'it ends' "serf deploy -batch=100% -timeout=2m -restart waiter v1 -- 'systemctl restart serf; echo the rest'"
said 'web2 | the rest'
[ "$before" != "$(property web2 InvocationID)" ] || fail 'the agent has not restarted'

locally 'the deploy is deleted' 'serf kept -delete waiter'
host=web2
check 'needrestart is removed' 'dpkg -r needrestart && mv /root/serf.conf /etc/needrestart/conf.d && : >/etc/apt/sources.list'
rm -rf "$directory/fetch"
