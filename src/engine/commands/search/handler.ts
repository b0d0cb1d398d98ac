import { KvorumError } from "../../../base/errors.ts";
import { limits } from "../../../base/limits.ts";
import { SearchError } from "../../../search/errors.ts";
import { stepsPerThrow } from "../../costs.ts";
import { refusesWork } from "../../executor/command-work.ts";
import type { Execution } from "../../executor/execution.ts";
import type { IndexDefinition } from "../../indexes/definition.ts";

/** Calls `run`. If it throws SearchError or KvorumError, that error replaces what it has replied, and the result is undefined. */
export function orReject<Result>(x: Execution, run: () => Result): Result | undefined {
  const start = x.out.length;
  try {
    return run();
  } catch (error) {
    if (!(error instanceof SearchError || error instanceof KvorumError)) throw error;
    x.extraWork += stepsPerThrow;
    x.out.truncate(start);
    if (!refusesWork(x, 0, !x.command.isWrite))
      x.out.error(error instanceof KvorumError ? `${error.code} ${error.message}` : error.message);
    return undefined;
  }
}

/** Returns the index that an argument names. Only database 0 has indexes. */
export function findIndex({ state, args, db }: Execution, at: number = 1): IndexDefinition | undefined {
  return db === 0 ? state.indexes.find(args.text(at)) : undefined;
}

/** Like `findIndex`, for a read. Replies with an error if there is none, or if the client may not read all of its keys. */
export function requireIndex(x: Execution, at: number = 1): IndexDefinition | undefined {
  const { command, args, out } = x;
  const definition = findIndex(x, at);
  const error =
    definition === undefined ? noSuchIndex(args.text(at)) : out.observer?.refusalOfRead(command, args);
  if (!error) return definition;
  out.error(error);
  return undefined;
}

function noSuchIndex(name: string): string {
  return `${name.slice(0, limits.searchNameBytesMax)}: no such index`;
}

/** Returns the arguments after the name of the index. */
export function wordsAfterName({ args }: Pick<Execution, "args">): string[] {
  const words: string[] = [];
  for (let i = 2; i < args.count; i++) words.push(args.text(i));
  return words;
}
