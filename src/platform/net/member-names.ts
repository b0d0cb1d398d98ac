import { X509Certificate } from "node:crypto";
import type { PeerCertificate } from "node:tls";
import { KvorumError } from "../../base/errors.ts";
import { Glob } from "../../base/glob.ts";
import type { Certificates } from "./certificates.ts";

/** A correctly signed certificate does not have the name of a member. */
export class NotAMemberError extends Error {}

/** Tells the certificates of members from those of clients, which the same authority may have signed. */
export class MemberNames {
  readonly #certificates: Certificates;
  readonly #patterns: readonly Glob[];

  /** Without `patterns`, members have the name of this node's certificate. Throws KvorumError if that has none. */
  constructor(certificates: Certificates, patterns: readonly string[]) {
    this.#certificates = certificates;
    this.#patterns = patterns.map((pattern) => new Glob(Buffer.from(pattern)));
    if (patterns.length === 0 && this.#ownName === "")
      throw new KvorumError(
        "ERR",
        "tls-cluster: the certificate has no name (CN) by which members could know each other; set tls-member-names",
      );
  }

  /** Why a certificate is not that of a member; undefined: it is. */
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
    // Node.js escapes a comma within a name.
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
