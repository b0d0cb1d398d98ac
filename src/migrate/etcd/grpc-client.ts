import http2 from "node:http2";
import { type Address, formatAddress } from "../../base/address.ts";
import { KvorumError } from "../../base/errors.ts";
import { limits } from "../../base/limits.ts";
import { ProtobufWriter } from "../../base/protobuf.ts";
import { decode, encode } from "../../etcd/messages/codec.ts";
import type { Draft, Message, MessageName } from "../../etcd/messages/schema.ts";
import { systemClock } from "../../platform/clock.ts";
import { mostInformativeError, type TlsOptions } from "../../platform/net/net-connect.ts";
import { isUntrustedCertificate } from "../../remote/connection-errors.ts";
import { visible } from "../../remote/escape.ts";

/** An error status returned by a gRPC server. */
export class GrpcError extends KvorumError {
  readonly status: number;

  constructor(status: number, message: string) {
    super("ERR", message);
    this.status = status;
  }
}

/** The inactivity timeout of a call. It is long because etcd may have to scan all its keys. */
const silenceMs = 120_000;
/** The HTTP/2 flow-control window. */
const windowBytes = 4_194_304; // 4 MiB
const framePrefixBytes = 5;

/** A minimal gRPC client for unary calls. */
export class GrpcClient {
  /** The etcd auth token sent with each call, or "" for none. */
  token = "";
  readonly #address: string;
  readonly #session: http2.ClientHttp2Session;
  /** The reject callbacks of all pending calls. */
  readonly #waiting = new Set<(error: KvorumError) => void>();
  #failure: KvorumError | undefined;

  private constructor(address: string, session: http2.ClientHttp2Session) {
    this.#address = address;
    this.#session = session;
    session.on("error", (error) => this.close(mostInformativeError(error).message));
    session.on("close", () => this.close("the connection was closed"));
    session.on("connect", (_, socket) => {
      // Node.js reports a rejected client certificate only on the socket, not on the session.
      socket.on("error", (error: Error) => this.close(reasonOf(error)));
    });
  }

  /** Connects to a server. Rejects with `KvorumError` if the connection fails. */
  static async connect(address: Address, tls: TlsOptions | undefined): Promise<GrpcClient> {
    const name = formatAddress(address);
    const session = http2.connect(`${tls === undefined ? "http" : "https"}://${name}`, {
      ...tls,
      settings: { initialWindowSize: windowBytes, enablePush: false },
    });
    const client = new GrpcClient(name, session);
    const connectMs = limits.commandConnectMs;
    const timer = systemClock.after(connectMs, () => client.close(`did not answer within ${connectMs} ms`));
    try {
      await new Promise<void>((resolve, reject) => {
        client.#waiting.add(reject);
        // Wait for the server's SETTINGS frame, which proves that it speaks HTTP/2.
        session.once("remoteSettings", () => resolve());
      });
    } finally {
      timer.cancel();
    }
    session.setLocalWindowSize(windowBytes);
    return client;
  }

  /**
   * Calls an etcd method, such as KV/Range. Rejects with `GrpcError` if the server returns an error status.
   */
  async call<Request extends MessageName, Response extends MessageName>(
    method: string,
    [request, draft]: readonly [Request, Draft<Request>],
    response: Response,
  ): Promise<Message<Response>> {
    const frame = await this.#exchange(`/etcdserverpb.${method}`, frameOf(request, draft));
    return decode(response, frame, framePrefixBytes);
  }

  /** Closes the connection and rejects all pending calls with `reason`. */
  close(reason: string): void {
    if (this.#failure !== undefined) return;
    const advice = isUntrustedCertificate(reason) ? "; specify the CA certificate with --cacert FILE" : "";
    this.#failure = new KvorumError("ERR", `etcd at ${this.#address}: ${reason}${advice}`);
    for (const reject of this.#waiting) reject(this.#failure);
    this.#session.destroy();
  }

  /** Sends a request frame and resolves with the response frame. */
  #exchange(path: string, frame: Buffer): Promise<Buffer> {
    return new Promise((resolve, reject) => {
      if (this.#failure !== undefined) throw this.#failure;
      this.#waiting.add(reject);
      const stream = this.#session.request({
        ":method": "POST",
        ":path": path,
        "content-type": "application/grpc",
        te: "trailers",
        ...(this.token !== "" && { token: this.token }),
      });
      const parts: Buffer[] = [];
      let status: string | undefined;
      let text = "";
      const note = (headers: http2.IncomingHttpHeaders): void => {
        if (headers["grpc-status"] === undefined) return;
        status = String(headers["grpc-status"]);
        text = decodeURIComponent(String(headers["grpc-message"] ?? ""));
      };
      stream.on("response", note).on("trailers", note);
      stream.on("data", (part: Buffer) => parts.push(part));
      stream.on("error", () => {});
      stream.setTimeout(silenceMs, () => this.close(`did not answer within ${silenceMs} ms`));
      stream.on("close", () => {
        this.#waiting.delete(reject);
        if (status === "0") resolve(Buffer.concat(parts));
        else if (status !== undefined) reject(new GrpcError(Number(status), visible(text)));
        else this.close("a response was interrupted");
      });
      stream.end(frame);
    });
  }
}

/** Extracts the reason from an OpenSSL error message. */
function reasonOf({ message }: Error): string {
  return /:SSL routines:[^:]*:([^:]+):/.exec(message)?.[1] ?? message;
}

/** Encodes a message as an uncompressed, length-prefixed gRPC frame. */
function frameOf<Name extends MessageName>(name: Name, draft: Draft<Name>): Buffer {
  const writer = new ProtobufWriter();
  writer.raw(Buffer.alloc(framePrefixBytes));
  encode(name, draft, writer);
  const frame = writer.take();
  frame.writeUInt32BE(frame.length - framePrefixBytes, 1);
  return frame;
}
