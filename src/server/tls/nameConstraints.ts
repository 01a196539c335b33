import type { X509Certificate } from "node:crypto";
import { DerReader, type DerValue } from "./derReader.ts";
import { DIRECTORY_NAME_TAG, parseCertificateFields } from "./revocation/certificateFields.ts";
import { normalizeDistinguishedName } from "./x500Name.ts";

type GeneralName = Pick<DerValue, "tag" | "content">;

const EMAIL_TAG = 0x81;
const DNS_TAG = 0x82;
const URI_TAG = 0x86;
const IP_TAG = 0x87;
const SUBJECT_ALT_NAME_OID = "2.5.29.17";

/**
 * Whether all names of a certificate satisfy a nameConstraints extension (RFC 5280, 4.2.1.10). As in OpenSSL,
 * a name is rejected if a constraint of its type cannot be evaluated.
 */
export function hasPermittedNames(
  certificate: X509Certificate,
  isLeaf: boolean,
  constraints: DerReader | undefined,
): boolean {
  if (constraints === undefined) return true;
  const [permitted, excluded] = [0xa0, 0xa1].map((tag) =>
    readValues(constraints.readOptional(tag)?.content).map(({ content }) => readValues(content)),
  );
  return readNames(certificate, isLeaf).every((name) => {
    const [permissions, exclusions] = [permitted, excluded].map((subtrees) =>
      subtrees
        .filter(([base]) => base.tag === name.tag)
        .map(([base, ...distances]) => (distances.length > 0 ? undefined : isInSubtree(name, base.content))),
    );
    return (
      (permissions.length === 0 || permissions.includes(true)) && exclusions.every((match) => match === false)
    );
  });
}

function readValues(bytes: Uint8Array = new Uint8Array()): DerValue[] {
  const values: DerValue[] = [];
  for (const reader = new DerReader(bytes); !reader.isAtEnd;) values.push(reader.read());
  return values;
}

function readNames(certificate: X509Certificate, isLeaf: boolean): GeneralName[] {
  const { subject, extensions } = parseCertificateFields(certificate.raw);
  const extension = extensions.find(({ oid }) => oid === SUBJECT_ALT_NAME_OID);
  const altNames = readValues(readValues(extension?.value).at(0)?.content);
  // Depending on its version, Node returns undefined or "" for an empty subject.
  const attributes = (certificate.subject as string | undefined)?.split(/\n| \+ /) ?? [];
  const findAttributes = (tag: number, pattern: RegExp): GeneralName[] =>
    attributes
      .flatMap((text) => pattern.exec(text)?.[1] ?? [])
      .map((text) => ({ tag, content: Buffer.from(text) }));
  const canBeHostName = isLeaf && !altNames.some(({ tag }) => tag === DNS_TAG);
  return [
    ...(attributes.some(Boolean) ? [{ tag: DIRECTORY_NAME_TAG, content: subject }] : []),
    ...altNames,
    ...findAttributes(EMAIL_TAG, /^emailAddress=(.*)/),
    ...(canBeHostName ? findAttributes(DNS_TAG, /^CN=([\w-]+(\.[\w-]+)+)$/) : []),
  ];
}

/** Returns undefined if the name has an unsupported type or syntax. */
function isInSubtree({ tag, content }: GeneralName, base: Uint8Array): boolean | undefined {
  const [name, baseName] = [content, base].map((bytes) => Buffer.from(bytes).toString("latin1"));
  const domain = baseName.slice(baseName.lastIndexOf("@") + 1).toLowerCase();
  const isMatchingHost = (host: string): boolean =>
    domain.startsWith(".") ? host.toLowerCase().endsWith(domain) : host.toLowerCase() === domain;
  switch (tag) {
    case DIRECTORY_NAME_TAG:
      // A normalized name is a JSON array, so it becomes a prefix without its closing bracket.
      return normalizeDistinguishedName(content).startsWith(normalizeDistinguishedName(base).slice(0, -1));
    case DNS_TAG:
      return domain === "" || isMatchingHost(name) || name.toLowerCase().endsWith(`.${domain}`);
    case IP_TAG:
      // The base is an address followed by a mask.
      return (
        base.length === 2 * content.length &&
        content.every((byte, i) => ((byte ^ base[i]) & base[content.length + i]) === 0)
      );
    case EMAIL_TAG: {
      const match = /^(.*)@(.*)$/s.exec(name);
      if (match === null) return undefined;
      return isMatchingHost(match[2]) && (baseName.indexOf("@") <= 0 || baseName.startsWith(`${match[1]}@`));
    }
    case URI_TAG: {
      const match = /^[^:]+:\/\/([\w.-]+)(:\d+)?([/?#]|$)/.exec(name);
      return match === null ? undefined : isMatchingHost(match[1]);
    }
    default:
      return undefined;
  }
}
