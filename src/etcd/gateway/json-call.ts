import type { ServerResponse } from "node:http";
import { isBuiltInError } from "../../base/errors.ts";
import { ProtobufWriter } from "../../base/protobuf.ts";
import { yieldToEventLoop } from "../../platform/clock.ts";
import { realMicrotask } from "../../platform/real-time.ts";
import type { Call, CallHost, Method } from "../calls/call.ts";
import type { Client } from "../calls/client.ts";
import type { CallCredentials } from "../calls/credentials.ts";
import { codes, EtcdError, errorOf } from "../calls/status.ts";
import { type Output, UnreadOutput } from "../calls/unread-output.ts";
import { decode, encode } from "../messages/codec.ts";
import { fromJson, JsonError, toJson, toJsonPieces } from "../messages/json.ts";
import { valuesIn } from "./values.ts";

/**
 * One call through the JSON gateway: a POST with a JSON body and a JSON response. A streaming method sends
 * each message as {"result": …} on its own line, and the response stays open until the call ends.
 */
export class JsonCall implements Call, Output {
  readonly client: Client;
  readonly needsLeader = false;
  isOver = false;
  deadlineSlot = -1;
  /** The response body of a unary method. */
  #unaryBody = "";
  readonly pass: CallCredentials;
  onDrained: () => void = ignore;
  onOver: () => void = ignore;
  sentBytes = 0;
  /** The size of the large response that is being converted to JSON. */
  #largeBytes = 0;
  readonly #unread: UnreadOutput;
  readonly #response: ServerResponse;
  readonly #method: Method;
  readonly #host: CallHost;
  readonly #startMs: number;

  constructor(
    client: Client,
    pass: CallCredentials,
    response: ServerResponse,
    method: Method,
    host: CallHost,
  ) {
    this.client = client;
    this.pass = pass;
    this.#response = response;
    this.#method = method;
    this.#host = host;
    this.#startMs = host.clock.monotonicMs();
    if (method.streamsResponses || method.isLong) host.longCalls.add(this);
    this.#unread = new UnreadOutput(this, client.memory, host.clock);
    response.on("drain", () => {
      this.#unread.update();
      this.onDrained();
    });
    response.on("close", () => {
      this.#unread.close();
      this.#close(codes.canceled);
    });
  }

  get queuedBytes(): number {
    return this.#response.closed ? 0 : this.#largeBytes + this.#response.writableLength;
  }

  /** A pipelined response has no socket until the earlier ones are sent, so the client is not reading it yet. */
  get largestBytes(): number {
    return this.#response.socket === null ? 0 : this.queuedBytes;
  }

  /** Parses the request body and executes the call. `timeout` is the value of the Grpc-Timeout header. */
  take(text: string, timeout: string | undefined): void {
    const { request, answer, open } = this.#method;
    try {
      if (timeout !== undefined) this.#host.deadlines.add(this, this.#startMs, timeout);
      const writer = new ProtobufWriter();
      const messages = (open === undefined ? [text] : valuesIn(text)).map((value) => {
        encode(request, fromJson(request, value), writer);
        return writer.take();
      });
      answer?.(this, messages[0]!, 0, messages[0]!.length);
      const inbox = open?.(this);
      for (const message of messages) if (!this.isOver) inbox?.message(message, 0, message.length);
      inbox?.ended();
    } catch (error) {
      this.refused(
        error instanceof JsonError ? new EtcdError(codes.invalidArgument, error.message) : errorOf(error),
      );
    }
  }

  replied(revision: number, bytes: Buffer, from: number, to: number): void {
    const { buffer, length } = this.#host.answers.frame(revision, bytes, from, to);
    this.send(buffer, 0, length);
    this.end();
  }

