import type { X509Certificate } from "node:crypto";
import { limits } from "../../base/limits.ts";
import { isSignedBy } from "./certificate-checks.ts";

/** When one certificate expires, and from when it causes a warning, as Unix times in ms. */
export interface Expiry {
  readonly subject: string;
  readonly atMs: number;
  readonly warningAtMs: number;
}

/** The expiry of the certificates in one PEM file. */
export interface FileExpiry {
  /**
   * The Unix time in ms after which a node rejects the file. A chain expires with its leaf or that leaf's issuer, and a
   * CA file with its longest-lived certificate.
   */
  readonly atMs: number;
  /** The certificates that determine `atMs` or that verify the node's own, in the order of their expiry. */
  readonly inUse: readonly Expiry[];
}

/** Returns the expiry of a node's certificate file, and of its CA file unless `authorities` is empty. */
export function expiryOfFiles(
  chain: readonly X509Certificate[],
  authorities: readonly X509Certificate[],
): { cert: FileExpiry; ca: FileExpiry | undefined } {
  const leaf = chain[0]!;
  const path = certificationPath(leaf, chain, authorities);
  const expiryOfFile = (file: readonly X509Certificate[], required: X509Certificate[]): FileExpiry => ({
    atMs: Math.min(...required.map(expiryMs)),
    inUse: file
      .filter((certificate) => required.includes(certificate) || path.includes(certificate))
      .map(expiryOf)
      .sort((a, b) => a.atMs - b.atMs),
  });
  const authority = longestLived(authorities);
  return {
    cert: expiryOfFile(chain, [leaf, issuerOf(leaf, chain) ?? leaf]),
    ca: authority && expiryOfFile(authorities, [authority]),
  };
}

/**
 * Returns the certificates from `leaf` up to a trusted CA, or none if it has no such path. Like OpenSSL, it prefers
 * trusted issuers to those of the chain.
 */
function certificationPath(
  leaf: X509Certificate,
  chain: readonly X509Certificate[],
  authorities: readonly X509Certificate[],
): X509Certificate[] {
  const path = [leaf];
  for (;;) {
    const last = path.at(-1)!;
    if (authorities.includes(last) && last.issuer === last.subject) return path;
    const issuer = issuerOf(last, authorities) ?? issuerOf(last, chain);
    if (issuer === undefined || path.includes(issuer)) return authorities.includes(last) ? path : [];
    path.push(issuer);
  }
}

function issuerOf(
  certificate: X509Certificate,
  candidates: readonly X509Certificate[],
): X509Certificate | undefined {
  return longestLived(candidates.filter((issuer) => isSignedBy(certificate, issuer)));
}

function longestLived(certificates: readonly X509Certificate[]): X509Certificate | undefined {
  return certificates.toSorted((a, b) => expiryMs(b) - expiryMs(a))[0];
}

function expiryMs({ validTo }: X509Certificate): number {
  return Date.parse(validTo);
}

function expiryOf(certificate: X509Certificate): Expiry {
  const atMs = expiryMs(certificate);
  const lifetimeMs = atMs - Date.parse(certificate.validFrom);
  return {
    // A certificate that has only alternative names has no subject.
    subject: (certificate.subject ?? certificate.subjectAltName ?? "").replaceAll("\n", ", "),
    atMs,
    warningAtMs: atMs - Math.min(limits.certificateWarningMs, lifetimeMs / 3),
  };
}
