# Run from the root of the repository, with podman or with Docker's BuildKit; see docs/containers.md.
#
#     docker build -f dist/Dockerfile -t serf .
#
# shell     the default: builds the source, and includes Alpine's shell and tools for event handlers
# program   only the binary and its licenses; it has no shell, so its handlers must be URLs
# busybox   out/serf and Debian's busybox-static, without a base image; build it with `make image`
FROM mcr.microsoft.com/dotnet/sdk:10.0 AS build
RUN apt-get update && apt-get install -y --no-install-recommends make git gcc libc6-dev libssl-dev libsodium-dev
WORKDIR /build
COPY . .
RUN make aot texts

FROM scratch AS settings
COPY dist/container/etc /etc
# Writable for every user, so that `--user` works.
COPY --chown=65532:65532 --chmod=777 dist/container/writable /
ENV PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin
ENV SERF_EVENT_STORE=/data/events
ENV SERF_AGENT_SNAPSHOT_PATH=/data/snapshot
# Nobody waits for a stopped container, which may never start again. For a lasting server, add
# SERF_AGENT_RETURNS_AFTER_STOP=true.
ENV SERF_AGENT_REJOIN_AFTER_LEAVE=true
ENV SERF_AGENT_LEAVE_ON_TERMINATE=true
# A node with join addresses is not ready until it has seen another member.
ENV SERF_AGENT_MIN_MEMBERS=2
# The time that Docker and podman allow for a stop.
ENV SERF_AGENT_GRACE_PERIOD=10s
USER 65532:65532
WORKDIR /data
VOLUME /data
EXPOSE 7946/tcp 7946/udp
STOPSIGNAL SIGINT
# Healthy means that the node has joined its cluster. This check does not need the RPC token.
HEALTHCHECK --interval=10s --start-period=1m CMD ["serf", "wait", "-ready", "-timeout=1s"]
ENTRYPOINT ["serf"]
CMD ["agent"]

FROM settings AS program
COPY --from=build /build/out/serf /serf
COPY --from=build /build/out/texts/LICENSES /usr/share/serf/LICENSES
ENV PATH=/

FROM settings AS busybox
COPY out/image /

FROM alpine:3 AS alpine
RUN addgroup -g 65532 serf && adduser -u 65532 -G serf -h /data -H -s /bin/sh -D serf

FROM settings AS shell
COPY --from=alpine / /
COPY --from=build /build/out/serf /usr/bin/serf
COPY --from=build /build/out/texts/LICENSES /usr/share/serf/LICENSES
