/** The text of docs/reference/settings.md. Names, types and defaults come from the code; see settings.ts. */

/** A description, optionally preceded by the unit of the value. */
export type SettingDescription = string | readonly [unit: string, text: string];

/** A section of the page. Settings are listed in the order in which they are declared. */
export interface SettingTopic {
  readonly title: string;
  readonly introduction?: string;
  readonly settings: Readonly<Record<string, SettingDescription>>;
}

const SAME_ON_ALL_MEMBERS = "Use the same value on all members.";

function describeRevocation(prefix: string): string {
  const text =
    "Skips certificates in the trust store. A certificate whose status cannot be determined is rejected.";
  return prefix === "ssl." ? `${text} Startup fails without a TLS client port.` : text;
}

/** Describes the four settings of a key store or trust store. */
function describeStore(prefix: string, location: string): SettingTopic["settings"] {
  return {
    [`${prefix}.location`]: location,
    [`${prefix}.password`]: "Password of the store.",
    [`${prefix}.passwordPath`]: `File that contains the password. Overrides \`${prefix}.password\`.`,
    [`${prefix}.type`]: "Format of the store: `JKS`, `PKCS12` or `PEM`.",
  };
}

/** Describes the settings that client TLS and quorum TLS have in common. */
function describeHandshake(prefix: string): SettingTopic["settings"] {
  return {
    [`${prefix}enabledProtocols`]: `TLS versions to enable: \`TLSv1.3\`, \`TLSv1.2\` or both, without spaces. Overrides \`${prefix}protocol\`.`,
    [`${prefix}ciphersuites`]: "Cipher suites to enable, by their Java names. An unknown name is an error.",
    [`${prefix}crl`]: `Checks certificates against the revocation lists that they name. ${describeRevocation(prefix)}`,
    [`${prefix}ocsp`]: `Checks certificates with the OCSP responders that they name, and falls back to revocation lists. ${describeRevocation(prefix)}`,
    [`${prefix}handshakeDetectionTimeoutMillis`]: [
      "ms",
      "With port unification, how long to wait for the first byte of a connection, which shows whether it uses TLS.",
    ],
  };
}

