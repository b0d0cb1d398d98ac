import type { RequestArgument } from "../../../src/protocol/request-encoder.ts";
import { finishDump } from "../../../src/rdb/dump.ts";
import { Output } from "../../../src/rdb/output.ts";
import { ValueWriter } from "../../../src/rdb/write-value.ts";
import { variantsOf } from "../../support/test-size.ts";

type Command = readonly RequestArgument[];

/** Yields pipelines whose data fits into a container of 512 MiB. */
export type LargeProgram = () => Iterable<readonly Command[]>;

/** Executes a command `count` times, each time with the next number in place of `#`. */
type Repeat = (template: string, count: number) => Iterable<readonly Command[]>;

const MiB = 1_048_576;
const kilobyte = "v".repeat(1_000);
const batchSize = 2_000;

function loop(template: string, first: number, last: number): Command {
  const args = template.split(" ").map((word) => `'${word.replace("#", "' .. i .. '")}'`);
  return ["EVAL", `for i = ${first}, ${last} do redis.call(${args.join()}) end`, 0];
}

function numbered(template: string, count: number): Command[] {
  return Array.from({ length: count }, (_, i) => template.replaceAll("#", `${i + 1}`).split(" "));
}

const inBatches: Repeat = function* (template, count) {
  for (let done = 0; done < count; done += batchSize) yield [loop(template, done + 1, done + batchSize)];
};

const atomically: Readonly<Record<string, Repeat>> = {
  "a script": (template, count) => [[loop(template, 1, count)]],
  "a transaction": (template, count) => [[["MULTI"], ...numbered(template, count), ["EXEC"]]],
};

function send(...lines: readonly string[]): Command[] {
  return lines.map((line) => line.split(" "));
}

function restoreList(count: number, elementBytes: number): Command {
  const out = new Output();
  const writer = new ValueWriter(out, 9);
  const element = Buffer.alloc(elementBytes, "v");
  writer.begin("list", count, false);
  for (let i = 0; i < count; i++) writer.item(element, 0, elementBytes);
  writer.end();
  return ["RESTORE", "list", 0, finishDump(out, 9)];
}

/** These run as scripts and as transactions. */
const bulkWrites: Readonly<Record<string, (repeat: Repeat) => Iterable<readonly Command[]>>> = {
  "creates 400,000 keys": (repeat) => [...repeat("SET seat:# free", 400_000), send("DBSIZE", "GET seat:7")],
  "pushes 600,000 elements": (repeat) => [...repeat("RPUSH list #", 600_000), send("LLEN list")],
  "deletes a backlog of 120 MB": (repeat) => [
    ...inBatches(`HSET job:# name send data ${kilobyte}`, 120_000),
    ...repeat("DEL job:#", 120_000),
    send("DBSIZE"),
  ],
};

export const bulkPrograms: Readonly<Record<string, LargeProgram>> = Object.fromEntries(
  Object.entries(bulkWrites).flatMap(([action, write], at) =>
    variantsOf(at, Object.entries(atomically)).map(([subject, repeat]) => [
      `${subject} ${action}`,
      () => write(repeat),
    ]),
  ),
);

export const largePrograms: Readonly<Record<string, LargeProgram>> = {
  "a script writes 100 MB": () => [[loop(`SET page:# ${kilobyte}`, 1, 100_000)], send("DBSIZE")],
  "a script appends to a string 20,000 times": () => [
    [["EVAL", "local s = '' for i = 1, 20000 do s = s .. 'line number ' .. i .. '\\n' end return s", 0]],
  ],
  "a script builds a table of 500,000 rows": () => [
    [["EVAL", "local t = {} for i = 1, 500000 do t[i] = 'row:' .. i end return #t", 0]],
  ],
  "a script gets an argument of 36 MiB": () => [[["EVAL", "return #ARGV[1]", 0, "v".repeat(36 * MiB)]]],
  "PUBLISH sends 36 MiB": () => [[["PUBLISH", "news", "v".repeat(36 * MiB)]]],
  "RPUSH has 1,100,000 arguments": () => [[["RPUSH", "list", ...Array<string>(1_100_000).fill("v")]]],
  "LRANGE returns 70 MB": () => [
    // With the default of 51 MiB, every release disconnects a client that reads this reply slowly.
    send("CONFIG SET maxmemory-clients 0"),
    ...inBatches(`RPUSH list #${kilobyte}`, 70_000),
    send("LRANGE list 0 -1"),
  ],
  "RESTORE stores a list of 150 MB": () => [[restoreList(1_500, 100_000)], send("LLEN list")],
  "RESTORE stores 4 million elements": () => [[restoreList(4_000_000, 5)], send("LLEN list")],
  "MOVE and DEL handle a list of 110 MB": () => [
    ...inBatches(`RPUSH list #${kilobyte}`, 110_000),
    send("MOVE list 1", "SELECT 1", "LLEN list", "DEL list"),
  ],
  "SUNIONSTORE and SORT read 600,000 members": () => [
    ...inBatches("SADD set m#", 600_000),
    send("SUNIONSTORE union set", "SORT union ALPHA LIMIT 0 10"),
  ],
};
