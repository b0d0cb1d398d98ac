import type { Arguments } from "../../protocol/arguments.ts";
import type { Command } from "../../protocol/commands/definition.ts";
import type { Keyspace } from "../storage/keys/keyspace.ts";
import type { EngineRules } from "../version.ts";

/** The parts of the running command that data structures need. `Execution` satisfies this interface. */
export interface CommandContext {
  readonly state: { readonly rules: EngineRules };
  readonly command: Command;
  readonly args: Arguments;
  readonly keyspace: Keyspace;
  /** The command's CPU cost so far, in steps: deterministic units of about one nanosecond (../costs.ts). */
  work: number;
  /** Further steps that count only towards the time limit of a transaction or script. */
  extraWork: number;
  /** Set when the command changes something. */
  changed: boolean;
}
