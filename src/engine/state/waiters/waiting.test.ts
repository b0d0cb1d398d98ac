import assert from "node:assert/strict";
import { test } from "node:test";
import { loadedCopy } from "../../../../test/support/engine/snapshot-chunks.ts";
import { WaitingClients } from "../../../../test/support/engine/waiting-clients.ts";
import { limits } from "../../../base/limits.ts";
import { SnapshotImage } from "../../snapshot/image.ts";
import { stateHash } from "../../snapshot/state-hash.ts";

/** One engine with clients a, b, c … that run blocking commands. */
function start(): WaitingClients {
  return new WaitingClients();
}

test("an available element is popped immediately", () => {
  const clients = start();
  clients.engine.run("RPUSH", "l", 1, 2, 3, 4);
  clients.engine.run("ZADD", "z", 1, "a", 2, "b", 3, "c");
  assert.equal(clients.call("a", ["BLPOP", "absent", "l", 0]), '["l", "1"]');
  assert.equal(clients.call("a", ["BRPOP", "l", 0]), '["l", "4"]');
  assert.equal(clients.call("a", ["BLMOVE", "l", "m", "LEFT", "RIGHT", 0]), '"2"');
  assert.equal(clients.call("a", ["BRPOPLPUSH", "l", "m", 0]), '"3"');
  assert.equal(clients.engine.run("LRANGE", "m", 0, -1), '["3", "2"]');
  assert.equal(clients.call("a", ["BLMPOP", 0, 2, "l", "m", "RIGHT", "COUNT", 9]), '["m", ["2", "3"]]');
  assert.equal(clients.call("a", ["BZPOPMIN", "z", 0]), '["z", "a", "1"]');
  assert.equal(clients.call("a", ["BZPOPMAX", "z", 0]), '["z", "c", "3"]');
  assert.equal(clients.call("a", ["BZMPOP", 0, 1, "z", "MIN"]), '["z", [["b", "2"]]]');
  assert.equal(clients.engine.engine.waiters.count, 0);
});

test("clients get elements in the order in which they blocked, and the rest stays", () => {
  const clients = start();
  for (const name of ["a", "b", "c"]) assert.equal(clients.call(name, ["BLPOP", "l", 0]), "waits");
  assert.equal(clients.engine.run("RPUSH", "l", 1, 2), "2");
  assert.deepEqual([...clients.replies.values()], ['["l", "1"]', '["l", "2"]', "waits"]);
  clients.engine.run("RPUSH", "l", 3, 4, 5);
  assert.equal(clients.replies.get("c"), '["l", "3"]');
  assert.equal(clients.engine.run("LRANGE", "l", 0, -1), '["4", "5"]');
});

test("each blocked command pops what it would have popped without blocking", () => {
  const clients = start();
  const cases: readonly (readonly [readonly (string | number)[], string])[] = [
    [["BRPOP", "k", 0], '["k", "3"]'],
    [["BLMPOP", 0, 2, "x", "k", "LEFT", "COUNT", 2], '["k", ["1", "2"]]'],
    [["BLMOVE", "k", "to", "RIGHT", "LEFT", 0], '"3"'],
    [["BRPOPLPUSH", "k", "to", 0], '"3"'],
  ];
  for (const [words, reply] of cases) {
    clients.call("a", words);
    clients.engine.run("RPUSH", "k", 1, 2, 3);
    assert.equal(clients.replies.get("a"), reply);
    clients.engine.run("DEL", "k");
  }
  assert.equal(clients.engine.run("LRANGE", "to", 0, -1), '["3", "3"]');
  const ofMembers: readonly (readonly [readonly (string | number)[], string])[] = [
    [["BZPOPMIN", "k", 0], '["k", "a", "1"]'],
    [["BZPOPMAX", "x", "k", 0], '["k", "c", "3"]'],
    [["BZMPOP", 0, 1, "k", "MAX", "COUNT", 2], '["k", [["c", "3"], ["b", "2"]]]'],
  ];
  for (const [words, reply] of ofMembers) {
    clients.call("a", words);
    clients.engine.run("ZADD", "k", 1, "a", 2, "b", 3, "c");
    assert.equal(clients.replies.get("a"), reply);
    clients.engine.run("DEL", "k");
  }
});

