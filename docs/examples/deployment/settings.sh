# All settings of this deployment. The servers get this file too, so put no secret into it.
# shellcheck disable=SC2034

# The name of the systemd service and of its files, such as /srv/myapp. Use only letters, digits and hyphens.
NAME=myapp
# The application runs as this user, which configure.sh creates, on the servers that have this role tag.
APP_USER=webapp
ROLE=web
# The directory with your built code, relative to where you run release.sh.
BUILD=build

# START, MIGRATE, WORKER and JOB run in the code's directory, as APP_USER, with your secrets in the environment.
# If the application reads its secrets only from a file, let a script in your build write that file into WRITABLE.
# START is one command that stays in the foreground. The load balancer and localhost must both reach its port.
PORT=8080
START="gunicorn --bind 0.0.0.0:$PORT mysite.wsgi"
# Without a database, set this to true.
MIGRATE='python3 manage.py migrate'
# The code is read-only, except for these directories, such as 'storage log tmp'. They start empty, and survive deploys.
# Each server has its own. To share uploads, mount shared storage on their directory, such as /var/lib/myapp/media.
# APP_USER must own that storage, so create the user yourself, with the same user ID on all servers.
WRITABLE='media'

# A page that fails when the application cannot work. A redirect passes the check, so name the page itself.
CHECK_PATH=/
# The application must stay up for this long after its first answer. Make it longer than a bad release usually survives.
UPTIME_SECONDS=10
# How long a server may take to pass the check. Allow for the application's start, plus UPTIME_SECONDS.
CHECK_TIMEOUT=1m
# How many servers are updated at once. Take at most half, or the load balancer assumes an outage and keeps using them.
BATCH=1
# The wait before a restart. Allow one second for the load balancer to drop the server, plus your slowest request.
DRAIN_SECONDS=5
# The wait before a server's second check, during which it gets requests again. The last batch has none.
PAUSE_SECONDS=5
# With yes, each server requests CHECK_PATH every two seconds after a release too, and the load balancer avoids it while that fails.
WATCHDOG=no

# The site's name in DNS, which must lead to the load balancer.
DOMAIN=www.example.com
# For HTTPS, the path of a PEM file on your workstation, with the certificate chain and then the private key.
CERTIFICATE=

# For background jobs, name a queue, such as myapp-jobs, and then run configure.sh and release.sh.
# The application posts each job to the URL in its variable QUEUE_URL. Any member of the cluster may send jobs too.
# Give each job a header Idempotency-Key, such as a UUID, and repeat a failed request with it. It is sent only once.
QUEUE=
# WORKER is one command that reads a job in JSON from each line of stdin, and answers with a line: ok, or error REASON.
WORKER='python3 worker.py'
# Ten retries take at least five minutes, longer than a restart of the database. A release waits for running jobs.
# If you add fatal:65, the answer "error 65 REASON" fails a bad job without retries.
WORKER_OPTIONS=timeout:5m,retries:10,concurrency:2

# A daily job, and its local time as HH:MM. No other job in the cluster may have the same name.
JOB_NAME=cleanup
JOB_TIME=02:30
JOB='python3 manage.py clearsessions'

# Where ci.sh logs in.
CI_ADDR=ssh://admin@web1

# The deploys are named config, app, balancer and cron. A further application in the same cluster needs a prefix
# for these names, such as blog-, and its own NAME, APP_USER, PORT, DOMAIN, QUEUE and JOB_NAME.
PREFIX=
