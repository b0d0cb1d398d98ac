import assert from "node:assert/strict";
import { describe, test } from "node:test";
import { testSize } from "../support/test-size.ts";
import { until } from "../support/until.ts";
import { type Configuration, Machines } from "./machines.ts";
import { http, indexSetup, ports, secretValue, shardProbes } from "./ports.ts";

/** A way to make "current" the only password. */
interface Method extends Configuration {
  readonly usesTls?: boolean;
  readonly set?: (machines: Machines) => Promise<unknown>;
}

const users = "user default off\nuser shop on >current ~* &* +@all\n";
const tlsFiles = "tls-cert-file tls/node.crt\ntls-key-file tls/node.key\ntls-ca-cert-file tls/ca.crt\n";
const revoked = ["--requirepass", "revoked"];

const methods: Record<string, Method> = {
  "--requirepass on the first node only": { firstArgs: ["--requirepass", "current"] },
  "CONFIG SET in MULTI after --requirepass": {
    args: revoked,
    set: (m) => m.send(1, "revoked", "MULTI", "CONFIG SET requirepass current", "EXEC"),
  },
  "ACL SETUSER": { set: (m) => m.send(1, undefined, "ACL SETUSER default >current") },
  "etcd's AuthEnable": {
    user: "root",
    async set(m) {
      await http(m.attempt(1), ports.etcd, "/v3/auth/user/add", { name: "root", password: "current" });
      await http(m.attempt(1), ports.etcd, "/v3/auth/user/grant", { user: "root", role: "root" });
      await http(m.attempt(1), ports.etcd, "/v3/auth/enable", {});
    },
  },
  "a redis.conf with users and mutual TLS": {
    ...{ user: "shop", usesTls: true, args: ["--config", "redis.conf"] },
    files: { "redis.conf": `port 0\ntls-port ${ports.client}\n${tlsFiles}${users}` },
  },
  // The remaining methods differ from one of the above mainly in how the configuration is read.
  "--requirepass": { args: ["--requirepass", "current"] },
  "CONFIG SET": { set: (m) => m.send(1, undefined, "CONFIG SET requirepass current") },
  "ACL SETUSER after --requirepass": {
    args: revoked,
    set: (m) => m.send(1, "revoked", "ACL SETUSER default resetpass >current"),
  },
  "--aclfile": { user: "shop", args: ["--aclfile", "users.acl"], files: { "users.acl": users } },
  KVORUM_REQUIREPASS: { environment: { KVORUM_REQUIREPASS: "current" } },
  KVORUM_REQUIREPASS_FILE: {
    environment: { KVORUM_REQUIREPASS_FILE: "secret" },
    files: { secret: "current" },
  },
  "a YAML file": { args: ["--config", "kvorum.yaml"], files: { "kvorum.yaml": "requirepass: current\n" } },
  "a redis.conf": { args: ["--config", "redis.conf"], files: { "redis.conf": "requirepass current\n" } },
  "--requirepass and etcd's --trusted-ca-file": {
    usesTls: true,
    args: [
      "--requirepass=current",
      "--cert-file=tls/node.crt",
      "--key-file=tls/node.key",
      "--trusted-ca-file=tls/ca.crt",
    ],
  },
};

describe("every port requires the password after a restart, join, restore and split", {
  concurrency: 2,
}, () => {
  const all = Object.entries(methods);
  for (const [name, method] of all.slice(0, testSize(5, all.length)))
    test(`set with ${name}`, async () => {
      await using machines = new Machines(method);
      if (method.usesTls) await machines.useTls();
      await machines.start(1);
      // The key precedes the password in the log.
      const password = method.set ? "revoked" : "current";
      await machines.send(1, password, `SET b ${secretValue}`, "SELECT 1", `SET b ${secretValue}`);
      await machines.send(1, password, ...indexSetup);
      await method.set?.(machines);
      await machines.assertProtected("at first", 1);

      await machines.stop(1);
      await machines.startUnderProbes(1);
      await machines.assertProtected("after a crash", 1);
      await machines.assertSearchProtected("after a crash", 1);

      await machines.startUnderProbes(2, "--join", machines.address(1));
      await machines.assertProtected("after a join", 2);
      await machines.assertSearchProtected("after a join", 2);

      const backup = await machines.runAt(1, "backup", "all.kvorum");
      assert.equal(backup.code, 0, backup.stderr);
      await Promise.all([machines.stop(1), machines.stop(2)]);
      await machines.run("restore", "all.kvorum", "--data", "n3", "--id", "n3");
      await machines.startUnderProbes(3, "--shards", "1");
      await machines.assertProtected("after a restore", 3);
      await machines.assertSearchProtected("after a restore", 3);

      await machines.send(3, "current", "FT.DROPINDEX i");
      const split = await machines.runAt(3, "shard", "split");
      assert.equal(split.code, 0, split.stderr);
      // The REST port of a new member opens up to a second after its other ports.
      await until(() => shardProbes.rest!(machines.attempt(3, "current", 1)), 100);
      for (const shard of [0, 1]) await machines.assertProtected(`in shard ${shard}`, 3, shard);
    });
});
