import { createServer, type Server } from "node:http";
import type { Duplex } from "node:stream";
import type { Address } from "../../base/address.ts";
import { limits } from "../../base/limits.ts";
import type { Timer } from "../../platform/clock.ts";
import { listenOnAll } from "../../platform/net/listener-set.ts";
import type { Listener, Stream, StreamHandler } from "../../platform/net/net.ts";
import { finalHttpResponse } from "../../platform/net/tls-port.ts";
import { PortGuard } from "../../server/access/port-guard.ts";
import type { ServerContext } from "../../server/context.ts";
import { RestConnection } from "./connection.ts";

/** The port of `rest-listen`, which serves Redis commands through the REST API of Upstash. */
export class RestServer {
  readonly #server: ServerContext;
  readonly #isInsecure: boolean;
  readonly #http: Server;
  readonly #guard: PortGuard;
  readonly #connections = new Map<Duplex, RestConnection>();
  readonly #timers: Timer[] = [];
  #listener: Listener | undefined;

  /** `isInsecure` is the setting `insecure`. */
  constructor(server: ServerContext, isInsecure: boolean) {
    this.#server = server;
    this.#isInsecure = isInsecure;
    this.#guard = new PortGuard(server);
    server.releaseIdleClient = () => {
      for (const connection of this.#connections.values()) if (connection.releaseIdleClient()) return true;
      return false;
    };
    this.#http = createServer(
      {
        headersTimeout: limits.httpRequestMsMax,
        requestTimeout: limits.restRequestMsMax,
        connectionsCheckingInterval: limits.httpRequestMsMax / 10,
        // The setting `timeout` closes idle connections.
        keepAliveTimeout: 0,
      },
      (request, response) => void this.#connections.get(request.socket)?.serve(request, response),
    );
    this.#http.on("clientError", ({ code = "", message }: NodeJS.ErrnoException, socket) => {
      const [status, error] = clientErrors[code] ?? [400, `ERR invalid HTTP request: ${message}`];
      this.#connections.get(socket)?.refuse(finalHttpResponse(status, JSON.stringify({ error })));
    });
    // Node.js enforces its timeouts only after this event, and the connections come from our own listener.
    this.#http.emit("listening");
  }

  /** Starts listening, and returns the port. */
  async listen(address: Address): Promise<number> {
    const { parts, settings, clock } = this.#server;
    this.#listener = await listenOnAll(parts.net, address, {
      flag: "--rest-listen",
      protocols: ["http/1.1", "http/1.0"],
      ...settings.keepAliveOptions(),
      accept: (stream) => this.#accept(stream),
      refuse: () => finalHttpResponse(503, JSON.stringify({ error: this.#server.refuse().slice(1, -2) })),
    });
    this.#timers.push(
      clock.every(1_000, () => {
        this.#guard.enforce();
        for (const connection of this.#connections.values()) connection.checkIdleTime();
      }),
      clock.every(limits.restKeepAliveMs, () => {
        for (const connection of this.#connections.values()) connection.keepAlive();
      }),
    );
    return this.#listener.port;
  }

  /** Stops accepting requests. Clients repeat one at another member if its connection closes, but not after an error. */
  async drain(): Promise<void> {
    await this.#listener?.close();
    for (const connection of this.#connections.values()) connection.closeWhenIdle();
  }

  /** Closes the remaining connections. Call it after `drain`, once the node has answered its clients. */
  close(): void {
    for (const timer of this.#timers) timer.cancel();
    this.#http.close();
    for (const duplex of this.#connections.keys()) duplex.destroy();
  }

  #accept(stream: Stream): StreamHandler {
    const connection = new RestConnection(this.#server, stream, this.#isInsecure);
    const { duplex } = connection;
    this.#connections.set(duplex, connection);
    duplex.on("close", () => {
      this.#connections.delete(duplex);
      this.#guard.leave(stream);
    });
    const error = this.#guard.enter(stream, () => !connection.hasLoggedIn);
    if (error === "") this.#http.emit("connection", duplex);
    else connection.refuse(finalHttpResponse(503, JSON.stringify({ error })));
    return connection;
  }
}

const clientErrors: Readonly<Record<string, readonly [status: number, error: string]>> = {
  ERR_HTTP_REQUEST_TIMEOUT: [
    408,
    `ERR the headers of a request must arrive within ${limits.httpRequestMsMax / 1_000} s, and its body within ${limits.restRequestMsMax / 1_000} s`,
  ],
  HPE_HEADER_OVERFLOW: [431, "TOO_LARGE the URL and headers are too long: send the command in the body"],
};
