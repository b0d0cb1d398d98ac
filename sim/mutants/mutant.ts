import type { RunOptions } from "../run/options.ts";

/** A piece of a built file, and what a hasty hand would have written there. */
export interface Patch {
  /** From the folder of the built sources on: "raft/raft.js". */
  readonly file: string;
  /** Stands there exactly once. */
  readonly right: string;
  readonly wrong: string;
}

/**
 * Tests that have to find a planted bug:
 * - `simulator`: runs of whole clusters, `npm run sim -- --mutants`;
 * - `storm`: random runs of bare Raft cores, test/support/raft/storm.ts;
 * - `paper`: the tests of single claims of the papers, test/paper. Some bugs break no guarantee, but disturb a cluster, let it
 *   stand still or fill its memory: these tests alone see them.
 */
export type Finder = "simulator" | "storm" | "paper";

/** A bug that somebody might make, or has made. */
export interface Mutant extends Patch {
  /** As the command line has it: words with dashes. */
  readonly name: string;
  /** What the node does with the bug. */
  readonly bug: string;
  /** What it breaks, and who says so. */
  readonly rule: string;
  /** Of the checklist of known mistakes; absent where the rule is one of our own. */
  readonly point?: number;
  readonly foundBy: readonly Finder[];
  /** What runs have that look for it: programs, where it is in what nobody else uses. */
  readonly run?: Pick<RunOptions, "programs" | "applications">;
}