export const settingTopics: readonly SettingTopic[] = [
  {
    title: "Client connections",
    introduction:
      "A standalone server needs `clientPort` or `secureClientPort`. A member can take both ports from its `server.N` line instead.",
    settings: {
      clientPort: "Port for plaintext client connections, usually 2181. `0` selects a free port.",
      clientPortAddress: "Address or host name on which `clientPort` listens.",
      secureClientPort: "Port for TLS client connections. See [Client TLS](#client-tls).",
      secureClientPortAddress: "Address or host name on which `secureClientPort` listens.",
      maxClientCnxns:
        "Maximum number of connections from one IP address to each client port. `0` means no limit.",
      maxCnxns: "Maximum total number of connections to each client port. `0` means no limit.",
      clientPortListenBacklog:
        "Listen backlog of the client ports. `0` or less requests 65535, which the operating system may reduce.",
      clientTcpKeepAlive: "Enables TCP keep-alive on client connections.",
      "nio.sessionlessCnxnTimeout": [
        "ms",
        "How long a new connection may stay open without creating or resuming a session. The server checks at this interval, so a connection can stay open for up to twice as long.",
      ],
      "4lw.commands.whitelist":
        "Four-letter commands to allow, or `*` for all. `srvr` is always allowed, and so is `isro` with `readonlymode.enabled`.",
    },
  },
  {
    title: "Sessions",
    settings: {
      tickTime: ["ms", "Length of a tick, the unit of session expiry, `initLimit` and `syncLimit`."],
      minSessionTimeout: [
        "ms",
        "Shortest session timeout. A client that requests less gets this value. `-1` selects the default.",
      ],
      maxSessionTimeout: [
        "ms",
        "Longest session timeout. A client that requests more gets this value. `-1` selects the default.",
      ],
      localSessionsEnabled: `In an ensemble, creates sessions on the client's server only, without a quorum write. A local session cannot move to another server or own ephemeral znodes. ${SAME_ON_ALL_MEMBERS}`,
      localSessionsUpgradingEnabled: `Upgrades a local session to a global session when it creates an ephemeral znode. Otherwise the request fails. ${SAME_ON_ALL_MEMBERS}`,
      "closeSessionTxn.enabled": `Lists a session's ephemeral znodes in the transaction that closes the session. ${SAME_ON_ALL_MEMBERS}`,
    },
  },
  {
    title: "Storage",
    settings: {
      dataDir:
        "Directory for snapshots, epoch files and `myid`. A relative path starts at the working directory.",
      dataLogDir: "Directory for transaction logs. A dedicated disk reduces write latency.",
      "autopurge.purgeInterval": [
        "hours",
        "Interval for deleting old snapshots and logs. Also accepts a unit: `ms`, `s`, `m`, `h` or `d`, as in `30m`. With `0`, nothing is deleted and the directories grow without limit. Otherwise the server also purges at startup, and before a snapshot that would not fit.",
      ],
      "autopurge.snapRetainCount":
        "Number of snapshots that a purge retains, together with their logs. At least 3.",
      snapCount:
        "Number of transactions between snapshots. Each snapshot starts at a random count between half of this value and the full value. At least 2.",
      snapSizeLimitInKb: [
        "KiB",
        "Amount of logged data between snapshots, randomized like `snapCount`. `0` or less disables this trigger.",
      ],
      "snapshot.compression.method":
        "Compression of new snapshots: `gz`, `snappy`, or empty for none. The server reads all three formats.",
      txnLogSizeLimitInKb: [
        "KiB",
        "Size at which the server starts a new transaction log file. `0` or less means no limit.",
      ],
      preAllocSize: ["KiB", "Size of the steps in which a transaction log file is preallocated."],
      forceSync:
        "Syncs the transaction log to disk before a write is acknowledged. **With `no`, a power failure can lose acknowledged writes.**",
      "fsync.warningthresholdms": [
        "ms",
        "Logs a warning if a sync of the transaction log takes longer. The property also works without the `zookeeper.` prefix.",
      ],
      "datadir.autocreate":
        "Creates `dataDir` and `dataLogDir` if they do not exist. With `false`, a missing directory is an error.",
      "db.autocreate":
        "Treats empty data directories as a new database. With `false`, a standalone server does not start and a member waits to sync from a leader, unless `dataDir` contains a file named `initialize`.",
      "snapshot.trust.empty":
        "Allows startup with transaction logs but no snapshot. Use it once, for a data directory in which no snapshot was ever written.",
      "serializeLastProcessedZxid.enabled": "Stores the last processed zxid in each snapshot.",
    },
  },
  {
    title: "Znodes",
    settings: {
      extendedTypesEnabled: `Enables TTL znodes. ${SAME_ON_ALL_MEMBERS}`,
      emulate353TTLNodes: `With \`extendedTypesEnabled\`, also recognizes TTL znodes that ZooKeeper 3.5.3 created. ${SAME_ON_ALL_MEMBERS}`,
      enforceQuota:
        "Checks quotas on each write. Exceeding a hard limit fails the write. Exceeding a soft limit is logged if there is no hard limit of the same kind.",
      "digest.enabled": `Maintains a digest of the data tree and logs it with transactions, to detect diverged or corrupt data. Unrelated to the \`digest\` authentication scheme. ${SAME_ON_ALL_MEMBERS}`,
      "znode.container.checkIntervalMs": [
        "ms",
        "Interval for finding and deleting empty container znodes and expired TTL znodes.",
      ],
      "znode.container.maxPerMinute":
        "Maximum number of container and TTL znodes deleted per minute. `0` disables deletion, and a negative value means no limit.",
      "znode.container.maxNeverUsedIntervalMs": [
        "ms",
        "Time since its `mtime` after which a container that never had a child is deleted. `0` means never.",
      ],
    },
  },
  {
    title: "Request limits",
    introduction: "See [Limits](limits.md) for the limits that you cannot configure.",
    settings: {
      "jute.maxbuffer": [
        "bytes",
        "Maximum size of a request, and therefore of a znode's data. A larger request closes the connection. Use the same value on all servers and Java clients.",
      ],
      "jute.maxbuffer.extrasize": [
        "bytes",
        "Amount by which a log or snapshot record may exceed `jute.maxbuffer`. At least 1024. Records of up to 64 MiB are always readable.",
      ],
      globalOutstandingLimit:
        "Number of in-flight requests above which the server applies backpressure to clients. With three or more voters, each member uses this value divided by `voters - 1`.",
      largeRequestThreshold: [
        "bytes",
        "Size above which a request counts toward `largeRequestMaxBytes`. `-1` disables that limit.",
      ],
      largeRequestMaxBytes: [
        "bytes",
        "Maximum total size of in-flight large requests. A request that would exceed it closes its connection.",
      ],
      "multiRead.maxOps":
        "Maximum number of operations in a `multiRead`. A longer request fails with `BADARGUMENTS`. `0` means no limit.",
      "multiRead.maxResponseBytes": [
        "bytes",
        "Maximum amount of data and child names that a `multiRead` returns. A larger request fails with `BADARGUMENTS`. With `0`, only the [fixed limit](limits.md#requests) applies.",
      ],
    },
  },
  {
    title: "Throttling",
    introduction:
      "Both throttles are off by default. The connection throttle is a token bucket: a connect request that finds too few tokens is disconnected.",
    settings: {
      request_throttle_max_requests:
        "Maximum number of requests in the pipeline. Further requests wait in a queue. `0` means no limit.",
      request_throttle_stall_time: ["ms", "Delay before the throttle checks a waiting request again."],
      request_throttle_drop_stale:
        "Drops stale requests and closes their connections. Requires `request_throttle_max_requests`.",
      request_stale_connection_check: "Treats a request as stale if its connection has closed.",
      request_stale_latency_check: "Treats a request as stale if it is older than its session timeout.",
      throttled_op_wait_time: [
        "ms",
        "Time in the queue after which a request fails with `THROTTLEDOP`. `0` means no limit. Requires `request_throttle_max_requests`.",
      ],
      connection_throttle_tokens: "Size of the token bucket. `0` disables the connection throttle.",
      connection_throttle_fill_time: ["ms", "Interval for adding tokens. Values below 1 count as 1."],
      connection_throttle_fill_count: "Number of tokens added per interval.",
      connection_throttle_freeze_time: [
        "ms",
        "Minimum interval between adjustments of the probability with which connect requests are dropped at random. `-1` disables random drops.",
      ],
      connection_throttle_drop_increase: "Amount added to the drop probability while the bucket is empty.",
      connection_throttle_drop_decrease:
        "Amount subtracted from the drop probability while the bucket is full enough.",
      connection_throttle_decrease_ratio:
        "The drop probability decreases while at most this fraction of the tokens is missing.",
      connection_throttle_weight_enabled:
        "Charges each connect request one of the following weights instead of one token. The bucket size and fill count are multiplied by the global session weight.",
      connection_throttle_global_session_weight: "Tokens needed to create a global session.",
      connection_throttle_renew_session_weight: "Tokens needed to resume a session.",
      connection_throttle_local_session_weight: "Tokens needed to create a local session.",
    },
  },
  {
    title: "Ensemble",
    introduction: "A member reads its own server ID from the file `myid` in `dataDir`.",
    settings: {
      "server.N":
        "The member with ID `N`, as `host:quorumPort:electionPort[:role][;[host:]clientPort][;[host:]secureClientPort]`, for example `zk1:2888:3888;2181`. The role is `participant` (the default) or `observer`. ZooKeeper 3.9 and older cannot parse the secure port.",
      initLimit: ["ticks", "Time allowed for a follower to connect and sync to the leader. Typically 10."],
      syncLimit: [
        "ticks",
        "Time without a response after which a leader and a follower disconnect. Typically 5.",
      ],
      standaloneEnabled:
        "With `true`, a server whose configuration lists only one voter runs standalone. With `false`, it runs as an ensemble of one, which `reconfig` can grow.",
      reconfigEnabled: `Allows membership changes with \`reconfig\`. ${SAME_ON_ALL_MEMBERS}`,
      dynamicConfigFile:
        "File that contains the `server.N`, `group.N` and `weight.N` lines instead of `zoo.cfg`. The server updates this setting after a reconfiguration.",
      "group.N":
        "Server IDs in group `N` of a hierarchical quorum, separated by colons. A quorum needs a weighted majority in a majority of the groups.",
      "weight.N":
        "Voting weight of server `N` within its group. Must not be negative. A server with weight 0 never leads.",
      oraclePath:
        "In an ensemble of two voters, a file that lets this server continue alone while it starts with `1`. Writes that only the other server has logged are then lost. **Never let both files start with `1`.** Cannot be combined with groups or weights.",
      leaderServes: "With `no`, the leader accepts no client connections.",
      "readonlymode.enabled":
        "Lets a member without a quorum serve reads to clients that allow read-only mode.",
      "zabra.linearizableReads":
        "Makes every read on this member reflect all previously acknowledged writes, as if `sync` preceded it. See [Guarantees](../reliability.md#guarantees).",
      quorumListenOnAllIPs:
        "Listens for other members on all addresses instead of only the address in this server's `server.N` line.",
      "multiAddress.enabled": `Allows several addresses per member, separated by \`|\` in \`server.N\`. ${SAME_ON_ALL_MEMBERS}`,
      "multiAddress.reachabilityCheckEnabled":
        "With `multiAddress.enabled`, closes an election connection whose address has become unreachable.",
      tcpKeepAlive: "Enables TCP keep-alive on connections between members.",
    },
  },
  {
    title: "Leader election and synchronization",
    introduction: "A learner is a follower or an observer.",
    settings: {
      electionAlg: "Election algorithm. Only `3` (fast leader election) is valid.",
      cnxTimeout: ["ms", "Timeout for connecting to another member's election port."],
      quorumCnxnTimeoutMs: [
        "ms",
        "Timeout for the first message on a new election connection. `0` or less means `tickTime` × `syncLimit`.",
      ],
      electionPortBindRetry:
        "Number of attempts to bind the election port, one per second, before the server exits. `0` means no limit.",
      "fastleader.minNotificationInterval": [
        "ms",
        "Initial interval for resending a vote. The interval grows while the election makes no progress.",
      ],
      "fastleader.maxNotificationInterval": ["ms", "Maximum interval for resending a vote."],
      "leader.maxTimeToWaitForEpoch": [
        "ms",
        "How long an elected leader waits for a quorum while the other voters are electing again. A negative value means two ticks.",
      ],
      connectToLearnerMasterLimit: [
        "ticks",
        "How long a learner may try to connect to the leader. `0` or less means `initLimit`. A learner also gives up after 26 attempts, which take about two seconds by default if the leader refuses the connections.",
      ],
      leaderConnectDelayDuringRetryMs: [
        "ms",
        "Maximum delay between a learner's attempts to connect to the leader.",
      ],
      commitLogCount:
        "Number of recent transactions held in memory to sync a learner without reading the disk. At least 500.",
      snapshotSizeFactor:
        "A learner receives transactions from the leader's log if they are no larger than this fraction of the latest snapshot, and a snapshot otherwise. At most 1. A negative value disables syncing from the log.",
      forceSnapshotSync: "Always syncs learners with a full snapshot.",
      "leader.maxConcurrentSnapSyncs":
        "Number of concurrent snapshot syncs at which further observers are rejected and must retry.",
      "leader.maxConcurrentDiffSyncs":
        "Number of concurrent incremental syncs at which further observers are rejected and must retry.",
    },
  },
  {
    title: "Observers",
    settings: {
      peerType:
        "Role of this server: `participant` or `observer`. If its `server.N` line disagrees, that line applies, with a warning.",
      observerMasterPort: `Port on which followers serve observers, to take load off the leader. With \`0\`, observers connect to the leader. A server that cannot open the port does not follow. ${SAME_ON_ALL_MEMBERS}`,
      "observer.election.DelayMs": ["ms", "Maximum random delay before an observer looks for a leader."],
      "observer.reconnectDelayMs": [
        "ms",
        "Maximum random delay before an observer connects to the leader or a follower.",
      ],
    },
  },
  {
    title: "Authentication and ACLs",
    introduction: "See [Security](../securing.md) for complete examples.",
    settings: {
      "authProvider.X":
        "Enables an additional scheme. `X` is any name. The value is `org.apache.zookeeper.server.auth.` followed by `SASLAuthenticationProvider`, `X509AuthenticationProvider`, `EnsembleAuthenticationProvider`, `KeyAuthenticationProvider`, `DigestAuthenticationProvider` or `IPAuthenticationProvider`. Any other class causes a warning, or an error if `enforce.auth.schemes` or `ssl.authProvider` needs it.",
      "enforce.auth.enabled":
        "Disconnects a client that sends a request before it has authenticated with one of `enforce.auth.schemes`.",
      "enforce.auth.schemes": "Schemes that satisfy `enforce.auth.enabled`, such as `sasl,x509`.",
      "DigestAuthenticationProvider.enabled": "Enables the `digest` scheme.",
      "DigestAuthenticationProvider.digestAlg": `Hash algorithm of the \`digest\` scheme, such as \`SHA1\`, \`SHA-256\` or \`SHA3-256\`. Existing \`digest\` ACLs stop matching if you change it. ${SAME_ON_ALL_MEMBERS}`,
      "DigestAuthenticationProvider.superDigest":
        "The `digest` superuser, who bypasses all ACLs, as `user:hash`. The hash is the Base64-encoded hash of `user:password`.",
      "X509AuthenticationProvider.superUser":
        "Certificate subject, in RFC 2253 format, of a client that bypasses all ACLs.",
      "IPAuthenticationProvider.usexforwardedfor":
        "Makes the AdminServer take a client's address from the last `X-Forwarded-For` entry. Enable it only behind a proxy that sets the header.",
      ensembleAuthName:
        "Ensemble names that the `ensemble` scheme accepts. If not set, it accepts every name.",
      skipACL: "**With `yes`, the server checks no ACLs, so every client has full access.**",
      enableEagerACLCheck:
        "Checks the ACL of a write on the client's server, before the write is forwarded to the leader.",
    },
  },
  {
    title: "SASL and Kerberos",
    settings: {
      "java.security.auth.login.config":
        "JAAS file with the passwords or Kerberos credentials for client and quorum authentication.",
      "sasl.serverconfig": "JAAS login context for authenticating clients.",
      "sasl.user.X":
        "Password of the DIGEST-MD5 user `X`. Defines the user without a JAAS file, and enables the `sasl` scheme.",
      sessionRequireClientSASLAuth:
        "Requires every client to authenticate with SASL. Overrides `enforce.auth.enabled` and `enforce.auth.schemes`.",
      allowSaslFailedClients:
        "Keeps a client connected after its SASL authentication has failed, unless SASL is required.",
      superUser:
        "SASL identity that bypasses all ACLs. To name more, add settings with a suffix, such as `superUser.2`.",
      "SASLAuthenticationProvider.superPassword":
        "Password of the DIGEST-MD5 user `super`, who matches every `sasl` ACL entry.",
      letAnySaslUserDoX: "An ID that matches every SASL user when it appears in a `sasl` ACL entry.",
      "fips-mode":
        "Does not select FIPS algorithms. With `true`, members cannot authenticate to each other with DIGEST-MD5, DIGEST-MD5 users for clients cause a warning, and `ssl.allowReverseDnsLookup` has no effect.",
      "java.security.krb5.conf":
        "Kerberos configuration file. If not set, `KRB5_CONFIG` or the system's default file applies.",
      requireKerberosConfig: "With Kerberos, fails at startup if no default realm is configured.",
      "security.auth_to_local": "Rules that map a client's Kerberos principal to a short name.",
      "kerberos.removeHostFromPrincipal": "Omits the host from a Kerberos client's identity.",
      "kerberos.removeRealmFromPrincipal": "Omits the realm from a Kerberos client's identity.",
    },
  },
  {
    title: "Quorum authentication",
    introduction:
      "These settings control SASL between members. See [Security](../securing.md) for the rollout order.",
    settings: {
      "quorum.auth.enableSasl": "Accepts SASL authentication from other members. Requires a JAAS file.",
      "quorum.auth.learnerRequireSasl":
        "Authenticates this server when it connects to another member. Requires `quorum.auth.enableSasl`, and for DIGEST-MD5 also `fips-mode=false`.",
      "quorum.auth.serverRequireSasl":
        "Rejects members that do not authenticate. Requires `quorum.auth.learnerRequireSasl`.",
      "quorum.auth.learner.saslLoginContext": "JAAS login context for outgoing connections.",
      "quorum.auth.server.saslLoginContext": "JAAS login context for incoming connections.",
      "quorum.auth.kerberos.servicePrincipal":
        "Kerberos principal of the other members. `_HOST` stands for each member's host name.",
      "kerberos.canonicalizeHostNames":
        "Identifies members by their canonical DNS names instead of the names in `server.N`.",
      kinit: "Program that renews the tickets in a Kerberos ticket cache.",
      "kerberos.minReLoginTimeMs": ["ms", "Minimum interval between ticket renewals."],
    },
  },
  {
    title: "Client TLS",
    introduction:
      "These settings apply to `secureClientPort`, and to `clientPort` with `client.portUnification`.",
    settings: {
      ...describeStore("ssl.keyStore", "Key store with the server's private key and certificate chain."),
      ...describeStore(
        "ssl.trustStore",
        "Trust store with the CAs for client certificates. Without a trust store, every client certificate is rejected.",
      ),
      "ssl.clientAuth":
        "`NEED` requires a client certificate, `WANT` verifies one if the client presents it, and `NONE` requests none.",
      "client.portUnification": "Accepts both TLS and plaintext connections on `clientPort`.",
      "client.certReload":
        "Reloads the stores when their files change. Otherwise you must restart the server.",
      "ssl.protocol": "Enables only this TLS version: `TLSv1.3` or `TLSv1.2`.",
      ...describeHandshake("ssl."),
      "ssl.hostnameVerification": "With `false`, `ssl.clientHostnameVerification` has no effect.",
      "ssl.clientHostnameVerification":
        "Requires a client's certificate to match the address from which the client connects.",
      "ssl.allowReverseDnsLookup":
        "Also accepts a certificate for the name that reverse DNS returns for that address. Requires `fips-mode=false`.",
      "ssl.authProvider": "Authentication provider for client certificates. Zabra implements only `x509`.",
      "netty.server.outstandingHandshake.limit":
        "Maximum number of concurrent TLS handshakes. `0` or less means no limit.",
      "netty.server.earlyDropSecureConnectionHandshakes":
        "Closes connections to `secureClientPort` before the handshake while the server is not serving.",
      ...describeStore("ssl.server.trustStore", "Replaces `ssl.trustStore.location` for verifying clients."),
      ...describeStore(
        "ssl.client.keyStore",
        "Replaces `ssl.keyStore.location` as the client certificate of commands such as `zabra status`.",
      ),
    },
  },
  {
    title: "Quorum TLS",
    introduction:
      "These settings apply to connections between members. The AdminServer uses `ssl.quorum.keyStore.location` and `ssl.quorum.trustStore.location` for HTTPS.",
    settings: {
      sslQuorum: "Uses TLS for connections between members.",
      portUnification:
        "Accepts both TLS and plaintext connections from other members, so that you can enable TLS with rolling restarts.",
      sslQuorumReloadCertFiles:
        "Reloads the stores when their files change. Otherwise you must restart the server.",
      ...describeStore(
        "ssl.quorum.keyStore",
        "Key store with this member's private key and certificate chain.",
      ),
      ...describeStore(
        "ssl.quorum.trustStore",
        "Trust store with the CAs for the members' certificates. Without a trust store, every certificate is rejected.",
      ),
      "ssl.quorum.clientAuth":
        "`NEED` requires a certificate from a connecting member, `WANT` verifies one if the member presents it, and `NONE` requests none.",
      "ssl.quorum.protocol": "`TLSv1.2` enables only that version. `TLSv1.3` and `TLS` enable both versions.",
      ...describeHandshake("ssl.quorum."),
      "ssl.quorum.hostnameVerification":
        "Requires a member's certificate to match its host name or address. With `false`, `ssl.quorum.clientHostnameVerification` has no effect.",
      "ssl.quorum.clientHostnameVerification":
        "Also verifies the host name of a member that connects to this server.",
      "ssl.quorum.allowReverseDnsLookup":
        "Also accepts a certificate for the name that reverse DNS returns for the member's address.",
      ...describeStore(
        "ssl.quorum.server.trustStore",
        "Replaces `ssl.quorum.trustStore.location` for incoming connections from members.",
      ),
      ...describeStore(
        "ssl.quorum.client.keyStore",
        "Replaces `ssl.quorum.keyStore.location` for outgoing connections.",
      ),
    },
  },
  {
    title: "AdminServer",
    introduction:
      "See the [HTTP API](http-api.md) for the commands, and [Security](../securing.md) for who may run them.",
    settings: {
      "admin.enableServer": "Enables the AdminServer.",
      "admin.serverAddress":
        "Address on which the AdminServer listens. ZooKeeper's default is `0.0.0.0`. **Anyone who can reach the port can read statistics, settings and client addresses.**",
      "admin.serverPort":
        "Port of the AdminServer. If the port is in use, the server logs a warning and runs without the AdminServer. If the console is enabled and you have not set a port, the server tries the following ports instead.",
      "admin.commandURL": "URL path under which the commands are served.",
      "admin.hostNames":
        "Additional names to accept in the `Host` header, such as that of a proxy or load balancer. Also applies to the metrics port.",
      "admin.idleTimeout": [
        "ms",
        "Time after which an idle connection is closed. Does not limit the duration of an upload or download.",
      ],
      "admin.forceHttps": "Serves only HTTPS, with the [quorum TLS](#quorum-tls) stores.",
      "admin.portUnification": "Serves both HTTP and HTTPS on the same port.",
      "admin.needClientAuth":
        "Requires HTTPS clients to present a certificate that the quorum trust store accepts. Has no effect without HTTPS. **Without `admin.forceHttps`, clients can still use plain HTTP without a certificate.**",
      "admin.httpVersion": "Only `11` (HTTP/1.1) is supported. Any other value causes a warning.",
      "admin.snapshot.enabled": "Enables the `snapshot` command.",
      "admin.restore.enabled": "Enables the `restore` command.",
      "admin.rateLimiterIntervalInMS": [
        "ms",
        "Minimum interval between `restore` commands. As in ZooKeeper, the interval between `snapshot` commands is a thousandth of this value.",
      ],
      "admin.openToAnyone":
        "Authorizes remote clients by the ACL of `/` alone, as ZooKeeper does. **With the initial ACL, anyone who can reach the port can then download and replace all data.**",
      "zabra.console":
        "Serves the [web console](../console.md) at `/` and the client protocol over WebSocket at `/zk`. With `read`, both reject writes.",
      "zabra.consoles":
        "Console URLs of all members, in the order of their server IDs, so that one page shows the whole ensemble.",
    },
  },
  {
    title: "Metrics",
    introduction: "See [Monitoring](../monitoring/README.md) for the Prometheus setup.",
    settings: {
      "metricsProvider.className":
        "Set it to `org.apache.zookeeper.metrics.prometheus.PrometheusMetricsProvider` to enable the Prometheus exporter, which the other `metricsProvider` settings configure. `mntr` works with any value.",
      "metricsProvider.httpHost": "Address on which the exporter listens.",
      "metricsProvider.httpPort": "HTTP port of the exporter. `-1` disables HTTP.",
      "metricsProvider.httpsPort":
        "HTTPS port of the exporter. If it equals `metricsProvider.httpPort`, that port serves both protocols.",
      "metricsProvider.exportJvmInfo":
        "Also exports process metrics, whose names start with `jvm_` or `process_`.",
      ...describeStore("metricsProvider.ssl.keyStore", "Key store for the HTTPS port."),
      ...describeStore("metricsProvider.ssl.trustStore", "Trust store for the certificates of scrapers."),
      "metricsProvider.ssl.need.client.auth":
        "Requires a client certificate on the HTTPS port, and therefore a trust store.",
      "metricsProvider.ssl.want.client.auth":
        "If a certificate is not required, still requests and verifies one, provided that a trust store is set.",
      "metricsProvider.ssl.enabledProtocols": "TLS versions to enable on the HTTPS port.",
      "metricsProvider.ssl.ciphersuites": "Cipher suites to enable on the HTTPS port, by their Java names.",
      "leader.ackLoggingFrequency":
        "The leader samples the `ack_latency` metric once per this many transactions. `0` disables sampling.",
      "jvm.pause.monitor": "Measures and logs pauses of the event loop, such as garbage collections.",
      "jvm.pause.sleep.time.ms": ["ms", "Sampling interval of the pause monitor."],
      "jvm.pause.info-threshold.ms": ["ms", "A longer pause is logged at the `info` level."],
      "jvm.pause.warn-threshold.ms": ["ms", "A longer pause is logged at the `warn` level."],
    },
  },
  {
    title: "Logging",
    introduction:
      "See [Logging](../logging.md) for the formats, and [Other properties](#other-properties) for the log level. `startServer` ignores `log.file` and `log.format`.",
    settings: {
      "log.format":
        "Log format: `json`, `text` or `apache`. Overrides `ZABRA_LOG_FORMAT`, and is overridden by `--log-format`.",
      "log.file":
        "Writes the log to this file, which rotates at 10 MiB. Ten rotated files are retained. If not set, the log goes to the file in `logback.xml`, or to standard output.",
      "request.warningthresholdms": [
        "ms",
        "Logs a warning about requests that take at least this long. `0` disables the warning.",
      ],
      "audit.enable": "Enables the audit log, which records who changed which znode.",
      "audit.file":
        "Writes the audit log to this file. If not set, audit lines go to the audit file in `logback.xml`, or to the server's log.",
      "audit.impl.class":
        "Audit logger class. With `audit.enable=true`, any class other than ZooKeeper's `Slf4jAuditLogger` is an error.",
    },
  },
];

