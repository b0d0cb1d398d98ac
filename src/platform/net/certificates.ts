import { createPrivateKey, type X509Certificate } from "node:crypto";
import { readFileSync, statSync } from "node:fs";
import { createSecureContext, type SecureContextOptions } from "node:tls";
import { KvorumError } from "../../base/errors.ts";
import { realWallMs } from "../real-time.ts";
import { isKeyOf, isSignedBy, parseCertificates } from "./certificate-checks.ts";
import { expiryOfFiles, type FileExpiry } from "./certificate-expiry.ts";

/** Paths of a node's PEM files: certificate, private key and CA bundle. */
export interface CertificateFiles {
  readonly cert: string;
  readonly key: string;
  /** Decrypts the key if it is encrypted. */
  readonly passphrase?: string;
  /** Path of the CA bundle for verifying clients and members; "" to use the default CAs of Node.js. */
  readonly ca: string;
}

/** The certificates that a node presents to other members. */
export interface MemberCertificates {
  readonly options: Certificates["options"];
  /**
   * The certificate of the client ports, if it is a separate one from the same CA. Members without a peer
   * certificate may accept only this one.
   */
  readonly fallback?: Certificates["options"] | undefined;
}

/**
 * This node's certificate and trusted CAs. The files are reloaded when they change, so renewal needs no
 * restart.
 */
export class Certificates {
  /** The loaded PEM data, as options for tls.createServer and tls.connect. */
  options: Required<Pick<SecureContextOptions, "cert" | "key">> & Pick<SecureContextOptions, "ca">;
  /** Maps a setting name, such as tls-cert-file, to the expiry of its file. */
  expiry: Readonly<Record<string, FileExpiry>> = {};
  /** Whether the CA file can verify this node's own certificate. */
  isTrustedByOwnCa = false;
  /** The prefix of the settings that name the files. */
  readonly prefix: "tls" | "tls-peer";
  #chain: readonly X509Certificate[] = [];
  #files: CertificateFiles;
  readonly #listeners: Set<() => void> = new Set();
  #version: string;
  #fallback: Certificates | undefined;

  /**
   * Throws KvorumError if a file cannot be read, a certificate is expired or not yet valid, or the key does
   * not match.
   */
  constructor(files: CertificateFiles, prefix: Certificates["prefix"] = "tls") {
    this.prefix = prefix;
    this.#files = files;
    this.#version = this.#versionNow();
    this.options = this.#read();
    // Reject a certificate that is not yet valid only here, at startup. If `refresh` did so too, a renewed
    // file rejected because of slight clock skew would not be loaded until it changed again.
    const { validFrom } = this.#chain[0]!;
    if (Date.parse(validFrom) > realWallMs())
      throw new KvorumError(
        "ERR",
        `${this.prefix}-cert-file: ${files.cert} is not valid before ${validFrom}; check this machine's clock`,
      );
  }

  /** See `MemberCertificates.fallback`. */
  get fallback(): Certificates["options"] | undefined {
    return this.#fallback?.options;
  }

  /** Makes `other` the fallback, and reports its changes to this object's listeners. */
  setFallback(other: Certificates): void {
    this.#fallback = other;
    other.onChange(() => {
      for (const changed of this.#listeners) changed();
    });
  }

  /** Calls `changed` whenever new certificates are loaded. Returns a function that removes the listener. */
  onChange(changed: () => void): () => void {
    this.#listeners.add(changed);
    return () => this.#listeners.delete(changed);
  }

  /**
   * Reloads the files if they have changed, and returns whether it did. Throws KvorumError if they are
   * invalid; the old certificates then remain in use until the files change again.
   */
  refresh(): boolean {
    const version = this.#versionNow();
    if (version === this.#version) return false;
    this.#version = version;
    this.options = this.#read();
    for (const changed of this.#listeners) changed();
    return true;
  }

  /**
   * Loads `files`, even if they are unchanged. Throws KvorumError if they are invalid; the old certificates
   * then remain in use.
   */
  load(files: CertificateFiles): void {
    this.#files = files;
    this.#version = "";
    this.refresh();
  }

  #versionNow(): string {
    const { cert, key, ca } = this.#files;
    return [cert, key, ...(ca === "" ? [] : [ca])]
      .map((path) => {
        try {
          const { mtimeMs, size, ino } = statSync(path);
          return `${mtimeMs} ${size} ${ino}`;
        } catch {
          // Ignore the error here; `#read` reports it.
          return "";
        }
      })
      .join(", ");
  }

  #read(): Certificates["options"] {
    const { cert, key, ca, passphrase = "" } = this.#files;
    const options = {
      cert: readPem(cert, `${this.prefix}-cert-file`),
      key: readKey(key, `${this.prefix}-key-file`, passphrase),
      ...(ca !== "" && { ca: readPem(ca, `${this.prefix}-ca-cert-file`) }),
    };
    const chain = parseCertificates(options.cert, `${this.prefix}-cert-file: ${cert}`);
    const authorities = options.ca ? parseCertificates(options.ca, `${this.prefix}-ca-cert-file: ${ca}`) : [];
    try {
      createSecureContext(options);
      if (!isKeyOf(chain[0]!, options.key)) throw new Error("the key belongs to another certificate");
    } catch (error) {
      const why = error instanceof Error ? error.message : String(error);
      throw new KvorumError("ERR", `the certificate ${cert} cannot be used with the key ${key}: ${why}`);
    }
    const files = expiryOfFiles(chain, authorities);
    const expiry = {
      [`${this.prefix}-cert-file`]: files.cert,
      ...(files.ca && { [`${this.prefix}-ca-cert-file`]: files.ca }),
    };
    for (const [setting, { atMs }] of Object.entries(expiry)) {
      if (atMs >= realWallMs()) continue;
      const path = setting === `${this.prefix}-cert-file` ? cert : ca;
      throw new KvorumError(
        "ERR",
        `${setting}: ${path} expired on ${new Date(atMs).toISOString()}; renew it`,
      );
    }
    this.expiry = expiry;
    this.#chain = chain;
    this.isTrustedByOwnCa = chain.some((own) => authorities.some((issuer) => isSignedBy(own, issuer)));
    return options;
  }
}

/** Returns a private key in unencrypted PEM. */
function readKey(path: string, setting: string, passphrase: string): Buffer {
  const key = readPem(path, setting);
  if (!/^(?:-----BEGIN |Proc-Type: 4,)ENCRYPTED/m.test(key.toString("latin1"))) return key;
  try {
    return Buffer.from(createPrivateKey({ key, passphrase }).export({ type: "pkcs8", format: "pem" }));
  } catch {
    throw new KvorumError(
      "ERR",
      `${setting}: ${path} cannot be decrypted; set tls-key-file-pass to its passphrase`,
    );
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
