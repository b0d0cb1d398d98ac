/** A script that aims at a limit of the Lua implementation. */
export interface Extreme {
  readonly name: string;
  readonly script: string;
  /** The reply as `show` in harness.ts writes it, or a pattern for it. */
  readonly reply: string | RegExp;
  /** Redis 7.0 gives the same reply. */
  readonly isAsInRedis?: boolean;
}

const overflow = /^-ERR user_script:\d+: stack overflow script:/;
const tooSlow = /^-TOO_LARGE the script takes longer/;
const tooMuchMemory = /^-TOO_LARGE the script uses more than 768 MiB of memory: it was stopped/;
const stopped = /^-TOO_LARGE the script/;

/** `count` items, joined. */
export function list(count: number, item: (i: number) => string, separator = ","): string {
  return Array.from({ length: count }, (_, i) => item(i)).join(separator);
}

const nested = (count: number, open: string, middle: string, close: string) =>
  open.repeat(count) + middle + close.repeat(count);
const asInRedis = (name: string, script: string, reply: string | RegExp): Extreme => ({
  name,
  script,
  reply,
  isAsInRedis: true,
});
const own = (name: string, script: string, reply: string | RegExp): Extreme => ({ name, script, reply });

const locals = `local ${list(190, (i) => `a${i}`)} = n`;
const big = "local big = string.rep('x', 8e6)";
const packed = (count: number) => `cmsgpack.unpack(string.rep('\\1', ${count}))`;

/** Calls `f` again by each route that Lua has. */
const routes: Readonly<Record<string, string>> = {
  pcall: "assert(pcall(f, n + 1))",
  xpcall: "assert(xpcall(function() f(n + 1) end, function(e) return e end))",
  __index: "local _ = setmetatable({}, {__index = function() f(n + 1) end}).x",
  __newindex: "setmetatable({}, {__newindex = function() f(n + 1) end}).x = 1",
  __add: "local _ = setmetatable({}, {__add = function() f(n + 1) end}) + 1",
  __concat: "local _ = setmetatable({}, {__concat = function() f(n + 1) end}) .. 1",
  __lt: "local t = setmetatable({}, {__lt = function() f(n + 1) end}) local _ = t < t",
  __call: "setmetatable({}, {__call = function() f(n + 1) end})()",
  __tostring: "tostring(setmetatable({}, {__tostring = function() f(n + 1) return '' end}))",
  gsub: "string.gsub('a', 'a', function() f(n + 1) end)",
  sort: "table.sort({1, 2}, function() f(n + 1) end)",
  foreach: "table.foreach({1}, function() f(n + 1) end)",
  iterator: "for _ in function() f(n + 1) end do end",
  load: "load(function() f(n + 1) end)",
  coroutine: "coroutine.wrap(f)(n + 1)",
};

const recursion: readonly Extreme[] = [
  asInRedis(
    "16,000 calls",
    "local function f(n) if n == 0 then return 0 end return 1 + f(n - 1) end return f(16000)",
    "16000",
  ),
  asInRedis(
    "4,000 calls with large frames",
    `local function f(n) ${locals} if n == 0 then return 0 end return 1 + f(a0 - 1) end return f(4000)`,
    "4000",
  ),
  asInRedis(
    "deep calls in a coroutine",
    "local function f(n) if n == 0 then return coroutine.yield(1) end return 1 + f(n - 1) end local c = coroutine.wrap(f) return c(10000) + c(5)",
    "10006",
  ),
  asInRedis(
    "tail calls below deep calls",
    "local function g(n) if n == 0 then return 0 end return g(n - 1) end local function f(n) if n == 0 then return g(100000) end return 1 + f(n - 1) end return f(5000)",
    "5000",
  ),
  asInRedis("endless recursion", "local function f(n) return 1 + f(n + 1) end return f(1)", overflow),
  asInRedis(
    "endless recursion in a constructor",
    `local function f(n) return {${list(20, (i) => `k${i}=n`)},child=f(n+1)} end return f(1)`,
    overflow,
  ),
  asInRedis(
    "endless recursion with many locals",
    `local function f(n) ${locals} return 1 + f(a0) end return f(1)`,
    overflow,
  ),
  asInRedis(
    "endless recursion in nested calls",
    `local function f(n) return (${nested(40, "math.max(1,2,3,", "f(n)", ")")}) end return f(1)`,
    overflow,
  ),
  own(
    "endless recursion with 7,000 arguments",
    "local t = {} for i = 1, 7000 do t[i] = i end local function f() return 1 + f(unpack(t)) end return f()",
    tooSlow,
  ),
  own(
    "endless recursion with 7,000 arguments to pcall",
    "local t = {} for i = 1, 7000 do t[i] = i end local function f() error(select(2, pcall(f, unpack(t))), 0) end f()",
    /stack overflow/,
  ),
  own(
    "endless recursion with growing varargs",
    "local function f(...) return 1 + f(1, ...) end return f()",
    /stack overflow|TOO_LARGE/,
  ),
  own(
    "endless recursion by a chain of __index",
    "local t = setmetatable({}, {}) local last = t for i = 1, 99 do t = setmetatable({}, {__index = t}) end getmetatable(last).__index = function() return t.x end return t.x",
    overflow,
  ),
  own(
    "endless recursion in a large sort",
    "local t = {} for i = 1, 64 do t[i] = i end local function f() local n = 0 table.sort(t, function(a, b) n = n + 1 if n == 80 then f() end return a < b end) end f()",
    overflow,
  ),
  ...Object.entries(routes).flatMap(([name, call]) => [
    // Redis does not return from a `load` inside the reader function of another one.
    (name === "load" ? own : asInRedis)(
      `190 levels of ${name}`,
      `local most local function f(n) most = n if n < 190 then ${call} end end f(1) return most`,
      "190",
    ),
    own(`endless ${name}`, `local function f(n) ${call} end f(1)`, /stack overflow/),
    own(
      `endless ${name} with large frames`,
      `local function f(n) ${locals} ${call} end f(1)`,
      /stack overflow/,
    ),
  ]),
];

