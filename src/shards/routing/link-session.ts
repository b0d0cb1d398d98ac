import { limits } from "../../base/limits.ts";
import { encode, linkCommand } from "./link-protocol.ts";

/** A shard that cannot open a session is asked again after this time. */
const reopenMs = 1_000;

/** The sender's state of the session in which the commands of a link are numbered. */
export class LinkSession {
  /** 0 if there is no session. */
  id = 0;
  /** The time after which a write needs a new session, in monotonic ms. */
  validUntilMs: number = Number.NEGATIVE_INFINITY;
  #count: number;

  /** `count` must be random, because a shard that loses the end of its log issues the same IDs again. */
  constructor(count: number) {
    this.#count = count;
  }

  openRequest(writeTimeoutMs: number): Buffer {
    return encode(linkCommand, "session", 3 * limits.linkRenewalMs + writeTimeoutMs);
  }

  opened(id: number, nowMs: number): void {
    this.id = id;
    this.validUntilMs = nowMs + (id > 0 ? limits.linkRenewalMs : reopenMs);
  }

  /** Called for a command that is logged, which resets the session's TTL. */
  renewed(nowMs: number): void {
    this.validUntilMs = nowMs + limits.linkRenewalMs;
  }

  /** Returns the next sequence number. Its parity tells all members the protocol of the reply. */
  take(protocol: number): number {
    return 2 * ++this.#count + (protocol % 2);
  }

  /** Encodes LINK NEXT or LINK READ. It precedes every write, so it avoids the allocations of `encode`. */
  nextRequest(sequence: number, low: number, isRead: boolean): Buffer {
    const head = isRead ? readHead : nextHead;
    return Buffer.from(`${head}${bulk(this.id)}${bulk(sequence)}${bulk(low)}`, "latin1");
  }

  forgetRequest(): Buffer {
    return encode(linkCommand, "forget", 2 * (this.#count + 1));
  }
}

function bulk(word: string | number): string {
  const text = String(word);
  return `$${text.length}\r\n${text}\r\n`;
}

const nextHead: string = `*5\r\n${bulk(linkCommand)}${bulk("next")}`;
const readHead: string = `*5\r\n${bulk(linkCommand)}${bulk("read")}`;
