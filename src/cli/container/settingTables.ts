/*
 * The variables of other ZooKeeper images that correspond to one setting each, and the defaults of those
 * images. Sources: docker-entrypoint.sh in 31z4/zookeeper-docker, zookeeper.properties.template in
 * confluentinc/kafka-images, libzookeeper.sh and zookeeper-env.sh in bitnami/containers, and the Dockerfile
 * in wurstmeister/zookeeper-docker.
 *
 * Bitnami's tables follow its scripts from before June 2026. bitnami.ts applies the later changes.
 */

export type ImageName = "official" | "Confluent" | "Bitnami" | "wurstmeister";

/** Maps variable names to setting names. */
export type SettingTable = Readonly<Record<string, string>>;

export const officialSettings: SettingTable = {
  ZOO_TICK_TIME: "tickTime",
  ZOO_INIT_LIMIT: "initLimit",
  ZOO_SYNC_LIMIT: "syncLimit",
  ZOO_AUTOPURGE_SNAPRETAINCOUNT: "autopurge.snapRetainCount",
  ZOO_AUTOPURGE_PURGEINTERVAL: "autopurge.purgeInterval",
  ZOO_MAX_CLIENT_CNXNS: "maxClientCnxns",
  ZOO_STANDALONE_ENABLED: "standaloneEnabled",
  ZOO_ADMINSERVER_ENABLED: "admin.enableServer",
  ZOO_4LW_COMMANDS_WHITELIST: "4lw.commands.whitelist",
  // Only the tags for ZooKeeper 3.4 read this variable.
  ZOO_PORT: "clientPort",
};

