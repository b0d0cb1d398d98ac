# Three members on one machine, for development. Set both secrets first:
#   export KVORUM_REQUIREPASS=… KVORUM_CLUSTER_SECRET=…
#   docker compose -f deploy/compose.yaml up --build
name: kvorum

# Each service gets its own image name, because concurrent builds of one name fail. The images share their layers.
x-member: &member
  build:
    context: ..
    dockerfile: deploy/Dockerfile
  restart: unless-stopped
  # Allows a leader to transfer leadership before it stops.
  stop_grace_period: 30s

x-environment: &environment
  KVORUM_CLUSTER: n1=n1:16379,n2=n2:16379,n3=n3:16379
  KVORUM_REQUIREPASS: ${KVORUM_REQUIREPASS:?clients need a password}
  KVORUM_CLUSTER_SECRET: ${KVORUM_CLUSTER_SECRET:?members need a secret}
  # A value other than 0 separates the keys of etcd clients from those of Redis clients.
  KVORUM_ETCD_DATABASE: ${KVORUM_ETCD_DATABASE:-0}

# Containers connect to port 6379, and are directed to n1, n2 and n3. The host connects to port 11934, and is directed
# to the published addresses.
services:
  n1:
    <<: *member
    environment:
      <<: *environment
      KVORUM_ID: n1
      KVORUM_ANNOUNCE: "n1:6379"
      KVORUM_CLUSTER_CLIENT_ANNOUNCE: "127.0.0.1:6379"
      KVORUM_ETCD_ANNOUNCE: "127.0.0.1:2379"
      KVORUM_HTTP_ANNOUNCE: "127.0.0.1:8379"
    ports: ["127.0.0.1:6379:11934", "127.0.0.1:2379:2379", "127.0.0.1:8379:8379"]
    volumes: [n1:/data]
  n2:
    <<: *member
    environment:
      <<: *environment
      KVORUM_ID: n2
      KVORUM_ANNOUNCE: "n2:6379"
      KVORUM_CLUSTER_CLIENT_ANNOUNCE: "127.0.0.1:6380"
      KVORUM_ETCD_ANNOUNCE: "127.0.0.1:2380"
      KVORUM_HTTP_ANNOUNCE: "127.0.0.1:8380"
    ports: ["127.0.0.1:6380:11934", "127.0.0.1:2380:2379", "127.0.0.1:8380:8379"]
    volumes: [n2:/data]
  n3:
    <<: *member
    environment:
      <<: *environment
      KVORUM_ID: n3
      KVORUM_ANNOUNCE: "n3:6379"
      KVORUM_CLUSTER_CLIENT_ANNOUNCE: "127.0.0.1:6381"
      KVORUM_ETCD_ANNOUNCE: "127.0.0.1:2381"
      KVORUM_HTTP_ANNOUNCE: "127.0.0.1:8381"
    ports: ["127.0.0.1:6381:11934", "127.0.0.1:2381:2379", "127.0.0.1:8381:8379"]
    volumes: [n3:/data]

volumes: { n1: {}, n2: {}, n3: {} }
