import assert from "node:assert/strict";
import dns, { type LookupAddress } from "node:dns";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { HostLookup, useResolver } from "../../src/platform/net/host-lookup.ts";
import { inProcessResolver } from "../../src/platform/net/resolver.ts";
import { ResolverProcess } from "../../src/platform/net/resolver-process.ts";
import { until } from "../support/until.ts";
import { isolatedTest } from "./isolated.ts";
import { NameServer } from "./name-server.ts";

const file = import.meta.filename;

/** Resolves with the addresses of `host` in order, or with the error message. */
function resolve(host: string, lookup = new HostLookup()): Promise<string> {
  return new Promise((done) =>
    lookup.lookup(host, { all: true }, (error, found) =>
      done(error?.message ?? (found as LookupAddress[]).map(({ address }) => address).join(" ")),
    ),
  );
}

/** Returns the process IDs of the children of this process. */
function children(): number[] {
  const list = readFileSync(`/proc/self/task/${process.pid}/children`, "latin1");
  return list.split(" ").filter(Boolean).map(Number);
}

isolatedTest(file, "the helper process returns what dns.lookup returns", async ({ names, configure }) => {
  configure("hosts", "127.0.1.1 listed\n::1 both\n127.0.0.1 both\n");
  configure("resolv.conf", "nameserver 127.0.0.1\nsearch one two\n");
  names.answers.set("db.two", ["127.0.0.2", "127.0.0.3"]).set("broken", "SERVFAIL");
  const helper = new ResolverProcess();
  for (const order of ["verbatim", "ipv4first", "ipv6first"] as const) {
    dns.setDefaultResultOrder(order);
    for (const host of ["listed", "both", "db", "missing", "broken.", "127.1", "a..b"])
      for (const options of [{ all: true }, {}, { family: 6 }, { hints: dns.ADDRCONFIG }]) {
        const [actual, expected] = await Promise.all(
          [helper, inProcessResolver].map(async (resolver) => {
            const [error, ...found] = await resolver.lookup(host, options);
            return error ? { ...error, message: error.message } : found;
          }),
        );
        assert.deepEqual(actual, expected, `${host} ${JSON.stringify(options)}`);
      }
  }
  assert.match(String((await helper.lookup("db", { family: 5 }))[0]), /family/);
  assert.equal(children().length, 1);
});

isolatedTest(file, "a second name server answers only if the first fails", async ({ names, configure }) => {
  using second = await NameServer.start("127.0.0.53");
  configure("resolv.conf", "nameserver 127.0.0.1\nnameserver 127.0.0.53\noptions timeout:30\n");
  names.answers.set("failing", "SERVFAIL").set("slow", ["127.0.0.2"]);
  second.answers.set("failing", ["127.0.0.3"]).set("slow", ["127.0.0.3"]);
  assert.equal(await resolve("failing."), "127.0.0.3");
  names.delayMs = 1_500;
  assert.equal(await resolve("slow."), "127.0.0.2");
  assert.deepEqual(children(), [], "the library starts no process");
});

isolatedTest(file, "silent names delay no other name, and can be canceled", async ({ names }) => {
  useResolver(new ResolverProcess());
  const silent = Array.from({ length: 31 }, (_, i) => `dead${i}`);
  for (const host of silent) names.answers.set(host, "silence");
  const lookups = [...silent, ...silent].map((host) => ({ host, lookup: new HostLookup() }));
  const results = lookups.map(({ host, lookup }) => resolve(`${host}.`, lookup));
  await until(() => new Set(names.asked).size === silent.length);
  for (const address of ["127.0.0.2", "127.0.0.3"]) {
    names.answers.set("live", [address]);
    assert.equal(await resolve("live"), address);
  }
  for (const { lookup } of lookups) lookup.cancel();
  for (const result of await Promise.all(results)) assert.match(result, /EAI_CANCELED/);
});

isolatedTest(file, "the helper ignores stop signals, and is replaced if it is killed", async ({ names }) => {
  useResolver(new ResolverProcess());
  names.answers.set("dead", "silence");
  const pending = resolve("dead.");
  assert.equal(await resolve("localhost"), "127.0.0.1");
  const [helper] = children() as [number];
  for (const signal of ["SIGINT", "SIGTERM", "SIGHUP"]) process.kill(helper, signal);
  assert.equal(await resolve("localhost"), "127.0.0.1");
  assert.deepEqual(children(), [helper]);

  process.kill(helper, "SIGKILL");
  assert.equal(await pending, "getaddrinfo EAI_AGAIN dead.");
  assert.equal(await resolve("localhost"), "127.0.0.1");
  assert.equal(children().length, 1);
});

isolatedTest(file, "names resolve although the helper cannot start", async ({ folder }) => {
  useResolver(new ResolverProcess());
  writeFileSync(join(folder, "failing"), "#!/bin/sh\nexit 1\n", { mode: 0o755 });
  for (const program of ["missing", "failing", "failing/invalid"]) {
    process.execPath = join(folder, program);
    assert.equal(await resolve("localhost"), "127.0.0.1", program);
  }
});