test("a client that waits for several keys, or for one key twice, gets one element", () => {
  const clients = start();
  clients.call("a", ["BLPOP", "k", "l", "l", "k", 0]);
  clients.engine.run("RPUSH", "l", 1, 2);
  assert.equal(clients.replies.get("a"), '["l", "1"]');
  clients.engine.run("RPUSH", "k", 1);
  assert.equal(clients.engine.run("LLEN", "k"), "1");
  assert.equal(clients.engine.engine.tables.count, 0, "nothing of it is left");
});

test("XREAD waits for entries after the existing ones, and one entry serves all readers", () => {
  const clients = start();
  clients.engine.run("XADD", "s", "1-0", "a", 1);
  assert.equal(
    clients.call("a", ["XREAD", "BLOCK", 0, "STREAMS", "s", "0"]),
    '[["s", [["1-0", ["a", "1"]]]]]',
  );
  assert.equal(clients.call("a", ["XREAD", "BLOCK", 0, "STREAMS", "s", "t", "$", "$"]), "waits");
  assert.equal(
    clients.call("b", ["XREAD", "COUNT", 1, "BLOCK", 0, "STREAMS", "t", "s", "5", "1-0"]),
    "waits",
  );
  assert.equal(clients.call("c", ["XREAD", "BLOCK", 20, "STREAMS", "s", "2"]), "waits");
  clients.engine.run("RPUSH", "t", "no stream");
  clients.engine.run("DEL", "t");
  clients.engine.transaction(["XADD", "s", "2-0", "a", 2], ["XADD", "s", "3-0", "a", 3]);
  const both = '["2-0", ["a", "2"]], ["3-0", ["a", "3"]]';
  assert.deepEqual(
    [...clients.replies.values()],
    [`[["s", [${both}]]]`, '[["s", [["2-0", ["a", "2"]]]]]', '[["s", [["3-0", ["a", "3"]]]]]'],
  );
  assert.equal(clients.call("c", ["XREAD", "BLOCK", 20, "STREAMS", "s", "$"]), "waits");
  clients.engine.engine.advance(clients.engine.now + 20, 9);
  assert.equal(clients.replies.get("c"), "nil");
  assert.equal(clients.engine.run("XREAD", "BLOCK", 0, "STREAMS", "s", "$"), "nil", "as in a transaction");
});

test("an entry goes to one consumer of each group, in the order in which they began to wait", () => {
  const clients = start();
  const read = (name: string, group: string, ...more: string[]): string =>
    clients.call(name, [
      "XREADGROUP",
      "BLOCK",
      0,
      ...more,
      "GROUP",
      group,
      name,
      "STREAMS",
      "t",
      "s",
      ">",
      ">",
    ]);
  for (const group of ["g", "h"])
    for (const key of ["s", "t"]) clients.engine.run("XGROUP", "CREATE", key, group, "$", "MKSTREAM");
  assert.equal(read("a", "g"), "waits");
  assert.equal(read("b", "g", "NOACK"), "waits");
  assert.equal(read("c", "h"), "waits");
  assert.equal(read("d", "g"), "waits");
  clients.engine.run("XADD", "s", "1-0", "a", 1);
  const first = '[["s", [["1-0", ["a", "1"]]]]]';
  assert.deepEqual([...clients.replies.values()], [first, "waits", first, "waits"]);
  clients.engine.run("XADD", "t", "2-0", "a", 2);
  assert.equal(clients.replies.get("b"), '[["t", [["2-0", ["a", "2"]]]]]');
  assert.equal(clients.engine.run("XPENDING", "s", "g"), '[1, "1-0", "1-0", [["a", "1"]]]');
  assert.equal(clients.engine.run("XPENDING", "t", "g"), "[0, nil, nil, nil]", "NOACK");
  const own = ["XREADGROUP", "GROUP", "g", "b", "BLOCK", 0, "STREAMS", "s", "0"];
  assert.equal(clients.call("b", own), '[["s", []]]', "pending entries are returned immediately");
  assert.equal(clients.engine.run(...own.slice(0, -1), ">"), "nil", "as in a transaction");
});

