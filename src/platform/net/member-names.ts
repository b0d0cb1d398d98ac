import { X509Certificate } from "node:crypto";
import { checkServerIdentity, type PeerCertificate } from "node:tls";
import { KvorumError } from "../../base/errors.ts";
import { Glob } from "../../base/glob.ts";
import type { MemberCertificates } from "./certificates.ts";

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
  readonly #certificates: MemberCertificates;
  readonly #patterns: readonly Glob[];
  readonly #acceptsServers: boolean;

  /** If `patterns` is empty, members must have the same common name as this node's certificate. */
  constructor(certificates: MemberCertificates, patterns: readonly string[]) {
    this.#certificates = certificates;
    this.#acceptsServers = patterns.includes(anyServer);
    this.#patterns = patterns
      .filter((pattern) => pattern !== anyServer)
      .map((pattern) => new Glob(Buffer.from(pattern)));
  }

  /** Throws KvorumError if no certificate could be a member's. */
  check(): void {
    if (this.#patterns.length === 0 && !this.#acceptsServers && this.#ownNames.length === 0)
      throw new KvorumError(
        "ERR",
        "tls-cluster: the certificate has no name (CN) by which members can recognize each other; set tls-member-names",
      );
  }

  /** Returns an error if the certificate does not belong to a member, otherwise undefined. `host` is the target of an outgoing connection. */
  refusalOf(certificate: PeerCertificate, host?: string): Error | undefined {
    if (this.#hasMemberName(certificate)) return undefined;
    const name = JSON.stringify(nameOf(certificate));
    if (this.#acceptsServers && isServer(certificate)) {
      if (host === undefined || checkServerIdentity(host, certificate) === undefined) return undefined;
      return new NotAMemberError(
        `the certificate named ${name} is not valid for ${host}; add that host to it, or list the names of all members in tls-member-names`,
      );
    }
    return new NotAMemberError(
      `the certificate named ${name} is not a member's; if it is, list the names of all members in tls-member-names`,
    );
  }

  #hasMemberName(certificate: PeerCertificate): boolean {
    const name = nameOf(certificate);
    const acceptsOwnName = this.#patterns.length === 0 || this.#acceptsServers;
    if (acceptsOwnName && this.#ownNames.includes(name)) return true;
    return [name, ...hostsOf(certificate)]
      .map((text) => Buffer.from(text))
      .some((bytes) => this.#patterns.some((pattern) => pattern.matches(bytes, 0, bytes.length)));
  }

  get #ownNames(): string[] {
    const { options, fallback } = this.#certificates;
    return (fallback ? [options, fallback] : [options])
      .map(({ cert }) => nameOf(new X509Certificate(cert as Buffer).toLegacyObject()))
      .filter((name) => name !== "");
  }
}

function isServer(certificate: PeerCertificate): boolean {
  return hostsOf(certificate).length > 0 && (certificate.ext_key_usage?.includes(serverAuth) ?? true);
}

function hostsOf({ subjectaltname = "" }: PeerCertificate): string[] {
  // Splitting at ", " is safe, because Node.js escapes commas inside a name.
  return subjectaltname.split(", ").flatMap((entry) => /^(?:DNS|IP Address):(.+)$/.exec(entry)?.[1] ?? []);
}

function nameOf({ subject }: PeerCertificate): string {
  return typeof subject?.CN === "string" ? subject.CN : "";
}
