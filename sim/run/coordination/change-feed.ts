import { limits } from "../../../src/base/limits.ts";
import type { Change } from "../../../src/engine/state/changes.ts";
import { KeyVersion, stateOf } from "../../../src/engine/state/history/key-version.ts";
import type { Arguments } from "../../../src/protocol/arguments.ts";
import type { Changed, ChangeLog, LoggedChange } from "../../checkers/coordination/change-log.ts";
import type { LeaseChecker } from "../../checkers/coordination/leases.ts";
import type { WatchChecker } from "../../checkers/coordination/watches.ts";
import type { NodeProcess } from "../node.ts";
import type { ObservedEngine } from "../observed-engine.ts";

export interface ChangeFeedParts {
  readonly log: ChangeLog;
  readonly watches: WatchChecker;
  readonly leases: LeaseChecker;
  readonly changed: (change: LoggedChange, timeMs: number) => void;
}

/**
 * Reports the log's changes to keys and leases to the checkers, from the first member that applies each
 * entry. It listens to the engine directly, independently of the history that watches read.
 */
export class ChangeFeed {
  readonly #parts: ChangeFeedParts;

  constructor(parts: ChangeFeedParts) {
    this.#parts = parts;
  }

  follow({ engine }: NodeProcess): void {
    engine!.changes.listen((changes) => this.#changed(engine!, changes));
    engine!.onCommand.push(({ fullName }, args) => {
      this.#parts.leases.passed(engine!.now);
      if (fullName.startsWith("lease|")) this.#lease(engine!, fullName, args);
      else if (fullName === "kvorum|extend") this.#extended(engine!, args);
      else if (fullName === "kvorum|forget" && args.count > 3)
        this.#parts.watches.valuesCompacted(Math.min(Number(args.text(2)), engine!.revision));
      else if (["etcd|keep", "etcd|compact", "kvorum|forget"].includes(fullName))
        this.#parts.watches.begins(engine!.history.firstKnown(0));
    });
  }

  #lease({ revision, now }: ObservedEngine, name: string, args: Arguments): void {
    const { leases } = this.#parts;
    // The id of a new lease is the revision that creates it.
    if (name === "lease|grant") leases.granted(revision, Number(args.text(2)), now);
    else if (name === "lease|renew") leases.renewed(Number(args.text(2)), now);
  }

  #extended({ now }: ObservedEngine, args: Arguments): void {
    const [nowMs, pauseMs, totalMs] = [2, 3, 4].map((at) => Number(args.text(at)));
    const { leases } = this.#parts;
    if (args.count > 5) leases.extendedAfterOutage(now, nowMs!, pauseMs!, totalMs!);
    else leases.extended(now, nowMs!, pauseMs!, totalMs!);
  }

  #changed(engine: ObservedEngine, changes: readonly Change[]): void {
    const { log, changed, leases, watches } = this.#parts;
    const { revision } = changes[0]!;
    // Skip changes that another member has already reported, and snapshot loads, whose entries other members
    // have applied.
    if (revision <= log.last || changes[0]!.event === "replaced") return;
    leases.passed(engine.now);
    // The last event of each key.
    const events = new Map<string, string>();
    for (const { db, key, event } of changes) {
      if (db !== 0) continue;
      if (key !== undefined) events.set(key.toString("latin1"), event);
      else for (const one of log.present.keys()) events.set(one, event);
    }
    // A flush of many keys compacts the history instead of saving them.
    const isFlush = changes.some(({ db, key }) => db === 0 && key === undefined);
    if (isFlush && events.size > limits.keysPerSlice && watches.isKept) watches.begins(revision + 1);
    const all = [...events].map(([key, event]) => changeOf(engine, key, event));
    for (const change of log.add(revision, all)) changed(change, engine.now);
  }
}

function changeOf({ keyspaces }: ObservedEngine, key: string, event: string): Changed {
  const keyspace = keyspaces[0]!;
  const bytes = Buffer.from(key, "latin1");
  version.readRecord(keyspace, keyspace.locate(bytes, 0, bytes.length));
  return { key, event, state: stateOf(version) };
}

const version = new KeyVersion();
