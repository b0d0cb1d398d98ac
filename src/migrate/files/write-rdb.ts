import { KvorumError } from "../../base/errors.ts";
import { writeTo } from "../../log/file-helpers.ts";
import type { DiskFile } from "../../platform/disk/disk.ts";
import { ReplyError } from "../../protocol/reply.ts";
import { RdbReader } from "../../rdb/read-file.ts";
import { valueTypes } from "../../rdb/value.ts";
import { type RdbVersion, redis7Version, valkeyVersion } from "../../rdb/version.ts";
import { quoted } from "../../remote/escape.ts";
import type { Target } from "../../remote/target.ts";
import type { ClusterKeys } from "../cluster-keys.ts";
import { problemOf } from "../compare.ts";
import { totalOf } from "../databases.ts";
import { databasesIn, isKvorumIn } from "../redis/info.ts";
import { SourceLeases } from "../redis/leased-keys.ts";
import { formatKeyCount } from "../report.ts";
import { ExportSink, type ServerKind } from "./export-sink.ts";
import { transferShards } from "./shard-transfers.ts";

export interface ExportParts {
  readonly cluster: ClusterKeys;
  readonly target: Target;
  readonly server: ServerKind;
  /** Aborts the transfer, which then rejects with the signal's reason. */
  readonly signal: AbortSignal;
  readonly onProgress: (done: number, total: number) => void;
}

export interface Exported {
  readonly keys: number;
  /** The number of search indexes, whose definitions only kvorum reads. */
  readonly indexes: number;
  /** The oldest release of the server that can load the file. */
  readonly since: string;
  /** Whether the file has JSON documents, which the server loads only with its JSON module. */
  readonly needsJson: boolean;
  /** Whether it has Bloom filters, which need the module RedisBloom. */
  readonly needsBloom: boolean;
  /** Descriptions of the cluster data that an RDB file cannot hold. */
  readonly omitted: readonly string[];
}

/** Exports all keys of a cluster to the empty file `out` in RDB format. The keys of each shard are from one point in time. */
export async function writeRdb(parts: ExportParts, out: DiskFile): Promise<Exported> {
  const { cluster, target, server, signal, onProgress } = parts;
  if (!isKvorumIn(String(await cluster.ask(0, ["INFO"]))))
    throw new KvorumError(
      "ERR",
      "the server is not kvorum: to export from Redis, use SAVE or redis-cli --rdb",
    );
  const keyspaces = (await cluster.callShards(["INFO", "keyspace"])).map(String);
  const total = totalOf(databasesIn(keyspaces));
  const sink = new ExportSink(server, keyspaces.join().includes(",subexpiry="));
  let position = 0;
  const write = async (bytes: Buffer): Promise<void> => {
    await writeTo(out, [bytes], position);
    position += bytes.length;
  };
  await transferShards(cluster, target, signal, async (file) => {
    const reader = new RdbReader(sink);
    for await (const piece of file) {
      reader.add(piece);
      // More libraries may follow until the first key or the end.
      if (sink.keys > 0 || reader.isDone) await write(sink.open().take());
      onProgress(Math.min(sink.keys, total), total);
      if (reader.isDone) return;
    }
  });
  await write(sink.open().end());
  const omitted = [...(await omissionsOf(cluster, [...sink.databases])), ...sink.omitted];
  if (sink.hasAssignedReleased)
    omitted.push(
      "the release of stream entries by XNACK, which Valkey lacks: a consumer with an empty name owns them",
    );
  if (sink.streamsWithoutIds > 0)
    omitted.push(`the idempotent IDs (XADD IDMP) of ${formatKeyCount(sink.streamsWithoutIds)}`);
  const since = oldestRelease(server, sink.version, sink.open().types);
  const { keys, indexes, hasDocuments, hasFilters } = sink;
  return { keys, indexes, since, needsJson: hasDocuments, needsBloom: hasFilters, omitted };
}

/** Returns the oldest release that loads a file with this RDB version and these value types. */
function oldestRelease(server: ServerKind, version: RdbVersion, types: ReadonlySet<number>): string {
  const hasModules = types.has(valueTypes.module);
  if (server === "valkey") return version === valkeyVersion ? "9.0" : hasModules ? "8.0" : "7.2";
  if (types.has(valueTypes.stream5)) return "8.8";
  if (version === redis7Version) return "7.4";
  if (version === 10 || types.has(valueTypes.stream2)) return "7.0";
  return hasModules ? "6.0" : "5.0";
}

/** Describes the cluster's leases and users, which an RDB file cannot store, as far as the user may list them. */
async function omissionsOf(cluster: ClusterKeys, databases: readonly number[]): Promise<string[]> {
  const omitted: string[] = [];
  const { keys } = await SourceLeases.read((db, words) => cluster.call(db, words), databases).catch(
    (error: unknown) => {
      if (!problemOf(error).startsWith("NOPERM")) throw error;
      return new SourceLeases();
    },
  );
  if (keys.length > 0)
    omitted.push(`the leases of ${formatKeyCount(keys.length)}, whose remaining time becomes a TTL`);
  const reply = await cluster.call(0, ["ACL", "USERS"]);
  const names = reply instanceof ReplyError ? [] : (reply as readonly Buffer[]);
  const users = names.filter((name) => String(name) !== "default").map((name) => quoted(name));
  if (users.length > 0)
    omitted.push(
      `the ${users.length === 1 ? "user" : "users"} ${users.join(", ")}: an RDB file cannot hold users`,
    );
  return omitted;
}
