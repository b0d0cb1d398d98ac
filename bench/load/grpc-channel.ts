import type { Duplex } from "node:stream";

/** HTTP/2 frame types, flags and settings: RFC 9113, sections 4 and 6. */
const frame = { data: 0, headers: 1, reset: 3, settings: 4, ping: 6, goAway: 7, windowUpdate: 8 } as const;
const flag = { ack: 1, endStream: 1, endHeaders: 4 } as const;
const setting = { headerTableSize: 1, initialWindowSize: 4 } as const;
const frameHeaderBytes = 9;
const prefixBytes = 5;
const preface = Buffer.from("PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n", "latin1");
const noBytes = Buffer.alloc(0);
const windowMax = 2 ** 31 - 1;
const windowAtFirst = 65_535;
/**
 * The server gets an effectively unlimited flow-control window, which is replenished after this many bytes.
 */
const windowRenewal = 2 ** 30;

/** A pre-encoded gRPC call that can be sent repeatedly. Only its stream id changes. */
export class GrpcRequest {
  readonly bytes: Buffer;
  readonly #message: Buffer;

  /**
   * `path` is "/package.Service/Method". The message may be modified between calls, but must keep its length.
   * With `staysOpen` the stream is not half-closed, as a watch requires.
   */
  constructor(path: string, message: Buffer, staysOpen: boolean = false) {
    const fields = Buffer.concat([
      // HPACK static table (RFC 7541, appendix A): POST and http, then header names with literal values.
      Buffer.from([0x83, 0x86]),
      literal([0x04], path),
      literal([0x01], "localhost"),
      literal([0x0f, 0x10], "application/grpc"),
      literal([0x00, 2, ...Buffer.from("te")], "trailers"),
    ]);
    const prefix = Buffer.alloc(prefixBytes);
    prefix.writeUInt32BE(message.length, 1);
    this.bytes = Buffer.concat([
      frameOf(frame.headers, flag.endHeaders, fields),
      frameOf(frame.data, staysOpen ? 0 : flag.endStream, Buffer.concat([prefix, message])),
    ]);
    this.#message = this.bytes.subarray(this.bytes.length - message.length);
    this.#streamPlaces = [5, frameHeaderBytes + fields.length + 5];
  }

  readonly #streamPlaces: readonly number[];

  /** The message bytes, which may be modified in place between calls. */
  get message(): Buffer {
    return this.#message;
  }

  forStream(stream: number): Buffer {
    for (const place of this.#streamPlaces) this.bytes.writeUInt32BE(stream, place);
    return this.bytes;
  }
}

/**
 * The client side of one HTTP/2 connection for unary gRPC calls, one at a time. It implements only what this
 * benchmark needs, so that it takes as little CPU from the servers as redis-benchmark does.
 */
export class GrpcChannel {
  readonly #socket: Duplex;
  readonly #onDone: (error: string | undefined) => void;
  readonly #onMessage: () => void;
  #stream = -1;
  #isUnderWay = false;
  #left: Buffer = noBytes;
  /** Bytes received for the current response, including the message prefix. A failed call has no message. */
  #answerBytes = 0;
  #receivedBytes = 0;

  /**
   * `onDone` is called at the end of each call, and `onMessage` for each message, which must fit in one
   * frame. If the server shuts down or rejects the connection, the socket emits an error.
   */
  constructor(socket: Duplex, onDone: (error: string | undefined) => void, onMessage: () => void = () => {}) {
    this.#socket = socket;
    this.#onMessage = onMessage;
    this.#onDone = onDone;
    socket.on("data", (chunk: Buffer) => this.#receive(chunk));
    const settings = Buffer.alloc(12);
    settings.writeUInt16BE(setting.headerTableSize, 0);
    settings.writeUInt16BE(setting.initialWindowSize, 6);
    settings.writeUInt32BE(windowMax, 8);
    socket.write(
      Buffer.concat([preface, frameOf(frame.settings, 0, settings), windowUpdate(windowMax - windowAtFirst)]),
    );
  }

  /** The size of the last response message in bytes. */
  get answerBytes(): number {
    return this.#answerBytes;
  }

  call(request: GrpcRequest): void {
    this.#stream += 2;
    this.#isUnderWay = true;
    this.#answerBytes = 0;
    this.#socket.write(request.forStream(this.#stream));
  }

  #receive(chunk: Buffer): void {
    const bytes = this.#left.length === 0 ? chunk : Buffer.concat([this.#left, chunk]);
    let at = 0;
    while (bytes.length - at >= frameHeaderBytes) {
      const end = at + frameHeaderBytes + bytes.readUIntBE(at, 3);
      if (end > bytes.length) break;
      const stream = bytes.readUInt32BE(at + 5);
      this.#take(bytes[at + 3]!, bytes[at + 4]!, stream, bytes.subarray(at + frameHeaderBytes, end));
      at = end;
    }
    // The chunk may be a reused read buffer.
    this.#left = at === bytes.length ? noBytes : Buffer.from(bytes.subarray(at));
  }

  #take(kind: number, flags: number, stream: number, payload: Buffer): void {
    if (kind === frame.data) this.#takeData(payload);
    else if (kind === frame.settings && (flags & flag.ack) === 0) this.#send(frame.settings, flag.ack);
    else if (kind === frame.ping && (flags & flag.ack) === 0) this.#send(frame.ping, flag.ack, payload);
    else if (kind === frame.goAway) this.#socket.destroy(new Error("the server says GOAWAY"));
    // A server that responds before it sees the end of the request resets the finished stream (RFC 9113,
    // 8.1), which is not an error.
    else if (kind === frame.reset && stream === this.#stream && this.#isUnderWay)
      this.#done(`the server reset the call: ${payload.toString("hex")}`);
    if (kind === frame.headers && (flags & flag.endStream) !== 0) {
      // A failed call has no message: its status arrives in a trailers-only response.
      this.#done(this.#answerBytes > 0 ? undefined : `the call failed: ${payload.toString("latin1")}`);
    }
  }

  #done(error: string | undefined): void {
    this.#isUnderWay = false;
    this.#onDone(error);
  }

  #takeData(payload: Buffer): void {
    this.#answerBytes += payload.length;
    this.#receivedBytes += payload.length;
    // The prefix of a message may arrive in a separate frame.
    if (payload.length > prefixBytes) this.#onMessage();
    if (this.#receivedBytes < windowRenewal) return;
    this.#socket.write(windowUpdate(this.#receivedBytes));
    this.#receivedBytes = 0;
  }

  #send(kind: number, flags: number, payload: Buffer = Buffer.alloc(0)): void {
    this.#socket.write(frameOf(kind, flags, payload));
  }
}

/** Builds a frame on stream 0, the connection's control stream. */
function frameOf(kind: number, flags: number, payload: Buffer): Buffer {
  const bytes = Buffer.alloc(frameHeaderBytes + payload.length);
  bytes.writeUIntBE(payload.length, 0, 3);
  bytes[3] = kind;
  bytes[4] = flags;
  payload.copy(bytes, frameHeaderBytes);
  return bytes;
}

function windowUpdate(bytes: number): Buffer {
  const payload = Buffer.alloc(4);
  payload.writeUInt32BE(bytes);
  return frameOf(frame.windowUpdate, 0, payload);
}

/**
 * Encodes a header field without indexing. `name` is already encoded, and `value` must be under 127 bytes.
 */
function literal(name: readonly number[], value: string): Buffer {
  return Buffer.concat([Buffer.from([...name, value.length]), Buffer.from(value, "latin1")]);
}
