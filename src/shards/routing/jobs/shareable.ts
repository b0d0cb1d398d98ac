import { limits } from "../../../base/limits.ts";
import type { Arguments } from "../../../protocol/arguments.ts";
import type { Command } from "../../../protocol/commands/definition.ts";
import { commandNamed, commands } from "../../../protocol/commands/table.ts";

/** The common writes whose reply is a status, a number or an ID, whatever the keys contain. */
const writesWithShortReply: readonly string[] = [
  "set setnx setex psetex mset msetnx append setbit incr decr incrby decrby",
  "del unlink delex delifeq expire pexpire expireat pexpireat persist",
  "hset hsetnx hsetex hmset hdel hincrby lpush rpush lpushx rpushx ltrim",
  "sadd srem zadd zincrby zrem geoadd pfadd xadd xdel xack",
].flatMap((names) => names.split(" "));

/** DIGEST has the flag `fast`, but reads the whole value. */
function isFastRead({ route, flags, firstKey, fullName }: Command): boolean {
  return route === "read" && firstKey > 0 && flags.includes("fast") && fullName !== "digest";
}

const byId: readonly boolean[] = commands.map(
  (command) => isFastRead(command) || writesWithShortReply.includes(command.fullName),
);
const setCommand: Command = commandNamed("set")!;

/** Whether a command may use a link together with those of other clients. */
export function isShareable(command: Command, args: Arguments): boolean {
  if (!byId[command.id] || args.to - args.from > limits.sharedBytesMax) return false;
  if (command === setCommand) for (let at = 3; at < args.count; at++) if (args.is(at, "get")) return false;
  return true;
}
