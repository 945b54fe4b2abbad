# Sourced by ../guide.sh: the guide's sections that need a database. The application is a shop in Django.

shop=$home/build
password=$(cat /proc/sys/kernel/random/uuid)

# The systems reach no mirror, so db1 gets its packages before it boots. It is no member.
add_database() {
    say "PostgreSQL on db1, and Django on the web servers"
    add_system db1
    cp "$base/etc/apt/sources.list" "$directory/db1/etc/apt"
    chroot "$directory/db1" sh -ec 'apt-get clean; apt-get update -qq
        apt-get install -y -qq --no-install-recommends --download-only postgresql python3-django python3-psycopg2' >&2
    boot db1 "$(address_of db1)"
    host=db1
    inside 'dpkg --force-unsafe-io -i /var/cache/apt/archives/*.deb' >"$directory/dpkg.out" 2>&1 ||
        fail "$(cat "$directory/dpkg.out")"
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

# migrated VERSIONS: so far, the migration tool has run once for each of these, and as the user webapp.
migrated() {
    runs=$(sort "$directory"/*/var/tmp/migrations | xargs)
    [ "$runs" = "$1" ] || fail "the migration has run for '$runs', not '$1'"
    for host in $members; do
        [ ! -e "$directory/$host/var/tmp/migrations" ] || check 'webapp has migrated' '[ "$(stat -c %U /var/tmp/migrations)" = webapp ]'
    done
}

# sells VERSION:PRODUCTS SERVER...
sells() {
    expected=$1
    shift
    for host; do check "the shop answers $expected" "curl -fsS localhost:8080 | grep -x $expected"; done
}

# table_row NUMBER: prints a command from the table in "Deploy and roll back".
table_row() {
    sed -n 's/^| [^|]* | `\(serf [^`]*\)` |$/\1/p' "$parts/../../../docs/guide.md" | sed -n "$1p"
}

add_shop() {
    say "Prepare an application with a database"
    locally 'it has a directory' 'mkdir -p build/store/migrations && touch build/store/{,migrations/}__init__.py'
    cp "$parts/shop/manage.py" "$shop"
    write_migration tables '' 'CREATE TABLE products (name text); CREATE TABLE visits (version text, server text)'
    turn_to copy
    copy_example
    adapt "START='python3 manage.py runserver --noreload 8080'" DRAIN_SECONDS=0 PAUSE_SECONDS=1

    say "Deploy configuration and secrets"
    printf "PGHOST=db1\nPGUSER=shop\nPGPASSWORD='%s'\n" "$password" >"$home/myapp.env"
    step config
    for host in $members; do check 'it has a value of its own' "myapp-run printenv NODE_NAME | grep -x $host"; done

    say "Deploy and roll back"
    echo v2 >"$shop/version"
    step release
    sells v2:0 $members
    [ "$(table_row '1,$' | wc -l)" = 3 ] || fail 'the table has changed'
    rm -r "$directory/web2/srv/myapp"
    locally 'web2 is repaired' "$(table_row 1)"
    [ -e "$directory/web2/srv/myapp/manage.py" ] || fail 'web2 lacks the application'
    migrated v2
}

migrate_shop() {
    say "Migrate a database"
    echo v3 >"$shop/version"
    write_migration prices '("store", "tables")' "INSERT INTO products (name, price) VALUES ('tea', 3)"
    exits_with_1 'the migration fails' "$(block docs/guide.md migration)"
    said 'column "price" of relation "products" does not exist'
    sells v2:0 $members
    all_have app $members
    migrated 'v2 v3'

    sed -i 's/INSERT/ALTER TABLE products ADD price int; &/' "$shop/store/migrations/prices.py"
    step migration
    said 'Applying store.prices'
    sells v3:1 $members
    selects 'SELECT name, price FROM products' 'tea|3'

    locally 'the deploy is undone' "$(table_row 2)"
    sells v2:1 $members
    locally 'a certain version returns' "$(table_row 3 | sed s/v2/v3/)"
    sells v3:1 $members
    migrated 'v2 v3 v3'
}

crash_shop() {
    say "A release that crashes after its first check"
    echo crashes >"$shop/version"
    adapt PAUSE_SECONDS=5
    exits_with_1 'the deploy fails' 'sh deploy/release.sh crashes'
    adapt PAUSE_SECONDS=1
    said 'failed: after the pause'
    said 'the shop has crashed'
    selects "SELECT count(DISTINCT server) FROM visits WHERE version = 'crashes'" 1
    [ "$(cat "$directory"/web?/srv/myapp.old/version | grep -c crashes)" = 1 ] || fail 'not just one server has had the release'
    sells v3:1 $members
}

# From v4 on, app.py serves again, because the servers that join later have no Django.
# That version is later restarted behind the load balancer, so it drains.
try_version() {
    say "Try a version on one server"
    others=$(echo "$members" | sed 's/ web3//')
    echo v4 >"$shop/version"
    adapt "START='python3 app.py'" DRAIN_SECONDS=3
    step trial
    said 'app v4 is on trial on web3; v3 stays kept'
    serves v4 web3
    sells v3:1 $others
    step trial-undo
    sells v3:1 $members
    migrated 'crashes v2 v3 v3 v4'

    follow docs/guide.md trial
    sells v3:1 $others
    step trial-finish
    serves v4 $members
    all_have app $members
    migrated 'crashes v2 v3 v3 v4 v4'
}

# Later releases have nothing to migrate.
remove_database() {
    adapt MIGRATE=true
    power_off db1
}
