#!/bin/sh
# man.sh BINARY VERSION: prints the man page serf.1, generated from the program's help output.
set -eu

serf=$1
version=$2

# Copies help output with its indentation, escaping leading dots and apostrophes for troff.
verbatim() {
    echo .nf
    sed -e 's/\\/\\e/g' -e 's/-/\\-/g' -e "s/^\([.']\)/\\\\\&\1/"
    echo .fi
}

# The commands are the indented lines of the top-level help, which has its own exit code.
general=$("$serf" -h)
commands=$(echo "$general" | sed -n 's/^    \([a-z][a-z-]*\)  .*/\1/p')
[ -n "$commands" ]

cat <<HEAD
.TH SERF 1 "" "serf $version" "User Commands"
.SH NAME
serf \\- run event handlers, commands and deploys on a cluster of servers
.SH SYNOPSIS
.B serf
.I COMMAND
.RI [ ARGUMENTS ]
.SH DESCRIPTION
HEAD
echo "$general" | verbatim
for command in $commands; do
    # HashiCorp Serf has no help for this command.
    text=$("$serf" "$command" -h)
    [ -n "$text" ] || continue
    printf '.SH SERF %s\n' "$(echo "$command" | tr '[:lower:]-' '[:upper:] ')"
    echo "$text" | verbatim
done
echo .SH SETTINGS OF THE AGENT
"$serf" settings | sed 1,2d | verbatim
cat <<'TAIL'
.SH ENVIRONMENT
.TP
.B SERF_RPC_ADDR
Address of the agent's RPC listener for all commands but
.BR agent .
.TP
.B SERF_RPC_AUTH
The token to show to it.
.TP
.B SERF_RPC_AUTH_FILE
A file that holds this token.
.TP
.B SERF_SIGN
The key with which commands sign where a signature is needed: a file, or ssh-agent.
.TP
.B SERF_JOIN_TOKEN, SERF_JOIN_TOKEN_FILE
The invite with which a new agent joins, or a file that holds it.
.TP
.B SERF_SIGN_PASSPHRASE
The passphrase of a signing key, so that the terminal is not asked.
.TP
.B SSH_AUTH_SOCK
The socket of the ssh agent that holds a signing key.
.TP
.B SERF_ENCRYPT_KEY
The key of the agent's gossip, where no setting gives one.
.TP
.B SERF_AGENT_*
Any setting of the agent, with its key in upper case, such as
.BR SERF_AGENT_RPC_AUTH .
Files and flags override it.
.TP
.B SERF_EVENT_STORE
The directory of the agent's event store, where no setting gives one.
An empty value turns the store off.
.TP
.B STATE_DIRECTORY, XDG_STATE_HOME
Where the default event store is.
Without them, it is under ~/.local/state/serf.
.TP
.B NO_COLOR
Turns colours off.
.TP
.B NOTIFY_SOCKET, WATCHDOG_USEC, WATCHDOG_PID
How the agent tells a service manager that it is ready, and alive.
.SH FILES
.TP
.I /etc/serf/*.json
Configuration of the service.
.TP
.I /etc/default/serf
More flags of the service.
.TP
.I /var/lib/serf
What the service may write: user events, snapshot, tags file, keyring file.
TAIL
