import { type Address, isWildcardHost, type ListenAddress } from "../base/address.ts";
import { limits } from "../base/limits.ts";
import { BufferPool } from "../base/memory/buffer-pool.ts";
import { type Clock, sleep, type Timer } from "../platform/clock.ts";
import { listenOnAll } from "../platform/net/listener-set.ts";
import type { Listener, Stream, StreamHandler } from "../platform/net/net.ts";
import type { Random } from "../platform/random.ts";
import { realMicrotask } from "../platform/real-time.ts";
import { catchUp } from "../replica/caller.ts";
import type { MemberChanges } from "../replica/contract.ts";
import { PortGuard } from "../server/access/port-guard.ts";
import { topologyOf } from "../server/cluster/topology.ts";
import type { ServerContext } from "../server/context.ts";
import { StartupGate } from "../server/startup-gate.ts";
import { EtcdStats } from "../server/stats/etcd-stats.ts";
import { ResponseEncoder } from "./calls/answers.ts";
import type { Call, CallHost, Method } from "./calls/call.ts";
import { Client, requestBytesMaxOf } from "./calls/client.ts";
import type { CallCredentials } from "./calls/credentials.ts";
import { CallDeadlines } from "./calls/deadlines.ts";
import type { Store } from "./calls/lane.ts";
import { codes, EtcdError, errorOf, etcdError, noLeader, stopped } from "./calls/status.ts";
import { UnreadOutput } from "./calls/unread-output.ts";
import { FirstRanges } from "./first-ranges.ts";
import { Gateway } from "./gateway/gateway.ts";
import { GrpcCall } from "./grpc/grpc-call.ts";
import { Http2Connection } from "./http2/connection.ts";
import { identityOf } from "./identity.ts";
import { etcdMetricsOf, type TrafficByMember } from "./metrics.ts";
import { pagesOf } from "./pages.ts";
import { HttpVersionDetector } from "./protocol-detector.ts";
import { Services } from "./services/index.ts";
import { withPermissionCheck } from "./services/permission-checks.ts";
import { DatabaseWatches } from "./watch/database-watches.ts";

/** The cluster-level dependencies of the etcd server. */
export interface EtcdClusterOptions {
  /** The cluster secret, which is not known to clients. Empty if there is none. */
  readonly secret: string;
  /**
   * Returns the interface for membership and leadership changes, or undefined during startup and in in-memory
   * mode.
   */
  readonly changes: () => MemberChanges | undefined;
  /** The traffic with the other members, for the metrics. */
  readonly traffic?: TrafficByMember | undefined;
}

const standaloneCluster: EtcdClusterOptions = { secret: "", changes: () => undefined };

/** The interval for refreshing the IDs and term in response headers, and for enforcing login timeouts. */
const pollIntervalMs = 100;
/**
 * How long after losing the leader a node still accepts calls that require one. etcd needs its election timeout to
 * notice the loss, so the watches of a dead leader's clients can reconnect. Rejecting a watch ends it permanently.
 */
const failoverGraceMs = 1_000;

/**
 * Matches the methods that change keys. They need the key history, because clients read and watch from the
 * revisions in their responses. Ranges and watches start the history themselves, and no other method needs it.
 */
const writesKeys = /^\/(etcdserverpb\.KV\/(?!Range$)|v3lockpb\.|v3electionpb\.)/;

/** Serves etcd's API: gRPC and JSON on one port. */
export class EtcdServer implements CallHost {
  readonly answers: ResponseEncoder = new ResponseEncoder();
  readonly clock: Clock;
  readonly longCalls: Set<Call> = new Set();
  readonly deadlines: CallDeadlines;
  readonly stats: EtcdStats = new EtcdStats();
  /**
   * The address that etcd clients use to reach this node. Undefined before `listen`, or if it is a wildcard
   * address and none was announced.
   */
  address: Address | undefined;
  /** Renders etcd's metrics. */
  readonly metrics: () => string;

