# Deploys behind load balancers, under load. web5 runs HAProxy on port 80, as in the recipe, and nginx on port 81.

# in_pairs NAME: prints a block of the recipe, signed and for two servers at a time.
in_pairs() {
    block docs/recipes.md "$1" | sed 's/-batch=1/-batch=2 -sign=ssh-agent/'
}

# recipe VERSION: prints the recipe's deploy.
recipe() {
    echo "rm build/version; echo $1 >build/version"
    in_pairs deploy | sed "s/deploy v2/deploy $1/"
}

say "Two load balancers"
grow
web='web1 web2 web3 web4'
for host in $web; do
    check 'it has the handler of the setup' "$(block docs/setup.md handler)"
    put /etc/serf/handlers/deploy
    install "$parts/install-app" "$directory/$host/usr/local/bin"
    check 'it is a web server' 'serf reload && serf tags -set role=web'
done
locally 'r0 is deployed' "$(recipe r0)"
start_balancers web5
balances web5 $web

say "The README's deploy"
begin_load web5:80 web5:81
deploy
end_load
host=web5
check 'nginx always had a live server' '[ -e /run/serf-nginx/error.log ] && ! grep "no live upstreams" /run/serf-nginx/error.log'

say "The recipe's deploys"
sleep 11 # nginx avoids a server for ten seconds after an error.
begin_load web5:80 web5:81
for good in r1 r2 r3; do
    locally "$good is deployed" "$(recipe $good)"
    serves $good $web
done
touch "$directory/web3/etc/breaks-r4" "$directory/web4/etc/breaks-r4"
as_anna "$(recipe r4)" >"$directory/out" 2>&1 && fail 'a failed deploy has succeeded'
cat "$directory/out"
serves r4 web1 web2
balances web5 web1 web2
locally 'it is rolled back' "$(in_pairs rollback)"
cat "$directory/out"
serves r3 $web
locally 'all have the kept version' 'serf kept'
locally 'all agents restart' 'serf run -batch=1 -restart -- systemctl restart --no-block serf'
end_load
[ "$failures" = 0 ] || fail "$failures requests have failed"
