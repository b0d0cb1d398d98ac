import type { NodeView } from "../node.ts";
import { replyMsMax } from "./client.ts";
import { Connection } from "./connection.ts";
import { RedisClient } from "./redis-client.ts";

/** The time without faults after which events must have arrived, and shards must agree. */
const settleMsMax = 30_000;

/** A client that checks at the end of a run that a problem disappears. */
abstract class SettlingClient extends RedisClient {
  #deadlineMs: number | undefined;

  protected abstract act(): Promise<void>;

  /** Returns what is still wrong, or "". */
  protected abstract problem(): string;

  override leave(): void {
    this.#deadlineMs = this.process.scheduler.nowMs + settleMsMax;
  }

  protected async work(): Promise<void> {
    if (this.#deadlineMs === undefined) return this.act();
    const problem = this.problem();
    if (problem !== "" && this.process.scheduler.nowMs < this.#deadlineMs) return;
    if (problem !== "") this.parts.failed(problem);
    super.leave();
  }

  /** The running nodes that have the slots of their shard. */
  protected get members(): NodeView[] {
    return this.parts.nodes.filter(
      ({ isInCluster, isReady, ownership, shard }) =>
        isInCluster && isReady && ownership?.shard === shard && ownership.parent === undefined,
    );
  }
}

/** Changes settings, libraries and users at any node. Whatever the replies, all members must agree in the end. */
export class SharedStateClient extends SettlingClient {
  #changes = 0;

  protected async act(): Promise<void> {
    await this.pause(this.random.below(600));
    const [name, number] = [this.random.pick(["a", "b", "c"]), ++this.#changes];
    const code = `#!lua name=${name}\nredis.register_function('${name}', function() return ${number} end)`;
    const words = this.random.pick([
      ["CONFIG", "SET", "etcd-quota", `${number}gb`],
      ["FUNCTION", "LOAD", "REPLACE", code],
      ["FUNCTION", "DELETE", name],
      ["ACL", "SETUSER", name, "reset", `~${number}`],
    ]);
    await this.connected("", (connection) => this.call(connection, "", words));
  }

  protected problem(): string {
    const idByState = new Map<string, string>();
    for (const { id, running } of this.members) {
      const { settings, functions, users } = running!.replica.store;
      const codes = functions.sorted.map((library) => functions.codeOf(library));
      idByState.set(JSON.stringify([settings.get("etcd-quota"), codes, users.all()]), id);
    }
    const states = [...idByState].map(([state, id]) => `${id} has ${state}`);
    return states.length > 1 ? `The shards do not converge: ${states.join(", ")}.` : "";
  }
}

/**
 * Lets keys expire in all shards, and subscribes at one node that forwards. No event may arrive twice. None may be
 * missing, unless a member has meanwhile lost its backlog through a restart or a snapshot.
 */
export class EventClient extends SettlingClient {
  #subscriber: Connection | undefined;
  readonly #missing = new Set<string>();
  readonly #received = new Set<string>();
  /** The process of each member and its number of loaded snapshots, when they were last seen. */
  readonly #seen = new Map<NodeView, readonly [unknown, number]>();
  #written = 0;

  protected async act(): Promise<void> {
    this.#excuseLosses();
    if (!this.#subscriber?.isOpen) return this.#subscribe();
    const key = `${this.name}.${this.#written++}`;
    const words = ["SET", key, "1", "PX", String(1 + this.random.below(400))];
    const reply = await this.connected(key, (connection) => this.call(connection, key, words));
    if (reply === "OK" && !this.#received.has(key)) this.#missing.add(key);
  }

  protected problem(): string {
    this.#excuseLosses();
    // This reveals a connection that has broken silently.
    void this.#subscriber?.send(["PING"]);
    const keys = [...this.#missing].join(", ");
    return keys && `The subscriber at ${this.#subscriber!.address} has no event for ${keys}.`;
  }

  #excuseLosses(): void {
    if (!this.#subscriber?.isOpen) this.#missing.clear();
    for (const node of this.members) {
      const loads = node.running!.replica.store.settings.snapshotLoads;
      const [running, loadsBefore] = this.#seen.get(node) ?? [node.running, loads];
      if (running !== node.running || loads !== loadsBefore) this.#missing.clear();
      this.#seen.set(node, [node.running, loads]);
    }
  }

  async #subscribe(): Promise<void> {
    const { members } = this;
    if (members.length === 0) return;
    const connection = new Connection(
      this.parts.sockets.dialerOf(this.process),
      this.random.pick(members).client,
    );
    const timeout = this.process.after(replyMsMax, () => connection.close());
    this.#subscriber = connection;
    this.#received.clear();
    connection.onMessage = (key) => {
      if (!key.startsWith(this.name)) return;
      if (this.#received.has(key))
        this.parts.failed(`${connection.address} has reported twice that ${key} has expired.`);
      this.#received.add(key);
      this.#missing.delete(key);
    };
    const reply =
      (await connection.opened) && (await connection.send(["SUBSCRIBE", "__keyevent@0__:expired"]));
    timeout.isCancelled = true;
    if (!Array.isArray(reply)) connection.close();
  }
}
