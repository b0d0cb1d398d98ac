import pc from "picocolors";
import type { Colors } from "picocolors/types.js";
import type { Reply } from "../../protocol/reply.ts";
import { visible } from "../../remote/escape.ts";
import { json } from "./print-json.ts";
import { pretty } from "./print-pretty.ts";
import { raw } from "./print-raw.ts";

/**
 * Writes to a stream and resolves when it can accept more data, so that a slow reader does not cause
 * unbounded buffering. Resolves immediately if the stream has failed.
 */
export function write(stream: NodeJS.WriteStream, bytes: string | Buffer): Promise<void> {
  return new Promise((resolve) => {
    if (stream.write(bytes, () => resolve())) resolve();
  });
}

/**
 * Ignores write errors on standard output and standard error from now on, so that they do not stop a running
 * node. By default, main.ts exits on such errors.
 */
export function ignoreOutputErrors(): void {
  for (const stream of [process.stdout, process.stderr])
    stream.removeAllListeners("error").on("error", () => {});
}

export type Printer = (reply: Reply) => Promise<void>;

/**
 * Returns a function that prints replies: as JSON if `asJson` is set, otherwise formatted on a terminal and
 * raw in a pipe.
 */
export function printer(asJson: boolean): Printer {
  const { stdout } = process;
  if (asJson) return (reply) => write(stdout, `${json(reply)}\n`);
  if (stdout.isTTY) return (reply) => write(stdout, `${pretty(reply, colorsFor(stdout))}\n`);
  return (reply) => write(stdout, Buffer.concat([raw(reply), newline]));
}

/** Writes all replies immediately, and resolves when standard output can accept more. */
export async function printAll(print: Printer, replies: readonly Reply[]): Promise<void> {
  process.stdout.cork();
  const printed = replies.map(print);
  process.stdout.uncork();
  await Promise.all(printed);
}

const newline = Buffer.from("\n");

/** Returns colour functions, which are enabled only if the stream is a terminal and NO_COLOR is not set. */
export function colorsFor(stream: NodeJS.WriteStream): Colors {
  return pc.createColors(stream.isTTY === true && pc.isColorSupported);
}

/** Prints remarks on standard error. */
export function printNotes(lines: readonly string[]): Promise<void> {
  return write(process.stderr, visible(lines.map((line) => `kvorum: ${line}\n`).join("")));
}
