# Three nodes with mutual TLS on one machine. native/docs/containers.md#docker-compose has the
# commands that write their folders.

x-node: &node
  image: synod:0.14.0
  pull_policy: never # the image comes from `docker load`
  # This must be the owner of the folders, because nobody else can read their keys.
  user: "${NODE_USER:-65532:65532}"
  environment:
    SYNOD_CONFIG: /config
  read_only: true
  cap_drop: [ALL]
  mem_limit: 512m # a node lowers its quota to fit, here to 153 MiB
  restart: unless-stopped
  stop_grace_period: 1m

# The bootstrap record in `state` keeps a node that has lost its data from creating a new cluster.
services:
  synod-1:
    <<: *node
    hostname: synod-1
    ports: ["127.0.0.1:2379:2379"]
    volumes:
      - ./node-1:/config:ro
      - ./node-1/state:/config/state
      - ./node-1/data:/data
  synod-2:
    <<: *node
    hostname: synod-2
    ports: ["127.0.0.1:2479:2379"]
    volumes:
      - ./node-2:/config:ro
      - ./node-2/state:/config/state
      - ./node-2/data:/data
  synod-3:
    <<: *node
    hostname: synod-3
    ports: ["127.0.0.1:2579:2379"]
    volumes:
      - ./node-3:/config:ro
      - ./node-3/state:/config/state
      - ./node-3/data:/data
