import { KvorumError } from "../../base/errors.ts";
import { LossyOutput } from "../../platform/lossy-output.ts";
import { loadConfigFile } from "../../settings/load-file.ts";
import { configFileVariable } from "../../settings/read-settings.ts";
import { LocalCluster } from "../../supervisor/local/local-cluster.ts";
import { type LocalOptions, LocalSettings } from "../../supervisor/local/local-settings.ts";
import type { PlannedNode } from "../../supervisor/local/plan.ts";
import { memberStopMsMax } from "../../supervisor/member-process.ts";
import { exitCodes, ReportedError } from "../failure.ts";
import { lossText, textOfLine } from "../logger.ts";
import { ownCommand, printBanner } from "../print/banner.ts";
import { colorsFor } from "../print/output.ts";
import { shellQuote } from "../print/shell-quote.ts";
import { oncePerInterrupt } from "../single-interrupt.ts";
import { clusterBanner } from "./cluster-banner.ts";
import { plannedPorts } from "./planned-ports.ts";

/** Runs `kvorum cluster` and prints what happens, until a signal arrives or all nodes have exited. */
export async function runLocalCluster(options: Omit<LocalOptions, "environment" | "file">): Promise<void> {
  const { directory, plan } = options;
  const path = process.env[configFileVariable];
  const file = path === undefined ? undefined : await loadConfigFile(path);
  const settings = await LocalSettings.create({ ...options, environment: process.env, file });
  const colors = colorsFor(process.stderr);
  const paints = [colors.cyan, colors.yellow, colors.magenta, colors.green, colors.blue];
  const output = new LossyOutput(process.stderr, (lines, code) => print(lossText(lines, code)));
  const print = (text: string): void => output.write(`${colors.bold("kvorum")}: ${text}\n`);
  const advice = new Map(plan.nodes.map((node) => [node, restartAdvice(node, settings)]));
  const cluster = new LocalCluster(settings, {
    print,
    onOutput(node, id, line) {
      const paint = paints[plan.nodes.indexOf(node) % paints.length]!;
      output.write(`${paint(id.padEnd(2))} ${textOfLine(line, process.stderr)}\n`);
    },
    onExit: (node, how) => print(`${node.id} exited (${how}): the others keep running; ${advice.get(node)}`),
  });
  let isStopping = false;
  const stop = (signal: string): void => {
    if (isStopping) {
      cluster.kill();
      process.exit(exitCodes.failed);
    }
    isStopping = true;
    print(`${signal}: stopping the nodes one at a time; a second signal kills them all`);
    setTimeout(() => cluster.kill(), memberStopMsMax).unref();
    void cluster.stop();
  };
  for (const signal of ["SIGINT", "SIGTERM", "SIGHUP"] as const)
    process.on(
      signal,
      oncePerInterrupt(() => stop(signal)),
    );
  for (const id of plan.others)
    print(`${id} in ${directory} joined the cluster later: start it with kvorum start`);
  void cluster.untilReady().then((serving) => {
    if (serving === undefined) return;
    if (plan.shards > 1 && serving.leader !== "" && serving.shards.length < plan.shards)
      print(
        `the cluster has fewer than ${plan.shards} shards, because a split has failed: see the messages above`,
      );
    const greeting = {
      ...serving,
      program: ownCommand(),
      hasPassword: settings.password !== undefined,
      ports: cluster.machines.flatMap(({ config, shards }) => plannedPorts(config, shards)),
    };
    printBanner(
      clusterBanner(greeting, colorsFor(process.stdout)),
      "Ctrl-C stops all nodes and keeps the data.",
    );
  });
  await cluster.ended;
  const isClean = await cluster.stop();
  if (!isStopping) throw new KvorumError("ERR", "all nodes exited unexpectedly: see their messages above");
  if (!isClean) throw new ReportedError("a node did not stop cleanly");
  print("all nodes have stopped");
}

/** Says how to start a node with all of its ports. It names no secret, only the secret's file. */
function restartAdvice(node: PlannedNode, settings: LocalSettings): string {
  const { environment, secretFile } = settings;
  const names = Object.keys(environment).filter((name) => name.startsWith("KVORUM_") && process.env[name]);
  const variables = names.length === 0 ? "" : `set ${names.join(", ")} as for this cluster, and `;
  const args = settings.argumentsOf(node).filter((flag) => flag !== "--reset-default-user");
  const share = environment.KVORUM_CONTAINER_MEMORY;
  if (share && !process.env.KVORUM_CONTAINER_MEMORY) args.splice(1, 0, "--container-memory", share);
  const secret =
    secretFile === undefined ? "" : `env KVORUM_CLUSTER_SECRET="$(cat ${shellQuote(secretFile)})" `;
  return `${variables}start it again with: ${secret}${[ownCommand(), ...args.map(shellQuote)].join(" ")}`;
}
