import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { beforeEach, test } from "node:test";
import { type EngineClient, newestClient } from "../../../../test/support/engine/harness.ts";
import { testSize } from "../../../../test/support/test-size.ts";
import { lowerLimits } from "../../../../test/support/with-limits.ts";
import { limits } from "../../../base/limits.ts";
import { allocations } from "../../../base/memory/allocations.ts";
import { documentHeadBytes } from "../../../json/document.ts";
import { ReplyError } from "../../../protocol/reply.ts";
import { typedHeadBytes } from "../../storage/trees/head.ts";

let c: EngineClient;

beforeEach(() => {
  c = newestClient();
});

/** Returns a reply with strings for bulk strings, and with `-` before an error. */
function call(...words: (string | Buffer)[]): unknown {
  const plain = (reply: unknown): unknown => {
    if (reply instanceof ReplyError) return `-${reply.message}`;
    return Array.isArray(reply) ? reply.map(plain) : Buffer.isBuffer(reply) ? reply.toString() : reply;
  };
  return plain(c.reply(...words));
}

/** A document, a command without its key, the reply, and the document afterwards if it changes (null: no key). */
type Case = readonly [before: string, command: readonly string[], reply: unknown, after?: string | null];

const items = '[{"n":1,"s":"ant"},{"n":2.0,"s":"Bee"},{"n":9007199254740993},{"s":null}]';
const cases: readonly Case[] = [
  ['{"b":1,"2":2,"a":3}', ["GET", "$.*"], "[1,2,3]"],
  ['{"a":{"a":1}}', ["GET", "..a"], '{"a":1}'],
  ['{"a":1,"b":2}', ["GET", "b", "a", "b"], '{"b":2,"a":1}'],
  ['{"a":1,"b":2}', ["GET", "b", "$.c"], '{"b":[2],"$.c":[]}'],
  ['{"a":1}', ["GET", "a", "b"], "-ERR Path does not exist"],
  ['{"a":[1,[]]}', ["GET", "INDENT", ">", "NEWLINE", "/", "SPACE", "_"], '{/>"a":_[/>>1,/>>[]/>]/}'],
  ['{"$a":1,"ü":2,"x\\"y":3}', ["GET", "$a", "ü", '["x\\"y"]'], '{"$a":1,"ü":2,"[\\"x\\\\\\"y\\"]":3}'],
  ["[0,1,2]", ["GET", "$[-9,3,-1,0]"], "[2,0]"],
  ["[0,1,2,3,4]", ["GET", "$[-4:9:2]"], "[1,3]"],
  [items, ["GET", "$[?(@.n==2)].s"], '["Bee"]'],
  [items, ["GET", "$[?(@.n>9007199254740992)].n"], "[9007199254740993]"],
  [items, ["GET", "$[?(@.n!=1)].s"], '["Bee",null]'],
  [items, ["GET", "$[?(@.n==1 || @.s && @.n>1)].n"], "[1,2.0]"],
  [items, ["GET", '$[?(@.s=~"(?i)^b")].n'], "[2.0]"],
  [items, ["GET", "$[?(@==$[1])].s"], '["Bee"]'],
  ["[]", ["GET", "$.é[1"], "-ERR invalid path at position 6: expected , or ]"],
  ['{"a":1}', ["SET", "$.b", "[2]"], "OK", '{"a":1,"b":[2]}'],
  ['{"a":1}', ["SET", "$.b.c", "2"], null],
  ['{"a":1}', ["SET", "$", "2", "NX"], null],
  ['{"a":{"a":1}}', ["SET", "$..a", "2"], "OK", '{"a":2}'],
  ["[1]", ["SET", "$[1]", "2"], "-ERR array index out of range"],
  ['{"a":1}', ["SET", "$.a", '{\n"é":}'], "-ERR invalid JSON: expected value at line 2 column 5"],
  ['{"a":{"b":1,"c":2}}', ["MERGE", "a", '{"b":null,"d":{"e":null}}'], "OK", '{"a":{"c":2,"d":{}}}'],
  ['{"a":{"a":{}}}', ["MERGE", "$..a", '{"x":1}'], "OK", '{"a":{"a":{"x":1},"x":1}}'],
  ['{"a":1,"b":2,"c":3}', ["DEL", "a"], 1, '{"b":2,"c":3}'],
  ['{"a":{"a":1},"b":[{"a":2}]}', ["DEL", "$..a"], 2, '{"b":[{}]}'],
  ['{"a":1}', ["DEL", "a"], 1, null],
  ['[[1],{},0,2.5,"s"]', ["CLEAR", "$..*"], 2, '[[],{},0,0,"s"]'],
  ["[120]", ["NUMINCRBY", "$[0,0]", "200"], "[320,520]", "[520]"],
  ["[1,2]", ["NUMMULTBY", "[*]", "1.5"], "3.0", "[1.5,3.0]"],
  ["[1,9223372036854775807]", ["NUMINCRBY", "$[*]", "1"], /^-ERR result would overflow/],
  ["[1e308]", ["NUMMULTBY", "$[0]", "10"], /^-ERR result is not a number/],
  ["[true,1]", ["TOGGLE", "$[*]"], [0, null], "[false,1]"],
  ['"é"', ["STRAPPEND", '"\\n"'], 3, '"é\\n"'],
  ["[[[]]]", ["ARRAPPEND", "$..*", "1"], [2, 1], "[[[1],1]]"],
  ["[[1],[]]", ["ARRINSERT", "$[*]", "1", "2"], "-ERR index out of bounds"],
  ["[[[1,2]]]", ["ARRPOP", "$..*"], ["[1]", "2", null, null], "[[]]"],
  ["[[1,2,3]]", ["ARRPOP", "$[0,0,0,0]", "1"], ["2", "3", "1", null], "[[]]"],
  ["[0,1,2,3]", ["ARRTRIM", "$", "1", "-2"], [2], "[1,2]"],
  ['[1.0,{"a":1,"b":2},1]', ["ARRINDEX", ".", "1"], 2],
  ['[1.0,{"a":1,"b":2},1]', ["ARRINDEX", ".", '{"b":2,"a":1}'], 1],
  ["9223372036854775809", ["RESP"], "9223372036854775809"],
  ['{"a":[1,true,null]}', ["RESP"], ["{", "a", ["[", 1, "true", null]]],
];

