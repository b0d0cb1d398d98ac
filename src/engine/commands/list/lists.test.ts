import assert from "node:assert/strict";
import { beforeEach, test } from "node:test";
import { EngineClient } from "../../../../test/support/engine/harness.ts";
import { testSize } from "../../../../test/support/test-size.ts";
import { lowerLimits } from "../../../../test/support/with-limits.ts";
import { introducedIn } from "../../version.ts";

let c: EngineClient;
const integerError = "-ERR value is not an integer or out of range";
const typeError = "-WRONGTYPE Operation against a key holding the wrong kind of value";

beforeEach(() => {
  c = new EngineClient();
});

/** Runs commands written as shell lines, and compares each reply. */
function says(...lines: readonly (readonly [command: string, reply: string])[]): void {
  for (const [command, reply] of lines) assert.equal(c.run(...command.split(" ")), reply, command);
}

const all = (key = "l"): string => c.run("LRANGE", key, 0, -1);

test("elements are pushed and popped at both ends", () => {
  says(
    ["LPUSHX l a", "0"],
    ["RPUSH l a b c", "3"],
    ["LPUSH l x y", "5"],
    ["RPUSHX l z", "6"],
    ["LRANGE l 0 -1", '["y", "x", "a", "b", "c", "z"]'],
    ["LPOP l", '"y"'],
    ["RPOP l 2", '["z", "c"]'],
    ["LPOP l 0", "[]"],
    ["LPOP l 9", '["x", "a", "b"]'],
    ["LPOP l", "nil"],
    ["LPOP l 1", "nil"],
    ["EXISTS l", "0"],
    ["LPOP l -1", "-ERR value is out of range, must be positive"],
    ["RPOP l 1 2", "-ERR wrong number of arguments for 'rpop' command"],
  );
});

test("LRANGE, LINDEX, LSET and LTRIM count from both ends", () => {
  says(
    ["RPUSH l 0 1 2 3 4", "5"],
    ["LRANGE l 1 -2", '["1", "2", "3"]'],
    ["LRANGE l -100 1", '["0", "1"]'],
    ["LRANGE l 3 100", '["3", "4"]'],
    ["LRANGE l 3 2", "[]"],
    ["LRANGE l 0 -9", "[]"],
    ["LRANGE l x 0", integerError],
    ["LINDEX l -1", '"4"'],
    ["LINDEX l 5", "nil"],
    ["LINDEX absent x", "nil"],
    ["LSET l -2 three", "OK"],
    ["LSET l 5 x", "-ERR index out of range"],
    ["LSET absent 0 x", "-ERR no such key"],
    ["LTRIM l 1 -2", "OK"],
    ["LRANGE l 0 -1", '["1", "2", "three"]'],
    ["LTRIM l 5 9", "OK"],
    ["EXISTS l", "0"],
  );
});

test("LINSERT, LREM and LPOS look for equal elements", () => {
  says(
    ["RPUSH l a b a c a", "5"],
    ["LINSERT l before a x", "6"],
    ["LINSERT l AFTER b y", "7"],
    ["LINSERT l AFTER none y", "-1"],
    ["LINSERT absent AFTER a y", "0"],
    ["LINSERT l near a y", "-ERR syntax error"],
    ["LRANGE l 0 -1", '["x", "a", "b", "y", "a", "c", "a"]'],
    ["LPOS l a", "1"],
    ["LPOS l a RANK -1", "6"],
    ["LPOS l a COUNT 0", "[1, 4, 6]"],
    ["LPOS l a RANK -2 COUNT 2", "[4, 1]"],
    ["LPOS l a RANK 2 COUNT 1", "[4]"],
    ["LPOS l a MAXLEN 1", "nil"],
    ["LPOS l c RANK -1 MAXLEN 2 COUNT 0", "[5]"],
    ["LPOS absent a COUNT 1", "[]"],
    ["LPOS l a COUNT -1", "-ERR COUNT can't be negative"],
    ["LREM l -2 a", "2"],
    ["LREM l 0 none", "0"],
    ["LRANGE l 0 -1", '["x", "a", "b", "y", "c"]'],
    ["LREM l 1 a", "1"],
  );
});

test("an element moves to another list, or rotates within its own", () => {
  says(
    ["RPUSH l a b c", "3"],
    ["LMOVE l m LEFT RIGHT", '"a"'],
    ["RPOPLPUSH l m", '"c"'],
    ["LRANGE m 0 -1", '["c", "a"]'],
    ["LMOVE m m right left", '"a"'],
    ["LRANGE m 0 -1", '["a", "c"]'],
    ["LMOVE m m LEFT LEFT", '"a"'],
    ["EXPIRE l 100", "1"],
    ["RPOPLPUSH l l", '"b"'],
    ["TTL l", "100"],
    ["LMOVE l m LEFT up", "-ERR syntax error"],
    ["LMOVE l m LEFT LEFT", '"b"'],
    ["EXISTS l", "0"],
    ["LMOVE l m LEFT LEFT", "nil"],
  );
  assert.equal(all("m"), '["b", "a", "c"]');
});

