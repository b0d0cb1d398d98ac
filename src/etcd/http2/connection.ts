import { limits } from "../../base/limits.ts";
import type { BufferPool } from "../../base/memory/buffer-pool.ts";
import type { StreamHandler as SocketHandler, Stream } from "../../platform/net/net.ts";
import { FrameError, type FrameHandler, FrameReader } from "./frame-reader.ts";
import { FrameWriter, initialWindow, windowMax } from "./frame-writer.ts";
import { errorCodes, flags, frameTypes, settingIds } from "./frames.ts";
import { HeaderBlock } from "./header-block.ts";
import { HpackDecoder, tableBytesMax } from "./hpack.ts";
import { HpackError } from "./huffman.ts";
import { Http2Stream, nullHandler, type StreamHandler } from "./stream.ts";

/** The services that an HTTP/2 connection needs from its server. */
export interface Http2Host {
  readonly outputPool: BufferPool;
  /** Whether the client is still unauthenticated, in which case lower limits apply. Defaults to false. */
  isUnauthenticated?(): boolean;
  /** Returns the handler for a new stream. */
  accept(stream: Http2Stream): StreamHandler;
  /** Schedules a call to the connection's `flush` after the current event. */
  flushSoon(connection: Http2Connection): void;
  /** Called after each flush, which may have changed the connection's `output`. */
  flushed?(): void;
  /** Called when the connection's `isCongested` has changed. */
  congestionChanged?(connection: Http2Connection): void;
  /**
   * Called after a connection error. The connection closes once the client has read the GOAWAY frame; if it
   * never does, the host must call `destroy`.
   */
  failed(connection: Http2Connection): void;
  /** Called when the connection has closed. `error` is undefined after a graceful close. */
  closed(connection: Http2Connection, error: Error | undefined): void;
}

/**
 * The server side of an HTTP/2 connection (RFC 9113), limited to what gRPC needs: streams with headers,
 * bodies and trailers, flow control, pings and graceful shutdown. Server push and priorities are not
 * supported.
 */
export class Http2Connection implements SocketHandler, FrameHandler {
  readonly #socket: Stream;
  readonly #host: Http2Host;
  readonly #frames = new FrameReader();
  readonly #fields = new HpackDecoder();
  readonly #writer: FrameWriter;
  readonly #streams = new Map<number, Http2Stream>();
  readonly #over = (stream: Http2Stream): void => void this.#streams.delete(stream.id);
  readonly #header = new HeaderBlock();
  /** The highest stream ID that the client has opened. */
  #lastId = 0;
  /**
   * Whether a SETTINGS frame in the current socket read has changed the initial window size, which affects
   * all streams.
   */
  #hasNewWindow = false;
  /** The DATA bytes received since the last connection-level WINDOW_UPDATE was sent. */
  #receivedBytes = 0;
  /** When the client of a congested connection was last seen to read. */
  #progress: { readonly sentBytes: number; readonly atMs: number } | undefined;
  #isClosing = false;
  /** Set after a connection error. All further input is ignored. */
  #isBroken = false;
  #isGone = false;

