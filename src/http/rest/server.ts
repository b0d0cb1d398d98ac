import { createServer, type Server } from "node:http";
import type { Duplex } from "node:stream";
import type { Address } from "../../base/address.ts";
import { limits } from "../../base/limits.ts";
import type { Timer } from "../../platform/clock.ts";
import { drainAll } from "../../platform/net/bridge.ts";
import { listenOnAll } from "../../platform/net/listener-set.ts";
import type { Listener, Stream, StreamHandler } from "../../platform/net/net.ts";
import { finalHttpResponse } from "../../platform/net/tls-port.ts";
import { PortGuard } from "../../server/access/port-guard.ts";
import type { ServerContext } from "../../server/context.ts";
import { StartupGate } from "../../server/startup-gate.ts";
import { RestConnection } from "./connection.ts";

/** The port of `rest-listen`, which serves Redis commands through the REST API of Upstash. */
export class RestServer {
  readonly #server: ServerContext;
  readonly #isInsecure: boolean;
  readonly #http: Server;
  readonly #guard: PortGuard;
  readonly #gate: StartupGate;
  readonly #connections = new Map<Duplex, RestConnection>();
  readonly #timers: Timer[] = [];
  #listener: Listener | undefined;
  #address: Address | undefined;
  #isSuspended = false;
  #isClosing = false;
  #isClosed = false;

  /** `isInsecure` is the setting `insecure`. */
  constructor(server: ServerContext, isInsecure: boolean) {
    this.#server = server;
    this.#isInsecure = isInsecure;
    this.#guard = new PortGuard(server);
    this.#gate = new StartupGate(server);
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
    const { clock } = this.#server;
    const port = await this.#open(address);
    this.#timers.push(
      clock.every(1_000, () => {
        this.#gate.poll();
        this.#guard.enforce();
        for (const connection of this.#connections.values()) connection.checkIdleTime();
      }),
      clock.every(limits.restKeepAliveMs, () => {
        for (const connection of this.#connections.values()) connection.keepAlive();
      }),
    );
    return port;
  }

  /** Refuses new connections until `resume`, so that a proxy sends their requests to another member. */
  async suspend(): Promise<void> {
    await this.#listener?.drain?.();
    this.#isSuspended = true;
  }

  /** Opens a suspended port once the member has caught up. Rejects with KvorumError if another program has taken it. */
  async resume(): Promise<void> {
    if (!this.#isSuspended) return;
    this.#isSuspended = false;
    await this.#gate.outlastLoading(limits.restCatchUpMsMax, () => !this.#isClosing);
    if (this.#isClosing) return;
    await this.#open(this.#address!);
    if (this.#isClosing) await this.#listener!.close();
  }

  /**
   * Closes the port, completes the requests that have arrived, and closes the connections in order. A request that cannot
   * begin in time gets no response, because clients repeat it if its connection closes, but not after an error.
   */
  async close(): Promise<void> {
    this.#isClosing = true;
    await this.#listener?.drain?.();
    const { clock, shutdown } = this.#server;
    const startMs = clock.monotonicMs();
    await drainAll(clock, limits.drainMsMax, () => this.#connections.values());
    await shutdown.awaitWrites(startMs, () => this.#connections.size > 0);
    this.#isClosed = true;
    for (const connection of this.#connections.values()) connection.interrupt();
    this.#gate.stop();
    for (const timer of this.#timers) timer.cancel();
    this.#http.close();
  }

  async #open(address: Address): Promise<number> {
    const { parts, settings } = this.#server;
    this.#listener = await listenOnAll(parts.net, address, {
      flag: "--rest-listen",
      protocols: ["http/1.1", "http/1.0"],
      ...settings.keepAliveOptions(),
      accept: (stream) => this.#accept(stream),
      refuse: () => finalHttpResponse(503, JSON.stringify({ error: this.#server.refuse().slice(1, -2) })),
    });
    this.#address = { ...address, port: this.#listener.port };
    return this.#listener.port;
  }

  #accept(stream: Stream): StreamHandler {
    const connection = new RestConnection(this.#server, stream, this.#gate, this.#isInsecure);
    const { duplex } = connection;
    this.#connections.set(duplex, connection);
    duplex.on("close", () => {
      this.#connections.delete(duplex);
      this.#guard.leave(stream);
    });
    const error = this.#guard.enter(
      stream,
      () => !connection.hasLoggedIn,
      () => connection.isDelayed,
    );
    if (this.#isClosed) duplex.destroy();
    else if (error === "") this.#http.emit("connection", duplex);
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
