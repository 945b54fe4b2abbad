# An application with the agent as its sidecar; see docs/containers.md#compose. Each calls the other by the name of its
# service, so either can restart alone. With `network_mode: service:app`, the application's restart would cut the agent off.
name: serf-sidecar

x-container: &container
  # The image from `make image`.
  image: serf
  pull_policy: never
  # Keep SERF_AGENT_GRACE_PERIOD equal to this. Without it, some versions of podman kill the agent at once.
  stop_grace_period: 10s
  restart: unless-stopped
  read_only: true
  tmpfs: [/tmp]
  cap_drop: [ALL]
  security_opt: [no-new-privileges]

x-agent: &agent
  SERF_ENCRYPT_KEY: ${SERF_ENCRYPT_KEY:?set it to the output of serf keygen}
  # Commands and deploys are for servers, and leave these containers out.
  SERF_AGENT_JOIN_NO_SIGNERS: "true"
  # Each agent keeps its name and its volume, so the others expect it back.
  SERF_AGENT_RETURNS_AFTER_STOP: "true"

services:
  # This agent stands for the rest of your cluster.
  serf:
    <<: *container
    hostname: serf
    environment:
      <<: *agent
      SERF_AGENT_RETRY_JOIN: sidecar
    volumes: ["serf:/data"]

  sidecar:
    <<: *container
    # The name of the node, which is also the host name that its HTTP port accepts.
    hostname: sidecar
    # Events and jobs wait while the application restarts. This container needs no shell.
    command:
      - agent
      - -event-handler=user:config,timeout:1m,retries:5=http://app:8081/cgi-bin/config
      - -event-handler=one:work,timeout:1m,retries:5=http://app:8081/cgi-bin/work
    environment:
      <<: *agent
      SERF_AGENT_RETRY_JOIN: serf
      SERF_AGENT_TAGS: role=web
      SERF_AGENT_HTTP_ADDR: 0.0.0.0:7374
      # Other containers need a token to send. This is the one that the agent asks for,
      # and the one that commands in this container send.
      SERF_AGENT_RPC_AUTH: &token ${SERF_RPC_AUTH:?set it to another output of serf keygen}
      SERF_RPC_AUTH: *token
    volumes: ["sidecar:/data"]

  # Replace this service with your application. It takes events and jobs on port 8081, which all containers of this file
  # can reach; do not publish it. It shows the results on port 8080, and can send a job itself:
  #
  #     wget -O - --header "Authorization: Bearer $SERF_RPC_AUTH" --post-data=item2 http://sidecar:7374/v1/event/work
  app:
    <<: *container
    # The sidecar stops last, so it takes the jobs that the application sends while it shuts down.
    depends_on: [sidecar]
    healthcheck:
      test: [CMD, wget, -q, -O, /dev/null, "http://127.0.0.1:8081/ready"]
    environment:
      SERF_RPC_AUTH: *token
    entrypoint: [sh, -ec]
    command:
      - |
        mkdir -p /data/www /data/admin/cgi-bin
        touch /data/admin/ready
        test -e /data/www/index.html || echo v1 >/data/www/index.html
        cat >/data/admin/cgi-bin/config <<'END'
        #!/bin/sh
        if grep '^v[0-9]' >/data/next && mv /data/next /data/www/index.html
        then printf 'Status: 200 OK\r\n\r\n'
        else printf 'Status: 400 Bad configuration\r\n\r\n'
        fi
        END
        cat >/data/admin/cgi-bin/work <<'END'
        #!/bin/sh
        if grep . >>/data/www/jobs
        then printf 'Status: 200 OK\r\n\r\n'
        else printf 'Status: 400 Empty job\r\n\r\n'
        fi
        END
        chmod +x /data/admin/cgi-bin/*
        trap exit INT TERM
        httpd -f -p 8081 -h /data/admin &
        httpd -f -p 8080 -h /data/www &
        wait $$!
    volumes: ["app:/data"]

volumes:
  serf:
  sidecar:
  app:
