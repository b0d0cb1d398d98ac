import { pathToFileURL } from "node:url";
import type { Patch } from "../../../sim/mutants/mutant.ts";
import { Planted } from "../../../sim/mutants/plant.ts";
import { RawNode } from "../../../src/raft/index.ts";
import type { Core } from "./member.ts";

/** A copy of the core, built somewhere else. */
export async function coreAt(path: string): Promise<Core> {
  return await import(pathToFileURL(path).href);
}

/** Plants the bug into a copy of the core, and calls `use` with the path of the copy's module that has RawNode. */
export async function withMutant<T>(mutant: Patch, use: (path: string) => Promise<T> | T): Promise<T> {
  using planted = new Planted(mutant, ["src/base", "src/raft"]);
  return await use(planted.pathOf("raft/raw-node.js"));
}

/** What the tests drive: the core, or the copy with a planted bug that KVORUM_CORE names (paper/mutants.slow.test.ts). */
const path = process.env.KVORUM_CORE;
export const core: Core = path === undefined ? { RawNode } : await coreAt(path);
