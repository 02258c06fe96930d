# Three nodes in Kubernetes. Set image, MONIKER_ADVERTISE_SSH and the sizes of the volumes below, create the cluster's
# secret once, apply, and admit your team:
#
#   head -c 32 /dev/urandom | base64 | kubectl create secret generic moniker --from-file=secret=/dev/stdin
#   kubectl apply -f kubernetes.yaml
#   kubectl rollout status statefulset moniker
#   kubectl exec -i moniker-0 -- moniker admin team sync < team
#   kubectl port-forward moniker-0 7202    # for the status page
#
# Each line of the file team has a nickname and a public key.
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: moniker
spec:
  replicas: 3 # MONIKER_PEERS names each of them
  serviceName: moniker-nodes
  # No node is ready without the others, so none may wait for another one to be ready.
  podManagementPolicy: Parallel
  # A rollout stops the next node only after DNS caches have the new address of the previous one.
  minReadySeconds: 30
  selector:
    matchLabels: {app.kubernetes.io/name: moniker}
  template:
    metadata:
      labels: {app.kubernetes.io/name: moniker}
    spec:
      # The variables for a service would begin with MONIKER_, as the options do.
      enableServiceLinks: false
      automountServiceAccountToken: false
      terminationGracePeriodSeconds: 30
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            # With three zones, use topology.kubernetes.io/zone, so that the chat survives the loss of a zone.
            - topologyKey: kubernetes.io/hostname
              labelSelector:
                matchLabels: {app.kubernetes.io/name: moniker}
      securityContext:
        runAsNonRoot: true
        runAsUser: 7201
        runAsGroup: 7201
        fsGroup: 7201
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: {type: RuntimeDefault}
      containers:
        - name: moniker
          image: registry.example.org/moniker:VERSION
          env:
            # The top directory of a volume belongs to root, so the node creates a private data directory in it.
            - {name: MONIKER_DIR, value: /data/node}
            - {name: MONIKER_BACKUP_DIR, value: /backups}
            - {name: MONIKER_PEERS, value: "moniker-0.moniker-nodes:7201,moniker-1.moniker-nodes:7201,moniker-2.moniker-nodes:7201"}
            - {name: MONIKER_SECRET, value: "@/etc/moniker/secret"}
            - {name: MONIKER_METRICS, value: ":7202"}
            # Where users reach the service moniker.
            - {name: MONIKER_ADVERTISE_SSH, value: "chat.example.org:2222"}
          ports:
            - {name: ssh, containerPort: 2222}
            - {name: peer, containerPort: 7201}
            - {name: metrics, containerPort: 7202}
          startupProbe:
            httpGet: {path: /healthz, port: metrics}
            periodSeconds: 2
            failureThreshold: 150
          # This allows five minutes, because a stalled disk can pause the whole process, and a restart would not help.
          livenessProbe:
            httpGet: {path: /healthz, port: metrics}
            timeoutSeconds: 5
            failureThreshold: 30
          # A new node fails only this probe while it copies the archive, so it has as long as that takes.
          readinessProbe:
            httpGet: {path: /readyz, port: metrics}
            periodSeconds: 2
            timeoutSeconds: 2
          resources:
            requests: {cpu: 500m, memory: 2Gi}
            limits: {memory: 2Gi}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          volumeMounts:
            - {name: data, mountPath: /data}
            - {name: backups, mountPath: /backups}
            - {name: secret, mountPath: /etc/moniker, readOnly: true}
      volumes:
        - name: secret
          secret: {secretName: moniker, defaultMode: 0440}
  # Kubernetes refuses later changes to these templates. With several zones, the storage class needs
  # volumeBindingMode: WaitForFirstConsumer, so that both volumes of a pod are in the same zone.
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests: {storage: 20Gi} # 5 GB and the archive, which grows with the messages
    - metadata:
        name: backups
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests: {storage: 20Gi} # must hold eight full backups
---
# The address for users, which may be public.
apiVersion: v1
kind: Service
metadata:
  name: moniker
spec:
  type: LoadBalancer
  # loadBalancerSourceRanges: [192.0.2.0/24] # admits only your networks
  # Kubernetes then keeps the client's address, which bans and limits need.
  externalTrafficPolicy: Local
  selector: {app.kubernetes.io/name: moniker}
  ports:
    - {name: ssh, port: 2222, targetPort: ssh}
---
# The names by which the nodes find each other.
apiVersion: v1
kind: Service
metadata:
  name: moniker-nodes
spec:
  clusterIP: None
  # A node gets ready only after the others have reached it.
  publishNotReadyAddresses: true
  selector: {app.kubernetes.io/name: moniker}
  ports:
    - {name: peer, port: 7201, targetPort: peer}
    - {name: metrics, port: 7202, targetPort: metrics}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: moniker
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {app.kubernetes.io/name: moniker}
