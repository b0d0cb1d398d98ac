import { limits } from "../../../base/limits.ts";
import { u48Max } from "../../../base/numbers.ts";
import { isShardLocation, lastSlotOf, type ShardLocation } from "../../../protocol/shard-map.ts";
import type { EngineCommands } from "../../executor/engine-command.ts";
import type { Execution, Handler } from "../../executor/execution.ts";
import { parseJson } from "../../state/shard/ownership.ts";
import { clusterClientPortsRecord } from "../../state/shard/shard-state.ts";
import type { State } from "../../state/state.ts";
import { readKeyOf } from "../../storage/memory/record-key.ts";
import { Span } from "../../storage/trees/item.ts";
import { introducedIn } from "../../version.ts";
import { readCount } from "../shared/arguments.ts";
import { syntaxError } from "../shared/errors.ts";
import { batchId, mergeSteps } from "./merge.ts";
import { discardHistory, type Step, splitSteps } from "./split.ts";

/** The internal command with which members change the replicated state of their shard. */
export const shardCommands: EngineCommands = {
  "kvorum|shard": {
    run: changeShard,
    since: 8,
    newArguments: {
      since: introducedIn.shardMerges,
      areIn: (args) => args.is(2, "export") || args.is(2, "import") || args.is(2, "merged"),
    },
    allocates: "request",
    event: ["silent", "flushdb"],
  },
};

const actions: ReadonlyMap<string, readonly [arity: number, run: Handler]> = new Map([
  ["sweep", [3, sweep]],
  ["locate", [4, locate]],
  ["assign", [5, assign]],
  ["record", [6, record]],
  ["guest", [6, guest]],
]);

function changeShard(x: Execution): void {
  const name = x.args.text(2).toLowerCase();
  const action = actions.get(name);
  if (action?.[0] === x.args.count) action[1](x);
  else if (Object.hasOwn(splitSteps, name) && x.args.count > 3) runStep(x, splitSteps[name]!);
  else if (!x.state.rules.shardMerges) x.out.error(syntaxError);
  else if (Object.hasOwn(mergeSteps, name) && x.args.count > 3) runStep(x, mergeSteps[name]!);
  else if (name === "time") time(x);
  else x.out.error(syntaxError);
}

function runStep(x: Execution, step: Step): void {
  const ticket = readCount(x, 3, 1, syntaxError);
  if (ticket === undefined) return;
  const result = step(x, ticket);
  if (typeof result === "string") x.out.error(result);
  else finish(x, result);
}

function finish(x: Execution, isDone: boolean): void {
  x.changed = isDone;
  x.out.integer(Number(isDone));
}

/** TIME: replies with the cluster time of this entry, and the offset of wall time from it. */
function time({ state, out }: Execution): void {
  out.array(2);
  out.integer(state.now);
  out.integer(state.wallAheadMs);
}

/** SWEEP: deletes some of the keys that a split has moved to another shard. Replies 1 if more may be left. */
function sweep(x: Execution): void {
  const { shard } = x.state;
  x.changed = shard.phase !== "awaitingRelease" && shard.ownership.sweepAt !== undefined;
  if (x.changed) sweepSome(x.state);
  x.out.integer(Number(x.changed && shard.ownership.sweepAt !== undefined));
}

/** Continues the deletion of foreign keys, which must be in progress. */
export function sweepSome({ shard, keyspaces, longArguments }: State): void {
  const keyspace = keyspaces[0]!;
  let hash = shard.ownership.sweepAt!;
  const foreign: Buffer[] = [];
  const key = new Span();
  let [keys, bytes] = [0, 0];
  while (hash >= 0 && keys < limits.sweptKeysPerCommand && bytes < limits.sweptBytesPerCommand)
    hash = keyspace.walk(hash, keysPerStep, (handle) => {
      readKeyOf(keyspace.arena, handle, key);
      keys++;
      bytes += key.to - key.from;
      if (shard.isForeign(keyspace, handle)) foreign.push(key.copy());
    });
  for (const name of foreign) {
    keyspace.remove(keyspace.locate(name, 0, name.length));
    keyspace.defragment();
  }
  shard.update({ sweepAt: hash < 0 ? undefined : hash });
  // A restored backup may have a partial batch and exempt keys from a merge that was in progress.
  longArguments.discard(batchId);
  if (hash < 0) shard.deferredExpiry.resume();
}

