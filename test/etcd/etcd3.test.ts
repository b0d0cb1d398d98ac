import { deepEqual, equal, rejects } from "node:assert/strict";
import { once } from "node:events";
import { after, before, test } from "node:test";
import { Etcd3, EtcdLockFailedError } from "etcd3";
import { Front } from "../support/etcd/front.ts";

/** The npm package etcd3, as programs use it. */

let front: Front;
let client: Etcd3;
before(async () => {
  front = await Front.start();
  client = new Etcd3({ hosts: `http://127.0.0.1:${front.port}` });
});
after(async () => {
  client.close();
  await front[Symbol.asyncDispose]();
});

test("etcd3 reads, writes and deletes", async () => {
  await client.put("a/1").value("one");
  await client.put("a/2").value(2);
  deepEqual(await client.getAll().prefix("a/").strings(), { "a/1": "one", "a/2": "2" });
  equal(await client.get("a/2").number(), 2);
  equal(await client.getAll().prefix("a/").count(), 2);
  await client.delete().prefix("a/");
  equal(await client.get("a/1").string(), null);
});

test("etcd3 runs conditional transactions", async () => {
  const create = () => client.if("b", "Create", "==", 0).then(client.put("b").value("1")).commit();
  equal((await create()).succeeded, true);
  equal((await create()).succeeded, false);
  await client.stm().transact(async (tx) => {
    await tx.put("b").value(`${await tx.get("b").string()}!`);
  });
  equal(await client.get("b").string(), "1!");
});

test("etcd3 watches", async () => {
  const watcher = await client.watch().prefix("w/").create();
  const seen: string[] = [];
  watcher.on("put", ({ key, value }) => seen.push(`put ${key} ${value}`));
  watcher.on("delete", ({ key }) => seen.push(`delete ${key}`));
  await client.put("w/1").value("1");
  await client.put("elsewhere").value("1");
  const deleted = once(watcher, "delete");
  await client.delete().key("w/1");
  await deleted;
  deepEqual(seen, ["put w/1 1", "delete w/1"]);
  await watcher.cancel();
});

test("etcd3 keeps a lease alive, and its keys are deleted with it", async () => {
  const lease = client.lease(2);
  await lease.put("mine").value("1");
  await once(lease, "keepaliveSucceeded");
  equal(await client.get("mine").string(), "1");
  await lease.revoke();
  equal(await client.get("mine").string(), null);
});

test("etcd3 locks", async () => {
  const lock = client.lock("door").ttl(10);
  await lock.acquire();
  await rejects(client.lock("door").acquire(), EtcdLockFailedError);
  await lock.release();
  await client.lock("door").do(async () => {});
});

test("etcd3 elects", async () => {
  const election = client.election("chair");
  const first = election.campaign("Ann");
  await once(first, "elected");
  const observer = await election.observe();
  equal(observer.leader(), "Ann");
  const second = client.election("chair").campaign("Bo");
  const changed = once(observer, "change");
  await first.resign();
  deepEqual(await changed, ["Bo"]);
  await second.resign();
  await observer.cancel();
});
