import { copyBytes } from "../../base/words.ts";
import { firstBulk } from "../../engine/state/waiters/waiter.ts";
import { Arguments } from "../../protocol/arguments.ts";
import { writeText } from "../../protocol/text-bytes.ts";
import { readWholeCommand } from "../../protocol/whole-command.ts";
import type { NodeId } from "../../raft/types.ts";
import { encodeCall } from "../caller.ts";

/** Maximum length of the RESP line with the number of arguments. */
const countBytesMax = 16;

/** Wraps blocking commands in `KVORUM WAIT member 0 [SEEN revision term]`, the form in which they are logged. */
export class WaitPrefix {
  /** The term of the last prefix with SEEN. */
  term = 0;
  #revision = -1;
  readonly #member: NodeId;
  readonly #plain: Arguments;
  #seen: Arguments;
  /** The reused result, and its buffer, which fits typical commands. */
  readonly #entry = new Arguments();
  readonly #entryBytes = Buffer.alloc(1_024);

  constructor(member: NodeId) {
    this.#member = member;
    this.#plain = encodeCall(["KVORUM", "WAIT", member, 0]);
    this.#seen = this.#plain;
  }

  /** Wraps a command whose client may have disconnected. The result is valid until the next call. */
  plain(args: Arguments): Arguments {
    return this.#join(this.#plain, args);
  }

  /** Wraps a command whose client was connected after `revision`. `term` is 0 unless this member leads. */
  seen(args: Arguments, revision: number, term: number): Arguments {
    if (revision !== this.#revision || term !== this.term) {
      this.#seen = encodeCall(["KVORUM", "WAIT", this.#member, 0, "SEEN", revision, term]);
      this.#revision = revision;
      this.term = term;
    }
    return this.#join(this.#seen, args);
  }

  #join(head: Arguments, args: Arguments): Arguments {
    const headFrom = firstBulk(head);
    const from = firstBulk(args);
    const size = countBytesMax + head.to - headFrom + args.to - from;
    const bytes = size > this.#entryBytes.length ? Buffer.allocUnsafe(size) : this.#entryBytes;
    const at = writeText(bytes, 0, `*${head.count + args.count}\r\n`);
    copyBytes(head.bytes, headFrom, head.to, bytes, at);
    copyBytes(args.bytes, from, args.to, bytes, at + head.to - headFrom);
    readWholeCommand(bytes, 0, this.#entry);
    return this.#entry;
  }
}
