import { limits } from "../../../base/limits.ts";
import { encodeArguments } from "../../../engine/executor/transaction.ts";
import { Arguments } from "../../../protocol/arguments.ts";
import { commandOf, findCommand } from "../../../protocol/commands/table.ts";
import { slotCount } from "../../../protocol/key-slot.ts";
import { ReplyWriter } from "../../../protocol/reply-writer.ts";
import type { ShardMember } from "../../../protocol/shard-map.ts";
import { redisTopologyOf } from "../../cluster/topology.ts";
import { malformedRequest, subcommandOf } from "../../connection/request-errors.ts";
import type { ClientContext, LocalHandler, ServerContext } from "../../context.ts";
import { type HotKeyOptions, HotKeys } from "../../stats/hot-keys.ts";
import { askInTime } from "../client/other-members.ts";
import { errorOf, syntaxError, textsFrom } from "../parsing.ts";

type Caller = Pick<ClientContext, "out" | "server">;

const subcommands: Readonly<Record<string, (caller: Caller, args: Arguments) => void>> = {
  "hotkeys|start": start,
  "hotkeys|stop": stop,
  "hotkeys|get": get,
  "hotkeys|reset": reset,
};

/** HOTKEYS: finds the keys that cost the most CPU time or network traffic. */
export const hotKeyHandlers: Readonly<Record<string, LocalHandler>> = {
  ...subcommands,
  "kvorum|hotkeys": atAllMembers,
};

function start({ out, server }: Caller, args: Arguments): void {
  const { stats, parts } = server;
  const options = stats.hotKeys?.isActive
    ? "ERR hotkey tracking session already in progress"
    : parseOptions(server, args);
  if (typeof options === "string") out.error(options);
  else {
    stats.hotKeys = new HotKeys(parts, options);
    out.ok();
  }
}

function stop({ out, server: { stats } }: Caller): void {
  if (stats.hotKeys?.isActive) {
    stats.hotKeys.stop();
    out.ok();
  } else out.null();
}

function reset({ out, server: { stats } }: Caller): void {
  if (stats.hotKeys?.isActive) out.error("ERR hotkey tracking session in progress, stop tracking first");
  else {
    stats.hotKeys = undefined;
    out.ok();
  }
}

/** Parses METRICS count [CPU] [NET] [COUNT k] [DURATION seconds] [SAMPLE ratio] [SLOTS count slot …], or returns an error. */
function parseOptions(server: ServerContext, args: Arguments): HotKeyOptions | string {
  const metrics = parseMetrics(args);
  if (typeof metrics === "string") return metrics;
  const options: HotKeyOptions = { metrics, count: 10, durationMs: 0, sampleRatio: 1, slots: undefined };
  for (let at = 4 + Number(args.integer(3)); at < args.count; at += 2) {
    if (at + 1 === args.count) return syntaxError;
    if (args.is(at, "count")) {
      options.count = positiveAt(args, at + 1, limits.hotKeysShownMax);
      if (options.count === 0) return `ERR COUNT must be between 1 and ${limits.hotKeysShownMax}`;
    } else if (args.is(at, "duration")) {
      options.durationMs = 1000 * positiveAt(args, at + 1, 1_000_000);
      if (options.durationMs === 0) return "ERR DURATION must be between 1 and 1000000";
    } else if (args.is(at, "sample")) {
      options.sampleRatio = positiveAt(args, at + 1, 2 ** 31 - 1);
      if (options.sampleRatio === 0) return "ERR SAMPLE ratio must be positive";
    } else if (args.is(at, "slots")) {
      if (options.slots !== undefined) return "ERR SLOTS parameter already specified";
      const slots = parseSlots(server, args, at + 1);
      if (typeof slots === "string") return slots;
      options.slots = slots;
      at += slots.size;
    } else return syntaxError;
  }
  return options;
}

/** As in Redis, an unknown metric is ignored if the other one is valid. */
function parseMetrics(args: Arguments): HotKeyOptions["metrics"] | string {
  if (args.count < 4 || !args.is(2, "metrics")) return "ERR METRICS parameter is required";
  const end = 4 + positiveAt(args, 3, 2);
  if (end === 4) return "ERR METRICS count must be > 0 and <= 2";
  if (end > args.count) return "ERR METRICS count does not match number of metric types provided";
  const metrics = new Set<"cpu" | "net">();
  for (let at = 4; at < end; at++) {
    const metric = args.is(at, "cpu") ? "cpu" : args.is(at, "net") ? "net" : undefined;
    if (metric === undefined) continue;
    if (metrics.has(metric)) return `ERR METRICS ${metric.toUpperCase()} defined more than once!`;
    metrics.add(metric);
  }
  return metrics.size > 0 ? metrics : "ERR METRICS no valid metrics passed. Supported: CPU|NET";
}

/** Parses the number of slots in argument `at`, and the slots after it. */
function parseSlots(server: ServerContext, args: Arguments, at: number): ReadonlySet<number> | string {
  if (!redisTopologyOf(server)?.isCluster) return "ERR SLOTS parameter cannot be used in non-cluster mode";
  const count = positiveAt(args, at, slotCount);
  if (count === 0) return `ERR SLOTS count must be between 1 and ${slotCount}`;
  if (at + count >= args.count) return "ERR not enough slot numbers provided";
  const { first, last } = server.replica.store.shard.ownership;
  const slots = new Set<number>();
  for (let i = 1; i <= count; i++) {
    const slot = Number(args.integer(at + i) ?? -1);
    if (slot < 0 || slot >= slotCount) return "ERR Invalid or out of range slot";
    if (slot < first || slot > last) return `ERR slot ${slot} not handled by this node`;
    if (slots.has(slot)) return "ERR duplicate slot number";
    slots.add(slot);
  }
  return slots;
}

