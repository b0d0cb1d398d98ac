import { once } from "node:events";
import type { Duplex } from "node:stream";
import { keyOf, valueBytes } from "./set-batch.ts";

const minus = 45;
const value = `$${valueBytes}\r\n${"x".repeat(valueBytes)}\r\n`;
/** The parts of each request before and after the key, and the expected reply. */
const get = { name: "GET", start: "*2\r\n$3\r\nGET\r\n$16\r\n", end: "\r\n", reply: value };
const set = { name: "SET", start: "*3\r\n$3\r\nSET\r\n$16\r\n", end: `\r\n${value}`, reply: "+OK\r\n" };
const miss = "$-1\r\n";

export interface ReadOptions {
  readonly isStale: boolean;
  /** The TTL that each SET gives its key. With a TTL, a missing key is no error. */
  readonly ttlMs: number | undefined;
}

/**
 * Returns a function that sends one GET at a time over a connection, or a SET if `isWrite` is true. `onAnswer`
 * receives each command's error, or undefined.
 */
export async function readsOver(
  socket: Duplex,
  { isStale, ttlMs }: ReadOptions,
  onAnswer: (error: string | undefined) => void,
): Promise<(index: number, isWrite: boolean) => void> {
  if (isStale) {
    socket.write("*1\r\n$8\r\nREADONLY\r\n");
    const [answer] = (await once(socket, "data")) as [Buffer];
    if (answer.toString() !== "+OK\r\n") throw new Error(`READONLY was answered with ${answer}`);
  }
  const write = ttlMs === undefined ? set : setWithTtl(ttlMs);
  let command = get;
  let received = 0;
  socket.on("data", (chunk: Buffer) => {
    if (received === 0 && (chunk[0] !== command.reply.charCodeAt(0) || chunk[1] === minus)) {
      const hasExpired = ttlMs !== undefined && command === get && chunk.toString("latin1") === miss;
      onAnswer(hasExpired ? undefined : `${command.name} was answered with ${chunk}`);
      return;
    }
    received += chunk.length;
    if (received < command.reply.length) return;
    received = 0;
    onAnswer(undefined);
  });
  return (index, isWrite) => {
    command = isWrite ? write : get;
    socket.write(command.start + keyOf(index) + command.end, "latin1");
  };
}

function setWithTtl(ttlMs: number): typeof set {
  const end = `${set.end}$2\r\nPX\r\n$${String(ttlMs).length}\r\n${ttlMs}\r\n`;
  return { ...set, start: set.start.replace("*3", "*5"), end };
}
