# An application with the agent as its sidecar, which joins the agents of cluster.yaml. It needs Kubernetes 1.29.
# After the first command, every pod shows the configuration "v2" on port 8080, also a later one. The second has one
# pod work for 3 s:
#
#     kubectl exec serf-0 -- serf event -keep -tag=role=web config v2
#     kubectl exec serf-0 -- serf event -wait work 3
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
      # The sum of the preStop hook's 20 s, 35 s for the application, and SERF_AGENT_GRACE_PERIOD. A .NET host cancels
      # its jobs after 30 s, and then gives them back.
      terminationGracePeriodSeconds: 65
      automountServiceAccountToken: false
      enableServiceLinks: false
      securityContext:
        runAsNonRoot: true
        runAsUser: 65532
        runAsGroup: 65532
        fsGroup: 65532
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: {type: RuntimeDefault}
      initContainers:
        # The application's hooks need the program, which is static and so runs in any image. Only this step needs an
        # image with `cp`.
        - name: copy-serf
          image: registry.example.com/serf:1
          command: [cp, /usr/bin/serf, /opt/serf/]
          # A ResourceQuota rejects the pod unless every container has requests.
          resources:
            requests: {cpu: 10m, memory: 16Mi}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          volumeMounts:
            - {name: program, mountPath: /opt/serf}
        - name: serf
          image: registry.example.com/serf:1
          # This makes it a sidecar: it starts before the application, and is stopped when that has ended.
          restartPolicy: Always
          env:
            - name: SERF_ENCRYPT_KEY
              valueFrom:
                secretKeyRef: {name: serf, key: key}
            - {name: SERF_AGENT_RETRY_JOIN, value: serf}
            - {name: SERF_AGENT_GRACE_PERIOD, value: 10s}
            # No rollout waits for a pod that is gone, and the agents of cluster.yaml are the voters of `serf once`.
            - {name: SERF_AGENT_EPHEMERAL, value: "true"}
            # Forget pods that are gone for good. Each member does that by itself, so all need these settings.
            - {name: SERF_AGENT_RECONNECT_TIMEOUT, value: 30s}
            - {name: SERF_AGENT_TOMBSTONE_TIMEOUT, value: 10m}
            # Commands and deploys are for servers, and leave these pods out.
            - {name: SERF_AGENT_JOIN_NO_SIGNERS, value: "true"}
            - {name: SERF_AGENT_TAGS, value: role=web}
            # While the application does not listen, its events wait, and its jobs go to other pods.
            - name: SERF_AGENT_EVENT_HANDLERS
              value: |
                user:config,timeout:1m=http://127.0.0.1:8081/cgi-bin/config
                one:work,timeout:1m,retries:2=http://127.0.0.1:8081/cgi-bin/work
          ports:
            - {name: gossip-tcp, containerPort: 7946, protocol: TCP}
            - {name: gossip-udp, containerPort: 7946, protocol: UDP}
          # The probes use the RPC port, which only this pod can reach. The pod gets no traffic until the agent has
          # joined, so one with a wrong key gets none. Only that probe needs another member.
          readinessProbe:
            exec:
              command: [serf, wait, -ready, -timeout=1s]
            periodSeconds: 2
            timeoutSeconds: 3
          startupProbe:
            exec:
              command: [serf, wait, -alive=0, -timeout=3s]
            periodSeconds: 1
            timeoutSeconds: 5
            failureThreshold: 30
          livenessProbe:
            exec:
              command: [serf, wait, -alive=0, -timeout=3s]
            timeoutSeconds: 5
            failureThreshold: 6
          # Every agent holds every waiting job, and this is enough for a full queue of the default size. Without
          # queues, 32Mi is enough. If you set a limit, add 32Mi for signed jobs, and what your handlers need.
          resources:
            requests: {cpu: 10m, memory: 96Mi}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          volumeMounts:
            - {name: data, mountPath: /data}
            - {name: tmp, mountPath: /tmp}
      containers:
        # Replace this container with your application, and keep its hooks. It accepts events and jobs on a port that
        # only this pod can reach.
        - name: app
          image: docker.io/library/busybox:1.37
          command: [sh, -ec]
          args:
            - |
              mkdir -p /srv/www /srv/admin/cgi-bin
              test -e /srv/www/index.html || echo v1 >/srv/www/index.html
              cat >/srv/admin/cgi-bin/config <<'END'
              #!/bin/sh
              if grep '^v[0-9]' >/srv/next && mv /srv/next /srv/www/index.html
              then printf 'Status: 200 OK\r\n\r\n'
              else printf 'Status: 400 Bad configuration\r\n\r\n'
              fi
              END
              cat >/srv/admin/cgi-bin/work <<'END'
              #!/bin/sh
              echo "begin $HTTP_IDEMPOTENCY_KEY" >&2
              if sleep "`cat`" && echo "end $HTTP_IDEMPOTENCY_KEY" >&2
              then printf 'Status: 200 OK\r\n\r\n'
              else printf 'Status: 400 Bad number of seconds\r\n\r\n'
              fi
              END
              chmod +x /srv/admin/cgi-bin/*
              trap exit TERM
              httpd -f -p 127.0.0.1:8081 -h /srv/admin &
              httpd -f -p 8080 -h /srv/www &
              wait $!
          lifecycle:
            # The agent takes no new job, and the application gets its stop signal when the running ones have ended.
            # A hook of the sidecar would not delay that signal.
            preStop:
              exec:
                command: [/opt/serf/serf, queue, -drain, -wait=20s]
            # preStop also runs when only this container is restarted, after a failed probe.
            postStart:
              exec:
                command: [/opt/serf/serf, queue, -resume]
          ports:
            - {name: http, containerPort: 8080}
          readinessProbe:
            tcpSocket: {port: http}
            periodSeconds: 2
          resources:
            requests: {cpu: 10m, memory: 16Mi}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          volumeMounts:
            - {name: app, mountPath: /srv}
            - {name: program, mountPath: /opt/serf, readOnly: true}
      volumes:
        - {name: app, emptyDir: {}}
        - {name: data, emptyDir: {}}
        - {name: program, emptyDir: {}}
        - {name: tmp, emptyDir: {}}