const source: readonly Extreme[] = [
  asInRedis(
    "250 or terms",
    `local w = 'w249' if ${list(250, (i) => `w=='w${i}'`, " or ")} then return 1 end return 0`,
    "1",
  ),
  asInRedis("20,000 and terms", `local a = 7 return ${list(20_000, () => "a", " and ")}`, "7"),
  asInRedis(
    "a sum of 50,000 terms",
    `local a = tonumber('1') return ${list(50_000, () => "a", "+")}`,
    "50000",
  ),
  asInRedis("50,000 fields", `local t = {n = 3} t.t = t return t${".t".repeat(50_000)}.n`, "3"),
  asInRedis(
    "30,000 calls in a row",
    `local n = 0 local function f() n = n + 1 return f end f${"()".repeat(30_000)} return n`,
    "30000",
  ),
  asInRedis("5,000 methods in a row", `return ('a')${":upper()".repeat(5_000)}`, '"A"'),
  asInRedis(
    "a function name of 50,000 fields",
    `local t = {} t.t = t function t${".t".repeat(50_000)}.f() return 1 end return t.f()`,
    "1",
  ),
  asInRedis(
    "chains inside chains",
    `local a = tonumber('1') return ${nested(90, "(", "a", `${"+a".repeat(100)})`)}`,
    "9001",
  ),
  asInRedis("190 parentheses", `return ${nested(190, "(", "1", ")")}`, "1"),
  asInRedis(
    "190 nested calls",
    `local function f(x) return x end return (${nested(190, "f(\n", "1", ")")})`,
    "1",
  ),
  asInRedis("190 nested tables", `return #${nested(190, "{a=", "1", "}")}`, "0"),
  asInRedis("190 nested conditions", `local a return ${nested(95, "a or (", "2", ")")}`, "2"),
  asInRedis("190 nested blocks", nested(190, "if ARGV then ", "return 1", " else end"), "1"),
  asInRedis("45 nested loops", nested(45, "for i = 1, 1 do ", "return 1", " end"), "1"),
  asInRedis(
    "95 nested functions",
    `return (${nested(95, "function() return ", "1", " end")})${"()".repeat(95)}`,
    "1",
  ),
  asInRedis("190 concatenations", `local a = 'x' return #(${list(190, () => "a", "..")})`, "190"),
  asInRedis("too many levels", `return ${nested(5_000, "(", "1", ")")}`, /chunk has too many syntax levels/),
  asInRedis("a constructor of 40,000 fields", `return ({${list(40_000, () => "a=1")}}).a`, "1"),
  asInRedis("a list of 100,000 items", `return #{${list(100_000, () => "1")}}`, "100000"),
  asInRedis(
    "30,000 locals in blocks",
    `${`do local ${list(10, (i) => `a${i}`)} end `.repeat(3_000)} return 1`,
    "1",
  ),
  asInRedis(
    "8,000 branches",
    `local a = 7999 if ${list(8_000, (i) => `a==${i} then return ${i}`, " elseif ")} end`,
    "7999",
  ),
  own(
    "a call with 70,000 arguments",
    `return select('#', ${list(70_000, () => "1")})`,
    /^70000$|stack overflow/,
  ),
  own("an assignment to 50,000 variables", `local a ${list(50_000, () => "a")} = 1 return a`, "1"),
  own(
    "nested calls with many arguments",
    `return (${nested(190, `math.max(${list(23, () => "1")},`, "2", ")")})`,
    "2",
  ),
  own(
    "loadstring at the end of the stack",
    `local code = [[return (${nested(190, "f(\n", "1", ")")})]] local function f() if not pcall(f) then loadstring('local f = tostring ' .. code)() end end f() return 1`,
    /^1$|TOO_LARGE/,
  ),
  own("a long condition of a loop", `while {${list(50_000, () => "1")}} do end`, stopped),
  own("a long list in a loop", `local a while true do ${list(20_000, () => "a")} = 1 end`, tooSlow),
  own(
    "a long literal in a loop",
    `local s = string.rep('x', 200000) while s == '${"x".repeat(200_000)}' do end`,
    tooSlow,
  ),
  own(
    "slow operations without a loop",
    `local s = string.rep(' ', 1e6) .. 1 local a ${"a=-s ".repeat(20_000)}`,
    tooSlow,
  ),
  own(
    "many names in scope",
    `${list(90, () => `local function f() local ${list(190, (i) => `a${i}`)}`, " ")} return {${list(50_000, () => "x")}} ${"end ".repeat(90)} return 1`,
    "1",
  ),
];

