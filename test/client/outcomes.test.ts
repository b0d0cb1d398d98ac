import assert from "node:assert/strict";
import { getEventListeners } from "node:events";
import type net from "node:net";
import { test } from "node:test";
import { limits } from "../../src/base/limits.ts";
import { KvClient } from "../../src/client/api/client.ts";
import type { KvClientOptions } from "../../src/client/options/options.ts";
import { type Answer, BadServer } from "../support/clients/bad-server.ts";
import { type MockReply, status } from "../support/clients/replies.ts";
import { until } from "../support/until.ts";

/**
 * The outcome of a write that is refused, lost or resent, against a mock server with a scripted reply for
 * each attempt.
 */

/**
 * A leader that opens sessions 1, 2, … and replies to the n-th attempt of a write with the n-th scripted
 * reply.
 */
function leader(...copies: readonly (MockReply | ((socket: net.Socket) => void))[]): Answer {
  let sessions = 0;
  const left = [...copies];
  return (words, socket) => {
    if (words[2] === "TOPOLOGY") return status("n1", 1, "n1", { n1: "" });
    if (words[0] === "SESSION" && words[1] === "OPEN") return ++sessions;
    if (words[0] === "SESSION" && words[1] === "CLOSE") return 1;
    if (words[0] === "HELLO") return undefined;
    const next = left.shift();
    if (typeof next !== "function") return next;
    next(socket);
    return undefined;
  };
}

const cut = (socket: net.Socket): void => void socket.resetAndDestroy();

async function having(
  answer: Answer,
  work: (client: KvClient, server: BadServer) => Promise<void>,
  options: KvClientOptions = {},
): Promise<void> {
  await using server = await BadServer.start(answer);
  const client = new KvClient({ addresses: [server.address], timeout: 20_000, ...options });
  try {
    await work(client, server);
  } finally {
    client.destroy();
  }
}

/** The session and sequence number of each attempt of a write. */
function numbersOf(server: BadServer): string[] {
  return server.commands
    .filter(([name, sub]) => name === "SESSION" && sub === "ID")
    .map(([, , session, sequence]) => `${session}/${sequence}`);
}

test("a write whose connection was cut is resent with the same sequence number", () =>
  having(leader(cut, cut, 1), async (client, server) => {
    assert.equal(await client.increment("n"), 1);
    assert.deepEqual(numbersOf(server), ["1/1", "1/1", "1/1"]);
    assert.equal(client.stats.retries, 2);
  }));

test("a session is replaced if the only attempt finds it expired", () =>
  having(leader("-NOSESSION unknown", 1), async (client, server) => {
    assert.equal(await client.increment("n"), 1);
    assert.deepEqual(numbersOf(server), ["1/1", "2/1"]);
  }));

test("one of several attempts may have been applied before the session expired", () =>
  having(leader(cut, "-NOSESSION unknown", 1), async (client, server) => {
    await assert.rejects(client.increment("n"), { code: "UNKNOWN_OUTCOME", applied: "maybe" });
    assert.deepEqual(numbersOf(server), ["1/1", "1/1"]);
  }));

test("a write whose outcome the server does not know is resent with the same sequence number", () =>
  having(leader("-UNKNOWN_OUTCOME not known in time", 1), async (client, server) => {
    assert.equal(await client.increment("n"), 1);
    assert.deepEqual(numbersOf(server), ["1/1", "1/1"]);
  }));

test("once an outcome is unknown, neither a refusal nor a new session resolves the doubt", async () => {
  const unknown = "-UNKNOWN_OUTCOME not known in time";
  await having(leader(unknown, "-OOM command not allowed"), async (client) => {
    await assert.rejects(client.increment("n"), { code: "OOM", applied: "maybe" });
  });
  await having(leader(unknown, "-NOSESSION unknown", 1), async (client, server) => {
    await assert.rejects(client.increment("n"), { code: "UNKNOWN_OUTCOME", applied: "maybe" });
    assert.deepEqual(numbersOf(server), ["1/1", "1/1"], "it is retried with the same sequence number");
  });
});

