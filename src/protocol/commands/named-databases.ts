import type { Arguments } from "../arguments.ts";
import type { Command } from "./definition.ts";

/** Returns the positions of the arguments that name a database. */
export type DatabaseFinder = (args: Arguments) => number[];

/** Returns undefined for a command whose arguments never name a database. */
export function databaseFinderOf({ fullName }: Command): DatabaseFinder | undefined {
  return finders.get(fullName);
}

const finders = new Map<string, DatabaseFinder>([
  ["select", ({ count }) => (count > 1 ? [1] : [])],
  ["swapdb", ({ count }) => (count > 2 ? [1, 2] : [])],
  ["move", ({ count }) => (count > 2 ? [2] : [])],
  ["copy", findCopyTargets],
]);

function findCopyTargets(args: Arguments): number[] {
  const positions: number[] = [];
  for (let at = 3; at + 1 < args.count; at++) if (args.is(at, "db")) positions.push(++at);
  return positions;
}
