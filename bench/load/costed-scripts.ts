/** A Lua script that runs `setup` once and `body` for each `i` from 1 to `count`. */
export type ScriptWorkload = readonly [name: string, count: number, body: string, setup?: string];

export function sourceOf([, count, body, setup = ""]: ScriptWorkload): string {
  return `${setup} for i = 1, ${count} do ${body} end`;
}

const numbers = "local t, sum = {}, 0 for i = 1, 1000 do t[i] = i end";
const record = "local o = {id = 1000, name = 'some name here', tags = {'a', 'b'}, score = 2.5}";
const unsorted = "local t = {} for j = 1, 10000 do t[j] = j * 7919 % 10007 end";
const text = "local s = ('the quick brown fox jumps over the lazy dog again\\n'):rep(20000)";
const thousand = "for j = 1, 1000 do redis.call('rpush', 'l', 'element:' .. j) end";

/** Scripts by kind of work. The counts make each take tens of milliseconds. Each starts with an empty database. */
export const scriptWorkloads: Readonly<Record<string, readonly ScriptWorkload[]>> = {
  "Lua code": [
    ["arithmetic", 2e6, "x = x + i % 7", "local x = 0"],
    ["conditions", 2e6, "if i % 3 == 0 or i > x then x = x + 2 else x = x - 1 end", "local x = 0"],
    ["math functions", 3e5, "x = math.max(x, math.floor(i / 3))", "local x = 0"],
    ["recursion", 30, "f(20)", "local function f(n) if n < 2 then return n end return f(n-1) + f(n-2) end"],
    ["closures", 2e5, "local f = function() return i end f()"],
    ["varargs", 2e5, "f(i, 2, 3)", "local function f(...) return select('#', ...) end"],
    ["pcall", 1e5, "pcall(f, i)", "local function f(n) return n end"],
    ["caught errors", 5e3, "pcall(error, 'failed')"],
    [
      "methods",
      3e5,
      "o:add(i)",
      "local o = setmetatable({}, {__index = {add = function(o, n) o.n = n end}})",
    ],
    [
      "coroutines",
      5e4,
      "f()",
      "local f = coroutine.wrap(function() while true do coroutine.yield() end end)",
    ],
  ],
  "Lua tables": [
    ["append", 3e5, "t[#t + 1] = i", "local t = {}"],
    ["table.insert", 3e5, "table.insert(t, i)", "local t = {}"],
    ["table.remove", 5e3, "table.insert(t, table.remove(t, 1))", numbers],
    ["indexing", 1e3, "for j = 1, #t do sum = sum + t[j] end", numbers],
    ["fields", 5e5, "o.id = o.id + o.score", record],
    ["ipairs", 1e3, "for _, v in ipairs(t) do sum = sum + v end", numbers],
    ["pairs", 1e3, "for k, v in pairs(t) do end", "local t = {} for i = 1, 1000 do t['k' .. i] = i end"],
    ["string keys", 5e4, "t['key:' .. i] = i", "local t = {}"],
    ["counters", 1e5, "local k = 'k' .. i % 100 t[k] = (t[k] or 0) + 1", "local t = {}"],
    ["small tables", 5e4, "t[i] = {id = i, name = 'x'}", "local t = {}"],
    ["temporary tables", 3e5, "local t = {i, i}"],
    ["unpack", 2e3, "select('#', unpack(t))", numbers],
    ["table.sort", 4, `${unsorted} table.sort(t)`],
    ["table.sort with a function", 2, `${unsorted} table.sort(t, function(a, b) return a > b end)`],
    ["table.concat", 300, "table.concat(t, ',')", "local t = {} for i = 1, 1000 do t[i] = 'item' .. i end"],
  ],
  "Lua strings": [
    ["concatenation", 2e5, "local s = 'user:' .. i .. ':name'"],
    ["growing string", 3e3, "s = s .. '0123456789' s:byte(i)", "local s = ''"],
    ["tostring", 5e4, "tostring(i / 7)"],
    ["tonumber", 1e5, "tonumber('12.5') tonumber('1700000000')"],
    ["string.format", 5e4, "string.format('%s:%d', 'a', i)"],
    ["string.format of floats", 2e4, "string.format('%.2f', i / 7)"],
    ["string.sub", 2e5, "s:sub(5, 40)", "local s = ('x'):rep(100)"],
    ["string.byte", 2e5, "string.char(s:byte(i % 100 + 1))", "local s = ('x'):rep(100)"],
    ["string.upper", 1e4, "s:upper()", "local s = ('hello world '):rep(100)"],
    ["string.find", 1e5, "s:find(',', i % 900 + 1, true)", "local s = ('abcdefghi,'):rep(100)"],
    ["string.match", 5e4, "s:match('^(%w+):(%d+)')", "local s = 'user:123:name'"],
    ["string.gmatch", 100, "for word in s:gmatch('%S+') do end", "local s = ('word '):rep(1000)"],
    ["string.gsub", 100, "s:gsub('-', '_')", "local s = ('a-b '):rep(1000)"],
  ],
  "Lua long strings": [
    ["equality of different lengths", 2e3, "if s == e then break end", `${text} local e = ''`],
    [
      "equality of different starts",
      2e3,
      "if a == b then break end",
      `${text} local a, b = 'a' .. s, 'b' .. s`,
    ],
    ["equality of copies", 500, "if a ~= b then break end", `${text} local a, b = s .. 'a', s .. 'a'`],
    ["order of different starts", 2e3, "if a > b then break end", `${text} local a, b = 'a' .. s, 'b' .. s`],
    ["order of different ends", 500, "if a > b then break end", `${text} local a, b = s .. 'a', s .. 'b'`],
    ["appending", 1e4, "s = s .. 'a line of the report\\n'", "local s = ''"],
    ["appending and reading", 200, "s = s .. 'x' s:byte(i)", text],
    ["cutting off the start", 200, "s = s:sub(51)", text],
    ["finding a long string", 20, "s:find(part, i * 50, true)", `${text} local part = s:sub(1, 200)`],
    ["finding nothing", 200, "s:find('needle', 1, true)", text],
    ["finding no byte", 500, "s:find('#', 1, true)", text],
    ["lazy patterns", 2, "for line in s:gmatch('(.-)\\n') do end", text],
    ["string.rep", 200, "('x'):rep(1e6):byte(i)"],
    ["table.concat of long strings", 100, "table.concat({s, s})", text],
    ["cjson of long strings", 10, "cjson.decode(cjson.encode({s}))", "local s = ('x'):rep(1e6)"],
    ["similar keys", 3e3, "t[100000 + i .. tail] = true", "local t, tail = {}, ('a'):rep(340)"],
    ["one long key", 500, "t[s] = i", `${text} local t = {}`],
  ],
  "Lua libraries": [
    ["cjson.encode", 1e4, "cjson.encode(o)", record],
    ["cjson.decode", 1e4, "cjson.decode(s)", `${record} local s = cjson.encode(o)`],
    ["cjson of long strings", 300, "cjson.decode(cjson.encode(o))", "local o = {('text '):rep(4000)}"],
    ["cmsgpack.pack", 1e4, "cmsgpack.pack(o)", record],
    ["cmsgpack.unpack", 1e4, "cmsgpack.unpack(s)", `${record} local s = cmsgpack.pack(o)`],
    ["struct", 1e4, "struct.unpack('>I4d', struct.pack('>I4d', i, 2.5))"],
    ["bit", 3e5, "x = bit.bxor(bit.lshift(x, 1), i)", "local x = 0"],
    ["redis.sha1hex", 1e4, "redis.sha1hex('abc' .. i)"],
    ["redis.sha1hex of 10 KB", 200, "redis.sha1hex(s)", "local s = ('x'):rep(10000)"],
  ],
  "redis.call": [
    ["GET", 3e4, "redis.call('get', 'k')", "redis.call('set', 'k', 'v')"],
    ["SET", 2e4, "redis.call('set', 'k' .. i, 'v')"],
    ["INCR", 2e4, "redis.call('incr', 'n')"],
    ["RPUSH", 2e4, "redis.call('rpush', 'l', i)"],
    ["HSET", 2e4, "redis.call('hset', 'h', i, i)"],
    ["ZADD", 1e4, "redis.call('zadd', 'z', i * 7919 % 100003, i)"],
    ["XADD", 1e4, "redis.call('xadd', 's', '*', 'job', i)"],
    ["TIME", 2e4, "redis.call('time')"],
    ["RPUSH of 1,000", 100, "redis.call('rpush', 'l', unpack(t))", numbers],
    ["LRANGE of 1,000", 100, "redis.call('lrange', 'l', 0, -1)", thousand],
    ["GET of 100 KB", 300, "redis.call('get', 'k')", "redis.call('set', 'k', ('x'):rep(1e5))"],
    ["SET of 100 KB", 300, "redis.call('set', 'k' .. i, s)", "local s = ('x'):rep(1e5)"],
  ],
  applications: [
    [
      "move delayed jobs",
      100,
      `local due = redis.call('zrangebyscore', 'delayed', '-inf', '+inf', 'limit', 0, 100)
       redis.call('zremrangebyrank', 'delayed', 0, #due - 1)
       redis.call('rpush', 'queue', unpack(due))
       for j = 1, #due do redis.call('rpush', 'notify', 1) end`,
      "local job = ('x'):rep(300) for i = 1, 1e4 do redis.call('zadd', 'delayed', i, job .. i) end",
    ],
    [
      "reserve jobs",
      3e3,
      `redis.call('rpush', 'queue', job)
       local reserved = cjson.decode(redis.call('lpop', 'queue'))
       reserved.id = i
       redis.call('zadd', 'reserved', i, cjson.encode(reserved))`,
      `${record} local job = cjson.encode(o)`,
    ],
    [
      "add and remove jobs",
      2e3,
      `local id = redis.call('incr', 'id')
       redis.call('hmset', 'job:' .. id, 'name', 'mail', 'data', data, 'timestamp', 1700000000000 + i)
       redis.call('lpush', 'wait', id)
       redis.call('xadd', 'events', 'maxlen', '~', 1000, '*', 'event', 'added', 'jobId', id)
       if i > 1000 then
         local key = 'job:' .. redis.call('rpop', 'wait')
         redis.call('hmget', key, 'parentKey', 'deid')
         redis.call('del', key, key .. ':logs', key .. ':dependencies')
       end`,
      `${record} local data = cjson.encode(o)`,
    ],
    [
      "rate limiter",
      3e3,
      `local key = 'rate:' .. i % 100
       redis.call('zremrangebyscore', key, 0, i - 1000)
       if redis.call('zcard', key) < 20 then redis.call('zadd', key, i, i) end
       redis.call('pexpire', key, 1000)`,
    ],
  ],
};
