import type { Prng } from "../../sim/prng.ts";
import { size, times } from "./values.ts";

/** Returns a Lua program that recurses through one to three routes, with frames of any size. It stores the depth that it reached. */
export function recursion(random: Prng): string {
  const count = 1 + random.below(3);
  const limit = random.chance(0.6) ? "1e9" : size(random, 20_000);
  const functions = times(count, (i) => {
    const call = random.pick(routes).replaceAll("NEXT", `f[${((i + 1) % count) + 1}]`);
    const body = random.pick(frames)(size(random, random.chance(0.8) ? 190 : 5000), call);
    return `f[${i + 1}] = function(...) depth = depth + 1 if depth > ${limit} then return ${random.pick(leaves)} end ${body} end`;
  });
  const start = random.pick([
    "pcall(f[1])",
    `pcall(f[1], unpack({}, 1, ${size(random, 7900)}))`,
    "coroutine.resume(coroutine.create(f[1]))",
    "true, f[1]()",
  ]);
  return `local depth, f = 0, {} ${functions.join(" ")} local ok, e = ${start} redis.pcall('SET', 'depth', depth) return {depth, tostring(ok), type(e) == 'string' and e}`;
}

/** Expressions that call the function NEXT. */
const routes: readonly string[] = [
  "NEXT()",
  "NEXT(...)",
  "NEXT(1, ...)",
  "(function(...) return NEXT(...) end)(...)",
  "({m = NEXT}):m()",
  "pcall(NEXT)",
  "pcall(pcall, pcall, NEXT, ...)",
  "xpcall(NEXT, tostring)",
  "xpcall(error, NEXT)",
  "setmetatable({}, {__index = NEXT}).x",
  "(function() setmetatable({}, {__newindex = NEXT}).x = 1 end)()",
  "setmetatable({}, {__call = NEXT})()",
  "(setmetatable({}, {__add = NEXT}) + 1)",
  "(setmetatable({}, {__concat = NEXT}) .. 'x')",
  "(-setmetatable({}, {__unm = NEXT}))",
  "(function(m) return setmetatable({}, m) == setmetatable({}, m) end)({__eq = NEXT})",
  "(function(m) return setmetatable({}, m) <= setmetatable({}, m) end)({__lt = NEXT})",
  "tostring(setmetatable({}, {__tostring = NEXT}))",
  "table.sort({1, 2}, NEXT)",
  "table.foreach({1}, NEXT)",
  "table.foreachi({1}, NEXT)",
  "string.gsub('a', 'a', NEXT)",
  "string.gsub('a', '.', setmetatable({}, {__index = NEXT}))",
  "(function() for _ in NEXT do break end end)()",
  "coroutine.wrap(NEXT)()",
  "coroutine.resume(coroutine.create(NEXT), ...)",
  "loadstring('return 1, (...)()')(NEXT)",
  "load(NEXT)",
];

/** Function bodies of width or depth `n` that evaluate `call`. */
const frames: readonly ((n: number, call: string) => string)[] = [
  (_, call) => `return ${call}`,
  (_, call) => `local r = ${call} return r`,
  (n, call) => `${times(n, (i) => `local v${i} = depth`).join(" ")} local r = ${call} return r, v0`,
  (n, call) => `return {${times(n, (i) => `k${i} = depth`).join(",")}, child = ${call}}`,
  (n, call) => `return {${"depth,".repeat(n)} ${call}}`,
  (n, call) => `return select(-1, ${"depth,".repeat(n)} ${call})`,
  (n, call) => `return ${"{".repeat(n)} ${call} ${"}".repeat(n)}`,
  (n, call) => `return ${"type(".repeat(n)} (${call}) ${")".repeat(n)}`,
  (n, call) => `return (${call} and 1 or 1) ${"+ depth".repeat(n)}`,
  (n, call) => `${"do local a, b = depth, depth ".repeat(n / 3)} local r = ${call} ${"end ".repeat(n / 3)}`,
  (n, call) => `${"do local a = depth + 1 end ".repeat(n)} local r = ${call}`,
  (n, call) => `${"for i = 1, 1 do ".repeat(n / 5)} local r = ${call} ${"end ".repeat(n / 5)}`,
];

/** Expressions for the deepest call. Most need a lot of stack themselves. */
const leaves: readonly string[] = [
  "1",
  "redis.call('SORT', 'missing')",
  "select('#', unpack({}, 1, 7900))",
  "cjson.encode(cjson.decode(('['):rep(990) .. (']'):rep(990)))",
  "cmsgpack.unpack(('\\145'):rep(990) .. '\\1')",
  "loadstring('return ' .. ('{'):rep(190) .. ('}'):rep(190))()",
  "loadstring('local x = 1 return x' .. ('+x'):rep(5000))()",
  "('a'):rep(190):match(('a?'):rep(190))",
];
