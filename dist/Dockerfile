# In the folder of the repository:
#
#     docker build -f dist/Dockerfile -t serf .
#     docker run --name serf -p 7946:7946 -p 7946:7946/udp -v serf:/data serf agent -node=web1 -advertise=192.0.2.11 \
#         -snapshot=/data/snapshot
#     docker exec serf serf members
#
# The image has Alpine's shell and tools for event handlers. With `--target=program` it holds the program alone; clients
# then follow events on the control port.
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
# The signal to leave, also for an agent that is process 1.
STOPSIGNAL SIGINT
# Needs no token.
HEALTHCHECK CMD ["/serf", "wait", "-alive=0", "-timeout=1s"]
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
HEALTHCHECK CMD ["/usr/bin/serf", "wait", "-alive=0", "-timeout=1s"]
ENTRYPOINT ["/usr/bin/serf"]
CMD ["agent"]
