import { createServer, type IncomingMessage, type Server, type ServerResponse } from "node:http";
import { type Address, isWildcardHost, type ListenAddress } from "../base/address.ts";
import { KvorumError } from "../base/errors.ts";
import { limits } from "../base/limits.ts";
import { Bridge, drainAll } from "../platform/net/bridge.ts";
import { listenOnAll } from "../platform/net/listener-set.ts";
import type { Listener, Stream, StreamHandler } from "../platform/net/net.ts";
import { finalHttpResponse } from "../platform/net/tls-port.ts";
import { hostOf } from "../server/access/host.ts";
import {
  type Access,
  accessOf,
  loginChallenge,
  permissionOf,
  senderOf,
} from "../server/access/http-login.ts";
import { etcdHealth, unreadiness } from "../server/cluster/readiness.ts";
import type { ServerContext } from "../server/context.ts";
import type { Refusal } from "./api.ts";
import { describeSender, executeCommands, follow } from "./commands.ts";
import { Consoles } from "./consoles.ts";
import { dashboardFile, dashboardHeaders, otherDashboards } from "./dashboard-files.ts";
import { HttpError } from "./http-error.ts";
import type { InnerClient } from "./inner-client.ts";
import { metricsOf } from "./metrics.ts";
import { allMetricsOf, type MetricsPort, usesEtcdAuthentication } from "./metrics-port.ts";
import { Observer } from "./observer.ts";
import { isAllowedOrigin } from "./origin.ts";

interface Answer {
  readonly status: number;
  readonly type?: string;
  readonly text: string;
  readonly headers?: Readonly<Record<string, string>>;
}

interface Dashboard {
  readonly observer: Observer;
  readonly consoles: Consoles;
}

/** The HTTP server for health checks, metrics and the dashboard. */
export class HttpServer {
  /**
   * The address that browsers use to reach this port. Undefined before `listen`, or if it is a wildcard
   * address and none was announced.
   */
  address: Address | undefined;
  readonly #server: ServerContext;
  readonly #http: Server;
  readonly #metricsPort: MetricsPort | undefined;
  readonly #dashboard: Dashboard | undefined;
  /** The open connections by the socket of their requests, oldest first. */
  readonly #connections = new Map<object, { readonly stream: Stream; readonly bridge: Bridge }>();
  /** The clients of the requests to /api/commands whose responses have not been sent. */
  readonly #executing = new Set<InnerClient>();
  #isDraining = false;
  #listener: Listener | undefined;

