import { collectionWorkloads } from "./collections.ts";
import { serverWorkloads } from "./server.ts";
import { stringWorkloads } from "./strings.ts";
import type { Workload } from "./workload.ts";

/** The workloads of the row `commands`. Its geometric mean is comparable between releases only while they stay the same. */
export const workloads: readonly Workload[] = [
  ...stringWorkloads,
  ...collectionWorkloads,
  ...serverWorkloads,
];
