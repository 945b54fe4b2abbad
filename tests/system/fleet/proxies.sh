# Sourced by run.sh: the recipes' HAProxy on port 80, and the example's nginx on port 81.

# put PATH: installs the recipes' file of that name on the current system.
put() {
    block docs/recipes.md "$1" >"$directory/$host$1"
    case $1 in *.service) ;; *) chmod 755 "$directory/$host$1" ;; esac
}

# nginx_file NAME: prints a file of the example's load balancer, for the recipe's application, which has no `config`.
nginx_file() {
    sed 's/@NAME@/web/g; s/@ROLE@/web/; s/@PORT@/8080/; s/@DOMAIN@/_/; s/@PREFIX@//g; s/ -tag=kept.config=.+//
        s/listen 80/listen 81/' "$example/balancer/$1"
}

# start_balancers [FILTER]: web6 joins and starts both, with this further flag for `serf watch`.
start_balancers() {
    balancer=web6
    add_server "$balancer"
    locally "$balancer joins" "$(join_command "$balancer" | sed 's/ -tag=role=web//')"
    host=$balancer
    units=$directory/$host/etc/systemd/system
    put /usr/local/bin/write-haproxy
    put /etc/systemd/system/serf-haproxy.service
    sed -i "s/serf watch/& $(block docs/recipes.md filter) ${1:-}/" "$units/serf-haproxy.service"
    nginx_file upstream.service | sed "s/serf watch/& ${1:-}/" >"$units/serf-nginx.service"
    nginx_file site.conf >"$directory/$host/etc/nginx/sites-enabled/web"
    echo 'upstream web { server 127.0.0.1:8080 down; }' >"$directory/$host/etc/nginx/conf.d/web.conf"
    nginx_file upstream >"$directory/$host/usr/local/bin/web-upstream"
    chmod 755 "$directory/$host/usr/local/bin/web-upstream"
    check 'the load balancers start' 'rm /etc/nginx/sites-enabled/default && systemctl daemon-reload &&
        systemctl enable --now nginx && systemctl enable --now serf-haproxy serf-nginx'
}

# Waits until both load balancers have exactly the web servers.
balances() {
    host=$balancer
    expected=$(for one in $members; do echo "10.0.0.${one#web}:8080"; done | sort)
    for file in /run/serf-haproxy/haproxy.cfg /etc/nginx/conf.d/web.conf; do
        await "$file has$members" "[ \"\$(grep -o '10[0-9.]*:8080' $file | sort)\" = '$expected' ]"
    done
}

# recipe VERSION [FLAGS]: builds the version, and prints the recipe's deploy with these flags in place of -batch=1.
recipe() {
    echo "$1" >"$home/build/version"
    block docs/deploys.md deploy | sed "1,/^END/d; s/app v1/app $1/; s/-batch=1/${2:-&}/"
}