  constructor(socket: Stream, host: Http2Host) {
    this.#socket = socket;
    this.#host = host;
    this.#writer = new FrameWriter(socket, host.outputPool, {
      flushSoon: () => host.flushSoon(this),
      congestionChanged: () => host.congestionChanged?.(this),
      overflowed: () => this.#fail(notReading()),
    });
    this.#sendInitialSettings();
  }

  received(buffer: Buffer, length: number): boolean {
    if (this.#isGone || this.#isBroken) return true;
    try {
      this.#frames.read(buffer, length, this);
    } catch (error) {
      this.#fail(error);
    }
    // Update the streams once per read rather than per setting, since one read may contain thousands of
    // settings.
    if (this.#hasNewWindow) for (const stream of this.#streams.values()) stream.allow(0);
    this.#hasNewWindow = false;
    return true;
  }

  drained(): void {
    this.flush();
  }

  /**
   * Called when the client half-closes. It can send no more window updates, and no gRPC client keeps reading
   * after that, so the connection is closed.
   */
  ended(): void {
    this.destroy();
  }

  closed(error: Error | undefined): void {
    if (this.#isGone) return;
    this.#isGone = true;
    this.#abortAll();
    this.#host.closed(this, error);
  }

  /** Whether so much output is queued that no further reads should be executed for the client. */
  get isCongested(): boolean {
    return this.#writer.isCongested;
  }

  /** The amounts of queued and sent output. */
  get output(): Readonly<Pick<FrameWriter, "queuedBytes" | "largestBytes" | "sentBytes">> {
    return this.#writer;
  }

  /** Ends a congested connection whose client has read nothing for too long. Call it periodically. */
  checkProgress(nowMs: number): void {
    const { isCongested, sentBytes } = this.#writer;
    if (!isCongested || sentBytes !== this.#progress?.sentBytes)
      this.#progress = isCongested ? { sentBytes, atMs: nowMs } : undefined;
    else if (!this.#isBroken && nowMs - this.#progress.atMs > limits.etcdStalledMsMax)
      this.#fail(notReading());
  }

  /** Sends GOAWAY, rejects new streams, and closes once the open streams have finished. */
  closeWhenAnswered(): void {
    if (this.#isClosing) return;
    this.#isClosing = true;
    this.#goAway(errorCodes.none, "");
  }

  /** Closes immediately and discards unsent data. */
  destroy(): void {
    this.#socket.destroy();
    this.closed(undefined);
  }

  /** Frees the queued responses before `destroy`. It notifies no handler, so it may be called during a command. */
  discardOutput(): void {
    for (const stream of this.#streams.values()) stream.drop();
  }

  /** Writes pending frames to the socket, as far as flow control allows. */
  flush(): void {
    if (this.#isGone) return;
    this.#writer.flush();
    const { unsentBytes } = this.#writer;
    const unsentMax = this.#host.isUnauthenticated?.()
      ? limits.outputHighWaterBytes
      : limits.http2UnsentBytesMax;
    // DATA frames respect backpressure, so any excess consists of replies to pings, settings and refused
    // streams that the client is not reading.
    if (unsentBytes > unsentMax) this.destroy();
    else if (this.#isClosing && this.#streams.size === 0 && unsentBytes === 0) {
      this.#isGone = true;
      this.#socket.end();
      this.#host.closed(this, undefined);
    } else this.#host.flushed?.();
  }

  frame(type: number, flagBits: number, id: number, bytes: Buffer, from: number, to: number): void {
    if (this.#isBroken) return;
    const header = this.#header;
    if (!header.isWhole && (type !== frameTypes.continuation || id !== header.stream))
      throw new FrameError(errorCodes.protocol, "a frame within a header");
    if (type === frameTypes.data) this.#body(flagBits, id, bytes, from, to);
    else if (type === frameTypes.headers) {
      header.begin(flagBits, id, bytes, from, to);
      if (header.isWhole) this.#onHeaderBlock();
    } else if (type === frameTypes.continuation) {
      header.addContinuation(flagBits, bytes, from, to);
      if (header.isWhole) this.#onHeaderBlock();
    } else if (type === frameTypes.windowUpdate) this.#allow(id, numberIn(bytes, from, to) & 0x7fffffff);
    else if (type === frameTypes.reset) this.#aborted(id, numberIn(bytes, from, to));
    else if (type === frameTypes.settings) this.#settings(flagBits, bytes, from, to);
    else if (type === frameTypes.ping) this.#ping(flagBits, bytes, from, to);
    else if (type === frameTypes.push) throw new FrameError(errorCodes.protocol, "a push from a client");
    // Other frames are ignored: PRIORITY, GOAWAY and unknown types.
  }

  /** Handles a complete header block, which either opens a stream or ends it as a trailer. */
  #onHeaderBlock(): void {
    const { stream: id, isLast, bytes, from, to } = this.#header;
    if (id <= this.#lastId) {
      this.#fields.decode(bytes, from, to, nullHandler);
      const stream = this.#streams.get(id);
      if (stream === undefined || stream.hasClientEnded) return;
      if (!isLast) throw new FrameError(errorCodes.protocol, "a second header");
      this.#clientEnds(stream);
      return;
    }
    if (id % 2 === 0) throw new FrameError(errorCodes.protocol, "a stream with a number of the server");
    this.#lastId = id;
    const streamsMax = this.#host.isUnauthenticated?.()
      ? limits.unauthenticatedCallsMax
      : limits.http2StreamsMax;
    if (this.#isClosing || this.#streams.size >= streamsMax) {
      this.#fields.decode(bytes, from, to, nullHandler);
      this.#writer.number(frameTypes.reset, id, errorCodes.refused);
      return;
    }
    const stream = new Http2Stream(id, this.#writer, this.#over);
    stream.handler = this.#host.accept(stream);
    this.#streams.set(id, stream);
    this.#fields.decode(bytes, from, to, stream.handler);
    stream.handler.opened();
    if (isLast) this.#clientEnds(stream);
  }

  #body(flagBits: number, id: number, bytes: Buffer, from: number, to: number): void {
    if (id === 0 || id > this.#lastId) throw new FrameError(errorCodes.protocol, "a body without a header");
    const stream = this.#streams.get(id);
    const isLast = (flagBits & flags.endStream) !== 0;
    this.#receivedBytes = this.#replenishWindow(0, this.#receivedBytes + to - from);
    // Ignore data for a closed stream: the client may have sent it before it learned of the close.
    if (stream === undefined || stream.hasClientEnded) return;
    if (!isLast) stream.receivedBytes = this.#replenishWindow(id, stream.receivedBytes + to - from);
    const padding = flagBits & flags.padded ? (bytes[from] ?? 0) + 1 : 0;
    if (padding > to - from) throw new FrameError(errorCodes.protocol, "a padding that is too long");
    const start = padding > 0 ? from + 1 : from;
    const end = padding > 0 ? to - padding + 1 : to;
    stream.hasClientEnded = isLast;
    stream.handler.received(bytes, start, end, isLast);
  }

  #clientEnds(stream: Http2Stream): void {
    stream.hasClientEnded = true;
    stream.handler.received(this.#header.bytes, 0, 0, true);
  }

  /**
   * Sends a WINDOW_UPDATE once half of a flow-control window is used. No backpressure is needed, because
   * bodies are processed on arrival. Returns the number of received bytes not yet credited.
   */
  #replenishWindow(id: number, receivedBytes: number): number {
    if (receivedBytes < limits.http2WindowBytes / 2) return receivedBytes;
    this.#writer.number(frameTypes.windowUpdate, id, receivedBytes);
    return 0;
  }

  #allow(id: number, bytes: number): void {
    if (bytes === 0) throw new FrameError(errorCodes.protocol, "an empty window update");
    // Ignore updates for unknown streams: the client may not know yet that a stream has closed.
    const isValid = id === 0 ? this.#writer.allow(bytes) : (this.#streams.get(id)?.allow(bytes) ?? true);
    if (!isValid) throw new FrameError(errorCodes.flowControl, "a window that is too large");
  }

  #aborted(id: number, _code: number): void {
    if (id === 0 || id > this.#lastId) throw new FrameError(errorCodes.protocol, "a reset of nothing");
    const stream = this.#streams.get(id);
    if (stream === undefined) return;
    this.#streams.delete(id);
    stream.drop();
    stream.handler.aborted();
  }

  #settings(flagBits: number, bytes: Buffer, from: number, to: number): void {
    if (flagBits & flags.ack) return;
    if ((to - from) % 6 !== 0) throw new FrameError(errorCodes.frameSize, "settings of a wrong length");
    for (let at = from; at < to; at += 6) {
      const [setting, window] = [bytes.readUInt16BE(at), bytes.readUInt32BE(at + 2)];
      if (setting === settingIds.table && window < tableBytesMax) this.#writer.known.forbid();
      if (setting !== settingIds.window) continue;
      if (window > windowMax) throw new FrameError(errorCodes.flowControl, "a window that is too large");
      this.#writer.streamWindow = window;
      this.#hasNewWindow = true;
    }
    this.#writer.frame(frameTypes.settings, flags.ack, 0, 0);
  }

  #ping(flagBits: number, bytes: Buffer, from: number, to: number): void {
    if (flagBits & flags.ack) return;
    if (to - from !== 8) throw new FrameError(errorCodes.frameSize, "a ping of a wrong length");
    this.#writer.frame(frameTypes.ping, flags.ack, 0, 8).bytes(bytes, from, to);
  }

  #sendInitialSettings(): void {
    const out = this.#writer.frame(frameTypes.settings, 0, 0, 18);
    for (const [id, value] of [
      [settingIds.streams, limits.http2StreamsMax],
      [settingIds.window, limits.http2WindowBytes],
      [settingIds.headerList, limits.http2HeaderBytesMax],
    ] as const) {
      out.uint16(id);
      out.uint32(value);
    }
    this.#writer.number(frameTypes.windowUpdate, 0, limits.http2WindowBytes - initialWindow);
  }

  #goAway(code: number, reason: string): void {
    const out = this.#writer.frame(frameTypes.goAway, 0, 0, 8 + reason.length);
    out.uint32(this.#lastId);
    out.uint32(code);
    const text = Buffer.from(reason, "latin1");
    out.bytes(text, 0, text.length);
  }

  /** Handles a connection error: sends GOAWAY with the reason and aborts all streams. */
  #fail(error: unknown): void {
    if (!(error instanceof FrameError || error instanceof HpackError)) throw error;
    this.#isBroken = true;
    this.#isClosing = true;
    this.#goAway(error instanceof FrameError ? error.code : errorCodes.compression, error.message);
    this.#abortAll();
    this.#host.failed(this);
  }

  #abortAll(): void {
    for (const stream of this.#streams.values()) {
      stream.drop();
      stream.handler.aborted();
    }
    this.#streams.clear();
  }
}

function numberIn(bytes: Buffer, from: number, to: number): number {
  if (to - from !== 4) throw new FrameError(errorCodes.frameSize, "a frame of a wrong length");
  return bytes.readUInt32BE(from);
}

function notReading(): FrameError {
  return new FrameError(errorCodes.calm, "responses are not read");
}