  readonly #server: ServerContext;
  readonly #store: Store;
  /** The internal client for requests that the node makes on its own behalf. */
  readonly #ownClient: Client;
  readonly #services: Services;
  readonly #firstRanges: FirstRanges;
  readonly #guard: PortGuard;
  readonly #gate: StartupGate;
  readonly #gateway: Gateway;
  readonly #outputPool = new BufferPool(limits.outputSpareBytes);
  readonly #open = new Map<Stream, HttpVersionDetector>();
  readonly #grpc = new Set<Http2Connection>();
  readonly #toFlush: Http2Connection[] = [];
  #isFlushing = false;
  readonly #pollTimer: Timer;
  #listener: Listener | undefined;
  #isClosing = false;
  #isStartingHistory = false;
  /** The users against which all long-running calls were last checked. */
  #reviewedUsers: unknown;

  constructor(
    server: ServerContext,
    random: Random,
    { secret, changes, traffic = new Map() }: EtcdClusterOptions = standaloneCluster,
  ) {
    this.#server = server;
    this.clock = server.clock;
    server.stats.etcd = this.stats;
    this.deadlines = new CallDeadlines(server.clock);
    this.#guard = new PortGuard(server);
    // In a database of their own, the writes of etcd clients cannot take the memory of search indexes.
    this.#gate = new StartupGate(
      server,
      () => this.#poll(),
      () => server.replica.store.etcdDatabase === 0,
    );
    const { replica, admission, memory, clientMemory, parts, settings, stats } = server;
    this.#store = { replica, admission, memory, clientMemory, parts, settings, stats, gate: this.#gate };
    this.#ownClient = new Client(this.#store, this.#outputPool);
    const watches = new DatabaseWatches(server);
    this.#services = new Services({
      server,
      random,
      watches,
      answers: this.answers,
      ownClient: this.#ownClient,
      address: () => this.address,
      secret,
      changes,
    });
    this.#firstRanges = new FirstRanges(server.replica.store, watches);
    for (const [path, { open, streamsResponses }] of this.#services.methods)
      this.stats.register(path, open ? "bidi_stream" : streamsResponses ? "server_stream" : "unary");
    this.metrics = () => etcdMetricsOf(server, this.stats, traffic);
    const pages = pagesOf(server, this.metrics);
    this.#gateway = new Gateway(this, pages, this.#gate);
    this.#pollTimer = server.clock.every(pollIntervalMs, () => this.#poll());
    this.#poll();
  }

  /**
   * Starts listening and returns the port. `announced` is the address that clients use, if it differs from
   * the listen address.
   */
  async listen(address: ListenAddress, announced: Address | undefined): Promise<number> {
    const { settings, parts } = this.#server;
    const bytesMax = requestBytesMaxOf(settings);
    if (bytesMax < settings.etcdRequestBytesMax)
      parts.logger.error(
        `etcd-max-request-bytes is lowered to ${bytesMax}; give this node more memory for larger requests`,
      );
    this.#listener = await listenOnAll(parts.net, address, {
      flag: "--etcd-listen",
      // Prefer HTTP/1.1 in ALPN. HTTP/2 here serves only gRPC, whose clients offer nothing else, while
      // browsers and curl offer both.
      protocols: ["http/1.1", "h2", "http/1.0"],
      ...settings.keepAliveOptions(),
      accept: (stream) => this.#accept(stream),
    });
    const own = { host: address.host, port: this.#listener.port };
    this.address = announced ?? (isWildcardHost(own.host) ? undefined : own);
    return own.port;
  }

  /** Makes the gRPC health service report NOT_SERVING. Calls are still accepted. */
  beginShutdown(): void {
    this.#services.health.stop();
  }

  /** Stops accepting calls, completes those in flight, and ends watches and other long-running calls. */
  async close(): Promise<void> {
    if (this.#isClosing) return;
    this.#isClosing = true;
    const { clock } = this.#server;
    await this.#listener?.close();
    this.#server.pause.end();
    for (const [stream, { hasBegun }] of this.#open) if (!hasBegun) stream.destroy();
    this.#gate.stop();
    this.beginShutdown();
    const gatewayClosed = this.#gateway.close(clock);
    for (const connection of this.#grpc) connection.closeWhenAnswered();
    for (const startMs = clock.monotonicMs(); this.#open.size > 0;) {
      for (const call of this.longCalls) call.refused(stopped);
      if (clock.monotonicMs() > startMs + limits.shutdownMsMax) {
        await this.#server.shutdown.awaitWrites(startMs, () => this.#open.size > 0);
        for (const stream of this.#open.keys()) stream.destroy();
      }
      await sleep(clock, 1);
    }
    await gatewayClosed;
    this.#pollTimer.cancel();
    this.deadlines.close();
    this.#services.close();
  }

  get messageBytesMax(): number {
    return requestBytesMaxOf(this.#server.settings) + limits.etcdMessageOverheadBytes;
  }

  admit(client: Client, pass: CallCredentials, needsLeader: boolean): Method {
    const { path } = pass;
    const found = this.#services.methods.get(path);
    if (found === undefined) throw unknownMethod(path);
    this.stats.began(path);
    const { early } = this.#server.access;
    if (early.lacksUsers && !path.startsWith("/grpc.health.")) throw etcdError(early.error);
    const permissions = this.#services.auth.check(client, pass);
    client.user = pass.user;
    pass.permissions = permissions;
    pass.checkedUsers = this.#server.access.users;
    const method = permissions === undefined ? found : withPermissionCheck(found, permissions);
    if (!this.#hasHistory() && writesKeys.test(path) && !client.isUnauthenticated) this.#startHistory();
    if (needsLeader && this.#server.replica.availability.leaderlessMs > failoverGraceMs) throw noLeader;
    if (!early.isCaughtUp && changesCluster.test(path)) return this.#afterCatchUp(method);
    return path === "/etcdserverpb.KV/Range" ? this.#firstRanges.afterHistoryStarts(method) : method;
  }

  /** Delays a unary method until this member has the cluster's current users, and authorizes the call again. */
  #afterCatchUp(method: Method): Method {
    const answer = async (call: Call, request: Buffer): Promise<void> => {
      const error = await catchUp(this.#server.replica);
      if (error !== "") throw etcdError(error);
      await this.#server.access.early.untilUsersKnown();
      this.review(call);
      if (!call.isOver) method.answer!(call, request, 0, request.length);
    };
    return {
      ...method,
      answer: (call, bytes, from, to) =>
        void answer(call, Buffer.from(bytes.subarray(from, to))).catch((error) =>
          call.refused(errorOf(error)),
        ),
    };
  }

  answered({ path }: CallCredentials, method: Method | undefined, startMs: number, code: number): void {
    const isTimed = method?.answer !== undefined && !method.streamsResponses && !method.isLong;
    this.stats.ended(path, code, isTimed ? this.clock.monotonicMs() - startMs : undefined);
  }

  review(call: Call): void {
    const { pass: credentials } = call;
    const { users } = this.#server.access;
    if (credentials.checkedUsers === users || call.isOver) return;
    credentials.checkedUsers = users;
    try {
      const before = credentials.permissions;
      credentials.permissions = this.#services.auth.check(call.client, credentials);
      if (
        credentials.permissions === undefined ||
        (before !== undefined && credentials.permissions.include(before))
      )
        return;
    } catch (error) {
      if (!(error instanceof EtcdError)) throw error;
    }
    call.refused(permissionsChanged);
  }

  /** Whether key history is recorded for the etcd database, or this node has already requested that. */
  #hasHistory(): boolean {
    const { history, etcdDatabase } = this.#server.replica.store;
    return this.#isStartingHistory || history.firstKnown(etcdDatabase) !== 0;
  }

  /**
   * Starts recording key history. The "keep" command enters the log before the write that needs the history.
   * If it fails, for lack of a leader or of free space, the next write retries.
   */
  #startHistory(): void {
    this.#isStartingHistory = true;
    const done = (): void => {
      this.#isStartingHistory = false;
    };
    this.#ownClient.request("keep", {}).then(done, done);
  }

  #accept(stream: Stream): StreamHandler {
    const client = new Client(this.#store, this.#outputPool, stream);
    const closed = (): void => {
      this.#open.delete(stream);
      this.stats.openConnections = this.#open.size;
      this.#guard.leave(stream);
      client.close();
    };
    const detector = new HttpVersionDetector({
      stream,
      gate: this.#gate,
      choose: (isHttp2) =>
        isHttp2
          ? this.#acceptGrpc(stream, client)
          : this.#gateway.accept(stream, client, this.#server.parts.net.arrivals),
      closed,
    });
    this.#open.set(stream, detector);
    this.stats.openConnections = this.#open.size;
    this.stats.connections++;
    const refusal = this.#guard.enter(stream, () => this.#services.auth.isAwaited(client));
    if (refusal !== "" || this.#isClosing) stream.destroy();
    return detector;
  }

  #acceptGrpc(stream: Stream, client: Client): Http2Connection {
    const connection: Http2Connection = new Http2Connection(stream, {
      outputPool: this.#outputPool,
      isUnauthenticated: () => client.isUnauthenticated,
      accept: (call) => new GrpcCall(call, client, this),
      flushSoon: (one) => this.#flushSoon(one),
      flushed: () => {
        if (!client.memory.isGone) return unread.update();
        // The socket of an evicted client closes only after all other sockets were read, so free its memory now.
        connection.destroy();
        client.close();
      },
      // Ending the congestion executes delayed reads. Defer that, so that they do not run in the middle of a
      // send or of another command.
      congestionChanged: (one) => {
        if (one.isCongested) client.setCongested(true);
        else this.clock.nextTurn(() => client.setCongested(one.isCongested));
      },
      failed: (one) => void this.#server.clock.after(limits.shutdownMsMax, () => one.destroy()),
      closed: (one) => {
        this.#grpc.delete(one);
        unread.close();
      },
    });
    const unread: UnreadOutput = new UnreadOutput(connection.output, client.memory, this.clock);
    client.memory.onCutOff = () => {
      connection.discardOutput();
      this.#flushSoon(connection);
    };
    this.#grpc.add(connection);
    return connection;
  }

  /**
   * Schedules a flush in a microtask rather than in the next event loop iteration, whose I/O poll would cost
   * more than the response itself. Data left over by a flush waits for the next iteration, so that other
   * clients are served in between.
   */
  #flushSoon(connection: Http2Connection): void {
    if (this.#toFlush.length === 0) {
      if (this.#isFlushing) this.#server.clock.nextTurn(() => this.#flushAll());
      else realMicrotask(() => this.#flushAll());
    }
    this.#toFlush.push(connection);
  }

  #flushAll(): void {
    if (this.#server.parts.net.arrivals?.delay(() => this.#flushAll())) return;
    this.#isFlushing = true;
    for (const connection of this.#toFlush.splice(0)) connection.flush();
    this.#isFlushing = false;
  }

  #poll(): void {
    const topology = topologyOf(this.#server);
    this.answers.identify(identityOf(this.#server, topology));
    if (topology?.leader !== undefined) this.stats.sawLeader(topology.term);
    this.#gate.poll();
    this.#services.health.poll();
    this.#guard.enforce();
    const nowMs = this.clock.monotonicMs();
    for (const connection of this.#grpc) connection.checkProgress(nowMs);
    const { users } = this.#server.access;
    if (users !== this.#reviewedUsers) for (const call of this.longCalls) this.review(call);
    this.#reviewedUsers = users;
  }
}

/**
 * The error for a call whose user's permissions have changed. Clients retry UNAVAILABLE automatically, and
 * continue with their new permissions.
 */
const permissionsChanged = new EtcdError(
  codes.unavailable,
  "etcdserver: the permissions of the user have changed: try again",
);

/** Returns gRPC's standard error for an unknown method. */
function unknownMethod(path: string): EtcdError {
  const [, service = "", method = ""] = path.split("/");
  return new EtcdError(codes.unimplemented, `unknown method ${method} for service ${service}`);
}
/** The methods that change users or members. They do not pass admission control, which delays other writes. */
const changesCluster =
  /\/(?:Auth(?:En|Dis)able|(?:User|Role)(?:Add|Delete|Change|Grant|Revoke)|Member(?:Add|Remove|Promote)|MoveLeader)/;