/** Returns an argument if it is an integer from 1 to `max`, and otherwise 0. */
function positiveAt(args: Arguments, at: number, max: number): number {
  const value = Number(args.integer(at) ?? 0);
  return value >= 1 && value <= max ? value : 0;
}

type Value = number | string | readonly Value[];

/** HOTKEYS GET: an array with one map. As in Redis 8.8, the costs of keys are not multiplied by the sample ratio. */
function get({ out, server }: Caller): void {
  const { hotKeys } = server.stats;
  if (hotKeys === undefined) {
    out.null();
    return;
  }
  const { all, selected, sampled, byMicros, byBytes, elapsed } = hotKeys;
  const { count, sampleRatio, slots } = hotKeys.options;
  const { first, last } = server.replica.store.shard.ownership;
  const hasSampledSlots = slots !== undefined && sampleRatio > 1;
  const fields = Object.entries<Value | false | undefined>({
    "tracking-active": Number(hotKeys.isActive),
    "sample-ratio": sampleRatio,
    "selected-slots": slots === undefined ? [[first, last]] : rangesOf(slots),
    "sampled-commands-selected-slots-us": hasSampledSlots && sampled.micros,
    "all-commands-selected-slots-us": slots && selected.micros,
    "all-commands-all-slots-us": all.micros,
    "net-bytes-sampled-commands-selected-slots": hasSampledSlots && sampled.bytes,
    "net-bytes-all-commands-selected-slots": slots && selected.bytes,
    "net-bytes-all-commands-all-slots": all.bytes,
    "collection-start-time-unix-ms": hotKeys.startedWallMs,
    "collection-duration-ms": elapsed.ms,
    "total-cpu-time-user-ms": byMicros && elapsed.user * 1000,
    "total-cpu-time-sys-ms": byMicros && elapsed.system * 1000,
    "total-net-bytes": byBytes?.total,
    "by-cpu-time-us": byMicros?.top(count).flat(),
    "by-net-bytes": byBytes?.top(count).flat(),
  }).filter((field): field is [string, Value] => field[1] !== undefined && field[1] !== false);
  out.array(1);
  out.map(fields.length);
  for (const value of fields.flat()) writeValue(out, value);
}

function writeValue(out: ReplyWriter, value: Value): void {
  if (typeof value === "number") out.integer(Math.ceil(value));
  else if (typeof value === "string") out.bulkText(value);
  else {
    out.array(value.length);
    for (const element of value) writeValue(out, element);
  }
}

/** Merges slots into sorted ranges. A single slot is a range with one element. */
function rangesOf(slots: ReadonlySet<number>): number[][] {
  const ranges: number[][] = [];
  for (const slot of Uint16Array.from(slots).sort())
    if (slots.has(slot - 1)) ranges.at(-1)![1] = slot;
    else ranges.push([slot]);
  return ranges;
}

/**
 * KVORUM HOTKEYS subcommand [arg …]: executes HOTKEYS at all members of all shards. Replies with a map from the ID of
 * each member to its reply, which is an error if it could not be reached.
 */
function atAllMembers(client: ClientContext, request: Arguments): void {
  const { out, server } = client;
  const args = new Arguments();
  args.takeRest(request, 1);
  const refusal = refusalOf(client, args);
  if (refusal !== "") {
    out.error(refusal);
    return;
  }
  const fields = { words: textsFrom(args, 0), protocol: out.protocol };
  const { nodeId } = server.parts;
  const replies = new Map<string, string | Error>([[nodeId, executeHotKeys(server, fields)]]);
  const members = server.shards?.directory.map.flatMap((shard) => shard.members) ?? [];
  const askOne = async (member: ShardMember): Promise<void> => {
    try {
      replies.set(member.id, (await askInTime(server, member, "hotKeys", fields)).reply);
    } catch (error) {
      replies.set(member.id, new Error(`the request has failed: ${(error as Error).message}`));
    }
  };
  const askAll = async (): Promise<void> =>
    void (await Promise.all(members.filter(({ id }) => id !== nodeId).map(askOne)));
  client.late.when(askAll(), () => {
    out.map(replies.size);
    for (const [id, reply] of replies) {
      out.bulkText(id);
      if (typeof reply === "string") out.raw(Buffer.from(reply, "latin1"));
      else out.countedError(errorOf(reply));
    }
  });
}

/** Returns the error with which HOTKEYS itself would be refused, or "". */
function refusalOf(client: ClientContext, args: Arguments): string {
  const { renamedCommands, access } = client.server;
  const top = findCommand(args);
  if (renamedCommands?.affects(top)) return "ERR HOTKEYS is renamed or disabled by rename-command";
  const command = subcommandOf(top, args);
  return malformedRequest(top, command, args, args) || access.refusalOf(client, command!, args);
}

/** Executes a HOTKEYS command whose arity and permissions have been checked, and returns the RESP reply as a binary string. */
export function executeHotKeys(
  server: ServerContext,
  { words, protocol }: { readonly words: readonly string[]; readonly protocol: number },
): string {
  const args = encodeArguments(words.map((word) => Buffer.from(word, "latin1")));
  const handler = subcommands[commandOf(args).fullName];
  const out = new ReplyWriter();
  out.protocol = protocol;
  if (handler === undefined) out.error("ERR expected START, STOP, GET or RESET");
  else handler({ out, server }, args);
  return out.textFrom(0);
}
