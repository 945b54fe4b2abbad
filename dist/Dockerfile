# Run from the root of the repository:
#
#     docker build -f dist/Dockerfile -t serf .
#     docker run --name serf -p 7946:7946 -p 7946:7946/udp -v serf:/data serf agent -node=web1 -advertise=192.0.2.11 \
#         -snapshot=/data/snapshot
#     docker exec serf serf members
#
# The default image includes Alpine's shell and tools for event handlers. `--target=program` builds an image with only
# the binary. That image has no shell for handlers, so clients must receive events over the RPC port.
FROM mcr.microsoft.com/dotnet/sdk:10.0 AS build
RUN apt-get update && apt-get install -y --no-install-recommends make git gcc libc6-dev libssl-dev libsodium-dev
WORKDIR /build
COPY . .
RUN make aot

FROM scratch AS program
COPY --from=build /build/out/serf /serf
COPY dist/container/etc/passwd /etc/passwd
COPY dist/container/etc/group /etc/group
COPY --chown=65532:65532 dist/container/data /data
ENV PATH=/
USER 65532:65532
WORKDIR /data
VOLUME /data
EXPOSE 7946/tcp 7946/udp
# SIGINT makes the agent leave the cluster, even when it runs as PID 1.
STOPSIGNAL SIGINT
# Healthy means that the node has joined its cluster. This check does not need the RPC token.
HEALTHCHECK --start-period=1m CMD ["/serf", "wait", "-ready", "-timeout=1s"]
ENTRYPOINT ["/serf"]
CMD ["agent"]

FROM alpine:3 AS shell
COPY --from=build /build/out/serf /usr/bin/serf
RUN addgroup -g 65532 serf && adduser -u 65532 -G serf -h /data -s /bin/sh -D serf
COPY --chown=65532:65532 dist/container/data /data
USER 65532:65532
WORKDIR /data
VOLUME /data
EXPOSE 7946/tcp 7946/udp
STOPSIGNAL SIGINT
HEALTHCHECK --start-period=1m CMD ["/usr/bin/serf", "wait", "-ready", "-timeout=1s"]
ENTRYPOINT ["/usr/bin/serf"]
CMD ["agent"]
