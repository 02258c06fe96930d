# The address for users, which may be public. A new cluster admits any SSH key, so apply this file after the first
# team sync. A cluster that loses all its data volumes is new again.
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
