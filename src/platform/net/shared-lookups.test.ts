import assert from "node:assert/strict";
import dns from "node:dns";
import { type TestContext, test } from "node:test";
import { systemClock, yieldToEventLoop } from "../clock.ts";
import { inProcessResolver } from "./resolver.ts";
import { type LookupCallback, SharedLookups } from "./shared-lookups.ts";

/** Replaces getaddrinfo with calls that end when the test says so. */
function setUp(t: TestContext, callsMax = inProcessResolver.callsMax) {
  const running: [name: string, callback: LookupCallback][] = [];
  t.mock.method(dns, "lookup", (name: string, _: unknown, callback: LookupCallback) =>
    running.push([name, callback]),
  );
  let nowMs = 0;
  const lookups = new SharedLookups(
    { ...inProcessResolver, callsMax },
    { ...systemClock, monotonicMs: () => nowMs },
  );
  const answered: string[] = [];
  return {
    answered,
    ask: (name: string, options = {}) =>
      lookups.lookup(name, options, (_, address) => answered.push(`${address}`)),
    /** Ends all running calls after `ms`, and returns their names. */
    async finish(ms: number): Promise<string> {
      await yieldToEventLoop(systemClock);
      nowMs += ms;
      const ended = running.splice(0);
      for (const [name, callback] of ended) callback(null, name);
      await yieldToEventLoop(systemClock);
      return ended.map(([name]) => name).join(" ");
    },
  };
}

test("equal lookups share a call, and a canceled one gets no answer", async (t) => {
  const { ask, finish, answered } = setUp(t);
  ask("a").cancel();
  for (const name of ["a", "a", "b"]) ask(name);
  ask("b", { family: 6 });
  assert.equal(await finish(0), "a b b");
  assert.deepEqual(answered, ["a", "a", "b", "b"]);
});

test("slow names take turns until they are fast again, and others do not wait", async (t) => {
  const { ask, finish } = setUp(t);
  for (const name of ["a", "b", "c"]) {
    ask(name);
    assert.equal(await finish(1_000), name);
  }
  ask("a");
  ask("b").cancel();
  ask("c");
  ask("fast");
  assert.equal(await finish(999), "a fast");
  assert.equal(await finish(1_000), "c");
  for (const name of ["b", "c", "a"]) ask(name);
  assert.equal(await finish(0), "b a");
  assert.equal(await finish(0), "c");
});

test("a name that has only waited for a thread does not count as slow", async (t) => {
  const { ask, finish } = setUp(t);
  for (const expected of ["a b live", "a live"]) {
    for (const name of ["a", "b", "live"]) ask(name);
    assert.equal(await finish(1_000), expected);
  }
});

test("slow names get half of the calls of a larger resolver", async (t) => {
  const { ask, finish } = setUp(t, 4);
  for (const name of ["a", "b", "c"]) ask(name);
  assert.equal(await finish(1_000), "a b c");
  for (const name of ["a", "b", "c", "fast"]) ask(name);
  assert.equal(await finish(1_000), "a b fast");
  assert.equal(await finish(1_000), "c");
});