  /** With `metricsPort`, the server has neither the dashboard nor its API. */
  constructor(server: ServerContext, metricsPort?: MetricsPort) {
    this.#server = server;
    this.#metricsPort = metricsPort;
    if (metricsPort === undefined)
      this.#dashboard = { observer: new Observer(server), consoles: new Consoles(server) };
    this.#http = createServer(
      {
        headersTimeout: limits.httpRequestMsMax,
        requestTimeout: limits.httpRequestMsMax,
        connectionsCheckingInterval: limits.httpRequestMsMax / 10,
      },
      (request, response) => void this.#serve(request, response),
    );
    // Connections are injected from our own listener, but Node.js only starts enforcing request timeouts on
    // the "listening" event.
    this.#http.emit("listening");
  }

  /**
   * Starts listening and returns the port. `announced` is the address that browsers use, if it differs from
   * the listen address.
   */
  async listen(address: ListenAddress, announced: Address | undefined): Promise<number> {
    this.#listener = await listenOnAll(this.#server.parts.net, address, {
      flag: this.#metricsPort ? "--metrics-listen" : "--http-listen",
      allowsPlain: this.#metricsPort?.allowsPlain === true,
      protocols: ["http/1.1", "http/1.0"],
      ...this.#server.settings.keepAliveOptions(),
      answerProbe: (first) => this.#answerProbe(first),
      accept: (stream) => this.#accept(stream),
    });
    const own = { host: address.host, port: this.#listener.port };
    this.address = announced ?? (isWildcardHost(own.host) ? undefined : own);
    return own.port;
  }

  /** Refuses further commands, and completes the requests that are executing some. Health checks are still answered. */
  async drain(): Promise<void> {
    this.#isDraining = true;
    await drainAll(this.#server.clock, limits.drainMsMax, () =>
      [...this.#executing].map((client) => ({ drain: () => client.unblock() })),
    );
  }

  async close(): Promise<void> {
    this.#dashboard?.observer.close();
    await this.#listener?.close();
    this.#http.close();
    for (const { stream } of this.#connections.values()) stream.destroy();
  }

  #accept(stream: Stream): StreamHandler {
    const bridge = new Bridge(stream);
    const { duplex } = bridge;
    if (this.#connections.size >= limits.httpConnectionsMax) this.#makeRoomFor(stream);
    this.#connections.set(duplex, { stream, bridge });
    duplex.on("close", () => this.#connections.delete(duplex));
    this.#http.emit("connection", duplex);
    return bridge;
  }

  /**
   * Closes a connection of the host that has the most, if possible an idle one. Rejecting new connections instead
   * would let one host make all health checks fail.
   */
  #makeRoomFor(newStream: Stream): void {
    const all = [...this.#connections.values()];
    const counts = new Map([[hostOf(newStream.remoteAddress), 1]]);
    for (const { stream } of all) {
      const host = hostOf(stream.remoteAddress);
      counts.set(host, (counts.get(host) ?? 0) + 1);
    }
    const maxCount = Math.max(...counts.values());
    const candidates = all.filter(({ stream }) => counts.get(hostOf(stream.remoteAddress)) === maxCount);
    const idle = candidates.filter(({ bridge }) => bridge.idleness !== undefined);
    const unused = idle.filter(({ bridge }) => bridge.idleness === "unused");
    // A few unused connections are probably about to send their first request.
    const { stream, bridge } = (unused.length > idle.length / 4 ? unused[0] : idle[0]) ?? candidates[0]!;
    this.#connections.delete(bridge.duplex);
    stream.destroy();
  }

  async #serve(request: IncomingMessage, response: ServerResponse): Promise<void> {
    const path = (request.url ?? "").split("?", 1)[0]!;
    let answer: Answer | undefined;
    try {
      answer =
        this.#dashboard && path.startsWith("/api/")
          ? await this.#handleApiRequest(this.#dashboard, path, request, response)
          : await this.#handleRequest(path, request);
    } catch (error) {
      answer = errorResponse(error);
    }
    request.resume();
    if (answer === undefined || response.headersSent || response.destroyed) return;
    const { status, type = "text/plain; charset=utf-8", text, headers } = answer;
    response.writeHead(status, {
      "content-type": type,
      "content-length": Buffer.byteLength(text),
      "cache-control": "no-store",
      ...headers,
    });
    response.end(request.method === "HEAD" ? undefined : text);
  }

  async #handleRequest(path: string, request: IncomingMessage): Promise<Answer> {
    if (request.method !== "GET" && request.method !== "HEAD")
      return { status: 405, text: "only GET and HEAD are answered here\n", headers: { allow: "GET, HEAD" } };
    const probe = this.#probe(path);
    if (probe !== undefined) return probe;
    switch (path) {
      case "/metrics": {
        const port = this.#metricsPort;
        const denied =
          port && usesEtcdAuthentication(this.#server) ? undefined : denials[await this.#accessOf(request)];
        if (denied !== undefined) return denied;
        return {
          status: 200,
          type: "text/plain; version=0.0.4; charset=utf-8",
          text: port ? allMetricsOf(this.#server, port) : metricsOf(this.#server),
        };
      }
      default: {
        if (this.#metricsPort)
          return { status: 404, text: "this port serves only /metrics, /health, /livez and /readyz\n" };
        const file = dashboardFile(path);
        if (file !== undefined) return { status: 200, ...file, headers: dashboardHeaders(this.#server) };
        return { status: 404, text: "there are /, /metrics, /healthz and /readyz\n" };
      }
    }
  }

  /**
   * Handles a dashboard API request. Returns undefined if the response is being streamed or the connection
   * has closed.
   */
  async #handleApiRequest(
    { observer, consoles }: Dashboard,
    path: string,
    request: IncomingMessage,
    response: ServerResponse,
  ): Promise<Answer | undefined> {
    if (!isAllowedOrigin(this.#server, request))
      throw new HttpError(403, "only the pages of this cluster's members may ask here");
    const { origin } = request.headers;
    if (origin !== undefined) {
      response.setHeader("access-control-allow-origin", origin);
      response.setHeader("vary", "origin");
    }
    const stream = this.#connections.get(request.socket)?.stream;
    if (stream === undefined) return undefined;
    switch (`${request.method} ${path}`) {
      case "GET /api/overview": {
        const user = await senderOf(this.#server, request, stream);
        const access = permissionOf(this.#server, user);
        if (access !== "allowed") {
          // With these details, the dashboard can still switch to another member.
          const details =
            access === "unknown"
              ? { addresses: otherDashboards(this.#server) }
              : { layout: observer.layout() };
          const refusal: Refusal = { error: deniedTexts[access], needsLogin: true, ...details };
          return json(refusal, access === "unknown" ? 401 : 403);
        }
        const query = new URL(request.url!, "http://node").searchParams;
        return json(observer.overview(user!, Number(query.get("since")), Number(query.get("event"))));
      }
      case "GET /api/user":
        return json(await describeSender(this.#server, request, stream));
      case "POST /api/commands":
      // It has its own path because members of release 0.6.0 would ignore `expected`.
      case "POST /api/commands/checked":
        return json(
          await executeCommands(this.#server, request, stream, (client) => this.#begin(client, response)),
        );
      case "POST /api/follow":
        await follow(this.#server, request, response, stream);
        return undefined;
      case "POST /api/console":
        await consoles.open(request, response, stream);
        return undefined;
      case "POST /api/console/input":
        await consoles.input(request, stream);
        return json({});
      default:
        if (request.method === "OPTIONS") return { status: 204, text: "", headers: preflight };
        throw new HttpError(
          404,
          "unknown route: use GET /api/overview or /api/user, or POST /api/commands, /api/follow or /api/console",
        );
    }
  }

  /** Registers a request that is about to execute commands. Throws HttpError during a shutdown. */
  #begin(client: InnerClient, response: ServerResponse): void {
    if (this.#isDraining)
      throw new HttpError(503, "this member is stopping: nothing was executed, use another member");
    if (response.destroyed) return;
    this.#executing.add(client);
    response.once("close", () => this.#executing.delete(client));
  }

  /**
   * Serves the health probes over unencrypted HTTP even if the port requires TLS, because they have no client
   * certificate.
   */
  #answerProbe(first: Buffer): string | undefined {
    const [, path = ""] = /^GET (\/\w+)[ ?]/.exec(first.toString("latin1", 0, 16)) ?? [];
    const probe = this.#probe(path);
    return probe && finalHttpResponse(probe.status, probe.text);
  }

  /** Returns the response if `path` is a health probe. /livez and /health are etcd's. */
  #probe(path: string): Answer | undefined {
    if (path === "/healthz" || path === "/livez") return healthy;
    if (path === "/health") return { ...etcdHealth(this.#server), type: "application/json" };
    if (path !== "/readyz") return undefined;
    const reason = unreadiness(this.#server);
    return reason === "" ? healthy : { status: 503, text: `${reason}\n` };
  }

  async #accessOf(request: IncomingMessage): Promise<Access> {
    const stream = this.#connections.get(request.socket)?.stream;
    return stream === undefined ? "unknown" : accessOf(this.#server, request, stream);
  }
}

/** The liveness response. Responding at all shows that the process is working. */
const healthy: Answer = { status: 200, text: "ok\n" };

function json(value: unknown, status = 200): Answer {
  return { status, type: "application/json", text: JSON.stringify(value) };
}

function errorResponse(error: unknown): Answer {
  if (error instanceof HttpError) return json(error.answer, error.status);
  if (error instanceof KvorumError)
    return errorResponse(new HttpError(503, `${error.code} ${error.message}`));
  return { status: 500, text: `${error instanceof Error ? error.message : String(error)}\n` };
}

/** CORS preflight headers that let the dashboard served by another member send authenticated requests. */
const preflight = {
  "access-control-allow-headers": "authorization, content-type",
  "access-control-allow-methods": "GET, POST",
  "access-control-max-age": "600",
};

const deniedTexts = {
  unknown: "log in as a user who may use INFO",
  forbidden: "this user may not use INFO, so it may not see these metrics",
} as const;

const denials: Readonly<Record<Access, Answer | undefined>> = {
  allowed: undefined,
  unknown: {
    status: 401,
    text: `${deniedTexts.unknown}\n`,
    headers: loginChallenge,
  },
  forbidden: { status: 403, text: `${deniedTexts.forbidden}\n` },
};
