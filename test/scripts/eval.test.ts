import assert from "node:assert/strict";
import { test } from "node:test";
import { limits } from "../../src/base/limits.ts";
import { stateHash } from "../../src/engine/snapshot/state-hash.ts";
import { clientWithTimeLimit, newestClient as newClient } from "../support/engine/harness.ts";
import { lowerLimits } from "../support/with-limits.ts";

const getKey = "return redis.call('get', KEYS[1])";
const shaOfGetKey = "4e6d8fc8bb01276962cce5371fa795a7763657ae";

test("a script is known by its hash from EVAL or SCRIPT LOAD until SCRIPT FLUSH", () => {
  const client = newClient();
  client.run("SET", "k", "v");
  assert.match(client.run("EVALSHA", shaOfGetKey, 1, "k"), /^-NOSCRIPT /);
  assert.equal(client.run("EVAL", getKey, 1, "k"), '"v"');
  assert.equal(client.run("EVALSHA", shaOfGetKey, 1, "k"), '"v"');
  assert.equal(client.run("EVALSHA_RO", shaOfGetKey.toUpperCase(), 1, "k"), '"v"');
  assert.equal(client.run("SCRIPT", "EXISTS", shaOfGetKey, "0".repeat(40)), "[1, 0]");
  assert.equal(client.run("SCRIPT", "FLUSH"), "OK");
  assert.match(client.run("EVALSHA", shaOfGetKey, 1, "k"), /^-NOSCRIPT /);
  assert.equal(client.run("SCRIPT", "LOAD", getKey), `"${shaOfGetKey}"`);
  assert.equal(client.run("EVALSHA", shaOfGetKey, 1, "k"), '"v"');
});

test("a script publishes, unless it is rolled back or read-only", () => {
  const client = clientWithTimeLimit(10);
  const received: string[] = [];
  client.engine.changes.messages.deliver = ({ message }) => void received.push(String(message));
  const publish = "redis.call('publish', 'news', ARGV[1])";
  assert.match(client.run("EVAL", `while true do ${publish} end`, 0, "undone"), /^-TOO_LARGE/);
  assert.match(client.run("EVAL_RO", publish, 0, "read"), /^-ERR Write commands are not allowed/);
  assert.match(client.run("EVAL", `${publish} error('late')`, 0, "failed"), /late/);
  assert.equal(client.run("EVAL", `return ${publish}`, 0, "done"), "0");
  assert.deepEqual(received, ["failed", "done"]);
});

test("a script that never ends is stopped and leaves nothing behind", () => {
  const client = clientWithTimeLimit(10);
  client.run("SET", "k", "before");
  const reply = client.run("EVAL", "redis.call('set', 'k', 'after') while true do end", 0);
  assert.match(reply, /^-TOO_LARGE the script takes longer than 10 ms \(busy-reply-threshold\)/);
  assert.equal(client.run("GET", "k"), '"before"');
  // Even with pcall, and with commands in the loop.
  const stubborn = "while true do pcall(function() while true do redis.call('incr', 'n') end end) end";
  assert.match(client.run("EVAL", stubborn, 0), /^-TOO_LARGE /);
  assert.equal(client.run("EXISTS", "n"), "0");
});

test("a script's writes before its error are kept, as in Redis", () => {
  const client = newClient();
  assert.match(
    client.run("EVAL", "redis.call('set', 'k', '1') error('no')", 0),
    /^-ERR user_script:1: no script: /,
  );
  assert.equal(client.run("GET", "k"), '"1"');
});

test("a script that is stopped in a transaction rolls the transaction back", () => {
  const client = clientWithTimeLimit(10);
  const replies = client.transaction(
    ["SET", "k", "1"],
    ["EVAL", "while true do end", "0"],
    ["SET", "l", "1"],
  );
  assert.equal(replies.length, 3);
  assert.equal(client.run("EXISTS", "k", "l"), "0");
  assert.deepEqual(client.transaction(["SET", "k", "1"], ["EVAL", getKey, "1", "k"]), ["OK", '"1"']);
});

test("a script takes one revision for all that it changes, and none if it changes nothing", () => {
  const client = newClient();
  const before = client.engine.revision;
  client.run("EVAL", "redis.call('set', 'a', 1) redis.call('set', 'b', 1)", 0);
  assert.equal(client.engine.revision, before + 1);
  client.run("EVAL", getKey, 1, "a");
  assert.equal(client.engine.revision, before + 1);
});

test("read-only scripts cannot write", () => {
  const client = newClient();
  const write = "return redis.call('set', KEYS[1], 1)";
  const refused = /^-ERR Write commands are not allowed from read-only scripts\. script: /;
  assert.match(client.run("EVAL_RO", write, 1, "k"), refused);
  assert.match(client.run("EVAL", `#!lua flags=no-writes\n${write}`, 1, "k"), refused);
  assert.match(client.run("EVAL_RO", "#!lua\nreturn 1", 0), /^-ERR Can not execute a script with write flag/);
  assert.equal(client.run("EXISTS", "k"), "0");
});

