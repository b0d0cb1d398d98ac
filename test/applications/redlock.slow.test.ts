import assert from "node:assert/strict";
import { test } from "node:test";
import { Redis } from "ioredis";
import Redlock from "redlock";
import { type Application, stores } from "./stores.ts";

const program: Application = async ({ addresses, loseLeader }) => {
  const clients = addresses.map((address) => new Redis(address));
  // Several programs, each connected to the same store: its members are not independent servers.
  const programs = clients.map((client) => new Redlock([client], { retryCount: 2_000, retryDelay: 20 }));
  try {
    const held = await programs[0]!.lock(["account:1", "account:2"], 60_000);
    const impatient = new Redlock([clients[1]!], { retryCount: 1, retryDelay: 1 });
    await assert.rejects(impatient.lock("account:2", 1_000), { name: "LockError" });
    await loseLeader();
    await assert.rejects(impatient.lock("account:1", 1_000), { name: "LockError" });
    const longer = await held.extend(90_000);
    assert.ok((await clients[1]!.pttl("account:1")) > 60_000);
    await longer.unlock();
    assert.equal(await clients[0]!.exists("account:1", "account:2"), 0);

    // Without the lock they would read the same balance.
    let balance = 0;
    let inside = 0;
    const deposit = async (program: Redlock): Promise<void> => {
      const lock = await program.lock("account:1", 60_000);
      assert.equal(++inside, 1);
      const before = balance;
      await clients[0]!.ping();
      balance = before + 1;
      inside--;
      await lock.unlock();
    };
    await Promise.all(Array.from({ length: 20 }, (_, i) => deposit(programs[i % programs.length]!)));
    assert.equal(balance, 20);
  } finally {
    for (const client of clients) client.disconnect();
  }
};

for (const { where, options, lend } of stores)
  test(`redlock grants a lock to one holder at a time ${where}`, options, () => lend(program));
