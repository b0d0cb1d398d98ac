import { parseAddress } from "../../base/address.ts";
import { limits } from "../../base/limits.ts";
import type { Stream } from "../../platform/net/net.ts";
import type { ShardParts } from "../parts.ts";
import { type LinkTarget, ShardLink } from "./link.ts";
import { encode, linkCommand, linkService } from "./link-protocol.ts";
import { LinkSession } from "./link-session.ts";
import { type Acceptor, connectInProcess } from "./pipe.ts";
import { isError } from "./reply-frames.ts";

/** A member that has outstanding commands and is silent for this fraction of the write timeout is probed. */
const probeFraction = 1 / 5;
/** After this fraction, commands move to another member if they can, so that they still meet their timeout. */
const moveFraction = 2 / 5;
/** An attempt to open a link gets this fraction of the write timeout, so that two other members can be tried. */
const dialFraction = 1 / 3;

/** The links to one member. Closes them all if the member stops responding. */
export class MemberLinks implements LinkTarget {
  readonly shard: number;
  readonly peer: string;
  /** When a link last failed to open, or the member was found unresponsive or unfit. */
  failedMs: number = Number.NEGATIVE_INFINITY;
  readonly #parts: ShardParts;
  readonly #acceptLocal: Acceptor;
  readonly #links = new Set<ShardLink>();
  /** The idle links, the most recently used last. */
  #idle: ShardLink[] = [];
  /** The connections that `connectAhead` has opened. LINK OPEN has not been sent on them. */
  readonly #spare = new Set<ShardLink>();
  /** Functions that cancel the attempts of `connectAhead` that are in progress. */
  readonly #connecting = new Set<() => void>();
  /** The number of ticks in a row with outstanding commands and no data from the member. */
  #silentTicks = 0;
  #isProbing = false;
  /** The ID of the process that has responded last. */
  #runId: unknown;

  constructor(parts: ShardParts, acceptLocal: Acceptor, shard: number, peer: string) {
    this.#parts = parts;
    this.#acceptLocal = acceptLocal;
    this.shard = shard;
    this.peer = peer;
  }

  /** The number of links, whether in use or idle. */
  get size(): number {
    return this.#links.size;
  }

  /** Whether the next `dial` needs no handshake. */
  get hasSpare(): boolean {
    return this.#spare.size > 0;
  }

  /** Opens up to `count` connections for later calls of `dial`, to a learner that is about to found a shard. */
  connectAhead(count: number): void {
    const { clock, coarseMs } = this.#parts.server;
    while (this.#connecting.size < Math.min(count - this.#spare.size, limits.linkDialsMax)) {
      const opened = (stream: Stream): ShardLink => {
        const link = new ShardLink(stream, this, clock);
        link.idleSinceMs = coarseMs;
        this.#connecting.delete(cancel);
        this.#spare.add(link);
        if (this.size === 0) this.connectAhead(count);
        return link;
      };
      const cancel = this.#connect(opened, () => this.#connecting.delete(cancel));
      this.#connecting.add(cancel);
    }
  }

  takeIdle(): ShardLink | undefined {
    return this.#idle.pop();
  }

  keepIdle(link: ShardLink): void {
    link.idleSinceMs = this.#parts.server.coarseMs;
    this.#idle.push(link);
  }

