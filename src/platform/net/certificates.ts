import type { X509Certificate } from "node:crypto";
import { readFileSync, statSync } from "node:fs";
import { createSecureContext, type SecureContextOptions } from "node:tls";
import { KvorumError } from "../../base/errors.ts";
import { chainExpiryMs, isKeyOf, isSignedBy, lastExpiryMs, parseCertificates } from "./certificate-checks.ts";

/** The files of a node's certificate, in PEM. */
export interface CertificateFiles {
  readonly cert: string;
  readonly key: string;
  /** Certificates of the authorities that sign those of clients and members; "": those that Node.js knows. */
  readonly ca: string;
}

/** The certificate of this node and the authorities that it trusts. Follows its files, so that renewing them needs no restart. */
export class Certificates {
  /** For tls.createServer and tls.connect. */
  options: Required<Pick<SecureContextOptions, "cert" | "key">> & Pick<SecureContextOptions, "ca">;
  /** When each file expires, in ms since 1970: the node's own with its certificate or that one's issuer, the CA file with its last certificate. */
  expiryMs: Readonly<Record<string, number>> = {};
  /** Whether the CA file can verify this node's own certificate. */
  isTrustedByOwnCa = false;
  #chain: readonly X509Certificate[] = [];
  readonly #files: CertificateFiles;
  readonly #listeners: Set<() => void> = new Set();
  #version: string;

  /** Throws KvorumError if a file cannot be read, a certificate is not valid now, or the key does not belong to it. */
  constructor(files: CertificateFiles) {
    this.#files = files;
    this.#version = this.#versionNow();
    this.options = this.#read();
    // Only at startup: a renewed file is not read again, so it must not be rejected for a small clock difference.
    const { validFrom } = this.#chain[0]!;
    if (Date.parse(validFrom) > Date.now())
      throw new KvorumError(
        "ERR",
        `tls-cert-file: ${files.cert} is not valid before ${validFrom}; check this machine's clock`,
      );
  }

  /** Calls `changed` whenever other certificates are in force. Returns a function that ends this. */
  onChange(changed: () => void): () => void {
    this.#listeners.add(changed);
    return () => this.#listeners.delete(changed);
  }

  /**
   * Reads the files again if they have changed. Returns whether it did. Throws KvorumError if they are wrong: then the old ones stay
   * in force until the files change once more.
   */
  refresh(): boolean {
    const version = this.#versionNow();
    if (version === this.#version) return false;
    this.#version = version;
    this.options = this.#read();
    for (const changed of this.#listeners) changed();
    return true;
  }

  #versionNow(): string {
    const { cert, key, ca } = this.#files;
    return [cert, key, ...(ca === "" ? [] : [ca])]
      .map((path) => {
        try {
          const { mtimeMs, size, ino } = statSync(path);
          return `${mtimeMs} ${size} ${ino}`;
        } catch {
          // Reading the file reports the error.
          return "";
        }
      })
      .join(", ");
  }

  #read(): Certificates["options"] {
    const { cert, key, ca } = this.#files;
    const options = {
      cert: readPem(cert, "tls-cert-file"),
      key: readPem(key, "tls-key-file"),
      ...(ca !== "" && { ca: readPem(ca, "tls-ca-cert-file") }),
    };
    const chain = parseCertificates(options.cert, `tls-cert-file: ${cert}`);
    const authorities = options.ca ? parseCertificates(options.ca, `tls-ca-cert-file: ${ca}`) : [];
    try {
      createSecureContext(options);
      if (!isKeyOf(chain[0]!, options.key)) throw new Error("the key belongs to another certificate");
    } catch (error) {
      const why = error instanceof Error ? error.message : String(error);
      throw new KvorumError("ERR", `the certificate ${cert} cannot be used with the key ${key}: ${why}`);
    }
    const expiryMs = {
      "tls-cert-file": chainExpiryMs(chain),
      ...(authorities.length > 0 && { "tls-ca-cert-file": lastExpiryMs(authorities) }),
    };
    for (const [setting, atMs] of Object.entries(expiryMs)) {
      if (atMs >= Date.now()) continue;
      const path = setting === "tls-cert-file" ? cert : ca;
      throw new KvorumError(
        "ERR",
        `${setting}: ${path} expired on ${new Date(atMs).toISOString()}; renew it`,
      );
    }
    this.expiryMs = expiryMs;
    this.#chain = chain;
    this.isTrustedByOwnCa = chain.some((own) => authorities.some((issuer) => isSignedBy(own, issuer)));
    return options;
  }
}

function readPem(path: string, setting: string): Buffer {
  let bytes: Buffer;
  try {
    bytes = readFileSync(path);
  } catch (error) {
    throw new KvorumError("ERR", `${setting}: ${(error as Error).message}`);
  }
  if (bytes.includes("-----BEGIN ")) return bytes;
  throw new KvorumError("ERR", `${setting}: ${path} is not in PEM, which begins with -----BEGIN`);
}
