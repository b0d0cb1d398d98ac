import type { Call, CallHost, Method, RequestStream } from "../calls/call.ts";
import type { Client } from "../calls/client.ts";
import { CallCredentials } from "../calls/credentials.ts";
import { codes, EtcdError, errorOf } from "../calls/status.ts";
import type { Header } from "../http2/known-fields.ts";
import type { Http2Stream, StreamHandler } from "../http2/stream.ts";
import { Parts } from "./parts.ts";
import { errorTrailer, firstHeader, okTrailer } from "./trailer.ts";

/**
 * One gRPC call: an HTTP/2 stream whose body is a sequence of messages, each prefixed with a compression flag
 * (0) and a four-byte length.
 */
export class GrpcCall implements StreamHandler, Call {
  readonly client: Client;
  needsLeader = false;
  isOver = false;
  deadlineSlot = -1;
  readonly pass: CallCredentials = new CallCredentials();
  onDrained: () => void = ignore;
  onOver: () => void = ignore;

  readonly #host: CallHost;
  readonly #stream: Http2Stream;
  #method: Method | undefined;
  #requestStream: RequestStream | undefined;
  /** The buffered bytes of an incomplete message or request. */
  readonly #parts: Parts;
  /**
   * The number of bytes needed to complete the next message, or its prefix if the length is not known yet.
   */
  #wantedBytes = prefixBytes;
  #isOpened = false;
  #hasBegun = false;
  readonly #startMs: number;
  /** The value of the grpc-timeout header. */
  #timeout: string | undefined;
  /** The memory of this call that counts toward `maxmemory-clients`. */
  #countedBytes = 0;

  constructor(stream: Http2Stream, client: Client, host: CallHost) {
    this.#stream = stream;
    this.client = client;
    this.#parts = new Parts(client);
    this.#host = host;
    this.#startMs = host.clock.monotonicMs();
  }

  field(name: string, value: string): void {
    if (name === ":path") this.pass.path = value;
    else if (name === "token" || name === "authorization") this.pass.token = value;
    else if (name === "hasleader") this.needsLeader = value === "true";
    else if (name === "grpc-timeout") this.#timeout = value;
  }

