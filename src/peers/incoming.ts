import { limits } from "../base/limits.ts";
import { activity } from "../platform/activity.ts";
import type { Stream, StreamHandler } from "../platform/net/net.ts";
import { isHeartbeatOrReply } from "../raft/message.ts";
import { aliveFrames } from "./codec.ts";
import { PeerDecoder } from "./decoder.ts";
import { frameFormatWith, type Hello } from "./hello.ts";
import type { Ends } from "./layouts.ts";
import type { PeerMessage } from "./message.ts";
import type { PeerTraffic } from "./traffic.ts";

/** Input of up to this size is decoded quickly, unless it completes a larger frame. */
const routineBytesMax = 256;

/**
 * An inbound connection from another member. It only receives messages; this node sends nothing but periodic
 * keepalives.
 */
export class Incoming implements StreamHandler {
  readonly hello: Hello;
  readonly #stream: Stream;
  readonly #decoder: PeerDecoder;
  readonly #traffic: PeerTraffic;
  readonly #onClosed: (incoming: Incoming, reason: string) => void;
  #silentTicks = 0;
  #isClosed = false;

  constructor(
    stream: Stream,
    hello: Hello,
    ends: Ends,
    traffic: PeerTraffic,
    take: (message: PeerMessage, groupTag: number) => void,
    onClosed: (incoming: Incoming, reason: string) => void,
    entryBlockBytesMax: number | undefined,
  ) {
    this.hello = hello;
    this.#stream = stream;
    this.#traffic = traffic;
    this.#onClosed = onClosed;
    const receive = (message: PeerMessage): void => {
      if (this.#isClosed || message.type === "alive") return;
      if (!isRoutine(message)) activity.announce();
      take(message, this.#decoder.groupTag);
    };
    this.#decoder = new PeerDecoder(ends, receive, frameFormatWith(hello), entryBlockBytesMax);
  }

  received(buffer: Buffer, length: number): boolean {
    this.#silentTicks = 0;
    this.#traffic.receivedBytes += length;
    if (length > routineBytesMax || this.#decoder.hasPartialBody) activity.announce();
    if (!this.#isClosed && !activity.duringRoutine(() => this.#decoder.push(buffer.subarray(0, length))))
      this.close(this.#decoder.damage!);
    return !this.#isClosed;
  }

  /** Restarts the silence timeout, because the member is known to be alive. */
  resetSilence(): void {
    this.#silentTicks = 0;
  }

  tick(): void {
    if (++this.#silentTicks > limits.peerSilentTicksMax) this.close("nothing was heard from it");
    else if (this.#stream.unsentBytes === 0) this.#stream.write(aliveFrames[frameFormatWith(this.hello)]!);
  }

  drained(): void {}

  ended(): void {
    this.close("it closed the connection");
  }

  closed(error: Error | undefined): void {
    this.close(error?.message ?? "it closed the connection");
  }

  close(reason: string): void {
    if (this.#isClosed) return;
    this.#isClosed = true;
    this.#stream.destroy();
    this.#onClosed(this, reason);
  }
}

/** Whether idle members exchange this message too. */
function isRoutine(message: PeerMessage): boolean {
  if (message.type === "consensus") return isHeartbeatOrReply(message.message);
  return message.type === "logEndRequest" || message.type === "logEnd" || message.type === "applied";
}