/**
 * A default that is not a literal value. The generator fails unless `declared` matches the settings table and
 * `loaded` matches the value that the loader reports for the sample configurations in settings.ts.
 */
export interface DescribedDefault {
  readonly text: string;
  readonly declared: string;
  /** Absent if the loader reports no value, in which case `--print-config` omits the default. */
  readonly loaded?: string;
}

const protocols = "`TLSv1.3` and `TLSv1.2`";
const cipherSuites = "[built-in list](#default-cipher-suites)";

/** test/docs/settings.test.ts verifies further entries against the loaded configuration. */
export const describedDefaults: Readonly<Record<string, DescribedDefault>> = {
  dataDir: { text: "required", declared: "required" },
  dataLogDir: { text: "`dataDir`", declared: "=dataDir", loaded: "<dataDir>" },
  clientPortAddress: { text: "all addresses", declared: "wildcard" },
  secureClientPortAddress: { text: "all addresses", declared: "wildcard" },
  minSessionTimeout: { text: "2 × `tickTime`", declared: "2*tickTime", loaded: "6000" },
  maxSessionTimeout: { text: "20 × `tickTime`", declared: "20*tickTime", loaded: "60000" },
  initLimit: { text: "required in an ensemble", declared: "required-in-quorum" },
  syncLimit: { text: "required in an ensemble", declared: "required-in-quorum" },
  "server.N": { text: "none", declared: "-" },
  "group.N": { text: "none", declared: "-" },
  "weight.N": { text: "`1`", declared: "1" },
  "jute.maxbuffer.extrasize": { text: "`jute.maxbuffer`", declared: "=jute.maxbuffer", loaded: "1048575" },
  "snapshot.compression.method": { text: "none", declared: "empty", loaded: "" },
  dynamicConfigFile: { text: "none", declared: "none", loaded: "" },
  oraclePath: { text: "none", declared: "none", loaded: "" },
  "authProvider.X": { text: "none", declared: "ip,digest-built-in" },
  "admin.serverAddress": { text: "`127.0.0.1`", declared: "0.0.0.0", loaded: "127.0.0.1" },
  "metricsProvider.className": {
    text: "none",
    declared: "org.apache.zookeeper.metrics.impl.DefaultMetricsProvider",
    loaded: "",
  },
  "metricsProvider.httpPort": {
    text: "`7000`, or `-1` if the HTTPS port is set",
    declared: "7000",
    loaded: "7000",
  },
  "metricsProvider.httpsPort": { text: "`-1` (disabled)", declared: "none", loaded: "-1" },
  "metricsProvider.ssl.enabledProtocols": { text: protocols, declared: "none" },
  "metricsProvider.ssl.ciphersuites": { text: cipherSuites, declared: "none" },
  "log.format": { text: "`text` on a terminal, otherwise `json`", declared: "json" },
  "audit.impl.class": { text: "`Slf4jAuditLogger`", declared: "Slf4jAuditLogger" },
  ...Object.fromEntries(
    ["ssl.", "ssl.quorum."].flatMap((prefix): [string, DescribedDefault][] => [
      [`${prefix}protocol`, { text: protocols, declared: "TLSv1.3-or-1.2" }],
      [`${prefix}enabledProtocols`, { text: `determined by \`${prefix}protocol\``, declared: "=protocol" }],
      [`${prefix}ciphersuites`, { text: cipherSuites, declared: "built-in list" }],
      [`${prefix}clientAuth`, { text: "`NEED`", declared: "NEED" }],
    ]),
  ),
};

