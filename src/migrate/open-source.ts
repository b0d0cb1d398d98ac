import { UsageError } from "../base/errors.ts";
import { EtcdImport } from "./etcd/etcd-import.ts";
import { InputImport } from "./files/input-import.ts";
import { RedisImport } from "./redis/redis-import.ts";
import type { Source, SourceParts } from "./source.ts";

type OpenSource = (parts: SourceParts) => Source;

const openRedis: OpenSource = (parts) => new RedisImport(parts);
const openEtcd: OpenSource = (parts) => new EtcdImport(parts);

/** The importer for each URL scheme. A source without a scheme is a file. */
const servers: Readonly<Record<string, OpenSource>> = {
  redis: openRedis,
  rediss: openRedis,
  valkey: openRedis,
  valkeys: openRedis,
  etcd: openEtcd,
  etcds: openEtcd,
};

/** Opens the source that `parts.name` refers to. Throws `UsageError` for an unsupported URL scheme. */
export function openSource(parts: SourceParts): Source {
  const scheme = /^([a-z][a-z0-9+.-]*):\/\//i.exec(parts.name)?.[1]?.toLowerCase();
  if (scheme === undefined) return new InputImport(parts);
  const open = Object.hasOwn(servers, scheme) ? servers[scheme] : undefined;
  if (open !== undefined) return open(parts);
  const known = Object.keys(servers).map((name) => `${name}://`);
  throw new UsageError(
    `${scheme}:// is not a supported source: expected ${known.join(", ")}, the path of an AOF, or the path of an RDB file`,
  );
}
