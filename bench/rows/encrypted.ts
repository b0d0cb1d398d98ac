import { join } from "node:path";
import { fill } from "../load/fill.ts";
import { type Load, redisBenchmark, redisBenchmarkCommand } from "../load/redis-benchmark.ts";
import { run } from "../load/run.ts";
import { valueBytes } from "../load/set-batch.ts";
import { ask } from "../peers/ask.ts";
import { startBareWithTls } from "../peers/bare-servers.ts";
import { kvorumProgram } from "../peers/kvorum.ts";
import { lastingPort } from "../peers/program.ts";
import { startServer } from "../peers/server.ts";
import { loadCore, pinned, shown } from "../programs.ts";
import type { Findings } from "../results.ts";
import type { Bench, Row } from "../row.ts";
import { busyRemark, type Case, findingsOf } from "./measured.ts";

const keys = 100_000;
const connections = 50;
const [user, password] = ["bench", "a long password"];

interface Batches {
  readonly pipeline: number;
  readonly requests: number;
}

const batches: readonly Batches[] = [
  { pipeline: 1, requests: 50_000 },
  { pipeline: 16, requests: 400_000 },
];

export const encrypted: Row = {
  name: "encrypted",
  work: `SET and GET of ${valueBytes} B over 100 k random keys, ${connections} connections, over TLS and as a user with permissions for some keys; one node in memory on one core`,
  peer: "the same node, without TLS or authentication",
  supportsBare: true,
  run: measure,
};

async function measure(bench: Bench): Promise<Findings> {
  const folder = bench.dataFolder();
  await run([process.execPath, kvorumProgram, "cert", folder]);
  const files = ["--tls-cert-file", join(folder, "node.crt"), "--tls-key-file", join(folder, "node.key")];
  const command = [process.execPath, kvorumProgram, "start", "--memory", "--loglevel", "error", ...files];
  const bareTlsPort = await lastingPort();
  await using server = await (bench.bare === undefined
    ? startServer("kvorum", [...command, "--listen", "127.0.0.1:PORT"], undefined)
    : startBareWithTls(bench.bare, bareTlsPort, folder));
  const withTls = bench.bare === undefined ? server : { pids: server.pids, port: bareTlsPort };
  await ask(server.port, "ACL", "SETUSER", user, "on", `>${password}`, "~key:*", "~memtier*", "+@all");
  await fill(server, { from: 0, to: keys });
  const cases: Case[] = [];
  for (const { pipeline, requests } of batches) {
    for (const word of ["set", "get"] as const) {
      const plain: Load = {
        ...{ command: word, connections, pipeline, keys, valueBytes },
        requests: bench.isQuick ? requests / 4 : requests,
      };
      const secured = { ...plain, login: ["--tls", "--insecure", "--user", user, "-a", password] };
      const label = `${word.toUpperCase()}, pipelines of ${pipeline}`;
      bench.started(shown(pinned(loadCore, redisBenchmarkCommand("PORT", secured))));
      const runs = await bench.inPairs(
        label,
        () => redisBenchmark(withTls, secured),
        () => redisBenchmark(server, plain),
      );
      cases.push({ label, runs });
    }
  }
  return findingsOf(cases, [busyRemark(cases, "the node without TLS")]);
}
