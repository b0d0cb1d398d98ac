import { isTransient, KvorumError } from "../../../base/errors.ts";
import type { ReplyOf } from "../../../peers/actions/table.ts";
import { finishesWithin, poll, retry } from "../../../platform/retry.ts";
import type { Requirement } from "../../../protocol/command-observer.ts";
import { type Reply, ReplyError } from "../../../protocol/reply.ts";
import { homeShard } from "../../../protocol/shard-map.ts";
import { type CallArgument, catchUp } from "../../../replica/caller.ts";
import type { SharedState } from "../../../server/shards.ts";
import type { ShardParts, ShardTask } from "../../parts.ts";
import { replyValue } from "../../reply-value.ts";
import { FunctionsKind } from "./functions.ts";
import { Home } from "./home.ts";
import type { KindName, SharedKinds, Side } from "./kind.ts";
import { MemberBarrier } from "./member-barrier.ts";
import { LegacySettingsError, SettingsKind } from "./settings.ts";
import { UsersKind } from "./users.ts";

/** The interval at which a leader compares its shard with shard 0, in case either has missed a change. */
const pollMs = 2_000;
/** The minimum timeout for a copy. It allows for an election, or for a split that is canceled. */
const timeoutMsMin = 4_000;
const retryMs = 50;
/** How long CONFIG SET waits for the leaders of all shards, before it waits only for the reachable members. */
const settingsCopyMs = 1_000;

/** The reconciliations of one kind. They run one at a time. */
interface Runs {
  /** The last one that was started or queued, and the queued one, which further requests share. */
  last?: Promise<void> | undefined;
  queued?: Promise<void> | undefined;
  /** The number of consecutive failures, and the message of the last. */
  failures: number;
  cause?: string;
}

