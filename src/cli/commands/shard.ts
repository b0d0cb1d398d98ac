import type { Command } from "commander";
import { KvorumError } from "../../base/errors.ts";
import { limits } from "../../base/limits.ts";
import { slotCount } from "../../protocol/key-slot.ts";
import type { ShardOperation } from "../../protocol/shard-operation.ts";
import { type ListedShard, ShardClient } from "../../remote/shard-client.ts";
import { wholeNumberOf } from "../option-values.ts";
import { colorsFor, write } from "../print/output.ts";
import { activityLines, activityOf } from "../shards/activity.ts";
import { followOperation, retrying, startOperation } from "../shards/follow-operation.ts";
import { checkRebalanced } from "../shards/rebalance-result.ts";
import { shardTable } from "../shards/shard-list.ts";
import { addServerOptions, targetOf } from "../target.ts";

type Options = Readonly<Record<string, unknown>>;

export function addShardCommand(program: Command): void {
  const shard = program.command("shard").addHelpText("after", "\nExample:\n  kvorum shard split");
  const subcommand = (usage: string, description: string, help: string): Command =>
    addServerOptions(shard.command(usage))
      .description(description)
      .option("--json", "print as JSON")
      .addHelpText("after", help);
  subcommand(
    "list",
    "List the shards with their slots, size and members",
    "\nExample:\n  kvorum shard list",
  ).action(list);
  subcommand("split [shard]", "Move the upper half of a shard's slots to a new shard", splitHelp)
    .option("--at <SLOT>", "first slot of the new shard")
    .option("--dry-run", "only report what the split would break; exit with 1 if it would be refused")
    .option(
      "--force",
      "split even if recent commands would fail, memory would not suffice, or a standby would lack keys",
    )
    .action(split);
  subcommand("merge [shard]", "Move a shard's slots to its lower neighbor, and remove the shard", mergeHelp)
    .option("--force", "merge even if the memory may not suffice")
    .action(merge);
  subcommand("rebalance", "Move members onto added machines, until all have about as many", rebalanceHelp)
    .option(
      "--drain <MACHINES>",
      "retire these machines, such as n1,n2: move all their members to the others",
    )
    .option("--force", "move members even if the memory may not suffice")
    .option("--voters <COUNT>", "number of voters that each shard should have at least")
    .action(rebalance);
  subcommand(
    "cancel",
    "Cancel the split, merge or rebalance in progress",
    "\nExample:\n  kvorum shard cancel",
  ).action(cancel);
}

const resumes =
  "It continues in the cluster if this command is interrupted; run the command again to follow it.";

const splitHelp = `
Without an argument, the largest shard is split. ${resumes}

Examples:
  kvorum shard split
  kvorum shard split --dry-run
  kvorum shard split 2 --at 9000`;

const mergeHelp = `
Without an argument, the two neighbors with the least data are merged. ${resumes}

Examples:
  kvorum shard merge
  kvorum shard merge 2`;

const rebalanceHelp = `
A rebalance also adds the voters that a shard lacks. It uses drained machines again if they are running; with --drain, only if the others do not suffice. ${resumes}

Examples:
  kvorum start --id n4 --listen 127.0.0.1:7000 --shards 1 --join 127.0.0.1:6379
  kvorum shard rebalance
  kvorum shard rebalance --drain n1`;

function list(options: Options): Promise<void> {
  return withClient(options, async (client, shards) => {
    const activity = await activityOf(client, shards);
    if (options.json === true) return say(JSON.stringify({ shards, operation: null, ...activity }));
    const notes = activityLines(activity).map((line) => `\n${line}`);
    await say([...shardTable(shards, colorsFor(process.stdout)), ...notes].join("\n"));
  });
}

function split(given: string | undefined, options: Options): Promise<void> {
  const shard = given === undefined ? undefined : wholeNumberOf("shard", given, 0, limits.shardsMax - 1);
  const slot = options.at === undefined ? undefined : wholeNumberOf("--at", options.at, 1, slotCount - 1);
  const words = [
    "SPLIT",
    ...(shard === undefined ? [] : [`${shard}`]),
    ...(slot === undefined ? [] : ["AT", `${slot}`]),
  ];
  if (options.dryRun === true) return withClient(options, (client) => preview(client, words, options));
  if (options.force === true) words.push("FORCE");
  const isSame = (other: ShardOperation): boolean =>
    other.kind === "split" && other.shard === (shard ?? other.shard) && other.first === (slot ?? other.first);
  return withClient(options, async (client) =>
    finish(client, await startOperation(client, words, isSame), "done", options),
  );
}

