import { once } from "node:events";
import type { Duplex } from "node:stream";
import { keyOf, valueBytes } from "./set-batch.ts";

const minus = 45;
const value = `$${valueBytes}\r\n${"x".repeat(valueBytes)}\r\n`;
/** The parts of each request before and after the key, and the expected reply. */
const get = { name: "GET", start: "*2\r\n$3\r\nGET\r\n$16\r\n", end: "\r\n", reply: value };
const set = { name: "SET", start: "*3\r\n$3\r\nSET\r\n$16\r\n", end: `\r\n${value}`, reply: "+OK\r\n" };

/**
 * Returns a function that sends one GET at a time over a connection, or a SET if `isWrite` is true. `onAnswer`
 * receives each command's error, or undefined.
 */
export async function readsOver(
  socket: Duplex,
  isStale: boolean,
  onAnswer: (error: string | undefined) => void,
): Promise<(index: number, isWrite: boolean) => void> {
  if (isStale) {
    socket.write("*1\r\n$8\r\nREADONLY\r\n");
    const [answer] = (await once(socket, "data")) as [Buffer];
    if (answer.toString() !== "+OK\r\n") throw new Error(`READONLY was answered with ${answer}`);
  }
  let command = get;
  let received = 0;
  socket.on("data", (chunk: Buffer) => {
    if (received === 0 && (chunk[0] !== command.reply.charCodeAt(0) || chunk[1] === minus)) {
      onAnswer(`${command.name} was answered with ${chunk}`);
      return;
    }
    received += chunk.length;
    if (received < command.reply.length) return;
    received = 0;
    onAnswer(undefined);
  });
  return (index, isWrite) => {
    command = isWrite ? set : get;
    socket.write(command.start + keyOf(index) + command.end, "latin1");
  };
}