for (const [before, [name, ...rest], expected, after] of cases) {
  test(`JSON.${name} ${JSON.stringify(rest)} on ${before}`, () => {
    assert.equal(call("JSON.SET", "k", "$", before), "OK");
    const { revision } = c.engine;
    const reply = call(`JSON.${name}`, "k", ...rest);
    if (expected instanceof RegExp) assert.match(String(reply), expected);
    else assert.deepEqual(reply, expected);
    assert.equal(call("JSON.GET", "k"), after === undefined ? before : after);
    assert.equal(c.engine.revision, revision + (after === undefined ? 0 : 1));
  });
}

test("text is stored in its canonical form", () => {
  const numbers = "1e2,1.10,1e16,-0,0.00001,1e-6,18446744073709551615,18446744073709551616";
  call("JSON.SET", "k", "$", `\r\n[${numbers}, "\\u00e9\\ud83d\\ude00\\/\\u0001", {"a":1,"b":2,"a":3}]`);
  assert.equal(
    call("JSON.GET", "k"),
    '[100.0,1.1,1e16,-0.0,0.00001,1e-6,18446744073709551615,1.8446744073709552e19,"é😀/\\u0001",{"a":3,"b":2}]',
  );
});

test("an error names another encoding", () => {
  const set = (text: Buffer) => String(call("JSON.SET", "k", "$", text));
  assert.match(set(Buffer.from("\ufeff{}")), /byte order mark/);
  assert.match(set(Buffer.from("{}", "utf16le")), /UTF-16/);
  assert.match(set(Buffer.from('"é"', "latin1")), /not UTF-8: invalid byte at line 1 column 2/);
});

test("a document has at most 127 levels, also after a partial write", () => {
  const nested = (levels: number) => "[".repeat(levels) + "]".repeat(levels);
  assert.match(
    String(call("JSON.SET", "k", "$", nested(128))),
    /^-ERR invalid JSON: recursion limit exceeded/,
  );
  assert.equal(call("JSON.SET", "k", "$", nested(127)), "OK");
  assert.deepEqual(call("JSON.ARRAPPEND", "k", "$[0]", nested(125)), [2]);
  assert.match(String(call("JSON.ARRAPPEND", "k", "$[0]", nested(126))), /^-ERR recursion limit exceeded/);
});

test("a write that multiplies its value past the size limit changes nothing", () => {
  const zeros = JSON.stringify(Array(100_000).fill(0));
  call("JSON.SET", "k", "$", zeros);
  assert.match(String(call("JSON.SET", "k", "$[*]", `"${"x".repeat(100_000)}"`)), /^-TOO_LARGE a document/);
  assert.equal(call("JSON.GET", "k"), zeros);
});

test("JSON.MSET applies its updates in order, or none of them, and keeps TTLs", () => {
  assert.equal(call("JSON.MSET", "a", "$", "{}", "b", "$", "1", "a", "$.x", "2"), "OK");
  call("PEXPIRE", "a", "5000");
  assert.match(String(call("JSON.MSET", "a", "$.x", "3", "c", "$.x", "4")), /must be created at the root/);
  assert.deepEqual(call("JSON.MGET", "a", "b", "c", "."), ['{"x":2}', "1", null]);
  call("JSON.MSET", "a", "$", "[]");
  call("JSON.SET", "a", "$", "[1]");
  assert.equal(call("PTTL", "a"), 5000);
});

