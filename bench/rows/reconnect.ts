import { once } from "node:events";
import { setTimeout as sleep } from "node:timers/promises";
import { reservePort } from "../../test/support/ports.ts";
import { until } from "../../test/support/until.ts";
import { type Load, redisBenchmarkCommand } from "../load/redis-benchmark.ts";
import { run } from "../load/run.ts";
import { valueBytes } from "../load/set-batch.ts";
import { runStorm, type StormResult } from "../load/storm.ts";
import { type Pairs, pick } from "../pairs.ts";
import { ask, infoNumber, termAt } from "../peers/ask.ts";
import { kvorumProgram } from "../peers/kvorum.ts";
import { kvorumVoters, withOptions } from "../peers/kvorum-cluster.ts";
import { programOf } from "../peers/releases.ts";
import { startServer } from "../peers/server.ts";
import { type Cores, loadCore, pinned, sharedCores, shown, spawnPinned } from "../programs.ts";
import type { Figure, Findings } from "../results.ts";
import type { Bench, Row } from "../row.ts";
import { startCluster } from "./cluster-peers.ts";

const connectMs = 5_000;
/** A server that only ever accepts clients that have timed out would never finish. */
const stormMsMax = 40_000;
const warmUpMs = 1_000;
const setMembers = 4_000;
const endless = { keys: 100_000, valueBytes, requests: 2_000_000_000 };
const writes: Load = { ...endless, command: "set", connections: 50, pipeline: 16 };
/** Saturates the server, and leaves the generator's core to the storm. */
const slowReads: Load = { ...endless, command: ["SINTERCARD", "2", "a", "b"], connections: 20, pipeline: 1 };

/** The plaintext port and the TLS port of a server. */
interface Ports {
  readonly port: number;
  readonly tlsPort: number;
}

export const reconnect: Row = {
  name: "reconnect",
  work: `5,000 clients with a connect timeout of ${connectMs / 1_000} s arrive at once, with and without TLS, while others send SET in pipelines of 16, or without TLS beside SINTERCARD of ${setMembers} members; one node in memory on one core, then the leader of three durable nodes`,
  peer: "Redis without persistence, with the same certificate",
  writesData: true,
  run: measure,
};

async function measure(bench: Bench): Promise<Findings> {
  const folder = bench.dataFolder();
  await run([process.execPath, kvorumProgram, "cert", folder]);
  return { figures: [...(await oneNode(bench, folder)), ...(await threeNodes(bench, folder))], charts: [] };
}

function certificateIn(folder: string): string[] {
  return ["--tls-cert-file", `${folder}/node.crt`, "--tls-key-file", `${folder}/node.key`];
}

async function oneNode(bench: Bench, folder: string): Promise<Figure[]> {
  const kvorum = (program: string): string[] => [
    ...[process.execPath, program, "start", "--memory", "--loglevel", "error"],
    ...["--listen", "127.0.0.1:PORT", ...certificateIn("DATA")],
  ];
  const tlsPort = await reservePort();
  const redis = [
    ...[programOf("Redis"), "--bind", "127.0.0.1", "--port", "PORT", "--save", ""],
    ...["--tls-port", String(tlsPort), "--tls-auth-clients", "no", ...certificateIn("DATA")],
  ];
  const { baseline } = bench;
  await using ours = await startServer("kvorum", kvorum(kvorumProgram), folder);
  await using peer = await startServer(bench.peerName, baseline ? kvorum(baseline) : redis, folder);
  const members = (step: number): string[] =>
    Array.from({ length: setMembers }, (_, i) => `user:${step * i}`);
  for (const { port, command } of [ours, peer]) {
    bench.started(command);
    await ask(port, "SADD", "a", ...members(1));
    await ask(port, "SADD", "b", ...members(2));
  }
  const ourPorts = { port: ours.port, tlsPort: ours.port };
  const peerPorts = { port: peer.port, tlsPort: baseline ? peer.port : tlsPort };
  const figures: Figure[] = [];
  for (const [name, load, usesTls] of [
    ["SET", writes, false],
    ["SET", writes, true],
    ["SINTERCARD", slowReads, false],
  ] as const) {
    const label = `${usesTls ? "TLS" : "plaintext"}, beside ${name}`;
    const storm = (ports: Ports) => () => stormUnder(bench, ports, load, usesTls, loadCore);
    figures.push(...figuresOf(label, await bench.inPairs(label, storm(ourPorts), storm(peerPorts))));
  }
  return figures;
}

async function threeNodes(bench: Bench, folder: string): Promise<Figure[]> {
  const options = [
    ...certificateIn(folder),
    ...["--tls-ca-cert-file", `${folder}/ca.crt`, "--tls-auth-clients", "no", "--tls-cluster", "yes"],
  ];
  await using cluster = await startCluster(bench, withOptions(kvorumVoters, options));
  const term = async (): Promise<number> =>
    Math.max(...(await Promise.all(cluster.specs.map(({ port }) => termAt(port)))));
  const figures: Figure[] = [];
  for (const usesTls of [false, true]) {
    const label = `${usesTls ? "TLS" : "plaintext"}, three nodes, beside SET`;
    const storm = async (): Promise<StormResult> => {
      const { port } = await cluster.leader();
      return stormUnder(bench, { port, tlsPort: port }, writes, usesTls, sharedCores);
    };
    const before = await term();
    figures.push(...figuresOf(label, await bench.inPairs(label, storm, undefined)));
    const ours = [(await term()) - before];
    figures.push({ name: `${label}: elections`, unit: "elections", better: "lower", ours, peer: [] });
  }
  return figures;
}

/** Starts the load, runs one storm, and waits until the server has closed all their connections. */
async function stormUnder(
  bench: Bench,
  { port, tlsPort }: Ports,
  load: Load,
  usesTls: boolean,
  cores: Cores,
): Promise<StormResult> {
  const connected = async (): Promise<number> => (await infoNumber(port, "connected_clients"))!;
  bench.started(shown(pinned(cores, redisBenchmarkCommand("PORT", load))));
  const generator = spawnPinned(cores, redisBenchmarkCommand(String(port), load), "ignore");
  const ended = once(generator, "close");
  try {
    await until(async () => (await connected()) > load.connections);
    if (!bench.isQuick) await sleep(warmUpMs);
    const clients = bench.isQuick ? 200 : 5_000;
    const storm = { port: usesTls ? tlsPort : port, clients, usesTls, connectMs, stormMsMax };
    const result = await runStorm(storm, cores);
    if (generator.exitCode !== null) throw new Error("the load has ended during the storm");
    return result;
  } finally {
    generator.kill("SIGKILL");
    await ended;
    await until(async () => (await connected()) < load.connections);
  }
}

function figuresOf(label: string, runs: Pairs<StormResult>): Figure[] {
  const generatorShare = ({ generatorMs, elapsedMs }: StormResult): number => (100 * generatorMs) / elapsedMs;
  return [
    {
      name: `${label}: all served`,
      unit: "ms",
      better: "lower",
      ...pick(runs, ({ elapsedMs }) => elapsedMs),
    },
    { name: `${label}: retries`, unit: "errors", better: "lower", ...pick(runs, ({ retries }) => retries) },
    {
      name: `${label}: not served`,
      unit: "errors",
      better: "lower",
      ...pick(runs, ({ unserved }) => unserved),
    },
    { name: `${label}: generator CPU`, unit: "%", better: "lower", ...pick(runs, generatorShare) },
  ];
}
