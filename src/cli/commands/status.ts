import type { Command } from "commander";
import { homeShard } from "../../protocol/shard-map.ts";
import { type ClusterStatus, clusterStatus } from "../../remote/cluster-status.ts";
import { ShardClient } from "../../remote/shard-client.ts";
import type { Target } from "../../remote/target.ts";
import { shardsJson, shardsText, statusOfShards } from "../cluster/shard-status.ts";
import { healthOf, statusText } from "../cluster/status-text.ts";
import { colorsFor, write } from "../print/output.ts";
import { type Activity, activityLines, activityOf } from "../shards/activity.ts";
import { addServerOptions, targetOf } from "../target.ts";

export function addStatusCommand(program: Command): void {
  addServerOptions(program.command("status"))
    .description("Show the members of a cluster: roles, term, indexes, lag, disk, versions and problems")
    .option("--json", "print as JSON")
    .option("--watch", "refresh every second, until Ctrl-C")
    .addHelpText("after", "\nExamples:\n  kvorum status\n  kvorum status -c 127.0.0.1:6380 --watch")
    .action((options: Record<string, unknown>) => status(options));
}

const watchEveryMs = 1_000;
/** How long the status waits for the leader of shard 0, which may be down. */
const activityMs = 1_500;

async function status(options: Readonly<Record<string, unknown>>): Promise<void> {
  const target = targetOf(options);
  const isJson = options.json === true;
  if (options.watch === true) return watch(target, isJson);
  await write(process.stdout, await report(target, isJson));
}

async function report(target: Target, isJson: boolean): Promise<string> {
  const cluster = await clusterStatus(target);
  const colors = colorsFor(process.stdout);
  const [shards, activity] = await Promise.all([
    cluster.sharding && statusOfShards(target, cluster),
    askActivity(target, cluster),
  ]);
  if (isJson) {
    const fields = shards ? shardsJson(shards) : { ...cluster, health: healthOf(cluster) };
    return `${JSON.stringify({ ...fields, ...activity })}\n`;
  }
  const notes = activityLines(activity);
  if (shards) return shardsText(shards, notes, colors);
  return statusText(cluster, colors) + notes.map((line) => `${line}\n`).join("");
}

async function askActivity(target: Target, { leader, members, sharding }: ClusterStatus): Promise<Activity> {
  if (leader === "" && sharding === undefined) return {};
  const client = new ShardClient(target, activityMs);
  return activityOf(client, sharding?.map ?? [{ shard: homeShard, members }]).finally(() => client.close());
}

/**
 * Prints the status every second. On a terminal, it overwrites the previous output line by line to avoid
 * flicker.
 */
async function watch(target: Target, isJson: boolean): Promise<void> {
  const isTerminal = process.stdout.isTTY === true && !isJson;
  let isOver = false;
  let wake = (): void => {};
  for (const signal of ["SIGINT", "SIGTERM"] as const)
    process.once(signal, () => {
      isOver = true;
      wake();
    });
  if (isTerminal) await write(process.stdout, hideCursor + clearAll);
  while (!isOver) {
    const text = await report(target, isJson).catch(
      (error: unknown) => `${error instanceof Error ? error.message : String(error)}\n`,
    );
    if (isOver) break;
    await write(process.stdout, isTerminal ? inPlace(`${text}\n${stamp()}\n`) : text);
    await new Promise<void>((resolve) => {
      const timer = setTimeout(resolve, watchEveryMs);
      wake = () => {
        clearTimeout(timer);
        resolve();
      };
    });
  }
  if (isTerminal) await write(process.stdout, showCursor);
}

function inPlace(text: string): string {
  return `${home}${text.replaceAll("\n", `${clearLine}\n`)}${clearBelow}`;
}

function stamp(): string {
  return colorsFor(process.stdout).dim(`${new Date().toLocaleTimeString("en-GB")}  Press Ctrl-C to exit`);
}

const hideCursor = "\x1b[?25l";
const showCursor = "\x1b[?25h";
const clearAll = "\x1b[H\x1b[2J";
const home = "\x1b[H";
const clearLine = "\x1b[K";
const clearBelow = "\x1b[J";
