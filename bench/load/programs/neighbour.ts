import { once } from "node:events";
import type { Socket } from "node:net";
import { setPriority } from "node:os";
import { setTimeout as pause } from "node:timers/promises";
import { limits } from "../../../src/base/limits.ts";
import { encodeRequest } from "../../../src/protocol/request-encoder.ts";
import { connect } from "../connect.ts";
import type { Misconduct } from "../neighbour.ts";

/**
 * A noisy neighbour: `neighbour.js PORT MISCONDUCT`. Prints a line once it has started, and exits when stdin
 * closes.
 */
const port = Number(process.argv[2]);
const misconduct = process.argv[3] as Misconduct;

/** Opens a connection that ignores errors, since the node may close it. */
async function open(): Promise<Socket> {
  return (await connect(port)).on("error", () => {});
}

function openMany(count: number): Promise<Socket[]> {
  return Promise.all(Array.from({ length: count }, open));
}

/** Each function does its setup and returns the action for one round, which is then repeated. */
const kinds: Readonly<Record<Misconduct, () => Promise<() => Promise<unknown>>>> = {
  storm: async () => async () => {
    // Closing with a reset avoids TIME_WAIT, so the machine does not run out of ports.
    const visit = async (): Promise<void> => {
      const socket = await open();
      socket.write(encodeRequest(["PING"]));
      await once(socket, "data");
      socket.resetAndDestroy();
    };
    await Promise.all([pause(100), ...Array.from({ length: 100 }, visit)]);
  },
  async pipeline() {
    const count = 100_000;
    const bytes = Buffer.concat(new Array(count).fill(encodeRequest(["SET", "neighbour", "1"])));
    const socket = await open();
    let missing = 0;
    socket.on("data", ({ length }: Buffer) => {
      missing -= length;
      if (missing === 0) socket.emit("answered");
    });
    return () => {
      missing = count * "+OK\r\n".length;
      socket.write(bytes);
      return Promise.all([pause(1_000), once(socket, "answered")]);
    };
  },
  async drip() {
    const bytes = encodeRequest(["SET", "neighbour", "x".repeat(10_000)]);
    const sockets = await openMany(500);
    let sent = 0;
    return () => {
      const at = Math.floor(sent / sockets.length);
      for (let i = 0; i < sockets.length / 100; i++)
        sockets[sent++ % sockets.length]!.write(bytes.subarray(at, at + 1));
      return pause(10);
    };
  },
  async oversize() {
    const bytes = encodeRequest(["SET", "neighbour", Buffer.alloc(limits.valueBytesMax + 1)]);
    const socket = await open();
    return () => {
      socket.write(bytes);
      return Promise.all([pause(1_000), once(socket, "data")]);
    };
  },
  async slowRead() {
    const writer = await open();
    writer.write(encodeRequest(["SET", "neighbour", Buffer.alloc(65_536)]));
    await once(writer, "data");
    const sockets = await openMany(20);
    const bytes = Buffer.concat(new Array(1_000).fill(encodeRequest(["GET", "neighbour"])));
    for (const socket of sockets) socket.pause().write(bytes);
    return () => {
      for (const socket of sockets) socket.read();
      return pause(100);
    };
  },
};

// The measured load shares this core and must not be delayed by this process.
setPriority(19);
process.stdin.on("end", () => process.exit()).resume();
const round = await kinds[misconduct]();
process.stdout.write("begun\n");
for (;;) await round();
