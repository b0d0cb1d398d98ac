import { UsageError } from "../base/errors.ts";
import type { PhaseProgress } from "../remote/progress.ts";
import type { ClusterKeys } from "./cluster-keys.ts";
import { EtcdImport } from "./etcd/etcd-import.ts";
import { FileImport } from "./files/file-import.ts";
import { RedisImport } from "./redis/redis-import.ts";
import type { SourceOptions } from "./redis/redis-source.ts";
import type { ImportReport } from "./report.ts";

/** A source of data to import into a cluster: a running server or a file. */
export interface Source {
  /** Copies all keys. */
  copy(): Promise<void>;
  /** Reports each key that differs between the source and the cluster, without changing anything. */
  compare(): Promise<void>;
  /** Aborts the operations in progress with `reason`. */
  close(reason: string): void;
}

export interface SourceParts {
  /** The source URL or path as given on the command line. */
  readonly name: string;
  readonly options: SourceOptions;
  /** Whether `copy` deletes the keys that exist only in the cluster. */
  readonly isMirror: boolean;
  /** Set by --no-users and --no-functions. */
  readonly skipsUsers?: boolean;
  readonly skipsFunctions?: boolean;
  readonly cluster: ClusterKeys;
  readonly report: ImportReport;
  readonly bars: PhaseProgress;
}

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
  if (scheme === undefined) return new FileImport(parts);
  const open = Object.hasOwn(servers, scheme) ? servers[scheme] : undefined;
  if (open !== undefined) return open(parts);
  const known = Object.keys(servers).map((name) => `${name}://`);
  throw new UsageError(
    `${scheme}:// is not a supported source: expected ${known.join(", ")}, the path of an AOF, or the path of an RDB file`,
  );
}