test("a refusal of a retry proves nothing about the first attempt", () =>
  having(leader(cut, "-OOM command not allowed"), async (client) => {
    await assert.rejects(client.increment("n"), { code: "OOM", applied: "maybe" });
  }));

test("a retry that is rejected for its own reasons, or cannot connect, proves nothing about the first attempt", async () => {
  await having(leader(cut, "-ERR W 4 is more than the voters"), async (client) => {
    await assert.rejects(client.increment("n"), { code: "ERR", applied: "maybe" });
  });
  let isShut = false;
  const shut = leader((socket) => {
    isShut = true;
    cut(socket);
  });
  const answer: Answer = (words, socket) =>
    words[0] === "HELLO" && isShut ? "-ERR this client is not wanted" : shut(words, socket);
  await having(answer, async (client) => {
    await assert.rejects(client.increment("n"), { code: "ERR", applied: "maybe" });
  });
});

test("the result of an executed command applies to all its attempts", async () => {
  for (const said of ["-WRONGTYPE no text", "-ERR value is not an integer or out of range"])
    await having(leader(cut, said), (client) => assert.rejects(client.increment("n"), { applied: "no" }));
});

test("a refusal of the only attempt means that the write was not applied", () =>
  having(leader("-OOM command not allowed"), async (client) => {
    await assert.rejects(client.increment("n"), { code: "OOM", applied: "no" });
  }));

test("a write that was applied on too few voters reports that", () =>
  having(leader("-UNDER_REPLICATED this was applied"), async (client) => {
    await assert.rejects(client.set("a", 1), { code: "UNDER_REPLICATED", applied: "yes" });
  }));

const repliesFull = "-BUSY the replies of all sessions take 67000000 bytes of 67108864";

test("a write that the full session table refuses is sent without a number, and then not retried", () =>
  having(leader(repliesFull, cut, 1), async (client, server) => {
    await assert.rejects(client.increment("n"), { code: "UNKNOWN_OUTCOME", applied: "maybe" });
    assert.deepEqual(numbersOf(server), ["1/1"]);
    assert.equal(server.commands.filter(([name]) => name === "INCR").length, 1);
  }));

test("a write that may have been applied keeps its number while the session table is full", () =>
  having(leader(cut, repliesFull, 1), async (client, server) => {
    assert.equal(await client.increment("n"), 1);
    assert.deepEqual(numbersOf(server), ["1/1", "1/1", "1/1"]);
  }));

test("a client that got no session asks again later", () => {
  let opens = 0;
  const usual = leader();
  const answer: Answer = (words, ...rest) => {
    if (words[1] === "OPEN" && opens++ === 0) return "-BUSY 32768 sessions are open";
    return words.includes("INCR") ? 1 : usual(words, ...rest);
  };
  return having(answer, async (client, server) => {
    await client.increment("n");
    assert.deepEqual(numbersOf(server), []);
    await until(async () => (await client.increment("n")) === 1 && numbersOf(server).length > 0, 50);
  });
});

test("transient refusals are retried", () =>
  having(
    leader("-CLUSTERDOWN no leader", "-LOADING", "-BUSY too much", "-NOREPLICAS 2 can", 1),
    async (client) => {
      assert.equal(await client.increment("n"), 1);
    },
  ));

test("a write refused because of a member's disk goes to another member, even without a sequence number", async () => {
  const members: Record<string, string> = {};
  const member =
    (id: string, said: MockReply): Answer =>
    ([name]) => {
      if (name === "KVORUM") return status(id, 1, "n1", members);
      if (name === "HELLO") return undefined;
      return name === "INCR" ? said : "+OK";
    };
  await using full = await BadServer.start(member("n1", "-MISCONF the disk is full"));
  await using other = await BadServer.start(member("n2", 1));
  Object.assign(members, { n1: full.address, n2: other.address });
  const addresses = [full.address, other.address];
  await using client = new KvClient({ addresses, exactlyOnce: false });
  await client.connect();
  assert.equal(await client.increment("n"), 1);
  assert.ok(full.commands.some(([name]) => name === "INCR"));
});

