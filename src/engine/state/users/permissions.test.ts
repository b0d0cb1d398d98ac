import assert from "node:assert/strict";
import { test } from "node:test";
import { EngineClient } from "../../../../test/support/engine/harness.ts";
import { oneShardSuffix } from "../../scripts/route.ts";
import { introducedIn } from "../../version.ts";
import { UserRules } from "./user-rules.ts";

test("a script of a write-only user may SET from engine version 8 on, and old entries keep their result", () => {
  const results = [introducedIn.applications, introducedIn.keyUseByOptions].map((version) => {
    const client = new EngineClient();
    client.engine.version = version;
    client.run("KVORUM", "USER", "producer", "on", "+@all", "%W~*");
    const run = (call: string) =>
      client.run("KVORUM", "AS", "producer", "EVAL", `return redis.${call}('set', 'k', 'v')`, 0);
    run("pcall");
    return [client.run("EXISTS", "k"), run("acl_check_cmd") === "1"];
  });
  assert.deepEqual(results, [
    ["0", false],
    ["1", true],
  ]);
});

test("XREADGROUP CLAIM on a forbidden key is a syntax error in old entries, and denied in new ones", () => {
  const [old, current] = [introducedIn.applications, introducedIn.redis8Arguments].map((version) => {
    const client = new EngineClient();
    client.engine.version = version;
    client.run("KVORUM", "USER", "worker", "on", "+@all", "~own");
    const words = ["xreadgroup", "group", "g", "c", "claim", 1, "streams", "other", ">"];
    const script = "return {redis.acl_check_cmd(unpack(ARGV)), redis.pcall(unpack(ARGV)).err}";
    return client.run("KVORUM", "AS", "worker", "EVAL", script, 0, ...words);
  });
  assert.equal(old, '[1, "ERR syntax error"]');
  assert.match(current!, /^\[nil, "ERR The user executing the script can't access/);
});

test("rules with parentheses in their patterns are parsed as they were written", () => {
  const user = new UserRules();
  for (const rule of ["~(root)", "(~a)b +get)", "(~f(x) &c) +select|0))", "(+set)", "role:r)"])
    assert.equal(user.apply(rule), "");
  assert.equal(UserRules.from(user.text).text, user.text);
});

test("a pattern may contain the UTF-8 byte 0xA0 from engine version 8 on", () => {
  const name = Buffer.from("città").toString("latin1");
  const text = `off ~${name} resetchannels &${name} -@all`;
  assert.equal(UserRules.from(text).text, text);
  assert.equal(new UserRules(introducedIn.applications).apply(`~${name}`), "Syntax error");
});

test("a selector with a parenthesis grants nothing to the root selector from engine version 8 on", () => {
  const client = new EngineClient();
  client.engine.raiseVersion(introducedIn.applications);
  client.run("KVORUM", "USER", "joe", "on", "~root", "(~f(x) +get +set)");
  const script = "return {redis.acl_check_cmd('get', 'root'), redis.acl_check_cmd('get', 'f(x)')}";
  assert.equal(client.run("KVORUM", "AS", "joe", "EVAL", script, 0), "[1, nil]");
  client.engine.raiseVersion(introducedIn.asciiAclWhitespace);
  assert.equal(client.run("KVORUM", "AS", "joe", "EVAL", script, 0), "[nil, 1]");
  client.run("KVORUM", "USER", "joe", "on");
  assert.equal(client.run("KVORUM", "AS", "joe", "EVAL", script, 0), "[nil, 1]");
});

test("a single-key command needs the command, the whole prefix, and the access that its options require", () => {
  const client = new EngineClient();
  client.engine.raiseVersion(introducedIn.keyUseByOptions);
  client.run(
    "KVORUM",
    "USER",
    "app",
    "on",
    "+@all",
    "-strlen",
    "~both:*",
    "%R~read:*",
    "%W~write:*",
    "~a?c*",
  );
  const script = "return redis.acl_check_cmd(unpack(ARGV))";
  const isAllowed = (line: string): boolean =>
    client.run("KVORUM", "AS", "app", "EVAL", script, 0, ...line.split(" ")) === "1";
  const allowed = ["get both:", "get read:1", "get abc1", "set both:1 v get", "set write:1 v", "incr both:1"];
  const denied = ["get both", "get ", "get both;1", "get write:1", "set read:1 v", "set write:1 v get"];
  denied.push("incr write:1", "incr read:1", "strlen both:1", "mget both:1 other", "rename both:1 other");
  assert.deepEqual([...allowed, ...denied].filter(isAllowed), allowed);
});

test("a script of the etcd user 'default shard' has that user's permissions", () => {
  const client = new EngineClient();
  client.engine.raiseVersion(introducedIn.clusterClientPorts);
  client.run("KVORUM", "USER", "default shard", "on", "~own", "+get");
  const script = "return {redis.acl_check_cmd('get', 'own'), redis.acl_check_cmd('get', 'other')}";
  for (const name of ["default shard", `default shard${oneShardSuffix}`])
    assert.equal(client.run("KVORUM", "AS", Buffer.from(name, "latin1"), "EVAL", script, 0), "[1, nil]");
});

test("JSON commands are unknown to scripts in old entries, whatever the rules say", () => {
  const calls = [
    "'json.get', 'k'",
    "'json.get'",
    "'json.debug'",
    "'json.debug', 'help'",
    "'json.debug', 'memory', 'k'",
  ];
  for (const rule of ["+@json", "-@json"]) {
    const client = new EngineClient();
    client.engine.version = introducedIn.jsonDocuments - 1;
    client.run("KVORUM", "USER", "app", "on", "+@all", "~*", rule);
    const run = (call: string) => client.run("KVORUM", "AS", "app", "EVAL", `return redis.${call}`, 0);
    for (const call of calls)
      for (const name of ["pcall", "acl_check_cmd"]) {
        const withoutDigest = (words: string) => run(`${name}(${words})`).replace(/[0-9a-f]{40}/g, "");
        assert.equal(withoutDigest(call), withoutDigest("'nosuch'"), call);
      }
  }
});

test("a rule that denies a first argument allows it only in old entries", () => {
  const results = [11, introducedIn.ignoredArgumentDenials].map((version) => {
    const client = new EngineClient();
    client.engine.raiseVersion(version);
    client.run("KVORUM", "USER", "joe", "on", "~*", "-json.get|k");
    return client.run("KVORUM", "AS", "joe", "EVAL", "return redis.acl_check_cmd('json.get', 'k')", 0);
  });
  assert.deepEqual(results, ["1", "nil"]);
});