  opened(): void {
    this.#isOpened = true;
    if (++this.client.openCalls > exemptCalls) {
      this.#countedBytes = callBytes + this.pass.token.length + (this.#timeout?.length ?? 0);
      this.client.memory.add(this.#countedBytes);
    }
    try {
      this.#method = this.#host.admit(this.client, this.pass, this.needsLeader);
      if (this.#method.streamsResponses || this.#method.isLong) this.#host.longCalls.add(this);
      if (this.#timeout !== undefined) this.#host.deadlines.add(this, this.#startMs, this.#timeout);
      this.#requestStream = this.#method.open?.(this);
    } catch (error) {
      this.refused(errorOf(error));
    }
  }

  received(bytes: Buffer, from: number, to: number, isLast: boolean): void {
    this.#host.stats.receivedBytes += to - from;
    this.#host.review(this);
    if (this.isOver) return;
    const isWanted =
      this.#requestStream === undefined ? isLast : this.#parts.bytes + to - from >= this.#wantedBytes;
    if (this.#parts.bytes > 0 || !isWanted) {
      if (!this.#parts.add(bytes, from, to)) this.refused(tooManyBytes);
      else if (isWanted) {
        const whole = this.#parts.take();
        this.#read(whole, 0, whole.length);
      } else if (this.#parts.bytes > this.#host.messageBytesMax + prefixBytes)
        this.refused(tooLarge(this.#parts.bytes, this.#host.messageBytesMax));
    } else this.#read(bytes, from, to);
    if (isLast && !this.isOver) this.#requestStream?.ended();
  }

  drained(): void {
    this.onDrained();
  }

  aborted(): void {
    if (!this.isOver) this.#close(codes.canceled);
  }

  replied(revision: number, bytes: Buffer, from: number, to: number): void {
    if (this.isOver) return;
    const { buffer, length } = this.#host.answers.frame(revision, bytes, from, to);
    this.send(buffer, 0, length, false);
    this.end();
  }

  repliedInParts(revision: number, parts: Buffer[]): void {
    for (const part of [this.#host.answers.frameStart(revision, parts), ...parts])
      this.send(part, 0, part.length, true);
    this.end();
  }

  send(frames: Buffer, from: number, to: number, isImmutable: boolean): boolean {
    if (this.#method?.streamsResponses) this.#host.review(this);
    if (this.isOver) return true;
    if (!this.#hasBegun) {
      this.#hasBegun = true;
      this.#stream.respond(firstHeader);
    }
    this.#host.stats.sentBytes += to - from;
    return this.#stream.write(frames, from, to, isImmutable);
  }

  sendRaw(buffers: readonly Buffer[]): boolean {
    let hasRoom = true;
    for (const bytes of buffers) hasRoom = this.send(bytes, 0, bytes.length, true);
    return hasRoom;
  }

  end(): void {
    this.#finish(okTrailer, codes.ok);
  }

  review(): void {
    this.#host.review(this);
  }

  refused({ code, message }: EtcdError): void {
    this.#finish(errorTrailer(code, message, !this.#hasBegun), code);
  }

  #finish(trailer: Header, code: number): void {
    if (this.isOver) return;
    this.#stream.end(trailer);
    this.#close(code);
  }

  #close(code: number): void {
    this.isOver = true;
    // A header block that fails to decode aborts the call before it is counted as started.
    if (this.#isOpened) {
      this.#host.answered(this.pass, this.#method, this.#startMs, code);
      this.client.openCalls--;
      if (this.#countedBytes > 0) this.client.memory.subtract(this.#countedBytes);
    }
    this.#parts.drop();
    this.#host.deadlines.remove(this);
    if (this.#method?.streamsResponses || this.#method?.isLong) this.#host.longCalls.delete(this);
    this.onOver();
  }

  /** Processes a complete unary request, or the messages of a client stream. */
  #read(bytes: Buffer, from: number, to: number): void {
    try {
      if (this.#requestStream !== undefined) this.#readMany(this.#requestStream, bytes, from, to);
      else if (sizeAt(bytes, from, to, this.#host.messageBytesMax) !== to - from - prefixBytes)
        throw notOneMessage;
      else this.#method!.answer!(this, bytes, from + prefixBytes, to);
    } catch (error) {
      this.refused(errorOf(error));
    }
  }

  #readMany(inbox: RequestStream, bytes: Buffer, from: number, to: number): void {
    let at = from;
    for (let size = 0; at < to && !this.isOver; at += prefixBytes + size) {
      size = to - at < prefixBytes ? 0 : sizeAt(bytes, at, to, this.#host.messageBytesMax);
      if (to - at < prefixBytes + size) {
        this.#wantedBytes = prefixBytes + size;
        if (!this.#parts.add(bytes, at, to)) throw tooManyBytes;
        return;
      }
      inbox.message(bytes, at + prefixBytes, at + prefixBytes + size);
    }
    this.#wantedBytes = prefixBytes;
  }
}

/** Returns the size of the message whose prefix starts at bytes[at]. */
function sizeAt(bytes: Buffer, at: number, to: number, max: number): number {
  if (to - at < prefixBytes) throw notOneMessage;
  if (bytes[at] !== 0) throw compressed;
  const size = bytes.readUInt32BE(at + 1);
  if (size > max) throw tooLarge(size, max);
  return size;
}

function tooLarge(size: number, max: number): EtcdError {
  const text = `grpc: received message larger than max (${size} vs. ${max})`;
  return new EtcdError(codes.resourceExhausted, text);
}

/** The length of the message prefix: a compression flag and a four-byte length. */
const prefixBytes = 5;
/** The approximate memory of an open call, without its header values. */
const callBytes = 1_024;
/** This many calls are part of an idle connection, which keeps a watch stream and a keep-alive stream open. */
const exemptCalls = 4;
const notOneMessage = new EtcdError(codes.internal, "grpc: expected one whole message");
const compressed = new EtcdError(codes.unimplemented, "grpc: compressed messages are not understood here");
const tooManyBytes = new EtcdError(
  codes.resourceExhausted,
  "etcdserver: too many bytes of unfinished requests on this connection",
);
const ignore = (): void => {};
