import { type Address, formatAddress } from "../../base/address.ts";
import { KvorumError } from "../../base/errors.ts";
import { limits } from "../../base/limits.ts";
import { handshake } from "../../client/connection/handshake.ts";
import { ConnectionError, socketFailure } from "../../client/errors.ts";
import { systemClock } from "../../platform/clock.ts";
import { type DialledStream, systemDialer } from "../../platform/net/net-connect.ts";
import type { Reply } from "../../protocol/reply.ts";
import { BROKEN, PARTIAL, ReplyDecoder } from "../../protocol/reply-decoder.ts";
import { encodeRequest, type RequestArgument } from "../../protocol/request-encoder.ts";
import { explainConnectionError, noServer } from "../../remote/connection-errors.ts";
import { visible } from "../../remote/escape.ts";
import type { Target } from "../../remote/target.ts";
import { silenceMs } from "../cluster-keys.ts";
import { replyFieldsOf } from "../pages.ts";

/** Reading pauses while this much data waits for the consumer. */
const bufferedBytesMax = 4_194_304; // 4 MiB

/** A connection that receives an RDB file with SYNC, as `redis-cli --rdb` does. */
export class SyncConnection {
  /** The slots that the file will cover, such as "0-8191"; undefined if it will cover all. */
  slots: string | undefined;
  readonly #address: string;
  readonly #stream: DialledStream;
  readonly #signal: AbortSignal;
  readonly #onAbort = (): void => this.#fail(this.#signal.reason);
  #received: Buffer[] = [];
  #receivedBytes = 0;
  #failure: Error | undefined;
  #wake: () => void = () => {};

  private constructor(address: Address, { tls }: Target, signal: AbortSignal) {
    this.#address = formatAddress(address);
    let isOpen = false;
    const onClosed = (error?: Error): void =>
      this.#fail(socketFailure(this.#address, error ?? new Error("closed by the member"), isOpen));
    const handler = {
      connected: () => {
        isOpen = true;
      },
      received: (buffer: Buffer, length: number) => this.#receive(buffer.subarray(0, length)),
      drained: () => {},
      ended: onClosed,
      closed: onClosed,
    };
    this.#stream = systemDialer.connect({ ...address, tls, keepAliveMs: 0, handler });
    this.#signal = signal;
    signal.addEventListener("abort", this.#onAbort);
  }

  /** Connects to the first of the target's servers that accepts the user. Rejects with `ConnectionError`. */
  static async open(target: Target, signal: AbortSignal): Promise<SyncConnection> {
    const failures: ConnectionError[] = [];
    for (const address of target.addresses) {
      signal.throwIfAborted();
      const connection = new SyncConnection(address, target, signal);
      try {
        await connection.#introduce(target);
        return connection;
      } catch (error) {
        connection.close();
        if (!(error instanceof ConnectionError)) throw error;
        failures.push(explainConnectionError(error, formatAddress(address), 0));
      }
    }
    throw noServer(failures);
  }

  /**
   * Requests the file, and yields its bytes until the member closes the connection or the caller stops. A delimiter follows
   * the checksum. Only a reader of the format can tell whether the file is complete.
   */
  async *file(): AsyncGenerator<Buffer, void> {
    // A user who may not execute REPLCONF gets the file too.
    await this.#call(["REPLCONF", "capa", "eof", "rdb-only", 1]);
    this.#stream.write(encodeRequest(["SYNC"]));
    let head = await this.#read(limits.backupIdleMsMax);
    while (!head.includes("\r\n")) head = Buffer.concat([head, await this.#read(silenceMs)]);
    const lineEnd = head.indexOf("\r\n");
    const line = head.toString("utf8", 0, lineEnd);
    if (!line.startsWith("$EOF:")) throw this.#refusal(line.slice(1));
    yield head.subarray(lineEnd + 2);
    for (;;)
      yield await this.#read(limits.backupIdleMsMax).catch((error: unknown) => {
        if (!(error instanceof ConnectionError)) throw error;
        const advice = "the log of that member has the reason; run the command again";
        throw new KvorumError("ERR", `the export is incomplete: ${error.message}; ${advice}`, {
          cause: error,
        });
      });
  }

  close(): void {
    this.#signal.removeEventListener("abort", this.#onAbort);
    this.#stream.destroy();
  }

  async #introduce({ username, password }: Target): Promise<void> {
    await handshake((words) => this.#call(words), { username, password, name: "kvorum-cli" });
    this.slots = replyFieldsOf(await this.#call(["HELLO", 3])).slots?.toString();
  }

  #refusal(message: string): KvorumError {
    const advice = message.startsWith("NOPERM")
      ? "; an export needs the permission +sync, which gives access to all keys"
      : "";
    return new KvorumError("ERR", `${this.#address} refuses SYNC: ${visible(message)}${advice}`);
  }

  /** Sends a command while no other reply is pending. */
  async #call(words: readonly RequestArgument[]): Promise<Reply> {
    this.#stream.write(encodeRequest(words));
    const decoder = new ReplyDecoder("bytes");
    for (;;) {
      decoder.push(await this.#read(silenceMs));
      const found = decoder.next();
      if (found === BROKEN) throw new ConnectionError("BROKEN", `${this.#address} does not speak RESP`);
      if (found !== PARTIAL) return decoder.value;
    }
  }

  /** Resolves with the data that has arrived since the last call. */
  async #read(timeoutMs: number): Promise<Buffer> {
    this.#signal.throwIfAborted();
    if (this.#receivedBytes === 0 && this.#failure === undefined) {
      const timer = systemClock.after(timeoutMs, () =>
        this.#fail(new ConnectionError("TIMEOUT", `${this.#address} did not answer within ${timeoutMs} ms`)),
      );
      await new Promise<void>((resolve) => {
        this.#wake = resolve;
      });
      timer.cancel();
    }
    if (this.#receivedBytes === 0) throw this.#failure;
    const bytes = Buffer.concat(this.#received);
    this.#received = [];
    this.#receivedBytes = 0;
    if (bytes.length >= bufferedBytesMax) this.#stream.resume();
    return bytes;
  }

  #receive(bytes: Buffer): boolean {
    this.#received.push(Buffer.from(bytes));
    this.#receivedBytes += bytes.length;
    this.#wake();
    return this.#receivedBytes < bufferedBytesMax;
  }

  #fail(error: Error): void {
    this.#failure ??= error;
    this.#wake();
  }
}
