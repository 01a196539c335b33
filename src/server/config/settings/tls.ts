// Settings for TLS between clients and servers, and between members.
import type { SettingDeclarations } from "./declaration.ts";

export const clientTlsSettings = {
  "ssl.keyStore.location": {
    kind: "prop",
    type: "path",
    description: "Key store with the server's private key and certificate chain.",
  },
  "ssl.keyStore.password": {
    kind: "prop",
    type: "secret",
    description: "Password of the store.",
  },
  "ssl.keyStore.passwordPath": {
    kind: "prop",
    type: "path",
    description: "File that contains the password. Overrides `ssl.keyStore.password`.",
  },
  "ssl.keyStore.type": {
    kind: "prop",
    type: "text",
    zooKeeperDefault: "by extension",
    description: "Format of the store: `JKS`, `PKCS12` or `PEM`.",
  },
  "ssl.trustStore.location": {
    kind: "prop",
    type: "path",
    description:
      "Trust store with the CAs for client certificates, also for `x509` identities on the AdminServer. " +
      "Without a trust store, the client port rejects every certificate.",
  },
  "ssl.trustStore.password": {
    kind: "prop",
    type: "secret",
    description: "Password of the store.",
  },
  "ssl.trustStore.passwordPath": {
    kind: "prop",
    type: "path",
    description: "File that contains the password. Overrides `ssl.trustStore.password`.",
  },
  "ssl.trustStore.type": {
    kind: "prop",
    type: "text",
    zooKeeperDefault: "by extension",
    description: "Format of the store: `JKS`, `PKCS12` or `PEM`.",
  },
  "ssl.clientAuth": {
    kind: "prop",
    type: "text",
    documentedDefault: "`NEED`",
    zooKeeperDefault: "NEED",
    description:
      "`NEED` requires a client certificate, `WANT` verifies one if the client presents it, and `NONE` " +
      "requests none.",
  },
  "client.portUnification": {
    kind: "prop",
    type: "boolean",
    default: false,
    description: "Accepts both TLS and plaintext connections on `clientPort`.",
  },
  "client.certReload": {
    kind: "prop",
    type: "boolean",
    default: false,
    description: "Reloads the stores when their files change. Otherwise you must restart the server.",
  },
  "ssl.protocol": {
    kind: "prop",
    type: "text",
    documentedDefault: "`TLSv1.3` and `TLSv1.2`",
    zooKeeperDefault: "TLSv1.3-or-1.2",
    description: "Enables only this TLS version: `TLSv1.3` or `TLSv1.2`.",
  },
  "ssl.enabledProtocols": {
    kind: "prop",
    type: "list",
    documentedDefault: "determined by `ssl.protocol`",
    zooKeeperDefault: "=protocol",
    description:
      "TLS versions to enable: `TLSv1.3`, `TLSv1.2` or both, without spaces. Overrides `ssl.protocol`.",
  },
  "ssl.ciphersuites": {
    kind: "prop",
    type: "list",
    documentedDefault: "[built-in list](#default-cipher-suites)",
    zooKeeperDefault: "built-in list",
    description: "Cipher suites to enable, by their Java names. An unknown name is an error.",
  },
  "ssl.crl": {
    kind: "prop",
    type: "boolean",
    default: false,
    description:
      "Checks certificates against the revocation lists that they name. Skips certificates in the trust " +
      "store. A certificate whose status cannot be determined is rejected. Startup fails without a TLS " +
      "client port or an AdminServer that requires certificates.",
  },
  "ssl.ocsp": {
    kind: "prop",
    type: "boolean",
    default: false,
    description:
      "Checks certificates with the OCSP responders that they name, and falls back to revocation lists. " +
      "Skips certificates in the trust store. A certificate whose status cannot be determined is rejected. " +
      "Startup fails without a TLS client port or an AdminServer that requires certificates.",
  },
  "ssl.handshakeDetectionTimeoutMillis": {
    kind: "prop",
    type: "int",
    unit: "ms",
    default: 5000,
    description:
      "With port unification, how long to wait for the first byte of a connection, which shows whether it " +
      "uses TLS.",
  },
  "ssl.hostnameVerification": {
    kind: "prop",
    type: "boolean",
    default: true,
    description: "With `false`, `ssl.clientHostnameVerification` has no effect.",
  },
  "ssl.clientHostnameVerification": {
    kind: "prop",
    type: "boolean",
    default: false,
    description: "Requires a client's certificate to match the address from which the client connects.",
  },
  "ssl.allowReverseDnsLookup": {
    kind: "prop",
    type: "boolean",
    default: false,
    description:
      "Also accepts a certificate for the name that reverse DNS returns for that address. Requires " +
      "`fips-mode=false`.",
  },
  "ssl.authProvider": {
    kind: "prop",
    type: "text",
    default: "x509",
    description: "Authentication provider for client certificates. Zabra implements only `x509`.",
  },
  "netty.server.outstandingHandshake.limit": {
    kind: "prop",
    type: "int",
    default: -1,
    description: "Maximum number of concurrent TLS handshakes. `0` or less means no limit.",
  },
  "netty.server.earlyDropSecureConnectionHandshakes": {
    kind: "prop",
    type: "boolean",
    default: false,
    description:
      "Closes connections to `secureClientPort` before the handshake while the server is not serving.",
  },
  "ssl.server.trustStore.location": {
    kind: "prop",
    type: "path",
    addedIn: "ZooKeeper 3.10",
    description: "Replaces `ssl.trustStore.location` for verifying clients.",
  },
  "ssl.server.trustStore.password": {
    kind: "prop",
    type: "secret",
    addedIn: "ZooKeeper 3.10",
    description: "Password of the store.",
  },
  "ssl.server.trustStore.passwordPath": {
    kind: "prop",
    type: "path",
    addedIn: "ZooKeeper 3.10",
    description: "File that contains the password. Overrides `ssl.server.trustStore.password`.",
  },
  "ssl.server.trustStore.type": {
    kind: "prop",
    type: "text",
    zooKeeperDefault: "by extension",
    addedIn: "ZooKeeper 3.10",
    description: "Format of the store: `JKS`, `PKCS12` or `PEM`.",
  },
  "ssl.client.keyStore.location": {
    kind: "prop",
    type: "path",
    addedIn: "ZooKeeper 3.10",
    description:
      "Replaces `ssl.keyStore.location` as the client certificate of commands such as `zabra status`.",
  },
  "ssl.client.keyStore.password": {
    kind: "prop",
    type: "secret",
    addedIn: "ZooKeeper 3.10",
    description: "Password of the store.",
  },
  "ssl.client.keyStore.passwordPath": {
    kind: "prop",
    type: "path",
    addedIn: "ZooKeeper 3.10",
    description: "File that contains the password. Overrides `ssl.client.keyStore.password`.",
  },
  "ssl.client.keyStore.type": {
    kind: "prop",
    type: "text",
    zooKeeperDefault: "by extension",
    addedIn: "ZooKeeper 3.10",
    description: "Format of the store: `JKS`, `PKCS12` or `PEM`.",
  },
} satisfies SettingDeclarations;

