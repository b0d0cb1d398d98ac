import type { Prng } from "../../sim/prng.ts";
import { newestClient } from "../support/engine/harness.ts";
import { size, times } from "./values.ts";

/** The name of every function that scripts can call, such as "string.rep", as a script finds them in its globals. */
const libraryFunctions: readonly string[] = (
  newestClient().reply(
    "EVAL",
    `local names = {}
    for name, value in pairs(_G) do
      if type(value) == 'function' then names[#names + 1] = name end
      if type(value) == 'table' and name ~= '_G' then
        for field, member in pairs(value) do
          if type(member) == 'function' then names[#names + 1] = name .. '.' .. field end
        end
      end
    end
    table.sort(names)
    return names`,
    0,
  ) as Buffer[]
).map(String);

/** Returns a Lua program that calls a library function with extreme arguments, once or in a loop. */
export function libraryCall(random: Prng): string {
  const name = random.pick(libraryFunctions);
  const anyCall = [name, ...times(random.below(4), () => random.pick(["$s", "$n", "$t", "$v"]))].join(", ");
  const call = random.chance(0.6) ? random.pick(typedCalls) : anyCall + (random.chance(0.2) ? ", $*" : "");
  const loops = random.chance(0.7) ? 1 : size(random, 1_000_000);
  const setup = random.chance(0.4) ? `pcall(${random.pick(settings)}) ` : "";
  return fill(
    random,
    `${setup}local function run(...) local r for i = 1, ${loops} do r = {pcall(...)} end return r end local r = run(${call}) ${random.pick(endings)}`,
  );
}

/** Returns a Lua program that allocates in a loop, or returns a deep or huge reply. */
export function allocation(random: Prng): string {
  if (random.chance(0.4)) return fill(random, random.pick(replies));
  const loop = `for i = 1, ${random.chance(0.6) ? "1e9" : size(random, 1_000_000)} do n = i ${random.pick(allocations)} end`;
  return fill(
    random,
    `local t, s, n = {}, $s, 0 local ok = pcall(function() ${loop} end) redis.pcall('SET', 'count', n) return {n, tostring(ok)}`,
  );
}

/**
 * Replaces the placeholders of a template: $s string, $p pattern, $n number, $t table, $v any value, $* argument list,
 * $K size up to 20,000, and $M size up to 2^30.
 */
function fill(random: Prng, template: string): string {
  return template.replace(/\$([spntv*KM])/g, (_, kind: string) => {
    if (kind === "K") return String(size(random, 20_000));
    if (kind === "M") return String(size(random, random.chance(0.8) ? 1 << 22 : 1 << 30));
    return fill(random, random.pick(expressions[kind]!));
  });
}

const expressions: Readonly<Record<string, readonly string[]>> = {
  s: [
    ...["a", "a", "ab", " ", "9", "\\0", "\\255", "\\n", '"', "%", "(", "[", "\\145", "\\221"].map(
      (unit) => `('${unit}'):rep($M)`,
    ),
    ...[
      "''",
      "'a'",
      "'\\0a'",
      "'xa'",
      "('1'):rep($M) .. 'x'",
      "(' '):rep($M) .. '1 x'",
      "'0x' .. ('f'):rep($M)",
    ],
  ],
  p: [
    ...["a?", "a*", "a-", ".-", "(a)", "()", "(", "%b()", "%f[a]", "[^b]"].map(
      (unit) => `('${unit}'):rep($K) .. 'b'`,
    ),
    ...[
      "''",
      "'a'",
      "'\\0a'",
      "'^a'",
      "'.'",
      "'.-b'",
      "'(.*)%1b'",
      "'%s*$'",
      "'[' .. ('b'):rep($M) .. ']'",
      "('(.*)'):rep(32)",
    ],
  ],
  n: [
    "0",
    "1",
    "-1",
    "2",
    "$K",
    "$K",
    "$M",
    "-$M",
    "2^31",
    "-2^31",
    "2^32",
    "2^53",
    "2^63",
    "1e308",
    "5e-324",
    "1/0",
    "-1/0",
    "0/0",
    "0.5",
  ],
  t: [
    "{}",
    "(function() local t = {} for i = 1, $K do t[i] = -i end return t end)()",
    "(function() local t, s = {}, $s for i = 1, $K do t[i] = s end return t end)()",
    "(function() local t, s = {}, $s for i = 1, $K do t[s .. i] = i end return t end)()",
    "(function() local t = {} for i = 1, $K do t = {t} end return t end)()",
    "(function() local t = {} for i = 1, $K do t = {k = t} end return t end)()",
    "(function() local t = {} for i = 1, $K do t = {map = {[t] = t}} end return t end)()",
    "(function() local t = {$s} for i = 1, 60 do t = {t, t} end return t end)()",
    "(function() local t = {} t[1] = t t[2] = t return t end)()",
    "(function() local t = {} for i = 1, $K do t = setmetatable({}, {__index = t, __call = t}) end return t end)()",
    "(function() local t = {} for i = 0, 52 do t[2^i] = i end return t end)()",
    "{[$M] = 1}",
  ],
  v: [
    "$s",
    "$n",
    "$t",
    "nil",
    "true",
    "redis.call",
    "_G",
    "cjson.null",
    "function(...) return ... end",
    "coroutine.create(function() end)",
  ],
  "*": ["unpack({}, 1, $K)", "unpack($t)", "('a'):rep($K):byte(1, -1)"],
};

