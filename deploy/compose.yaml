# A three-server ensemble on one machine, for evaluation. In a checkout:
#   docker build --pull -f deploy/Dockerfile -t zabra . && docker compose -f deploy/compose.yaml up
# Clients connect to localhost:2181,localhost:2182,localhost:2183.
# To scale the running ensemble to between one and five servers: deploy/compose-scale.sh 5
# With more than three servers, pass `--profile more` to `up` and `down`.

name: zookeeper

x-server: &server
  image: zabra
  pull_policy: never
  restart: unless-stopped
  stop_grace_period: 60s
  healthcheck:
    test: ["CMD", "zabra", "healthcheck", "/conf/zoo.cfg"]
    interval: 10s
    timeout: 5s
    start_period: 30s

x-variables: &variables
  ZABRA_REPLICAS_FILE: /size/replicas
  ZABRA_MEMBER_ADDRESS: zoo{id}:2888:3888;2181
  # The initial members. Do not change this list once the ensemble has data.
  ZOO_SERVERS: server.1=zoo1:2888:3888;2181 server.2=zoo2:2888:3888;2181 server.3=zoo3:2888:3888;2181
  ZOO_AUTOPURGE_PURGEINTERVAL: 1
  # Set this variable to create the superuser "super", who bypasses all ACLs and can back up and restore all data.
  ZOO_SUPER_PASSWORD: ${ZOO_SUPER_PASSWORD:-}

services:
  zoo1:
    <<: *server
    hostname: zoo1
    ports: ["127.0.0.1:2181:2181"]
    environment: { <<: *variables, ZOO_MY_ID: 1 }
    volumes: ["data1:/data", "datalog1:/datalog", "size:/size"]
  zoo2:
    <<: *server
    hostname: zoo2
    ports: ["127.0.0.1:2182:2181"]
    environment: { <<: *variables, ZOO_MY_ID: 2 }
    volumes: ["data2:/data", "datalog2:/datalog", "size:/size"]
  zoo3:
    <<: *server
    hostname: zoo3
    ports: ["127.0.0.1:2183:2181"]
    environment: { <<: *variables, ZOO_MY_ID: 3 }
    volumes: ["data3:/data", "datalog3:/datalog", "size:/size"]
  zoo4:
    <<: *server
    profiles: [more]
    hostname: zoo4
    ports: ["127.0.0.1:2184:2181"]
    environment: { <<: *variables, ZOO_MY_ID: 4 }
    volumes: ["data4:/data", "datalog4:/datalog", "size:/size"]
  zoo5:
    <<: *server
    profiles: [more]
    hostname: zoo5
    ports: ["127.0.0.1:2185:2181"]
    environment: { <<: *variables, ZOO_MY_ID: 5 }
    volumes: ["data5:/data", "datalog5:/datalog", "size:/size"]

volumes: { size, data1, datalog1, data2, datalog2, data3, datalog3, data4, datalog4, data5, datalog5 }
