import assert from "node:assert/strict";
import { createHash } from "node:crypto";
import { RawClient } from "../../support/server/raw-client.ts";
import { Clients, succeed, times, untilRefused } from "../clients.ts";
import type { Case } from "../endure.ts";
import { ports } from "../site.ts";

const password = "the password of the default user";
/** A SHA-256 hash, which is cheaper to check than scrypt. */
const hashed = `#${createHash("sha256").update(password).digest("hex")}`;
const setUser = (name: string) => ["ACL", "SETUSER", name, "on", hashed, `~${name}:*`, "+@read", "+@write"];

async function stayLoggedIn(clients: Clients) {
  const client = await clients.redis(setUser("own"), ["AUTH", "own", password]);
  return () => succeed(client, [["INCR", "own:count"]]);
}

const users: Case = {
  name: "users",
  password,
  limits: { usersMax: 50 },
  stay: stayLoggedIn,
  async fill(clients) {
    const { length } = await untilRefused(
      await clients.redis(),
      /^-TOO_LARGE/,
      (i) => setUser(`all${i}`),
      20,
    );
    const release = (operator: Clients) =>
      operator.redis(["ACL", "DELUSER", ...times(length, (i) => `all${i}`)]);
    return { amount: length, release };
  },
  async visit(clients) {
    if (clients.id % 4 !== 0) {
      const user = await clients.redis(["AUTH", "own", password]);
      assert.match(String(await user.call("GET", `other:${clients.id}`)), /^-NOPERM/);
      return 0;
    }
    const name = `user${clients.id}`;
    const admin = await clients.redis(setUser(name));
    await clients.redis(["AUTH", name, password], ["GET", `${name}:key`]);
    await succeed(admin, [["ACL", "DELUSER", name]]);
    return 1;
  },
};

async function logIn(clients: Clients, user: string, text: string): Promise<string> {
  return String(await new RawClient(await clients.socket(ports.redis)).call("AUTH", user, text));
}

const logins: Case = {
  name: "logins",
  password,
  limits: { hashesOfHostMax: 4, hashesWaitingMax: 10, addressesRemembered: 10, passwordsKnownMax: 2 },
  stay: stayLoggedIn,
  async fill(clients) {
    const hosts = times(5, () => new Clients(clients.site));
    const guess = (i: number) => logIn(hosts[Math.floor(i / 8)]!, `user${i}`, `guess ${i}`);
    const errors = (await Promise.all(times(40, guess))).map((reply) => reply.split(" ")[0]);
    for (const host of hosts) host[Symbol.dispose]();
    assert.deepEqual(new Set(errors), new Set(["-WRONGPASS", "-BUSY"]));
    for (const user of ["a", "b", "c"])
      await clients.redis(["ACL", "SETUSER", user, "reset", "on", `>${password}`], ["AUTH", user, password]);
    return { amount: 40 };
  },
  async visit(clients) {
    // A wrong password costs a slow hash.
    if (clients.id % 20 === 0)
      assert.match(await logIn(clients, `user${clients.id}`, "wrong"), /^-(WRONGPASS|BUSY)/);
    assert.equal(await logIn(clients, "own", password), "OK");
    return 1;
  },
};

export const accessCases: Case[] = [users, logins];
