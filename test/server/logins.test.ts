import assert from "node:assert/strict";
import { test } from "node:test";
import { limits } from "../../src/base/limits.ts";
import type { Users } from "../../src/engine/state/users/users.ts";
import { FailedLogins } from "../../src/server/access/failed-logins.ts";
import { LiveServer } from "../support/server/live-server.ts";
import { RawClient } from "../support/server/raw-client.ts";
import { lowerLimits } from "../support/with-limits.ts";

const caller = { remoteAddress: "127.0.0.1:1", localAddress: "127.0.0.1:2" };
const secret = Buffer.from("secret");

test("wrong passwords delay the check of the next one, whoever else logs in from that host", async () => {
  await using node = await LiveServer.start({ requirepass: "secret" });
  const { logins } = node.server.access;
  using client = await RawClient.connect(node.port);
  await client.call("AUTH", "secret");
  await client.call("ACL", "SETUSER", "other", "on", "nopass", "+@all");
  // Guesses in a transaction count as well.
  await client.call("MULTI");
  for (let i = 0; i < 6; i++) await client.call("AUTH", `wrong ${i}`);
  assert.match(
    String(await client.call("EXEC")),
    /^(-WRONGPASS[^,]*,){5}-ERR log in outside of a transaction$/,
  );
  assert.equal(await client.call("AUTH", "other", "any"), "OK");
  assert.equal(logins.check({ ...caller, remoteAddress: "127.0.0.2:1" }, "default", secret), true);
  const late = logins.check(caller, "default", secret);
  assert.ok(late instanceof Promise);
  assert.equal(await late, true);
  assert.equal(logins.check(caller, "default", secret), true);
});

for (const name of ["default", "shop"])
  test(`a repeated wrong password of the user ${name} is a new guess only after the password changes`, async () => {
    await using node = await LiveServer.start({ requirepass: "secret" });
    const { access, stats } = node.server;
    using admin = await RawClient.connect(node.port);
    await admin.call("AUTH", "secret");
    const setPassword = (password: string): Promise<unknown> =>
      name === "default"
        ? admin.call("CONFIG", "SET", "requirepass", password)
        : admin.call("ACL", "SETUSER", name, "reset", "on", `>${password}`);
    await setPassword("secret");
    const check = (password: string, host = 1): boolean | Promise<boolean> =>
      access.logins.check({ ...caller, remoteAddress: `127.0.0.${host}:1` }, name, Buffer.from(password));
    for (const password of "abcd") assert.equal(await check(password), false);
    // A synchronous result shows that there was neither a delay nor a slow hash.
    for (const password of "abcd".repeat(5)) assert.equal(check(password), false);
    assert.equal(stats.wrongLogins, 24);
    assert.equal(await check("secret"), true);
    for (const password of "abcdabcd") assert.equal(check(password), false);

    await setPassword("d");
    assert.equal(await check("d"), true);
    for (const password of "abcef") assert.equal(await check(password), false);
    // The delay after many guesses also applies to a password that was tried before.
    const delayed = check("a");
    assert.ok(delayed instanceof Promise);
    assert.equal(await delayed, false);
  });

test("the wrong passwords that were repeated least recently are forgotten", () => {
  using _ = lowerLimits({ addressesRemembered: 2 });
  const failures = new FailedLogins();
  for (const fingerprint of "abac") failures.failed("127.0.0.1:1", "default", fingerprint, 0);
  assert.deepEqual(
    [..."abc"].filter((fingerprint) => failures.hasFailed(fingerprint)),
    ["a", "c"],
  );
});

test("every new wrong login takes a slow hash, and the logins of a pool share one", async () => {
  await using node = await LiveServer.start({ requirepass: "secret" });
  const { access, stats } = node.server;
  using client = await RawClient.connect(node.port);
  await client.call("AUTH", "secret");
  await client.call("ACL", "SETUSER", "shop", "on", ">secret");
  await client.call("ACL", "SETUSER", "gone", "off", "nopass");
  await client.call("ACL", "SETUSER", "quick", "on", `#${"a".repeat(64)}`);
  for (const name of ["nobody", "gone", "quick"]) {
    const isRight = access.logins.check(caller, name, secret);
    // A result from another thread cannot arrive before the promises that are already settled.
    const soon = (async () => {
      for (let i = 0; i < 20; i++) await undefined;
    })();
    assert.equal(await Promise.race([isRight, soon]), undefined, name);
    assert.equal(await isRight, false);
  }
  assert.equal(stats.wrongLogins, 3);
  const pool = Array.from({ length: 2 * limits.hashesOfHostMax }, () =>
    access.logins.check(caller, "shop", secret),
  );
  assert.deepEqual(new Set(await Promise.all(pool)), new Set([true]));
});

test("the users stay in effect while a snapshot replaces the state", async () => {
  await using node = await LiveServer.start({});
  const { replica } = node.server;
  using admin = await RawClient.connect(node.port);
  await admin.call("ACL", "SETUSER", "default", ">secret");
  Object.defineProperty(replica, "unavailability", { value: { everything: "LOADING" } });
  (replica.store.users as Users).remove("default");
  using client = await RawClient.connect(node.port);
  assert.match(String(await client.call("SUBSCRIBE", "news")), /^-NOAUTH/);
  assert.equal(await client.call("AUTH", "secret"), "OK");
});

test("the slow log names ACL SETUSER, hides its rules, and leaves out the wait for the hash", async (t) => {
  await using node = await LiveServer.start({ slowlogMicros: 0 });
  const { access, clock, commandLogs } = node.server;
  const [now, hash] = [clock.monotonicMs.bind(clock), access.passwords.hash.bind(access.passwords)];
  const hourMs = 3_600_000;
  t.mock.method(access.passwords, "hash", async (password: Buffer) => {
    const made = await hash(password);
    t.mock.method(clock, "monotonicMs", () => now() + hourMs);
    return made;
  });
  using client = await RawClient.connect(node.port);
  await client.call("ACL", "SETUSER", "shop", ">secret");
  const { words, value: micros } = commandLogs.slow.latest(10).find((entry) => entry.words[0] === "ACL")!;
  assert.deepEqual(words, ["ACL", "SETUSER", "(redacted)", "(redacted)"]);
  assert.ok(micros < hourMs * 1000);
});
