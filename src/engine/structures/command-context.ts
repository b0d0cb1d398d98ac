import type { Arguments } from "../../protocol/arguments.ts";
import type { Command } from "../../protocol/commands/definition.ts";
import type { Keyspace } from "../storage/keys/keyspace.ts";

/** What a data structure needs of the running command. An Execution is one. */
export interface CommandContext {
  readonly state: { readonly version: number };
  readonly command: Command;
  readonly args: Arguments;
  readonly keyspace: Keyspace;
  /** Steps of work counted so far. */
  work: number;
  /** Set when the command changes something. */
  changed: boolean;
}
