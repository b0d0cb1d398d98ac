import { join } from "node:path";
import { type Command, Option } from "commander";
import { KvorumError, UsageError } from "../../base/errors.ts";
import { BatchReader } from "../../engine/executor/batch.ts";
import { loggedName } from "../../engine/executor/skipped-command.ts";
import { readIdentity } from "../../log/directory/identity.ts";
import { addSkipped, readSkipped, type SkippedCommand } from "../../log/directory/skipped-commands.ts";
import { entryKinds } from "../../log/entry.ts";
import { startupError } from "../../log/fault.ts";
import { readSnapshotMeta } from "../../log/snapshots/snapshot-file.ts";
import { snapshotNames } from "../../log/snapshots/snapshots.ts";
import { scanLog } from "../../log/wal/scan.ts";
import type { Disk } from "../../platform/disk/disk.ts";
import { expandPath } from "../../platform/disk/files.ts";
import { withDirectory } from "../data-directory.ts";
import { write } from "../print/output.ts";

export function addSkipCommand(program: Command): void {
  program
    .command("skip")
    .addOption(
      new Option("--data <DIR>", "the data directory of the member, which must be stopped")
        .env("KVORUM_DATA")
        .default(process.env.KVORUM_DEFAULT_DATA || undefined)
        .argParser((path) => expandPath(path))
        .makeOptionMandatory(),
    )
    .requiredOption("--entry <INDEX>", "the index of the log entry")
    .requiredOption("--term <TERM>", "the term of the log entry")
    .requiredOption("--command <NUMBER>", "the position of the command in the entry, from 1")
    .addHelpText("after", help)
    .action(skip);
}

const help = `
A member that cannot apply an entry prints these numbers when it exits. Run the same command on the data directory of every member, including learners and replicas, before you start any of them.

Example:
  kvorum skip --data ./kvorum-data/n1 --entry 4711 --term 3 --command 2`;

type SkipOptions = Readonly<Record<"data" | "entry" | "term" | "command", string>>;

async function skip({ data, entry, term, command }: SkipOptions): Promise<void> {
  const skipped = {
    index: positive("--entry", entry),
    term: positive("--term", term),
    position: positive("--command", command),
  };
  await write(process.stdout, `${await withDirectory(data, true, (disk) => record(disk, data, skipped))}\n`);
}

/**
 * Validates the command's position against the member's log and adds it to the member's skip list. Resolves
 * with the message to print.
 */
async function record(disk: Disk, directory: string, skipped: SkippedCommand): Promise<string> {
  const { index, position } = skipped;
  const identity = await readIdentity(disk, directory);
  if (identity === undefined) throw new KvorumError("ERR", `${directory} is not a data directory`);
  const isRecorded = (await readSkipped(disk, directory)).some(
    (one) => one.index === index && one.term === skipped.term && one.position === position,
  );
  const what = `command ${position} of entry ${index}`;
  if (isRecorded) return `${identity.nodeId} already skips ${what}`;
  if ((await snapshotIndex(disk, directory)) >= index)
    throw new KvorumError(
      "ERR",
      `nothing was changed: the snapshot of ${identity.nodeId} already includes entry ${index}, so this member does not apply it again`,
    );
  const name = await nameInLog(disk, directory, skipped);
  await addSkipped(disk, directory, skipped);
  return name === undefined
    ? `${identity.nodeId} does not have entry ${index} of term ${skipped.term}; it will skip command ${position} when it receives the entry`
    : `${identity.nodeId} will skip ${what}: ${name}`;
}

/** Returns the index of the last log entry in the newest snapshot, or 0 if there is no snapshot. */
async function snapshotIndex(disk: Disk, directory: string): Promise<number> {
  const folder = join(directory, "snapshots");
  const [newest] = await snapshotNames(disk, folder);
  return newest === undefined ? 0 : (await readSnapshotMeta(disk, join(folder, newest))).index;
}

/**
 * Returns the name of the command to skip, or undefined if the entry is not in the log. Rejects with
 * `KvorumError` if the entry has no command at that position.
 */
async function nameInLog(
  disk: Disk,
  directory: string,
  { index, term, position }: SkippedCommand,
): Promise<string | undefined> {
  let names: string[] | undefined;
  const log = await scanLog({
    disk,
    directory,
    onRecord(entry, bytes, at) {
      if (entry.index === index && entry.term === term)
        names = entry.kind === entryKinds.commands ? namesIn(entry.payload(bytes, at)) : [];
      return undefined;
    },
  });
  if (log.fault !== undefined) throw startupError(log.fault, directory);
  if (names !== undefined && position > names.length)
    throw new KvorumError(
      "ERR",
      `nothing was changed: entry ${index} has no command ${position}; use the numbers that the member printed when it exited`,
    );
  return names?.[position - 1];
}

function namesIn(payload: Buffer): string[] {
  const names: string[] = [];
  const reader = new BatchReader();
  for (reader.begin(payload); reader.next();) names.push(loggedName(reader.args));
  return names;
}

function positive(option: string, text: string): number {
  if (/^[1-9]\d{0,14}$/.test(text)) return Number(text);
  throw new UsageError(`${option}: expected a positive integer, got ${JSON.stringify(text)}`);
}
