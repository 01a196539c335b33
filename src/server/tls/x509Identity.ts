import { subjectRfc2253 } from "./x500Name.ts";

/** An identity that a connection obtains from its TLS certificate. */
export interface TlsIdentity {
  readonly scheme: "x509" | "super";
  readonly id: string;
}

/**
 * Returns the identities of a connection with a trusted certificate, as ZooKeeper's
 * X509AuthenticationProvider does: an `x509` identity for the subject, preceded by a `super` identity if the
 * subject equals `X509AuthenticationProvider.superUser`. A connection without a certificate (clientAuth WANT
 * or NONE) has no identities but is still served.
 *
 * @param certificate The peer's DER-encoded leaf certificate, already verified.
 */
export function x509Identities(
  certificate: Uint8Array | undefined,
  superUser: string | undefined,
): TlsIdentity[] {
  if (certificate === undefined) return [];
  const id = subjectRfc2253(certificate);
  const identity: TlsIdentity = { scheme: "x509", id };
  return id === superUser ? [{ scheme: "super", id }, identity] : [identity];
}
