import { createServer, type IncomingMessage, type Server, type ServerResponse } from "node:http";
import { limits } from "../../base/limits.ts";
import { ByteCollector } from "../../base/memory/byte-collector.ts";
import type { Clock } from "../../platform/clock.ts";
import { Bridge, drainAll } from "../../platform/net/bridge.ts";
import type { Net, Stream, StreamHandler } from "../../platform/net/net.ts";
import type { StartupGate } from "../../server/startup-gate.ts";
import type { CallHost, Method } from "../calls/call.ts";
import type { Client } from "../calls/client.ts";
import { CallCredentials } from "../calls/credentials.ts";
import { codes, errorOf, timedOut } from "../calls/status.ts";
import { JsonCall } from "./json-call.ts";
import { methodPaths } from "./paths.ts";

export interface Page {
  readonly status?: number;
  readonly type: string;
  readonly text: string;
  readonly headers?: Readonly<Record<string, string>>;
}

/** The handlers of the non-API HTTP endpoints, such as /health, by path. */
export type Pages = Readonly<
  Record<string, (request: IncomingMessage, client: Client) => Page | Promise<Page>>
>;

/** Serves HTTP/1.1 on the gRPC port: etcd's JSON gateway, and the health and metrics endpoints. */
export class Gateway {
  readonly #host: CallHost;
  readonly #pages: Pages;
  readonly #gate: StartupGate;
  readonly #http: Server;
  readonly #clients = new WeakMap<object, Client>();
  readonly #bridges = new Map<object, Bridge>();

  /** `pages` are the handlers of the non-API HTTP endpoints, such as /version. `gate` does not delay them. */
  constructor(host: CallHost, pages: Pages, gate: StartupGate) {
    this.#gate = gate;
    this.#host = host;
    this.#pages = pages;
    this.#http = createServer((request, response) => this.#serve(request, response));
    // Connections are injected from our own listener, but Node.js only starts enforcing header timeouts on
    // the "listening" event.
    this.#http.emit("listening");
  }

  /** Hands an accepted connection to the HTTP server. */
  accept(stream: Stream, client: Client, arrivals: Net["arrivals"]): StreamHandler {
    client.usesGateway = true;
    const bridge = new Bridge(stream, arrivals);
    this.#clients.set(bridge.duplex, client);
    this.#bridges.set(bridge.duplex, bridge);
    bridge.duplex.on("close", () => this.#bridges.delete(bridge.duplex));
    this.#http.emit("connection", bridge.duplex);
    return bridge;
  }

  /** Answers the requests that have arrived, and closes the connections in order. */
  async close(clock: Clock): Promise<void> {
    await drainAll(clock, limits.shutdownMsMax, () => this.#bridges.values());
    this.#http.close();
  }

  #serve(request: IncomingMessage, response: ServerResponse): void {
    if (!this.#bridges.get(request.socket)?.admits(response)) return;
    const path = (request.url ?? "").split("?", 1)[0]!;
    const page = Object.hasOwn(this.#pages, path) ? this.#pages[path] : undefined;
    const method = methodPaths.get(path.replace(/^\/v3(?:alpha|beta)?\//, ""));
    // Reject cross-site browser requests (CSRF). Otherwise any website open in a local browser could write
    // here.
    if (request.headers["sec-fetch-site"] === "cross-site") sendPlainText(response, 403, "Forbidden");
    else if (page !== undefined)
      Promise.resolve(page(request, this.#clients.get(request.socket)!)).then(
        (found) => sendPage(response, found),
        (error: unknown) => JsonCall.refuse(response, errorOf(error)),
      );
    else if (method === undefined || !path.startsWith("/v3")) sendPlainText(response, 404, "Not Found");
    else if (request.method !== "POST") sendPlainText(response, 405, "Method Not Allowed");
    else {
      const call = (hasTimedOut: boolean): void =>
        hasTimedOut ? JsonCall.refuse(response, timedOut) : this.#call(request, response, method);
      request.on("close", () => this.#gate.cancel(call));
      this.#gate.whenOpen(call);
    }
  }

  #call(request: IncomingMessage, response: ServerResponse, path: string): void {
    const client = this.#clients.get(request.socket)!;
    const credentials = new CallCredentials();
    credentials.path = path;
    credentials.token = request.headers.authorization ?? "";
    let method: Method;
    try {
      method = this.#host.admit(client, credentials, false);
    } catch (error) {
      const refusal = errorOf(error);
      this.#host.answered(credentials, undefined, 0, refusal.code);
      JsonCall.refuse(response, refusal);
      return;
    }
    // JSON has the message in base64, which is a third longer, plus field names and whitespace.
    const bytesMax = client.isUnauthenticated
      ? limits.unauthenticatedRequestBytesMax
      : 2 * this.#host.messageBytesMax;
    const body = new ByteCollector();
    let bytes = 0;
    request.on("data", (part: Buffer) => {
      bytes += part.length;
      if (bytes <= bytesMax) {
        body.add(part);
        client.memory.add(part.length);
      } else if (!response.headersSent) {
        response.setHeader("connection", "close");
        sendPlainText(response, 413, "Request Entity Too Large");
      }
    });
    const abandoned = (): void => {
      const code = bytes > bytesMax ? codes.resourceExhausted : codes.canceled;
      this.#host.answered(credentials, undefined, 0, code);
    };
    response.on("close", abandoned);
    request.on("end", () => {
      client.memory.subtract(body.length);
      if (response.headersSent || response.destroyed) return;
      response.off("close", abandoned);
      const call = new JsonCall(client, credentials, response, method, this.#host);
      this.#host.review(call);
      if (!call.isOver) call.take(body.take().toString(), request.headers["grpc-timeout"]?.toString());
    });
  }
}

function sendPage(response: ServerResponse, { status = 200, type, text, headers }: Page): void {
  response.writeHead(status, { "content-type": type, "content-length": Buffer.byteLength(text), ...headers });
  response.end(text);
}

function sendPlainText(response: ServerResponse, status: number, text: string): void {
  sendPage(response, { status, type: "text/plain; charset=utf-8", text: `${text}\n` });
}
