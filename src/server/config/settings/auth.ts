// Settings for authentication and ACLs.
import type { SettingDeclarations } from "./declaration.ts";

export const authSettings = {
  "authProvider.X": {
    kind: "prop",
    type: "class",
    zooKeeperDefault: "ip,digest-built-in",
    description:
      "Enables an additional scheme. `X` is any name. The value is `org.apache.zookeeper.server.auth.` " +
      "followed by `SASLAuthenticationProvider`, `X509AuthenticationProvider`, " +
      "`EnsembleAuthenticationProvider`, `DigestAuthenticationProvider` or `IPAuthenticationProvider`. " +
      "The server does not start with `KeyAuthenticationProvider`. Any other class causes a warning, or " +
      "an error if `enforce.auth.schemes` or `ssl.authProvider` needs it.",
  },
  "enforce.auth.enabled": {
    kind: "prop",
    type: "boolean",
    default: false,
    description:
      "Disconnects a client that sends a request before it has authenticated with one of " +
      "`enforce.auth.schemes`.",
  },
  "enforce.auth.schemes": {
    kind: "prop",
    type: "list",
    description:
      "Schemes that satisfy `enforce.auth.enabled`, such as `sasl,x509`. Listing `digest` or `ip` admits " +
      "anybody, because these schemes accept any password or address.",
  },
  "DigestAuthenticationProvider.enabled": {
    kind: "prop",
    type: "boolean",
    default: true,
    description: "Enables the `digest` scheme.",
  },
  "DigestAuthenticationProvider.digestAlg": {
    kind: "prop",
    type: "text",
    default: "SHA1",
    description:
      "Hash algorithm of the `digest` scheme, such as `SHA1`, `SHA-256` or `SHA3-256`. Existing `digest` " +
      "ACLs stop matching if you change it. Use the same value on all members.",
  },
  "DigestAuthenticationProvider.superDigest": {
    kind: "prop",
    type: "secret",
    description:
      "The `digest` superuser, who bypasses all ACLs, as `user:hash`. The hash is the Base64-encoded hash " +
      "of `user:password`.",
  },
  "X509AuthenticationProvider.superUser": {
    kind: "prop",
    type: "text",
    description: "Certificate subject, in RFC 2253 format, of a client that bypasses all ACLs.",
  },
  "IPAuthenticationProvider.usexforwardedfor": {
    kind: "prop",
    type: "boolean",
    default: false,
    description:
      "Makes the AdminServer take a client's address from the last `X-Forwarded-For` entry. Enable it only " +
      "behind a proxy that sets the header. For WebSockets and the audit log, the proxy must be local.",
  },
  ensembleAuthName: {
    kind: "prop",
    type: "list",
    description: "Ensemble names that the `ensemble` scheme accepts. If not set, it accepts every name.",
  },
  skipACL: {
    kind: "prop",
    type: "yes",
    default: "no",
    description: "**With `yes`, the server checks no ACLs, so every client has full access.**",
  },
  enableEagerACLCheck: {
    kind: "prop",
    type: "boolean",
    default: false,
    description:
      "Checks the ACL of a write on the client's server, before the write is forwarded to the leader.",
  },
} satisfies SettingDeclarations;

