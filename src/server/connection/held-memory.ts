import type { Stream } from "../../platform/net/net.ts";
import type { ReplyWriter } from "../../protocol/reply-writer.ts";
import type { Input } from "./input.ts";
import type { ReplyQueue } from "./reply-queue.ts";

/** The parts of a connection that hold memory, besides its input and its reply queue. */
interface Connection {
  readonly out: ReplyWriter & { readonly heldBytes: number };
  readonly stream: Stream;
  readonly state: { readonly heldBytes: number };
}

/** The memory that the node uses for one client: CLIENT LIST and INFO show it, and `maxmemory-clients` limits it. */
export class HeldMemory {
  /** Memory of the reply buffers that the stream has not sent yet. */
  sendingBufferBytes = 0;
  /** Memory of the last large or blocking command, until the replication layer has answered it. */
  submittedBytes = 0;
  readonly #connection: Connection;
  readonly #input: Input;
  readonly #replies: ReplyQueue;

  constructor(connection: Connection, input: Input, replies: ReplyQueue) {
    this.#connection = connection;
    this.#input = input;
    this.#replies = replies;
  }

  /** Number of buffered input bytes that have not been processed yet. */
  get keptBytes(): number {
    return this.#input.kept.length;
  }

  /** The capacity of the input buffer. */
  get inputCapacityBytes(): number {
    return this.#input.kept.capacity;
  }

  /** The memory for the argument offsets of the command being decoded. */
  get argumentsCapacityBytes(): number {
    return this.#input.argumentOffsetsBytes;
  }

  /** Bytes of replies and push messages that the client has not read. */
  get waitingBytes(): number {
    const { out, stream } = this.#connection;
    return out.length + out.lentBytes + out.heldBytes + stream.unsentBytes;
  }

  /** The client's total memory. */
  get heldBytes(): number {
    const { state, out } = this.#connection;
    return (
      state.heldBytes +
      this.inputCapacityBytes +
      this.argumentsCapacityBytes +
      out.buffer.length +
      out.lentBytes +
      out.heldBytes +
      this.#replies.heldBytes +
      this.submittedBytes +
      this.sendingBufferBytes
    );
  }
}
