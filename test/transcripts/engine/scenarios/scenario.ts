import { encodeArguments } from "../../../../src/engine/executor/transaction.ts";
import type { Draft, MessageName } from "../../../../src/etcd/messages/schema.ts";
import { encoded } from "../../../support/etcd/engine-calls.ts";
import { formatWord, parseCommands } from "../syntax.ts";

/** A sequence of actions for a new engine. */
export interface Scenario {
  readonly title: string;
  /** The engine versions that record it: all from a number on, or only those of a list. */
  readonly versions: number | readonly number[];
  /** If set, unsupported actions are omitted from the transcript. */
  readonly isGenerated?: boolean;
  readonly actions: readonly string[];
}

/** Returns a scenario with one action for each line of `text`. */
export function scenario(title: string, versions: Scenario["versions"], text: string): Scenario {
  return { title, versions, actions: text.split("\n").map((line) => line.trim()) };
}

/** Formats an etcd request as one word. Concatenating two such words combines their repeated fields. */
export function etcdRequest<Name extends MessageName>(name: Name, message: Draft<Name>): string {
  return formatWord(encoded(name, message));
}

/** Formats commands as the arguments of EXEC in a log entry, which follow the watched keys. */
export function queued(db: number, commands: string): string {
  return parseCommands(commands)
    .map((words) => encodeArguments(words))
    .map(({ bytes, from, to }) => `${db} ${formatWord(bytes.subarray(from, to))}`)
    .join(" ");
}