test("LMPOP pops from the first non-empty list", () => {
  says(
    ["RPUSH l a b c", "3"],
    ["LMPOP 2 absent l RIGHT COUNT 2", '["l", ["c", "b"]]'],
    ["LMPOP 2 absent l LEFT", '["l", ["a"]]'],
    ["LMPOP 1 l LEFT", "nil"],
    ["LMPOP 0 l LEFT", "-ERR numkeys should be greater than 0"],
    ["LMPOP 2 l LEFT", "-ERR syntax error"],
    ["LMPOP 1 l LEFT COUNT 0", "-ERR count should be greater than 0"],
    ["LMPOP 1 l LEFT COUNT 1 COUNT 1", "-ERR syntax error"],
  );
});

test("a key of another type is left unchanged", () => {
  c.run("SET", "s", "v");
  c.run("RPUSH", "l", "a");
  const commands = [
    ...[
      "LPUSH s a",
      "RPUSHX s a",
      "LPOP s",
      "RPOP s 1",
      "LLEN s",
      "LRANGE s 0 1",
      "LINDEX s 0",
      "LSET s 0 a",
    ],
    ...["LINSERT s BEFORE a b", "LREM s 0 a", "LTRIM s 0 1", "LPOS s a", "LMOVE s l LEFT LEFT"],
    ...["LMOVE l s LEFT LEFT", "LMPOP 2 s l LEFT"],
  ];
  for (const command of commands) assert.equal(c.run(...command.split(" ")), typeError, command);
  assert.equal(c.run("GET", "l"), typeError);
  assert.equal(all(), '["a"]');
});

test("elements are not popped if they do not fit in one reply", () => {
  // The limit of engine version 1 cannot be lowered.
  using _ = lowerLimits({ listingBytesMax: 2 ** 20 });
  c.engine.raiseVersion(testSize(introducedIn.generalLimits, 1));
  const { listingBytesMax } = c.engine.limits;
  const element = Buffer.alloc(listingBytesMax / 16);
  for (let i = 0; i < 17; i++) c.run("RPUSH", "l", element);
  const wouldAnswer = `would answer more than ${listingBytesMax} bytes`;
  assert.equal(
    c.run("LRANGE", "l", 0, -1),
    `-TOO_LARGE LRANGE ${wouldAnswer}, ask for fewer elements at a time`,
  );
  const refused = `-TOO_LARGE LPOP ${wouldAnswer}, take fewer elements at a time`;
  assert.equal(c.changes("LPOP", "l", 17), false);
  assert.equal(c.run("LPOP", "l", 17), refused);
  assert.equal((c.reply("LPOP", "l", 15) as Buffer[]).length, 15);
  assert.equal(c.run("LLEN", "l"), "2");
});

test("OBJECT ENCODING reports the encoding that Redis uses for a list of this length", () => {
  c.run("RPUSH", "l", ...Array.from({ length: 1600 }, (_, i) => i + 200));
  assert.equal(c.run("OBJECT", "ENCODING", "l"), '"listpack"');
  c.run("RPUSH", "l", "x".repeat(4000));
  assert.equal(c.run("OBJECT", "ENCODING", "l"), '"quicklist"');
  c.run("RPUSH", "one", "x".repeat(8192));
  assert.equal(c.run("OBJECT", "ENCODING", "one"), '"quicklist"');
});

test("long lists behave like an array", () => {
  const model: string[] = [];
  let state = 7;
  const below = (end: number): number => {
    state = (Math.imul(state, 1103515245) + 12345) & 0x7fffffff;
    return (state >>> 8) % end;
  };
  const shown = (part: readonly string[]): string => `[${part.map((one) => `"${one}"`).join(", ")}]`;
  for (let i = 0; i < 3000; i++) {
    const word = `${"w".repeat(below(20))}${below(50)}`;
    const at = below(model.length + 1);
    const choice = below(12);
    if (choice < 4) {
      const words = Array.from({ length: 1 + below(8) }, (_, n) => `${word}${n}`);
      model.push(...words);
      assert.equal(c.run("RPUSH", "l", ...words), String(model.length));
    } else if (choice < 6) {
      model.unshift(word);
      assert.equal(c.run("LPUSH", "l", word), String(model.length));
    } else if (choice === 6) {
      assert.equal(c.run("LPOP", "l"), model.length === 0 ? "nil" : `"${model.shift()}"`);
    } else if (choice === 7 && model.length > 0) {
      const taken = model.splice(-Math.min(5, model.length)).reverse();
      assert.equal(c.run("RPOP", "l", 5), shown(taken));
    } else if (choice === 8) {
      assert.equal(c.run("LRANGE", "l", at, at + 9), shown(model.slice(at, at + 10)));
    } else if (choice === 9 && model.length > 0) {
      const pivot = model[at % model.length]!;
      model.splice(model.indexOf(pivot) + 1, 0, word);
      assert.equal(c.run("LINSERT", "l", "AFTER", pivot, word), String(model.length));
    } else if (choice === 10 && model.length > 0) {
      const pivot = model[at % model.length]!;
      const last = model.lastIndexOf(pivot);
      assert.equal(c.run("LPOS", "l", pivot, "RANK", -1), String(last));
      model.splice(last, 1);
      assert.equal(c.run("LREM", "l", -1, pivot), "1");
    } else if (i % 500 === 499) {
      c.run("LTRIM", "l", 3, -300);
      model.splice(0, model.length, ...model.slice(3, model.length - 299));
    }
    if (i % 100 === 0) assert.equal(all(), shown(model), `step ${i}`);
  }
  assert.equal(all(), shown(model));
});
