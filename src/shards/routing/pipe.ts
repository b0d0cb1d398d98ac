import { Fifo } from "../../base/fifo.ts";
import { limits } from "../../base/limits.ts";
import type { Clock } from "../../platform/clock.ts";
import type { Stream, StreamHandler } from "../../platform/net/net.ts";

export type Acceptor = (stream: Stream) => StreamHandler;

/** Connects two handlers within the process, as a socket would. */
export function connectInProcess(clock: Clock, address: string, one: Acceptor, other: Acceptor): void {
  const ends = [new PipeEnd(clock, address), new PipeEnd(clock, address)] as const;
  ends[0].attach(ends[1], one);
  ends[1].attach(ends[0], other);
}

/** One end of an in-process stream. Its handler is called only from a later event loop iteration. */
class PipeEnd implements Stream {
  readonly remoteAddress: string;
  readonly localAddress: string;
  unsentBytes = 0;
  readonly #clock: Clock;
  readonly #unsent = new Fifo<Buffer>();
  #other!: PipeEnd;
  #handler!: StreamHandler;
  #state: "open" | "ending" | "ended" | "closed" = "open";
  #isPaused = false;
  #isScheduled = false;

  constructor(clock: Clock, address: string) {
    this.#clock = clock;
    this.remoteAddress = address;
    this.localAddress = address;
  }

  attach(other: PipeEnd, accept: Acceptor): void {
    this.#other = other;
    this.#handler = accept(this);
  }

  write(bytes: Buffer): boolean {
    if (this.#state !== "open" || bytes.length === 0) return true;
    this.#unsent.push(bytes);
    this.unsentBytes += bytes.length;
    this.#sendSoon();
    return false;
  }

  writeAll(parts: readonly Buffer[]): boolean {
    for (const part of parts) this.write(part);
    return false;
  }

  pause(): void {
    this.#isPaused = true;
  }

  resume(): void {
    if (this.#isPaused) this.#other.#sendSoon();
    this.#isPaused = false;
  }

  end(): void {
    if (this.#state !== "open") return;
    this.#state = "ending";
    this.#sendSoon();
  }

  destroy(): void {
    if (this.#state === "closed") return;
    for (const end of [this, this.#other]) {
      end.#state = "closed";
      this.#clock.nextTurn(() => end.#handler.closed(undefined));
    }
  }

  #sendSoon(): void {
    if (!this.#isScheduled) this.#clock.nextTurn(() => this.#send());
    this.#isScheduled = true;
  }

  #send(): void {
    const other = this.#other;
    const hadUnsent = this.unsentBytes > 0;
    this.#isScheduled = false;
    while (this.#state !== "closed" && !other.#isPaused && this.unsentBytes > 0) {
      const bytes = this.#unsent.shift()!;
      this.unsentBytes -= bytes.length;
      if (!other.#handler.received(bytes, bytes.length)) other.#isPaused = true;
      if (bytes.length < limits.turnBytesMax || this.unsentBytes === 0) continue;
      this.#sendSoon();
      return;
    }
    if (this.#state === "closed" || this.unsentBytes > 0) return;
    if (this.#state === "ending") this.#finish();
    else if (hadUnsent) this.#handler.drained();
  }

  #finish(): void {
    this.#state = "ended";
    if (this.#other.#state === "ended") this.destroy();
    else this.#other.#handler.ended();
  }
}
