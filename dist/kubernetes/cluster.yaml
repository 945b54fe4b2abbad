# Three agents with stable names and disks, which all other pods join; see docs/containers.md#kubernetes.
# Create the key first, and set the image to the one that you have pushed:
#
#     kubectl create secret generic serf --from-literal=key="$(serf keygen)"
apiVersion: v1
kind: Service
metadata:
  name: serf
spec:
  clusterIP: None
  # A pod is ready only after it has found another one through this service.
  publishNotReadyAddresses: true
  selector: {app: serf}
  ports:
    - {name: gossip-tcp, port: 7946, protocol: TCP}
    - {name: gossip-udp, port: 7946, protocol: UDP}
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: serf
spec:
  serviceName: serf
  replicas: 3
  # By default, the second pod would wait until the first is ready, which needs the second.
  podManagementPolicy: Parallel
  selector:
    matchLabels: {app: serf}
  template:
    metadata:
      labels: {app: serf}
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
        - name: serf
          image: registry.example.com/serf:1
          env:
            # One key, or two during a rotation; see docs/security.md#rotate-the-key.
            - name: SERF_ENCRYPT_KEY
              valueFrom:
                secretKeyRef: {name: serf, key: key}
            - {name: SERF_AGENT_RETRY_JOIN, value: serf}
            - {name: SERF_AGENT_GRACE_PERIOD, value: 30s}
            # A pod cannot tell a restart from scaling down, so returns_after_stop is not set.
            # Forget pods that are gone for good. Each member does that by itself, so all need these settings.
            - {name: SERF_AGENT_RECONNECT_TIMEOUT, value: 30s}
            - {name: SERF_AGENT_TOMBSTONE_TIMEOUT, value: 10m}
            # Commands and deploys are for servers, and leave these pods out.
            - {name: SERF_AGENT_JOIN_NO_SIGNERS, value: "true"}
            - {name: SERF_AGENT_TAGS, value: role=seed}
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
      volumes:
        - {name: tmp, emptyDir: {}}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests: {storage: 1Gi}