test("a refused write that then reaches no member times out as not applied", async () => {
  const refuses = leader("-NOREPLICAS 2 can be reached");
  const answer: Answer = (words, socket) => {
    const said = refuses(words, socket);
    // The server goes down after its reply, before any retry.
    if (words[1] === "ID") setImmediate(() => server.stop());
    return said;
  };
  await using server = await BadServer.start(answer);
  await using client = new KvClient({ addresses: [server.address], timeout: 600 });
  await assert.rejects(client.increment("n"), {
    code: "TIMEOUT",
    applied: "no",
    message: /^the operation timed out: .*; last error: .* \(INCR "n"\)$/,
  });
});

test("a silent connection is dropped, and its in-flight commands are resent on another", () =>
  having(
    leader(() => {}, 1),
    async (client, server) => {
      assert.equal(await client.increment("n"), 1);
      assert.deepEqual(numbersOf(server), ["1/1", "1/1"]);
    },
    { silence: 200 },
  ));

test("a write that never gets a reply may have been applied", () =>
  having(
    leader(),
    async (client) => {
      await assert.rejects(client.set("a", 1), { code: "UNKNOWN_OUTCOME", applied: "maybe" });
      await assert.rejects(client.get("a"), { code: "TIMEOUT", applied: "no" });
    },
    { timeout: 300 },
  ));

test("without sequence numbers, a write lost in flight is never resent", () =>
  having(
    leader(cut, 1),
    async (client, server) => {
      await assert.rejects(client.increment("n"), { code: "UNKNOWN_OUTCOME", applied: "maybe" });
      assert.deepEqual(
        server.commands.filter(([name]) => name === "INCR"),
        [["INCR", "n"]],
      );
    },
    { exactlyOnce: false },
  ));

test("even without sequence numbers, a write that was never sent is retried", () => {
  let greetings = 0;
  const answer: Answer = (words, socket) => {
    if (words[0] === "HELLO" && ++greetings === 1) cut(socket);
    return leader(1)(words, socket);
  };
  return having(
    answer,
    async (client) => {
      assert.equal(await client.increment("n"), 1);
      assert.ok(greetings > 1);
    },
    { exactlyOnce: false },
  );
});

test("a read lost in flight is resent", () =>
  having(leader(cut, "value"), async (client) => {
    assert.equal(await client.get("a"), "value");
  }));

test("a read does not wait for a slow write", () =>
  having(
    (words, socket) => (words[0] === "GET" ? "value" : leader()(words, socket)),
    async (client, server) => {
      const write = client.increment("n");
      await until(() => numbersOf(server).length > 0, 0);
      assert.equal(await client.get("a", { timeout: 10_000 }), "value");
      client.destroy();
      await assert.rejects(write, { code: "CLOSED" });
    },
    { silence: 60_000 },
  ));

test("an unknown command is sent once", () =>
  having(leader(cut, 1), async (client) => {
    await assert.rejects(client.call("NONSENSE"), { code: "UNKNOWN_OUTCOME", applied: "maybe" });
  }));

test("writes to a server without session support use no session", async () => {
  const answer: Answer = ([name]) =>
    name === "HELLO"
      ? undefined
      : name === "SESSION" || name === "KVORUM"
        ? `-ERR unknown command '${name}'`
        : 1;
  await having(answer, async (client, server) => {
    assert.equal(await client.increment("n"), 1);
    assert.deepEqual(
      server.commands.findLast(([name]) => name !== "KVORUM"),
      ["INCR", "n"],
    );
  });
});

