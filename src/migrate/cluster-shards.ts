import { type Address, parseAddress } from "../base/address.ts";
import { KvorumError } from "../base/errors.ts";
import { type Reply, ReplyError } from "../protocol/reply.ts";
import type { RequestArgument } from "../protocol/request-encoder.ts";
import type { ShardInfo } from "../protocol/shard-map.ts";
import { dial } from "../remote/server-connection.ts";
import type { Target } from "../remote/target.ts";
import type { Call } from "./cluster-keys.ts";
import { replyFieldsOf } from "./pages.ts";

/** Whether a reply to INFO is from a member of a sharded cluster. */
export function isShardedIn(info: string): boolean {
  return /^kvorum_shards:/m.test(info);
}

/**
 * Returns the shards of a cluster, or none if it was never split. Rejects if it has shards that the user may not
 * list, because commands would then reach only some of the keys.
 */
export async function shardsOf(call: Call, name: string): Promise<readonly ShardInfo[]> {
  const status = await call(0, ["KVORUM", "STATUS"]);
  if (!(status instanceof ReplyError)) return JSON.parse(String(replyFieldsOf(status).shards ?? "[]"));
  if (!isShardedIn(String(await call(0, ["INFO", "server"])))) return [];
  throw new KvorumError(
    "ERR",
    `${name} has shards, which need KVORUM STATUS to be found: ${status.message}; allow +kvorum|status`,
  );
}

/** Sends a command to a shard's leader, or to another member if that is down. Rejects on an error reply. */
export async function callShard(
  target: Target,
  shard: ShardInfo,
  words: readonly RequestArgument[],
  callMs: number,
): Promise<Reply> {
  const line = await dial({ ...target, addresses: addressesOf(shard) }, { callMs });
  const reply = await line.call(words).finally(() => line.close());
  if (!(reply instanceof ReplyError)) return reply;
  throw new KvorumError("ERR", `shard ${shard.shard} refuses ${words[0]}: ${reply.message}`);
}

/** Returns the client addresses of a shard's members. Throws `KvorumError` if none is known. */
export function addressesOf({ shard, members }: ShardInfo): Address[] {
  const addresses = members.flatMap(({ client }) => parseAddress(client) ?? []);
  if (addresses.length === 0) throw new KvorumError("ERR", `the members of shard ${shard} are not known`);
  return addresses;
}
