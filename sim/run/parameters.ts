import { defaultConfig } from "../../src/raft/index.ts";
import type { SplitParameters } from "../shards/plan.ts";
import type { Knobs } from "../world/knobs.ts";
import type { Feature } from "./feature-clients.ts";
import type { Limits } from "./low-limits.ts";
import type { WorkloadOptions } from "./workload.ts";

/**
 * Values for the parameters that a seed normally draws. With them, the seed selects only the schedule: the commands,
 * delays and faults. This is plain data, because it is sent to a worker thread.
 */
export interface RunParameters {
  readonly knobs: Omit<Knobs, "raft">;
  readonly raft: Omit<Knobs["raft"], "toleratesLostTail">;
  readonly workload: WorkloadOptions;
  readonly splits: SplitParameters;
  /** The limits that the run lowers. */
  readonly limits: Limits;
  /** The features that have a client in a run of a single Raft group. Runs with shards read only "search". Without `parameters`, see `featuresOf`. */
  readonly features: readonly Feature[];
  /** Whether the run ends with the check of resources at rest. With shards, this also adds the feature clients. Without `parameters`, it does. */
  readonly checksResources: boolean;
  /** Whether a client fills the session table. */
  readonly leaksSessions: boolean;
  /** The size limit of the change history, in runs with programs. */
  readonly historyBytesMax: number;
  /** The number of shards at the start, in runs with the controller. */
  readonly initialShards: number;
}

export function knobsOf({ knobs, raft }: RunParameters): Knobs {
  return { ...knobs, raft: { ...defaultConfig, ...raft } };
}