/** Keeps the users, settings and functions of all shards equal. The leader of each shard reconciles it with shard 0. */
export class Reconciler implements SharedState, ShardTask {
  readonly canWait = true;
  readonly #parts: ShardParts;
  readonly #kinds: SharedKinds;
  readonly #home: Home;
  readonly #barrier: MemberBarrier;
  readonly #here: Side = {
    read: (kind, name) => this.#catchUp().then(() => this.#kinds[kind].read(name)),
    write: (args) => this.#parts.own.call(...args),
  };
  readonly #runs: Readonly<Record<KindName, Runs>> = {
    users: { failures: 0 },
    settings: { failures: 0 },
    functions: { failures: 0 },
  };
  /** The monotonic time of the next comparison. */
  #pollAtMs = Number.NEGATIVE_INFINITY;
  #isPolling = false;
  /** In shard 0, the digests when the other shards were last told to compare. */
  #announced = "";
  #isClosed = false;

  constructor(parts: ShardParts) {
    const { requests } = parts;
    this.#parts = parts;
    this.#kinds = {
      users: new UsersKind(parts),
      settings: new SettingsKind(parts),
      functions: new FunctionsKind(parts),
    };
    this.#home = new Home(parts, this.#kinds);
    this.#barrier = new MemberBarrier(parts);
    for (const kind of ["users", "settings"] as const)
      requests.onLeaderAction(`copy-${kind}`, () => this.#answerCopy(kind));
    requests.onLeaderAction("compare-users", () => {
      this.#pollAtMs = Number.NEGATIVE_INFINITY;
      return {};
    });
    requests.onLeaderAction("engine-version", () => ({ version: parts.server.replica.store.version }));
    requests.onLeaderAction("set-script-time", ({ ms }) =>
      parts.own.call("KVORUM", "SCRIPTTIME", ms).then(() => ({})),
    );
    // A merge asks this first, because it would discard whatever only the source has.
    requests.onLeaderAction("reconcile", () =>
      this.#reconcileAll().then(
        () => ({ difference: "" }),
        (error: Error) => (isTransient(error) ? Promise.reject(error) : { difference: error.message }),
      ),
    );
  }

  get differences(): SharedState["differences"] {
    return Object.entries(this.#runs)
      .filter(([, { failures }]) => failures > 1 && this.#parts.own.leads)
      .map(([kind, { cause = "" }]) => ({ kind, cause }));
  }

  callHome(args: readonly CallArgument[]): Promise<Reply> {
    return this.#home.call(args);
  }

  async requireInAllShards({ since, what }: Requirement): Promise<void> {
    const { directory, own } = this.#parts;
    if (!own.state.isSharded) return;
    await directory.refresh();
    const confirm = async (shard: number): Promise<void> => {
      // Release 0.6.0 does not know this action.
      const reply = await this.#retry(() => directory.ask(shard, "engine-version")).catch(() => undefined);
      if (reply === undefined || reply.version < since)
        throw new KvorumError(
          "ERR",
          `'${what}' needs engine version ${since}, which shard ${shard} has not confirmed: upgrade all its members, and check that it has a leader`,
        );
    };
    await Promise.all(directory.map.map(({ shard }) => confirm(shard)));
  }

  async refreshUsers(): Promise<void> {
    await this.#askToCopy("users", this.#parts.own.number, this.#deadlineMs());
    await this.#catchUp();
  }

  async spreadUsers(): Promise<void> {
    await this.#copyToShards("users");
    await this.#barrier.wait([], this.#deadlineMs());
  }

  async spreadSettings(names: readonly string[]): Promise<void> {
    const endMs = this.#deadlineMs();
    const copy = this.#copyToShards("settings").catch(() => {});
    await finishesWithin(this.#parts.server.clock, settingsCopyMs, copy);
    await this.#barrier.wait(names, endMs);
  }

  async spreadScriptTime(ms: number): Promise<void> {
    const { directory, own } = this.#parts;
    const setIn = (shard: number): Promise<unknown> =>
      this.#retry(() => directory.ask(shard, "set-script-time", { ms })).catch(({ code }: KvorumError) => {
        throw new KvorumError(
          "UNDER_REPLICATED",
          `shard ${shard} has not confirmed the change (${code}): repeat the command`,
        );
      });
    await Promise.all(directory.map.map(({ shard }) => shard === own.number || setIn(shard)));
  }

  async #copyToShards(kind: "users" | "settings"): Promise<void> {
    const { directory, own } = this.#parts;
    if (!own.state.isActive) return;
    const endMs = this.#deadlineMs();
    // A setting is stored in this shard, so shard 0 must get it before the others can.
    if (kind === "settings" && own.number !== homeShard) await this.#askToCopy(kind, own.number, endMs);
    const asked = new Set<number>();
    const lacking: number[] = [];
    // Each reply lists further shards, so the copy also reaches one from a split that this member does not know yet.
    const copyTo = async (shard: number): Promise<void> => {
      if (asked.has(shard)) return;
      asked.add(shard);
      try {
        const { shards } = await this.#askToCopy(kind, shard, endMs);
        if (shard === own.number) await this.#catchUp();
        await Promise.all(shards.map(copyTo));
      } catch {
        lacking.push(shard);
      }
    };
    await Promise.all(directory.map.map(({ shard }) => copyTo(shard)));
    // Do not report shard 0 as lacking the change: it has stored it, even if it has failed since.
    const names = lacking.filter((shard) => shard !== homeShard).sort((a, b) => a - b);
    if (names.length > 0)
      throw new KvorumError(
        "UNDER_REPLICATED",
        `the change is stored, but not yet in effect in ${names.length === 1 ? "shard" : "shards"} ${names.join(", ")}: a shard copies the ${kind} as soon as it has a leader that reaches shard 0`,
      );
  }

  tick(): void {
    const { own, server } = this.#parts;
    if (!own.state.isSharded) return;
    if (!own.leads || !own.isCurrent) this.#pollAtMs = Number.NEGATIVE_INFINITY;
    else if (own.number === homeShard) this.#announce();
    else if (!this.#isPolling && server.clock.monotonicMs() >= this.#pollAtMs) void this.#poll();
  }

  close(): void {
    this.#isClosed = true;
    this.#home.close();
  }

  /** The monotonic time until which a command waits for a copy. A copy is a write, and may take as long as any other. */
  #deadlineMs(): number {
    const { clock, settings } = this.#parts.server;
    return clock.monotonicMs() + Math.max(timeoutMsMin, settings.writeTimeoutMs);
  }

  /** Repeats a request to another shard while it fails transiently, for as long as a copy may take. */
  #retry<T>(ask: () => Promise<T>): Promise<T> {
    const { clock } = this.#parts.server;
    const timeoutMs = this.#deadlineMs() - clock.monotonicMs();
    return retry(clock, { timeoutMs, backoff: { minMs: retryMs }, retriesAfter: isTransient }, ask);
  }

  /** Tells the other shards of a change that no client waits for, such as a file that was loaded at startup. */
  #announce(): void {
    const { directory } = this.#parts;
    const digests = `${this.#kinds.users.digest} ${this.#kinds.settings.digest}`;
    if (digests === this.#announced) return;
    this.#announced = digests;
    // A shard that misses this notices the change with its next poll.
    for (const { shard } of directory.map)
      if (shard !== homeShard) directory.ask(shard, "compare-users").catch(() => {});
  }

  async #poll(): Promise<void> {
    const { clock, parts } = this.#parts.server;
    this.#isPolling = true;
    this.#pollAtMs = clock.monotonicMs() + pollMs;
    await this.#reconcileAll().catch(({ message }: Error) =>
      parts.logger.debug(`cannot reconcile with shard 0: ${message}`),
    );
    this.#isPolling = false;
  }

  async #reconcileAll(): Promise<void> {
    let differing = await this.#home.differing();
    if (differing.length > 0) {
      // A command is usually copying this change already. A second copy would delay the next command.
      await Promise.all(differing.map((kind) => this.#runs[kind].last));
      differing = await this.#home.differing();
    }
    for (const [kind, runs] of Object.entries(this.#runs))
      if (!differing.includes(kind as KindName)) runs.failures = 0;
    await Promise.all(differing.map((kind) => this.#reconcileSoon(kind)));
  }

  /** Makes a shard reconcile one kind. Retries until the monotonic time `endMs`, and then rejects. */
  async #askToCopy(kind: "users" | "settings", shard: number, endMs: number): Promise<ReplyOf<"copy-users">> {
    const { directory, server } = this.#parts;
    const { clock } = server;
    let failure = new KvorumError(
      "CLUSTERDOWN",
      `shard ${shard} could not copy the ${kind} of shard 0 in time`,
    );
    const isWanted = (): boolean => clock.monotonicMs() < endMs && !this.#isClosed;
    const options = { timeoutMs: endMs - clock.monotonicMs(), backoff: { minMs: retryMs }, isWanted };
    const reply = await poll(clock, options, () => {
      if (!directory.map.some((known) => known.shard === shard)) void directory.refresh();
      return directory.ask(shard, `copy-${kind}`).catch((error: KvorumError) => {
        failure = new KvorumError("CLUSTERDOWN", error.message);
        return undefined;
      });
    });
    if (reply !== undefined) return reply;
    throw failure;
  }

  async #answerCopy(kind: KindName): Promise<ReplyOf<"copy-users">> {
    const { own } = this.#parts;
    await (own.number === homeShard ? this.#catchUp() : this.#reconcileSoon(kind)).catch((error) => {
      if (!(error instanceof LegacySettingsError)) throw error;
    });
    // The new shard of a frozen split may have left before this copy, and cannot be asked yet.
    if (own.state.phase === "frozen") throw new KvorumError("BUSY", `shard ${own.number} is being split`);
    return { shards: own.state.locations.map(({ shard }) => shard) };
  }

  /** Resolves when a reconciliation that begins after the call is stored. */
  #reconcileSoon(kind: KindName): Promise<void> {
    const runs = this.#runs[kind];
    if (runs.queued !== undefined) return runs.queued;
    runs.queued = Promise.resolve(runs.last).then(async () => {
      runs.queued = undefined;
      await this.#kinds[kind].reconcile(this.#here, this.#home);
      runs.failures = 0;
    });
    runs.last = runs.queued.catch(({ message }: Error) => {
      runs.failures++;
      runs.cause = message;
    });
    return runs.queued;
  }

  async #catchUp(): Promise<void> {
    const error = await catchUp(this.#parts.server.replica);
    if (error !== "") replyValue(new ReplyError(error));
  }
}
