import type { Int64 } from "../../base/int64.ts";
import { limits } from "../../base/limits.ts";
import type { KeyDump } from "../../engine/snapshot/rdb/key-dump.ts";
import { yieldToEventLoop } from "../../platform/clock.ts";
import { type Reply, ReplyError } from "../../protocol/reply.ts";
import { encodeRequest } from "../../protocol/request-encoder.ts";
import { dumpFooterBytes, withDumpFooter, wrongFooter } from "../../rdb/dump.ts";
import { call, catchUp } from "../../replica/caller.ts";
import type { ClientContext } from "../context.ts";
import { isOwnCluster } from "./own-cluster.ts";
import { MigrationError, type TargetConnection } from "./target-connection.ts";
import type { MigrationTarget } from "./target-pool.ts";

export interface MigrationOptions {
  readonly target: MigrationTarget;
  /** The database at the target. */
  readonly db: Int64;
  readonly timeoutMs: number;
  readonly keys: readonly Buffer[];
  readonly isCopy: boolean;
  readonly replaces: boolean;
}

/** A key to transfer. */
interface Transfer {
  readonly key: Buffer;
  /** The version that was last sent, with its expiry time in monotonic ms. */
  sent?: { readonly revision: number; readonly expiresMs: number; readonly hasValkeyEncoding: boolean };
  /** Whether the target has accepted a version, which later ones must replace. */
  isRestored?: true;
  /** Whether the target has rejected the encoding of Redis, so that Valkey's is used. */
  isForValkey?: true;
}

/** How often to check for a disconnected client, whose MIGRATE would otherwise retain a value until its timeout. */
const checkMs = 100;

/**
 * Executes one MIGRATE. Other clients keep running, so a key is deleted only if it still has the revision that the
 * target has acknowledged. Otherwise it is sent again. Only that conditional delete enters the log.
 *
 * Nothing is ever deleted at the target: a key that has disappeared here may have been moved there by another MIGRATE.
 */
export class Migration {
  hasFoundKeys = false;
  /** The first error, or "". As in Redis, an error that concerns one key does not stop the others. */
  error = "";
  readonly #client: ClientContext;
  readonly #options: MigrationOptions;
  /** Undefined until a key has been found. */
  #connection: TargetConnection | undefined;
  #sliceEndMs = 0;

  constructor(client: ClientContext, options: MigrationOptions) {
    this.#client = client;
    this.#options = options;
  }

  async run(): Promise<void> {
    const { replica, migrationTargets, clock } = this.#client.server;
    const { keys } = this.#options;
    const timer = clock.every(checkMs, () => {
      if (this.#client.isGone) this.#connection?.close();
    });
    try {
      this.error = await catchUp(replica);
      if (this.error !== "") return;
      for (let at = 0; at < keys.length; at += limits.migrateBatchKeys) {
        const batch = keys.slice(at, at + limits.migrateBatchKeys);
        const distinct = new Map(batch.map((key) => [key.toString("latin1"), { key }]));
        await this.#move([...distinct.values()]);
      }
      if (this.#connection !== undefined) migrationTargets.release(this.#connection);
    } catch (error) {
      if (this.#connection !== undefined) migrationTargets.discard(this.#connection);
      if (!(error instanceof MigrationError)) throw error;
      this.error = error.message;
    } finally {
      timer.cancel();
    }
  }

  async #move(batch: readonly Transfer[]): Promise<void> {
    let rest = batch;
    for (let attempt = 0; attempt < limits.migrateAttemptsMax && rest.length > 0; attempt++) {
      const restored = await this.#restore(rest);
      rest = this.#options.isCopy ? [] : await this.#deleteUnchanged(restored);
    }
    if (rest.length > 0)
      this.error ||= `ERR ${nameOf(rest[0]!)} kept changing during MIGRATE and remains here, with an outdated copy at the target: stop its writers, and retry with REPLACE`;
  }

  /** Sends keys, and resolves with those that the target has accepted. */
  async #restore(transfers: readonly Transfer[]): Promise<Transfer[]> {
    const sent: Transfer[] = [];
    for (const transfer of transfers) if (await this.#send(transfer)) sent.push(transfer);
    const restored: Transfer[] = [];
    const retries: Transfer[] = [];
    for (const transfer of sent) {
      const error = await this.#connection!.read();
      if (error === "") {
        transfer.isRestored = true;
        restored.push(transfer);
      } else if (!error.endsWith(wrongFooter().message)) this.error ||= error;
      else if (transfer.sent!.hasValkeyEncoding && !transfer.isForValkey) {
        transfer.isForValkey = true;
        retries.push(transfer);
      } else
        this.error ||= `${error} (the target cannot read the format of ${nameOf(transfer)}: upgrade it, or try 'kvorum import')`;
    }
    return retries.length === 0 ? restored : restored.concat(await this.#restore(retries));
  }

  /** Sends the current version of a key. Resolves with false if it does not exist. */
  async #send(transfer: Transfer): Promise<boolean> {
    const { key, sent, isRestored } = transfer;
    const dump = await this.#dump(key);
    const nowMs = this.#client.server.clock.monotonicMs();
    if (dump === undefined) {
      if (isRestored && sent!.expiresMs > nowMs)
        this.error ||= `ERR ${nameOf(transfer)} was deleted during MIGRATE, but the target has a copy: delete that if it is not needed`;
      return false;
    }
    this.hasFoundKeys = true;
    transfer.sent = {
      revision: dump.revision,
      expiresMs: nowMs + dump.ttlMs,
      hasValkeyEncoding: dump.versionForValkey !== dump.version,
    };
    try {
      await this.#writeRestore(transfer, dump);
    } finally {
      dump.close();
    }
    return true;
  }

  async #dump(key: Buffer): Promise<KeyDump | undefined> {
    const { replica, clock } = this.#client.server;
    const { db } = this.#client.state;
    await this.#yieldIfDue();
    // This read checks the key's slot and TTL, and reports a miss. `run` has made sure that the data is current.
    while (checked(await call(replica, ["EXISTS", key], { db, readMode: "stale" })) === 1) {
      if (!replica.store.isWriting) return replica.store.dumpKey(db, key, replica.timeMs);
      while (replica.store.isWriting) await yieldToEventLoop(clock);
    }
    return undefined;
  }

  /** A payload follows its length, so a large value is encoded twice instead of being held in memory. */
  async #writeRestore({ key, isRestored, isForValkey }: Transfer, dump: KeyDump): Promise<void> {
    const replaces = this.#options.replaces || isRestored;
    const version = isForValkey ? dump.versionForValkey : dump.version;
    const connection = this.#connection ?? (await this.#connect());
    let length = dumpFooterBytes;
    for (const chunk of dump.chunks(isForValkey)) {
      length += chunk.length;
      await this.#yieldIfDue();
    }
    const ttl = Number.isFinite(dump.ttlMs) ? String(Math.max(1, Math.ceil(dump.ttlMs))) : "0";
    const head = ["RESTORE", key.toString("latin1"), ttl].map(bulk).join("");
    await connection.write(Buffer.from(`*${replaces ? 5 : 4}\r\n${head}$${length}\r\n`, "latin1"));
    for (const chunk of withDumpFooter(dump.chunks(isForValkey), version)) {
      await connection.write(chunk);
      await this.#yieldIfDue();
    }
    await connection.write(Buffer.from(`\r\n${replaces ? bulk("REPLACE") : ""}`));
  }

