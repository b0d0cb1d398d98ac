import assert from "node:assert/strict";
import { afterEach, beforeEach, test } from "node:test";
import { type Client, OpenFeature, ProviderEvents } from "@openfeature/server-sdk";
import { KvClient } from "kvorum";
import { KvorumProvider } from "../../examples/openfeature.ts";
import { LiveServer } from "../support/server/live-server.ts";
import { until } from "../support/until.ts";

let node: LiveServer;
let admin: KvClient;
let client: KvClient;
let features: Client;

beforeEach(async () => {
  node = await LiveServer.start();
  admin = new KvClient(`127.0.0.1:${node.port}`);
  await admin.call("ACL", "SETUSER", "app", "on", ">secret", "+@read", "+@write", "~features/*");
  const flags = {
    on: "false",
    color: "red",
    digits: '"42"',
    limit: 0,
    theme: '{"sizes":[1,2]}',
    none: "null",
  };
  await admin.prefix("features/").setMany(flags);
  client = new KvClient(`redis://app:secret@127.0.0.1:${node.port}`);
  await OpenFeature.setProviderAndWait(new KvorumProvider(client, "features/"));
  features = OpenFeature.getClient();
});
afterEach(async () => {
  await OpenFeature.clearProviders();
  await Promise.all([client.close(), admin.close()]);
  await node[Symbol.asyncDispose]();
});

const evaluations = {
  boolean: [true, (flag: string) => features.getBooleanDetails(flag, true)],
  string: ["default", (flag: string) => features.getStringDetails(flag, "default")],
  number: [7, (flag: string) => features.getNumberDetails(flag, 7)],
  object: [{ a: 1 }, (flag: string) => features.getObjectDetails(flag, { a: 1 })],
} as const;

test("a flag resolves as its own type, and as the default with TYPE_MISMATCH for the other three", async () => {
  const values = { on: false, color: "red", digits: "42", limit: 0, theme: { sizes: [1, 2] } };
  for (const [flag, stored] of Object.entries(values))
    for (const [type, [defaultValue, evaluate]] of Object.entries(evaluations)) {
      const { value, reason, errorCode } = await evaluate(flag);
      const expected =
        typeof stored === type ? [stored, "STATIC", undefined] : [defaultValue, "ERROR", "TYPE_MISMATCH"];
      assert.deepEqual([value, reason, errorCode], expected, `${flag} as ${type}`);
    }
});

test("a missing flag resolves as the default with FLAG_NOT_FOUND", async () => {
  for (const flag of ["missing", "none", "constructor", "__proto__"])
    for (const [defaultValue, evaluate] of Object.values(evaluations)) {
      const { value, errorCode } = await evaluate(flag);
      assert.deepEqual([value, errorCode], [defaultValue, "FLAG_NOT_FOUND"], flag);
    }
});

test("a caller cannot modify an object flag", async () => {
  (await features.getObjectValue<{ sizes: number[] }>("theme", { sizes: [] })).sizes.push(3);
  assert.deepEqual(await features.getObjectValue("theme", {}), { sizes: [1, 2] });
});

test("a change event names the flags that were changed, added or deleted", async () => {
  const events: unknown[] = [];
  features.addHandler(ProviderEvents.ConfigurationChanged, (event) => events.push(event?.flagsChanged));
  await admin.set("features/color", "red");
  await admin.prefix("features/").transaction().set("on", "true").delete("limit").set("new", 1).commit();
  await until(() => events.length > 0);
  assert.deepEqual(
    events.map((names) => (names as string[]).toSorted()),
    [["limit", "new", "on"]],
  );
  assert.equal(await features.getBooleanValue("on", false), true);
  assert.equal((await features.getNumberDetails("limit", 7)).errorCode, "FLAG_NOT_FOUND");
});

test("shutdown ends the watch, and leaves the client open", async () => {
  const watches = async (): Promise<string> =>
    /^key_watches:(\d+)/m.exec(String(await admin.call("INFO", "everything")))![1]!;
  await until(async () => (await watches()) === "1");
  await OpenFeature.close();
  await until(async () => (await watches()) === "0");
  assert.equal(await client.get("features/color"), "red");
});

test("the provider reports an error if it cannot read its flags, at startup or later", async () => {
  await admin.call("ACL", "SETUSER", "app", "resetkeys");
  await admin.call("CLIENT", "KILL", "USER", "app");
  await until(() => features.providerStatus === "ERROR");
  assert.equal(await features.getStringValue("color", "default"), "red");
  await assert.rejects(OpenFeature.setProviderAndWait(new KvorumProvider(client, "features/")), {
    code: "NOPERM",
  });
});
