import net from "node:net";
import tls from "node:tls";
import { encodeRequest } from "../../../src/protocol/request-encoder.ts";
import type { Storm, StormResult } from "../storm.ts";

/** Runs a reconnect storm: `storm.js JSON`, where JSON is a `Storm`. Prints a `StormResult` as JSON. */
const { port, clients, usesTls, connectMs }: Storm = JSON.parse(process.argv[2]!);
const secureContext = tls.createSecureContext();
const ping = encodeRequest(["PING"]);
const open = new Set<net.Socket>();
let retries = 0;
const starting: (() => void)[] = [];
/** Starting all TLS clients takes this process longer than their timeout, so it handles replies in between. */
const startsPerIteration = 100;

function nextStart(): Promise<void> {
  if (starting.length === 0) setImmediate(startSome);
  return new Promise((resolve) => starting.push(resolve));
}

function startSome(): void {
  for (const start of starting.splice(0, startsPerIteration)) start();
  if (starting.length > 0) setImmediate(startSome);
}

/** Resolves with a connection that has answered PING. Like a client library, it tries again after a timeout or a reset. */
async function connect(): Promise<net.Socket> {
  if (usesTls) await nextStart();
  return new Promise((resolve, reject) => {
    const tcp = net.connect({ port, host: "127.0.0.1", noDelay: true });
    const socket = usesTls ? tls.connect({ socket: tcp, secureContext, rejectUnauthorized: false }) : tcp;
    const timer = setTimeout(() => socket.destroy(), connectMs);
    const retry = (): void => {
      clearTimeout(timer);
      retries++;
      resolve(connect());
    };
    socket.on("error", () => {}).once("close", retry);
    socket.once(usesTls ? "secureConnect" : "connect", () => {
      clearTimeout(timer);
      socket.write(ping);
    });
    socket.once("data", (reply: Buffer) => {
      socket.off("close", retry);
      open.add(tcp);
      if (reply.toString() === "+PONG\r\n") resolve(socket);
      else reject(new Error(`PING was answered with ${reply}`));
    });
  });
}

setTimeout(() => {
  throw new Error(`only ${open.size} of ${clients} clients were served within two minutes`);
}, 120_000);
const startMs = performance.now();
await Promise.all(Array.from({ length: clients }, connect));
const result: StormResult = { servedMs: performance.now() - startMs, retries };
// A reset avoids TIME_WAIT, which would slow down the connections of the next run.
for (const tcp of open) tcp.resetAndDestroy();
process.stdout.write(JSON.stringify(result), () => process.exit());
