import { join } from "node:path";
import { reservePort } from "../../test/support/ports.ts";
import { queueLoad, restOf } from "../load/queue-load.ts";
import { valueBytes } from "../load/set-batch.ts";
import { ask } from "../peers/ask.ts";
import { kvorumProgram } from "../peers/kvorum.ts";
import { Program } from "../peers/program.ts";
import { startServer } from "../peers/server.ts";
import { pinned, serverCore, shown } from "../programs.ts";
import type { Findings } from "../results.ts";
import type { Bench, Row } from "../row.ts";
import { busyRemark, findingsOf } from "./measured.ts";

const connections = 50;
const requests = 100_000;
const token = "a-password-of-the-usual-32-bytes";

export const rest: Row = {
  name: "rest",
  work: `GET of ${valueBytes} B through the REST API with a token and base64, ${connections} connections; one node in memory on one core`,
  peer: "a node:http server that parses the same body and sends a constant reply",
  supportsBaseline: false,
  run: measure,
};

async function measure(bench: Bench): Promise<Findings> {
  const value = "x".repeat(valueBytes);
  const reply = JSON.stringify({ result: btoa(value) });
  const restPort = await reservePort();
  const command = [process.execPath, kvorumProgram, "start", "--memory", "--loglevel", "error"];
  await using node = await startServer(
    "kvorum",
    [...command, "--listen", "127.0.0.1:PORT", "--rest-listen", String(restPort)],
    undefined,
  );
  await ask(node.port, "SET", "key", value);
  await ask(node.port, "CONFIG", "SET", "requirepass", token);
  const barePort = await reservePort();
  const bare = new Program(serverCore, [
    process.execPath,
    join(import.meta.dirname, "../peers/bare-http.js"),
    String(barePort),
    reply,
  ]);
  await using _ = { [Symbol.asyncDispose]: () => bare.kill() };
  await bare.untilReady("node:http", () =>
    fetch(`http://127.0.0.1:${barePort}`, { method: "POST", body: "[]" }),
  );

  const load = restOf({ token, reply, connections, requests: bench.isQuick ? requests / 10 : requests });
  bench.started(node.command);
  bench.started(shown(pinned(load.cores, load.command("PORT"))));
  const targets = [
    { port: restPort, pids: node.pids },
    { port: barePort, pids: [bare.pid] },
  ];
  const [ours, peer] = targets.map((target) => () => queueLoad(target, load));
  const cases = [{ label: "GET", runs: await bench.inWarmPairs("GET", ours!, peer!) }];
  return findingsOf(cases, [busyRemark(cases, "node:http")]);
}