test("an interrupted transaction is resent whole, with its sequence number", async () => {
  const exec = leader(cut, [1, "+OK"]);
  const answer: Answer = (words, socket) =>
    words[0] === "MULTI" || words[0] === "DISCARD"
      ? "+OK"
      : words[0] === "INCR" || words[0] === "SET"
        ? "+QUEUED"
        : exec(words, socket);
  await having(answer, async (client, server) => {
    assert.deepEqual(await client.transaction().increment("n").set("a", 1).commit(), [1, true]);
    const sent = server.commands.map((words) => words.join(" "));
    const once = ["MULTI", "DISCARD", "MULTI", "INCR n", "SET a 1", "SESSION ID 1 1 1 EXEC"];
    assert.deepEqual(sent, ["SESSION OPEN 300000", ...once, ...once]);
  });
});

test("an aborted write says whether it may have been applied", () =>
  having(leader(), async (client, server) => {
    const sent = new AbortController();
    const operation = client.increment("n", 1, { signal: sent.signal });
    await until(() => numbersOf(server).length > 0, 0);
    sent.abort(new Error("enough"));
    await assert.rejects(operation, { code: "ABORTED", applied: "maybe" });
    await assert.rejects(client.increment("n", 1, { signal: AbortSignal.abort() }), {
      code: "ABORTED",
      applied: "no",
    });
  }));

test("one signal aborts many operations through one listener, which is removed when they settle", () =>
  having(leader(), async (client) => {
    const aborts = new AbortController();
    const all = Array.from({ length: 20 }, () => client.increment("n", 1, { signal: aborts.signal }));
    assert.equal(getEventListeners(aborts.signal, "abort").length, 1);
    aborts.abort();
    for (const one of await Promise.allSettled(all))
      assert.equal(one.status === "rejected" && one.reason.code, "ABORTED");
    assert.equal(getEventListeners(aborts.signal, "abort").length, 0);
  }));

test("blocking commands are rejected on a shared connection", () =>
  having(leader(), async (client) => {
    for (const words of [
      ["WAIT", 1, 0],
      ["BLPOP", "list", 0],
      ["bzmpop", 0, 1, "scores", "MIN"],
      ["XREAD", "COUNT", 1, "block", 0, "STREAMS", "events", "$"],
      ["XREADGROUP", "GROUP", "streams", "me", "BLOCK", 0, "STREAMS", "events", ">"],
      ["waitaof", 1, 1, 0],
      ["CONSISTENCY", "AWAIT", 1, 0],
    ] as const)
      await assert.rejects(client.call(...words), { code: "ERR", message: /see acquire\(\)/ });
  }));

test("in-flight writes are limited to the number of replies that the server keeps, and the rest are queued", async () => {
  const count = 1_500;
  let received = 0;
  let most = 0;
  const held: net.Socket[] = [];
  const answer: Answer = (words, socket) => {
    if (words[1] !== "ID") return leader()(words, socket);
    held.push(socket);
    most = Math.max(most, held.length);
    // Runs after the others in this event loop iteration, so that one too many would be detected.
    if (++received === count || held.length === limits.sessionRepliesMax)
      setImmediate(() => {
        for (const one of held.splice(0)) one.write(":1\r\n");
      });
    return undefined;
  };
  await having(answer, async (client) => {
    await Promise.all(Array.from({ length: count }, () => client.increment("n")));
    assert.equal(most, limits.sessionRepliesMax);
  });
});

test("a transiently refused write never blocks other writes", async () => {
  let isRefused = true;
  const answer: Answer = (words, socket) => {
    if (words[1] !== "ID") return leader()(words, socket);
    return words.at(-1) === "stuck" && isRefused ? "-NOREPLICAS 2 can be reached" : 1;
  };
  await having(answer, async (client, server) => {
    const stuck = client.increment("stuck");
    await until(() => numbersOf(server).length > 0, 0);
    const others = Array.from({ length: 2 * limits.sessionRepliesMax }, () => client.increment("n"));
    assert.deepEqual(new Set(await Promise.all(others)), new Set([1]));
    isRefused = false;
    assert.equal(await stuck, 1);
    const sent = server.commands.filter((words) => words.at(-1) === "stuck").map((words) => words[3]);
    assert.equal(sent.at(-1) === sent[0], false, "it went on under another number");
  });
});