export const saslSettings = {
  "java.security.auth.login.config": {
    kind: "jvm",
    type: "path",
    description: "JAAS file with the passwords or Kerberos credentials for client and quorum authentication.",
  },
  "sasl.serverconfig": {
    kind: "prop",
    type: "text",
    default: "Server",
    description: "JAAS login context for authenticating clients.",
  },
  "sasl.user.X": {
    kind: "prop",
    type: "secret",
    addedIn: "Zabra",
    description:
      "Password of the DIGEST-MD5 user `X`. Defines the user without a JAAS file, and enables the `sasl` " +
      "scheme.",
  },
  sessionRequireClientSASLAuth: {
    kind: "prop",
    type: "boolean",
    default: false,
    description:
      "Requires every client to authenticate with SASL. Overrides `enforce.auth.enabled` and " +
      "`enforce.auth.schemes`.",
  },
  allowSaslFailedClients: {
    kind: "prop",
    type: "boolean",
    default: false,
    description:
      "Keeps a client connected after its SASL authentication has failed, unless SASL is required.",
  },
  superUser: {
    kind: "prop",
    type: "text",
    description:
      "SASL identity that bypasses all ACLs. To name more, add settings with a suffix, such as " +
      "`superUser.2`.",
  },
  "SASLAuthenticationProvider.superPassword": {
    kind: "prop",
    type: "secret",
    description: "Password of the DIGEST-MD5 user `super`, who matches every `sasl` ACL entry.",
  },
  letAnySaslUserDoX: {
    kind: "prop",
    type: "text",
    description: "An ID that matches every SASL user when it appears in a `sasl` ACL entry.",
  },
  "fips-mode": {
    kind: "prop",
    type: "boolean",
    default: true,
    description:
      "Does not select FIPS algorithms. With `true`, members cannot authenticate to each other with " +
      "DIGEST-MD5, DIGEST-MD5 users for clients cause a warning, and `ssl.allowReverseDnsLookup` has no " +
      "effect.",
  },
  "java.security.krb5.conf": {
    kind: "jvm",
    type: "path",
    addedIn: "Zabra",
    description:
      "Kerberos configuration file. If not set, `KRB5_CONFIG` or the system's default file applies.",
  },
  requireKerberosConfig: {
    kind: "prop",
    type: "boolean",
    default: false,
    description: "With Kerberos, fails at startup if no default realm is configured.",
  },
  "security.auth_to_local": {
    kind: "prop",
    type: "text",
    default: "DEFAULT",
    description: "Rules that map a client's Kerberos principal to a short name.",
  },
  "kerberos.removeHostFromPrincipal": {
    kind: "prop",
    type: "boolean",
    default: false,
    description: "Omits the host from a Kerberos client's identity.",
  },
  "kerberos.removeRealmFromPrincipal": {
    kind: "prop",
    type: "boolean",
    default: false,
    description: "Omits the realm from a Kerberos client's identity.",
  },
} satisfies SettingDeclarations;

export const quorumAuthSettings = {
  "quorum.auth.enableSasl": {
    kind: "cfg",
    type: "boolean",
    default: false,
    description: "Accepts SASL authentication from other members. Requires a JAAS file.",
  },
  "quorum.auth.learnerRequireSasl": {
    kind: "cfg",
    type: "boolean",
    default: false,
    description:
      "Authenticates this server when it connects to another member. Requires `quorum.auth.enableSasl`, " +
      "and for DIGEST-MD5 also `fips-mode=false`.",
  },
  "quorum.auth.serverRequireSasl": {
    kind: "cfg",
    type: "boolean",
    default: false,
    description: "Rejects members that do not authenticate. Requires `quorum.auth.learnerRequireSasl`.",
  },
  "quorum.auth.learner.saslLoginContext": {
    kind: "cfg",
    type: "text",
    default: "QuorumLearner",
    description: "JAAS login context for outgoing connections.",
  },
  "quorum.auth.server.saslLoginContext": {
    kind: "cfg",
    type: "text",
    default: "QuorumServer",
    description: "JAAS login context for incoming connections.",
  },
  "quorum.auth.kerberos.servicePrincipal": {
    kind: "cfg",
    type: "text",
    default: "zkquorum/localhost",
    description: "Kerberos principal of the other members. `_HOST` stands for each member's host name.",
  },
  "kerberos.canonicalizeHostNames": {
    kind: "prop",
    type: "boolean",
    default: false,
    description: "Identifies members by their canonical DNS names instead of the names in `server.N`.",
  },
  kinit: {
    kind: "prop",
    type: "text",
    default: "/usr/bin/kinit",
    description: "Program that renews the tickets in a Kerberos ticket cache.",
  },
  "kerberos.minReLoginTimeMs": {
    kind: "prop",
    type: "long",
    unit: "ms",
    default: 60_000,
    description: "Minimum interval between ticket renewals.",
  },
} satisfies SettingDeclarations;