test("arithmetic has another reply in RESP3, and the same steps", () => {
  const increment = (protocol: number, path: string) => {
    c.protocol = protocol;
    call("JSON.SET", "k", "$", '[1,1.5,"s"]');
    c.engine.executor.costlySteps = 0;
    return [call("JSON.NUMINCRBY", "k", path, "1"), c.engine.executor.costlySteps];
  };
  for (const [path, text, numbers] of [
    ["$[*]", "[2,2.5,null]", [2, 2.5, null]],
    ["[2]", "-ERR Path does not exist or does not contains a number", [null]],
  ] as const) {
    const [reply, steps] = increment(2, path);
    assert.equal(reply, text);
    assert.deepEqual(increment(3, path), [numbers, steps]);
  }
});

test("a transaction can append to a large document four times per millisecond of its limit", () => {
  const count = testSize(1_000, 20_000);
  c.run("KVORUM", "SCRIPTTIME", count / 4);
  call("JSON.SET", "k", "$", JSON.stringify({ text: "x".repeat(2_000_000), log: [] }));
  const replies = c.transaction(...Array(count).fill(["JSON.ARRAPPEND", "k", ".log", '{"event":1}']));
  assert.equal(replies.at(-1), String(count));
  assert.equal(call("JSON.ARRLEN", "k", ".log"), count);
});

test("the compact text is limited too, although it can be six times the stored size", () => {
  using _ = lowerLimits({ documentBytesMax: 1_000 });
  const falses = (count: number) => JSON.stringify(Array(count).fill(false));
  assert.equal(call("JSON.SET", "k", "$", falses(166)), "OK");
  assert.match(String(call("JSON.ARRAPPEND", "k", "$", "false")), /^-TOO_LARGE a document/);
  assert.match(String(call("JSON.MSET", "k", "$[0]", falses(2))), /^-TOO_LARGE a document/);
  assert.match(String(call("JSON.SET", "other", "$", falses(167))), /^-TOO_LARGE a document/);
  assert.equal(call("JSON.GET", "k"), falses(166));
});

test("a document above a lowered limit may shrink, but not grow", () => {
  call("JSON.SET", "k", "$", JSON.stringify(Array(400).fill(false)));
  using _ = lowerLimits({ documentBytesMax: 1_000 });
  for (const [index, name] of ["JSON.SET", "JSON.MSET"].entries()) {
    assert.equal(call(name, "k", `$[${index}]`, "1"), "OK");
    assert.match(String(call(name, "k", `$[${index}]`, "10")), /^-TOO_LARGE a document/);
  }
});

test("the record of the largest document is a valid value in a snapshot", () => {
  assert.ok(typedHeadBytes + documentHeadBytes + limits.documentBytesMax <= limits.valueBytesMax);
});

test("many values in one command are copied a constant number of times", () => {
  call("JSON.SET", "k", "$", "[]");
  const before = allocations.bytes;
  const values = Array(2_000).fill(`"${"x".repeat(498)}"`);
  assert.equal(call("JSON.ARRAPPEND", "k", ".", ...values), 2_000);
  assert.ok(allocations.bytes - before < 20 * 1_000_000, `${allocations.bytes - before} bytes for 1 MB`);
});

test("the allocations of a long path or a large pattern count toward the next collection", () => {
  call("JSON.SET", "k", "$", JSON.stringify([{ text: "a", pattern: `[${"[b]".repeat(20_000)}]` }]));
  for (const path of [`$${".a".repeat(20_000)}`, '$[?@.text=~"b{60000}"]', "$[?@.text=~@.pattern]"]) {
    const before = allocations.bytes;
    assert.equal(call("JSON.GET", "k", path), "[]");
    assert.ok(
      allocations.bytes - before > 2_000_000,
      `${allocations.bytes - before} bytes for ${path.slice(0, 20)}`,
    );
  }
});

test("the deepest path works on the deepest document with a small stack", () => {
  const filters = limits.jsonFilterDepthMax - 1;
  const pattern = `${"(".repeat(limits.regexDepthMax)}a${")".repeat(limits.regexDepthMax)}`;
  const path = `${'$..[?@=="a"&&'.repeat(filters)}$..[?@=~"${pattern}"&&$==$]${"]".repeat(filters)}`;
  const script = `
    const c = (await import(process.argv[1])).newestClient();
    c.run("JSON.SET", "k", "$", "[".repeat(127) + '"a"' + "]".repeat(127));
    console.log(c.reply("JSON.GET", "k", process.argv[2]).toString());`;
  const harness = new URL("../../../../test/support/engine/harness.js", import.meta.url).href;
  const options = ["--stack-size=200", "--input-type=module", "--eval", script, harness, path];
  assert.equal(execFileSync(process.execPath, options, { encoding: "utf8" }), '["a"]\n');
});