test("a session that is slow to open fails no write before the write's own timeout", async () => {
  let isRefused = true;
  const answer: Answer = (words, socket) =>
    words[1] === "OPEN" && isRefused ? "-CLUSTERDOWN no leader" : leader(1)(words, socket);
  await having(
    answer,
    async (client) => {
      const patient = client.increment("n", 1, { timeout: 60_000 });
      await until(() => client.stats.retries > 0, 0);
      const late = { code: "TIMEOUT", applied: "no", message: /last error: CLUSTERDOWN no leader/ };
      await assert.rejects(client.increment("n"), late);
      // By now, opening the session would have failed if it used the default write timeout.
      await assert.rejects(client.increment("n"), late);
      isRefused = false;
      assert.equal(await patient, 1);
    },
    { timeout: 100 },
  );
});

test("no session is opened once all writes have settled, so close does not wait for one", async () => {
  const answer: Answer = (words, socket) => (words[1] === "OPEN" ? undefined : leader()(words, socket));
  await having(
    answer,
    async (client) => {
      const aborts = new AbortController();
      const write = client.increment("n", 1, { signal: aborts.signal });
      aborts.abort();
      await assert.rejects(write, { code: "ABORTED", applied: "no" });
      assert.equal(client.stats.pending, 0);
      await client.close();
    },
    { timeout: 0 },
  );
});

test("destroy() fails all pending operations and reports which may have been applied", () =>
  having(leader(), async (client, server) => {
    const sent = client.increment("n");
    await until(() => numbersOf(server).length > 0, 0);
    const read = client.get("a");
    client.destroy("enough");
    await assert.rejects(sent, { code: "CLOSED", applied: "maybe", message: /^enough \(/ });
    await assert.rejects(read, { code: "CLOSED", applied: "no" });
    await assert.rejects(client.get("a"), { code: "CLOSED" });
    assert.equal(client.stats.pending, 0);
  }));

test("close() waits for pending operations and accepts no new ones", () =>
  having(leader(1), async (client) => {
    const write = client.increment("n");
    const closed = client.close();
    await assert.rejects(client.get("a"), { code: "CLOSED", applied: "no" });
    assert.equal(await write, 1);
    await closed;
  }));

test("an invalid argument is rejected before anything is sent", () =>
  having(leader(), async (client) => {
    await assert.rejects(client.set("a", undefined as unknown as string), { code: "ERR", applied: "no" });
    await assert.rejects(client.set("a", Number.NaN), { code: "ERR", applied: "no" });
    assert.throws(() => new KvClient("nonsense:port:7"), {
      code: "ERR",
      message: /^addresses: expected HOST:PORT/,
    });
    assert.throws(() => new KvClient({ timeout: -1 }), {
      code: "ERR",
      message: /^timeout: expected a whole number/,
    });
  }));

test("invalid options are rejected before anything is counted or started", () =>
  having(leader(1), async (client) => {
    for (const timeout of [Number.NaN, -1, "5" as unknown as number])
      await assert.rejects(client.increment("n", 1, { timeout }), { code: "ERR", message: /^timeout: exp/ });
    const signal = {} as AbortSignal;
    await assert.rejects(client.get("n", { signal }), { code: "ERR", message: /^signal: expected an Abort/ });
    assert.equal(client.stats.pending, 0);
    assert.equal(await client.increment("n", 1, { timeout: 0 }), 1);
    await client.close();
    for (const pool of [{ maxOpen: 0 }, { min: -1 }, { max: Number.NaN }, { acquireTimeout: 2 ** 31 }])
      assert.throws(() => new KvClient({ pool }), {
        code: "ERR",
        message: new RegExp(`^${Object.keys(pool)[0]}: expected a whole number`),
      });
  }));
