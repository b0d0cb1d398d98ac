import { once } from "node:events";
import { join } from "node:path";
import { loadCore, spawnPinned } from "../programs.ts";

/**
 * The ways in which a noisy neighbour misbehaves:
 * - storm: opens and closes 1,000 connections per second.
 * - pipeline: sends 100,000 SETs in one write, every second.
 * - drip: 500 connections each send one byte per second.
 * - oversize: sends a value over the size limit, every second.
 * - slowRead: 20 connections request 64 MiB each and read a little, ten times per second.
 */
export type Misconduct = "storm" | "pipeline" | "drip" | "oversize" | "slowRead";

const program = join(import.meta.dirname, "programs/neighbour.js");

/**
 * Starts a noisy neighbour in its own process. Disposal throws if it exited early, since that invalidates the
 * measurement.
 */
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
