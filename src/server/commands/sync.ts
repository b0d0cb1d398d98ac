import { randomBytes } from "node:crypto";
import { limits } from "../../base/limits.ts";
import { denialOf } from "../../engine/state/users/user.ts";
import type { Arguments } from "../../protocol/arguments.ts";
import { commandNamed } from "../../protocol/commands/table.ts";
import type { ClientContext, LocalHandler } from "../context.ts";
import { type RdbKeys, rdbFile } from "../transfer/rdb-file.ts";
import { errorOf, notAnInteger, syntaxError } from "./parsing.ts";

/** The part of Redis' replication protocol that `redis-cli --rdb` uses. Replication itself is refused. */
export const syncHandlers: Readonly<Record<string, LocalHandler>> = {
  sync,
  replconf,
  psync,
  replicaof: replicaOf,
  slaveof: replicaOf,
};

/** What a client has declared before SYNC. */
interface Handshake {
  /** Whether it accepts a file that ends with a delimiter, instead of one that begins with its length. */
  acceptsDelimiter: boolean;
  isRdbOnly: boolean;
  /** Whether it has sent a command or option that only replicas use. */
  isReplica: boolean;
  isFunctionsOnly: boolean;
}

const handshakes = new WeakMap<ClientContext, Handshake>();
const noReplication =
  "ERR kvorum does not support Redis replication: use 'kvorum import --follow' to keep a copy current, in either direction";

function handshakeOf(client: ClientContext): Handshake {
  if (!handshakes.has(client))
    handshakes.set(client, {
      acceptsDelimiter: false,
      isRdbOnly: false,
      isReplica: false,
      isFunctionsOnly: false,
    });
  return handshakes.get(client)!;
}

/** NO ONE fails too, as in Redis Cluster. A failover script would take OK as proof that this member was promoted. */
function replicaOf({ out }: ClientContext, args: Arguments): void {
  const isPromotion = args.is(1, "no") && args.is(2, "one");
  out.error(
    isPromotion ? `${noReplication}, or 'kvorum member promote' to promote a read replica` : noReplication,
  );
}

/** A Redis replica tries SYNC after this error. That must fail too, or it would reload all data every second. */
function psync(client: ClientContext): void {
  handshakeOf(client).isReplica = true;
  client.out.error(noReplication);
}

/** REPLCONF [option value ...] */
function replconf(client: ClientContext, args: Arguments): void {
  let error = args.count % 2 === 0 ? syntaxError : "";
  for (let at = 1; at < args.count && error === ""; at += 2) error = setOption(handshakeOf(client), args, at);
  if (error === "") client.out.ok();
  else client.out.error(error);
}

/** Applies the option at argument `at`. Returns an error, or "". */
function setOption(handshake: Handshake, args: Arguments, at: number): string {
  switch (args.text(at).toLowerCase()) {
    case "capa":
      handshake.acceptsDelimiter ||= args.is(at + 1, "eof");
      return "";
    case "rdb-only": {
      const value = args.integer(at + 1);
      if (value !== 0 && value !== 1) return notAnInteger;
      handshake.isRdbOnly = value === 1;
      return "";
    }
    case "rdb-filter-only":
      if (args.is(at + 1, "functions")) handshake.isFunctionsOnly = true;
      // `redis-cli --replica` asks for an empty file, because it only wants the writes that follow.
      else if (args.lengthOf(at + 1) === 0) handshake.isReplica = true;
      else return `ERR Unsupported rdb-filter-only option: ${args.quoted(at + 1).slice(0, 128)}`;
      return "";
    case "listening-port":
    case "ip-address":
      handshake.isReplica = true;
      return "";
    case "ack":
    case "getack":
      return noReplication;
    default:
      return `ERR Unrecognized REPLCONF option: ${args.quoted(at).slice(0, 128)}`;
  }
}

/** SYNC: sends an RDB file and closes the connection. */
function sync(client: ClientContext, args: Arguments): void {
  const { state, out, server } = client;
  const { acceptsDelimiter, isRdbOnly, isReplica, isFunctionsOnly } = handshakeOf(client);
  const user = server.access.users.get(state.user);
  // `redis-cli --cluster backup` sends no REPLCONF, and `redis-cli --rdb` continues if it is denied.
  const skipsHandshake =
    state.hasSlotMap ||
    (user !== undefined && denialOf(user, commandNamed("replconf")!, args, state.db) !== undefined);
  if (!isRdbOnly && (isReplica || !(acceptsDelimiter || skipsHandshake))) {
    out.error(`${noReplication}, or 'redis-cli --rdb' 6.0 or later for an RDB file`);
    return;
  }
  const shards = state.hasClusterSemantics || state.hasSlotMap ? "own shard" : "all shards";
  client.late.when(sendFile(client, isFunctionsOnly ? "none" : shards), (failure) => {
    if (failure !== undefined) out.error(errorOf(failure));
  });
}

/**
 * Sends the file between two copies of a random delimiter, as Redis does in a diskless transfer. Rejects if it cannot
 * start. After a later failure, the connection closes without the delimiter, which makes redis-cli fail.
 */
async function sendFile(client: ClientContext, keys: RdbKeys): Promise<void> {
  const file = rdbFile(client.server, keys);
  const { value: header } = await file.next();
  const delimiter = randomBytes(20).toString("hex");
  const send = async (bytes: Buffer): Promise<void> => {
    const timer = client.server.clock.after(limits.backupIdleMsMax, () =>
      client.destroy("it has stopped reading the RDB file"),
    );
    await client.sendRaw(bytes);
    timer.cancel();
  };
  // No push message may get into the file.
  client.state.endKeyWatches();
  client.close("whenSent");
  try {
    await send(Buffer.concat([Buffer.from(`$EOF:${delimiter}\r\n`), header!]));
    for await (const chunk of file) {
      if (client.isGone) return;
      await send(chunk);
    }
    await send(Buffer.from(delimiter));
  } catch (error) {
    client.destroy(`SYNC failed: ${(error as Error).message}`);
  }
}
