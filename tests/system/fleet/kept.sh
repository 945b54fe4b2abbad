# Servers that deploy themselves. web1 sends the deploys, web2 runs the load balancers, and web11 to web16 serve.

# join_bare N [ENTRY]: adds a server that lacks even the application's unit, and joins it as the recipe does.
join_bare() {
    add_server "$1"
    check 'it has no application' 'systemctl disable myapp && rm /etc/systemd/system/myapp.service &&
        systemctl daemon-reload && [ ! -e /srv/myapp ]'
    locally "web$1 joins" "export SERF_RPC_ADDR=ssh://${2:-web1}
$(block docs/recipes.md join | sed "s/web4/web$1/g")"
}

# ship VERSION: prints the recipe's deploy.
ship() {
    echo "rm build/version; echo $1 >build/version"
    block docs/recipes.md ship | sed "s/deploy v2/deploy $1/"
}

# destroy SERVER REMAINING...: takes a server out of the cluster, and deletes it with its disk.
destroy() {
    old=$1
    shift
    locally "$old is reset" "ssh $old sudo serf reset -yes"
    balances web2 "$@"
    await 'its requests are over' \
        '[ "$(pgrep -c -x -r R,S,D haproxy)" = 1 ] && ! pgrep -f "[w]orker process is shutting"'
    power_off "$old"
    rm -rf "${directory:?}/$old"
    members=$(for one in $members; do [ "$one" = "$old" ] || printf ' %s' "$one"; done)
}

say "A good and a failed deploy"
for host in $members; do check 'it is no web server' 'serf tags -delete role'; done
locally 'nothing is kept' '[ -z "$(serf kept)" ] || serf kept -delete -sign=ssh-agent deploy'
install -m 644 "$parts/deploy.sh" "$home"
chown --reference="$home" "$home/deploy.sh"
install -m 644 "$parts/myapp.service" "$home/build"
join_bare 11
join_bare 12
locally 'k1 is deployed' "$(ship k1)"
start_balancers web2
balances web2 web11 web12
begin_load web2:80 web2:81
as_anna "$(ship k2bad)" >"$directory/out" 2>&1 && fail 'a failed deploy has succeeded'
cat "$directory/out"
balances web2 web12
as_anna 'serf kept' && fail 'serf kept accepts a failed server'

say "A bare server"
join_bare 13
serves k1 web13
balances web2 web12 web13

say "All web servers are replaced"
join_bare 14
balances web2 web12 web13 web14
destroy web11 web12 web13 web14
join_bare 15
balances web2 web12 web13 web14 web15
destroy web12 web13 web14 web15
join_bare 16
balances web2 web13 web14 web15 web16
destroy web13 web14 web15 web16
serves k1 web14 web15 web16

say "The sender is replaced too"
destroy web1 web14 web15 web16
join_bare 1 web2
serves k1 web1
balances web2 web1 web14 web15 web16
end_load
[ "$failures" = 0 ] || fail "$failures requests have failed"
