import assert from "node:assert/strict";
import { after, before, test } from "node:test";
import { LiveServer } from "../../../test/support/server/live-server.ts";
import { until } from "../../../test/support/until.ts";
import { systemClock } from "../../platform/clock.ts";
import { systemDialer } from "../../platform/net/net-connect.ts";
import { ConnectionError } from "../errors.ts";
import { type Connection, connect } from "./connection.ts";
import type { Open } from "./lane.ts";
import { ConnectionPool, type PoolOptions } from "./pool.ts";

let node: LiveServer;

before(async () => {
  node = await LiveServer.start();
});

after(() => node[Symbol.asyncDispose]());

/** `opens` is called before a connection is opened. If it throws, opening fails with that error. */
function poolOf(options: PoolOptions, opens: () => void = () => {}): ConnectionPool {
  const where = {
    host: "127.0.0.1",
    port: node.port,
    bulkForm: "text",
    connectMs: 10_000,
    callMs: 10_000,
  } as const;
  const outside = { dialer: systemDialer, clock: systemClock };
  const open: Open = async (onClosed) => {
    opens();
    return connect({ ...where, onClosed }, outside);
  };
  return new ConnectionPool(open, systemClock, options);
}

function acquireAll(pool: ConnectionPool, count: number): Promise<Connection[]> {
  return Promise.all(Array.from({ length: count }, () => pool.acquire()));
}

test("the most recently released connection is reused first", async () => {
  const pool = poolOf({});
  const [a, b] = await acquireAll(pool, 2);
  pool.release(a!);
  pool.release(b!);
  assert.equal(await pool.acquire(), b);
  assert.equal(await pool.acquire(), a);
  await pool.close();
});

test("at maxOpen, callers wait in FIFO order for released connections", async () => {
  const pool = poolOf({ max: 1, maxOpen: 2 });
  const [a, b] = await acquireAll(pool, 2);
  const order: string[] = [];
  const third = pool.acquire().then((connection) => {
    order.push("third");
    return connection;
  });
  const fourth = pool.acquire().then((connection) => {
    order.push("fourth");
    return connection;
  });
  pool.release(a!);
  assert.equal(await third, a);
  // A slot also becomes free when a connection is discarded.
  pool.release(b!, true);
  assert.notEqual(await fourth, b);
  assert.deepEqual(order, ["third", "fourth"]);
  assert.equal(pool.size, 2);
  await pool.close();
});

test("the wait queue is limited in length and in time", async () => {
  const pool = poolOf({ maxOpen: 1, maxWaiting: 2, acquireTimeout: 60 });
  const held = await pool.acquire();
  const waiting = [pool.acquire(), pool.acquire()];
  await assert.rejects(pool.acquire(), {
    code: "BUSY",
    message: /^2 callers are already waiting for a connection/,
  });
  for (const one of waiting) await assert.rejects(one, { code: "BUSY", message: /in use for 60 ms/ });
  // The wait queue is empty again.
  const next = pool.acquire();
  pool.release(held);
  assert.equal(await next, held);
  await pool.close();
});

test("warm-up opens the minimum, and idle connections are closed down to that minimum", async () => {
  const pool = poolOf({ min: 2, max: 5, idleTimeout: 1 });
  await pool.warmUp();
  assert.deepEqual([pool.size, pool.idle], [2, 2]);
  for (const connection of await acquireAll(pool, 4)) pool.release(connection);
  assert.equal(pool.idle, 4);
  await until(() => pool.idle <= 2, 20);
  assert.equal(pool.size, 2);
  await pool.close();
});

test("a connection that breaks while idle is not lent, and a destroyed one fails only its borrower", async () => {
  const pool = poolOf({});
  const [a, b] = await acquireAll(pool, 2);
  pool.release(a!);
  a!.destroy(new ConnectionError("CLOSED", "broken"));
  assert.equal(pool.idle, 0);
  assert.notEqual(await pool.acquire(), a);
  const call = b!.call(["PING"]);
  pool.destroy(new ConnectionError("CLOSED", "enough"));
  await assert.rejects(call, { code: "CLOSED" });
  await assert.rejects(pool.acquire(), { code: "CLOSED" });
});

test("if no connection can be opened any more, all waiting callers get the error", async () => {
  let isDown = false;
  const pool = poolOf({ maxOpen: 1, acquireTimeout: 60_000 }, () => {
    if (isDown) throw new ConnectionError("UNREACHABLE", "down");
  });
  const held = await pool.acquire();
  const waiting = [pool.acquire(), pool.acquire(), pool.acquire()];
  isDown = true;
  pool.release(held, true);
  for (const one of await Promise.allSettled(waiting)) {
    assert.equal(one.status === "rejected" && one.reason.code, "UNREACHABLE");
  }
  assert.equal(pool.size, 0);
  await pool.close();
});

test("a partly failed warm-up keeps the opened connections and opens the rest later", async () => {
  let opened = 0;
  const pool = poolOf({ min: 3 }, () => {
    if (++opened === 2) throw new ConnectionError("UNREACHABLE", "not this one");
  });
  await assert.rejects(pool.warmUp(), { code: "UNREACHABLE" });
  assert.deepEqual([pool.size, pool.idle], [2, 2]);
  await until(() => pool.idle >= 3, 20);
  (await pool.acquire()).destroy(new ConnectionError("CLOSED", "broken"));
  await pool.close();
});