test("consumers learn at once that their stream or group is gone", () => {
  const ends: readonly (readonly (string | number)[])[] = [
    ["XGROUP", "DESTROY", "s", "g"],
    ["DEL", "s"],
    ["SET", "s", "text"],
    ["RENAME", "s", "other"],
    ["SUNIONSTORE", "s", "set"],
    ["FLUSHALL"],
    ["SWAPDB", 0, 1],
  ];
  for (const end of ends) {
    const clients = start();
    clients.engine.run("SADD", "set", "a");
    clients.engine.run("XGROUP", "CREATE", "s", "g", "$", "MKSTREAM");
    clients.call("a", ["XREADGROUP", "GROUP", "g", "a", "BLOCK", 0, "STREAMS", "s", ">"]);
    clients.engine.run("XADD", "elsewhere", "1-0", "a", 1);
    assert.equal(clients.replies.get("a"), "waits");
    clients.engine.run(...end);
    assert.match(clients.replies.get("a")!, /(NOGROUP|UNBLOCKED) the .* no longer exists/, end.join(" "));
    assert.equal(clients.engine.engine.waiters.count, 0);
  }
});

test("a transaction is executed completely before any blocked client is served", () => {
  const clients = start();
  clients.call("a", ["BLPOP", "l", 0]);
  clients.engine.transaction(["LPUSH", "l", "a"], ["DEL", "l"]);
  clients.engine.transaction(["LPUSH", "l", "a"], ["DEL", "l"], ["SET", "l", "x"]);
  clients.engine.run("DEL", "l");
  assert.equal(clients.replies.get("a"), "waits");
  clients.engine.transaction(["LPUSH", "l", "a"], ["LPUSH", "l", "b"], ["LPUSH", "l", "c"]);
  assert.equal(clients.replies.get("a"), '["l", "c"]');
});

test("in a transaction a command does not block", () => {
  const { engine } = start();
  const words = [
    ["BLPOP", "l", 0],
    ["BLMOVE", "l", "m", "LEFT", "LEFT", 0],
    ["BZMPOP", 0, 1, "l", "MIN"],
  ];
  assert.deepEqual(engine.transaction(...words), ["nil", "nil", "nil"]);
  assert.equal(engine.engine.waiters.count, 0);
});

test("any command that adds elements to a key serves the clients blocked on it", () => {
  const clients = start();
  const { engine } = clients;
  engine.run("RPUSH", "other", "x");
  const payload = engine.reply("DUMP", "other") as Buffer;
  const ways: readonly (() => void)[] = [
    () => engine.run("RENAME", "other", "l"),
    () => engine.run("COPY", "other", "l"),
    () => engine.run("RESTORE", "l", 0, payload),
    () => engine.run("SORT", "other", "ALPHA", "STORE", "l"),
    () => engine.run("LMOVE", "other", "l", "LEFT", "LEFT"),
    () => {
      engine.db = 1;
      engine.run("RPUSH", "l", "x");
      engine.run("MOVE", "l", 0);
      engine.db = 0;
    },
    () => {
      engine.db = 1;
      engine.run("RPUSH", "l", "x");
      engine.run("SWAPDB", 0, 1);
      engine.db = 0;
    },
    () => {
      // Run twice, so that the memory slot is reused.
      for (let i = 0; i < 2; i++) engine.run("SET", "l", "a string");
      engine.run("RENAME", "other", "l");
    },
  ];
  for (const [i, way] of ways.entries()) {
    for (const db of [1, 0]) {
      engine.db = db;
      engine.run("FLUSHDB");
    }
    engine.run("RPUSH", "other", "x");
    clients.call("a", ["BLPOP", "l", 0]);
    way();
    assert.equal(clients.replies.get("a"), '["l", "x"]', `way ${i}`);
  }
});