test("a script may ask for the slot of a key", () => {
  assert.equal(newClient().run("EVAL", "return redis.call('cluster', 'keyslot', 'foo')", 0), "12182");
});

test("a script's first line may declare flags", () => {
  const client = newClient();
  const first = (line: string) => client.run("EVAL", `${line}\nreturn 1`, 0);
  assert.equal(first("#!lua"), "1");
  assert.equal(first("#!lua flags=allow-stale,no-writes"), "1");
  assert.equal(first("#!not-lua"), "-ERR Unexpected engine in script shebang: not-lua");
  assert.equal(first("#!lua badger=data"), "-ERR Unknown lua shebang option: badger=data");
  assert.equal(first("#!lua flags=allow-oom,what?"), "-ERR Unexpected flag in script shebang: what?");
  assert.match(client.run("EVAL", "#!lua\nnope()", 0), /user_script:2: Script attempted/);
});

test("random numbers differ between scripts, and are the same on every member", () => {
  const draws = () => {
    const client = newClient();
    return Array.from({ length: 3 }, () => client.run("EVAL", "return tostring(math.random())", 0));
  };
  const drawn = draws();
  assert.equal(new Set(drawn).size, 3);
  assert.deepEqual(draws(), drawn);
});

test("the most recent EVAL scripts and all SCRIPT LOAD scripts stay cached", () => {
  const client = newClient();
  const shas = Array.from({ length: 3 }, (_, i) =>
    client.run("SCRIPT", "LOAD", `return 'loaded ${i}'`).slice(1, -1),
  );
  for (let i = 1; i <= limits.scriptsEvaluatedMax; i++) client.run("EVAL", `return ${i}`, 0);
  // "return 1" is used again, "return 2" is not.
  client.run("EVAL", "return 1", 0);
  client.run("EVAL", "return 'one more'", 0);
  const known = client.run(
    "SCRIPT",
    "EXISTS",
    "e0e1f9fabfc9d4800c877a703b823ac0578ff8db",
    "7f923f79fe76194c868d7e1d0820de36700eb649",
    ...shas,
  );
  assert.equal(known, "[1, 0, 1, 1, 1]");
});

test("a member that has reloaded its script cache agrees with the others, even after a script that fills it", () => {
  using _ = lowerLimits({ scriptsEvaluatedBytesMax: 16 });
  const hashes = [false, true].map((reloads) => {
    const client = newClient();
    client.run("EVAL", getKey, 1, "k");
    if (reloads) client.engine.scripts.reload();
    client.run("SCRIPT", "LOAD", "return 1");
    return stateHash(client.engine);
  });
  assert.equal(hashes[0], hashes[1]);
});

test("a script of a user does the same on every member, whatever the member knows about the user", () => {
  const members = [newClient(), newClient()];
  const replies = members.map((client, i) => {
    client.run("KVORUM", "USER", "joe", "on", "+@all", "~a", "-incr");
    // One member has checked the user before the rules change, and the other one has not.
    if (i === 0) client.run("KVORUM", "AS", "joe", "EVAL_RO", "return redis.call('get', 'b')", "0");
    client.run("KVORUM", "USER", "joe", "resetkeys", "~b", "~c");
    const script = "local a, b = redis.pcall('set', 'a', 1), redis.pcall('set', 'b', 1) return {a, b}";
    const first = client.run("KVORUM", "AS", "joe", "EVAL", script, "0");
    client.run("KVORUM", "DROPUSER", "joe");
    return [first, client.run("KVORUM", "AS", "joe", "EVAL", script, "0")].join("\n");
  });
  assert.equal(replies[0], replies[1]);
  assert.match(replies[0]!, /to access .*OK.*\n.*to run .*to run /);
  assert.match(members[0]!.run("KVORUM", "AS", "joe", "GET", "a", "0"), /^-ERR KVORUM AS runs scripts/);
});

test("SELECT in a script applies only to that script", () => {
  const client = newClient();
  client.run("EVAL", "redis.call('select', 5) redis.call('set', 'k', 'five')", 0);
  assert.equal(client.run("GET", "k"), "nil");
  client.db = 5;
  assert.equal(client.run("GET", "k"), '"five"');
});

test("names of built-in JavaScript properties are ordinary keys", () => {
  const client = newClient();
  const script = `
    local t, out = {}, {}
    for _, name in ipairs(ARGV) do
      out[#out + 1] = tostring(t[name]) .. tostring(('')[name]) .. tostring(cjson.decode('{}')[name])
      t[name] = name
      out[#out + 1] = t[name]
    end
    return out`;
  const names = ["__proto__", "constructor", "prototype", "toString", "length", "hasOwnProperty"];
  const expected = names.map((name) => `"nilnilnil", "${name}"`).join(", ");
  assert.equal(client.run("EVAL", script, 0, ...names), `[${expected}]`);
});
