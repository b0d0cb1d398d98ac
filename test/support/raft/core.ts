import { createRequire } from "node:module";
import { pathToFileURL } from "node:url";
import type { Patch } from "../../../sim/mutants/mutant.ts";
import { Planted } from "../../../sim/mutants/plant.ts";
import { RawNode } from "../../../src/raft/index.ts";
import type { Core } from "./member.ts";

/** Loads a copy of the Raft core from `path`. */
export async function coreAt(path: string): Promise<Core> {
  return await import(pathToFileURL(path).href);
}

/**
 * Injects a bug into a copy of the Raft core, and calls `use` with the path of the copy's module that exports
 * RawNode.
 */
export async function withMutant<T>(mutant: Patch, use: (path: string) => Promise<T> | T): Promise<T> {
  using planted = new Planted(mutant, ["src/base", "src/raft"]);
  return await use(planted.pathOf("raft/raw-node.js"));
}

/**
 * The path of a Raft core with an injected bug, which the tests use instead of the real one.
 * paper/mutants.slow.test.ts sets it.
 */
const path = process.env.KVORUM_CORE;
export const core: Core = path === undefined ? { RawNode } : createRequire(import.meta.url)(path);
