import type { Arguments } from "../../protocol/arguments.ts";
import type { NodeId } from "../../raft/types.ts";
import { encodeCall } from "../caller.ts";
import { Prefixer } from "../write/prefixer.ts";

/** Wraps blocking commands in `KVORUM WAIT member 0 [SEEN revision term]`, the form in which they are logged. */
export class WaitPrefix {
  /** The term of the last prefix with SEEN. */
  term = 0;
  #revision = -1;
  readonly #member: NodeId;
  readonly #plain: Arguments;
  #seen: Arguments;
  readonly #prefixer = new Prefixer();

  constructor(member: NodeId) {
    this.#member = member;
    this.#plain = encodeCall(["KVORUM", "WAIT", member, 0]);
    this.#seen = this.#plain;
  }

  /** Wraps a command whose client may have disconnected. The result is valid until the next call. */
  plain(args: Arguments): Arguments {
    return this.#prefixer.join(this.#plain, args);
  }

  /** Wraps a command whose client was connected after `revision`. `term` is 0 unless this member leads. */
  seen(args: Arguments, revision: number, term: number): Arguments {
    if (revision !== this.#revision || term !== this.term) {
      this.#seen = encodeCall(["KVORUM", "WAIT", this.#member, 0, "SEEN", revision, term]);
      this.#revision = revision;
      this.term = term;
    }
    return this.#prefixer.join(this.#seen, args);
  }
}
