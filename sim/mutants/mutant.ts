/** A text replacement that plants a bug in a built file. */
export interface Patch {
  /** The name for the command line, in kebab case. */
  readonly name: string;
  /** The path relative to the built `src` folder, such as "raft/raft.js". */
  readonly file: string;
  /** The correct text, which must occur exactly once in the file. Only a function body can be changed. */
  readonly right: string;
  readonly wrong: string;
  /** A second replacement in the same file, for a rule that is enforced twice. */
  readonly also?: Pick<Patch, "right" | "wrong">;
}

/**
 * The kinds of tests that must find a planted bug:
 * - `simulator`: runs of whole clusters, `npm run sim -- --mutants`;
 * - `storm`: randomized runs of bare Raft cores, test/support/raft/storm.ts;
 * - `paper`: tests of individual claims in the Raft papers, test/paper. Only these find bugs that break no
 *   guarantee but disrupt a cluster, stall it or exhaust its memory;
 * - `etcd`: the comparison with a real etcd across restarts, test/etcd/restart-differential.ts.
 */
export type Finder = "simulator" | "storm" | "paper" | "etcd";

/** A plausible bug, or one that another implementation has had. */
export interface Mutant extends Patch {
  /** What the node does with the bug. */
  readonly bug: string;
  /** The rule that the bug breaks, with its source. */
  readonly rule: string;
  /**
   * The point of the checklist of known mistakes in sim/mutants/README.md. Absent if the rule is kvorum's
   * own.
   */
  readonly point?: number;
  readonly foundBy: readonly Finder[];
}

/** Returns whether a failure shows that a patch uses a name that no longer exists. Such a failure is not a catch. */
export function isOutdatedPatch(failure: unknown): boolean {
  return /ReferenceError|is not (?:defined|a function|a constructor)/.test(String(failure));
}
