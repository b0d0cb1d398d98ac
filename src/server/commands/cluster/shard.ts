import { KvorumError } from "../../../base/errors.ts";
import { limits } from "../../../base/limits.ts";
import { nodeIdExpected, nodeIdPattern } from "../../../base/node-id.ts";
import type { OperationActionName, RequestOf } from "../../../peers/actions/table.ts";
import type { Arguments } from "../../../protocol/arguments.ts";
import { slotCount } from "../../../protocol/key-slot.ts";
import type { ReplyWriter } from "../../../protocol/reply-writer.ts";
import { dataSizeOf, homeShard } from "../../../protocol/shard-map.ts";
import type { ShardOperation } from "../../../protocol/shard-operation.ts";
import type { ClientContext, LocalHandler } from "../../context.ts";
import type { ShardDirectory } from "../../shards.ts";
import { errorOf, syntaxError } from "../parsing.ts";

/** SHARD: lists the shards, and controls splits, merges and rebalances. Any member passes them to the leader of shard 0. */
export const shardHandlers: Readonly<Record<string, LocalHandler>> = {
  "shard|list": (connection, args) => {
    if (args.count === 2) reply(connection, list);
    else if (args.count === 3 && args.is(2, "machines"))
      reply(connection, async (shards) => (await shards.ask(homeShard, "operation", {})).machines);
    else connection.out.error(syntaxError);
  },
  "shard|status": (connection) => reply(connection, (shards) => control(shards, "operation", {})),
  "shard|split": split,
  "shard|merge": merge,
  "shard|rebalance": rebalance,
  "shard|cancel": (connection) => reply(connection, cancel),
};

type Value = string | number | undefined | readonly Value[] | { readonly [name: string]: Value };

async function list(shards: ShardDirectory): Promise<Value> {
  await shards.refresh();
  return shards.map.map((info) => ({
    shard: info.shard,
    first: info.first,
    last: info.last,
    reachable: Number(info.isReachable),
    leader: info.leader,
    keys: info.keys,
    bytes: dataSizeOf(info),
    members: info.members.map(({ id, isVoter, client }) => ({
      id,
      kind: isVoter ? "voter" : "learner",
      client,
    })),
  }));
}

/** SHARD SPLIT [shard] [AT slot] [DRYRUN | FORCE] */
function split(connection: ClientContext, args: Arguments): void {
  const mode = ["dryrun", "force"].find((word) => args.is(args.count - 1, word));
  const count = args.count - Number(mode !== undefined);
  const hasShard = count % 2 === 1;
  const at = hasShard ? 3 : 2;
  const hasSlot = count > at;
  const shard = hasShard ? Number(args.integer(2)) : undefined;
  const slot = hasSlot ? Number(args.integer(at + 1)) : undefined;
  if (hasSlot && (count !== at + 2 || !args.is(at, "at"))) connection.out.error(syntaxError);
  else if (shard !== undefined && !(shard >= 0)) connection.out.error("ERR Invalid shard");
  else if (slot !== undefined && !(slot >= 0 && slot < slotCount)) connection.out.error("ERR Invalid slot");
  else if (mode === "dryrun")
    reply(connection, (shards) => shards.ask(homeShard, "preview-split", { shard, slot }));
  else {
    const fields = { token: tokenOf(connection), shard, slot, isForced: mode === "force" };
    reply(connection, (shards) => control(shards, "start-split", fields));
  }
}

/** SHARD MERGE [shard] [FORCE] */
function merge(connection: ClientContext, args: Arguments): void {
  const force = args.is(args.count - 1, "force");
  const count = args.count - Number(force);
  const shard = count > 2 ? Number(args.integer(2)) : undefined;
  const fields = { token: tokenOf(connection), shard, force };
  if (count > 3) connection.out.error(syntaxError);
  else if (shard !== undefined && !(shard >= 0)) connection.out.error("ERR Invalid shard");
  else reply(connection, (shards) => control(shards, "start-merge", fields));
}

/** SHARD REBALANCE [VOTERS count] [FORCE] [DRAIN machine [machine ...]] */
function rebalance(connection: ClientContext, args: Arguments): void {
  let isForced = false;
  let voters: number | undefined;
  let at = 2;
  for (; at < args.count; at++)
    if (args.is(at, "force")) isForced = true;
    else if (args.is(at, "voters") && at + 1 < args.count) voters = Number(args.integer(++at));
    else break;
  const drained = Array.from({ length: Math.max(0, args.count - at - 1) }, (_, i) => args.text(at + 1 + i));
  const fields = { token: tokenOf(connection), drained, isForced, voters };
  if (args.count > at && (drained.length === 0 || !args.is(at, "drain"))) connection.out.error(syntaxError);
  else if (voters !== undefined && !(voters >= 1 && voters <= limits.intendedVotersMax))
    connection.out.error(`ERR the number of voters must be from 1 to ${limits.intendedVotersMax}`);
  else if (!drained.every((id) => nodeIdPattern.test(id)))
    connection.out.error(`ERR the id of a machine is ${nodeIdExpected}`);
  else reply(connection, (shards) => control(shards, "start-rebalance", fields));
}

async function cancel(shards: ShardDirectory): Promise<Value> {
  const operation = await control(shards, "operation", {});
  if (operation?.state !== "running")
    throw new KvorumError("ERR", "no split, merge or rebalance is in progress");
  return control(shards, "cancel-operation", { id: operation.id });
}

async function control<Name extends OperationActionName>(
  shards: ShardDirectory,
  action: Name,
  fields: RequestOf<Name>,
): Promise<ShardOperation | undefined> {
  return (await shards.ask(homeShard, action, fields)).operation;
}

/** The number of requests of each server. Simulated runs share a process, and must not influence each other. */
const requests = new WeakMap<object, number>();

/** Returns a unique name for a request, which may reach the controller more than once. */
function tokenOf({ server }: ClientContext): string {
  requests.set(server, (requests.get(server) ?? 0) + 1);
  return `${server.parts.runId}-${requests.get(server)}`;
}

function reply({ out, server, late }: ClientContext, work: (shards: ShardDirectory) => Promise<Value>): void {
  if (server.shards === undefined) {
    out.error("ERR this node was started with --memory and without --shards");
    return;
  }
  let result: Value;
  const done = work(server.shards.directory).then((value) => {
    result = value;
  });
  late.when(done, (failure) => {
    if (failure === undefined) writeValue(out, result);
    // NOT_LEADER would make clients look for the leader of this member's shard.
    else out.error(errorOf(failure).replace(/^NOT_LEADER/, "CLUSTERDOWN"));
  });
}

function writeValue(out: ReplyWriter, value: Value): void {
  if (value === undefined) out.null();
  else if (typeof value === "string") out.bulkText(value);
  else if (typeof value === "number") out.integer(value);
  else if (Array.isArray(value)) {
    out.array(value.length);
    for (const item of value) writeValue(out, item);
  } else {
    out.map(Object.keys(value).length);
    for (const [name, item] of Object.entries(value)) {
      out.bulkText(name.replace(/[A-Z]/g, (letter) => `_${letter.toLowerCase()}`));
      writeValue(out, item);
    }
  }
}