test("an element may pass from one blocked client to the next", () => {
  const clients = start();
  clients.call("a", ["BRPOPLPUSH", "one", "two", 0]);
  clients.call("b", ["BLMOVE", "two", "three", "LEFT", "LEFT", 0]);
  clients.call("c", ["BLPOP", "three", 0]);
  clients.engine.run("RPUSH", "one", "x");
  assert.deepEqual([...clients.replies.values()], ['"x"', '"x"', '["three", "x"]']);
  assert.equal(clients.engine.run("DBSIZE"), "0");
  clients.call("a", ["BRPOPLPUSH", "one", "two", 0]);
  clients.call("b", ["BRPOPLPUSH", "two", "one", 0]);
  clients.engine.run("RPUSH", "one", "x");
  assert.equal(clients.engine.run("LRANGE", "one", 0, -1), '["x"]');
  clients.engine.run("DEL", "one");
  clients.call("a", ["BRPOPLPUSH", "one", "one", 0]);
  clients.engine.run("RPUSH", "one", "x");
  assert.equal(clients.engine.run("LRANGE", "one", 0, -1), '["x"]');
});

test("a wrong type is an immediate error, but does not unblock a client later", () => {
  const clients = start();
  const wrong = "-WRONGTYPE Operation against a key holding the wrong kind of value";
  clients.engine.run("SET", "s", "x");
  assert.equal(clients.call("a", ["BLPOP", "absent", "s", 0]), wrong);
  assert.equal(clients.call("a", ["BZPOPMIN", "s", 0]), wrong);
  assert.equal(clients.call("a", ["BLPOP", "l", 0]), "waits");
  assert.equal(clients.call("b", ["BZPOPMIN", "l", 0]), "waits");
  clients.engine.run("SET", "l", "x");
  clients.engine.run("DEL", "l");
  clients.engine.run("ZADD", "l", 1, "m");
  assert.deepEqual([...clients.replies.values()], ["waits", '["l", "m", "1"]']);
  // The destination of BLMOVE is checked once there is an element, which then goes to the next client.
  clients.call("c", ["BLMOVE", "k", "s", "LEFT", "LEFT", 0]);
  clients.call("d", ["BLMOVE", "k", "t", "LEFT", "LEFT", 0]);
  clients.engine.run("RPUSH", "k", 1);
  assert.equal(clients.replies.get("c"), wrong);
  assert.equal(clients.replies.get("d"), '"1"');
});

test("a timeout is in seconds, expires by cluster time and returns null", () => {
  const clients = start();
  clients.call("a", ["BLPOP", "l", "0.07"]);
  clients.call("b", ["BLMOVE", "l", "m", "LEFT", "LEFT", "0.0001"]);
  clients.call("c", ["BLPOP", "l", "-0.0001"]);
  assert.equal(clients.engine.engine.waiters.earliest, clients.engine.now + 1);
  for (const [afterMs, waiting] of [
    [1, "a c"],
    [69, "a c"],
    [70, "c"],
    [1e12, "c"],
  ] as const) {
    clients.engine.engine.advance(clients.engine.now + afterMs, 9);
    const left = [...clients.replies].filter(([, reply]) => reply === "waits").map(([name]) => name);
    assert.equal(left.join(" "), waiting);
  }
  assert.equal(clients.replies.get("a"), "nil");
  const wrong: readonly (readonly [string, RegExp])[] = [
    ["abc", /timeout is not a float or out of range/],
    ["nan", /timeout is not a float or out of range/],
    ["-1", /timeout is negative/],
    ["inf", /timeout is out of range/],
  ];
  for (const [timeout, error] of wrong) assert.match(clients.call("d", ["BLPOP", "l", timeout]), error);
});

/**
 * Regression: the earliest timeout was missed if it was the first row of a leaf. Commands then blocked
 * forever, while a member that had loaded a snapshot, and so had different leaves, timed them out. Found by
 * the simulator's applications (seed 11).
 */
test("timeouts expire wherever their rows are in the tables", () => {
  const clients = start();
  const { engine } = clients.engine;
  for (let count = 1; count <= 60; count++) {
    for (let i = 0; i < count; i++) clients.call(`${i}`, ["BLPOP", "l".repeat(count), "0.01"]);
    engine.advance(engine.now + 10, 1_000);
    assert.equal(engine.waiters.count, 0, `${count} that wait`);
  }
});

