import { deepEqual, equal, rejects } from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { Front } from "../support/etcd/front.ts";
import { GrpcClient } from "../support/etcd/grpc.ts";
import { RawClient } from "../support/server/raw-client.ts";

const key = Buffer.from("app/key");
const denied = { code: 7, message: "etcdserver: permission denied" };

/** Starts a node, and logs an etcd client in as a user with these rules. The role `app` grants the keys `app/…`. */
async function start(t: TestContext, etcdDatabase: number, rules: string) {
  const front = await Front.start({ requirepass: "secret", etcdDatabase });
  const client = await GrpcClient.connect(front.port);
  t.after(async () => {
    await client[Symbol.asyncDispose]();
    await front[Symbol.asyncDispose]();
  });
  const admin = await RawClient.connect(front.redis.port);
  await admin.call("AUTH", "secret");
  await admin.call("ETCD", "ROLEADD", "app", "range:6170702f:61707030=3");
  equal(await admin.call("ACL", "SETUSER", "app", "on", ">secret", ...rules.split(" ")), "OK");
  const logIn = async (name: string) => {
    const request = ["AuthenticateRequest", { name, password: "secret" }] as const;
    return { token: (await client.call("Auth/Authenticate", request, "AuthenticateResponse")).token };
  };
  return { admin, client, logIn, user: await logIn("app") };
}

for (const grant of ["~* &* +@all", "role:app"])
  for (const db of [0, 3]) {
    test(`a user with ${grant} can use the etcd API only with its database ${db}`, async (t) => {
      const { admin, client, user } = await start(t, db, `${grant} db=${db}`);
      const calls = [
        () => client.call("KV/Put", ["PutRequest", { key }], "PutResponse", user),
        () => client.call("KV/Range", ["RangeRequest", { key }], "RangeResponse", user),
        () =>
          client.call("Lease/LeaseGrant", ["LeaseGrantRequest", { TTL: 60n }], "LeaseGrantResponse", user),
      ];
      for (const call of calls) await call();
      const snapshot = client.open("Maintenance/Snapshot", "Nothing", "SnapshotResponse", user);
      snapshot.send({});
      await rejects(snapshot.next(), denied);
      await rejects(client.call("Auth/UserList", ["Nothing", {}], "AuthUserListResponse", user), denied);
      const watch = client.open("Watch/Watch", "WatchRequest", "WatchResponse", user);
      watch.send({ create_request: { key } });
      equal((await watch.next()).value!.canceled, false);

      await admin.call("ACL", "SETUSER", "app", "db=1");
      await rejects(watch.next(), { code: 14 });
      for (const call of calls) await rejects(call(), denied);
      await rejects(
        client.call("KV/Compact", ["CompactionRequest", { revision: 1n }], "HeaderOnly", user),
        denied,
      );
    });

    test(`a user with ${grant} and database ${db} cannot use a lease with a key in another`, async (t) => {
      const { admin, client, user } = await start(t, db, `${grant} db=${db}`);
      const ID = BigInt(String(await admin.call("LEASE", "GRANT", 60_000)));
      const calls = [
        () => client.call("KV/Put", ["PutRequest", { key, lease: ID }], "PutResponse", user),
        ...[true, false].map(
          (keys) => () =>
            client.call(
              "Lease/LeaseTimeToLive",
              ["LeaseTimeToLiveRequest", { ID, keys }],
              "LeaseTimeToLiveResponse",
              user,
            ),
        ),
        () =>
          client.call(
            "Lease/LeaseKeepAlive",
            ["LeaseKeepAliveRequest", { ID }],
            "LeaseKeepAliveResponse",
            user,
          ),
        () => client.call("Lease/LeaseRevoke", ["LeaseRevokeRequest", { ID }], "HeaderOnly", user),
      ];
      await admin.pipeline([
        ["SELECT", 1],
        ["LEASE", "SET", String(ID), key, "private"],
      ]);
      for (const call of calls) await rejects(call(), denied);
      equal(await admin.call("GETDEL", key), "private");
      for (const call of calls) await call();
    });
  }

test("the role root lifts the rules for databases", async (t) => {
  const { client, logIn, user } = await start(t, 0, "db=1");
  const grant = ["AuthUserGrantRoleRequest", { user: "app", role: "root" }] as const;
  await client.call("Auth/UserGrantRole", grant, "HeaderOnly", await logIn("root"));
  const { roles } = await client.call(
    "Auth/UserGet",
    ["AuthUserGetRequest", { name: "app" }],
    "AuthUserGetResponse",
    user,
  );
  deepEqual(roles, ["root"]);
});
