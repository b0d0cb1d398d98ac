import { keySlot, slotCount } from "../../../protocol/key-slot.ts";
import { stepsPerWalkedKey } from "../../costs.ts";
import type { EngineCommands } from "../../executor/engine-command.ts";
import type { Execution } from "../../executor/execution.ts";
import { runJob } from "../../executor/long/runner.ts";
import { lastUnmarkedRevision, mayBeEtcdKey } from "../../state/eviction/unmarked-keys.ts";
import type { Keyspace } from "../../storage/keys/keyspace.ts";
import { isEtcdKey } from "../../storage/memory/record.ts";
import { readKeyOf } from "../../storage/memory/record-key.ts";
import { Span } from "../../storage/trees/item.ts";
import { hasHistory, hasIndexes, hasLeases, obstacleSeparator } from "./split.ts";

/** Reads that visit all keys of a database, because the index is not ordered by slot. */
export const slotKeyCommands: EngineCommands = {
  "cluster|countkeysinslot": {
    run: countKeysInSlot,
    since: 8,
    allocates: "none",
    event: "none",
    isLong: true,
  },
  "cluster|getkeysinslot": { run: getKeysInSlot, since: 8, allocates: "none", event: "none", isLong: true },
  "kvorum|splittable": { run: checkSplittable, since: 8, allocates: "none", event: "none", isLong: true },
};

/** Replies with the number of keys, without those that a split has moved but not yet deleted. */
export function countOwnKeys(x: Execution): void {
  const { shard } = x.state;
  let count = 0;
  const visit = (keyspace: Keyspace, handle: number): boolean => {
    if (!shard.isForeign(keyspace, handle)) count++;
    return true;
  };
  walkKeys(x, visit, ({ out }) => out.integer(count));
}

function countKeysInSlot(x: Execution): void {
  const slot = x.args.integer(2);
  if (slot === undefined) x.out.error("ERR value is not an integer or out of range");
  else if (slot < 0 || slot >= slotCount) x.out.error("ERR Invalid slot");
  else {
    let count = 0;
    walkSlot(
      x,
      Number(slot),
      () => ++count > 0,
      ({ out }) => out.integer(count),
    );
  }
}

function getKeysInSlot(x: Execution): void {
  const [slot, wanted] = [x.args.integer(2), x.args.integer(3)];
  if (slot === undefined || wanted === undefined) x.out.error("ERR value is not an integer or out of range");
  else if (slot < 0 || slot >= slotCount || wanted < 0) x.out.error("ERR Invalid slot or number of keys");
  else {
    const keys: Buffer[] = [];
    const add = (name: Span): boolean => keys.length < wanted && keys.push(name.copy()) < wanted;
    walkSlot(x, Number(slot), add, ({ out }) => {
      out.array(keys.length);
      for (const name of keys) out.bulk(name, 0, name.length);
    });
  }
}

/** KVORUM SPLITTABLE: replies OK, or with all reasons why database 0 cannot be split. */
function checkSplittable(x: Execution): void {
  const { state } = x;
  const unmarked = lastUnmarkedRevision(state);
  const leased = state.leases.firstKeyIn(0);
  let isUsedByEtcd = false;
  const visit = ({ arena }: Keyspace, handle: number): boolean => {
    if (state.etcdDatabase !== 0 || state.shard.isSharded) return false;
    isUsedByEtcd = isEtcdKey(arena, handle) || mayBeEtcdKey(arena, handle, unmarked);
    return !isUsedByEtcd;
  };
  walkKeys(x, visit, ({ out }) => {
    const obstacles = [
      leased && hasLeases(leased),
      hasIndexes(state),
      isUsedByEtcd && hasEtcdKeys,
      state.history.isKept(0) && hasHistory,
    ].filter(Boolean);
    if (obstacles.length === 0) out.ok();
    else
      out.error(obstacles.join(obstacleSeparator).replaceAll(`${obstacleSeparator}ERR `, obstacleSeparator));
  });
}

const hasEtcdKeys =
  "ERR etcd clients have keys in database 0, and need all of them in one shard: give them a database of their own with ETCD DATABASE";

function walkSlot(
  x: Execution,
  slot: number,
  visit: (key: Span) => boolean,
  reply: (x: Execution) => void,
): void {
  const { shard } = x.state;
  const key = new Span();
  const visitRecord = (keyspace: Keyspace, handle: number): boolean => {
    const { bytes, from, to } = readKeyOf(keyspace.arena, handle, key);
    return keySlot(bytes, from, to) !== slot || shard.isForeign(keyspace, handle) || visit(key);
  };
  walkKeys(x, visitRecord, reply);
}

/** Visits the keys of the selected database until `visit` returns false, in time slices if there are many. */
function walkKeys(
  x: Execution,
  visit: (keyspace: Keyspace, handle: number) => boolean,
  reply: (x: Execution) => void,
): void {
  runJob(x, {
    isolation: "none",
    elements: x.keyspace.records,
    *steps(own, budget) {
      let [cursor, continues] = [0, true];
      do {
        const { keyspace } = own;
        cursor = keyspace.scan(cursor, keysPerStep, (handle) => {
          continues &&= visit(keyspace, handle);
        });
        if (budget.spend(keysPerStep * stepsPerWalkedKey)) yield;
      } while (cursor !== 0 && continues);
      reply(own);
    },
  });
}

const keysPerStep = 64;