const libraries: readonly Extreme[] = [
  ...[30_000, 52_000, 65_000].flatMap((count) => {
    const reply = count === 30_000 ? "1" : overflow;
    return [
      own(
        `${count} arguments through pcall`,
        `assert(pcall(type, ${packed(count)})) return 1`,
        count === 30_000 ? "1" : /stack overflow/,
      ),
      own(
        `${count} arguments through __call`,
        `return (setmetatable({}, {__call = function() return 1 end})(${packed(count)}))`,
        reply,
      ),
    ];
  }),
  own(
    "a call after a caught overflow",
    `local f, g = loadstring([[${nested(150, "do ", "", "end ")} local function g() return 7 end return function() return (g(${packed(40_000).replace("\\1", "a")})) end, g]])() pcall(f) return {(g()), (g())}`,
    "[7, 7]",
  ),
  asInRedis(
    "tail calls beside a comment",
    "-- coroutine\nlocal function f(n) if n == 0 then return 0 end return f(n - 1) end return f(30000)",
    "0",
  ),
  asInRedis(
    "25,000 iterators",
    "for i = 1, 25000 do for k in string.gmatch('a', 'abcdefghijklmnopqrstu') do end end return 1",
    "1",
  ),
  own("500,000 results as arguments", `return select('#', ${packed(500_000)})`, overflow),
  own("500,000 results to string.char", `return string.char(${packed(500_000)})`, overflow),
  own("500,000 results to redis.call", `return redis.call('echo', ${packed(500_000)})`, overflow),
  own(
    "500,000 results in a tail call",
    `local function f() return 1 end return f(${packed(500_000)})`,
    overflow,
  ),
  own(
    "500,000 results to a coroutine",
    `return coroutine.wrap(function() end)(${packed(500_000)})`,
    overflow,
  ),
  own("500,000 results in a table", `return #{${packed(500_000)}}`, "500000"),
  own(
    "200,000 results of struct.unpack",
    "return math.max(struct.unpack(string.rep('b', 2e5), string.rep('x', 2e5)))",
    overflow,
  ),
  own(
    "results that are copied at each return",
    `local function f(n) if n == 0 then return ${packed(500_000)} end return 1, f(n - 1) end return f(10000)`,
    tooSlow,
  ),
  asInRedis(
    "7,900 arguments through pcall",
    "return #select(2, pcall(string.char, string.byte(string.rep('x', 7900), 1, -1)))",
    "7900",
  ),
  asInRedis(
    "deep JSON is encoded",
    "cjson.encode_max_depth(3000) local t = 1 for i = 1, 2500 do t = {t} end local n = #cjson.encode(t) cjson.encode_max_depth(1000) return n",
    "5001",
  ),
  asInRedis(
    "deep JSON is decoded",
    "local c = cjson.new() c.decode_max_depth(3000) return #c.decode(string.rep('[', 2500) .. string.rep(']', 2500))",
    "1",
  ),
  asInRedis(
    "a cycle with a raised JSON depth",
    "local c = cjson.new() c.encode_max_depth(1e9) local t = {} t[1] = t return c.encode(t)",
    /excessive nesting/,
  ),
  asInRedis(
    "endless JSON with a raised depth",
    "local c = cjson.new() c.decode_max_depth(1e9) return c.decode(string.rep('[', 1e6))",
    /too many nested data structures/,
  ),
  asInRedis(
    "JSON with 400,000 escapes",
    "return #cjson.decode('\"' .. string.rep('abcdefgh\\\\n', 4e5) .. '\"')",
    "3600000",
  ),
  own("JSON of 8 MB of quotes", "return cjson.encode(string.rep('\"', 8e6))", tooSlow),
  own("invalid JSON in a loop", `${big} while true do pcall(cjson.decode, big) end`, tooSlow),
  own("deep MessagePack", "return cmsgpack.unpack(string.rep('\\145', 1e5))", overflow),
  own(
    "struct.pack of 8 GB",
    `${big} local t = {} for i = 1, 1000 do t[i] = big end return struct.pack(string.rep('s', 1000), unpack(t))`,
    /not enough memory/,
  ),
  own(
    "struct.unpack with a size that is NaN",
    "return struct.unpack('!4dc0i', struct.pack('d', 0/0) .. 'abcdefgh')",
    /data string too short/,
  ),
  own(
    "load of 8 GB",
    `${big} local n = 0 return load(function() n = n + 1 return n < 1000 and big or nil end)`,
    tooSlow,
  ),
  own(
    "a command of 8 GB",
    `${big} local t = {} for i = 1, 1000 do t[i] = big end return redis.call('rpush', 'k', unpack(t))`,
    tooSlow,
  ),
  own("a format of 4 million directives", "return string.format(string.rep('%%', 4e6))", tooSlow),
  own(
    "a replacement of 4 million references",
    "return string.gsub('a', 'a', string.rep('%0', 4e6))",
    tooSlow,
  ),
  own(
    "8,000 slow numbers",
    "local s, t = string.rep(' ', 1e6) .. 1, {} for i = 1, 7000 do t[i] = s end return math.max(unpack(t))",
    tooSlow,
  ),
  asInRedis(
    "99 significant digits",
    "return string.format('%.99g', 0.0001)",
    '"0.000100000000000000004792173602385929598312941379845142364501953125"',
  ),
  own("unpack beyond 2^53", "return select('#', unpack({}, 2^53, 2^53 + 2))", "3"),
  own("unpack at infinity", "return unpack({}, 1/0, 1/0)", /too many results to unpack/),
  own(
    "the length of a table with all powers of two",
    "local t = {1, 2} for i = 1024, 2, -1 do t[2^i] = 1 end return #t",
    /^[24]$/,
  ),
];

