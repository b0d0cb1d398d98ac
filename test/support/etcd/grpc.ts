import { once } from "node:events";
import http2 from "node:http2";
import type { Socket } from "node:net";
import { ProtobufWriter } from "../../../src/base/protobuf.ts";
import { decode, encode } from "../../../src/etcd/messages/codec.ts";
import type { Draft, Message, MessageName } from "../../../src/etcd/messages/schema.ts";

/** An error status returned by a gRPC server. */
export class GrpcError extends Error {
  readonly code: number;

  constructor(code: number, text: string) {
    super(text);
    this.code = code;
  }
}

/**
 * A minimal gRPC client on the HTTP/2 module of Node.js. It shares only the protobuf messages with the
 * server's code.
 */
export class GrpcClient implements AsyncDisposable {
  readonly #session: http2.ClientHttp2Session;

  private constructor(session: http2.ClientHttp2Session) {
    this.#session = session;
    session.on("error", () => {});
  }

  /**
   * Connects to a server. `initialWindowSize` is how many bytes of each response the server may send before
   * `allow` is called.
   */
  static async connect(
    port: number,
    host: string = "127.0.0.1",
    initialWindowSize: number = 65_535,
  ): Promise<GrpcClient> {
    const session = http2.connect(`http://${host}:${port}`, { settings: { initialWindowSize } });
    await once(session, "connect");
    return new GrpcClient(session);
  }

  /** Like `connect`, on a connected socket. */
  static over(socket: Socket, initialWindowSize: number = 65_535): GrpcClient {
    const options = {
      createConnection: () => socket,
      settings: { initialWindowSize },
      maxSessionMemory: 100,
    };
    return new GrpcClient(http2.connect("http://localhost", options));
  }

  /** Calls a method, such as KV/Put, with one request and one response. Rejects with GrpcError. */
  async call<Request extends MessageName, Response extends MessageName>(
    method: string,
    [request, draft]: readonly [Request, Draft<Request>],
    response: Response,
    metadata: Readonly<Record<string, string>> = {},
  ): Promise<Message<Response>> {
    const call = this.open(method, request, response, metadata);
    call.send(draft);
    call.endRequests();
    const { value } = await call.next();
    // The status arrives in the trailers, after the message.
    await call.next();
    if (value === undefined) throw new Error(`${method} has answered nothing`);
    return value;
  }

  /** Opens a bidirectional streaming call. */
  open<Request extends MessageName, Response extends MessageName>(
    method: string,
    request: Request,
    response: Response,
    metadata: Readonly<Record<string, string>> = {},
  ): GrpcCall<Request, Response> {
    const path = method.includes(".") ? `/${method}` : `/etcdserverpb.${method}`;
    const stream = this.#session.request({
      ...{ ":method": "POST", ":path": path, "content-type": "application/grpc", te: "trailers" },
      ...metadata,
    });
    return new GrpcCall(stream, request, response);
  }

  /** Sets the HTTP/2 flow control window of each response, in bytes. */
  allow(initialWindowSize: number): void {
    this.#session.settings({ initialWindowSize });
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#session.destroy();
  }
}

/** One gRPC call. `next` returns the server's messages, and throws GrpcError for a status other than 0. */
export class GrpcCall<Request extends MessageName, Response extends MessageName> {
  readonly #stream: http2.ClientHttp2Stream;
  readonly #request: Request;
  readonly #messages: AsyncGenerator<Message<Response>, undefined>;
  #status: http2.IncomingHttpHeaders = {};

  constructor(stream: http2.ClientHttp2Stream, request: Request, response: Response) {
    this.#stream = stream;
    this.#request = request;
    const note = (headers: http2.IncomingHttpHeaders): void => {
      if (headers["grpc-status"] !== undefined) this.#status = headers;
    };
    stream.on("response", note);
    stream.on("trailers", note);
    // `next` throws the error, unless the call was abandoned.
    stream.on("error", () => {});
    this.#messages = this.#read(response);
  }

  send(draft: Draft<Request>): void {
    const writer = new ProtobufWriter();
    writer.raw(Buffer.alloc(5));
    encode(this.#request, draft, writer);
    const frame = writer.take();
    frame.writeUInt32BE(frame.length - 5, 1);
    this.#stream.write(frame);
  }

  endRequests(): void {
    this.#stream.end();
  }

  cancel(): void {
    this.#stream.close(http2.constants.NGHTTP2_CANCEL);
  }

  next(): Promise<IteratorResult<Message<Response>, undefined>> {
    return this.#messages.next();
  }

  async *#read(response: Response): AsyncGenerator<Message<Response>, undefined> {
    let bytes: Buffer = Buffer.alloc(0);
    const parts: Buffer[] = [];
    let partBytes = 0;
    for await (const part of this.#stream) {
      parts.push(part);
      partBytes += part.length;
      if (bytes.length >= 5 && bytes.length + partBytes < 5 + bytes.readUInt32BE(1)) continue;
      bytes = Buffer.concat([bytes, ...parts.splice(0)]);
      partBytes = 0;
      while (bytes.length >= 5 && bytes.length >= 5 + bytes.readUInt32BE(1)) {
        const end = 5 + bytes.readUInt32BE(1);
        yield decode(response, bytes, 5, end);
        bytes = bytes.subarray(end);
      }
    }
    const code = Number(this.#status["grpc-status"] ?? -1);
    if (code !== 0) throw new GrpcError(code, decodeURIComponent(String(this.#status["grpc-message"] ?? "")));
    return undefined;
  }
}
