# Sourced by ../guide.sh: the guide's sections about the second application.

shop=$home/shop/build
password=$(cat /proc/sys/kernel/random/uuid)

# The systems reach no mirror, so db1 gets its packages before it boots. It installs them in the background, and is no member.
begin_database() {
    add_system db1
    cp "$base/etc/apt/sources.list" "$directory/db1/etc/apt"
    chroot "$directory/db1" sh -ec 'apt-get clean; apt-get update -qq
        apt-get install -y -qq --no-install-recommends --download-only postgresql python3-django python3-psycopg2' >&2
    boot db1 "$(address_of db1)"
    inside 'dpkg --force-unsafe-io -i /var/cache/apt/archives/*.deb' >"$directory/dpkg.out" 2>&1 &
    installer=$!
}

finish_database() {
    say "PostgreSQL on db1, and Django on the web servers"
    host=db1
    wait "$installer" || fail "$(cat "$directory/dpkg.out")"
    check 'the database exists' "pg_conftool set listen_addresses '*' &&
        echo 'host shop shop samenet scram-sha-256' | tee -a /etc/postgresql/*/main/pg_hba.conf && systemctl restart 'postgresql@*' &&
        runuser -u postgres -- psql -c \"CREATE USER shop PASSWORD '$password'\" -c 'CREATE DATABASE shop OWNER shop'"
    for server in $members; do
        (cd "$directory/db1" && cp -alf --parents usr/lib/python3/dist-packages usr/lib/*/libpq.so.* "$directory/$server")
    done
}

# selects QUERY RESULT
selects() {
    host=db1
    check "$1 gives '$2'" "cd /; rows=\$(runuser -u postgres -- psql -At shop -c \"$1\") && echo \$rows && [ \"\$rows\" = '$2' ]"
}

# write_migration NAME DEPENDENCIES SQL
write_migration() {
    cat >"$shop/store/migrations/$1.py" <<END
from django.db import migrations
class Migration(migrations.Migration):
    dependencies = [$2]
    operations = [migrations.RunSQL(["$3"])]
END
}

# migrated VERSIONS: so far, the migration tool has run once for each of these, and as the user shop.
migrated() {
    runs=$(sort "$directory"/*/var/tmp/migrations | xargs)
    [ "$runs" = "$1" ] || fail "the migration has run for '$runs', not '$1'"
    for host in $members; do
        [ ! -e "$directory/$host/var/tmp/migrations" ] || check 'shop has migrated' '[ "$(stat -c %U /var/tmp/migrations)" = shop ]'
    done
}

# sells VERSION:PRODUCTS SERVER...
sells() {
    expected=$1
    shift
    for host; do check "the shop answers $expected" "curl -fsS localhost:8000 | grep -x $expected"; done
}

add_shop() {
    say "Add a second application"
    locally 'it has a directory' 'mkdir -p shop/build/store/migrations && touch shop/build/store/{,migrations/}__init__.py'
    cp "$parts/shop/manage.py" "$parts/shop/shop.service" "$shop"
    write_migration tables '' 'CREATE TABLE products (name text); CREATE TABLE visits (version text, server text)'
    echo v1 >"$shop/version"
    printf 'PGHOST=db1\nPGPASSWORD=%s\n' "$password" >"$home/shop.env"
    step shop-config
    save shop/check.sh
    save shop/migrate.sh
    step shop
    sells v1:0 $members
    migrated v1
}

migrate_shop() {
    say "Migrate a database"
    echo v2 >"$shop/version"
    write_migration prices '("store", "tables")' "INSERT INTO products (name, price) VALUES ('tea', 3)"
    exits_with_1 'the migration fails' "$(block docs/guide.md migration)"
    said 'column "price" of relation "products" does not exist'
    sells v1:0 $members
    all_have shop $members
    migrated 'v1 v2'

    sed -i 's/INSERT/ALTER TABLE products ADD price int; &/' "$shop/store/migrations/prices.py"
    step migration
    said 'Applying store.prices'
    sells v2:1 $members
    selects 'SELECT name, price FROM products' 'tea|3'
    migrated 'v1 v2 v2'
}

try_shop() {
    say "Try a version on one server"
    others=$(echo "$members" | sed 's/ web3//')
    echo v3 >"$shop/version"
    step trial
    said 'shop v3 is on trial on web3; v2 stays kept'
    sells v3:1 web3
    sells v2:1 $others
    step trial-undo
    sells v2:1 $members
    migrated 'v1 v2 v2 v3'

    follow docs/guide.md trial
    sells v2:1 $others
    step trial-finish
    sells v3:1 $members
    all_have shop $members
    migrated 'v1 v2 v2 v3 v3'
}

crash_shop() {
    say "A release that crashes after its first check"
    echo crashes >"$shop/version"
    exits_with_1 'the deploy fails' 'sh shop/release.sh crashes'
    said 'failed: after the pause'
    said 'the shop has crashed'
    selects "SELECT count(DISTINCT server) FROM visits WHERE version = 'crashes'" 1
    [ "$(cat "$directory"/web?/srv/shop.old/version | grep -c crashes)" = 1 ] || fail 'not just one server has had the release'
    sells v3:1 $members

    say "Read the logs of all servers"
    step logs
    for server in $members; do said "^$server *| .*GET / HTTP"; done
}

change_role() {
    say "Change a server's role"
    begin_load lb1:80
    step role
    said 'shop was installed on web5, which it no longer selects'
    host=web5
    check 'both applications have stopped' '! systemctl is-active myapp shop'
    step role-back
    sells v3:1 web5
    migrated 'crashes v1 v2 v2 v3 v3'
    check 'it has the secret and the cron job' "$has_secret && [ -e /etc/cron.d/backup ]"
    end_load
    [ "$failures" = 0 ] || fail "$failures requests have failed"
}

remove_shop() {
    say "Remove an application"
    step shop-removal
    for host in $members; do check 'the shop is gone' '! pgrep -u shop && [ ! -e /etc/shop.env ]'; done
    await 'its tags are gone' '! serf members | grep kept.shop'
    power_off db1
}
