import { once } from "node:events";
import { join } from "node:path";
import { loadCore, spawnPinned } from "../programs.ts";

/**
 * storm: 1,000 connections a second come and go. pipeline: 100,000 SETs in one piece, each second. drip: 500 connections send one byte a
 * second. oversize: a value over the limit, each second. slowRead: 20 connections ask for 64 MiB each, and take a little ten times a second.
 */
export type Misconduct = "storm" | "pipeline" | "drip" | "oversize" | "slowRead";

const program = join(import.meta.dirname, "programs/neighbour.js");

/** Starts a bad neighbour in a process of its own. Disposing of it throws if it has given up before: its figures would mean nothing. */
export async function misbehave(port: number, misconduct: Misconduct): Promise<Disposable> {
  const command = [process.execPath, program, String(port), misconduct];
  const child = spawnPinned(loadCore, command, ["pipe", "pipe", "inherit"]);
  await once(child.stdout!, "readable");
  return {
    [Symbol.dispose]() {
      if (child.exitCode !== null) throw new Error(`the neighbour "${misconduct}" has ended by itself`);
      child.stdin!.end();
    },
  };
}