export const confluentSettings: SettingTable = {
  ZOOKEEPER_ADMIN_COMMAND_URL: "admin.commandURL",
  ZOOKEEPER_ADMIN_ENABLE_SERVER: "admin.enableServer",
  ZOOKEEPER_ADMIN_IDLE_TIMEOUT: "admin.idleTimeout",
  ZOOKEEPER_ADMIN_SERVER_ADDRESS: "admin.serverAddress",
  ZOOKEEPER_ADMIN_SERVER_PORT: "admin.serverPort",
  ZOOKEEPER_AUTH_PROVIDER_SASL: "authProvider.sasl",
  ZOOKEEPER_AUTH_PROVIDER_X509: "authProvider.x509",
  ZOOKEEPER_AUTOPURGE_PURGE_INTERVAL: "autopurge.purgeInterval",
  ZOOKEEPER_AUTOPURGE_SNAP_RETAIN_COUNT: "autopurge.snapRetainCount",
  ZOOKEEPER_CLIENT_PORT: "clientPort",
  ZOOKEEPER_CLIENT_PORT_ADDRESS: "clientPortAddress",
  ZOOKEEPER_CLIENT_PORT_UNIFICATION: "client.portUnification",
  ZOOKEEPER_CNX_TIMEOUT: "cnxTimeout",
  ZOOKEEPER_ELECTION_ALG: "electionAlg",
  ZOOKEEPER_FORCE_SYNC: "forceSync",
  ZOOKEEPER_FSYNC_WARNING_THRESHOLDMS: "fsync.warningthresholdms",
  ZOOKEEPER_GLOBAL_OUTSTANDING_LIMIT: "globalOutstandingLimit",
  ZOOKEEPER_INIT_LIMIT: "initLimit",
  ZOOKEEPER_JUTE_MAX_BUFFER: "jute.maxbuffer",
  ZOOKEEPER_LEADER_SERVES: "leaderServes",
  ZOOKEEPER_MAX_CLIENT_CNXNS: "maxClientCnxns",
  ZOOKEEPER_MAX_SESSION_TIMEOUT: "maxSessionTimeout",
  ZOOKEEPER_MIN_SESSION_TIMEOUT: "minSessionTimeout",
  ZOOKEEPER_PRE_ALLOC_SIZE: "preAllocSize",
  ZOOKEEPER_QUORUM_LISTEN_ON_ALL_IPS: "quorumListenOnAllIPs",
  ZOOKEEPER_SECURE_CLIENT_PORT: "secureClientPort",
  ZOOKEEPER_SERVER_CNXN_FACTORY: "serverCnxnFactory",
  ZOOKEEPER_SKIP_ACL: "skipACL",
  ZOOKEEPER_SNAP_COUNT: "snapCount",
  ZOOKEEPER_SSL_AUTH_PROVIDER: "ssl.authProvider",
  ZOOKEEPER_SSL_CIPHER_SUITES: "ssl.ciphersuites",
  ZOOKEEPER_SSL_CLIENT_AUTH: "ssl.clientAuth",
  ZOOKEEPER_SSL_CONTEXT_SUPPLIER_CLASS: "ssl.context.supplier.class",
  ZOOKEEPER_SSL_CRL: "ssl.crl",
  ZOOKEEPER_SSL_ENABLED_PROTOCOLS: "ssl.enabledProtocols",
  ZOOKEEPER_SSL_HANDSHAKE_DETECTION_TIMEOUT_MILLIS: "ssl.handshakeDetectionTimeoutMillis",
  ZOOKEEPER_SSL_HOSTNAME_VERIFICATION: "ssl.hostnameVerification",
  ZOOKEEPER_SSL_KEYSTORE_LOCATION: "ssl.keyStore.location",
  ZOOKEEPER_SSL_KEYSTORE_PASSWORD: "ssl.keyStore.password",
  ZOOKEEPER_SSL_KEYSTORE_TYPE: "ssl.keyStore.type",
  ZOOKEEPER_SSL_OCPS: "ssl.ocsp",
  ZOOKEEPER_SSL_QUORUM: "sslQuorum",
  ZOOKEEPER_SSL_QUORUM_CIPHER_SUITES: "ssl.quorum.ciphersuites",
  ZOOKEEPER_SSL_QUORUM_CLIENT_AUTH: "ssl.quorum.clientAuth",
  ZOOKEEPER_SSL_QUORUM_CONTEXT_SUPPLIER_CLASS: "ssl.quorum.context.supplier.class",
  ZOOKEEPER_SSL_QUORUM_CRL: "ssl.quorum.crl",
  ZOOKEEPER_SSL_QUORUM_ENABLED_PROTOCOLS: "ssl.quorum.enabledProtocols",
  ZOOKEEPER_SSL_QUORUM_HANDSHAKE_DETECTION_TIMEOUT_MILLIS: "ssl.quorum.handshakeDetectionTimeoutMillis",
  ZOOKEEPER_SSL_QUORUM_HOSTNAME_VERIFICATION: "ssl.quorum.hostnameVerification",
  ZOOKEEPER_SSL_QUORUM_KEYSTORE_LOCATION: "ssl.quorum.keyStore.location",
  ZOOKEEPER_SSL_QUORUM_KEYSTORE_PASSWORD: "ssl.quorum.keyStore.password",
  ZOOKEEPER_SSL_QUORUM_KEYSTORE_TYPE: "ssl.quorum.keyStore.type",
  ZOOKEEPER_SSL_QUORUM_OCPS: "ssl.quorum.ocsp",
  ZOOKEEPER_SSL_QUORUM_TRUSTSTORE_LOCATION: "ssl.quorum.trustStore.location",
  ZOOKEEPER_SSL_QUORUM_TRUSTSTORE_PASSWORD: "ssl.quorum.trustStore.password",
  ZOOKEEPER_SSL_QUORUM_TRUSTSTORE_TYPE: "ssl.quorum.trustStore.type",
  ZOOKEEPER_SSL_TRUSTSTORE_LOCATION: "ssl.trustStore.location",
  ZOOKEEPER_SSL_TRUSTSTORE_PASSWORD: "ssl.trustStore.password",
  ZOOKEEPER_SSL_TRUSTSTORE_TYPE: "ssl.trustStore.type",
  ZOOKEEPER_SYNC_ENABLED: "syncEnabled",
  ZOOKEEPER_SYNC_LIMIT: "syncLimit",
  ZOOKEEPER_TICK_TIME: "tickTime",
  ZOOKEEPER_X509_AUTHENTICATION_PROVIDER_SUPER_USER: "X509AuthenticationProvider.superUser",
  // The image ignores these variables, but many Compose files set them, and their meaning is unambiguous.
  ZOOKEEPER_4LW_COMMANDS_WHITELIST: "4lw.commands.whitelist",
  ZOOKEEPER_AUTH_PROVIDER_1: "authProvider.1",
  ZOOKEEPER_SNAPSHOT_TRUST_EMPTY: "snapshot.trust.empty",
  ZOOKEEPER_SSL_OCSP: "ssl.ocsp",
  ZOOKEEPER_SSL_QUORUM_OCSP: "ssl.quorum.ocsp",
};

/** The variables that Kafka's start script passes to the JVM, in that order. */
export const CONFLUENT_OPTION_VARIABLES = [
  "KAFKA_HEAP_OPTS",
  "KAFKA_JVM_PERFORMANCE_OPTS",
  "KAFKA_JMX_OPTS",
  "KAFKA_OPTS",
  "EXTRA_ARGS",
];

