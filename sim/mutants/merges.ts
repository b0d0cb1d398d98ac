import type { Mutant } from "./mutant.ts";

/** Bugs in merges. src/shards/README.md has the rules that they break. */
export const merges: readonly Mutant[] = [
  {
    name: "stale-map-sweeps-merged-keys",
    bug: "The target of a merge gives its new slots back to the source in an outdated map, and deletes their keys.",
    rule: "A shard with a tombstone is never located again.",
    foundBy: ["simulator"],
    file: "engine/commands/shard/shard.js",
    right: " && merged?.[location.shard] === undefined",
    wrong: "",
  },
  {
    name: "revision-goes-back",
    bug: "The target of a merge continues with its own revision, although the source's was higher.",
    rule: "Each part of a merge raises the target's revision above the source's.",
    foundBy: ["simulator"],
    file: "engine/snapshot/merge/import.js",
    right: "state.revision = Math.max(state.revision, revision);",
    wrong: "",
  },
  {
    name: "changes-not-copied",
    bug: "The source of a merge stops tracking changed keys at PREPARE instead of FREEZE.",
    rule: "The last round of a merge has all changes up to the freeze.",
    foundBy: ["simulator"],
    file: "engine/snapshot/merge/export.js",
    right: "this.#track(change);",
    wrong: 'if (state.shard.phase === "serving") this.#track(change);',
  },
  {
    name: "redirected-in-a-loop",
    bug: "The target of a merge replies MOVED from its own state, and sends a cluster client back to the source.",
    rule: "A member confirms the owner of a higher slot before it redirects a client.",
    foundBy: ["simulator"],
    file: "shards/routing/redirector.js",
    right: "this.#redirectUp(min)",
    wrong: "movedForCluster(this.#parts, min)",
  },
  {
    name: "forwarded-read-not-tracked",
    bug: "A member does not track the keys of a read that it has forwarded to another shard.",
    rule: "A split or merge never leaves a client-side cache stale.",
    foundBy: ["simulator"],
    file: "pubsub/tracking.js",
    right: "for (const key of keys)\n            this.#track(key, tracker);",
    wrong: "",
  },
];
