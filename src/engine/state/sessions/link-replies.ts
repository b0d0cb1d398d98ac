import { limits } from "../../../base/limits.ts";
import { writeKept } from "../../../protocol/kept-reply.ts";
import { ReplyWriter } from "../../../protocol/reply-writer.ts";
import type { State } from "../state.ts";
import type { Session } from "./session.ts";

/** A reply of up to this size is always stored, since it takes no more memory than its number. */
const shortBytesMax = 64;

/**
 * Copies the reply to a command of a link session while it is written. The member that has the link writes it to the
 * connection, like any other. It is in RESP2 if the sequence number is even, and otherwise in RESP3.
 */
export class LinkReply {
  /** The writer that the command must use. */
  readonly out: ReplyWriter;
  readonly #client: ReplyWriter;
  readonly #session: Session;
  readonly #sequence: number;
  /** Undefined if the reply is too long to store. */
  #text: string | undefined = "";

  constructor(session: Session, sequence: number, client: ReplyWriter) {
    const protocol = 2 + (sequence % 2);
    this.#session = session;
    this.#sequence = sequence;
    this.#client = client;
    this.out = client;
    if (!client.muted && client.protocol === protocol) return;
    this.out = spare ?? new ReplyWriter();
    spare = undefined;
    this.out.protocol = protocol;
    this.out.limitBytes = client.muted ? limits.sessionReplyBytesMax : limits.outputBytesMax;
  }

  /** Runs a command or one of its time slices. */
  capture<Result>(write: (out: ReplyWriter) => Result): Result {
    const { out } = this;
    if (this.#text === undefined) return write(out);
    const { length, lentBytes, willBeCut } = out;
    // All members must store the same reply, however the writer of the link holds it.
    out.willBeCut = true;
    out.isStored = true;
    const result = write(out);
    out.isStored = false;
    out.willBeCut = willBeCut;
    const bytes = this.#text.length + out.length - length + out.lentBytes - lentBytes;
    const fits = !out.overflowed && bytes <= limits.sessionReplyBytesMax;
    this.#text = fits ? this.#text + out.textFrom(length) : undefined;
    out.explainErrors(this.#client.observer);
    return result;
  }

  /** Stores the reply if there is space for it, and otherwise only its number. */
  store({ sessions, limits: { outputBytesMax } }: State): void {
    const freeBytes = Math.min(
      // The rest is for the numbers and short replies of a full pipeline.
      limits.sessionBytesMax - 2 * shortBytesMax * limits.forwardedCommandsMax - this.#session.replyBytes,
      Math.min(limits.sessionsBytesMax, outputBytesMax / 4) - sessions.linkReplyBytes,
    );
    const fits = (this.#text?.length ?? 0) <= Math.max(shortBytesMax, freeBytes);
    sessions.keep(this.#session, this.#sequence, fits ? this.#text : undefined);
    this.release();
  }

  /** Ends the use of `out`. */
  release(): void {
    const { out } = this;
    if (out === this.#client || out.overflowed) return;
    // The elements of a client that has disconnected are put back from a RESP2 reply.
    if (!this.#client.muted && out.protocol === 3) writeKept(this.#client, out.buffer, out.length);
    else if (!this.#client.muted) this.#client.raw(out.cut(0));
    out.truncate(0);
    if (out.buffer.length <= limits.outputFlushBytes) spare = out;
  }
}

/** An unused writer for the members that do not have the link. */
let spare: ReplyWriter | undefined;
