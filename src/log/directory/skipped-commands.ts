import { KvorumError } from "../../base/errors.ts";
import type { Disk } from "../../platform/disk/disk.ts";
import type { EntryId } from "../../raft/types.ts";
import { readSmallFile, replaceSmallFile } from "./small-file.ts";

/** Identifies a logged command that must not be executed. It applies only if both index and term match. */
export interface SkippedCommand extends EntryId {
  /** 1-based position of the command in its log entry. A transaction counts as one command. */
  readonly position: number;
}

export const skippedFile = "skipped.json";
const format = 1;

/** Reads the commands that `kvorum skip` has recorded in a data directory. Rejects with KvorumError if the file is damaged. */
export async function readSkipped(disk: Disk, directory: string): Promise<readonly SkippedCommand[]> {
  const { commands = [] }: { readonly [field: string]: unknown } =
    (await readSmallFile(disk, directory, skippedFile, format)) ?? {};
  if (Array.isArray(commands) && commands.every(isSkippedCommand)) return commands;
  throw new KvorumError("ERR", `${directory}/${skippedFile} is invalid: copy it from another member`);
}

/** Adds a command to skipped.json, atomically and durably. */
export async function addSkipped(disk: Disk, directory: string, added: SkippedCommand): Promise<void> {
  const commands = await readSkipped(disk, directory);
  await replaceSmallFile(disk, directory, skippedFile, { format, commands: [...commands, added] });
}

export function isSkippedCommand(value: unknown): value is SkippedCommand {
  const { index, term, position } = (value ?? {}) as Record<string, unknown>;
  return [index, term, position].every(Number.isSafeInteger);
}