/** The number of keys that SWEEP examines before it checks its limits. */
const keysPerStep = 16;

/**
 * LOCATE json: stores the members of a shard that serves its slots, so that it can be found after a restart.
 * If this shard still claims those slots, it was recovered from a member that had missed their release, and
 * gives them up now, with its search indexes. A shard with a tombstone is ignored: the report is from before its merge.
 */
function locate(x: Execution): void {
  const { shard, revision } = x.state;
  const { first, last, parent, lastTicket, merged, sessionFloor = revision } = shard.ownership;
  const location = parseJson(x.args.copyOf(3).toString(), isShardLocation);
  const isReleased = location !== undefined && location.first > first && location.first <= last;
  const exists = location !== undefined && merged?.[location.shard] === undefined;
  const isValid = exists && parent === undefined && (shard.isSharded || isReleased);
  if (isValid) shard.locate(location);
  if (isValid && isReleased) {
    const known = { lastTicket: Math.max(lastTicket, location.ticket), sessionFloor };
    shard.update({ ...known, last: location.first - 1, split: undefined, sweepAt: 0 });
    discardHistory(x.state);
    for (const { name } of x.state.indexes.all) x.state.indexDefinitions.remove(name);
  }
  finish(x, isValid);
}

/** ASSIGN shard json: makes an empty node one of the given shards. For in-memory shards, which are never split. */
function assign(x: Execution): void {
  const { state, args } = x;
  const shard = Number(args.integer(3));
  const locations = parseJson(args.copyOf(4).toString(), isLocationList) ?? [];
  const at = locations.findIndex((known) => known.shard === shard);
  const isValid = at >= 0 && !state.shard.isActive && state.keyspaces[0]!.records === 0;
  if (isValid) {
    state.shard.setLocations(locations);
    if (state.rules.clusterClientPorts) state.shard.setRecord(clusterClientPortsRecord, "1");
    const { first } = locations[at]!;
    state.shard.update({ shard, first, last: lastSlotOf(locations, at), sessionFloor: 0 });
  }
  finish(x, isValid);
}

function isLocationList(value: unknown): value is ShardLocation[] {
  return Array.isArray(value) && value.every(isShardLocation);
}

/** RECORD name expected value: stores a value if the current one is `expected`. "" stands for none. */
function record(x: Execution): void {
  const { shard } = x.state;
  const [name, expected, value] = [3, 4, 5].map((at) => x.args.copyOf(at).toString());
  const isExpected = name!.length <= recordNameMax && shard.record(name!) === expected;
  if (isExpected) shard.setRecord(name!, value!);
  finish(x, isExpected);
}

const recordNameMax = 256;

/**
 * GUEST id milliseconds owner: opens a session of another shard here too, so that its numbered writes can use
 * this shard's keys. `owner` is empty for an unrestricted user. Replies 1 if the session is open.
 */
function guest(x: Execution): void {
  const { state, args } = x;
  const { sessions, shard, users } = state;
  const id = readCount(x, 3, 1, syntaxError);
  const ttlMs = id && readCount(x, 4, 1, syntaxError);
  if (id === undefined || ttlMs === undefined) return;
  if (sessions.has(id) || !shard.mayHostSession(id) || id > u48Max) {
    x.out.integer(Number(sessions.find(id) !== undefined));
  } else if (sessions.openRefusal !== "") {
    x.out.error(sessions.openRefusal);
  } else {
    sessions.open(id, Math.min(ttlMs, limits.sessionTtlMsMax));
    if (args.lengthOf(5) > 0) users.sessionOwners.set(id, args.copyOf(5));
    finish(x, true);
  }
}
