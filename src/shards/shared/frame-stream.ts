import { limits } from "../../base/limits.ts";
import type { Clock, Timer } from "../../platform/clock.ts";
import type { Stream, StreamHandler } from "../../platform/net/net.ts";

export interface FrameListener {
  /** Called for each frame. `payload` is valid only during the call. */
  received(type: number, payload: Buffer): void;
  /** Called once, unless `close` was called. */
  closed(): void;
}

/** A frame is the length of its payload (32 bits), its type (8 bits) and the payload. */
const headerBytes = 5;
/** The type of the frames that only show that the sender is alive. */
const heartbeat = 0;
const heartbeatMs = 1_000;
/** A stream is closed after this time without data. It is longer than a script or another command blocks a member. */
const silentMsMax = 6_000;

/** Exchanges frames over a tunnel, and closes it if the other end is silent or reads too slowly. */
export class FrameStream implements StreamHandler {
  readonly #stream: Stream;
  readonly #clock: Clock;
  readonly #listener: FrameListener;
  readonly #timer: Timer;
  #unsent: Buffer[] = [];
  /** The received part of an incomplete frame, its size, and the size at which it is worth parsing again. */
  #partial: Buffer[] = [];
  #partialBytes = 0;
  #neededBytes = 0;
  #heardMs: number;
  #sentMs: number;
  #isOpen = true;

  constructor(stream: Stream, clock: Clock, listener: FrameListener) {
    this.#stream = stream;
    this.#clock = clock;
    this.#listener = listener;
    this.#heardMs = this.#sentMs = clock.monotonicMs();
    this.#timer = clock.every(heartbeatMs, () => this.#beat());
  }

  /** Queues a frame until `flush`. Its type must not be 0, and its parts must not be modified afterwards. */
  add(type: number, ...parts: readonly Buffer[]): void {
    const header = Buffer.allocUnsafe(headerBytes);
    header.writeUInt32LE(parts.reduce((bytes, { length }) => bytes + length, 0));
    header[4] = type;
    this.#unsent.push(header, ...parts);
  }

  /** Sends the queued frames. Closes the stream instead if more than `unsentBytesMax` are still unsent. */
  flush(unsentBytesMax: number = limits.peerRelayBytesMax): void {
    const parts = this.#unsent;
    if (parts.length === 0) return;
    this.#unsent = [];
    if (this.#stream.unsentBytes > unsentBytesMax) this.closed();
    if (!this.#isOpen) return;
    this.#sentMs = this.#clock.monotonicMs();
    this.#stream.writeAll(parts);
    if (this.#stream.unsentBytes > limits.peerRelayBytesMax) this.closed();
  }

  send(type: number, ...parts: readonly Buffer[]): void {
    this.add(type, ...parts);
    this.flush();
  }

  close(): void {
    this.#isOpen = false;
    this.#timer.cancel();
    this.#stream.destroy();
  }

  received(buffer: Buffer, length: number): boolean {
    this.#heardMs = this.#clock.monotonicMs();
    // After a long stall, the other end has moved to another member. What it sent here would arrive out of order.
    if (this.#heardMs - this.#sentMs > silentMsMax) this.closed();
    let bytes = buffer.subarray(0, length);
    if (this.#partialBytes + length >= this.#neededBytes) {
      if (this.#partialBytes > 0) bytes = Buffer.concat([...this.#partial, bytes]);
      [this.#partial, this.#partialBytes] = [[], 0];
      bytes = this.#parse(bytes);
    }
    if (bytes.length > 0 && this.#isOpen) {
      this.#partial.push(Buffer.from(bytes));
      this.#partialBytes += bytes.length;
    }
    return true;
  }

  drained(): void {}

  ended(): void {
    this.closed();
  }

  closed(): void {
    if (!this.#isOpen) return;
    this.close();
    this.#listener.closed();
  }

  /** Handles the complete frames in `bytes`, and returns the rest. */
  #parse(bytes: Buffer): Buffer {
    for (let at = 0; ;) {
      const left = bytes.length - at;
      const size = headerBytes + (left < headerBytes ? 0 : bytes.readUInt32LE(at));
      if (size > limits.peerRelayBytesMax) this.closed();
      this.#neededBytes = size;
      if (left < size || !this.#isOpen) return bytes.subarray(at);
      const type = bytes[at + 4]!;
      if (type !== heartbeat) this.#listener.received(type, bytes.subarray(at + headerBytes, at + size));
      at += size;
    }
  }

  #beat(): void {
    if (this.#clock.monotonicMs() - Math.min(this.#heardMs, this.#sentMs) > silentMsMax) this.closed();
    else this.send(heartbeat);
  }
}
