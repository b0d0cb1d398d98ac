import net from "node:net";
import { encodeRequest } from "../../../src/protocol/request-encoder.ts";
import { clientHello, LightTls } from "../light-tls.ts";
import type { Storm, StormResult } from "../storm.ts";

/** Runs a reconnect storm: `storm.js JSON`, where JSON is a `Storm`. Prints a `StormResult` as JSON. */
const { port, clients, usesTls, connectMs, stormMsMax }: Storm = JSON.parse(process.argv[2]!);
const ping = encodeRequest(["PING"]);
const open = new Set<net.Socket>();
let [unserved, retries] = [clients, 0];

/** Connects and sends PING. Like a client library, it tries again after a timeout or a reset. */
function connect(): void {
  const socket = net.connect({ port, host: "127.0.0.1", noDelay: true });
  const tls = usesTls ? new LightTls() : undefined;
  const timer = setTimeout(() => socket.destroy(), connectMs);
  const retry = (): void => {
    clearTimeout(timer);
    open.delete(socket);
    retries++;
    connect();
  };
  socket.on("error", () => {}).once("close", retry);
  socket.once("connect", () => {
    open.add(socket);
    if (tls === undefined) clearTimeout(timer);
    socket.write(tls === undefined ? ping : clientHello);
  });
  socket.on("data", (bytes: Buffer) => {
    const { toSend, data } = tls?.receive(bytes) ?? { data: bytes };
    if (toSend?.length) {
      clearTimeout(timer);
      socket.write(toSend);
      socket.write(tls!.encrypt(ping));
    }
    if (data.length === 0) return;
    if (data.toString() !== "+PONG\r\n") throw new Error(`PING was answered with ${data}`);
    socket.off("close", retry).once("close", () => {
      throw new Error("the server has closed a connection that it had served");
    });
    if (--unserved === 0) finish();
  });
}

function finish(): void {
  const elapsedMs = performance.now() - startMs;
  const { user, system } = process.cpuUsage(startCpu);
  const result: StormResult = { elapsedMs, unserved, retries, generatorMs: (user + system) / 1_000 };
  // A reset avoids TIME_WAIT, which would slow down the connections of the next run.
  for (const socket of open) socket.removeAllListeners("close").resetAndDestroy();
  process.stdout.write(JSON.stringify(result), () => process.exit());
}

const [startMs, startCpu] = [performance.now(), process.cpuUsage()];
setTimeout(finish, stormMsMax);
for (let i = 0; i < clients; i++) connect();
