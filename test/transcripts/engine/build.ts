import { stateHash } from "../../../src/engine/snapshot/state-hash.ts";
import type { Command } from "../../../src/protocol/commands/definition.ts";
import { Applier } from "../../../src/replica/apply/applier.ts";
import { commandOf, EngineClient } from "../../support/engine/harness.ts";
import { loadedCopy } from "../../support/engine/snapshot-chunks.ts";

/** The code that executes a transcript: that of the working tree, or that of a release. */
export interface Build {
  readonly EngineClient: typeof EngineClient;
  readonly Applier: typeof Applier;
  readonly commandOf: typeof commandOf;
  readonly stateHash: typeof stateHash;
  /** Absent before release 0.3.0. */
  readonly loadedCopy?: typeof loadedCopy;
  /** Whether the client's engine executes a command at its current version. */
  supports(client: EngineClient, command: Command): boolean;
  /** Executes a transaction, and returns its replies and what remains of its budget. */
  transact(client: EngineClient, commands: readonly Buffer[][]): { replies: string[]; stepsLeft: number };
}

export const currentBuild: Build = {
  EngineClient,
  Applier,
  commandOf,
  stateHash,
  loadedCopy,
  supports: ({ engine }, command) => engine.executor.has(command),
  transact: (client, commands) => ({
    replies: client.transaction(...commands),
    stepsLeft: client.engine.budget.stepsLeft(false),
  }),
};