/** Scripts that would exhaust the JavaScript heap if its use were underestimated. They need the default time limit. */
export const heapExtremes: readonly Extreme[] = [
  own("tables in a loop", `local t = {} while true do t = {t, ${list(100, () => "1")}} end`, tooMuchMemory),
  own(
    "closures in a loop",
    `local f while true do local g, ${list(58, (i) => `a${i}`)} = f f = function() return g, ${list(58, (i) => `a${i}`)} end end`,
    tooMuchMemory,
  ),
  own(
    "suspended coroutines",
    `local function f(n) ${locals} if n == 0 then coroutine.yield() end f(n - 1) end local t = {} while true do local c = coroutine.wrap(f) c(1000) t[#t + 1] = c end`,
    tooMuchMemory,
  ),
  own(
    "short parts of long strings",
    "local t = {} for i = 1, 200 do t[i] = (i .. string.rep('x', 1e7)):sub(1, 20) end return #t",
    "200",
  ),
];

const memory: readonly Extreme[] = [
  own(
    "error messages that quote a long string",
    `${big} local t = {} while true do local _, e = pcall(collectgarbage, big) e:byte(1) t[#t + 1] = e end`,
    stopped,
  ),
  asInRedis(
    "a string that is built by 10,000 appends",
    "local s = '' for i = 1, 10000 do s = s .. 'abc' end return #s",
    "30000",
  ),
  asInRedis("300,000 small tables", "local t = {} for i = 1, 3e5 do t[i] = {i} end return #t", "300000"),
];

const secrets: readonly Extreme[] = [
  own(
    "a function as an option",
    "return select(2, pcall(collectgarbage, redis.call))",
    `"bad argument #1 to 'collectgarbage' (invalid option 'function')"`,
  ),
  own(
    "a table as an option",
    "return select(2, pcall(cjson.encode_keep_buffer, {}))",
    `"bad argument #1 to 'encode_keep_buffer' (invalid option 'table')"`,
  ),
  asInRedis(
    "a function as the name of a global",
    "return _G[redis.call]",
    /Second argument to luaProtectedTableError must be a string or number/,
  ),
  own(
    "a function as an error at the end of the steps",
    "local f = function() end while os.clock() < 0.9999999 do end error(f)",
    /^-(ERR function: 0x|TOO_LARGE)/,
  ),
];

export const extremes: readonly Extreme[] = [...recursion, ...source, ...libraries, ...memory, ...secrets];
