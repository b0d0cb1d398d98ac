import { X509Certificate } from "node:crypto";
import type { PeerCertificate } from "node:tls";
import { KvorumError } from "../../base/errors.ts";
import { Glob } from "../../base/glob.ts";
import type { Certificates } from "./certificates.ts";

/** Error for a correctly signed certificate whose name is not that of a cluster member. */
export class NotAMemberError extends Error {}

/**
 * The pattern for every certificate that names a host and is valid for a TLS server, as those of etcd's members
 * must be. It also matches the common name of this node's certificate.
 */
const anyServer = "@servers";
/** The extended key usage of a TLS server. */
const serverAuth = "1.3.6.1.5.5.7.3.1";

/** Distinguishes member certificates from client certificates, which may be signed by the same CA. */
export class MemberNames {
  readonly #certificates: Pick<Certificates, "options">;
  readonly #patterns: readonly Glob[];
  readonly #acceptsServers: boolean;

  /** If `patterns` is empty, members must have the same common name as this node's certificate. */
  constructor(certificates: Pick<Certificates, "options">, patterns: readonly string[]) {
    this.#certificates = certificates;
    this.#acceptsServers = patterns.includes(anyServer);
    this.#patterns = patterns.map((pattern) => new Glob(Buffer.from(pattern)));
  }

  /** Throws KvorumError if no certificate could be a member's. */
  check(): void {
    if (this.#patterns.length === 0 && this.#ownName === "")
      throw new KvorumError(
        "ERR",
        "tls-cluster: the certificate has no name (CN) by which members can recognize each other; set tls-member-names",
      );
  }

  /** Returns an error if the certificate does not belong to a member, otherwise undefined. */
  refusalOf(certificate: PeerCertificate): Error | undefined {
    if (this.#isMember(certificate)) return undefined;
    const name = JSON.stringify(nameOf(certificate));
    return new NotAMemberError(
      `the certificate named ${name} is not a member's; if it is, list the names of all members in tls-member-names`,
    );
  }

  #isMember(certificate: PeerCertificate): boolean {
    const name = nameOf(certificate);
    const acceptsOwnName = this.#patterns.length === 0 || this.#acceptsServers;
    if (acceptsOwnName && name !== "" && name === this.#ownName) return true;
    // Splitting at ", " is safe, because Node.js escapes commas inside a name.
    const hosts = (certificate.subjectaltname ?? "")
      .split(", ")
      .flatMap((entry) => /^(?:DNS|IP Address):(.+)$/.exec(entry)?.[1] ?? []);
    const isServer = hosts.length > 0 && (certificate.ext_key_usage?.includes(serverAuth) ?? true);
    if (this.#acceptsServers && isServer) return true;
    return [name, ...hosts]
      .map((text) => Buffer.from(text))
      .some((bytes) => this.#patterns.some((pattern) => pattern.matches(bytes, 0, bytes.length)));
  }

  get #ownName(): string {
    return nameOf(new X509Certificate(this.#certificates.options.cert as Buffer).toLegacyObject());
  }
}

function nameOf({ subject }: PeerCertificate): string {
  return typeof subject?.CN === "string" ? subject.CN : "";
}
