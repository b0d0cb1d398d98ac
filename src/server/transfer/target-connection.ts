import { Fifo } from "../../base/fifo.ts";
import { limits } from "../../base/limits.ts";
import type { Clock } from "../../platform/clock.ts";
import type { ConnectHandler, DialledStream } from "../../platform/net/net-connect.ts";
import { longTimer } from "../long-timer.ts";

/** Ends a MIGRATE. Its message is the complete error reply. */
export class MigrationError extends Error {}

/** The most unread reply bytes. That is far more than the replies to one batch of RESTORE commands. */
const replyBytesMax = 1_048_576; // 1 MiB

/** A connection to the target of MIGRATE, whose replies are single lines. Its methods reject with MigrationError. */
export class TargetConnection implements ConnectHandler {
  /** How long a write or read may wait. */
  timeoutMs = 0;
  readonly #clock: Clock;
  readonly #stream: DialledStream;
  #state: "connecting" | "open" | "closed" = "connecting";
  #output: Buffer[] = [];
  #outputBytes = 0;
  readonly #lines = new Fifo<string>();
  #partialLine = "";
  #unreadBytes = 0;
  #onEvent: () => void = () => {};

  constructor(clock: Clock, dial: (handler: ConnectHandler) => DialledStream) {
    this.#clock = clock;
    this.#stream = dial(this);
  }

  get addresses(): Pick<DialledStream, "localAddress" | "remoteAddress"> {
    return this.#stream;
  }

  get isReusable(): boolean {
    return this.#state === "open" && this.#unreadBytes === 0;
  }

  /** Buffers bytes, and sends them once there are enough. */
  async write(bytes: Buffer): Promise<void> {
    this.#output.push(bytes);
    this.#outputBytes += bytes.length;
    if (this.#outputBytes >= limits.rdbChunkBytes) await this.#flush();
  }

  /** Sends the buffered bytes and reads one reply. Resolves with "" for OK, otherwise with the error for the client. */
  async read(): Promise<string> {
    if (this.#outputBytes > 0) await this.#flush();
    await this.#until("reading", () => this.#lines.size > 0);
    const line = this.#lines.shift()!;
    this.#unreadBytes -= line.length + 1;
    if (line === "+OK\r") return "";
    if (line.startsWith("-")) return targetError(line);
    throw new MigrationError("IOERR the target instance sent an unexpected reply: check its host and port");
  }

  close(): void {
    this.#stream.destroy();
    this.closed();
  }

  connected(): void {
    this.#state = "open";
    this.#onEvent();
  }

  received(buffer: Buffer, length: number): boolean {
    const lines = (this.#partialLine + buffer.toString("latin1", 0, length)).split("\n");
    this.#partialLine = lines.pop()!;
    for (const line of lines) this.#lines.push(line);
    this.#unreadBytes += length;
    if (this.#unreadBytes > replyBytesMax) this.close();
    else this.#onEvent();
    return true;
  }

  drained(): void {
    this.#onEvent();
  }

  ended(): void {
    this.close();
  }

  closed(): void {
    this.#state = "closed";
    this.#onEvent();
  }

  async #flush(): Promise<void> {
    this.#stream.write(Buffer.concat(this.#output));
    this.#output = [];
    this.#outputBytes = 0;
    await this.#until("writing", () => this.#state === "open" && this.#stream.unsentBytes === 0);
  }

  async #until(action: "reading" | "writing", isReady: () => boolean): Promise<void> {
    if (isReady()) return;
    let isWaiting = true;
    // If the event loop was blocked, the reply may have arrived in time. It is read before the next iteration.
    const timer = longTimer(this.#clock, this.timeoutMs, () =>
      this.#clock.nextTurn(() => isWaiting && this.close()),
    );
    while (!isReady() && this.#state !== "closed")
      await new Promise<void>((resolve) => {
        this.#onEvent = resolve;
      });
    isWaiting = false;
    timer.cancel();
    if (isReady()) return;
    // A server that rejects an oversized request sends the reason before it disconnects.
    const line = this.#lines.peek();
    throw new MigrationError(
      line?.startsWith("-") ? targetError(line) : `IOERR error or timeout ${action} to target instance`,
    );
  }
}

function targetError(line: string): string {
  return `ERR Target instance replied with error: ${line.slice(1).replaceAll("\r", "")}`;
}