async function preview(client: ShardClient, words: readonly string[], options: Options): Promise<void> {
  const report = await retrying(() => client.preview(words));
  const { shard, first, last, machines, problems, notes, forcible } = report;
  const lines = [
    `The slots ${first}-${last} would move from shard ${shard} to a new shard on ${machines.join(", ")}.`,
    ...notes.map((note) => `${note}.`),
    problems.length === 0 ? "No problems were found." : "Problems:",
    ...problems.map((problem) => `  - ${problem}.`),
  ];
  await say(options.json === true ? JSON.stringify(report) : lines.join("\n"));
  if (problems.length > 0 && !(forcible && options.force === true))
    throw new KvorumError(
      "ERR",
      `the split would be refused${forcible ? " without" : ", even with"} --force`,
    );
}

function merge(given: string | undefined, options: Options): Promise<void> {
  const shard = given === undefined ? undefined : wholeNumberOf("shard", given, 0, limits.shardsMax - 1);
  const words = [
    "MERGE",
    ...(shard === undefined ? [] : [`${shard}`]),
    ...(options.force === true ? ["FORCE"] : []),
  ];
  const isSame = (other: ShardOperation): boolean =>
    other.kind === "merge" && other.shard === (shard ?? other.shard);
  return withClient(options, async (client) =>
    finish(client, await startOperation(client, words, isSame), "done", options),
  );
}

function rebalance(options: Options): Promise<void> {
  const machinesOf = (list: unknown): string[] => (list === undefined ? [] : String(list).split(","));
  const machines = machinesOf(options.drain);
  const voters =
    options.voters === undefined
      ? undefined
      : wholeNumberOf("--voters", options.voters, 1, limits.intendedVotersMax);
  const words = [
    "REBALANCE",
    ...(voters === undefined ? [] : ["VOTERS", `${voters}`]),
    ...(options.force === true ? ["FORCE"] : []),
    ...(machines.length === 0 ? [] : ["DRAIN", ...machines]),
  ];
  const isSame = ({ kind, drained }: ShardOperation): boolean =>
    kind === "rebalance" && machines.every((machine) => machinesOf(drained).includes(machine));
  return withClient(options, async (client, shards) => {
    const operation = await startOperation(client, words, isSame);
    for (const { id, client: address } of shards[0]!.members)
      if (machines.includes(id))
        await write(
          process.stderr,
          `${id} will stop serving at ${address}: remove that address from your clients. Open connections close during the drain, and may get MOVED before that. If ${id} runs with kvorum start and without --replica-of, it then forwards new connections to a member with the same password and TLS settings\n`,
        );
    const ended = await followOperation(client, operation);
    if (ended.state === "done") await checkRebalanced(client, machinesOf(ended.drained), voters);
    await finish(client, ended, "done", options);
  });
}

function cancel(options: Options): Promise<void> {
  return withClient(options, async (client) =>
    finish(client, (await retrying(() => client.control(["CANCEL"])))!, "canceled", options),
  );
}

/** Follows an operation to its end, and prints the outcome. Throws KvorumError unless it is the expected one. */
async function finish(
  client: ShardClient,
  started: ShardOperation,
  expected: "done" | "canceled",
  options: Options,
): Promise<void> {
  const operation = await followOperation(client, started);
  if (options.json === true) await say(JSON.stringify(operation));
  const text = outcomeText(operation);
  if (operation.state !== expected)
    throw new KvorumError("ERR", operation.state === "done" ? `it was too late to cancel: ${text}` : text);
  if (options.json === true) return;
  // A machine that has just been started may not have joined yet.
  const isUnchanged = operation.kind === "rebalance" && expected === "done" && operation.moves === 0;
  const machines = isUnchanged ? await client.machines() : [];
  await say(machines.length === 0 ? text : `${text} (available machines: ${machines.join(", ")})`);
}

function outcomeText({ kind, state, shard, newShard, first, last, moves, error }: ShardOperation): string {
  const moved = `${moves} ${moves === 1 ? "member was" : "members were"} moved`;
  const kept = kind === "rebalance" ? moved : `shard ${shard} keeps its slots`;
  if (state === "failed") return `the ${kind} has failed (${kept}): ${error}`;
  if (state === "canceled") return `the ${kind} was canceled: ${kept}`;
  if (kind === "merge")
    return `shard ${shard} was merged into shard ${newShard}, which now has its slots ${first}-${last}`;
  if (kind === "split")
    return `shard ${newShard} has taken over the slots ${first}-${last} from shard ${shard}`;
  return moves === 0 ? "no member needs to be moved" : moved;
}

/** Runs `work` with a client that can fail over to any member. Fails at once if no server answers. */
async function withClient(
  options: Options,
  work: (client: ShardClient, shards: readonly ListedShard[]) => Promise<void>,
): Promise<void> {
  const client = new ShardClient(targetOf(options));
  try {
    const shards = await client.discover().catch((error: unknown) => {
      if (!(error instanceof KvorumError) || error.code !== "LOADING") throw error;
      return retrying(() => client.discover());
    });
    await work(client, shards);
  } finally {
    client.close();
  }
}

function say(text: string): Promise<void> {
  return write(process.stdout, `${text}\n`);
}