  /** Opens a link. Calls `done` in a later event loop iteration, without a link if that failed. */
  dial(done: (link: ShardLink | undefined) => void): void {
    const { clock, settings } = this.#parts.server;
    let [link] = this.#spare;
    let isDone = false;
    const finish = (isOpen: boolean): void => {
      if (isDone) return;
      isDone = true;
      timer.cancel();
      if (link !== undefined) link.user = undefined;
      if (!isOpen) {
        this.failedMs = clock.monotonicMs();
        if (link === undefined) cancel();
        else link.destroy();
      }
      done(isOpen ? link : undefined);
    };
    const timer = clock.after(settings.writeTimeoutMs * dialFraction, () => finish(false));
    if (link !== undefined) {
      this.#greet(link, finish);
      return;
    }
    const cancel = this.#connect(
      (stream) => {
        link = new ShardLink(stream, this, clock);
        this.#greet(link, finish);
        return link;
      },
      () => clock.nextTurn(() => finish(false)),
    );
  }

  heard(): void {
    this.#silentTicks = 0;
  }

  avoid(): void {
    this.failedMs = this.#parts.server.clock.monotonicMs();
  }

  closed(link: ShardLink): void {
    this.#links.delete(link);
    this.#spare.delete(link);
    const at = this.#idle.indexOf(link);
    if (at >= 0) this.#idle.splice(at, 1);
  }

  /**
   * Called every `tickMs`. Silence is counted in ticks, so that a pause of this process does not count. A blocked
   * or long command is silent too, so only a member that also ignores probes is considered failed.
   */
  tick(tickMs: number, hasOthers: boolean): void {
    const { coarseMs, settings, clock } = this.#parts.server;
    while (coarseMs - (this.#idle[0]?.idleSinceMs ?? coarseMs) > limits.linkIdleMs) this.#idle[0]!.destroy();
    for (const link of this.#spare) if (coarseMs - link.idleSinceMs > limits.linkIdleMs) link.destroy();
    const isWaiting = this.peer !== "" && this.#links.size > this.#idle.length;
    this.#silentTicks = isWaiting ? this.#silentTicks + 1 : 0;
    const silence = (this.#silentTicks * tickMs) / settings.writeTimeoutMs;
    if (silence > 1) {
      this.failedMs = clock.monotonicMs();
      this.close();
    } else if (silence >= probeFraction && !this.#isProbing) void this.#probe();
    if (silence < moveFraction || !hasOthers) return;
    this.avoid();
    for (const link of [...this.#idle, ...this.#links])
      if (link.user === undefined || link.user.canMove) link.destroy();
  }

  close(): void {
    this.#idle = [];
    this.#silentTicks = 0;
    for (const cancel of this.#connecting) cancel();
    this.#connecting.clear();
    for (const link of [...this.#spare, ...this.#links]) link.destroy();
  }

  async #probe(): Promise<void> {
    this.#isProbing = true;
    await this.#parts.requests.ask([this.peer], undefined, "ping", {}).then(
      ({ runId }) => this.#heardFrom(runId),
      () => {},
    );
    this.#isProbing = false;
  }

  /** Closes the links to an earlier process. After a power failure, nothing else shows that they are lost. */
  #heardFrom(runId: unknown): void {
    this.heard();
    if (runId === undefined || runId === this.#runId) return;
    this.#runId = runId;
    for (const link of [...this.#idle, ...this.#links]) if ((link.runId ?? runId) !== runId) link.destroy();
  }

  /** Returns a function that cancels the attempt. */
  #connect(opened: Acceptor, failed: () => void): () => void {
    const { server, network } = this.#parts;
    const address = parseAddress(this.peer);
    if (address !== undefined) return network.tunnel(address, linkService, { opened, failed });
    connectInProcess(server.clock, network.self.peer, opened, this.#acceptLocal);
    return () => {};
  }

  #greet(link: ShardLink, finish: (isOpen: boolean) => void): void {
    this.#spare.delete(link);
    this.#links.add(link);
    link.user = {
      reply: (reply) => {
        const [id, runId] = isError(reply) ? [] : reply.toString("latin1", 1, reply.length - 2).split(" ");
        link.clientId = Number(id);
        link.runId = runId;
        if (this.peer !== "" && runId !== undefined)
          link.session = new LinkSession(this.#parts.random.uint32() >>> 4);
        this.#heardFrom(runId);
        finish(!isError(reply));
      },
      wantsMore: () => true,
      broken: () => finish(false),
    };
    link.send(encode(linkCommand, "open", this.shard, "probes", "watches"));
  }
}
