# Three nodes on one machine. In this directory, create the cluster's secret once, start them, and admit your team:
#
#   (umask 077; echo "MONIKER_SECRET=$(head -c 32 /dev/urandom | base64)" >.env)
#   docker compose up --build --wait
#   docker compose exec -T n1 moniker admin team sync < team
#   ssh -p 2201 alice@localhost
#
# Each line of the file team has a nickname and a public key. The status page is http://localhost:7211. For users on
# other machines, take 127.0.0.1 out of the ports 2201 to 2203, and put the machine's name into MONIKER_ADVERTISE_SSH.
name: moniker

x-node: &node
  image: moniker
  pull_policy: never # n1 builds it
  restart: unless-stopped
  stop_grace_period: 30s
  read_only: true
  cap_drop: [ALL]
  security_opt: ["no-new-privileges:true"]
  logging: {driver: local} # which limits its files

x-environment: &environment
  MONIKER_PEERS: n1:7201,n2:7201,n3:7201
  MONIKER_SECRET: ${MONIKER_SECRET:?the top of compose.yaml shows how to create it}
  MONIKER_METRICS: ":7202"
  MONIKER_BACKUP_DIR: /backups

services:
  n1:
    <<: *node
    build: {context: ../../../.., dockerfile: cmd/moniker/package/container/Containerfile}
    hostname: n1
    environment: {<<: *environment, MONIKER_ADVERTISE_SSH: "localhost:2201"}
    ports: ["127.0.0.1:2201:2222", "127.0.0.1:7211:7202"]
    volumes: ["n1:/data", "backups:/backups"]
  n2:
    <<: *node
    hostname: n2
    environment: {<<: *environment, MONIKER_ADVERTISE_SSH: "localhost:2202"}
    ports: ["127.0.0.1:2202:2222", "127.0.0.1:7212:7202"]
    volumes: ["n2:/data", "backups:/backups"]
  n3:
    <<: *node
    hostname: n3
    environment: {<<: *environment, MONIKER_ADVERTISE_SSH: "localhost:2203"}
    ports: ["127.0.0.1:2203:2222", "127.0.0.1:7213:7202"]
    volumes: ["n3:/data", "backups:/backups"]

volumes: {n1: {}, n2: {}, n3: {}, backups: {}}