export const quorumTlsSettings = {
  sslQuorum: {
    kind: "cfg",
    type: "boolean",
    default: false,
    description: "Uses TLS for connections between members.",
  },
  portUnification: {
    kind: "cfg",
    type: "boolean",
    default: false,
    description:
      "Accepts both TLS and plaintext connections from other members, so that you can enable TLS with " +
      "rolling restarts.",
  },
  sslQuorumReloadCertFiles: {
    kind: "cfg",
    type: "boolean",
    default: false,
    description: "Reloads the stores when their files change. Otherwise you must restart the server.",
  },
  "ssl.quorum.keyStore.location": {
    kind: "prop",
    type: "path",
    description: "Key store with this member's private key and certificate chain.",
  },
  "ssl.quorum.keyStore.password": {
    kind: "prop",
    type: "secret",
    description: "Password of the store.",
  },
  "ssl.quorum.keyStore.passwordPath": {
    kind: "prop",
    type: "path",
    description: "File that contains the password. Overrides `ssl.quorum.keyStore.password`.",
  },
  "ssl.quorum.keyStore.type": {
    kind: "prop",
    type: "text",
    zooKeeperDefault: "by extension",
    description: "Format of the store: `JKS`, `PKCS12` or `PEM`.",
  },
  "ssl.quorum.trustStore.location": {
    kind: "prop",
    type: "path",
    description:
      "Trust store with the CAs for the members' certificates. Without a trust store, every certificate is " +
      "rejected.",
  },
  "ssl.quorum.trustStore.password": {
    kind: "prop",
    type: "secret",
    description: "Password of the store.",
  },
  "ssl.quorum.trustStore.passwordPath": {
    kind: "prop",
    type: "path",
    description: "File that contains the password. Overrides `ssl.quorum.trustStore.password`.",
  },
  "ssl.quorum.trustStore.type": {
    kind: "prop",
    type: "text",
    zooKeeperDefault: "by extension",
    description: "Format of the store: `JKS`, `PKCS12` or `PEM`.",
  },
  "ssl.quorum.clientAuth": {
    kind: "prop",
    type: "text",
    documentedDefault: "`NEED`",
    zooKeeperDefault: "NEED",
    description:
      "`NEED` requires a certificate from a connecting member, `WANT` verifies one if the member presents " +
      "it, and `NONE` requests none.",
  },
  "ssl.quorum.protocol": {
    kind: "prop",
    type: "text",
    documentedDefault: "`TLSv1.3` and `TLSv1.2`",
    zooKeeperDefault: "TLSv1.3-or-1.2",
    description: "`TLSv1.2` enables only that version. `TLSv1.3` and `TLS` enable both versions.",
  },
  "ssl.quorum.enabledProtocols": {
    kind: "prop",
    type: "list",
    documentedDefault: "determined by `ssl.quorum.protocol`",
    zooKeeperDefault: "=protocol",
    description:
      "TLS versions to enable: `TLSv1.3`, `TLSv1.2` or both, without spaces. Overrides " +
      "`ssl.quorum.protocol`.",
  },
  "ssl.quorum.ciphersuites": {
    kind: "prop",
    type: "list",
    documentedDefault: "[built-in list](#default-cipher-suites)",
    zooKeeperDefault: "built-in list",
    description: "Cipher suites to enable, by their Java names. An unknown name is an error.",
  },
  "ssl.quorum.crl": {
    kind: "prop",
    type: "boolean",
    default: false,
    description:
      "Checks certificates against the revocation lists that they name. Skips certificates in the trust " +
      "store. A certificate whose status cannot be determined is rejected.",
  },
  "ssl.quorum.ocsp": {
    kind: "prop",
    type: "boolean",
    default: false,
    description:
      "Checks certificates with the OCSP responders that they name, and falls back to revocation lists. " +
      "Skips certificates in the trust store. A certificate whose status cannot be determined is rejected.",
  },
  "ssl.quorum.handshakeDetectionTimeoutMillis": {
    kind: "prop",
    type: "int",
    unit: "ms",
    default: 5000,
    description:
      "With port unification, how long to wait for the first byte of a connection, which shows whether it " +
      "uses TLS.",
  },
  "ssl.quorum.hostnameVerification": {
    kind: "prop",
    type: "boolean",
    default: true,
    description:
      "Requires a member's certificate to match its host name or address. With `false`, " +
      "`ssl.quorum.clientHostnameVerification` has no effect.",
  },
  "ssl.quorum.clientHostnameVerification": {
    kind: "prop",
    type: "boolean",
    default: true,
    description: "Also verifies the host name of a member that connects to this server.",
  },
  "ssl.quorum.allowReverseDnsLookup": {
    kind: "prop",
    type: "boolean",
    default: true,
    description: "Also accepts a certificate for the name that reverse DNS returns for the member's address.",
  },
  "ssl.quorum.server.trustStore.location": {
    kind: "prop",
    type: "path",
    addedIn: "ZooKeeper 3.10",
    description: "Replaces `ssl.quorum.trustStore.location` for incoming connections from members.",
  },
  "ssl.quorum.server.trustStore.password": {
    kind: "prop",
    type: "secret",
    addedIn: "ZooKeeper 3.10",
    description: "Password of the store.",
  },
  "ssl.quorum.server.trustStore.passwordPath": {
    kind: "prop",
    type: "path",
    addedIn: "ZooKeeper 3.10",
    description: "File that contains the password. Overrides `ssl.quorum.server.trustStore.password`.",
  },
  "ssl.quorum.server.trustStore.type": {
    kind: "prop",
    type: "text",
    zooKeeperDefault: "by extension",
    addedIn: "ZooKeeper 3.10",
    description: "Format of the store: `JKS`, `PKCS12` or `PEM`.",
  },
  "ssl.quorum.client.keyStore.location": {
    kind: "prop",
    type: "path",
    addedIn: "ZooKeeper 3.10",
    description: "Replaces `ssl.quorum.keyStore.location` for outgoing connections.",
  },
  "ssl.quorum.client.keyStore.password": {
    kind: "prop",
    type: "secret",
    addedIn: "ZooKeeper 3.10",
    description: "Password of the store.",
  },
  "ssl.quorum.client.keyStore.passwordPath": {
    kind: "prop",
    type: "path",
    addedIn: "ZooKeeper 3.10",
    description: "File that contains the password. Overrides `ssl.quorum.client.keyStore.password`.",
  },
  "ssl.quorum.client.keyStore.type": {
    kind: "prop",
    type: "text",
    zooKeeperDefault: "by extension",
    addedIn: "ZooKeeper 3.10",
    description: "Format of the store: `JKS`, `PKCS12` or `PEM`.",
  },
} satisfies SettingDeclarations;
