import { createInterface } from "node:readline/promises";
import { type Command, Option } from "commander";
import { KvorumError, UsageError } from "../../base/errors.ts";
import type { SnapshotMeta } from "../../log/snapshots/snapshot-file.ts";
import { systemClock } from "../../platform/clock.ts";
import { expandPath } from "../../platform/disk/files.ts";
import { diskForOwnerOf } from "../../platform/disk/owner-disk.ts";
import { systemRandom } from "../../platform/random.ts";
import { Survivor, type SurvivorInfo } from "../../replica/snapshots/survivor.ts";
import { assertDirectoryExists } from "../data-directory.ts";
import { ownCommand } from "../print/banner.ts";
import { write } from "../print/output.ts";
import { progressBar } from "../print/progress.ts";

export function addRecoverCommand(program: Command): void {
  program
    .command("recover")
    .addOption(
      new Option("--data <DIR>", "the data directory of the survivor, which must be stopped")
        .env("KVORUM_DATA")
        .default(process.env.KVORUM_DEFAULT_DATA || undefined)
        .argParser((path) => expandPath(path))
        .makeOptionMandatory(),
    )
    .option("--force-new-cluster", "confirm that the new cluster excludes all other old members")
    .option("--yes", "do not ask for confirmation")
    .option("--json", "print what was recovered as JSON")
    .addHelpText("after", help)
    .action(recover);
}

const help = `
If a majority of the voters can be restarted, do that instead: it loses nothing. Of several survivors, choose the one with the highest term, then the highest log index: recover prints both before asking for confirmation.

In a sharded cluster, recover each shard that has lost its majority. The shard remains part of the cluster.

Example:
  kvorum recover --data ./kvorum-data/n2 --force-new-cluster`;

interface RecoverOptions {
  readonly data: string;
  readonly forceNewCluster?: true;
  readonly yes?: true;
  readonly json?: true;
}

async function recover({ data, forceNewCluster, yes, json }: RecoverOptions): Promise<void> {
  if (!forceNewCluster)
    throw new UsageError(
      "recover creates a new cluster that excludes all other old members: confirm with --force-new-cluster",
    );
  await assertDirectoryExists(data);
  const survivor = await open(data);
  try {
    if (survivor.info.knownLoss !== undefined) await write(process.stderr, warningText(survivor.info));
    const { shard } = survivor.info;
    if (shard?.pendingChild !== undefined) await write(process.stderr, splitWarningText(shard.pendingChild));
    if (!yes) await ask(survivor.info);
    const bar = await progressBar("recovering");
    const meta = await survivor.bootstrap((part) => bar.update(part, 1)).finally(bar.stop);
    await write(process.stdout, json ? jsonOf(data, survivor.info, meta) : textOf(data, survivor.info, meta));
  } finally {
    await survivor.close();
  }
}

async function open(directory: string): Promise<Survivor> {
  const disk = await diskForOwnerOf(directory);
  const bar = await progressBar("reading");
  return Survivor.open({
    disk,
    clock: systemClock,
    random: systemRandom,
    directory,
    onProgress: (part) => bar.update(part, 1),
  }).finally(bar.stop);
}

async function ask(info: SurvivorInfo): Promise<void> {
  await write(process.stderr, lossText(info));
  if (!process.stdin.isTTY)
    throw new UsageError(
      "nothing was changed: recover needs a terminal to ask for confirmation; pass --yes to skip it",
    );
  const readline = createInterface({ input: process.stdin, output: process.stderr });
  // The promise rejects on Ctrl-C and Ctrl-D; treat that as no confirmation.
  const answer = await readline.question(`Type ${info.nodeId} to continue: `).catch(() => "");
  readline.close();
  if (answer.trim() !== info.nodeId) throw new KvorumError("ERR", "nothing was changed");
}

function warningText({ nodeId, knownLoss }: SurvivorInfo): string {
  const cause =
    knownLoss === "outdatedCopy"
      ? `this directory is an outdated copy of ${nodeId}`
      : `${nodeId} has lost the end of its log`;
  return `WARNING: ${cause}, so acknowledged writes may be missing. Recover from another member if one is left.\n`;
}

function splitWarningText(child: number): string {
  return `WARNING: this member does not know whether shard ${child} has taken over some of its slots. If that shard exists, it must be running when this member starts, or both would accept writes for them.\n`;
}

/** Describes the survivor's data and what may be lost. */
function lossText({ nodeId, clusterId, members, index, term, timeMs, keys, shard }: SurvivorInfo): string {
  const voters = members.filter(({ isVoter }) => isVoter).map(({ id }) => id);
  const isVoter = voters.includes(nodeId);
  const learners = members.filter((member) => !member.isVoter).map(({ id }) => id);
  const written = timeMs === 0 ? "" : `, written ${new Date(timeMs).toISOString()}`;
  return `${[
    `${nodeId} is a ${isVoter ? "voter" : "learner"} of ${shard ? `shard ${shard.number} (slots ${shard.first}-${shard.last}) of ` : ""}cluster ${clusterId}`,
    `  voters ${voters.join(", ")}${learners.length > 0 ? `; learners ${learners.join(", ")}` : ""}`,
    `  it has ${keys} ${keys === 1 ? "key" : "keys"}, up to entry ${index} of term ${term}${written}`,
    isVoter
      ? "LOST: writes after that entry that a majority acknowledged without this node."
      : "LOST: all writes acknowledged after that entry, since voters never wait for a learner.",
    "KEPT: everything on this node, including recent writes that were never acknowledged.",
    `It becomes the only voter of ${shard ? "its shard" : "a new cluster"}.${othersText(members.length)}`,
  ].join("\n")}\n`;
}

function othersText(members: number): string {
  if (members < 2) return "";
  return ` ${members > 2 ? `The ${members - 1} others` : "The other one"} can never connect to it again.`;
}

function textOf(
  directory: string,
  { nodeId, shard }: SurvivorInfo,
  { clusterId, revision }: SnapshotMeta,
): string {
  if (shard !== undefined)
    return `${[
      `${nodeId} is the only voter of shard ${shard.number} of cluster ${clusterId}; revisions continue after ${revision}`,
      "start it as before; then start other machines with empty directories for this shard, and run kvorum shard rebalance",
      "never start the shard's other old members again: a majority of them would serve the same slots",
    ].join("\n")}\n`;
  const own = `${ownCommand()} start`;
  return `${[
    `${nodeId} is the only voter of the new cluster ${clusterId}; revisions continue after ${revision}`,
    `start it: ${own} --data ${directory}${nodeId === "n1" ? "" : ` --id ${nodeId}`} --listen HOST:PORT, as before`,
    "then add nodes to it, with --join and empty directories",
  ].join("\n")}\n`;
}

function jsonOf(directory: string, info: SurvivorInfo, { clusterId, revision }: SnapshotMeta): string {
  const { members, clusterId: formerClusterId, ...rest } = info;
  const former = members.map(({ id, isVoter }) => ({ id, isVoter }));
  return `${JSON.stringify({ directory, ...rest, clusterId, revision, formerClusterId, formerMembers: former })}\n`;
}
