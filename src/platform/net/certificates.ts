import { X509Certificate } from "node:crypto";
import { readFileSync, statSync } from "node:fs";
import { createSecureContext, type SecureContextOptions } from "node:tls";
import { KvorumError } from "../../base/errors.ts";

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
  /** When each file expires, in ms since 1970: the node's own with the first certificate of its chain, the authorities' with the last. */
  expiryMs: Readonly<Record<string, number>> = {};
  readonly #files: CertificateFiles;
  readonly #listeners: Set<() => void> = new Set();
  #version: string;

  /** Throws KvorumError if a file cannot be read, or if the key does not belong to the certificate. */
  constructor(files: CertificateFiles) {
    this.#files = files;
    this.#version = this.#versionNow();
    this.options = this.#read();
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
        const { mtimeMs, size, ino } = statSync(path, { throwIfNoEntry: false }) ?? {
          mtimeMs: 0,
          size: 0,
          ino: 0,
        };
        return `${mtimeMs} ${size} ${ino}`;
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
    try {
      createSecureContext(options);
    } catch (error) {
      const why = error instanceof Error ? error.message : String(error);
      throw new KvorumError("ERR", `the certificate ${cert} cannot be used with the key ${key}: ${why}`);
    }
    const [own, authorities] = [expiriesIn(options.cert), expiriesIn(options.ca)];
    this.expiryMs = {
      ...(own.length > 0 && { "tls-cert-file": Math.min(...own) }),
      ...(authorities.length > 0 && { "tls-ca-cert-file": Math.max(...authorities) }),
    };
    return options;
  }
}

/** When each certificate in a text of PEM expires. TLS passes over a damaged authority, and so does this. */
function expiriesIn(pem: Buffer | undefined): number[] {
  const blocks = String(pem).match(/-----BEGIN CERTIFICATE-----[^-]+-----END CERTIFICATE-----/g) ?? [];
  return blocks.flatMap((block) => {
    try {
      return [Date.parse(new X509Certificate(block).validTo)];
    } catch {
      return [];
    }
  });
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