  repliedInParts(revision: number, parts: Buffer[]): void {
    if (this.isOver) return;
    parts.unshift(this.#host.answers.frameStart(revision, parts));
    this.client.setCongested(true);
    this.#largeBytes = headBytes + parts[0]!.readUInt32BE(1);
    this.#sendLarge(parts)
      .catch((error: unknown) => this.refused(errorOf(error)))
      .finally(() => {
        this.#largeBytes = 0;
        this.#unread.update();
        this.client.setCongested(false);
      });
  }

  /** Converts a framed message to JSON in time slices, as fast as the client reads it. */
  async #sendLarge(parts: Buffer[]): Promise<void> {
    const { clock } = this.#host;
    const frame = Buffer.allocUnsafeSlow(this.#largeBytes);
    for (let at = 0; parts.length > 0; await yieldToEventLoop(clock)) at += parts.shift()!.copy(frame, at);
    if (this.isOver) return;
    this.#response.setHeader("content-type", "application/json");
    let text = "";
    for (const piece of toJsonPieces(this.#method.response, frame, headBytes, frame.length)) {
      text += piece;
      if (text.length < textPerTurn) continue;
      if (!this.#write(text))
        await new Promise<void>((resolve) => {
          this.onDrained = resolve;
          this.onOver = resolve;
        });
      text = "";
      await yieldToEventLoop(clock);
      if (this.isOver) return;
    }
    this.#unaryBody = text;
    this.end();
  }

  send(frames: Buffer, from: number, to: number): boolean {
    if (this.#method.streamsResponses) this.#host.review(this);
    if (this.isOver) return true;
    let text: string;
    try {
      text = this.#textOf(frames, from, to);
    } catch (error) {
      // The JSON exceeds the maximum string length. Do not rethrow: the caller may be applying a log entry,
      // which must not throw.
      if (!isBuiltInError(error, "RangeError")) throw error;
      this.refused(tooLong);
      return true;
    }
    if (!this.#response.headersSent) this.#response.setHeader("content-type", "application/json");
    if (this.#method.streamsResponses) return this.#writeChunk([text]);
    this.#unaryBody = text;
    return true;
  }

  sendRaw(buffers: readonly Buffer[]): boolean {
    this.#host.review(this);
    if (this.isOver) return true;
    let hasRoom = true;
    const line: Buffer[] = [];
    for (const bytes of buffers) {
      line.push(bytes);
      if (bytes.at(-1) === newline) hasRoom = this.#writeChunk(line.splice(0));
    }
    return hasRoom;
  }

  /** Writes parts as one HTTP chunk without copying them, because a client may parse each chunk as a message. */
  #writeChunk(parts: readonly (string | Buffer)[]): boolean {
    const response = this.#response;
    if (!response.headersSent) response.writeHead(200);
    const { chunkedEncoding } = response;
    const size = parts.reduce((sum, part) => sum + Buffer.byteLength(part), 0);
    const pieces = chunkedEncoding ? [`${size.toString(16)}\r\n`, ...parts, "\r\n"] : parts;
    // Depending on its release, Node.js would make a chunk of each write, or one of all writes in a tick.
    response.chunkedEncoding = false;
    let hasRoom = true;
    for (const piece of pieces) hasRoom = this.#write(piece);
    response.chunkedEncoding = chunkedEncoding;
    return hasRoom;
  }

  /** Returns false if the caller should wait for `onDrained`. */
  #write(data: string | Buffer): boolean {
    const hasRoom = this.#response.write(data, () => {
      this.sentBytes += data.length;
    });
    if (!hasRoom) this.#countSoon();
    return hasRoom;
  }

  /** Counts the unread output in a microtask, because it may disconnect clients and the caller may be applying a write. */
  #countSoon(): void {
    realMicrotask(() => this.#unread.update());
  }

  #textOf(frames: Buffer, from: number, to: number): string {
    const { response, streamsResponses } = this.#method;
    let text = "";
    for (let at = from; at < to;) {
      const end = at + headBytes + frames.readUInt32BE(at + 1);
      const json = toJson(response, decode(response, frames, at + headBytes, end));
      text += streamsResponses ? `{"result":${json}}\n` : json;
      at = end;
    }
    return text;
  }

  end(): void {
    if (this.isOver) return;
    this.#response.end(this.#unaryBody);
    if (this.#response.writableLength > 0) this.#countSoon();
    this.#close(codes.ok);
  }

  review(): void {
    this.#host.review(this);
  }

  refused(error: EtcdError): void {
    if (this.isOver) return;
    JsonCall.refuse(this.#response, error);
    this.#close(error.code);
  }

  #close(code: number): void {
    if (this.isOver) return;
    this.isOver = true;
    this.#host.answered(this.pass, this.#method, this.#startMs, code);
    this.#host.longCalls.delete(this);
    this.#host.deadlines.remove(this);
    this.onOver();
  }

  /** Ends a response with an error, even if messages have already been sent. */
  static refuse(response: ServerResponse, { code, message }: EtcdError): void {
    const status = httpStatuses[code] ?? 500;
    if (response.headersSent) {
      response.end(`${JSON.stringify({ error: { grpc_code: code, http_code: status, message } })}\n`);
      return;
    }
    response.writeHead(status, { "content-type": "application/json" });
    // Different client versions read the error text from different fields.
    response.end(JSON.stringify({ error: message, message, code }));
  }
}

/** Maps gRPC status codes to the HTTP statuses that etcd's gateway uses. */
const httpStatuses: Readonly<Record<number, number>> = {
  [codes.canceled]: 408,
  [codes.invalidArgument]: 400,
  [codes.deadlineExceeded]: 504,
  [codes.notFound]: 404,
  [codes.permissionDenied]: 403,
  [codes.resourceExhausted]: 429,
  [codes.failedPrecondition]: 412,
  [codes.outOfRange]: 400,
  [codes.unimplemented]: 501,
  [codes.unavailable]: 503,
  [codes.unauthenticated]: 401,
};

const tooLong = new EtcdError(
  codes.resourceExhausted,
  "etcdserver: the response is too long for JSON: read the range in pages, or use gRPC",
);
const headBytes = 5;
const newline = 0x0a;
/** The number of characters of a large response that are written per event loop iteration. */
const textPerTurn = 262_144;
const ignore = (): void => {};