test("CLIENT UNBLOCK, a client disconnect and the loss of a member each remove a waiter", () => {
  const clients = start();
  for (const name of ["a", "b", "c"]) clients.call(name, ["BLPOP", "l", 5]);
  clients.call("d", ["BLPOP", "l", 5], "n2");
  for (const [name, how] of [
    ["a", "TIMEOUT"],
    ["b", "ERROR"],
    ["c", "GONE"],
  ] as const)
    assert.equal(clients.engine.run("KVORUM", "UNBLOCK", how, clients.idOf(name)), "1");
  assert.equal(clients.engine.run("KVORUM", "UNBLOCK", "GONE", 7), "0");
  assert.equal(clients.engine.run("KVORUM", "PRESENT", "n1", "n2"), "0");
  assert.equal(clients.engine.run("KVORUM", "PRESENT", "n1"), "1");
  assert.deepEqual(
    [...clients.replies.values()],
    ["nil", "-UNBLOCKED client unblocked via CLIENT UNBLOCK", "removed", "removed"],
  );
  assert.equal(clients.engine.engine.tables.count, 0);
  clients.engine.run("RPUSH", "l", 1);
  assert.equal(clients.engine.run("LLEN", "l"), "1");
});

test("a numbered command takes one element, also if its client sends it again", () => {
  const clients = start();
  const session = clients.engine.run("SESSION", "OPEN", 60_000);
  const numbered = (sequence: number, low = 1): (string | number)[] => {
    return ["SESSION", "ID", session, sequence, low, "BLPOP", "l", 0];
  };
  assert.equal(clients.call("a", numbered(1)), "waits");
  assert.equal(clients.call("b", ["BLPOP", "l", 0]), "waits");
  // The client has lost its connection, and waits on another one.
  assert.equal(clients.call("again", numbered(1)), "waits");
  assert.match(clients.replies.get("a")!, /^-UNBLOCKED the same command was sent again/);
  clients.engine.run("RPUSH", "l", 1, 2, 3);
  assert.equal(clients.replies.get("again"), '["l", "2"]');
  assert.equal(clients.call("late", numbered(1)), '["l", "2"]');
  assert.equal(clients.call("next", numbered(2)), '["l", "3"]');
  // The session has completed all sequence numbers below 4.
  clients.call("given up", numbered(3));
  clients.engine.run("SESSION", "ID", session, 4, 4, "SET", "k", "v");
  clients.engine.run("RPUSH", "l", 4);
  assert.match(clients.replies.get("given up")!, /^-NOSESSION/);
  assert.equal(clients.engine.run("LLEN", "l"), "1");
});

test("waiters are part of a snapshot and of the state hash", () => {
  const clients = start();
  clients.call("a", ["BLPOP", "l", Buffer.from([0, 1, 0]), 5]);
  clients.call("b", ["BLPOP", "l", 0], "n2");
  const { engine } = clients.engine;
  const image = new SnapshotImage(engine);
  // What happens now is not in the image.
  clients.engine.run("RPUSH", "l", 1);
  const other = loadedCopy(engine, image, 1);
  assert.notEqual(stateHash(other), stateHash(engine));
  const there = new WaitingClients(other);
  assert.equal(other.waiters.count, 2);
  assert.equal(other.waiters.earliest, clients.engine.now + 5000);
  there.engine.run("RPUSH", "l", 1);
  assert.equal(stateHash(other), stateHash(engine));
});

test("waiters are subject to limits", () => {
  const clients = start();
  const long = "k".repeat(limits.waiterBytesMax);
  assert.match(clients.call("a", ["BLPOP", long, 0]), /^-TOO_LARGE a command that waits may have/);
  clients.engine.engine.waiters.count = limits.waitersMax;
  assert.match(clients.call("a", ["BLPOP", "l", 0]), /^-BUSY/);
});

test("of thousands of waiters, only those whose key has an element are served", () => {
  const clients = start();
  for (let i = 0; i < 3000; i++) clients.call(`${i}`, ["BLPOP", `queue ${i % 10}`, 0]);
  clients.engine.run("RPUSH", "queue 3", "x");
  assert.equal(clients.replies.get("3"), '["queue 3", "x"]');
  assert.equal(clients.engine.engine.waiters.count, 2999);
});
