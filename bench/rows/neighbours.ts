import { once } from "node:events";
import { encodeRequest } from "../../src/protocol/request-encoder.ts";
import { connect } from "../load/connect.ts";
import { fill } from "../load/fill.ts";
import { misbehave } from "../load/neighbour.ts";
import { type OpenLoopResult, openLoop, openLoopCommand } from "../load/open-loop.ts";
import { loadCore, pinned, shown } from "../programs.ts";
import type { Figure, Findings } from "../results.ts";
import type { Bench, Row } from "../row.ts";

const keys = 10_000;
const load = { requestsPerSecond: 2_000, connections: 20, keys, seconds: 1.5 };
const quickSeconds = 1;
/** The retry interval of a client with a buggy script. */
const againMs = 500;
/** The default `busy-reply-threshold` is longer than a whole measurement. */
const scriptLimitMs = 25;
const subscribers = 1_000;
/** The message size results in about 10 MB per second across all subscribers. */
const message = "x".repeat(1_000);
const messageMs = 100;

/** Starts a background load that runs until it is disposed of. Resolves once it has started. */
type Burden = (port: number) => Promise<Disposable>;

const burdens: { readonly [what: string]: Burden } = {
  "a script that never ends": (port) => repeatScript(port, "while true do end"),
  "a script that fills the memory": (port) => repeatScript(port, filling),
  "subscribers that do not read": publish,
  "a storm of connections": (port) => misbehave(port, "storm"),
  "giant pipelines": (port) => misbehave(port, "pipeline"),
  "one byte a second": (port) => misbehave(port, "drip"),
  "oversized requests": (port) => misbehave(port, "oversize"),
  "slow readers": (port) => misbehave(port, "slowRead"),
};
const filling = "local all = {} while true do all[#all + 1] = string.rep(tostring(#all), 100000) end";

/**
 * Measures how one misbehaving client affects the others. Redis is not measured, since such scripts block it
 * until they are killed.
 */
export const neighbours: Row = {
  name: "neighbours",
  work: `GET and SET by 20 connections at a fixed rate, while another client runs a script that never ends, or one that fills the memory, twice a second with a time limit of ${scriptLimitMs} ms, while ${subscribers} subscribers do not read, and during a storm of connections, giant pipelines, one byte a second, oversized requests and slow readers; one node in memory on one core`,
  peer: "the same load alone",
  supportsBaseline: false,
  run: measure,
};

async function measure(bench: Bench): Promise<Findings> {
  const sized = bench.isQuick ? { ...load, seconds: quickSeconds } : load;
  bench.started(shown(pinned(loadCore, openLoopCommand("PORT", sized))));
  const figures: Figure[] = [];
  for (const [what, burden] of Object.entries(burdens)) {
    await using server = await bench.startKvorum();
    await fill(server, { from: 0, to: keys });
    await openLoop(server, sized);
    const { ours } = await bench.inPairs(
      what,
      async () => {
        const quiet = await openLoop(server, sized);
        using _ = await burden(server.port);
        const beside = await openLoop(server, sized);
        return { quiet, beside };
      },
      undefined,
    );
    const times = (percentile: keyof OpenLoopResult["latencyMs"]): number[] =>
      ours.map(({ quiet, beside }) => beside.latencyMs[percentile] / quiet.latencyMs[percentile]);
    for (const percentile of ["p50", "p99"] as const)
      figures.push({
        ...{ name: `${percentile} beside ${what}`, unit: "x", better: "lower" },
        ...{ ours: times(percentile), peer: [] },
      });
  }
  return { figures, charts: [] };
}

async function repeatScript(port: number, script: string): Promise<Disposable> {
  const socket = await connect(port);
  socket.write(encodeRequest(["CONFIG", "SET", "busy-reply-threshold", scriptLimitMs]));
  await once(socket, "data");
  socket.destroy();
  return repeat(port, ["EVAL", script, 0], againMs);
}

/** Sends a command every `everyMs` milliseconds. */
async function repeat(
  port: number,
  words: readonly (string | number)[],
  everyMs: number,
): Promise<Disposable> {
  const socket = await connect(port);
  socket.resume();
  const timer = setInterval(() => socket.write(encodeRequest(words)), everyMs);
  return {
    [Symbol.dispose]() {
      clearInterval(timer);
      socket.destroy();
    },
  };
}

async function publish(port: number): Promise<Disposable> {
  const nonReaders = await Promise.all(
    Array.from({ length: subscribers }, async () => {
      const socket = await connect(port);
      socket.write(encodeRequest(["SUBSCRIBE", "news"]));
      await once(socket, "data");
      return socket.pause();
    }),
  );
  const speaker = await repeat(port, ["PUBLISH", "news", message], messageMs);
  return {
    [Symbol.dispose]() {
      speaker[Symbol.dispose]();
      for (const socket of nonReaders) socket.destroy();
    },
  };
}
