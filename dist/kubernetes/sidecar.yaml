# An application with the agent as its sidecar, which joins the agents of cluster.yaml. After this command, every
# pod serves "v2" on port 8080:
#
#     kubectl exec serf-0 -- serf event -wait deploy v2
apiVersion: apps/v1
kind: Deployment
metadata:
  name: web
spec:
  replicas: 2
  selector:
    matchLabels: {app: web}
  template:
    metadata:
      labels: {app: web}
    spec:
      # Keep SERF_AGENT_GRACE_PERIOD equal to this.
      terminationGracePeriodSeconds: 30
      automountServiceAccountToken: false
      enableServiceLinks: false
      securityContext:
        runAsNonRoot: true
        runAsUser: 65532
        runAsGroup: 65532
        fsGroup: 65532
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: {type: RuntimeDefault}
      containers:
        # Replace this container with your application. It accepts a new version on a port that only this pod can reach.
        - name: app
          image: docker.io/library/busybox:1.37
          command: [sh, -ec]
          args:
            - |
              mkdir -p /srv/www /srv/admin/cgi-bin
              test -e /srv/www/index.html || echo v1 >/srv/www/index.html
              cat >/srv/admin/cgi-bin/deploy <<'END'
              #!/bin/sh
              if grep '^v[0-9]' >/srv/next && mv /srv/next /srv/www/index.html
              then printf 'Status: 200 OK\r\n\r\n'
              else printf 'Status: 400 Bad version\r\n\r\n'
              fi
              END
              chmod +x /srv/admin/cgi-bin/deploy
              httpd -p 127.0.0.1:8081 -h /srv/admin
              trap exit TERM
              httpd -f -p 8080 -h /srv/www &
              wait $!
          ports:
            - {name: http, containerPort: 8080}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          volumeMounts:
            - {name: app, mountPath: /srv}
        - name: serf
          image: registry.example.com/serf:1
          env:
            - name: SERF_ENCRYPT_KEY
              valueFrom:
                secretKeyRef: {name: serf, key: key}
            - {name: SERF_AGENT_RETRY_JOIN, value: serf}
            - {name: SERF_AGENT_GRACE_PERIOD, value: 30s}
            # No deploy waits for a pod that is gone, and the agents of cluster.yaml are the voters of `serf once`.
            - {name: SERF_AGENT_EPHEMERAL, value: "true"}
            # Forget pods that are gone for good. Each member does that by itself, so all need these settings.
            - {name: SERF_AGENT_RECONNECT_TIMEOUT, value: 30s}
            - {name: SERF_AGENT_TOMBSTONE_TIMEOUT, value: 10m}
            - {name: SERF_AGENT_TAGS, value: role=web}
            # The handler fails if the application refuses the request.
            - name: SERF_AGENT_EVENT_HANDLERS
              value: user:deploy=wget -q -O - --post-data="`cat`" http://127.0.0.1:8081/cgi-bin/deploy
          ports:
            - {name: gossip-tcp, containerPort: 7946, protocol: TCP}
            - {name: gossip-udp, containerPort: 7946, protocol: UDP}
          # The probes use the RPC port, which only this pod can reach.
          readinessProbe:
            exec:
              command: [serf, wait, -ready, -timeout=1s]
            periodSeconds: 2
            timeoutSeconds: 3
          livenessProbe:
            exec:
              command: [serf, wait, -alive=0, -timeout=3s]
            timeoutSeconds: 5
            failureThreshold: 6
          resources:
            requests: {cpu: 10m, memory: 32Mi}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          volumeMounts:
            - {name: data, mountPath: /data}
            - {name: tmp, mountPath: /tmp}
      volumes:
        - {name: app, emptyDir: {}}
        - {name: data, emptyDir: {}}
        - {name: tmp, emptyDir: {}}
