import { reservePort } from "../../test/support/ports.ts";
import { fill } from "../load/fill.ts";
import { type Load, redisBenchmark, redisBenchmarkCommand } from "../load/redis-benchmark.ts";
import { run } from "../load/run.ts";
import { valueBytes } from "../load/set-batch.ts";
import { ask } from "../peers/ask.ts";
import { kvorumProgram } from "../peers/kvorum.ts";
import { programOf } from "../peers/releases.ts";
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
  { pipeline: 1, requests: 100_000 },
  { pipeline: 16, requests: 1_000_000 },
];

export const encrypted: Row = {
  name: "encrypted",
  work: `SET and GET of ${valueBytes} B over 100 k random keys, ${connections} connections, over TLS and as a user with permissions for some keys; one node in memory on one core`,
  peer: "Redis without persistence, with the same certificate and user",
  run: measure,
};

async function measure(bench: Bench): Promise<Findings> {
  const folder = bench.dataFolder();
  await run([process.execPath, kvorumProgram, "cert", folder]);
  const files = ["--tls-cert-file", "DATA/node.crt", "--tls-key-file", "DATA/node.key"];
  const kvorum = (program: string): string[] => [
    ...[process.execPath, program, "start", "--memory", "--loglevel", "error"],
    ...["--listen", "127.0.0.1:PORT", ...files],
  ];
  // Redis needs a second port for TLS.
  const tlsPort = await reservePort();
  const redis = [
    ...[programOf("Redis"), "--bind", "127.0.0.1", "--port", "PORT", "--save", ""],
    ...["--tls-port", String(tlsPort), "--tls-auth-clients", "no", ...files],
  ];
  const { baseline } = bench;
  await using ours = await startServer("kvorum", kvorum(kvorumProgram), folder);
  await using peer = await startServer(
    bench.peerName,
    baseline === undefined ? redis : kvorum(baseline),
    folder,
  );
  const peerWithTls = baseline === undefined ? { pids: peer.pids, port: tlsPort } : peer;
  for (const server of [ours, peer]) {
    bench.started(server.command);
    await ask(server.port, "ACL", "SETUSER", user, "on", `>${password}`, "~key:*", "~memtier*", "+@all");
    await fill(server, { from: 0, to: keys });
  }
  const cases: Case[] = [];
  for (const { pipeline, requests } of batches) {
    for (const command of ["set", "get"] as const) {
      const load: Load = {
        ...{ command, connections, pipeline, keys, valueBytes },
        requests: bench.isQuick ? requests / 10 : requests,
        login: ["--tls", "--insecure", "--user", user, "-a", password],
      };
      const label = `${command.toUpperCase()}, pipelines of ${pipeline}`;
      bench.started(shown(pinned(loadCore, redisBenchmarkCommand("PORT", load))));
      const runs = await bench.inWarmPairs(
        label,
        () => redisBenchmark(ours, load),
        () => redisBenchmark(peerWithTls, load),
      );
      cases.push({ label, runs });
    }
  }
  return findingsOf(cases, [busyRemark(cases, bench.peerName)]);
}
