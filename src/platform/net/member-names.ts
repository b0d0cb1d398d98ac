import { X509Certificate } from "node:crypto";
import type { PeerCertificate } from "node:tls";
import { KvorumError } from "../../base/errors.ts";
import { Glob } from "../../base/glob.ts";
import type { Certificates } from "./certificates.ts";

/** Error for a correctly signed certificate whose name is not that of a cluster member. */
export class NotAMemberError extends Error {}

/** Distinguishes member certificates from client certificates, which may be signed by the same CA. */
export class MemberNames {
  readonly #certificates: Pick<Certificates, "options">;
  readonly #patterns: readonly Glob[];

  /** If `patterns` is empty, members must have the same common name as this node's certificate. */
  constructor(certificates: Pick<Certificates, "options">, patterns: readonly string[]) {
    this.#certificates = certificates;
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
    if (this.#patterns.length === 0) return name !== "" && name === this.#ownName;
    // Splitting at ", " is safe, because Node.js escapes commas inside a name.
    const hosts = (certificate.subjectaltname ?? "")
      .split(", ")
      .flatMap((entry) => /^DNS:(.+)$/.exec(entry)?.[1] ?? []);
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
