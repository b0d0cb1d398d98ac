import type { PhaseProgress } from "../remote/progress.ts";
import type { DestinationKeys } from "./destination-keys.ts";
import type { FollowControl } from "./follow/contract.ts";
import type { SourceOptions } from "./redis/redis-source.ts";
import type { ImportReport } from "./report.ts";

/** A source of data to import into a cluster: a running server or a file. */
export interface Source {
  /** Copies all keys. */
  copy(): Promise<void>;
  /** Reports each key that differs between the source and the cluster, without changing anything. */
  compare(): Promise<void>;
  /** Copies all keys, and then their changes until `control` requests the finish. Only some sources can. */
  follow?(control: FollowControl): Promise<void>;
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
  readonly cluster: DestinationKeys;
  readonly report: ImportReport;
  readonly bars: PhaseProgress;
}
