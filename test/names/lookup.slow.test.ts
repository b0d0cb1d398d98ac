import assert from "node:assert/strict";
import dns, { type LookupAddress, type LookupAllOptions } from "node:dns";
import { lookup as getaddrinfo } from "node:dns/promises";
import { HostLookup } from "../../src/platform/net/names/host-lookup.ts";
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

isolatedTest(file, "names resolve as in the C library", async ({ names, configure }) => {
  configure(
    "hosts",
    "127.0.0.1 localhost\n127.0.1.1 listed.example\tAlias # note\r\n#127.0.1.2 old\n127.0.1.3 alias\n",
  );
  const addresses = ["listed.example", "alias.one", "old.one", "db.one", "db.two", "db", "web.two", "bare"];
  addresses.push(
    "a.b",
    "a.b.one",
    "a.b.c",
    "a.b.c.one",
    "my_app.two",
    "3fa2b1.two",
    "empty.two",
    "failing.two",
  );
  for (const [i, name] of addresses.entries()) names.answers.set(name, [`127.0.2.${i}`]);
  names.answers.set("empty.one", []).set("failing.one", "SERVFAIL").set("broken.", "SERVFAIL");
  names.answers.set("broken", "SERVFAIL").set("six.two", ["0:0:0:0:0:0:0:1"]);
  const hosts =
    `listed.example ALIAS note old db DB db. web bare a.b a.b.c my_app 3fa2b1 empty failing broken. six
    missing a..b 127.1 listed ${"x".repeat(64)}`.split(/\s+/);
  for (const search of [
    "search one two",
    "search two\nsearch one two.\noptions ndots:2",
    "search one\ndomain two",
  ]) {
    configure("resolv.conf", `nameserver 127.0.0.1\n${search}\n`);
    for (const host of hosts) {
      const expected = await getaddrinfo(host, { all: true }).then(
        (found) => found.map(({ address }) => address).join(" "),
        ({ message }) => message,
      );
      assert.equal(await resolve(host), expected, `${host} with ${search}`);
    }
  }
});

isolatedTest(file, "silent names delay no other name, and can be canceled", async ({ names }) => {
  const silent = Array.from({ length: 8 }, (_, i) => ({ host: `dead${i}.`, lookup: new HostLookup() }));
  for (const { host } of silent) names.answers.set(host.slice(0, -1), "silence");
  const results = silent.map(({ host, lookup }) => resolve(host, lookup));
  await until(() => new Set(names.asked).size === silent.length);
  for (const address of ["127.0.0.2", "127.0.0.3"]) {
    names.answers.set("live", [address]);
    assert.equal(await resolve("live"), address);
    assert.equal((await getaddrinfo("live")).address, address, "the application's own lookup");
  }
  assert.equal(await resolve("localhost"), "127.0.0.1");
  for (const { lookup } of silent) lookup.cancel();
  for (const result of await Promise.all(results)) assert.match(result, /EAI_CANCELED/);
});

isolatedTest(file, "a slow answer is used, and a slower server is skipped", async ({ names, configure }) => {
  names.answers.set("db", ["127.0.0.2"]);
  names.delayMs = 1_500;
  assert.equal(await resolve("db."), "127.0.0.2");
  assert.equal(names.asked.length, 2, "one query for each family");

  using second = await NameServer.start("127.0.0.53");
  second.answers.set("db", ["127.0.0.3"]);
  // The first server would answer before its timeout.
  names.delayMs = 4_500;
  configure("resolv.conf", "nameserver 127.0.0.1\nnameserver 127.0.0.53\n");
  assert.equal(await resolve("db."), "127.0.0.3");

  names.answers.set("db", "silence");
  configure("resolv.conf", "nameserver 127.0.0.1\noptions timeout:1 attempts:1\n");
  assert.equal(await resolve("db."), "getaddrinfo EAI_AGAIN db.");
});

isolatedTest(file, "one address family suffices, and a usable one comes first", async (machine) => {
  const { names, configure, addAddress } = machine;
  configure("resolv.conf", "nameserver 127.0.0.1\nsearch one two\noptions timeout:30 attempts:5\n");
  configure("hosts", "::1 both\n127.0.0.1 both\n");
  names.answers
    .set("AAAA four.one", "silence")
    .set("AAAA four.two", "silence")
    .set("four.two", ["127.0.0.4"]);
  names.answers.set("A six.one", "silence").set("six.one", ["0:0:0:0:0:0:0:1"]);
  names.answers.set("dual.one", ["127.0.0.5", "2001:db8:0:0:0:0:0:5"]);
  const resolveAll = () => Promise.all(["four", "six", "both"].map((host) => resolve(host)));
  assert.deepEqual(await resolveAll(), ["127.0.0.4", "::1", "127.0.0.1 ::1"]);
  addAddress("fe80::1/64");
  assert.equal(await resolve("both"), "127.0.0.1 ::1");
  dns.setDefaultResultOrder("ipv6first");
  assert.equal(await resolve("both"), "::1 127.0.0.1");
  dns.setDefaultResultOrder("verbatim");
  addAddress("2001:db8::1/128");
  assert.deepEqual(await resolveAll(), ["127.0.0.4", "::1", "::1 127.0.0.1"]);
  assert.equal(await resolve("dual"), "2001:db8::5 127.0.0.5");
  dns.setDefaultResultOrder("ipv4first");
  assert.equal(await resolve("dual"), "127.0.0.5 2001:db8::5");
});

isolatedTest(file, "other sources of names take precedence as configured", async ({ names, configure }) => {
  names.answers.set("db", ["127.0.0.2"]).set("db.zone", ["127.0.0.6"]);
  configure("hosts", "127.0.0.3 db\n");
  configure("nsswitch.conf", "hosts: dns files\n");
  assert.equal(await resolve("db"), "127.0.0.2");
  configure("nsswitch.conf", "hosts: files dns\n");
  assert.equal(await resolve("db"), "127.0.0.3");
  const first = await new Promise((done) => new HostLookup().lookup("db", {}, (...result) => done(result)));
  assert.deepEqual(first, [null, "127.0.0.3", 4]);

  const { lookup } = dns;
  dns.lookup = ((_: string, options: LookupAllOptions, done: never) =>
    lookup("db.zone", options, done)) as never;
  assert.equal(await resolve("db"), "127.0.0.6");
});