  /** Waits for the replies to AUTH and SELECT, so that no key is written as the wrong user or to the wrong database. */
  async #connect(): Promise<TargetConnection> {
    const { target, db, timeoutMs } = this.#options;
    const { server, state } = this.#client;
    const connection = server.migrationTargets.acquire(target);
    this.#connection = connection;
    connection.timeoutMs = timeoutMs;
    const commands = [
      ...(target.credentials.length > 0 ? [["AUTH", ...target.credentials]] : []),
      ["SELECT", db],
    ];
    for (const command of commands) await connection.write(encodeRequest(command));
    for (const _ of commands) {
      const error = await connection.read();
      if (error !== "") throw new MigrationError(error);
    }
    // Restoring a key over itself would undo concurrent writes, and detach the key from its lease.
    if (db === state.db && isOwnCluster(server, target, connection))
      throw new MigrationError(
        "ERR the target is the same database of this cluster: to move slots, use 'kvorum shard split'",
      );
    return connection;
  }

  /** Resolves with the keys that have changed since they were sent. */
  async #deleteUnchanged(transfers: readonly Transfer[]): Promise<Transfer[]> {
    const execute = this.#client.server.admission.callerFor(this.#client);
    const replies = await Promise.all(
      transfers.map(({ key, sent }) => execute(["DELEX", key, "IFREV", sent!.revision])),
    );
    return transfers.filter((_, i) => checked(replies[i]!) === 0);
  }

  async #yieldIfDue(): Promise<void> {
    const { clock } = this.#client.server;
    if (clock.monotonicMs() < this.#sliceEndMs) return;
    await yieldToEventLoop(clock);
    if (this.#client.isGone) throw new MigrationError("ERR the client has disconnected");
    this.#sliceEndMs = clock.monotonicMs() + limits.turnMsMax;
  }
}

/** Throws an error reply. Its own code, such as MOVED, would claim that MIGRATE had no effect. */
function checked(reply: Reply): Reply {
  if (!(reply instanceof ReplyError)) return reply;
  const cause = reply.message.replace(/: this was not applied.*/, "");
  throw new MigrationError(
    `IOERR MIGRATE was interrupted, and keys may exist on both servers: retry with REPLACE (${cause})`,
  );
}

function bulk(text: string): string {
  return `$${text.length}\r\n${text}\r\n`;
}

function nameOf({ key }: Transfer): string {
  return `the key ${JSON.stringify(key.toString("latin1", 0, 128))}`;
}
