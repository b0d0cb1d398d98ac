import type { RunOptions } from "../../run/options.ts";
import { raftGroup } from "./raft-group.ts";
import { wholeNodes } from "./whole-nodes.ts";

/** Small runs that are likely to expose planted bugs, by name. catches.json assigns one to each bug. */
export const scenarios: Readonly<Record<string, RunOptions>> = { ...raftGroup, ...wholeNodes };
