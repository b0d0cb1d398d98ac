import { hmac, isSameDigest } from "../platform/hmac.ts";
import { type Hello, parseHello, protocolVersion, releaseRefusalOf } from "./hello.ts";
import type { ClusterSecrets } from "./secrets.ts";

/**
 * Line-based handshake in which both sides identify themselves and prove that they know the cluster secret:
 *
 *     dialer     KVORUM {hello}
 *     acceptor   KVORUM {hello}
 *     acceptor   PROOF digest          HMAC of both hellos and the sender's role, keyed with the secret.
 *                                      With several secrets, one digest for each
 *     dialer     PROOF digest          keyed with the first of its secrets that the acceptor has proven
 *     acceptor   WELCOME               followed by frames, or by JSON lines if the purpose is "ask"
 *
 * To reject the peer, a side sends REFUSED with a reason and closes the connection. A node without the secret
 * learns nothing about the cluster's data. A proof covers both nonces and the sender's role, so it cannot be
 * replayed on another connection or reflected back.
 */
export class Handshake {
  /** The peer's Hello message. It is only authenticated once `isDone` is true. */
  theirs: Hello | undefined;
  /** The secret that the peer has proven; undefined until then. */
  secret: string | undefined;
  isDone = false;
  /** The reason why the handshake failed; undefined if it has not. */
  refusal: string | undefined;
  /** Whether the handshake failed because the peer rejected this node. */
  isRefusedByThem = false;
  readonly #isDialer: boolean;
  readonly #secrets: ClusterSecrets;
  readonly #own: string;
  readonly #authorize: HandshakeParts["authorize"];
  readonly #sendLine: (line: string) => void;
  #theirs = "";

  constructor(role: "dialer" | "acceptor", parts: HandshakeParts) {
    this.#isDialer = role === "dialer";
    this.#secrets = parts.secrets;
    this.#own = `KVORUM ${JSON.stringify(parts.own)}`;
    this.#authorize = parts.authorize;
    this.#sendLine = parts.sendLine;
    if (this.#isDialer) this.#sendLine(this.#own);
  }

  /**
   * Processes one line from the peer, without its newline. Must not be called after the handshake has
   * completed or failed.
   */
  async take(line: string): Promise<void> {
    const space = line.indexOf(" ");
    const [word, rest] = space < 0 ? [line, ""] : [line.slice(0, space), line.slice(space + 1)];
    const isProven = this.secret !== undefined;
    if (word === "REFUSED") this.#refusedByThem(rest);
    else if (word === "KVORUM" && this.theirs === undefined) this.#hello(line, rest);
    else if (word === "PROOF" && this.theirs !== undefined && !isProven) await this.#proof(rest);
    else if (word === "WELCOME" && this.#isDialer && isProven) this.isDone = true;
    else
      this.#refuse(
        "it does not speak the protocol of members; check the port, and that tls-cluster is the same on both nodes",
        undefined,
      );
  }

  #hello(line: string, json: string): void {
    const hello = parseHello(json);
    if (hello === undefined) {
      this.#refuse("its greeting is not valid", "your greeting is not valid");
    } else if (!("nonce" in hello)) {
      const versions = `${hello.protocol}, and this node ${protocolVersion}`;
      this.#refuse(`it speaks version ${versions}`, `this node speaks version ${protocolVersion}`);
    } else {
      this.theirs = hello;
      this.#theirs = line;
      const refusal = releaseRefusalOf(hello);
      if (refusal !== undefined) this.#refuse(refusal, refusal);
      else if (!this.#isDialer) this.#greet();
    }
  }

  #greet(): void {
    const digests = this.#secrets.offered.map((secret) => this.#digest("acceptor", secret));
    this.#sendLine(this.#own);
    this.#sendLine(`PROOF ${digests.join(" ")}`);
  }

  async #proof(text: string): Promise<void> {
    const part = this.#isDialer ? "acceptor" : "dialer";
    const digests = this.#isDialer ? text.split(" ", 3) : [text];
    const candidates = this.#isDialer ? this.#secrets.all : this.#secrets.offered;
    const secret = candidates.find((candidate) =>
      digests.some((digest) => isSameDigest(digest, this.#digest(part, candidate))),
    );
    if (secret === undefined) {
      this.#refuse("it has another cluster secret", "another cluster secret");
      return;
    }
    this.secret = secret;
    const reason = await this.#authorize(this.theirs!, secret);
    if (this.refusal !== undefined) return;
    if (reason !== undefined) this.#refuse(reason, reason);
    else if (this.#isDialer) this.#sendLine(`PROOF ${this.#digest("dialer", secret)}`);
    else {
      this.#sendLine("WELCOME");
      this.isDone = true;
    }
  }

  #digest(part: "dialer" | "acceptor", secret: string): string {
    const [first, second] = this.#isDialer ? [this.#own, this.#theirs] : [this.#theirs, this.#own];
    return hmac(secret, `${part}\n${first}\n${second}`);
  }

  #refuse(reason: string, reasonForPeer: string | undefined): void {
    this.refusal = reason;
    if (reasonForPeer !== undefined) this.#sendLine(`REFUSED ${reasonForPeer}`);
  }

  #refusedByThem(reason: string): void {
    this.refusal = printable(reason);
    this.isRefusedByThem = true;
  }
}

export interface HandshakeParts {
  readonly own: Hello;
  readonly secrets: ClusterSecrets;
  /**
   * Returns the reason to reject an authenticated peer, or undefined to accept it. May be asynchronous,
   * because it can access the disk.
   */
  authorize(theirs: Hello, secret: string): AuthorizationResult;
  sendLine(line: string): void;
}

export type AuthorizationResult = string | undefined | Promise<string | undefined>;

/** Sanitizes text from a peer for logging: one printable line of limited length. */
function printable(text: string): string {
  return text.replace(/[^\x20-\x7e]/g, "?").slice(0, 300);
}