/** A function with arguments of the types that it accepts. */
const typedCalls: readonly string[] = [
  ...[
    "find, $s, $p",
    "find, $s, $s, $n, true",
    "match, $s, $p, $n",
    "gsub, $s, $p, $s",
    "gsub, $s, $p, ('%0'):rep($K)",
    "gsub, $s, $p, $v",
  ].map((call) => `string.${call}`),
  ...["rep, $s, $n", "byte, $s, 1, $n", "char, $*", "sub, $s, $n, $n", "upper, $s", "reverse, $s"].map(
    (call) => `string.${call}`,
  ),
  ...[
    "('%s'):rep($K), $*",
    "'%q', $s",
    "('%99.99f'):rep($K), $*",
    "'%' .. $n .. 'd', $n",
    "'%.99g %x %c', $n, $n, $n",
  ].map((call) => `string.format, ${call}`),
  "function(s, p) local n = 0 for _ in s:gmatch(p) do n = n + 1 end return n end, $s, $p",
  ...[
    "concat, $t, $s",
    "concat, $t, $s, $n, $n",
    "insert, $t, $n, 1",
    "remove, $t, $n",
    "sort, $t",
    "sort, $t, function() return true end",
    "maxn, $t",
  ].map((call) => `table.${call}`),
  ...[
    "unpack, $t, $n, $n",
    "select, $n, $*",
    "tonumber, $s",
    "tonumber, $s, 36",
    "error, $v, $n",
    "loadstring, $s, $s",
    "collectgarbage, $v",
    "next, $t",
  ],
  ...[
    "math.max, $*",
    "math.random, $n, $n",
    "math.ldexp, $n, $n",
    "math.fmod, $n, $n",
    "math.pow, $n, $n",
    "bit.bor, $*",
    "bit.tohex, $n, $n",
  ],
  ...[
    "encode, $t",
    "encode, $t",
    "encode, $s",
    "decode, $s",
    "decode, ('['):rep($M)",
    "decode, ('{\"a\":'):rep($K)",
    "decode, '[' .. ('{},'):rep($M) .. '1]'",
  ].map((call) => `cjson.${call}`),
  ...[
    "pack, $t",
    "pack, $*",
    "unpack, $s",
    "unpack, ('\\145'):rep($M)",
    "unpack, ('\\129\\1'):rep($M)",
    "unpack_limit, $s, $n, $n",
  ].map((call) => `cmsgpack.${call}`),
  ...[
    "pack, 'c' .. $n, $s",
    "pack, ('b'):rep($K), $*",
    "pack, '!' .. $n .. 'bi' .. $n, 1, 1",
    "pack, ('x'):rep($M)",
    "unpack, ('b'):rep($M), $s",
    "unpack, 'I4c0s', $s, $n",
    "size, ('c' .. $n):rep($K)",
  ].map((call) => `struct.${call}`),
  ...[
    "call, 'RPUSH', 'list', $*",
    "call, 'SET', $s, $s",
    "call, 'SETRANGE', 'string', $n, $s",
    "call, $s",
    "call, 'PUBLISH', $s, $s",
    "sha1hex, $s",
    "log, 0, $*",
    "error_reply, $s",
    "acl_check_cmd, 'GET', $s",
  ].map((call) => `redis.${call}`),
  "coroutine.wrap(function(...) coroutine.yield(...) end), $*",
];

/** Calls that change a setting. No setting may outlive the script. */
const settings: readonly string[] = [
  "cjson.encode_max_depth, $M",
  "cjson.decode_max_depth, $M",
  "cjson.encode_sparse_array, false, 0, $n",
  "cjson.encode_number_precision, $n",
  "cjson.encode_invalid_numbers, true",
  "math.randomseed, $n",
  "redis.setresp, 3",
];

const endings: readonly string[] = [
  "return r",
  "return {#r, type(r[2]) == 'string' and r[2]:sub(1, 200)}",
  "redis.call('SET', 'result', redis.sha1hex(tostring(r[2]))) return #r",
];

const allocations: readonly string[] = [
  "t[i] = {}",
  "t[i] = {i, i, i, i, i, i, i, i}",
  "t = {next = t}",
  "t[i + 0.5] = i",
  "t[i] = s .. i",
  "t[s .. i] = true",
  "t[i] = s:upper()",
  "t[i] = s:sub(2)",
  "t[i] = {s:byte(1, 7000)}",
  "s = s .. s .. 'x'",
  "s = s .. 'x' t[s] = nil",
  "local before = t t = function() return before end",
  "t[i] = coroutine.create(function() end)",
  "t[i] = coroutine.wrap(function(...) coroutine.yield() end) t[i]($*)",
  "t[i] = loadstring('return ' .. i)",
  "t[i] = s:gmatch('a' .. i)",
  "t[i] = cjson.new()",
  "t[i] = select(2, pcall(error, s))",
  "table.insert(t, 1, i)",
  "t[i] = i t[i - 1] = nil next(t)",
  "redis.call('APPEND', 'string', s) t[i] = redis.call('GET', 'string')",
  "redis.call('RPUSH', 'list', s) t[i] = redis.call('LRANGE', 'list', 0, -1)",
  "redis.call('SETRANGE', i, $M, 'x')",
];

const replies: readonly string[] = [
  "return $t",
  "return $t",
  "return $v",
  "return $*",
  "error($v)",
  "redis.setresp(3) return {map = $t}",
  "return {set = $t}",
  ...["err", "ok", "double", "big_number"].map((field) => `return {${field} = $v}`),
  "return {verbatim_string = {format = $s, string = $s}}",
];
