import assert from "node:assert/strict";
import { test } from "node:test";
import { HandClock } from "../../test/support/log/harness.ts";
import { silentLogger } from "./logger.ts";
import { SummedLogger } from "./summed-logger.ts";

const minuteMs = 60_000;

function start(): { clock: HandClock; logger: SummedLogger; lines: string[] } {
  const clock = new HandClock();
  const lines: string[] = [];
  const note = (line: string): void => void lines.push(line);
  return { clock, logger: new SummedLogger({ ...silentLogger, info: note, error: note }, clock), lines };
}

test("a repeated line is logged twice, then its count after ten minutes and hourly, until it stops", () => {
  const { clock, logger, lines } = start();
  for (let second = 0; second < 60 * 130; second += 5) {
    logger.info(`refused a connection from 10.0.0.9:${30_000 + second}: it closed the connection`);
    clock.move(5_000);
  }
  assert.deepEqual(lines, [
    "refused a connection from 10.0.0.9:30000: it closed the connection",
    "refused a connection from 10.0.0.9:30005: it closed the connection",
    "refused a connection from 10.0.0.9:30595: it closed the connection (118 times more in the last ten minutes)",
    "refused a connection from 10.0.0.9:34195: it closed the connection (720 times more in the last hour)",
    "refused a connection from 10.0.0.9:37795: it closed the connection (720 times more in the last hour)",
  ]);
  clock.move(60 * minuteMs);
  clock.move(60 * minuteMs);
  lines.length = 0;
  logger.info("refused a connection from 10.0.0.9:1: it closed the connection");
  assert.equal(lines.length, 1, "after an hour without it, it is news again");
});

test("lines are distinguished by host but not by port, also in IPv6", () => {
  const { logger, lines } = start();
  for (let port = 1; port < 9; port++)
    for (const host of [
      "[2001:db8:5::1]",
      "[2001:db8:5::2]",
      "[2001:db8:6::1]",
      "[fe80::1%eth0]",
      "[fe80::2%eth0]",
    ])
      logger.info(`refused a connection from ${host}:${port}: it closed the connection`);
  assert.equal(lines.length, 10);
});

test("distinct lines are all logged, and pending counts are summarized at the end", () => {
  const { logger, lines } = start();
  for (const id of ["n1", "n2", "n3", "n4"]) logger.info(`connected to ${id} (127.0.0.1:16379)`);
  assert.equal(lines.length, 4);
  for (let i = 0; i < 5; i++) logger.error("the snapshot failed: EIO");
  logger.close();
  assert.deepEqual(lines.slice(4), [
    "the snapshot failed: EIO",
    "the snapshot failed: EIO",
    "the snapshot failed: EIO (3 times more)",
  ]);
});

test("clients that keep causing distinct lines do not fill the log, and errors are still logged", () => {
  const { logger, lines } = start();
  for (let i = 0; i < 10_000; i++)
    logger.info(`refused n${i} from 10.0.0.9:1: it has another cluster secret`);
  assert.ok(lines.length < 250, `${lines.length} lines`);
  assert.equal(lines.filter((line) => /some are left out/.test(line)).length, 1);
  logger.error("the disk is full");
  assert.equal(lines.at(-1), "the disk is full");
});
