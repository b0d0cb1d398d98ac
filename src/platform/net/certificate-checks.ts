import { createPrivateKey, X509Certificate } from "node:crypto";
import { KvorumError } from "../../base/errors.ts";

const pemBlock = /-----BEGIN ((?:TRUSTED |X509 )?CERTIFICATE)-----[^-]+-----END \1-----/g;

/**
 * Parses the certificates in a PEM file. `where` identifies the setting and file in error messages. Throws
 * KvorumError if there is no valid certificate, or if a corrupt one precedes a valid one, since OpenSSL stops
 * reading at the corrupt one.
 */
export function parseCertificates(pem: Buffer, where: string): X509Certificate[] {
  const parsed = (String(pem).match(pemBlock) ?? []).map((block) => {
    try {
      return new X509Certificate(block);
    } catch {
      return undefined;
    }
  });
  const valid = parsed.filter((certificate) => certificate !== undefined);
  if (valid.length === 0) throw new KvorumError("ERR", `${where} contains no valid certificate`);
  const damaged = parsed.slice(0, valid.length).indexOf(undefined);
  if (damaged < 0) return valid;
  throw new KvorumError(
    "ERR",
    `${where}: certificate number ${damaged + 1} is damaged; replace or remove it`,
  );
}

/**
 * Whether the private key matches the certificate. OpenSSL itself accepts a key of a different type, and then
 * fails every handshake.
 */
export function isKeyOf(certificate: X509Certificate, key: Buffer): boolean {
  return certificate.checkPrivateKey(createPrivateKey(key));
}

export function isSignedBy(certificate: X509Certificate, issuer: X509Certificate): boolean {
  return certificate.issuer === issuer.subject && certificate.verify(issuer.publicKey);
}

/** Explains an OpenSSL verification code such as CERT_HAS_EXPIRED; undefined for any other error code. */
export function verificationFailure(code: string): string | undefined {
  if (code === "CERT_HAS_EXPIRED") return `it has expired (${code})`;
  if (code === "CERT_NOT_YET_VALID") return `it is not valid yet; check the clocks (${code})`;
  if (code === "INVALID_PURPOSE")
    return `its extended key usage must include serverAuth and clientAuth (${code})`;
  if (/SELF_SIGNED|ISSUER|SIGNATURE/.test(code) && !code.startsWith("ERR_"))
    return `it is not signed by a CA in tls-ca-cert-file (${code})`;
  return /^(?:CERT_|INVALID_CA|PATH_LENGTH|UNSPECIFIED)/.test(code) ? `it is invalid (${code})` : undefined;
}
