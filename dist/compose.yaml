# An encrypted cluster of any size; see docs/containers.md#compose.
name: serf

services:
  serf:
    # The image from `make image`. If there is none, it is built from the source.
    image: serf
    pull_policy: never
    build:
      context: ..
      dockerfile: dist/Dockerfile
    deploy:
      replicas: 3
    environment:
      # One key, or two during a rotation; see docs/security.md#rotate-the-key.
      SERF_ENCRYPT_KEY: ${SERF_ENCRYPT_KEY:?set it to the output of serf keygen}
      # The name of the service resolves to all of its containers.
      SERF_AGENT_RETRY_JOIN: serf
      # Replace this command with your own.
      SERF_AGENT_EVENT_HANDLERS: user:config=tee /data/config
      # Commands and deploys are for servers, and leave these containers out.
      SERF_AGENT_JOIN_NO_SIGNERS: "true"
      # Containers are scaled down and replaced, so no rollout waits for one that is gone.
      SERF_AGENT_EPHEMERAL: "true"
      SERF_AGENT_TOMBSTONE_TIMEOUT: 10m
    # Keep SERF_AGENT_GRACE_PERIOD equal to this. Without it, some versions of podman kill the agent at once.
    stop_grace_period: 10s
    restart: unless-stopped
    read_only: true
    tmpfs: [/tmp]
    cap_drop: [ALL]
    security_opt: [no-new-privileges]
