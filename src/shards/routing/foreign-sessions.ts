import { KvorumError } from "../../base/errors.ts";
import type { ReplyOf } from "../../peers/actions/table.ts";
import { poll } from "../../platform/retry.ts";
import type { Arguments } from "../../protocol/arguments.ts";
import type { Command } from "../../protocol/commands/definition.ts";
import { successorOf } from "../../protocol/shard-map.ts";
import { catchUp } from "../../replica/caller.ts";
import { WaitList } from "../../replica/hold.ts";
import type { Connection } from "../../server/connection/connection.ts";
import { EXECUTE, type RoutingVerdict } from "../../server/connection/routing.ts";
import type { ShardParts } from "../parts.ts";

const retryMs = 10;

/** Opens the sessions of other shards here, when a numbered write first needs one. */
export class ForeignSessions {
  readonly #parts: ShardParts;
  /** The sessions that are being opened, with the connections that wait for them. */
  readonly #opening = new Map<number, WaitList>();

  constructor(parts: ShardParts) {
    this.#parts = parts;
    parts.requests.onAction("session", ({ id }) => this.#describe(id));
  }

  /** Checks the session of a command that this shard is about to execute, if it has the prefix SESSION ID. */
  admit(connection: Connection, command: Command, args: Arguments): RoutingVerdict {
    if (command.sessionAt === 0) return EXECUTE;
    const { own, server } = this.#parts;
    const id = Number(args.integer(command.sessionAt));
    const origin = Number.isSafeInteger(id) ? this.#originOf(id) : own.number;
    if (origin === own.number || server.replica.store.hasSession(id)) return EXECUTE;
    const refusal =
      server.admission.denialOf(connection, command, args) || connection.hold.errorOf("guestSession", id);
    if (refusal !== undefined) return refusal;
    if (!this.#opening.has(id)) void this.#openAndRelease(id, origin);
    return this.#opening.get(id)!.add(connection);
  }

  /** Returns the shard that has opened a session, or has taken it over in a merge, as far as this shard's log says. */
  #originOf(id: number): number {
    const { state, number } = this.#parts.own;
    const opener = state.shardOfSession(id);
    return opener === undefined ? number : successorOf(state.ownership.merged, opener);
  }

  async #openAndRelease(id: number, origin: number): Promise<void> {
    const held = new WaitList(this.#parts.server.clock, "guestSession");
    this.#opening.set(id, held);
    const error = await this.#open(id, origin).catch((failure: Error) =>
      failure instanceof KvorumError && failure.code === "BUSY"
        ? `BUSY ${failure.message}`
        : `CLUSTERDOWN session ${id} of shard ${origin} could not be opened in this shard (${failure.message}): this was not applied, try again`,
    );
    this.#opening.delete(id);
    if (error === "") held.release();
    else held.fail(error, id);
  }

  /** Resolves with "" if the session is open here, and with NOSESSION if it never will be. */
  async #open(id: number, origin: number): Promise<string> {
    const { own, server } = this.#parts;
    // Catch up first: if another member has opened the session here, its original shard need not be asked.
    await this.#catchUp();
    if (server.replica.store.hasSession(id)) return "";
    const options = {
      timeoutMs: server.settings.writeTimeoutMs,
      backoff: { minMs: retryMs },
      finishesAttempt: true,
    };
    const reply = await poll(server.clock, options, () => this.#askOrigin(id, origin));
    if (reply === undefined) throw new KvorumError("CLUSTERDOWN", "that shard is being merged");
    const { ttlMs, owner } = reply;
    if (typeof ttlMs === "number") await own.call("KVORUM", "SHARD", "GUEST", id, ttlMs, String(owner));
    return server.replica.store.hasSession(id)
      ? ""
      : `NOSESSION session ${id} is unknown or has expired: the write may have been applied before`;
  }

  /** Resolves with undefined while a merge moves the session. */
  async #askOrigin(id: number, origin: number): Promise<ReplyOf<"session"> | undefined> {
    const { directory } = this.#parts;
    const isKnown = (): boolean => directory.map.some(({ shard }) => shard === directory.successorOf(origin));
    if (!isKnown()) await directory.refresh();
    const reply: ReplyOf<"session"> = isKnown()
      ? await directory.ask(directory.successorOf(origin), "session", { id })
      : {};
    if (reply.isElsewhere !== true) return reply;
    await directory.refresh(origin);
    return undefined;
  }

  async #describe(id: number): Promise<ReplyOf<"session">> {
    const { store } = this.#parts.server.replica;
    await this.#catchUp();
    if (this.#originOf(id) !== this.#parts.own.number) return { isElsewhere: true };
    return { ttlMs: store.sessionTtlMs(id), owner: store.users.sessionOwners.find(id) ?? "" };
  }

  async #catchUp(): Promise<void> {
    const error = await catchUp(this.#parts.server.replica);
    if (error !== "") throw new KvorumError("CLUSTERDOWN", error);
  }
}