/** Properties that the server reads although they are not in the settings table. */
export const otherProperties: Readonly<Record<string, readonly [defaultText: string, text: string]>> = {
  "zookeeper.log.level": [
    "`info`",
    "Log level: `trace`, `debug`, `info`, `warn`, `error`, `fatal` or `silent`. In `zoo.cfg`, write `log.level`. Overrides `LOG_LEVEL` and `logback.xml`, and is overridden by `--log-level`. Specific to Zabra.",
  ],
  "logback.configurationFile": [
    "`logback.xml` next to `zoo.cfg`",
    "Logback file from which Zabra takes the log files. See [Logging](../logging.md).",
  ],
  "file.encoding": [
    "`UTF-8`",
    "Charset of `digest` credentials. See [JVM charsets](../migrating.md#jvm-charsets).",
  ],
  "zookeeper.server.realm": ["this server's realm", "Kerberos realm of the other members."],
};

/** Settings that are ignored without a warning, grouped by the reason. */
export const silentlyIgnoredSettings: readonly (readonly [reason: string, names: readonly string[]])[] = [
  [
    "Tunes ZooKeeper's request processor threads. Zabra processes requests on an event loop.",
    [
      "commitProcessor.maxCommitBatchSize",
      "commitProcessor.maxReadBatchSize",
      "commitProcessor.numWorkerThreads",
      "commitProcessor.shutdownTimeout",
      "follower.skipLearnerRequestToNextProcessor",
      "forward_learner_requests_to_commit_processor_disabled",
    ],
  ],
  [
    "Selects or tunes ZooKeeper's NIO or Netty layer. Zabra has one network layer, which supports TLS.",
    [
      "serverCnxnFactory",
      "intBufferStartingSizeBytes",
      "netty.advancedFlowControl.enabled",
      "nio.directBufferBytes",
      "nio.numSelectorThreads",
      "nio.numWorkerThreads",
      "nio.shutdownTimeout",
    ],
  ],
  [
    "Tunes ZooKeeper's blocking sockets between members. Zabra's sockets are asynchronous.",
    [
      "quorum.cnxn.threads.size",
      "leader.closeSocketAsync",
      "learner.asyncSending",
      "learner.closeSocketAsync",
    ],
  ],
  ["Zabra always sets `TCP_NODELAY` between members.", ["leader.nodelay", "follower.nodelay"]],
  [
    "Selects or tunes ZooKeeper's watch manager. Zabra has its own.",
    [
      "watchManagerName",
      "bitHashCacheSize",
      "maxInProcessingDeadWatchers",
      "watcherCleanIntervalInSeconds",
      "watcherCleanThreadsNum",
      "watcherCleanThreshold",
    ],
  ],
  [
    "Sizes a response cache of ZooKeeper. Zabra's caches are not configurable.",
    ["maxResponseCacheSize", "maxGetChildrenResponseCacheSize"],
  ],
  [
    "Tunes the internals of ZooKeeper's Prometheus exporter. Zabra has its own.",
    [
      "metricsProvider.httpVersion",
      "metricsProvider.maxQueueSize",
      "metricsProvider.numWorkerThreads",
      "metricsProvider.prometheusMetricsSummaryRotateIntervalSeconds",
      "metricsProvider.workerShutdownTimeoutMs",
    ],
  ],
  ["Selects a Java TLS implementation. Zabra uses the OpenSSL in Node.js.", ["ssl.sslProvider"]],
  [
    "Applies to ZooKeeper's Kerberos login thread, which Zabra does not have.",
    ["kerberos.shutdownTimeoutMs"],
  ],
];
