import { type Command, Option } from "commander";
import { KvorumError } from "../../base/errors.ts";
import { homeShard } from "../../protocol/shard-map.ts";
import { type ClusterStatus, clusterStatus } from "../../remote/cluster-status.ts";
import { ShardClient } from "../../remote/shard-client.ts";
import type { Target } from "../../remote/target.ts";
import { type ShardStatus, shardsJson, shardsText, statusOfShards } from "../cluster/shard-status.ts";
import { type CheckScope, checkFailures, checkScopes } from "../cluster/status-check.ts";
import { healthOf } from "../cluster/status-health.ts";
import { statusText } from "../cluster/status-text.ts";
import { versionHoldOf } from "../cluster/version-hold.ts";
import { colorsFor, write } from "../print/output.ts";
import { type Activity, activityLines, activityOf } from "../shards/activity.ts";
import { addServerOptions, targetOf } from "../target.ts";

export function addStatusCommand(program: Command): void {
  addServerOptions(program.command("status"))
    .option("--json", "print as JSON")
    .option("--watch", "refresh every second, until Ctrl-C")
    .addOption(
      new Option(
        "--check [scope]",
        "exit with 1 unless every member is up, ready, caught up and without problems; availability asks only whether a member may be stopped now",
      )
        .choices(checkScopes)
        .preset("all")
        .conflicts("watch"),
    )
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
  const report = await collect(target);
  await write(process.stdout, format(report, isJson));
  if (options.check === undefined) return;
  const failures = checkFailures(report.cluster, report.shards, options.check as CheckScope);
  if (failures.length > 0) throw new KvorumError("ERR", `the check failed: ${failures.join("; ")}`);
}

interface Report {
  readonly cluster: ClusterStatus;
  readonly shards: readonly ShardStatus[] | undefined;
  readonly activity: Activity;
}

async function collect(target: Target): Promise<Report> {
  const cluster = await clusterStatus(target);
  const [shards, activity] = await Promise.all([
    cluster.sharding && statusOfShards(target, cluster),
    askActivity(target, cluster),
  ]);
  return { cluster, shards, activity };
}

function format({ cluster, shards, activity }: Report, isJson: boolean): string {
  const colors = colorsFor(process.stdout);
  const engineVersionHold = versionHoldOf(shards ?? [{ status: cluster }]);
  if (isJson) {
    const fields = shards ? shardsJson(shards) : { ...cluster, health: healthOf(cluster) };
    return `${JSON.stringify({ ...fields, engineVersionHold, ...activity })}\n`;
  }
  const notes = [...(engineVersionHold?.notes ?? []), ...activityLines(activity)];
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
    const text = await collect(target).then(
      (report) => format(report, isJson),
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