/** Excludes the variables that Bitnami shares with the official image. */
export const bitnamiSettings: SettingTable = {
  ZOO_PORT_NUMBER: "clientPort",
  ZOO_ADMIN_SERVER_ADDRESS: "admin.serverAddress",
  ZOO_ADMIN_SERVER_PORT_NUMBER: "admin.serverPort",
  ZOO_AUTOPURGE_INTERVAL: "autopurge.purgeInterval",
  ZOO_AUTOPURGE_RETAIN_COUNT: "autopurge.snapRetainCount",
  ZOO_MAX_CNXNS: "maxCnxns",
  ZOO_MAX_SESSION_TIMEOUT: "maxSessionTimeout",
  ZOO_PEER_TYPE: "peerType",
  ZOO_PRE_ALLOC_SIZE: "preAllocSize",
  ZOO_SNAPCOUNT: "snapCount",
};

/** Boolean settings whose variables also accept `yes` and `no`. */
export const bitnamiFlags: SettingTable = {
  ZOO_ENABLE_ADMIN_SERVER: "admin.enableServer",
  ZOO_FIPS_MODE: "fips-mode",
  ZOO_LISTEN_ALLIPS_ENABLED: "quorumListenOnAllIPs",
  ZOO_RECONFIG_ENABLED: "reconfigEnabled",
};

/** The variables that Bitnami's scripts of June 2026 introduced. */
export const bitnami2026Variables = ["ALLOW_EMPTY_PASSWORD", "ZOO_ADMIN_SERVER_ADDRESS"];

/** A group of settings that a flag enables. */
export interface Feature {
  readonly flag: string;
  /** Settings that the flag implies. The variables in `settings` override them. */
  readonly implied: Readonly<Record<string, string>>;
  readonly settings: SettingTable;
}

export const bitnamiFeatures: readonly Feature[] = [
  {
    flag: "ZOO_ENABLE_PROMETHEUS_METRICS",
    implied: {
      "metricsProvider.className": "org.apache.zookeeper.metrics.prometheus.PrometheusMetricsProvider",
      "metricsProvider.httpPort": "7000",
    },
    settings: {
      ZOO_PROMETHEUS_METRICS_PORT_NUMBER: "metricsProvider.httpPort",
    },
  },
  {
    flag: "ZOO_TLS_CLIENT_ENABLE",
    implied: { secureClientPort: "3181" },
    settings: {
      ZOO_TLS_PORT_NUMBER: "secureClientPort",
      ZOO_TLS_CLIENT_AUTH: "ssl.clientAuth",
      ZOO_TLS_CLIENT_KEYSTORE_FILE: "ssl.keyStore.location",
      ZOO_TLS_CLIENT_KEYSTORE_PASSWORD: "ssl.keyStore.password",
      ZOO_TLS_CLIENT_KEYSTORE_TYPE: "ssl.keyStore.type",
      ZOO_TLS_CLIENT_TRUSTSTORE_FILE: "ssl.trustStore.location",
      ZOO_TLS_CLIENT_TRUSTSTORE_PASSWORD: "ssl.trustStore.password",
      ZOO_TLS_CLIENT_TRUSTSTORE_TYPE: "ssl.trustStore.type",
    },
  },
  {
    flag: "ZOO_TLS_QUORUM_ENABLE",
    implied: { sslQuorum: "true" },
    settings: {
      ZOO_TLS_QUORUM_CLIENT_AUTH: "ssl.quorum.clientAuth",
      ZOO_TLS_QUORUM_KEYSTORE_FILE: "ssl.quorum.keyStore.location",
      ZOO_TLS_QUORUM_KEYSTORE_PASSWORD: "ssl.quorum.keyStore.password",
      ZOO_TLS_QUORUM_KEYSTORE_TYPE: "ssl.quorum.keyStore.type",
      ZOO_TLS_QUORUM_TRUSTSTORE_FILE: "ssl.quorum.trustStore.location",
      ZOO_TLS_QUORUM_TRUSTSTORE_PASSWORD: "ssl.quorum.trustStore.password",
      ZOO_TLS_QUORUM_TRUSTSTORE_TYPE: "ssl.quorum.trustStore.type",
    },
  },
];

export const defaultsByImage: Readonly<Record<ImageName, Readonly<Record<string, string>>>> = {
  official: {
    tickTime: "2000",
    initLimit: "5",
    syncLimit: "2",
    "autopurge.snapRetainCount": "3",
    "autopurge.purgeInterval": "0",
    maxClientCnxns: "60",
    standaloneEnabled: "true",
    "admin.enableServer": "true",
  },
  Confluent: { initLimit: "10", syncLimit: "5" },
  Bitnami: {
    tickTime: "2000",
    initLimit: "10",
    syncLimit: "5",
    maxSessionTimeout: "40000",
    electionPortBindRetry: "0",
  },
  wurstmeister: { tickTime: "2000", initLimit: "10", syncLimit: "5", "autopurge.purgeInterval": "1" },
};

/** Matches the keys that restrict who can connect or what a client can do. */
export const securityKey =
  /^(ssl|secureClientPort|authProvider|quorum\.auth|sessionRequire|enforce\.auth|sasl\.)/;
